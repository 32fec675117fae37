//! Drills: of the leader, and of plans.

use std::collections::BTreeMap;

use serde::Serialize;

use super::RunView;

/// Whether the leader can be taken away now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrillTerms {
    /// The reasons against it, one sentence each.
    pub hindrances: Vec<String>,
    /// By how many milliseconds each coordinator's wall clock is ahead of the leader's.
    pub clocks: BTreeMap<u64, i64>,
}

/// The effects that the steps of drills left on the agents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DrillMarks {
    /// One for each time that a step took effect.
    pub marks: Vec<DrillMark>,
    /// Live agents that did not answer, or are of an older release.
    pub silent: Vec<String>,
}

/// A step took effect once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrillMark {
    /// The run.
    pub run: String,
    /// The step's name.
    pub step: String,
    /// Where it took effect.
    pub agent: String,
}

/// How the drill of a plan ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// It succeeded, and its objectives were checked.
    Passed,
    /// A step failed, the system did not stay steady, the expected recovery did not happen, or it took too long.
    Failed,
    /// Nothing was checked, or the system was not steady before.
    Inconclusive,
    /// A person, a signal or a real run stopped it.
    Stopped,
    /// It has not ended.
    Running,
}

impl Verdict {
    /// The verdict as people read it.
    pub fn word(self) -> &'static str {
        match self {
            Verdict::Passed => "passed",
            Verdict::Failed => "failed",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Stopped => "stopped",
            Verdict::Running => "running",
        }
    }
}

impl RunView {
    /// Judges the run as a drill, and says why where that is not obvious. `duration` writes milliseconds for people.
    pub fn drill_verdict(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        let reason = self.reason.clone().unwrap_or_default();
        let status = |name: &str| self.step(name).map(|step| step.status.as_str());
        let expect = self.step("expect").filter(|_| self.plan.starts_with("drill:"));
        let is_checked =
            self.objectives.rto_ms.is_some() || status("steady-after").is_some() || expect.is_some();
        // A recovery that needs the drill's plan or its locks cancels the drill. A longer reason names what was not undone.
        let made_way = expect.filter(|step| {
            let ends = |plan: &String| reason == format!("canceled by Baton: a real run of {plan} begins");
            self.status == "undone" && step.outputs.get("plan").is_some_and(ends)
        });
        match self.status.as_str() {
            _ if !self.has_ended() => (Verdict::Running, reason),
            "succeeded" => match self.objectives.rto_ms {
                Some(rto_ms) if self.recovery.elapsed_ms > rto_ms => {
                    let (took, most) = (duration(self.recovery.elapsed_ms), duration(rto_ms));
                    (Verdict::Failed, format!("it took {took}, and the objective is {most}"))
                }
                _ if is_checked => self.missed_fault.clone().unwrap_or((Verdict::Passed, reason)),
                _ => {
                    let why =
                        "nothing was checked: give the plan `objectives.rto`, or the drill a steady state";
                    (Verdict::Inconclusive, why.into())
                }
            },
            _ if made_way.is_some() => {
                let run = made_way.and_then(|step| step.outputs.get("run")).map_or("", String::as_str);
                let why = format!(
                    "{run} started in time, and the drill made way for it; its result was not checked"
                );
                (Verdict::Passed, why)
            }
            _ if reason.starts_with("canceled by") => (Verdict::Stopped, reason),
            _ if status("steady-before") == Some("failed") => {
                (Verdict::Inconclusive, "the system was not steady before the drill".into())
            }
            _ => (Verdict::Failed, reason),
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "use `drill_verdict`")]
    pub fn judged(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        self.drill_verdict(duration)
    }
}
