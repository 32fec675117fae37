//! The content of a runbook, independent of its format.

use std::collections::BTreeMap;

use baton_plan::duration;
use baton_plan::plan::{Plan, Setting};

use super::instruction::{Instruction, Line, instructions, policy};
use super::shell::word;
use super::values::{Datasets, Scenario, param_variable};

/// A plan for people who carry it out by hand.
#[derive(Debug)]
pub struct Runbook {
    pub(super) name: String,
    pub(super) description: Option<String>,
    /// Version, owner and objectives, by name.
    pub(super) facts: Vec<(&'static str, String)>,
    /// The name, value and description of each parameter.
    pub(super) params: Vec<[String; 3]>,
    /// One for each mode, unless the modes do the same.
    pub procedures: Vec<Procedure>,
}

/// Everything that is done in one mode.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub struct Procedure {
    /// Its heading.
    pub title: String,
    /// What to do before the first step.
    pub preparation: Option<Line>,
    /// In an order in which they can be done.
    pub steps: Vec<Instruction>,
    /// The steps that follow, whatever the result.
    pub finally: Vec<Instruction>,
}

pub(super) const INTRODUCTION: &str = "Make sure that no run of this plan is active. Follow one list of steps, from top \
    to bottom. A step that does not come after another may be done at the same time as that one.";
/// The heading of the steps of `finally`.
pub const FINALLY: &str = "Finally, whatever the result";

impl Runbook {
    /// The runbook for these modes, with these values of parameters.
    pub fn new(
        plan: &Plan,
        version: Option<u32>,
        checksum: Option<String>,
        params: &BTreeMap<String, String>,
        datasets: &Datasets,
        modes: &[Setting],
        drill: bool,
    ) -> Runbook {
        let facts = [
            ("Version", version.map(|version| version.to_string())),
            ("Checksum", checksum),
            ("Owner", plan.owner.clone()),
            ("Recovery time objective", plan.recovery.rto_ms().map(duration::describe)),
            ("Recovery point objective", plan.rpo_ms.map(duration::describe)),
            ("If a step fails", Some(policy(plan.on_failure).to_owned())),
        ];
        let param_rows = plan.params.iter().map(|param| {
            let value = params.get(&param.name).cloned();
            let value = value.unwrap_or_else(|| format!("not given: ${}", param_variable(&param.name)));
            [param.name.clone(), value, param.description.clone().unwrap_or_default()]
        });
        let scenario = |mode: &Setting| Scenario { plan, params, datasets, mode: *mode, drill };
        let mut procedures: Vec<_> = modes.iter().map(|mode| procedure(scenario(mode))).collect();
        if let [one, other] = &mut procedures[..]
            && (&one.preparation, &one.steps, &one.finally)
                == (&other.preparation, &other.steps, &other.finally)
        {
            one.title = format!("Steps{} in both modes", if drill { " of a drill" } else { "" });
            procedures.truncate(1);
        }
        Runbook {
            name: plan.name.clone(),
            description: plan.description.clone(),
            facts: facts.into_iter().filter_map(|(name, value)| Some((name, value?))).collect(),
            params: param_rows.collect(),
            procedures,
        }
    }
}

fn procedure(scenario: Scenario<'_>) -> Procedure {
    let Scenario { plan, mode, drill, .. } = scenario;
    let steps = instructions(scenario, plan, 1);
    let finally = plan.finally.0.as_deref().map(|finally| instructions(scenario, finally, steps.len() + 1));
    let finally = finally.unwrap_or_default();
    let when = if mode == Setting::Graceful { "both sides still answer" } else { "the old side may be gone" };
    let title = format!("Steps{} in {} mode: {when}", if drill { " of a drill" } else { "" }, mode.word());
    let preparation = preparation(scenario, &steps.iter().chain(&finally).collect::<Vec<_>>());
    Procedure { title, preparation, steps, finally }
}

/// The variables that are the same for all steps, as far as a step can read them.
fn preparation(scenario: Scenario<'_>, steps: &[&Instruction]) -> Option<Line> {
    let Scenario { plan, params, mode, drill, .. } = scenario;
    let is_read = |name: &str| steps.iter().any(|step| step.reads(name));
    let mut variables = vec![
        ("BATON_RUN".to_owned(), Some(format!("{}-by-hand-$(date -u +%Y%m%d%H%M)", plan.name))),
        ("BATON_MODE".to_owned(), Some(mode.word().to_owned())),
        ("BATON_DRILL".to_owned(), Some(drill.to_string())),
        ("BATON_OUTPUT".to_owned(), Some("/dev/stdout".to_owned())),
    ];
    let value = |name: &String| params.get(name).map(|value| word(value));
    variables.extend(plan.params.iter().map(|param| (param_variable(&param.name), value(&param.name))));
    let lines = variables.iter().filter(|(name, _)| is_read(name)).map(|(name, value)| match value {
        Some(value) => format!("export {name}={value}"),
        None => format!("export {name}  # add = and the value"),
    });
    let script = lines.collect::<Vec<_>>().join("\n");
    let same_run = if is_read("BATON_RUN") { ". Use the same value of BATON_RUN in all of them" } else { "" };
    let text = format!("Run this in each shell that you use{same_run}:");
    (!script.is_empty()).then_some(Line { label: "Before you begin", text, code: Some(script) })
}
