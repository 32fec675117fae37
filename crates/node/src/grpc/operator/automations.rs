//! Triggers, notifications and signals.

use std::collections::{BTreeMap, BTreeSet};

use baton_api::{
    ChangeAutomationRequest, ChangeAutomationResponse, ListAutomationsRequest, ListAutomationsResponse,
    RegisterAutomationRequest, RegisterAutomationResponse, SendSignalRequest, SendSignalResponse,
    SetServiceRequest, SetServiceResponse, SwitchAutomationRequest, SwitchAutomationResponse,
    TestTriggerRequest, TestTriggerResponse,
};
use baton_engine::access::covers;
use baton_engine::automations::would_fire;
use baton_engine::command::{AutomationChange, Signal};
use baton_engine::plans::document::{DocumentId, DocumentKind};
use baton_engine::{Answer, Command, State};
use baton_identity::accept::Caller;
use baton_identity::invitation::digest_of;
use baton_pilot::HANG_LOSS_MS;
use baton_plan::Automation;
use baton_plan::automation::NotificationEvent;
use baton_plan::automation::{Kind, When};
use baton_plan::managed::{Managed, ManagedSide};
use baton_plan::plan::ParamKind;
use baton_plan::since;
use baton_plan::size::MAX_NAME_BYTES;
use baton_plan::stored::Since;
use tonic::Status;

use super::plans::check;
use super::{Handled, OperatorService, format_regions, known_regions, unexpected, without_roles};
use crate::access::claims;
use crate::checksum::Checksum;
use crate::grpc::catalogue::TemplateCatalogue;
use crate::grpc::{convert, view};
use crate::leader::room::require_room_for_services;

/// The label with the plans that a signal may start, separated by commas.
const SCOPE_LABEL: &str = "baton.plans";

/// The most labels of a signal, and the longest name or value of one, bytes.
const MAX_LABELS: usize = 64;
const MAX_LABEL_BYTES: usize = 1024;

const NO_SERVICES: &str =
    "this cluster has no services yet: upgrade all members, then run `baton cluster upgrade finalize`";

impl OperatorService {
    pub(super) async fn handle_register_automation(
        &self,
        request: RegisterAutomationRequest,
        caller: &Caller,
    ) -> Handled<RegisterAutomationResponse> {
        let old_agents = self.require_leader()?.sessions().agents_without_drivers();
        self.require_automation()?;
        let RegisterAutomationRequest { request_id, source, operator, kind } = request;
        let automation = self.check_source(source.clone()).await?;
        let automation = self
            .cluster
            .read(|state| super::drivers::usable_form(state, &old_agents, automation, &source))
            .map_err(Status::aborted)?;
        let found = automation.kind();
        if found.word() != kind {
            let found = found.word();
            return Err(Status::invalid_argument(format!(
                "this is a {found}, not a {kind}; register it with `baton apply FILE`"
            )));
        }
        if automation.concerns_data() {
            let refusal = "this cluster has no datasets yet: upgrade all members, then run `baton cluster upgrade finalize`";
            self.require_version(since::DATASETS, refusal)?;
        }
        if automation.service_condition().is_some() {
            let refusal = "triggers cannot watch a service in this cluster yet: upgrade all members, then run `baton cluster upgrade finalize`";
            self.require_version(since::SERVING, refusal)?;
        }
        if automation.has_matchers() {
            let refusal = "this cluster has no matchers yet: upgrade all members, then run `baton cluster upgrade finalize`";
            self.require_version(since::MATCHERS, refusal)?;
        }
        if automation.concerns_services() {
            self.require_version(since::SERVICES, NO_SERVICES)?;
        }
        if matches!(&automation, Automation::Notification(one) if one.on.contains(&NotificationEvent::RegionReturned))
        {
            let refusal = "this cluster does not report `region_returned` yet: upgrade all members, then run `baton cluster upgrade finalize`";
            self.require_version(since::RETURN_NOTIFICATIONS, refusal)?;
        }
        if let Automation::Drill(drill) = &automation {
            let refusal = "the drill has keys that this cluster does not support yet: upgrade all members, then run \
                           `baton cluster upgrade finalize`";
            self.require_version(drill.needs_version(), refusal)?;
        }
        self.require_author(caller, &automation)?;
        self.require_author_of_moves(caller, &automation)?;
        self.require_author_of_registered(caller, found, &automation.about().name)?;
        self.cluster.read(|state| require_room_for_services(state, [&source])).map_err(convert::rejected)?;
        self.require_fit_hosts(&[&automation]).await?;
        let request = without_roles(request_id, operator);
        let id = DocumentKind::from(found).id(&automation.about().name);
        let is_new = self.cluster.read(|state| state.source_of(&id).is_none());
        let mut warnings = self.automation_warnings(&automation);
        let findings = baton_plan::review_automation(&automation, &source);
        warnings.extend(findings.iter().map(|one| format!("{}: {}; {}", one.code, one.message, one.help)));
        let command = Command::RegisterAutomation { request, automation: Box::new(automation), source };
        let refusal = "the file has keys that this cluster does not support yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(command.needs_version(), refusal)?;
        match self.propose(command).await? {
            (revision, Answer::Registered { name, unchanged, .. }) => {
                warnings.extend(self.cluster.read(|state| disabled_warning(state, &id)).filter(|_| is_new));
                if found == Kind::Service {
                    warnings.extend(self.cluster.read(|state| managed_warnings(state, &name)));
                }
                Ok(RegisterAutomationResponse { kind, name, unchanged, revision, warnings })
            }
            (_, other) => Err(unexpected(&other)),
        }
    }

