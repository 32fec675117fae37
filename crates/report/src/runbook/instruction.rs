//! One step of a runbook: what a person types, checks and decides in place of Baton.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use baton_plan::dataset::LagProbe;
use baton_plan::duration;
use baton_plan::expression::{Description, Expression};
use baton_plan::graph::Graph;
use baton_plan::plan::{Action, AgentChoice, Child, Command, ForEach, Items, OnFailure, Plan, Step, Work};
use baton_plan::reference::Template;

use super::native::{Translation, translate};
use super::shell::{INPUT, fold, is_block, prose, secret, variable, with_input, word, words};
use super::values::{Scenario, output_variable, param_variable};

/// The label of a step's `success`, which is the only condition that sees the parameters of a step template.
const SUCCESS: &str = "Success";
const UNDO: &str = "To undo";
const MEASURE: &str = "Measure";

/// One step.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub struct Instruction {
    /// Its position, from 1.
    pub number: usize,
    /// The step's name.
    pub name: String,
    pub(super) description: Option<String>,
    pub(super) lines: Vec<Line>,
    /// The plan's estimate.
    pub estimate_ms: Option<u64>,
    /// It starts a program of the plan's author, which may read any variable.
    runs_own_program: bool,
}

/// One part of an instruction.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub struct Line {
    pub(super) label: &'static str,
    pub(super) text: String,
    /// A script or a condition that follows the text, and must be shown exactly.
    pub(super) code: Option<String>,
}

impl Instruction {
    /// Whether its commands may read this environment variable.
    pub(super) fn reads(&self, name: &str) -> bool {
        self.runs_own_program || self.variables().contains(name)
    }

    /// Baton's variables that it names.
    fn variables(&self) -> BTreeSet<&str> {
        let texts = self.lines.iter().flat_map(|line| line.code.iter().chain([&line.text]));
        let words = texts
            .flat_map(|text| text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_'));
        words.filter(|word| word.starts_with("BATON_")).collect()
    }
}

/// The steps of `plan` that are done in the scenario, numbered from `first`. `plan` is the scenario's, or its `finally`.
pub(super) fn instructions(scenario: Scenario<'_>, plan: &Plan, first: usize) -> Vec<Instruction> {
    let mut instructions: Vec<Instruction> = Vec::new();
    // What a step that needs this one waits for: this one, or its own needs if it is left out.
    let mut awaited = vec![BTreeSet::new(); plan.steps.len()];
    for &index in Graph::of(plan).order() {
        let step = &plan.steps[index];
        let needs: BTreeSet<usize> =
            step.needs.iter().flat_map(|need| awaited[*need].iter().copied()).collect();
        let Some((work, optional)) = scenario.work(step).filter(|(work, _)| work.action != Action::Noop)
        else {
            awaited[index] = needs;
            continue;
        };
        let after = needs.iter().map(|need| format!("{} ({})", first + need, instructions[*need].name));
        let after = after.collect::<Vec<_>>().join(", ");
        awaited[index] = BTreeSet::from([instructions.len()]);
        let writer = Writer { scenario, plan, step };
        instructions.push(writer.instruction(first + instructions.len(), &after, work, optional));
    }
    instructions
}

/// What to do after a step has failed.
pub(super) fn policy(policy: OnFailure) -> &'static str {
    match policy {
        OnFailure::Stop => "Start no further step.",
        OnFailure::Pause => "Start no further step until someone has decided how to continue.",
        OnFailure::Continue => "Continue with the steps that do not come after it.",
        OnFailure::Undo => "Undo all steps that were done, in reverse order.",
        OnFailure::UndoBranch => "Undo the steps that were done only for it, and continue with the others.",
    }
}

fn line(label: &'static str, text: impl Into<String>) -> Line {
    Line { label, text: text.into(), code: None }
}

fn code(label: &'static str, text: impl Into<String>, code: impl Into<String>) -> Line {
    Line { label, text: text.into(), code: Some(code.into()) }
}

