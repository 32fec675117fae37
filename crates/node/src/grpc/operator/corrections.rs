//! Corrections of runs.

use baton_api::{CorrectRunRequest, CorrectRunResponse};
use baton_engine::Command;
use baton_engine::command::Correction;
use baton_engine::event::Event;
use baton_identity::accept::Caller;
use baton_plan::since;

use super::runs::require_run;
use super::{Handled, OperatorService, without_roles};
use crate::blocking::in_place;
use crate::grpc::convert::rejected;

impl OperatorService {
    pub(super) async fn handle_correct_run(
        &self,
        request: CorrectRunRequest,
        caller: &Caller,
    ) -> Handled<CorrectRunResponse> {
        let (revision, machine) = (self.linearize().await?, self.cluster.machine());
        self.require_version(
            since::CORRECTIONS,
            "correcting a run needs cluster version 5; run `baton cluster upgrade finalize`",
        )?;
        let CorrectRunRequest {
            request_id,
            operator,
            run: id,
            step,
            params,
            plan_version,
            reason,
            question,
            dry_run,
        } = request;
        let correction =
            Correction { step: (!step.is_empty()).then_some(step), params, version: plan_version };
        let read = || require_run(machine, &id, in_place(|| machine.run(&id)));
        let run = read()?;
        let (corrected, _) =
            self.cluster.read(|state| state.corrected_plan(&run, &correction)).map_err(rejected)?;
        // The values of a child plan are otherwise those that its parent's author has chosen.
        for plan in [&run.plan, &corrected] {
            self.require_role(caller, "operator", self.plan_behind(plan).as_deref())?;
        }
        let request = without_roles(request_id, operator);
        let command = Command::CorrectRun {
            request,
            run: id.clone(),
            correction: correction.clone(),
            reason,
            question,
        };
        if dry_run {
            command.check_size().map_err(rejected)?;
            let changes =
                in_place(|| machine.copy().1.preview_correction(&run, &correction)).map_err(rejected)?;
            return Ok(CorrectRunResponse { run: id, status: run.status.word().into(), changes, revision });
        }
        let (revision, run) = (self.commit(command).await?, read()?);
        let changes = run.timeline.iter().rev().find_map(|entry| match &entry.event {
            Event::RunCorrected { changes, .. } => Some(changes.clone()),
            _ => None,
        });
        Ok(CorrectRunResponse {
            run: id,
            status: run.status.word().into(),
            changes: changes.unwrap_or_default(),
            revision,
        })
    }
}
