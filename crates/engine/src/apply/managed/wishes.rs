//! Applies what people ask of a managed service: a move, a pause, a loss, or a side's word.

use baton_lease::{Lease, Ports};
use baton_plan::managed::Job;
use baton_plan::params::is_in_site;

use super::watch::only_watched;
use crate::log::{Answer, Mode, Moment, MoveRequest, MoveResult, Rejection, Reply, Request, ServiceMove};
use crate::managed::{Acceptance, Next, Pause, Relation, Role, Task, Topology, Wish};
use crate::services::managed::{ManagedService, Obstacle};
use crate::state::State;

impl State {
    pub(crate) fn grant_wish(
        &mut self,
        at: Moment,
        request: &Request,
        name: &str,
        wish: &Wish,
        reason: &str,
        salt: &str,
    ) -> Reply {
        let (service, now_ms) = (self.require_managed(name)?, at.stamp.time_ms);
        let rules = self.rules();
        match wish {
            Wish::Resume if let Some(primary) = service.replaced_primary() => {
                let next = Next::DeclareActive(name, primary);
                return Err(Rejection::Refused(format!(
                    "{primary} has another database than before the pause; if that one counts, as after an upgrade, run `{next}` first. `baton status {name}` has the other way"
                )));
            }
            Wish::Pause | Wish::Resume => {
                let pause = (*wish == Wish::Pause)
                    .then(|| Pause { operator: request.operator.clone(), reason: reason.to_owned() });
                self.services.change_managed(at, name, None, |record| record.set_pause(pause, now_ms, rules));
            }
            _ if service.file.is_watched => return Err(Rejection::Refused(only_watched(name))),
            Wish::Restart { maintains } => self.begin_restart(at, &request.operator, name, *maintains)?,
            Wish::CancelRestart => self.cancel_restart(at, name)?,
            Wish::Discard(region) => {
                self.require_side(name, region)?;
                let is_copy =
                    service.record.sides.get(region).is_some_and(|side| side.relation == Relation::Copy);
                if !service.file.has_data()
                    || service.primary().is_none_or(|primary| primary == region)
                    || is_copy && service.follows(region)
                {
                    return Err(Rejection::Refused(format!(
                        "{region} has no commits of {name} to discard, or is its primary; see `baton service show {name}`"
                    )));
                }
                self.services.change_managed(at, name, None, |record| record.allow_discard(region));
            }
            Wish::AcceptLoss(region) => {
                self.require_side(name, region)?;
                if !service.file.has_data() {
                    return Err(Rejection::Refused(format!(
                        "{name} has no data to lose; move it without `--accept-loss`"
                    )));
                }
                let acceptance =
                    Some(Acceptance(service.record.sides.get(region).and_then(|side| side.position())));
                let mut one =
                    self.plan_managed_move(&service, region, None, acceptance).map_err(Rejection::Refused)?;
                if one.result == MoveResult::Planned {
                    let task = Task { acceptance, ..self.new_task(at, name, Job::Move, region)? };
                    one.result = MoveResult::Run(self.start_task(at, request, name, task, one.mode, salt)?);
                }
                return Ok(Answer::Moves(vec![one]));
            }
        }
        Ok(Answer::Done)
    }

    /// The move that a request needs, or the reason why it cannot begin.
    pub(crate) fn select_managed_move(
        &self,
        service: &ManagedService<'_>,
        wanted: &MoveRequest,
        site: &str,
    ) -> Result<ServiceMove, String> {
        if service.file.is_watched {
            return Err(only_watched(service.name));
        }
        let is_left = |region: &str| is_in_site(site, region);
        let beside = service.file.beside.as_ref().and_then(|other| {
            let moves_too =
                (wanted.services.is_empty() || wanted.services.contains(other)) && !self.is_watched(other);
            let asked = wanted.to.as_deref().or_else(|| {
                self.service(other)?.0.active.first().map(String::as_str).filter(|_| wanted.is_home)
            });
            let goal =
                self.managed_move(other).map(|(_, task)| task.side.as_str()).or(asked.filter(|_| moves_too));
            Some((
                other,
                goal.or_else(|| self.records().destination(other, |region| moves_too && is_left(region)))?,
            ))
        });
        let to = match (&wanted.to, beside) {
            (Some(to), _) => Some(to.as_str()),
            (None, Some((other, goal))) if service.file.side(goal).is_none() => {
                return Err(format!(
                    "it runs beside {other}, and has no side in {goal}; add one to its file"
                ));
            }
            (None, Some((_, goal))) if !is_left(goal) => Some(goal),
            _ if wanted.from.is_some() => self.records().destination(service.name, is_left),
            _ => service.file.sides.first().map(|side| side.region.as_str()),
        };
        let to = to.ok_or("it has no other side that may take over")?;
        // It follows the other service, so it can only be asked to go where that is going.
        if let Some((other, _)) = beside.filter(|(_, goal)| *goal != to && service.file.side(goal).is_some())
        {
            return Err(format!(
                "it runs beside {other}; move that with `baton service move {other} --to {to}`"
            ));
        }
        self.plan_managed_move(service, to, wanted.mode, None)
    }

