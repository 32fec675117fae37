//! Stored sentences and words that a cluster version has reworded, and that are not the [`Reason`](crate::run::Reason) of a step.

use baton_plan::since::Rules;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Phrase {
    ObjectionGone,
    UndoConfirmed,
    StoppedForRealRun,
    Scheduled,
    NoLeader,
    StartDelayed,
    BarrierTimedOut,
    StrictRepeat,
    NoResult,
}

impl Phrase {
    pub(crate) fn text(self, rules: Rules) -> &'static str {
        let (new, old) = match self {
            Phrase::ObjectionGone => ("the objection no longer applies", "nothing speaks against it now"),
            Phrase::UndoConfirmed => ("its probe says that it was undone", "its probe says so"),
            Phrase::StoppedForRealRun => ("the drill was stopped for a real run", "a real run goes first"),
            Phrase::Scheduled => ("it is scheduled", "its time has come"),
            Phrase::NoLeader => {
                ("the cluster had no leader at the scheduled time", "nobody led when its time came")
            }
            Phrase::StartDelayed => ("but the start was held back", "and something else came first"),
            Phrase::BarrierTimedOut => ("it timed out", "its time is over"),
            Phrase::StrictRepeat => (
                "does not answer, and may still be running it; with `strict: true`, it is not repeated meanwhile",
                "was lost while doing it, and `strict` waits for proof that it can act no more",
            ),
            Phrase::NoResult => ("but its result is unknown", "which ended without an answer"),
        };
        if rules.types_causes() { new } else { old }
    }
}

/// A word that cluster version 8 takes from the field.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Term {
    Rpo,
    Replica,
    Fenced,
    Expired,
    Unreachable,
    BecameUnreachable,
}

impl Term {
    pub(crate) fn text(self, rules: Rules) -> &'static str {
        let (new, old) = match self {
            Term::Rpo => ("RPO", "objective"),
            Term::Replica => ("replica", "copy"),
            Term::Fenced => ("fenced", "closed"),
            Term::Expired => ("expired", "run out"),
            Term::Unreachable => ("unreachable", "silent"),
            Term::BecameUnreachable => ("became unreachable", "fell silent"),
        };
        if rules.uses_usual_terms() { new } else { old }
    }
}
