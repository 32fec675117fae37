//! The decision of a person about one step.

use baton_plan::shell::quoted;

use crate::log::{Choice, Rejection, Request, reason_suffix};
use crate::run::reason::Reason;

/// One person's decision about one step.
#[derive(Clone, Copy)]
pub(crate) struct StepDecision<'a> {
    pub(crate) request: &'a Request,
    pub(crate) run: &'a str,
    pub(crate) step: &'a str,
    pub(crate) choice: Choice,
    pub(crate) reason: &'a str,
}

impl StepDecision<'_> {
    /// The reason to record for the step.
    pub(crate) fn recorded_reason(&self) -> Reason {
        Reason::Decided(Box::new((self.request.operator.clone(), self.reason.to_owned())))
    }

    pub(crate) fn operator_and_reason(&self) -> String {
        format!("{}{}", self.request.operator, reason_suffix(self.reason))
    }

    /// The refusal for a step in doubt: only `resolve` can settle it.
    pub(crate) fn in_doubt_refusal(&self) -> Rejection {
        let run = self.run;
        let step = quoted(self.step);
        self.refused(&format!(
            "its outcome is unknown; state it with `baton run resolve {run} {step} --as succeeded --reason \"…\"`, \
             or with `--as failed`"
        ))
    }

    /// The refusal for a step that took effect, but lacks outputs. Another attempt or skipping it would be wrong.
    pub(crate) fn missing_outputs_refusal(&self) -> Rejection {
        let run = self.run;
        let step = quoted(self.step);
        self.refused(&format!(
            "it took effect, and its outputs are missing; decide with `baton run resolve {run} {step} --as \
             succeeded --reason \"…\"`, or with `--as failed`"
        ))
    }

    pub(crate) fn refuse_if(&self, is_refused: bool, why: &str) -> Result<(), Rejection> {
        if is_refused { Err(self.refused(why)) } else { Ok(()) }
    }

    pub(crate) fn refused(&self, why: &str) -> Rejection {
        let StepDecision { run, step, choice, .. } = self;
        Rejection::Refused(format!("cannot {} step `{step}` of run `{run}`: {why}", choice.word()))
    }
}