    pub(super) async fn handle_list_automations(
        &self,
        request: ListAutomationsRequest,
    ) -> Handled<ListAutomationsResponse> {
        let kind = parse_kind(&request.kind)?;
        let name = (!request.name.is_empty()).then_some(request.name.as_str());
        let revision = self.revision(request.stale).await?;
        let view = |state: &State| view::automations(state, kind, name, revision);
        let mut answer = if name.is_some() { self.cluster.read(view) } else { self.cluster.read_copy(view) };
        let machine = self.cluster.machine();
        for firing in answer.automations.iter_mut().flat_map(|automation| &mut automation.firings) {
            let status = machine.read(|state| state.runs.get(&firing.run).map(|run| run.status));
            let status = status.or_else(|| Some(machine.archive().find(&firing.run)?.1.status));
            firing.run_status = status.map(|status| status.word().to_owned()).unwrap_or_default();
        }
        if let Some(name) = name.filter(|_| answer.automations.is_empty()) {
            let (word, command) = (kind.word(), kind.command());
            return Err(Status::not_found(format!(
                "there is no {word} `{name}`; `baton {command} list` shows them"
            )));
        }
        Ok(answer)
    }

    pub(super) async fn handle_change_automation(
        &self,
        request: ChangeAutomationRequest,
        caller: &Caller,
    ) -> Handled<ChangeAutomationResponse> {
        self.require_automation()?;
        let ChangeAutomationRequest { request_id, operator, kind: word, name, change, reason } = request;
        let change = match change.as_str() {
            "enable" => AutomationChange::Enable,
            "disable" => AutomationChange::Disable,
            "delete" => AutomationChange::Delete,
            other => {
                let text = format!("`{other}` is not a valid change; write `enable`, `disable` or `delete`");
                return Err(Status::invalid_argument(text));
            }
        };
        let kind = parse_kind(&word)?;
        if kind == Kind::Service {
            self.require_version(since::SERVICES, NO_SERVICES)?;
        }
        let known =
            self.cluster.read(|state| state.automations.by_name().get(&(kind, name.clone())).cloned());
        match known
            .filter(|_| matches!(kind, Kind::Trigger | Kind::Drill) && change == AutomationChange::Disable)
        {
            Some(known) => self.require_role_for(caller, "operator", &known.automation)?,
            None => self.require_author_of_registered(caller, kind, &name)?,
        }
        if kind == Kind::Service && change == AutomationChange::Delete {
            self.require_holder(&*self.require_leader()?, &name, "deleted").await?;
        }
        let request = without_roles(request_id, operator);
        let mut warnings = match kind {
            Kind::Service => self.cluster.read(|state| state.service_deletion_warnings(&name)),
            _ => Vec::new(),
        };
        let is_gone = kind == Kind::Service && self.cluster.read(|state| state.service(&name).is_none());
        let command = Command::ChangeAutomation { request, kind, name: name.clone(), change, reason };
        let revision = self.commit(command).await?;
        // Only the repeated request of a deletion gets this far without a service.
        if is_gone && let Ok(term) = self.require_leader() {
            warnings.extend(term.remains.of(&name));
        }
        Ok(ChangeAutomationResponse { revision, warnings })
    }

