//! Shows the commands that have failed in a run, and corrects it.

use std::collections::BTreeMap;

use baton_api as api;

use crate::view::{CorrectedRun, RunView, StepStatus};
use crate::{Client, Error, Origin, convert};

/// New values for a run that is paused or has failed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Correction {
    /// A step of the child plan that is corrected. By default, it is the run's own plan.
    pub step: Option<String>,
    /// The parameters that change.
    pub params: BTreeMap<String, String>,
    /// The version with which that plan continues. It must be the newest.
    pub plan_version: Option<u32>,
    /// Why.
    pub reason: String,
    /// The number of a warning that the caller confirms.
    pub question: Option<u64>,
    /// Only return the changes.
    pub dry_run: bool,
}

impl Client {
    /// Gives a run new values, and attempts its failed steps again.
    ///
    /// # Errors
    /// [`Error::Refused`] if a step that has acted would change, or the run's direction or locks; else as for every write.
    pub async fn correct_run(
        &self,
        run: &str,
        correction: &Correction,
        origin: &Origin,
    ) -> Result<CorrectedRun, Error> {
        let Correction { step, params, plan_version, reason, question, dry_run } = correction.clone();
        let (request_id, operator, run, step) =
            (origin.request_id.clone(), origin.operator.clone(), run.to_owned(), step.unwrap_or_default());
        let request = api::CorrectRunRequest {
            request_id,
            operator,
            run,
            step,
            params,
            plan_version,
            reason,
            question,
            dry_run,
        };
        self.ask((!dry_run).then_some(origin.request_id.as_str()), request, rpc!(correct_run))
            .await
            .map(convert::view)
    }

    /// The commands of the first steps that have failed or are in doubt, by step, with secrets masked. Empty if the cluster cannot tell.
    pub async fn get_failed_commands(&self, run: &RunView, stale: bool) -> BTreeMap<String, String> {
        if !run.steps.iter().any(|step| {
            matches!(step.status(), StepStatus::Failed | StepStatus::InDoubt | StepStatus::UndoFailed)
        }) {
            return BTreeMap::new();
        }
        let answer = self.ask(None, api::GetRunRequest { run: run.run.clone(), stale }, rpc!(get_run)).await;
        answer.map(|view| view.failed_commands).unwrap_or_default()
    }
}
