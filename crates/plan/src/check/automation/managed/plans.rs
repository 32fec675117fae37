//! Generates the plans of a managed service. Their steps run in a row, and the engine decides which of them are needed.

use super::verbs::{Verbs, as_probe, with_variables};
use crate::automation::About;
use crate::check::step_template;
use crate::managed::{
    COMMITS, COPIES, DISCARD, FROM, Job, ManagedSide, SHARE, SIDES, TO, Verb, list_regions,
};
use crate::plan::step::substitute_params;
use crate::plan::{
    Action, AgentChoice, Binding, Param, ParamKind, Plan, Probe, Setting, Step, Uses, Variant, Work,
};
use crate::ready::{ReadyCheck, ReadySettings};
use crate::reference::{Reference, Template};
use crate::service::ServiceDefault;
use crate::stored::Since;
use crate::template::StepTemplate;

/// A promise of the lease lasts this much longer than its timer.
const MARGIN_MS: u64 = 1000;
const REAL: [Setting; 2] = [Setting::Graceful, Setting::Ungraceful];

pub(super) fn generate(
    about: &About,
    sides: &[ManagedSide],
    members: &[ManagedSide],
    verbs: &Verbs,
    lease_ms: Option<u64>,
) -> Vec<Plan> {
    use Verb::*;
    let of_move: &[Verb] = match lease_ms {
        Some(_) => &[Start, Check, Prepare, Rehearse, Stop, Fence, Promote, Verify],
        None if verbs.get("start", "", &[]).is_none() => &[],
        None => &[Start, Verify],
    };
    let jobs: [(Job, &[Verb], &str); 8] = [
        (Job::Move, of_move, "Make a side the primary."),
        (Job::Start, &[Start], "Start a server in its stored role."),
        (Job::Stop, &[Stop, Maintain], "Stop a server that is not the primary."),
        (Job::Follow, &[Follow], "Make a side a copy of the primary."),
        (Job::Route, &[Route], "Point clients at the primary."),
        (Job::Synchronize, &[Synchronize], "Let commits wait for a copy, or go on without one."),
        (Job::Drain, &[Drain], "Take a side out of the traffic."),
        (Job::Admit, &[Admit], "Give a side a share of its traffic."),
    ];
    let generator = Generator { about, sides, members, verbs, lease_ms };
    jobs.into_iter().filter_map(|(job, steps, description)| generator.plan(job, steps, description)).collect()
}

struct Generator<'a> {
    about: &'a About,
    sides: &'a [ManagedSide],
    members: &'a [ManagedSide],
    verbs: &'a Verbs,
    lease_ms: Option<u64>,
}

fn param(name: &str) -> Template {
    Template::of(Reference::Param(name.to_owned()))
}

