//! The events of a run's timeline.
//!
//! The order of the variants is the format on disk: only append.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::log::outcome::{Direction, Outcome, ProbeAnswer};
use crate::log::request::{Cause, Subject};
use crate::log::run_status::RunStatus;
use crate::log::stamp::{Moment, Stamp};
use crate::log::{Choice, chain};

/// One entry of a run's timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEntry {
    /// Counted from 1 within the run.
    pub sequence: u64,
    /// When and where in the log.
    pub at: Moment,
    /// What happened.
    pub event: Event,
    /// Under cluster versions 1 and 2, the chain's link over this and all earlier entries. Later 0: [`TimelineEntry::hash`] covers
    /// such entries, and is computed when somebody reads them.
    pub digest: u64,
}

impl TimelineEntry {
    /// The digest that people see: of this entry and all earlier ones. `before` is that of the previous entry, and empty
    /// for the first. `event` is the event as JSON, whose names never change.
    pub fn hash(&self, before: &str, event: &str) -> String {
        let Moment { index, stamp } = self.at;
        let numbers = [self.sequence.to_string(), index.to_string(), stamp.time_ms.to_string()];
        let [sequence, index, time_ms] = numbers.each_ref().map(String::as_str);
        match self.digest {
            0 => chain::link(before, &[sequence, index, time_ms, &stamp.wall_ms.to_string(), event]),
            link => format!("{link:016x}"),
        }
    }

    /// The chain's link for an event. It covers the event as text and `before`, the link of the previous event.
    pub fn link(before: u64, sequence: u64, at: &Moment, event: &Event) -> u64 {
        let Moment { index, stamp } = at;
        let Stamp { time_ms, wall_ms } = stamp;
        chain::fnv_link(before, format_args!("{sequence} {index} {time_ms} {wall_ms} {event:?}"))
    }
}