    pub(super) async fn handle_switch_automation(
        &self,
        request: SwitchAutomationRequest,
    ) -> Handled<SwitchAutomationResponse> {
        self.require_automation()?;
        let SwitchAutomationRequest { request_id, operator, off, reason } = request;
        let request = without_roles(request_id, operator);
        let revision = self.commit(Command::SwitchAutomation { request, off, reason }).await?;
        Ok(SwitchAutomationResponse { revision })
    }

    pub(super) async fn handle_set_service(
        &self,
        request: SetServiceRequest,
        caller: &Caller,
    ) -> Handled<SetServiceResponse> {
        self.require_version(since::SERVICES, NO_SERVICES)?;
        let SetServiceRequest { request_id, operator, name, region, active, reason } = request;
        self.require_leader()?;
        let place = (Kind::Service, name.clone());
        match self.cluster.read(|state| state.automations.by_name().get(&place).cloned()) {
            Some(known) => self.require_role_for(caller, "operator", &known.automation)?,
            None => self.require_role(caller, "operator", Some(&name))?,
        }
        let request = without_roles(request_id, operator);
        let command = Command::SetService { request, service: name, region, active, reason };
        Ok(SetServiceResponse { revision: self.commit(command).await? })
    }

    /// Requires a role for every plan that the automation starts or reports on, or that changes it.
    fn require_role_for(
        &self,
        caller: &Caller,
        role: &'static str,
        automation: &Automation,
    ) -> Result<(), Status> {
        self.require_role_for_each(caller, role, || {
            self.cluster.read(|state| state.plans_of_automation(automation))
        })
    }

    /// No plans stand for all plans. Finding them reads every plan, which a role for all plans makes needless.
    pub(super) fn require_role_for_each(
        &self,
        caller: &Caller,
        role: &'static str,
        plans: impl FnOnce() -> Vec<String>,
    ) -> Result<(), Status> {
        let Err(refusal) = self.require_role(caller, role, None) else { return Ok(()) };
        let plans = plans();
        if plans.is_empty() {
            return Err(refusal);
        }
        plans.iter().try_for_each(|plan| self.require_role(caller, role, Some(plan)))
    }

    /// A plan moves only one service, so a service cannot take the plan of another team. One that it has already can
    /// still be removed.
    pub(super) fn require_author_of_moves(
        &self,
        caller: &Caller,
        automation: &Automation,
    ) -> Result<(), Status> {
        let Automation::Service(service) = automation else { return Ok(()) };
        if !self.cluster.rules().guards_ownership() {
            return Ok(());
        }
        let is_kept = |plan: &&String| {
            self.cluster.read(|state| {
                state.service(&service.about.name).is_some_and(|(old, _)| old.plans().any(|own| own == *plan))
            })
        };
        service
            .plans()
            .filter(|plan| !is_kept(plan))
            .chain(service.generated_plans().iter().map(|plan| &plan.name))
            .try_for_each(|plan| self.require_role(caller, "author", Some(plan)))
    }

    /// Requires the roles for registering an automation.
    fn require_author(&self, caller: &Caller, automation: &Automation) -> Result<(), Status> {
        self.require_author_of_data(caller, automation)?;
        self.require_role_for(caller, "author", automation)
    }

    pub(super) fn require_author_of_data(
        &self,
        caller: &Caller,
        automation: &Automation,
    ) -> Result<(), Status> {
        if let Automation::Service(service) = automation {
            // Its runs move the home, so a service cannot adopt the dataset of another team.
            for data in &service.data {
                self.require_author_of_registered(caller, Kind::Dataset, data)?;
            }
        }
        Ok(())
    }