impl Generator<'_> {
    /// `None` if the service lacks the verbs.
    fn plan(&self, job: Job, verbs: &[Verb], description: &str) -> Option<Plan> {
        let mut steps = Vec::from_iter(verbs.iter().filter_map(|verb| self.step(job, *verb)));
        if job == Job::Follow && !self.members.is_empty() {
            steps = self.steps_of_members()?;
        }
        (1..steps.len()).for_each(|index| steps[index].needs = vec![index - 1]);
        let is_checked = job == Job::Move && self.sides.len() > 1;
        let plan = Plan {
            name: job.plan(&self.about.name),
            owner: self.about.owner.clone(),
            description: Some(description.to_owned()),
            params: self.params(job),
            steps,
            ready: Since((!is_checked).then(|| Box::new(ReadySettings::default()))),
            ..step_template::as_plan(&self.verb("status", &[])?)
        };
        (!plan.steps.is_empty()).then_some(plan)
    }

    /// Each member follows by itself, and the cluster then starts as a whole. The engine skips the members of the other side.
    fn steps_of_members(&self) -> Option<Vec<Step>> {
        let steps = self.members.iter().enumerate().map(|(index, member)| {
            let mut step = self.step(Job::Follow, Verb::Follow)?;
            for binding in &mut step.with {
                member
                    .values
                    .get(&binding.name)
                    .into_iter()
                    .for_each(|own| binding.value = Template::literal(own));
            }
            Some(Step {
                name: Verb::Follow.step_of(index),
                description: Some(format!("Let the member on {} follow.", member.agent)),
                agents: Since(Some(Box::new(AgentChoice::Name(Template::literal(&member.agent))))),
                ..step
            })
        });
        steps.chain([self.step(Job::Follow, Verb::Start)]).collect()
    }

    fn verb(&self, name: &str, variables: &[(&str, &str)]) -> Option<StepTemplate> {
        self.verbs.get(name, &self.about.name, variables)
    }

    /// The values in which the sides differ. The agent is always one of them.
    fn differing(&self) -> impl Iterator<Item = &str> {
        let first = self.sides.iter().take(1).flat_map(|side| &side.values);
        let differing = first.filter(|(name, value)| {
            self.sides.iter().chain(self.members).any(|side| side.values[*name] != **value)
        });
        differing.map(|(name, _)| name.as_str()).chain(["agent"])
    }

    fn params(&self, job: Job) -> Vec<Param> {
        let with_default = |name: &str, kind: ParamKind, default: String| Param {
            default: Some(default),
            ..Param::new(name, kind)
        };
        let mut params =
            Vec::from([(FROM, ServiceDefault::ACTIVE), (TO, ServiceDefault::STANDBY)].map(|(name, side)| {
                with_default(name, ParamKind::Region, format!("${{services.{}.{side}}}", self.about.name))
            }));
        match job {
            Job::Follow => params.push(Param::new(DISCARD, ParamKind::String)),
            Job::Drain | Job::Admit => params.push(Param::new(SHARE, ParamKind::String)),
            Job::Synchronize => {
                params.extend([COMMITS, COPIES].map(|name| Param::new(name, ParamKind::String)))
            }
            _ => {}
        }
        for name in self.differing() {
            params.extend(self.sides.iter().map(|side| {
                let value = side.values.get(name).unwrap_or(&side.agent).clone();
                with_default(&format!("{name}-in-{}", side.region), ParamKind::String, value)
            }));
            // The agent that changes a share may be in a region without a side.
            let lacks_from = matches!(job, Job::Drain | Job::Admit) && name != "agent";
            params.extend([FROM, TO].into_iter().skip(lacks_from.into()).map(|end| {
                with_default(
                    &format!("{name}-of-{end}"),
                    ParamKind::String,
                    format!("${{params.{name}-in-${{params.{end}}}}}"),
                )
            }));
        }
        params
    }

    /// A value of the side that the parameter `end` names.
    fn value(&self, name: &str, end: &str) -> Template {
        match name {
            "region" => param(end),
            SIDES => Template::literal(list_regions(self.sides)),
            _ if self.differing().any(|own| own == name) => param(&format!("{name}-of-{end}")),
            _ => Template::literal(self.sides[0].values.get(name).cloned().unwrap_or_default()),
        }
    }

    fn step(&self, job: Job, verb: Verb) -> Option<Step> {
        let is_on_primary = job == Job::Move && matches!(verb, Verb::Prepare | Verb::Stop);
        let place = if is_on_primary { FROM } else { TO };
        let step = match verb {
            Verb::Fence => self.own_step(Action::WaitFor(self.lease_ms? + MARGIN_MS))?,
            Verb::Verify => self.own_step(Action::Noop)?,
            Verb::Check => self.agent_step(self.verb("prepare", &[])?, verb, place),
            _ => self.agent_step(self.verb(verb.step(), &[])?, verb, place),
        };
        let without = |setting: Setting| {
            vec![Variant {
                setting,
                work: Work { action: Action::Noop, idempotent: true, ..step.work.clone() },
                optional: false,
            }]
        };
        let (description, modes, variants): (&str, &[Setting], _) = match (job, verb) {
            (Job::Move, Verb::Start) => {
                ("Start the side that takes over, if it is stopped.", &REAL, Vec::new())
            }
            (_, Verb::Check) => {
                ("Check the side that takes over.", &[Setting::Graceful, Setting::Drill], Vec::new())
            }
            (_, Verb::Prepare) => (
                "Check the primary, and let its copy catch up.",
                &[Setting::Graceful, Setting::Drill],
                Vec::new(),
            ),
            (_, Verb::Rehearse) => ("Promote a throwaway copy.", &[Setting::Drill], Vec::new()),
            (Job::Move, Verb::Stop) => ("Stop the primary.", &REAL, without(Setting::Ungraceful)),
            (_, Verb::Fence) => (
                "End the lease of the primary, so that it answers no client.",
                &REAL,
                without(Setting::Graceful),
            ),
            (_, Verb::Promote) => {
                ("Check the loss, take the lease, and promote. This cannot be undone.", &REAL, Vec::new())
            }
            (_, Verb::Verify) => ("Wait until `status` reports the new primary.", &REAL, Vec::new()),
            (_, Verb::Maintain) => {
                ("Maintain the host, if a restart asks for that.", &[Setting::Graceful], Vec::new())
            }
            _ => ("", &REAL, Vec::new()),
        };
        let prepare = self
            .verb("prepare", &[("BATON_MODE", "ready")])
            .and_then(as_probe)
            .filter(|_| verb == Verb::Promote);
        let ready = prepare.map(|probe| self.in_plan_terms(probe, place));
        Some(Step {
            name: verb.step().to_owned(),
            description: (!description.is_empty()).then(|| description.to_owned()),
            modes: modes.to_vec(),
            // A reboot ends it without a result, so the restart judges it.
            optional: verb == Verb::Maintain,
            variants,
            ready: Since(ready.map(|probe| Box::new(ReadyCheck::Ask(probe)))),
            ..step
        })
    }

    /// A step that the engine does itself.
    fn own_step(&self, action: Action) -> Option<Step> {
        let mut step = step_template::as_plan(&self.verb("status", &[])?).steps.pop()?;
        (step.work.action, step.estimate_ms) = (action, Some(100));
        Some(step)
    }

    fn agent_step(&self, template: StepTemplate, verb: Verb, place: &str) -> Step {
        let step = step_template::as_plan(&template).steps.swap_remove(0);
        let nothing = Work { action: Action::Noop, ..step.work.clone() };
        // A side that is drained may be dead.
        let runner = if matches!(verb, Verb::Drain | Verb::Admit) { FROM } else { place };
        Step {
            region: Some(param(runner)),
            agents: Since(Some(Box::new(AgentChoice::Name(self.value("agent", runner))))),
            elsewhere: false,
            with: self.bindings(&template, verb, place),
            uses: Some(Uses { name: format!("{}:{}", self.about.name, template.name), version: 0 }),
            undo: step.work.idempotent.then(|| Box::new(nothing)),
            ..step
        }
    }

    fn bindings(&self, template: &StepTemplate, verb: Verb, place: &str) -> Vec<Binding> {
        let (primary, standby) = match verb {
            Verb::Promote | Verb::Route | Verb::Synchronize => (TO, FROM),
            Verb::Drain | Verb::Admit => (TO, TO),
            _ => (FROM, TO),
        };
        let bind = |Param { name, kind, .. }: &Param| {
            let value = match name.split_once('-') {
                Some(("primary", own @ ("host" | "port"))) => self.value(own, primary),
                Some(("standby", own @ ("host" | "port"))) => self.value(own, standby),
                _ if [DISCARD, COMMITS, COPIES, SHARE].contains(&name.as_str()) => param(name),
                _ => self.value(name, place),
            };
            Binding { name: name.clone(), kind: *kind, value }
        };
        template.params.iter().map(bind).collect()
    }

    /// The `ready` of a step refers to the parameters of its plan, and not to those of a verb.
    fn in_plan_terms(&self, mut probe: Probe, place: &str) -> Probe {
        let with = self
            .verb("prepare", &[])
            .map(|verb| self.bindings(&verb, Verb::Check, place))
            .unwrap_or_default();
        let variables = with.iter().map(|Binding { name, .. }| {
            (format!("BATON_PARAM_{}", name.to_uppercase().replace('-', "_")), param(name))
        });
        probe.command = with_variables(probe.command, variables.collect());
        probe
            .command
            .change_texts(&|text| *text = substitute_params(text, &with).unwrap_or_else(|| text.clone()));
        probe
    }
}