/// Writes the instruction for one step.
struct Writer<'a> {
    scenario: Scenario<'a>,
    /// The plan that has the step.
    plan: &'a Plan,
    step: &'a Step,
}

impl Writer<'_> {
    fn instruction(&self, number: usize, after: &str, work: &Work, optional: bool) -> Instruction {
        let step = self.step;
        let mut lines = Vec::new();
        lines.extend((!after.is_empty()).then(|| line("After", after)));
        let gate = if let Action::Gate(gate) = &work.action { Some(&gate.expression) } else { None };
        lines.extend(self.measurements(step.when.iter().chain(gate)));
        lines.extend(self.only_if(step.when.as_ref(), " Otherwise skip the step."));
        lines.extend(self.location().map(|location| line("Where", location)));
        lines.extend(step.for_each.iter().flat_map(|for_each| self.repetition(for_each)));
        let before_work = lines.len();
        lines.extend(self.work(work, ["Do", "Check that", "Caution"]));
        lines.extend(self.service_changes(false));
        if let Some(lasts_ms) = step.lasts_ms.0.filter(|_| !work.is_fault()) {
            let lasts = prose(&self.plan.written_duration(lasts_ms));
            let text = format!(
                "Do not wait for its exit. Continue in another shell once it prints ready=true. End it when the steps \
                 that come directly after it are done, or after {lasts}."
            );
            lines.push(line("It keeps running", text));
        }
        if optional {
            lines.push(line("If it fails", "Continue. The step is optional."));
        } else if step.on_failure != self.plan.on_failure {
            lines.push(line("If it fails", policy(step.on_failure)));
        }
        if let Some(undo) = step.undo.as_deref().filter(|undo| undo.action != Action::Noop) {
            lines.extend(self.work(undo, [UNDO, "After the undo, check that", "Caution with the undo"]));
            lines.extend(self.service_changes(true));
        }
        lines.extend(step.estimate_ms.map(|ms| line("Takes about", duration::describe(ms))));
        let works = [work].into_iter().chain(step.undo.as_deref());
        let mut instruction = Instruction {
            number,
            name: step.name.clone(),
            description: step.description.clone(),
            lines,
            estimate_ms: step.estimate_ms,
            runs_own_program: !self.is_builtin()
                && works.flat_map(Work::commands).any(|command| !matches!(command, Command::Native(_))),
        };
        let setup = self.setup(&instruction);
        // An undo needs an idempotency key of its own, or its target takes it for a repetition of the step. The key is
        // the last variable.
        let mut scripts = setup.iter().filter_map(|line| line.code.as_deref());
        let exports = scripts.find(|code| code.contains("BATON_REQUEST_ID="));
        let undo = instruction.lines.iter().position(|line| line.label == UNDO);
        if let (Some(exports), Some(undo)) = (exports, undo) {
            instruction.lines.insert(undo, code("Before the undo", "", format!("{exports}/undo")));
        }
        instruction.lines.splice(before_work..before_work, setup);
        instruction
    }

    fn is_builtin(&self) -> bool {
        self.step.uses.as_ref().is_some_and(|uses| uses.is_builtin())
    }

    fn location(&self) -> Option<String> {
        let fill = |text: &Template| prose(&self.scenario.fill(text));
        let region = fill(self.step.region.as_ref()?);
        let agent = match self.step.agents.0.as_deref() {
            None => "an agent".to_owned(),
            Some(AgentChoice::Name(name)) => format!("agent {}", fill(name)),
            Some(AgentChoice::Labels(labels)) => {
                let labels = labels.iter().map(|(name, value)| format!("{name}={}", fill(value)));
                format!("an agent with {}", labels.collect::<Vec<_>>().join(" and "))
            }
        };
        Some(format!("In region {region}, on the host of {agent}"))
    }

    /// What the step or its undo does to services, and how the person tells Baton.
    fn service_changes(&self, is_undo: bool) -> Vec<Line> {
        let stands_in = self.scenario.drill && self.step.has_stand_in();
        let changes = self.step.activity_changes().filter(|_| !stands_in).map(|change| {
            let (label, state) = match (is_undo, change.activates) {
                (false, true) => ("Activates", "active"),
                (false, false) => ("Deactivates", "inactive"),
                (true, true) => ("The undo deactivates", "inactive"),
                (true, false) => ("The undo activates", "active"),
            };
            let (service, region) = (change.service.as_str(), self.scenario.fill(&change.region));
            let text =
                format!("Service {service} in region {}. Record it once Baton answers:", prose(&region));
            let reason = format!("{}{} by hand", if is_undo { "undo of " } else { "" }, self.step.name);
            code(
                label,
                text,
                words(&["baton", "service", "set", service, &region, state, "--reason", &reason]),
            )
        });
        changes.collect()
    }

    fn repetition(&self, for_each: &ForEach) -> Vec<Line> {
        let items = match &for_each.items {
            Items::List(items) => {
                items.iter().map(|item| self.scenario.fill(item)).collect::<Vec<_>>().join(", ")
            }
            Items::Text(text) => self.scenario.fill(text),
        };
        let mut text =
            format!("Do the step for each of these, with `export BATON_ITEM=…`: {}.", prose(&items));
        if let Some(at_least) = for_each.at_least {
            text += &format!(" At least {} must succeed.", self.plan.written_number(at_least));
        }
        let when = self.only_if(for_each.when.0.as_ref(), " Otherwise skip the item.");
        [line("Repeat", text)].into_iter().chain(when).collect()
    }

    /// The variables that Baton would set for this step: those that are known, and those that the person must supply.
    fn setup(&self, instruction: &Instruction) -> Vec<Line> {
        let (step, scenario) = (self.step, self.scenario);
        let item =
            step.for_each.as_ref().map(|_| format!("[{}]", variable("BATON_ITEM"))).unwrap_or_default();
        let known = [
            ("BATON_STEP", step.name.clone()),
            ("BATON_REGION", step.region.as_ref().map(|region| scenario.fill(region)).unwrap_or_default()),
            ("BATON_REQUEST_ID", format!("{}/{}{item}", variable("BATON_RUN"), step.name)),
        ];
        let known = known.iter().filter(|(name, _)| instruction.reads(name));
        let known: Vec<_> = known.map(|(name, value)| format!("{name}={}", word(value))).collect();
        let unknown = instruction.variables().into_iter();
        let unknown =
            unknown.filter_map(|name| Some(line("Export", format!("{name}: {}", self.meaning(name)?))));
        let known = (!known.is_empty()).then(|| code("Set", "", format!("export {}", known.join(" "))));
        unknown.chain(known).collect()
    }

    /// The meaning of a variable whose value only the person can know.
    fn meaning(&self, name: &str) -> Option<String> {
        let meaning = match name {
            "BATON_TOKEN" => "the largest fencing token that the target has seen, plus one",
            "BATON_ATTEMPT" => "1 at the first attempt, 2 at the second, and so on",
            "BATON_DIRECTION" => "do, or undo for the undo",
            "BATON_RUN_STATUS" => "how the steps above ended: succeeded, failed, undone or canceled",
            "BATON_RUN_REASON" => "why the steps above did not succeed; otherwise empty",
            "BATON_RUN_FAILED" => "the names of the steps that failed, separated by commas",
            _ if !name.starts_with("BATON_OUTPUT_") => return None,
            _ => {
                let steps = self.scenario.plan.steps.iter().chain(&self.plan.steps);
                let sources = steps
                    .filter_map(|step| Some((name.strip_prefix(&output_variable(&step.name, ""))?, step)));
                let (key, source) = sources.min_by_key(|(key, _)| key.len())?;
                return Some(format!(
                    "the value of {} that step {} printed",
                    key.to_lowercase(),
                    source.name
                ));
            }
        };
        Some(meaning.to_owned())
    }

    /// The line for a `when`, unless it is certain to be true.
    fn only_if(&self, when: Option<&Expression>, otherwise: &str) -> Option<Line> {
        let when = when.filter(|when| self.scenario.describe(when) != Description::Decided(true))?;
        Some(self.condition("Only if", ["", otherwise], when))
    }

    /// A condition between two texts: in words if possible, otherwise as it is written, with the values that are known.
    fn condition(&self, label: &'static str, [before, after]: [&str; 2], condition: &Expression) -> Line {
        let sees_template = label == SUCCESS && !self.step.with.is_empty();
        if !sees_template && let Description::Clause(clause) = self.scenario.describe(condition) {
            return line(label, format!("{before}{clause}.{after}"));
        }
        let (names, scenario) = (condition.references(), self.scenario);
        let mut values = Vec::new();
        for name in &names.params {
            let value = Template::parse(&format!("${{params.{name}}}")).unwrap_or_default();
            let value =
                if label == SUCCESS { scenario.fill_in(self.step, &value) } else { scenario.fill(&value) };
            values.push(format!("params.{name} is {}", prose(&value)));
        }
        for (name, ms) in scenario.plan.objectives() {
            if names.objectives.contains(&name) {
                let seconds = Duration::from_millis(ms).as_secs_f64();
                values.push(format!("objectives.{name} is {seconds} seconds"));
            }
        }
        let explanations = [
            (&["run", "mode"][..], format!("run.mode is {}", scenario.mode.word())),
            (&["run", "drill"], format!("run.drill is {}", scenario.drill)),
            (&["run", "silent"], "run.silent lists the regions that do not answer".to_owned()),
            (&["steps", "*", "outputs"], "outputs are the values that a step printed".to_owned()),
        ];
        let used = explanations.into_iter().filter(|(path, _)| condition.may_read(path));
        values.extend(used.map(|(_, explanation)| explanation));
        let values = if values.is_empty() { String::new() } else { format!(" ({})", values.join("; ")) };
        code(label, format!("{before}the condition below is true{values}.{after}"), condition.source())
    }

    /// The action, its probe, and a warning if it is not idempotent, under these labels.
    fn work(&self, work: &Work, [action, check, caution]: [&'static str; 3]) -> Vec<Line> {
        let mut lines = vec![self.action(action, work)];
        let success = work.success.as_ref();
        lines.extend(success.map(|success| self.condition(SUCCESS, ["It has succeeded if ", ""], success)));
        if let Some(probe) = &work.probe {
            let Translation { script, expected } = self.command(&probe.command, true);
            lines.push(code(check, format!("it took effect. It did if {expected}:"), script));
        }
        if !work.idempotent && matches!(work.action, Action::Command(_)) {
            let condition = match work.probe {
                Some(_) => "it has ended and the check says no",
                None => "you know that it had no effect",
            };
            lines.push(line(caution, format!("It must not happen twice. Repeat it only if {condition}.")));
        }
        lines
    }

    fn action(&self, label: &'static str, work: &Work) -> Line {
        let time = |stored| duration::describe(self.plan.duration_ms(stored, self.scenario.params));
        let fill = |text| prose(&self.scenario.fill_in(self.step, text));
        let roles = |roles: &[String]| match roles {
            [] => String::new(),
            roles => format!(" with the role {}", roles.join(" or ")),
        };
        let wait = |probe, stable: String| {
            let Translation { script, expected } = self.command(probe, true);
            let limit = time(work.timeout_ms);
            code(label, format!("Repeat this until {expected}{stable}. Give up after {limit}:"), script)
        };
        match &work.action {
            Action::Command(command) => {
                let Translation { script, expected } = self.command(command, false);
                match work.success {
                    Some(_) => code(label, "Run this:", script),
                    None => code(label, format!("Run this. It has succeeded if {expected}:"), script),
                }
            }
            Action::Noop => line(label, "Nothing."),
            Action::WaitFor(ms) => line(label, format!("Wait for {}.", time(*ms))),
            Action::WaitUntil { probe, .. } => wait(probe, String::new()),
            Action::WaitStable { probe, stable_ms, .. } => {
                wait(probe, format!(", for {} without a break", time(*stable_ms)))
            }
            Action::Approval(approval) => {
                let people = match approval.approvers {
                    1 => "1 person".to_owned(),
                    count => format!("{count} people"),
                };
                let others = if approval.two_person { ", other than you" } else { "" };
                let (roles, question) = (roles(&approval.roles), fill(&approval.message));
                line(label, format!("Get the approval of {people}{roles}{others}: {question}"))
            }
            Action::Manual(manual) if manual.roles.is_empty() => line(label, fill(&manual.instructions)),
            Action::Manual(manual) => {
                line(label, format!("For a person{}: {}", roles(&manual.roles), fill(&manual.instructions)))
            }
            Action::Gate(gate) => self.gate(label, &gate.expression),
            Action::Barrier(barrier) => {
                let count = self.plan.number(barrier.at_least, self.step.needs.len(), self.scenario.params);
                let needs = self.step.needs.iter().map(|need| self.plan.steps[*need].name.as_str());
                let needs = needs.collect::<Vec<_>>().join(", ");
                line(label, format!("Wait until {count} of these steps are done or skipped: {needs}."))
            }
            Action::Child(child) => {
                let text = format!("Follow the runbook of plan {}. Print it in advance with:", child.plan);
                code(label, text, self.child_runbook(child))
            }
        }
    }

    /// How to measure the copies that these conditions read.
    fn measurements<'e>(&self, conditions: impl Iterator<Item = &'e Expression>) -> Vec<Line> {
        let scenario = self.scenario;
        let mut copies: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for condition in conditions.filter(|one| !matches!(scenario.describe(one), Description::Decided(_))) {
            let names = condition.references();
            for (data, regions) in names.data {
                // A condition such as `data.orders[params.to]` names its copy through a parameter.
                let values = names.params.iter().filter_map(|name| scenario.params.get(name).cloned());
                copies.entry(data).or_default().extend(values.chain(regions));
            }
        }
        let mut lines = Vec::new();
        for (data, regions) in copies {
            let all = scenario.datasets.get(&data).into_iter().flat_map(|dataset| &dataset.copies);
            let is_named = all.clone().any(|(region, _)| regions.contains(region));
            let read = all.filter(|(region, _)| !is_named || regions.contains(*region));
            let before = lines.len();
            lines.extend(
                read.filter_map(|(region, copy)| {
                    Some(self.measurement(&data, region, copy.behind.as_ref()?))
                }),
            );
            if lines.len() == before {
                let text = format!(
                    "This page has no probe of {data}. Measure the copy with the tools of its database or backup, or, while \
                     Baton answers, run:"
                );
                lines.push(code(MEASURE, text, words(&["baton", "data", "show", &data])));
            }
        }
        lines
    }

    fn measurement(&self, data: &str, region: &str, probe: &LagProbe) -> Line {
        let scenario = Scenario { params: &probe.params, ..self.scenario };
        let params =
            probe.params.iter().map(|(name, value)| format!("{}={}", param_variable(name), word(value)));
        let variables = params.chain(["BATON_OUTPUT=/dev/stdout".to_owned()]).collect();
        let agent = probe.agent.as_ref().map_or("an agent".to_owned(), |agent| format!("agent {agent}"));
        let text = format!(
            "The copy of {data} in {region}. It loses nothing if the step that stopped its source printed a final_position, its \
             position is at least that, and its lineage equals final_lineage. Otherwise read its loss from loss_ms, or else from \
             behind_ms or seconds. If there is no such value, or replication has stopped, find the copy's newest write instead. \
             If the command prints a problem, the copy cannot take over. In region {}, on the host of {agent}, run:",
            probe.region
        );
        code(MEASURE, text, script(&probe.command, &|text| scenario.fill(text), variables, false).script)
    }

    fn gate(&self, label: &'static str, condition: &Expression) -> Line {
        let closed = "With these parameters, the gate is closed. Continue only if someone accepts the risk.";
        let otherwise = " Otherwise someone must accept the risk first.";
        match self.scenario.describe(condition) {
            Description::Decided(true) => line(label, "Nothing. With these parameters, the gate is open."),
            Description::Decided(false) => line(label, closed),
            _ => self.condition(label, ["Continue if ", otherwise], condition),
        }
    }

    fn child_runbook(&self, child: &Child) -> String {
        let scenario = self.scenario;
        let mut command = words(&["baton", "plan", "runbook", &child.plan, "--mode", scenario.mode.word()]);
        command.extend(scenario.drill.then_some(" --drill"));
        for (name, value) in &child.params {
            command += &format!(" --param {}", word(&format!("{name}={}", scenario.fill(value))));
        }
        command
    }

    fn command(&self, command: &Command, is_question: bool) -> Translation {
        // The parameters of a step template hide those of the plan, so they must not stay in the shell.
        let variables = self.step.with.iter().filter(|_| !self.is_builtin()).map(|binding| {
            format!("{}={}", param_variable(&binding.name), word(&self.scenario.fill(&binding.value)))
        });
        script(command, &|text| self.scenario.fill_in(self.step, text), variables.collect(), is_question)
    }
}

