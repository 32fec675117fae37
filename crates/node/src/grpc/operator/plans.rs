//! Plans and step templates. They are checked once, here, and the log carries the checked form.

use baton_api::{
    DeletePlanRequest, DeletePlanResponse, GetPlanRequest, GetPlanResponse, GetTemplateRequest,
    GetTemplateResponse, ListPlansRequest, ListPlansResponse, ListTemplatesRequest, ListTemplatesResponse,
    RegisterPlanRequest, RegisterPlanResponse,
};
use baton_engine::plans::PlanKind;
use baton_engine::{Answer, Command};
use baton_identity::accept::Caller;
use baton_plan::automation::Kind;
use baton_plan::problem::{Problem, render};
use baton_plan::{CheckedDocument, Plan, since};
use tokio::sync::Semaphore;
use tonic::Status;

use super::{Handled, OperatorService, no_plan, unexpected, without_roles};
use crate::blocking::{in_place, run_blocking};
use crate::grpc::catalogue::TemplateCatalogue;
use crate::grpc::view;

impl OperatorService {
    pub(super) async fn handle_register_plan(
        &self,
        request: RegisterPlanRequest,
        caller: &Caller,
    ) -> Handled<RegisterPlanResponse> {
        // Only the leader knows every template that was registered.
        self.require_leader()?;
        let RegisterPlanRequest { request_id, source, operator } = request;
        let catalogue = self.cluster.read(TemplateCatalogue::of);
        let parse = move |source: &str| baton_plan::check_document(source, &catalogue);
        let described = check(source.clone(), "plan", parse).await?;
        let request = without_roles(request_id, operator);
        let (kind, command) = match described {
            CheckedDocument::Plan(checked) => {
                self.require_author_of_plan(caller, &checked.plan)?;
                let wrong = self.cluster.read(|state| state.wrong_child_params(&checked.plan));
                if let Some(conflict) = wrong.first().filter(|_| !self.has_answered(&request.id)) {
                    return Err(Status::invalid_argument(in_place(|| {
                        render(&source, "plan", &[conflict.problem(&source)])
                    })));
                }
                let refusal = format!(
                    "plan `{}` uses keys of a newer release, which this cluster cannot carry out yet: upgrade all members, \
                     then run `baton cluster upgrade finalize`",
                    checked.plan.name
                );
                self.require_version(checked.plan.needs_version(), &refusal)?;
                ("Plan", Command::RegisterPlan { request, plan: Box::new(checked.plan), source })
            }
            CheckedDocument::StepTemplate { template, .. } => {
                self.require_author_of_template(caller, &template.name)?;
                ("StepTemplate", Command::RegisterTemplate { request, template: Box::new(template), source })
            }
        };
        match self.propose(command).await? {
            (revision, Answer::Registered { name, version, unchanged }) => {
                Ok(RegisterPlanResponse { name, version, unchanged, revision, kind: kind.into() })
            }
            (_, other) => Err(unexpected(&other)),
        }
    }

    pub(super) fn require_author_of_plan(&self, caller: &Caller, plan: &Plan) -> Result<(), Status> {
        self.require_role(caller, "author", Some(&plan.name))?;
        // Such an isolation ends the attempts of all teams in its region.
        if plan.sections().flat_map(|plan| &plan.steps).any(|step| step.stops_machines.0) {
            self.require_role(caller, "author", None)?;
        }
        for child in plan.child_plans() {
            self.require_role(caller, "operator", Some(child))?;
        }
        for data in &plan.data.0 {
            // Its runs move the home, so a plan cannot adopt the dataset of another team.
            let plans = self.cluster.read(|state| state.plans_recovering(&data.name));
            if !plans.contains(&plan.name) {
                self.require_author_of_registered(caller, Kind::Dataset, &data.name)?;
            }
        }
        for service in plan.sections().flat_map(Plan::changed_services) {
            if !self.cluster.read(|state| state.plans_changing(service)).contains(&plan.name) {
                self.require_author_of_registered(caller, Kind::Service, service)?;
            }
        }
        Ok(())
    }

    pub(super) fn require_author_of_template(&self, caller: &Caller, name: &str) -> Result<(), Status> {
        // Plans of all teams can use it.
        self.require_role(caller, "author", None)?;
        if baton_plan::builtin_source(name).is_some() {
            let text = format!("step template `{name}` comes with Baton; give yours another name");
            return Err(Status::aborted(text));
        }
        Ok(())
    }

