//! Decides which agents a practice needs, and how they answer for each step. Has no side effects.

use std::collections::{BTreeMap, BTreeSet};

use baton_forecast::kind;
use baton_plan::params::{is_region, items};
use baton_plan::plan::{Action, AgentChoice, Items, Setting, Step, Work};
use baton_plan::reference::{Reference, RunField, Scope, Template};
use baton_plan::stored::NEWEST;
use baton_plan::{Automation, Plan};

use super::original::Original;
use crate::failure::Failure;

const MAX_ACTION_MS: u64 = 5000;
const MAX_STEPS: usize = 20_000;
/// Ends the walk through plans that contain each other. The cluster refuses those.
const MAX_DEPTH: usize = 16;

pub(crate) type Values = BTreeMap<String, String>;

/// How an agent answers for a step that works.
#[derive(Debug, Clone, Default)]
pub(crate) struct Answer {
    pub(super) takes_ms: u64,
    pub(super) outputs: Values,
    /// `success` may read these three.
    pub(super) exit_code: i32,
    pub(super) stdout: String,
    pub(super) stderr: String,
    pub(super) isolates: Option<String>,
    pub(super) is_idempotent: bool,
    pub(super) is_undo_idempotent: bool,
    /// It has a `when`, or belongs to a step that has one.
    pub(super) is_conditional: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Script {
    /// By the step's name in the run.
    pub(super) answers: BTreeMap<String, Answer>,
    /// The region and the labels of each agent, by name.
    pub(crate) agents: BTreeMap<String, (String, Values)>,
}

/// Whether a name that a person has typed means this step. The name of a fan-out means all of its items.
pub(super) fn is_named(step: &str, name: &str) -> bool {
    step == name || kind(step) == name
}

impl Script {
    /// `outputs` has the values of `--output`, by `STEP.KEY`.
    pub(crate) fn new(
        original: &Original,
        params: &Values,
        mode: Setting,
        outputs: &Values,
    ) -> Result<Script, Failure> {
        let plan = original.plan();
        let params = plan.resolve_params(&plan.with_service_defaults(params, &original.defaults), NEWEST);
        let params = params.map_err(|problems| Failure::usage(problems.join("; ")))?;
        let mut walk =
            Walk { original, mode, given: outputs, script: Script::default(), needed: BTreeSet::new() };
        walk.add_plan(plan, "", &params, false)?;
        let Walk { mut script, needed, .. } = walk;
        let lacks = |(step, key): &&(String, String)| {
            script.answers.get(step).is_some_and(|answer| !answer.outputs.contains_key(key))
        };
        let missing = needed.iter().filter(lacks).map(|(step, key)| format!("{}.{key}", kind(step)));
        let missing = Vec::from_iter(BTreeSet::from_iter(missing));
        if !missing.is_empty() {
            return Err(Failure::usage(format!(
                "the plan reads outputs that no successful run has left: {}",
                missing.join(", ")
            ))
            .hint(format!("add --output {}=VALUE", missing.join("=VALUE --output "))));
        }
        for name in outputs.keys() {
            let wrong = || Failure::usage(format!("`{name}` names no output; write --output STEP.KEY=VALUE"));
            script.find(name.rsplit_once('.').ok_or_else(wrong)?.0)?;
        }
        for (automation, _) in &original.automations {
            match automation {
                Automation::Service(service) => {
                    service.regions.iter().for_each(|region| script.add_agent(region, None, Values::new()))
                }
                Automation::Dataset(dataset) => {
                    script.add_agent(&dataset.home, None, Values::new());
                    for probe in dataset.copies.values().filter_map(|copy| copy.behind.as_ref()) {
                        script.add_agent(&probe.region, probe.agent.clone(), Values::new());
                    }
                }
                _ => {}
            }
        }
        Ok(script)
    }

    /// The first step that a typed name means.
    pub(super) fn find(&self, name: &str) -> Result<(&String, &Answer), Failure> {
        self.answers.iter().find(|(step, _)| is_named(step, name)).ok_or_else(|| {
            let known = BTreeSet::from_iter(self.answers.keys().map(|step| kind(step)));
            Failure::usage(format!("this run has no step {name} that an agent performs"))
                .hint(format!("such steps are: {}", Vec::from_iter(known.into_iter().take(30)).join(", ")))
        })
    }