/// A command for a shell. `variables` are the assignments before a program.
fn script(
    mut command: &Command,
    fill: &dyn Fn(&Template) -> String,
    mut variables: Vec<String>,
    is_question: bool,
) -> Translation {
    let (mut folder, mut prefix) = (None, Vec::new());
    let arguments = loop {
        match command {
            Command::Native(native) => {
                let Ok(fields) = native.render(|text| Ok::<_, !>(fill(text)));
                let fields = serde_json::from_str(&fields).unwrap_or_default();
                return translate(native.kind, &fields, is_question);
            }
            // A shell of its own keeps `exit` and `set -e` away from the person's shell.
            Command::Shell(script) => break ["sh", "-c", script.trim()].map(str::to_owned).to_vec(),
            Command::Argv(arguments) => break arguments.iter().map(fill).collect(),
            Command::Secretive { run, secrets } => {
                let sources = secrets.iter().map(|(name, source)| (name, fill(source)));
                let sources = sources.filter(|(_, source)| !source.is_empty());
                variables.extend(sources.map(|(name, source)| format!("{name}={}", secret(&source))));
                command = run;
            }
            Command::Placed { run, env, workdir, user } => {
                variables.extend(env.iter().map(|(name, value)| format!("{name}={}", word(&fill(value)))));
                folder = workdir.as_ref().map(fill);
                prefix.extend(user.as_ref().map(|user| format!("runuser -u {} --", word(&fill(user)))));
                command = run;
            }
        }
    };
    let takes_code = |flag: &str| flag.starts_with('-') && !flag.starts_with("--") && flag.ends_with('c');
    let block = (1..arguments.len()).find(|at| takes_code(&arguments[at - 1]) && is_block(&arguments[*at]));
    let program =
        (0..).zip(&arguments).map(|(at, text)| if block == Some(at) { INPUT.to_owned() } else { word(text) });
    let mut script = fold(&[variables, prefix, program.collect()].concat());
    if let Some(folder) = &folder {
        script = format!("cd {} && {script}", word(folder));
    }
    let script = match block {
        Some(at) => with_input(&script, &arguments[at]),
        None if folder.is_some() => format!("({script})"),
        None => script,
    };
    let expected = if is_question { "the exit code is 0 (1 means no)" } else { "the exit code is 0" };
    Translation { script, expected: expected.to_owned() }
}