    pub(super) async fn handle_delete_plan(
        &self,
        request: DeletePlanRequest,
        caller: &Caller,
    ) -> Handled<DeletePlanResponse> {
        let DeletePlanRequest { request_id, operator, name, reason } = request;
        self.require_role(caller, "author", self.plan_behind(&name).as_deref())?;
        let refusal = "this cluster cannot delete plans yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(since::PLAN_DELETION, refusal)?;
        let command =
            Command::DeletePlan { request: without_roles(request_id, operator), plan: name, reason };
        Ok(DeletePlanResponse { revision: self.commit(command).await? })
    }

    pub(super) async fn handle_list_plans(&self, request: ListPlansRequest) -> Handled<ListPlansResponse> {
        let revision = self.revision(request.stale).await?;
        self.cluster.read(|state| {
            let plans = state.plans.iter().filter(|(name, _)| !PlanKind::of(name).is_internal());
            let newest =
                plans.filter_map(|(_, history)| Some(view::plan(state, history, history.version(None)?)));
            let last_backup_ms = state.readiness.backup_wall_ms;
            Ok(ListPlansResponse { plans: newest.collect(), revision, last_backup_ms })
        })
    }

    pub(super) async fn handle_get_plan(&self, request: GetPlanRequest) -> Handled<GetPlanResponse> {
        let GetPlanRequest { name, version, stale } = request;
        let revision = self.revision(stale).await?;
        self.cluster.read(|state| {
            let history = state.plans.get(&name).ok_or_else(|| no_plan(&name))?;
            let found = history.version((version != 0).then_some(version)).ok_or_else(|| {
                let newest = history.versions.len();
                Status::not_found(match version {
                    0 => format!("plan `{name}` was deleted; `baton plan get {name}@{newest}` prints its last version"),
                    _ => format!("plan `{name}` has no version {version}; the newest is {newest}"),
                })
            })?;
            if found.is_deleted() {
                return Err(Status::not_found(format!(
                    "version {version} of plan `{name}` was deleted, because no run of it is kept; `baton cluster retention` shows how long runs are kept"
                )));
            }
            let checked = serde_json::to_string(&found.plan).map_err(|error| {
                Status::internal(format!("plan `{name}` cannot be written as JSON: {error}"))
            })?;
            let plan = Some(view::plan(state, history, found));
            Ok(GetPlanResponse { plan, source: found.source.clone(), revision, checked })
        })
    }

    pub(super) async fn handle_list_templates(
        &self,
        request: ListTemplatesRequest,
    ) -> Handled<ListTemplatesResponse> {
        let revision = self.revision(request.stale).await?;
        let catalogue = self.cluster.read(TemplateCatalogue::of);
        // The first request parses all built-in templates.
        let templates = in_place(|| catalogue.all()).iter().map(view::template).collect();
        Ok(ListTemplatesResponse { templates, revision })
    }

    pub(super) async fn handle_get_template(
        &self,
        request: GetTemplateRequest,
    ) -> Handled<GetTemplateResponse> {
        let GetTemplateRequest { name, version, stale } = request;
        let revision = self.revision(stale).await?;
        let catalogue = self.cluster.read(TemplateCatalogue::of);
        let Some(found) = catalogue.get(&name, version) else {
            return Err(Status::not_found(match catalogue.get(&name, None) {
                Some(newest) => {
                    let (version, newest) = (version.unwrap_or_default(), newest.version());
                    format!("step template `{name}` has no version {version}; the newest is {newest}")
                }
                None => format!("there is no step template `{name}`; `baton plan templates` shows them"),
            }));
        };
        Ok(GetTemplateResponse { template: Some(view::template(&found)), source: found.source(), revision })
    }
}

/// Checks a text on a thread of its own. Problems call the text by this name.
pub(super) async fn check<T: Send + 'static>(
    source: String,
    name: &'static str,
    parse: impl FnOnce(&str) -> Result<T, Vec<Problem>> + Send + 'static,
) -> Result<T, Status> {
    // A check can need a hundred times the memory of its text.
    static TURNS: Semaphore = Semaphore::const_new(2);
    let turn = TURNS.acquire().await;
    let checked = run_blocking(move || {
        let _turn = turn;
        parse(&source).map_err(|problems| render(&source, name, &problems))
    });
    let checked = checked.await.map_err(|_| Status::internal("the check was interrupted"))?;
    checked.map_err(Status::invalid_argument)
}
