//! Adds notes to runs.

use baton_api::{AddNoteRequest, AddNoteResponse};
use baton_engine::Command;
use baton_identity::accept::Caller;
use baton_plan::since;

use super::runs::require_run;
use super::{Handled, OperatorService, without_roles};

impl OperatorService {
    pub(super) async fn handle_add_note(
        &self,
        request: AddNoteRequest,
        caller: &Caller,
    ) -> Handled<AddNoteResponse> {
        let AddNoteRequest { request_id, run, text, operator } = request;
        self.confirm_leader().await?;
        let refusal =
            "this cluster has no notes yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(since::SHARED_CONSOLE, refusal)?;
        let machine = self.cluster.machine();
        let plan = require_run(machine, &run, machine.read_run(&run, |_, run| run.plan.clone()))?;
        let plan = self.plan_behind(&plan);
        // A role that only approvals ask for is enough.
        let claims = self.proven_claims(caller, plan.as_deref());
        if claims.is_some_and(|claims| claims.roles.iter().all(|role| role == "viewer")) {
            self.require_role(caller, "operator", plan.as_deref())?;
        }
        let command = Command::AddNote { request: without_roles(request_id, operator), run, text };
        Ok(AddNoteResponse { revision: self.commit(command).await? })
    }
}