    fn plan_managed_move(
        &self,
        service: &ManagedService<'_>,
        to: &str,
        mode: Option<Mode>,
        acceptance: Option<Acceptance>,
    ) -> Result<ServiceMove, String> {
        let name = service.name;
        let from = service
            .primary()
            .ok_or_else(|| format!("its primary is not known; see `baton service show {name}`"))?;
        let is_served =
            service.lease_of(from).is_none_or(|(lease, side)| lease.health(side) == Ports::Serving);
        let serves = is_served
            && service.role(from) == Some(Role::Primary)
            && (!service.file.has_data() || service.has_all_data(from));
        let one = ServiceMove { service: name.to_owned(), to: Some(to.to_owned()), ..ServiceMove::default() };
        if from == to && serves {
            return Ok(ServiceMove { result: MoveResult::InPlace, ..one });
        } else if from == to && acceptance.is_none() {
            return Err(format!(
                "it needs no move, but is not known to serve there; see `baton service show {name}`"
            ));
        } else if acceptance.is_none() && service.record.pause.is_some() {
            return Err(format!("it is paused; run `baton service resume {name}` first"));
        }
        let is_planned = serves && service.has_agent(from) && (acceptance.is_none() || service.follows(to));
        let mode = mode.unwrap_or(if is_planned { Mode::Graceful } else { Mode::Ungraceful });
        let is_chosen = mode == Mode::Graceful && acceptance.is_none();
        if let Some(why) = service.stranding(to).filter(|_| is_chosen) {
            return Err(format!(
                "{why}. Correct that first; `--mode ungraceful` would leave its clients behind"
            ));
        }
        match service.obstacle_despite(to, acceptance) {
            // The run starts the side, or stops the primary, or waits for a moment.
            None => {}
            Some(Obstacle::NotRunning) if !serves || acceptance.is_some() => {}
            Some(Obstacle::NoFence) if mode == Mode::Graceful => {}
            Some(Obstacle::NoAnswer)
                if service.record.sides.get(to).is_some_and(|side| !side.is_current()) => {}
            Some(obstacle) => {
                return Err(format!(
                    "{}; run `{}`",
                    service.describe(to, obstacle),
                    service.remedy(to, obstacle)
                ));
            }
        }
        Ok(ServiceMove { plan: Job::Move.plan(name), from: Some(from.to_owned()), mode, ..one })
    }

    /// Takes a person's word for what Baton cannot see: the first primary, a host that is off, or a new keeper.
    pub(crate) fn set_managed_side(
        &mut self,
        at: Moment,
        request: &Request,
        (name, region): (&str, &str),
        is_active: bool,
    ) -> Reply {
        let (service, now_ms) = (self.require_managed(name)?, at.stamp.time_ms);
        let is_seen =
            if service.lease.is_some() { service.has_keeper(region) } else { service.has_agent(region) };
        if service.file.is_watched {
            return Err(Rejection::Refused(only_watched(name)));
        } else if service.topology == Topology::ActiveActive {
            let flag = if is_active { "--to" } else { "--from" };
            return Err(Rejection::Refused(format!(
                "Baton sets the traffic of {name} itself; run `baton service move {name} {flag} {region}`"
            )));
        } else if is_active && service.primary().is_some_and(|primary| primary != region) {
            return Err(Rejection::Refused(format!(
                "Baton manages {name}, and its primary is another side; move it with `baton service move {name} --to {region}`"
            )));
        } else if !is_active && is_seen && service.file.has_members() {
            return self.declare_members_off(at, request, (name, region));
        } else if !is_active && is_seen {
            return Err(Rejection::Refused(format!(
                "the host of {name} in {region} answers, so Baton needs no word for it; to stop its server, run `baton service pause {name}` first"
            )));
        }
        let (is_first, is_replaced) = (service.primary().is_none(), service.replaced_primary().is_some());
        self.services.change_lease(at, (name, region), Lease::replace_keeper);
        if !is_active {
            self.services.change_lease(at, (name, region), Lease::declare_off);
        }
        self.services.change_managed(at, name, Some(&request.operator), |record| {
            if is_active && is_first {
                record.adopt(region, |_| false, now_ms);
            } else if is_active && is_replaced {
                record.begin_lineage(region, false);
                record.note_change(region, now_ms);
            }
            record.end_attempts(|own, _| !is_active && own == region, false, now_ms);
        });
        self.finish_deletion(at, name);
        Ok(Answer::Done)
    }

    /// The word for a side whose other members answer concerns only those without a keeper that Baton knows.
    fn declare_members_off(&mut self, at: Moment, request: &Request, (name, region): (&str, &str)) -> Reply {
        let service = self.require_managed(name)?;
        let unheard = service.file.servers_in(region).filter(|member| service.keeper_of(member).is_none());
        let (off, on): (Vec<_>, Vec<_>) = unheard.cloned().partition(|member| {
            let has_new_keeper = service
                .lease
                .zip(service.place_of(member))
                .is_some_and(|(lease, place)| lease.seen().keepers[place].is_some());
            has_new_keeper || !service.can_act(member)
        });
        if let Some(member) = on.first() {
            return Err(Rejection::Refused(format!(
                "the host of {} answers; start its keeper",
                member.agent
            )));
        } else if off.is_empty() {
            return Err(Rejection::Refused(format!(
                "all members of {name} in {region} answer, so Baton needs no word for them"
            )));
        }
        self.services.change_lease(at, (name, region), Lease::declare_missing_off);
        self.services.change_lease(at, (name, region), Lease::replace_keeper);
        self.services.change_managed(at, name, Some(&request.operator), |record| {
            record.end_attempts_of_members(
                region,
                |agent| off.iter().any(|one| one.agent == agent),
                at.stamp.time_ms,
            );
        });
        self.finish_deletion(at, name);
        Ok(Answer::Done)
    }
}
