//! Applies many files at once. The leader rehearses the changes in a copy of the state, and proposes them as one command.

mod draft;

use std::collections::BTreeSet;

use baton_api::{ApplyRequest, ApplyResponse};
use baton_engine::plans::document::{ChangeSet, Document, DocumentId, DocumentKind, MAX_DOCUMENTS};
use baton_engine::{Command, State};
use baton_identity::accept::Caller;
use baton_identity::invitation::digest_of;
use baton_plan::params::is_region;
use baton_plan::plan::Action;
use baton_plan::{Plan, since};
use tokio::sync::Mutex;
use tonic::Status;

use self::draft::Draft;
use super::automations::managed_warnings;
use super::modes::host_changes;
use super::{Handled, OperatorService, without_roles};
use crate::access::claims::is_reserved;
use crate::blocking::in_place;
use crate::grpc::convert;
use crate::leader::room::require_room_for_services;

impl OperatorService {
    pub(super) async fn handle_apply(
        &self,
        request: ApplyRequest,
        caller: &Caller,
    ) -> Handled<ApplyResponse> {
        // Two applies that are compared with the same state would leave a mixture of both.
        static TURN: Mutex<()> = Mutex::const_new(());
        check_request(&request).map_err(Status::invalid_argument)?;
        let _turn = TURN.lock().await;
        self.confirm_leader().await?;
        let refusal = "this cluster cannot apply files yet: upgrade all members, then run `baton cluster upgrade \
                       finalize`; until then, use the `register` commands in `baton help all`";
        self.require_version(since::CHANGE_SETS, refusal)?;
        let (revision, state) = self.cluster.machine().copy();
        let ApplyRequest { files, set, prune, adopt, .. } = &request;
        let digest = in_place(|| digest_of(&serde_json::json!([files, set, prune, adopt]).to_string()));
        if !request.dry_run && state.has_applied(&request.request_id, &digest) {
            return Ok(ApplyResponse { repeated: true, revision, ..ApplyResponse::default() });
        }
        in_place(|| require_room_for_services(&state, files.values())).map_err(convert::rejected)?;
        let (changes, mut response) = in_place(|| self.prepare(&state, &request, caller))?;
        let is_needed = !request.dry_run && !changes.changed_ids().is_empty();
        let mut automations = Vec::new();
        for (document, _) in &changes.stored {
            if let Document::Automation(automation) = document {
                automations.push(&**automation);
            }
        }
        if is_needed {
            self.require_fit_hosts(&automations).await?;
        } else if request.dry_run {
            response.warnings.extend(self.foresee_stops(&automations).await?);
            let obstacles = self.obstacles_on_hosts(&automations).await?;
            response
                .warnings
                .extend(obstacles.iter().map(|text| format!("an apply would be refused now: {text}")));
            response.host_changes = host_changes(&state, &automations);
        }
        let request = without_roles(request.request_id, request.operator);
        let command = Command::Apply { request, digest, changes: Box::new(changes) };
        in_place(|| command.check_size()).map_err(convert::rejected)?;
        self.require_version(command.needs_version(), refusal)?;
        let revision = if is_needed { self.commit(command).await? } else { revision };
        Ok(ApplyResponse { revision, ..response })
    }

    fn prepare(
        &self,
        state: &State,
        request: &ApplyRequest,
        caller: &Caller,
    ) -> Result<(ChangeSet, ApplyResponse), Status> {
        let old_agents = self.require_leader()?.sessions().agents_without_drivers();
        let mut draft = Draft::read(state, request, &old_agents)?;
        let next = state.rehearse(&draft.changes).map_err(|conflicts| draft.refusal(&conflicts))?;
        let at = |id: &DocumentId, status: Status| nothing_applied(&draft.title(id), &status);
        for id in &draft.changes.changed_ids() {
            self.require_author_of_name(caller, id).map_err(|status| at(id, status))?;
        }
        self.require_author_of_set(caller, state, &draft.changes)?;
        let mut warnings = Vec::new();
        for (document, _) in &draft.changes.stored {
            let id = document.id();
            self.require_author_of_content(caller, document, &next).map_err(|status| at(&id, status))?;
            let own = match document {
                Document::Automation(automation) if id.kind == DocumentKind::Service => {
                    [self.automation_warnings(automation), managed_warnings(&next, &id.name)].concat()
                }
                Document::Automation(automation) => self.automation_warnings(automation),
                Document::Plan(plan) if self.credentials.is_some() => role_warnings(state, plan),
                _ => Vec::new(),
            };
            warnings.extend(own.iter().map(|text| format!("{}: {text}", draft.title(&id))));
        }
        draft.response.warnings.extend(warnings);
        draft.warn_of_disabled(&next);
        Ok((draft.changes, draft.response))
    }