    /// Does the same for the registered automation of this name. A free name must not look like the plans of another team.
    pub(super) fn require_author_of_registered(
        &self,
        caller: &Caller,
        kind: Kind,
        name: &str,
    ) -> Result<(), Status> {
        let place = (kind, name.to_owned());
        let known = self.cluster.read(|state| state.automations.by_name().get(&place).cloned());
        match known {
            Some(known) => self.require_author(caller, &known.automation),
            None if self.cluster.read(|state| claims::is_reserved(&state.access, name)) => {
                self.require_role(caller, "author", Some(name))
            }
            None => Ok(()),
        }
    }

    pub(super) async fn handle_send_signal(
        &self,
        mut request: SendSignalRequest,
        caller: &Caller,
    ) -> Handled<SendSignalResponse> {
        if let Some(proven) = self.proven_claims(caller, None) {
            request.source = proven.operator;
        }
        self.scope_signal(&mut request, caller);
        self.commit_signal(request, caller).await
    }

    /// Writes a signal to the log, after [`Self::scope_signal`].
    pub(crate) async fn commit_signal(
        &self,
        request: SendSignalRequest,
        caller: &Caller,
    ) -> Handled<SendSignalResponse> {
        self.require_automation()?;
        let SendSignalRequest { request_id, name, labels, source, resolved, since_ms } = request;
        let labels: BTreeMap<_, _> = labels.into_iter().collect();
        check_signal_size(&name, &source, &labels)?;
        // One team's trigger must not keep another team's alerts away.
        let plans = self.cluster.read(|state| state.plans_affected_by(&labels));
        let (mut spared_plans, mut refused, all) = (BTreeSet::new(), None, plans.len());
        let scope = labels.get(SCOPE_LABEL);
        for plan in plans {
            if let Err(status) = self.require_role(caller, "operator", Some(&plan)) {
                spared_plans.insert(plan);
                refused = Some(status);
            } else if scope.is_some_and(|scope| !scope.split(',').any(|plans| covers(plans, &plan))) {
                spared_plans.insert(plan);
            }
        }
        if let Some(status) =
            refused.filter(|_| spared_plans.len() == all || !self.cluster.rules().spares_plans())
        {
            return Err(status);
        }
        // The id of an alert can consist of all its labels.
        let request_id = if request_id.len() > MAX_NAME_BYTES { digest_of(&request_id) } else { request_id };
        let request = without_roles(request_id, source.clone());
        let signal = Signal { name, labels, source, resolved };
        let since_wall_ms = since_ms.filter(|_| self.cluster.rules().has_lasting_conditions());
        let spared_plans = spared_plans;
        let revision =
            self.commit(Command::ReceiveSignal { request, signal, since_wall_ms, spared_plans }).await?;
        let effects = self.cluster.read(|state| view::effects(state, revision));
        Ok(SendSignalResponse { effects, revision })
    }

    /// Labels the signal of a sender who may start only some plans with these plans. The label still limits the signal after a
    /// follower has forwarded it, and it keeps one team from repeating or resolving another team's alert.
    pub(crate) fn scope_signal(&self, signal: &mut SendSignalRequest, caller: &Caller) {
        let scope = self.cluster.read(|state| claims::operated_plans(caller, &state.access));
        if let Some(scope) = scope.filter(|_| self.cluster.rules().spares_plans()) {
            let checksum = Checksum::default().text(&scope).finish();
            signal.request_id = format!("{}/{checksum:x}", signal.request_id);
            signal.labels.insert(SCOPE_LABEL.to_owned(), scope);
        }
    }

