//! Applies `baton service move`: gives each service that must move one run.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::automation::Kind;
use baton_plan::managed::Job;
use baton_plan::params::{is_in_site, is_region, site_regions};
use baton_plan::service::Service;

use crate::apply::managed::shares::select_shares;
use crate::apply::services::start::{FROM, TO};
use crate::apply::start::Start;
use crate::log::{
    Answer, Event, Mode, Moment, MoveCause, MoveRequest, MoveResult, Rejection, Reply, Request, RunStatus,
    ServiceMove, decided,
};
use crate::managed::FULL_SHARE;
use crate::managed::Topology;
use crate::plans::kind::PlanKind;
use crate::run::intent::changed_services;
use crate::run::state::Run;
use crate::services::intent::Intent;
use crate::services::moves::{MoveState, Wait};
use crate::services::selection::Selection;
use crate::services::standing::Records;
use crate::state::State;

/// Regions that fall silent within this time have failed together.
const SITE_LOSS_MS: u64 = 30_000;

impl State {
    /// The moves that a request needs, by tier. One that is under way has its run.
    pub fn plan_moves(&self, wanted: &MoveRequest) -> Result<Vec<ServiceMove>, Rejection> {
        self.check_move_request(wanted)?;
        let (named, runs) =
            (BTreeSet::from_iter(wanted.services.iter().map(String::as_str)), self.moving_runs());
        let mut order = Vec::from_iter(self.records().tiers());
        order.retain(|(name, _)| named.is_empty() || named.contains(name));
        order.sort_by_key(|(_, tier)| *tier);
        let site = wanted.from.as_deref().unwrap_or_default();
        let (mut moves, awaited) = (Vec::new(), self.moves_by_need(&runs));
        for (name, _) in order {
            let runs = runs.get(name).map_or(&[][..], Vec::as_slice);
            let related =
                [name].into_iter().chain(self.records().needs(name)).filter(|one| named.contains(one));
            let related = Vec::from_iter(related.map(str::to_owned));
            for from in self.regions_to_leave(name, wanted.from.as_deref(), runs) {
                let own = MoveRequest { services: related.clone(), from, to: wanted.to.clone(), ..*wanted };
                let found = self.moves_of(name, (&own, site), runs).and_then(|found| {
                    let dependents = awaited.get(name).map_or(&[][..], Vec::as_slice);
                    found.iter().try_for_each(|one| self.check_dependents(one, dependents)).map(|()| found)
                });
                moves.extend(found.unwrap_or_else(|why| {
                    let (service, from, to) = (name.to_owned(), own.from, own.to);
                    vec![ServiceMove {
                        service,
                        from,
                        to,
                        result: MoveResult::Refused(why),
                        ..ServiceMove::default()
                    }]
                }));
            }
        }
        Ok(moves)
    }

    /// The moves that a request makes by undoing a run that has ended halfway. Such a run may be archived, so a command
    /// must name it: undo each before the request.
    pub fn moves_back(&self, wanted: &MoveRequest) -> Vec<ServiceMove> {
        let names = self.services.by_name().keys();
        let named = names.filter(|name| wanted.services.is_empty() || wanted.services.contains(name));
        named
            .filter(|_| self.check_move_request(wanted).is_ok())
            .filter_map(|name| self.move_back(name, wanted))
            .collect()
    }

    fn move_back(&self, name: &str, wanted: &MoveRequest) -> Option<ServiceMove> {
        let halfway = self.records().halfway_move(name)?.of(name);
        let back = ServiceMove { from: halfway.to, to: halfway.from, ..halfway };
        let leaves_goal = wanted.from.iter().zip(&back.to).any(|(site, to)| is_in_site(site, to));
        (!leaves_goal && fits(&back, wanted, self.service(name)?.0)).then_some(back)
    }