    fn add_agent(&mut self, region: &str, name: Option<String>, labels: Values) {
        let agent = (region.to_owned(), labels);
        let mut names = (1..u32::MAX).map(|number| format!("{region}-{number}"));
        let name =
            name.or_else(|| names.find(|name| self.agents.get(name).is_none_or(|known| *known == agent)));
        if let Some(name) = name.filter(|_| is_region(region)) {
            self.agents.entry(name).or_insert(agent);
        }
    }
}

/// Visits each step of the run, with items and child plans.
struct Walk<'a> {
    original: &'a Original,
    mode: Setting,
    given: &'a Values,
    script: Script,
    /// The outputs that the plans read, by step and key.
    needed: BTreeSet<(String, String)>,
}

/// The place of a step in the run.
#[derive(Clone, Copy)]
struct Frame<'a> {
    plan: &'a Plan,
    prefix: &'a str,
    params: &'a Values,
    item: Option<&'a str>,
    is_conditional: bool,
}

impl Frame<'_> {
    /// The steps of `finally` have a run of their own, and so no prefix.
    fn name(&self, step: &str) -> String {
        let is_final = self.plan.sections().skip(1).flat_map(|plan| &plan.steps).any(|one| one.name == step);
        format!("{}{step}", if is_final { "" } else { self.prefix })
    }
}

impl Walk<'_> {
    fn add_plan(
        &mut self,
        plan: &Plan,
        prefix: &str,
        params: &Values,
        is_conditional: bool,
    ) -> Result<(), Failure> {
        let (frame, mode) = (Frame { plan, prefix, params, item: None, is_conditional }, self.mode);
        plan.outputs.0.iter().for_each(|(_, text)| self.note_references(text, frame));
        for step in plan.all_steps().filter(|step| step.runs_in(mode, false)) {
            let frame = Frame { is_conditional: is_conditional || step.when.is_some(), ..frame };
            step.texts().for_each(|text| self.note_references(text, frame));
            let name = frame.name(&step.name);
            let list = match step.for_each.as_ref().map(|for_each| &for_each.items) {
                None => {
                    self.add_step(step, name, frame)?;
                    continue;
                }
                Some(Items::List(list)) => list.iter().filter_map(|item| self.render(item, frame)).collect(),
                Some(Items::Text(text)) => {
                    self.render(text, frame).and_then(|text| items(&text, NEWEST).ok()).unwrap_or_default()
                }
            };
            for item in &list {
                self.add_step(step, format!("{name}[{item}]"), Frame { item: Some(item), ..frame })?;
            }
        }
        Ok(())
    }

    fn add_step(&mut self, step: &Step, name: String, frame: Frame<'_>) -> Result<(), Failure> {
        if self.script.answers.len() > MAX_STEPS || kind(&name).matches('/').count() > MAX_DEPTH {
            return Err(Failure::usage(format!(
                "a practice is limited to {MAX_STEPS} steps in {MAX_DEPTH} levels of child plans"
            )));
        }
        self.note_conditions(step, &name, frame);
        let (agent, labels) = match step.agents.0.as_deref() {
            Some(AgentChoice::Name(agent)) => (self.render(agent, frame), Values::new()),
            Some(AgentChoice::Labels(labels)) => (None, self.render_all(labels, frame)),
            None => (None, Values::new()),
        };
        if let Some(region) = step.region.as_ref().and_then(|region| self.render(region, frame)) {
            self.script.add_agent(&region, agent, labels);
        }
        let work = step.variant_in(self.mode, false).map_or(&step.work, |variant| &variant.work);
        if let Action::Child(child) = &work.action
            && let Some(plan) = self.original.find_plan(&child.plan)
        {
            let given =
                plan.with_service_defaults(&self.render_all(&child.params, frame), &self.original.defaults);
            let params = plan.known_params(&given).unwrap_or(given);
            self.add_plan(plan, &format!("{name}/"), &params, frame.is_conditional)?;
        } else if work.commands().next().is_some() {
            let answer = self.answer(step, work, &name, frame);
            self.script.answers.insert(name, answer);
        }
        Ok(())
    }

    fn answer(&self, step: &Step, work: &Work, name: &str, frame: Frame<'_>) -> Answer {
        let past = self.original.past.get(name).and_then(|step| step.last_attempt());
        let usual_ms =
            past.map(|attempt| attempt.ready_ms.unwrap_or(attempt.elapsed_ms)).or(step.estimate_ms);
        let judged = past.filter(|_| work.success.is_some());
        Answer {
            takes_ms: usual_ms.unwrap_or(0).min(MAX_ACTION_MS),
            outputs: self.outputs(name),
            exit_code: judged.and_then(|attempt| attempt.exit_code).unwrap_or(0),
            stdout: judged.map(|attempt| attempt.stdout.clone()).unwrap_or_default(),
            stderr: judged.map(|attempt| attempt.stderr.clone()).unwrap_or_default(),
            isolates: step.isolates.0.as_ref().and_then(|region| self.render(region, frame)),
            is_idempotent: work.idempotent,
            is_undo_idempotent: step.undo.as_ref().is_none_or(|undo| undo.idempotent),
            is_conditional: frame.is_conditional,
        }
    }

    fn outputs(&self, step: &str) -> Values {
        let mut outputs = self.original.past.get(step).map(|step| step.outputs.clone()).unwrap_or_default();
        for (name, value) in self.given {
            let key = name.rsplit_once('.').filter(|(name, _)| is_named(step, name));
            outputs.extend(key.map(|(_, key)| (key.to_owned(), value.clone())));
        }
        outputs
    }

    fn note_references(&mut self, text: &Template, frame: Frame<'_>) {
        for reference in text.references() {
            if let Reference::Output { step, key } = reference {
                self.needed.insert((frame.name(step), key.clone()));
            }
        }
    }

    fn note_conditions(&mut self, step: &Step, name: &str, frame: Frame<'_>) {
        for path in step.conditions().flat_map(|condition| condition.paths()) {
            let (step, key) = match Vec::from_iter(path.iter().map(String::as_str))[..] {
                ["steps", step, "outputs", key, ..] => (frame.name(step), key),
                ["outputs", key, ..] => (name.to_owned(), key),
                _ => continue,
            };
            // A condition may only ask whether the output exists, so the outputs of a real run are enough.
            if !self.original.past.contains_key(&step) {
                self.needed.insert((step, key.to_owned()));
            }
        }
    }

    fn render(&self, text: &Template, frame: Frame<'_>) -> Option<String> {
        text.render(&KnownValues(self, frame)).ok()
    }

    fn render_all(&self, texts: &[(String, Template)], frame: Frame<'_>) -> Values {
        texts.iter().filter_map(|(name, text)| Some((name.clone(), self.render(text, frame)?))).collect()
    }
}

