//! Compares the marks at the agents with what the runs say.

use std::collections::BTreeMap;

use baton_client::view::{DrillMark, RunView, StepStatus, StepView};

/// How often the canary's steps took effect.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct EffectCounts {
    pub(super) steps: usize,
    /// Took effect more than once.
    pub(super) repeated: Vec<String>,
    /// Never took effect.
    pub(super) lost: Vec<String>,
    pub(super) in_doubt: Vec<String>,
}

impl EffectCounts {
    /// A step without marks does not count as lost if its agent is `absent`, because that agent's marks could not be
    /// read.
    pub(super) fn count(runs: &[RunView], marks: &[DrillMark], absent: &[String]) -> EffectCounts {
        let mut effects = BTreeMap::<(&str, &str), u32>::new();
        for mark in marks {
            *effects.entry((&mark.run, &mark.step)).or_default() += 1;
        }
        let mut seen = EffectCounts::default();
        for run in runs {
            for step in &run.steps {
                seen.steps += 1;
                let name = format!("{}/{}", run.run, step.step);
                match effects.get(&(run.run.as_str(), step.step.as_str())).copied().unwrap_or(0) {
                    _ if step.status() == StepStatus::InDoubt => seen.in_doubt.push(name),
                    0 if !was_at(step, absent) => seen.lost.push(name),
                    0 | 1 => {}
                    _ => seen.repeated.push(name),
                }
            }
        }
        seen
    }
}

fn was_at(step: &StepView, agents: &[String]) -> bool {
    step.attempts.iter().filter_map(|attempt| attempt.agent.as_ref()).any(|agent| agents.contains(agent))
}