    /// The moves that are under way, by each service that they need. One that asks whether to begin is not.
    fn moves_by_need<'a>(
        &'a self,
        runs: &BTreeMap<&'a str, Vec<&'a Run>>,
    ) -> BTreeMap<&'a str, Vec<&'a Run>> {
        let (records, mut by_need) = (self.records(), BTreeMap::<_, Vec<_>>::new());
        let goes_on = |run: &&&Run| !run.is_offer() && !run.services.wait().is_some_and(Wait::needs_person);
        for (name, runs) in runs.iter().filter(|_| self.rules().manages_services()) {
            for need in records.with_needs(records.needs(name)) {
                by_need.entry(need).or_default().extend(runs.iter().filter(goes_on));
            }
        }
        by_need
    }

    /// A service that serves does not leave while the moves that need it go elsewhere.
    fn check_dependents(&self, one: &ServiceMove, dependents: &[&Run]) -> Result<(), String> {
        let is_planned = (&one.result, one.mode) == (&MoveResult::Planned, Mode::Graceful);
        let objection = dependents.iter().find_map(|run| {
            let MoveState { service, from, to, .. } = run.services.moving()?;
            let ((_, to), (_, own)) =
                from.as_ref().zip(to.as_ref()).zip(one.from.as_ref().zip(one.to.as_ref()))?;
            (is_planned && to != own).then(|| {
                format!(
                    "{} moves {service}, which needs it, to {to}; {}",
                    run.id,
                    self.way_past(service, &run.id)
                )
            })
        });
        objection.map_or(Ok(()), Err)
    }

    /// What a person can do about a move that is in the way. The pilot starts a managed service again by itself.
    fn way_past(&self, name: &str, run: &str) -> String {
        let undo =
            if !self.services.is_managed(name) && self.rules().manages_services() { " --undo" } else { "" };
        format!("wait for its end, or run `baton run cancel {run}{undo}`")
    }

    /// The regions of a site that a service must leave or is leaving, or else the one that it has left last.
    fn regions_to_leave(&self, name: &str, site: Option<&str>, runs: &[&Run]) -> Vec<Option<String>> {
        let Some((site, (_, record))) = site.zip(self.service(name)) else { return vec![None] };
        let moves = Vec::from_iter(runs.iter().filter_map(|run| run.as_move()));
        let is_left = |region: &&str| match moves.first() {
            Some(_) => moves.iter().any(|one| one.from.as_deref() == Some(region)),
            None => record.last_active.contains(*region),
        };
        let mut regions = Vec::from_iter(site_regions(site).filter(is_left));
        let last = self.services.newest_move(name).and_then(|newest| newest.from.as_deref());
        let rank = |region: &&str| {
            let is_entered = moves.iter().any(|one| one.to.as_deref() == Some(region));
            (
                !is_entered,
                !record.last_active.contains(*region),
                last != Some(region),
                !record.sides.contains_key(*region),
            )
        };
        if regions.is_empty() {
            regions.extend(site_regions(site).min_by_key(rank));
        }
        regions.into_iter().map(|region| Some(region.to_owned())).collect()
    }

    fn check_move_request(
        &self,
        MoveRequest { services, from, to, is_home, .. }: &MoveRequest,
    ) -> Result<(), Rejection> {
        let site = from
            .iter()
            .flat_map(|site| site.splitn(if self.rules().manages_services() { usize::MAX } else { 1 }, ','));
        let is_clear = match (from, to) {
            (None, None) => *is_home,
            _ => {
                !is_home
                    && site.clone().all(|from| Some(from) != to.as_deref())
                    && (from.is_some() || !services.is_empty())
            }
        };
        if !is_clear {
            return Err(Rejection::Invalid(
                "give services and a region to move them to, or a region to move them from, or move them home; the two regions must differ".into(),
            ));
        }
        for region in site.chain(to.as_deref()) {
            if !self.automations.services().any(|service| service.regions.iter().any(|own| own == region)) {
                let region = if is_region(region) { region } else { "of that name" };
                return Err(Rejection::NotFound(format!(
                    "no service has a region {region}; `baton service list` shows their regions"
                )));
            }
        }
        services.iter().try_for_each(|name| self.registered(Kind::Service, name).map(drop))
    }

    /// The moves that have not ended and do not wait for their time, by service.
    pub(crate) fn moving_runs(&self) -> BTreeMap<&str, Vec<&Run>> {
        let mut runs = BTreeMap::<_, Vec<_>>::new();
        for run in self.active_runs().filter(|run| run.not_before_wall_ms <= self.stamp.wall_ms) {
            if let Some(moving) = run.services.moving() {
                runs.entry(&*moving.service).or_default().push(&**run);
            }
        }
        runs
    }

    /// A move cancels and undoes a drill, so it is needed if the record from before that drill calls for it.
    fn moves_of(
        &self,
        name: &str,
        wanted: (&MoveRequest, &str),
        runs: &[&Run],
    ) -> Result<Vec<ServiceMove>, String> {
        let after_undo = self.drill_changing(name).and_then(|drill| {
            let services = self
                .services
                .without_changes(drill.started, &Intent::of_run(drill, &self.plans, self.rules()));
            let moves =
                self.moves_by(Records { services: &services, ..self.records() }, name, wanted, runs).ok();
            moves.filter(|moves| moves.iter().any(|one| one.result == MoveResult::Planned))
        });
        after_undo.map_or_else(|| self.moves_by(self.records(), name, wanted, runs), Ok)
    }

    fn moves_by(
        &self,
        records: Records<'_>,
        name: &str,
        (wanted, site): (&MoveRequest, &str),
        runs: &[&Run],
    ) -> Result<Vec<ServiceMove>, String> {
        let Some((service, record)) = records.find(name) else { return Ok(Vec::new()) };
        if let Some(ServiceMove { result: MoveResult::Run(run), .. }) = self.move_back(name, wanted) {
            return Err(format!("{run} has ended halfway; take it back with `baton run undo {run}`"));
        }
        let plan = service.move_plan.as_ref().and_then(|plan| self.newest_version(plan));
        let has_successor = plan.map_or(service.join_plan.is_none(), |version| {
            let steps = self.plan_and_children(&version.plan).into_iter().flat_map(|plan| &plan.steps);
            steps
                .flat_map(|step| step.activity_changes())
                .any(|change| change.activates && change.service == name)
        });
        let selection =
            Selection { records: &records, service, record, has_successor, site, active_runs: &self.active };
        let decided = runs.iter().filter(|run| !run.is_offer());
        let (same, other): (Vec<_>, Vec<_>) = decided
            .filter_map(|run| Some((&run.id, run.as_move()?)))
            .partition(|(_, one)| fits(one, wanted, service));
        if !same.is_empty() {
            return Ok(same.into_iter().map(|(_, one)| one).collect());
        }
        let is_arriving = other.iter().any(|(_, one)| one.to.is_some() && one.to == wanted.from);
        if wanted.services.is_empty() && !selection.is_selected(wanted) && !is_arriving {
            let has_left = self.services.newest_move(name).map(|newest| newest.of(name));
            return Ok(Vec::from_iter(
                has_left.filter(|one| wanted.from.is_some() && one.from == wanted.from),
            ));
        }
        let managed = records.managed(name);
        let is_active_active =
            managed.as_ref().is_some_and(|managed| managed.topology == Topology::ActiveActive);
        if let Some((run, _)) = other.first().filter(|_| !is_active_active) {
            return Err(format!("{run} moves it in another direction; {}", self.way_past(name, run)));
        }
        if let Some(region) =
            wanted.from.iter().chain(&wanted.to).find(|region| !service.regions.contains(region))
        {
            return Err(format!("it has no region {region}; its regions are {}", service.regions.join(", ")));
        }
        match managed {
            Some(managed) if is_active_active => select_shares(&managed, wanted, site),
            Some(managed) => Ok(vec![self.select_managed_move(&managed, wanted, site)?]),
            None => selection.moves(wanted),
        }
    }

    /// Starts the moves of a request. One that is refused does not stop the others.
    pub(crate) fn move_services(
        &mut self,
        at: Moment,
        request: &Request,
        wanted: &MoveRequest,
        allowed_plans: Option<&BTreeSet<String>>,
        salt: &str,
    ) -> Reply {
        let mut moves = self.plan_moves(wanted)?;
        let offers = self.moving_runs().into_iter().map(|(name, runs)| {
            (
                name.to_owned(),
                Vec::from_iter(runs.into_iter().filter(|run| run.is_offer()).map(|run| run.id.clone())),
            )
        });
        let mut offers = BTreeMap::from_iter(offers);
        let mut refused = BTreeSet::new();
        for one in &mut moves {
            // A service that still serves is not stopped for half a move.
            if (&one.result, one.mode) == (&MoveResult::Planned, Mode::Graceful)
                && let Some(need) = self.records().needs(&one.service).find(|need| refused.contains(*need))
            {
                one.result = MoveResult::Refused(format!(
                    "it needs {need}, which cannot move; to move it anyway, name it without {need}"
                ));
            }
            let is_allowed = allowed_plans.is_none_or(|plans| plans.contains(&one.plan));
            match &one.result {
                MoveResult::Planned if is_allowed => {
                    let started = self.start_move(
                        at,
                        request,
                        one,
                        offers.remove(&one.service).unwrap_or_default(),
                        salt,
                    );
                    one.result =
                        started.map_or_else(|why| MoveResult::Refused(why.to_string()), MoveResult::Run);
                }
                MoveResult::Planned => {
                    one.result = MoveResult::Refused(format!(
                        "{} needs the role `operator` for plan `{}`",
                        request.operator, one.plan
                    ));
                }
                MoveResult::Run(id)
                    if is_allowed && self.active.contains(id) && !self.services.is_managed(&one.service) =>
                {
                    let is_gone = one.from.as_ref().is_some_and(|from| self.regions().is_gone(from));
                    if wanted.mode.map_or(is_gone, |mode| mode == Mode::Ungraceful)
                        && self.escalate(at, request, id, None, "the move was requested again").is_ok()
                    {
                        one.mode = Mode::Ungraceful;
                    }
                }
                _ => {}
            }
            refused.extend(matches!(one.result, MoveResult::Refused(_)).then(|| one.service.clone()));
        }
        Ok(Answer::Moves(moves))
    }

    /// Answers a trigger's question about the same move, or else starts a run. Other questions about leaving that region are withdrawn.
    fn start_move(
        &mut self,
        at: Moment,
        request: &Request,
        one: &ServiceMove,
        mut offers: Vec<String>,
        salt: &str,
    ) -> Result<String, Rejection> {
        offers.retain(|id| self.runs[id].services.moving().is_some_and(|moving| moving.from == one.from));
        let is_same = |id: &&String| {
            let run = &self.runs[*id];
            run.as_move().is_some_and(|own| *one == ServiceMove { result: MoveResult::Planned, ..own })
                && run.guard.start_warnings().shown.is_empty()
                && run.started.index > self.reconciliation.began.index
                && self.newest_version(&run.plan).is_some_and(|newest| newest.version == run.version)
        };
        let id = match offers.iter().find(is_same) {
            Some(id) => {
                self.clear_drills_for(at, id);
                self.transition_and_wake(at, id, |transition| {
                    transition.run.guard.confirm(Some(at.index));
                    transition.resume(request.operator.clone(), "the move was requested".to_owned());
                });
                id.clone()
            }
            None => self.start_run_for(at, request, one, salt)?,
        };
        for other in offers.iter().filter(|other| **other != id) {
            self.cancel_unasked(at, other, false, &format!("{id} moves {}", one.service));
        }
        Ok(id)
    }

    pub(crate) fn start_run_for(
        &mut self,
        at: Moment,
        request: &Request,
        one: &ServiceMove,
        salt: &str,
    ) -> Result<String, Rejection> {
        let ServiceMove { service, plan, from, to, mode, .. } = one;
        match (
            self.records().managed(service).map(|managed| managed.topology == Topology::ActiveActive),
            from,
            to,
        ) {
            (Some(true), Some(region), _) | (Some(true), _, Some(region)) => {
                let percent = if from.is_some() { 0 } else { FULL_SHARE };
                return self.change_share(at, Some((request, *mode)), (service, region), percent, salt);
            }
            (Some(false), _, Some(to)) => {
                let task = self.new_task(at, service, Job::Move, to)?;
                return self.start_task(at, request, service, task, *mode, salt);
            }
            _ => {}
        }
        let declared = &self.require_plan(plan)?.plan.params;
        let given = [(FROM, from), (TO, to)]
            .into_iter()
            .filter(|(name, _)| declared.iter().any(|param| param.name == *name));
        let params = given.filter_map(|(name, region)| Some((name.to_owned(), region.clone()?))).collect();
        let start = Start { mode: *mode, queue: true, ..Start::new(request, plan, &params, salt) };
        let is_right = |own: MoveState| own.service == *service && own.from == *from && own.to == *to;
        if self.draft_run(at, &start).is_some_and(|run| {
            self.pin_child_plans(&self.version_of(&run).plan).is_ok()
                && !self.move_state(at, &run).is_some_and(is_right)
        }) {
            return Err(Rejection::Refused(format!(
                "plan `{plan}` would not make this move; let its steps deactivate {service} in `${{params.from}}`, and activate it in `${{params.to}}`"
            )));
        }
        match self.start_run(at, &start)? {
            Answer::Started { run } => Ok(run),
            _ => Err(Rejection::Refused("the run did not begin".into())),
        }
    }

    /// The state of a new run as a move, whoever has started it.
    pub(crate) fn move_state(&self, at: Moment, run: &Run) -> Option<MoveState> {
        run.services.requested().filter(|_| !run.drill && run.kind() == PlanKind::Registered)?;
        let mut changed =
            changed_services(run, &self.plans).into_iter().filter_map(|name| self.service(name));
        let (file, record) = changed.find(|(file, _)| file.plans().any(|plan| *plan == run.plan))?;
        let (service, intent) = (file.about.name.clone(), Intent::of_run(run, &self.plans, self.rules()));
        // Among several regions, or if only an output names the region, the parameter decides.
        let choose = |param: &str, regions: BTreeSet<&str>| {
            let given = run.frames[0]
                .params
                .get(param)
                .filter(|given| regions.contains(given.as_str()) || regions.contains(""));
            given
                .cloned()
                .or_else(|| regions.into_iter().find(|region| !region.is_empty()).map(str::to_owned))
        };
        let to = choose(TO, intent.activations(&service).map(|one| &*one.change.region).collect());
        let from = choose(
            FROM,
            intent.stops(&service).into_iter().filter(|region| Some(*region) != to.as_deref()).collect(),
        );
        let from = from.or_else(|| run.frames[0].params.get(FROM).or(record.last_active.first()).cloned());
        let from = from.filter(|_| file.move_plan.as_ref() == Some(&run.plan));
        let lost = from.clone().filter(|from| {
            self.regions().is_gone(from) || self.contacts.is_falling_silent(from, at.stamp.time_ms)
        });
        let cause = lost.map_or(MoveCause::Request(at.index), |lost| {
            self.loss_of_site(at).unwrap_or(MoveCause::Loss(lost))
        });
        Some(MoveState { service, from, to, cause, wait: None, is_overridden: false, reversed: None })
    }

    /// The cause of a move that has just begun for a region that is still lost. Regions that fail together are one site.
    fn loss_of_site(&self, at: Moment) -> Option<MoveCause> {
        let now_ms = at.stamp.time_ms;
        let recent = self.active_runs().filter(|run| now_ms < run.started.stamp.time_ms + SITE_LOSS_MS);
        let is_lost =
            |region: &str| self.regions().is_gone(region) || self.contacts.is_falling_silent(region, now_ms);
        let mut causes = recent.filter_map(|run| Some(&run.services.moving()?.cause));
        let cause = causes.find(|cause| matches!(cause, MoveCause::Loss(region) if is_lost(region)));
        cause.filter(|_| self.rules().manages_services()).cloned()
    }

    /// Begins a move without the services that it needs.
    pub(crate) fn override_needs(&mut self, at: Moment, request: &Request, id: &str, reason: &str) -> Reply {
        let run = self.run(id)?;
        if run.status != RunStatus::Running || run.services.wait().is_none() {
            return Err(Rejection::Refused(format!(
                "run `{id}` does not wait for another service; to override a step, name it as `baton run show {id}` does"
            )));
        }
        if reason.trim().is_empty() {
            return Err(Rejection::Invalid("a decision needs a reason; give it with `--reason`".into()));
        }
        self.transition_and_wake(at, id, |transition| {
            transition.run.services.override_needs();
            transition
                .record(Event::RunResumed { operator: request.operator.clone(), reason: reason.to_owned() });
        });
        decided(id)
    }
}

/// Whether a move goes where a request wants its service.
fn fits(one: &ServiceMove, wanted: &MoveRequest, service: &Service) -> bool {
    if wanted.is_home {
        return one.to.iter().all(|to| service.active.contains(to))
            && !one.from.iter().any(|from| service.active.contains(from));
    }
    let leaves = wanted.from.as_ref().zip(one.from.as_ref()).map(|(site, from)| is_in_site(site, from));
    let enters = wanted.to.as_ref().zip(one.to.as_ref()).map(|(asked, to)| asked == to);
    leaves.into_iter().chain(enters).reduce(|a, b| a && b) == Some(true)
}
