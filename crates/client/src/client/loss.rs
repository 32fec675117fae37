//! Confirms a manual fence, and accepts the loss that its question states.

use std::time::Duration;

use crate::view::{Choice, DecisionResult, Doubt, RunView, StepStatus};
use crate::{Client, DecisionKind, Error, Origin};

const GATE_POLL_INTERVAL: Duration = Duration::from_millis(200);
const GATE_TIMEOUT: Duration = Duration::from_secs(60);

impl Client {
    /// Confirms manual work. If its question states a loss and the next gate does not hold, also overrides that gate. That is a
    /// second decision, with the rights and the record of any override. The result's `warnings` say what was accepted.
    ///
    /// # Errors
    /// As [`Client::send_decision`]. The work stays confirmed if only the override fails.
    pub async fn finish_accepting_loss(
        &self,
        run: &str,
        step: &str,
        question: Option<u64>,
        evidence: &str,
        origin: &Origin,
    ) -> Result<DecisionResult, Error> {
        let gate = find_loss_gate(&self.get_run(run, false).await?, step);
        let mut result =
            self.send_decision(DecisionKind::Finish, run, Some(step), question, evidence, origin).await?;
        let Some(gate) = gate else {
            result.warnings.push("no open question stated a loss, so none was accepted".into());
            return Ok(result);
        };
        let refuse =
            |why: String| Error::Refused(format!("the work is confirmed, but no loss was accepted: {why}"));
        let asks = tokio::time::timeout(GATE_TIMEOUT, self.wait_for_gate(run, &gate)).await;
        let asks = asks
            .map_err(|_| refuse(format!("{gate} has not been checked yet; see `baton run show {run}`")))??;
        if let Some(Doubt { question, known, .. }) = asks {
            let origin = Origin { request_id: format!("{}.loss", origin.request_id), ..origin.clone() };
            let reason = format!("the loss was accepted with {step}: {evidence}");
            result.revision = match self
                .send_decision(DecisionKind::Override, run, Some(&gate), question, &reason, &origin)
                .await
            {
                Err(Error::Refused(why)) => return Err(refuse(why)),
                other => other?.revision,
            };
            result.warnings.push(format!("{gate} was overridden: {known}"));
        }
        Ok(result)
    }

    /// Waits until a gate has been checked, and returns its question if it does not hold.
    async fn wait_for_gate(&self, run: &str, gate: &str) -> Result<Option<Doubt>, Error> {
        loop {
            let Some(step) = self.get_run(run, false).await?.steps.into_iter().find(|one| one.step == gate)
            else {
                return Ok(None);
            };
            match step.status() {
                StepStatus::Waiting => tokio::time::sleep(GATE_POLL_INTERVAL).await,
                status => return Ok(step.doubt.filter(|_| status == StepStatus::AwaitingApproval)),
            }
        }
    }
}

/// The gate after a step whose question offers to accept a loss.
fn find_loss_gate(run: &RunView, step: &str) -> Option<String> {
    let question = run.steps.iter().find(|one| one.step == step)?.doubt.as_ref()?;
    let gate =
        run.steps.iter().find(|one| one.kind == "gate" && one.needs.iter().any(|need| need == step))?;
    question.choices.iter().any(Choice::accepts_loss).then(|| gate.step.clone())
}