    /// A foreign document in a set would keep its team from pruning it.
    fn require_author_of_set(
        &self,
        caller: &Caller,
        state: &State,
        changes: &ChangeSet,
    ) -> Result<(), Status> {
        let is_entered = state.rules().guards_ownership() && !changes.joined.is_empty();
        let Some(set) = changes.set.as_ref().filter(|_| is_entered) else { return Ok(()) };
        let members = Vec::from_iter(state.sets.iter().filter(|(_, own)| *own == set).map(|(id, _)| id));
        // An administrator may have registered the step templates of a team's files.
        let is_shared =
            |id: &&DocumentId| id.kind == DocumentKind::StepTemplate && changes.unchanged.contains(id);
        let checked = match members.is_empty() && is_reserved(&state.access, set) {
            true => self.require_role(caller, "author", Some(set)),
            false => members
                .into_iter()
                .filter(|id| !is_shared(id))
                .try_for_each(|id| self.require_author_of_name(caller, id)),
        };
        checked.map_err(|status| nothing_applied(&format!("set `{set}` belongs to another team"), &status))
    }

    fn require_author_of_name(&self, caller: &Caller, id: &DocumentId) -> Result<(), Status> {
        match id.kind.automation() {
            Some(kind) => self.require_author_of_registered(caller, kind, &id.name),
            None if id.kind == DocumentKind::Plan => self.require_role(caller, "author", Some(&id.name)),
            None => self.require_author_of_template(caller, &id.name),
        }
    }

    /// A dataset or a service belongs to the plans that use it afterwards, because they may be new too.
    fn require_author_of_content(
        &self,
        caller: &Caller,
        document: &Document,
        next: &State,
    ) -> Result<(), Status> {
        match document {
            Document::Template(_) => Ok(()),
            Document::Plan(plan) => self.require_author_of_plan(caller, plan),
            Document::Automation(automation) => {
                self.require_author_of_data(caller, automation)?;
                self.require_author_of_moves(caller, automation)?;
                self.require_role_for_each(caller, "author", || next.plans_of_automation(automation))
            }
        }
    }
}

fn nothing_applied(place: &str, status: &Status) -> Status {
    let text = format!("nothing was applied: {place}: {}", status.message());
    Status::with_details(status.code(), text, status.details().to_vec().into())
}

fn check_request(request: &ApplyRequest) -> Result<(), String> {
    match (request.files.len(), &request.set) {
        (count, _) if !(1..=MAX_DOCUMENTS).contains(&count) => {
            Err(format!("an apply takes 1 to {MAX_DOCUMENTS} documents, and this one has {count}"))
        }
        (_, Some(set)) if !is_region(set) => {
            Err("the name of a set has 1 to 63 lower-case letters, digits and dashes".into())
        }
        (_, None) if request.prune || request.adopt => {
            Err("pruning and adopting need the name of a set".into())
        }
        _ => Ok(()),
    }
}

/// Warns of steps that wait for a role which nobody has.
fn role_warnings(state: &State, plan: &Plan) -> Vec<String> {
    let grants = state.access.grants.iter().filter(|grant| grant.covers(Some(&plan.name)));
    let granted =
        BTreeSet::from_iter(grants.map(|grant| grant.role.to_lowercase()).chain(["admin".to_owned()]));
    let warnings = plan.all_steps().flat_map(|step| step.parts()).filter_map(|part| {
        let roles = match &part.work.action {
            Action::Approval(approval) => &approval.roles,
            Action::Manual(manual) => &manual.roles,
            _ => return None,
        };
        (!roles.is_empty() && !roles.iter().any(|role| granted.contains(&role.to_lowercase()))).then(|| {
            let (step, roles) = (&part.step.name, roles.join("` or `"));
            format!(
                "step `{step}` needs the role `{roles}`, which nobody has; give it with `baton access grant`"
            )
        })
    });
    warnings.collect()
}