    pub(super) async fn handle_test_trigger(
        &self,
        request: TestTriggerRequest,
    ) -> Handled<TestTriggerResponse> {
        let Automation::Trigger(trigger) = self.check_source(request.source).await? else {
            return Err(Status::invalid_argument("only a trigger can be tested"));
        };
        let since_ms = i64::try_from(request.since_ms).unwrap_or(i64::MAX);
        let revision = self.revision(false).await?;
        Ok(self.cluster.read(|state| {
            let since_wall_ms = state.stamp.wall_ms.saturating_sub(since_ms);
            let signals = state.automations.signals().iter().map(|received| received.at.stamp.wall_ms);
            TestTriggerResponse {
                firings: would_fire(state.automations.signals(), &trigger, since_wall_ms)
                    .iter()
                    .map(view::firing)
                    .collect(),
                signals: signals.clone().filter(|at_ms| *at_ms >= since_wall_ms).count() as u64,
                from_ms: signals.min().unwrap_or(0),
                revision,
            }
        }))
    }

    pub(super) fn automation_warnings(&self, automation: &Automation) -> Vec<String> {
        let mut warnings = self.automation_region_warnings(automation);
        warnings.extend(self.cluster.read(|state| state.replacement_warning(automation)));
        warnings
    }

    /// Warns of regions in a trigger or a dataset that have never had a coordinator or an agent. They are usually
    /// typing errors.
    fn automation_region_warnings(&self, automation: &Automation) -> Vec<String> {
        let members = self.cluster.member_regions();
        self.cluster.read(|state| {
            let known = known_regions(state, &members);
 let regions = format_regions(&known);
            let warning = |region: &String| {
                let text = format!("region {region} has never had a coordinator or an agent; the regions are {regions}");
                (!known.contains(region.as_str())).then_some(text)
            };
            let trigger = match automation {
                Automation::Trigger(trigger) => trigger,
                Automation::Dataset(dataset) => {
                    let probes = dataset.copies.values().filter_map(|copy| Some(&copy.behind.as_ref()?.region));
                    let named: BTreeSet<_> = probes.chain([&dataset.home]).collect();
                    return named.into_iter().filter_map(warning).collect();
                }
                Automation::Service(service) => return service.regions.iter().filter_map(warning).collect(),
                _ => return Vec::new(),
            };
            let newest = state.plans.get(&trigger.then.plan).and_then(|history| history.version(None));
            let params = newest.iter().flat_map(|version| &version.plan.params);
            let params = params.filter(|param| param.kind == ParamKind::Region);
            let given = params.filter_map(|param| trigger.then.params.get(&param.name));
            let given =
                given.filter(|value| !value.asks()).map(|value| value.to_string().trim().to_lowercase());
            let awaited = match &trigger.when {
                When::Region { region, .. } | When::Returned { region, .. } => vec![region.clone()],
                When::Probe { from, .. } => from.clone(),
                When::Signal { .. } | When::Service(_) => Vec::new(),
            };
            let named: BTreeSet<_> = awaited.into_iter().chain(given).collect();
            let alone = match &trigger.when {
                When::Region { region, witnesses: Since(None), .. } => Some(region),
                _ => None,
            };
            let alone =
                alone.filter(|region| !members.contains(*region) && state.is_on_single_machine(region));
            let doubted = alone.map(|region| {
                format!(
                    "region {region} has no coordinator, and agents on one machine only: the trigger asks before it starts \
                     anything, because the machine may fail alone; start an agent on a second machine there, or write `witnesses: 1`"
                )
            });
            named.iter().filter_map(warning).chain(doubted).collect()
        })
    }

    /// Reads a trigger or a notification, with the step templates that were registered.
    async fn check_source(&self, source: String) -> Result<Automation, Status> {
        let catalogue = self.cluster.read(TemplateCatalogue::of);
        check(source, "file", move |source| baton_plan::check_automation(source, &catalogue)).await
    }

    /// Requires a cluster version with automations, because older members cannot read these commands.
    fn require_automation(&self) -> Result<(), Status> {
        let refusal = "this cluster has no triggers, notifications and signals yet: upgrade all members, then run `baton \
                       cluster upgrade finalize`";
        self.require_version(since::AUTOMATIONS, refusal)
    }
}

