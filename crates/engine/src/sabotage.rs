//! Bugs that can be planted in the engine on purpose, to check that the simulator and the fault suite find them
//! (`baton_storage::sabotage` has the others). The engine does not read the environment, so its process plants the bug
//! before the first entry.

use std::sync::atomic::{AtomicU8, Ordering};

#[cfg(all(feature = "sabotage", not(debug_assertions)))]
compile_error!("the feature `sabotage` plants bugs: it must never be in a release");

/// A rule that the engine can be made to break.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Repeats a step that must not be repeated when its outcome is unknown.
    RetryUnknown = 1,
    /// Accepts the answer "it did not happen" while the attempt can still act.
    ProbeBeforeQuiescence,
    /// Takes the silence of a region for its loss, whatever it may come from.
    AnySilence,
    /// Relies on an isolation that no probe has confirmed.
    UnconfirmedIsolation,
    /// Takes each repeat of an alert for a new one.
    RepeatedAlert,
    /// Takes a region that one run has cut off for lost, in all runs.
    SharedIsolation,
    /// Gives up what agents do that still answer, once their region is declared lost.
    LostWhileItAnswers,
    /// Forgets a start that a trigger's own limits held back.
    ForgottenStart,
    /// Never does what the earlier mode of a run has left out.
    LeftOutForGood,
    /// Does a step in another region although its plan forbids that.
    AnyRegion,
    /// Lets drills continue beside a real run.
    StubbornDrill,
    /// Takes all data for current, however old it is.
    TrustedCopy,
    /// Takes the `finally` of a restored run for a new run, and repeats its steps.
    RepeatedFinally,
}

impl Bug {
    /// All of them.
    pub const ALL: [Bug; 13] = [
        Bug::RetryUnknown,
        Bug::ProbeBeforeQuiescence,
        Bug::AnySilence,
        Bug::UnconfirmedIsolation,
        Bug::RepeatedAlert,
        Bug::SharedIsolation,
        Bug::LostWhileItAnswers,
        Bug::ForgottenStart,
        Bug::LeftOutForGood,
        Bug::AnyRegion,
        Bug::StubbornDrill,
        Bug::TrustedCopy,
        Bug::RepeatedFinally,
    ];
}

static PLANTED_BUG: AtomicU8 = AtomicU8::new(0);

/// Plants the bug in this process.
///
/// # Panics
/// In a release, which carries no bugs.
pub fn plant(bug: Bug) {
    if cfg!(debug_assertions) {
        PLANTED_BUG.store(bug as u8, Ordering::Relaxed)
    } else {
        panic!("a release carries no planted bugs")
    }
}

/// Whether this process carries the bug.
pub(crate) fn planted(bug: Bug) -> bool {
    cfg!(debug_assertions) && PLANTED_BUG.load(Ordering::Relaxed) == bug as u8
}