struct KnownValues<'a>(&'a Walk<'a>, Frame<'a>);

impl Scope for KnownValues<'_> {
    fn param(&self, name: &str) -> Option<String> {
        self.1.params.get(name).cloned()
    }

    fn run(&self, _: RunField) -> String {
        String::new()
    }

    fn output(&self, step: &str, key: &str) -> Option<String> {
        self.0.outputs(&self.1.name(step)).remove(key)
    }

    fn item(&self) -> Option<String> {
        self.1.item.map(str::to_owned)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    const SHOP: &str = "{steps: [
        {name: find, region: east, idempotent: true, command: x},
        {name: move, needs: [find], forEach: {items: '${steps.find.outputs.all}'}, plan: {name: db, params: {to: '${item}'}}}]}";
    const DB: &str = "{params: {to: {type: region}}, steps: [
        {name: promote, region: '${params.to}', agent: 'db-${params.to}', idempotent: false, command: x, estimate: 1m}]}";

    pub(in crate::practice) fn script(output: &str) -> Result<Script, Failure> {
        let mut original = Original::default();
        for (name, spec) in [("shop", SHOP), ("db", DB)] {
            let source =
                format!("{{apiVersion: baton/v1, kind: Plan, metadata: {{name: {name}}}, spec: {spec}}}");
            original.plans.push((baton_plan::check(&source).unwrap().plan, source));
        }
        Script::new(
            &original,
            &Values::new(),
            Setting::Ungraceful,
            &[(output.into(), "north,west".into())].into(),
        )
    }

    #[test]
    fn outputs_and_items_decide_which_agents_a_child_plan_needs() {
        assert!(script("find.other").unwrap_err().message().ends_with("has left: find.all"));
        let script = script("find.all").unwrap();
        assert_eq!(Vec::from_iter(script.agents.keys()), ["db-north", "db-west", "east-1"]);
        assert_eq!(script.answers["move[west]/promote"].takes_ms, MAX_ACTION_MS);
    }
}