/// What happened to a run or one of its steps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
#[allow(missing_docs, reason = "each variant's text says it in a sentence")]
pub enum Event {
    RunStarted {
        plan: String,
        version: u32,
        operator: String,
    },
    RunTakenOver {
        node: u64,
        term: u64,
    },
    RunPaused {
        reason: String,
    },
    RunResumed {
        operator: String,
        reason: String,
    },
    RunCanceling {
        operator: String,
        reason: String,
    },
    RunFailing {
        reason: String,
    },
    RunEnded {
        status: RunStatus,
        reason: Option<String>,
    },
    Evaluated {
        step: String,
        subject: Subject,
        value: bool,
    },
    StepSkipped {
        step: String,
        reason: String,
    },
    WaitBegan {
        step: String,
        until_ms: u64,
    },
    StepGranted {
        step: String,
        attempt: u32,
        token: u64,
        agent: String,
        region: String,
        elsewhere: Option<String>,
        direction: Direction,
    },
    StepBegun {
        step: String,
        attempt: u32,
        token: u64,
        agent: String,
        direction: Direction,
    },
    AttemptEnded {
        step: String,
        attempt: u32,
        outcome: Outcome,
        exit_code: Option<i32>,
        reason: Option<String>,
        direction: Direction,
    },
    AttemptWithdrawn {
        step: String,
        attempt: u32,
        reason: String,
        direction: Direction,
    },
    AttemptLapsed {
        step: String,
        attempt: u32,
        agent: String,
        direction: Direction,
    },
    AttemptReturned {
        step: String,
        attempt: u32,
        agent: String,
        direction: Direction,
    },
    AttemptGone {
        step: String,
        attempt: u32,
        agent: String,
        direction: Direction,
    },
    StopAsked {
        step: String,
        attempt: u32,
        agent: String,
        direction: Direction,
    },
    ProbeAsked {
        step: String,
        attempt: u32,
        token: u64,
        agent: String,
        direction: Direction,
    },
    ProbeAnswered {
        step: String,
        attempt: u32,
        answer: ProbeAnswer,
        reason: String,
        direction: Direction,
    },
    LateReport {
        step: String,
        attempt: u32,
        agent: String,
        outcome: Option<Outcome>,
        exit_code: Option<i32>,
        direction: Direction,
    },
    StepSucceeded {
        step: String,
        reason: Option<String>,
    },
    StepFailed {
        step: String,
        reason: String,
        optional: bool,
    },
    StepRetrying {
        step: String,
        attempt: u32,
        after_ms: u64,
        reason: String,
        direction: Direction,
    },
    StepInDoubt {
        step: String,
        attempt: u32,
        reason: String,
        direction: Direction,
    },
    StepDecided {
        step: String,
        choice: Choice,
        operator: String,
        roles: Vec<String>,
        reason: String,
        direction: Direction,
    },
    StepCanceled {
        step: String,
    },
    StepHeldUp {
        step: String,
        reason: String,
        direction: Direction,
    },
    RunQueued {
        reason: String,
    },
    LocksTaken {
        locks: Vec<String>,
    },
    TimeOver {
        reason: String,
    },
    Escalated {
        step: Option<String>,
        operator: String,
        reason: String,
    },
    RegionLost {
        region: String,
        operator: String,
        reason: String,
        answering: Vec<String>,
    },
    PeopleAsked {
        step: String,
        question: String,
    },
    StepApproved {
        step: String,
        operator: String,
        roles: Vec<String>,
        reason: String,
        given: u32,
        needed: u32,
    },
    PatienceEnded {
        step: String,
        given: u32,
        needed: u32,
    },
    StepFannedOut {
        step: String,
        items: Vec<String>,
    },
    ChildBegan {
        step: String,
        plan: String,
        version: u32,
    },
    UnwindingBegan {
        step: Option<String>,
        reason: String,
    },
    BranchUnwinding {
        step: String,
    },
    UndoBegan {
        step: String,
    },
    StepUndone {
        step: String,
        reason: Option<String>,
    },
    UndoFailed {
        step: String,
        reason: String,
    },
    RunStuck {
        step: String,
    },
    RunUnstuck,
    AttemptLost {
        step: String,
        attempt: u32,
        agent: String,
        direction: Direction,
    },
    RegionRestored {
        region: String,
        operator: String,
        reason: String,
    },
    CapacitySet {
        resource: String,
        capacity: Option<u32>,
        operator: String,
        reason: String,
    },
    EpochBegan {
        epoch: u64,
        cause: Cause,
        waits_for: Vec<String>,
    },
    EvidenceHeard {
        step: String,
        agent: String,
        token: u64,
        held: bool,
    },
    AttemptAdopted {
        step: String,
        attempt: u32,
        token: u64,
        agent: String,
        held: bool,
        direction: Direction,
    },
    RegionSilent {
        region: String,
        observers: Vec<String>,
    },
    RegionHeard {
        region: String,
    },
    RegionIsolated {
        region: String,
        run: String,
        step: String,
        answering: Vec<String>,
    },
    RegionReturned {
        region: String,
    },
    FinallyBegan {
        run: String,
    },
    RepetitionBegan {
        steps: Vec<String>,
    },
    ObjectiveMissed {
        objective_ms: u64,
    },
    ObjectiveAtRisk {
        objective_ms: u64,
        expected_ms: u64,
    },
    /// Since cluster version 3.
    QuestionWithdrawn {
        step: String,
        reason: String,
    },
    /// Since cluster version 3.
    DataMoved {
        data: String,
        from: String,
        to: String,
        loss_ms: Option<u64>,
        objective_ms: Option<u64>,
    },
    StepReady {
        step: String,
        lasts_ms: u64,
    },
    /// Since cluster version 4.
    FinallyRefused {
        plan: String,
        reason: String,
    },
    /// Since cluster version 4.
    ServiceChanged {
        service: String,
        region: String,
        active: bool,
    },
    /// The agent of a side that a person has fenced has returned, so the fence is repeated.
    FenceLapsed {
        step: String,
        region: String,
    },
    /// Since cluster version 5.
    RunCorrected {
        operator: String,
        reason: String,
        changes: Vec<String>,
    },
    NoteAdded {
        author: String,
        text: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Members of different versions must compute the same chain. The expected link was computed independently, over
    /// the text `4 9 1000 -5 StepSkipped { step: "a\"b", reason: "it is not done in this mode" }`.
    #[test]
    fn known_value_of_a_link() {
        let at = Moment { index: 9, stamp: Stamp { time_ms: 1000, wall_ms: -5 } };
        let event = Event::StepSkipped { step: "a\"b".into(), reason: "it is not done in this mode".into() };
        assert_eq!(TimelineEntry::link(7, 4, &at, &event), 0xcd3e_4d70_79a8_4eb5);
    }
}