/// For a new document that has taken over the decision about a pruned one.
pub(super) fn disabled_warning(state: &State, id: &DocumentId) -> Option<String> {
    let (automation, by) = state.disabled(id)?;
    let (command, name) = (automation.kind().command(), &id.name);
    Some(format!(
        "it is disabled, because {} has disabled the one that it replaces; `baton {command} enable {name}` enables it",
        by.operator
    ))
}

fn parse_kind(word: &str) -> Result<Kind, Status> {
    let kinds = [Kind::Trigger, Kind::Notification, Kind::Drill, Kind::Dataset, Kind::Service];
    let found = kinds.into_iter().find(|kind| kind.word() == word);
    found.ok_or_else(|| {
        Status::invalid_argument(format!(
            "`{word}` must be `trigger`, `notification`, `drill`, `dataset` or `service`"
        ))
    })
}

fn check_signal_size(name: &str, source: &str, labels: &BTreeMap<String, String>) -> Result<(), Status> {
    let texts = labels.iter().flat_map(|(label, value)| [label.as_str(), value]).chain([name, source]);
    if name.is_empty() {
        return Err(Status::invalid_argument("the signal has no name"));
    }
    if labels.len() > MAX_LABELS {
        return Err(Status::invalid_argument(format!("a signal has at most {MAX_LABELS} labels")));
    }
    match texts.map(str::len).max() {
        Some(longest) if longest > MAX_LABEL_BYTES => Err(Status::invalid_argument(format!(
            "a label of the signal is {longest} bytes long; the limit is {MAX_LABEL_BYTES}"
        ))),
        _ => Ok(()),
    }
}

/// What the guarantees cost with a server whose restart may hide lost data, and whose replicas look like clients to a keeper.
fn limits_of_driver(file: &Managed) -> Vec<String> {
    let Some("redis" | "mysql") = file.driver.as_ref().and_then(|driver| driver.name.as_deref()) else {
        return Vec::new();
    };
    let restart = "a primary that restarts takes no writes while the coordinators have no majority or the service \
                   is paused, because only they can tell whether it has lost data";
    let is_rescued = file.is_automatic && file.rescue.is_some();
    let moves = if is_rescued { "an ungraceful move" } else { "a failover or an ungraceful move" };
    let fence = (!file.sides.iter().all(ManagedSide::is_synchronous)).then(|| {
        format!("closing the primary cuts off its replicas too, so {moves} loses the writes that they have not received")
    });
    [restart.to_owned()].into_iter().chain(fence).collect()
}

/// What a person must still do for a managed service: start its keepers, name its agents, and delete its earlier files.
pub(super) fn managed_warnings(state: &State, name: &str) -> Vec<String> {
    let Some(service) = state.managed(name, state.stamp) else { return Vec::new() };
    let mut warnings = Vec::new();
    if service.record.is_going_down() {
        return vec![format!(
            "Baton manages {name} until its servers are released and its keepers have opened their ports; start another tool only when `baton service show {name}` has `failover: watch`"
        )];
    }
    for side in &service.file.sides {
        let ManagedSide { region, agent, .. } = side;
        if service.agent(region).is_none() {
            warnings.push(format!(
                "no agent `{agent}` has joined in {region}; `baton agent list` shows the agents"
            ));
        }
        if service.file.has_data()
            && !service.has_keeper(region)
            && let Some(command) = state.keeper_command(name, region)
        {
            warnings.push(format!("no keeper in {region} has reported on {name} yet; if that host has none, start one: {command}"));
        }
    }
    let file = service.file;
    if file.is_watched {
        return warnings;
    }
    if file.is_automatic
        && !file.sides.iter().all(ManagedSide::is_synchronous)
        && file.rpo_ms.is_some_and(|ms| ms < HANG_LOSS_MS)
    {
        let least = baton_plan::duration::format(HANG_LOSS_MS);
        warnings.push(format!(
            "with an `rpo` below {least}, Baton asks a person before it replaces a primary that hangs"
        ));
    }
    warnings.extend(limits_of_driver(file));
    warnings.extend(state.leftovers(name).into_iter().map(|id| {
        let command = id.kind.automation().map_or("plan", Kind::command);
        format!("{id} is not needed any more; remove its file, and run `baton {command} delete {}`", id.name)
    }));
    warnings
}
