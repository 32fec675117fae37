//! Decisions of people about a run, and their result.

use baton_api::{DecisionRequest, DecisionResponse};
use baton_engine::command::{Choice, Decision, Request as By};
use baton_engine::run::Run;
use baton_engine::{Command, State, scope};
use baton_identity::accept::Caller;
use baton_plan::since;
use tonic::{Code, Status};

use super::runs::require_run;
use super::{Handled, OperatorService};
use crate::access::claims;
use crate::grpc::{convert, view};

impl OperatorService {
    /// Refuses a decision that the caller's roles do not cover, and puts the caller's name and roles into the others.
    fn authorize_decision(&self, request: &mut DecisionRequest, caller: &Caller) -> Result<(), Status> {
        let about = self.cluster.machine().read_run(&request.run, |state, run| {
            let index = scope::find(run, &state.plans, &request.step);
            let asked_for = index.map(|index| state.approvers(run, index)).unwrap_or_default();
            // People approve steps of the plan that asks, also where another one carries it out.
            let frame =
                index.filter(|_| !asked_for.is_empty()).map_or(0, |index| run.steps[index].origin.frame);
            (run.frames[frame].plan.clone(), asked_for)
        });
        let (plan, asked_for) = require_run(self.cluster.machine(), &request.run, about)?;
        let plan = self.plan_behind(&plan);
        if let Some(proven) = self.proven_claims(caller, plan.as_deref()) {
            request.operator = proven.operator;
            request.roles = proven.roles;
        }
        claims::authorize_decision(caller, request, plan.as_deref(), &asked_for)
    }

    pub(super) async fn handle_decide(
        &self,
        mut request: DecisionRequest,
        caller: &Caller,
    ) -> Handled<DecisionResponse> {
        // Only a confirmed leader knows that a run does not exist.
        match self.authorize_decision(&mut request, caller) {
            Err(unknown) if unknown.code() != Code::PermissionDenied => {
                self.confirm_leader().await?;
                self.authorize_decision(&mut request, caller)?;
            }
            authorized => authorized?,
        }
        let decision =
            convert::decision(&request.decision, &request.step).map_err(Status::invalid_argument)?;
        // Older members cannot read it.
        if matches!(decision, Decision::Reopen | Decision::Step { choice: Choice::Repeat { .. }, .. }) {
            let refusal = "this cluster cannot repeat a run or a branch yet: upgrade all members, then run `baton cluster \
                           upgrade finalize`";
            self.require_version(since::REOPENING, refusal)?;
        }
        if decision == Decision::Override {
            self.require_version(since::MOVES, "`override` applies to a step; name one")?;
        }
        let step = match &decision {
            Decision::Step { step, .. } => Some(step.clone()),
            Decision::Escalate { step } => step.clone(),
            _ => None,
        };
        let DecisionRequest { request_id, run, reason, operator, roles, question, .. } = request;
        if question.is_some() {
            let refusal = "questions have numbers from cluster version 3 on: leave the number out, or run `baton cluster \
                           upgrade finalize`";
            self.require_version(since::NUMBERED_QUESTIONS, refusal)?;
        }
        let request = By { id: request_id, operator, roles };
        let command = Command::Decide { request, run: run.clone(), decision, reason, question };
        let machine = self.cluster.machine();
        let revision = self.commit(command).await?;
        let standing =
            |state: &State, run: &Run| decision_response(state, run, step.as_deref(), self.now_ms(state));
        // The decision is in the log, even if the run cannot be read now.
        let standing = machine.read_run(&run, standing).ok().flatten();
        Ok(DecisionResponse { revision, ..standing.unwrap_or_default() })
    }
}

/// The status of a run and of one of its steps.
fn decision_response(state: &State, run: &Run, step: Option<&str>, now_ms: u64) -> DecisionResponse {
    let index = step.and_then(|step| scope::find(run, &state.plans, step));
    DecisionResponse {
        status: run.status.word().into(),
        reason: state.why(run).unwrap_or_default(),
        step_status: index.map(|index| run.steps[index].status.word().into()).unwrap_or_default(),
        approval: index.and_then(|index| view::approval(state, run, index, now_ms)),
        ..Default::default()
    }
}
