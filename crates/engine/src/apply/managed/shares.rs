//! Changes the share of a side of an active-active service, for the pilot or a person. The last side is never drained.

use baton_plan::managed::{Job, MAX_LATENCY};
use baton_plan::params::is_in_site;

use crate::agents::state::Agent;
use crate::log::{Mode, Moment, MoveRequest, MoveResult, Rejection, Request, SYSTEM_OPERATOR, ServiceMove};
use crate::managed::{FULL_SHARE, Overload, Share, ShareChange, SideState, Task};
use crate::services::managed::ManagedService;
use crate::state::State;

impl State {
    /// Records the share, and starts the run that sets it. Without a request, the pilot wants it.
    pub(crate) fn change_share(
        &mut self,
        at: Moment,
        request: Option<(&Request, Mode)>,
        (name, region): (&str, &str),
        percent: u8,
        salt: &str,
    ) -> Result<String, Rejection> {
        self.require_side(name, region)?;
        let (service, now_ms) = (self.require_managed(name)?, at.stamp.time_ms);
        let is_held = service.record.sides.get(region).is_some_and(|side| side.share.drained_by.is_some());
        if percent > FULL_SHARE || percent > 0 && is_held && request.is_none() {
            return Err(Rejection::Refused(format!("{region} must stay drained")));
        }
        let runner = check_share(&service, region, percent, region).map_err(Rejection::Refused)?;
        let job = if percent == 0 { Job::Drain } else { Job::Admit };
        let task = Task {
            is_automatic: request.is_none(),
            share: Some(ShareChange { percent, agent: runner.join.instance.agent.clone() }),
            ..Task::new(job, &runner.join.region, region, now_ms)
        };
        let (is_taken_back, rules) = (request.is_none() && percent == FULL_SHARE, self.rules());
        let overload = guess_overload(&service, region, now_ms)
            .filter(|_| is_taken_back && rules.remembers_overloads() && !rules.weighs_overloads());
        let earlier = service
            .record
            .tasks
            .iter()
            .filter(|(id, task)| task.side == region && task.share.is_some() && self.goes_on(id));
        let earlier = Vec::from_iter(earlier.map(|(id, _)| id.clone()));
        let (pilot, person) =
            (Request::new("", SYSTEM_OPERATOR), request.map(|(request, _)| request.operator.as_str()));
        let (request, mode) = request.unwrap_or((&pilot, Mode::Ungraceful));
        let run = self.start_task(at, request, name, task, mode, salt)?;
        for id in earlier {
            self.cancel_unasked(at, &id, false, &format!("{run} replaces it"));
        }
        self.services.change_managed(at, name, Some(&run), |record| {
            if let Some(side) = record.sides.get_mut(region) {
                side.share.set(percent, person, now_ms, rules);
                side.share.overload = overload.or(side.share.overload);
            }
        });
        Ok(run)
    }
}

/// What cluster version 7 takes for an overload: the other sides serve with errors or delays soon after the pilot has drained this one.
fn guess_overload(service: &ManagedService<'_>, region: &str, now_ms: u64) -> Option<Overload> {
    let own = &service.record.sides.get(region)?.share;
    let (requests, errors) = Share::load(service.record.sides.values().map(|side| &side.share));
    let is_recent = own.is_just_drained(now_ms);
    let is_strained =
        service.file.sides.iter().filter(|side| !side.value(MAX_LATENCY).is_empty()).any(|side| {
            service
                .record
                .sides
                .get(&side.region)
                .is_some_and(|side| side.share.is_sick && !side.share.busy_ms.is_empty())
        });
    (is_recent && (errors > 0 || is_strained) && service.keeps_traffic(|other| other == region))
        .then_some(Overload { at_ms: now_ms, requests, errors, is_suspected: false })
}

/// The changes that a request needs. `--home` returns the sides whose regions answer.
pub(crate) fn select_shares(
    service: &ManagedService<'_>,
    wanted: &MoveRequest,
    site: &str,
) -> Result<Vec<ServiceMove>, String> {
    let name = service.name;
    if service.record.pause.is_some() {
        return Err(format!("it is paused; run `baton service resume {name}` first"));
    }
    let mut moves = Vec::new();
    for (region, side) in &service.record.sides {
        let is_left = wanted.from.as_ref() == Some(region);
        let is_entered = wanted.to.as_ref() == Some(region) || wanted.is_home && !service.is_gone(region);
        let is_in = side.share.percent == Some(FULL_SHARE) && service.takes_traffic(region);
        if is_left || is_entered && !is_in {
            check_share(service, region, if is_left { 0 } else { FULL_SHARE }, site)?;
            let is_urgent = is_left && (side.share.is_sick || service.is_gone(region));
            moves.push(ServiceMove {
                service: name.to_owned(),
                plan: if is_left { Job::Drain } else { Job::Admit }.plan(name),
                from: is_left.then(|| region.clone()),
                to: (!is_left).then(|| region.clone()),
                mode: wanted.mode.unwrap_or(if is_urgent { Mode::Ungraceful } else { Mode::Graceful }),
                result: MoveResult::Planned,
            });
        }
    }
    if moves.is_empty() {
        let (service, to) = (name.to_owned(), wanted.to.clone());
        moves.push(ServiceMove { service, to, result: MoveResult::InPlace, ..ServiceMove::default() });
    }
    Ok(moves)
}

/// The agent that would make the change, or why it is refused. `site` has the regions that leave together.
fn check_share<'a>(
    service: &ManagedService<'a>,
    region: &str,
    percent: u8,
    site: &str,
) -> Result<&'a Agent, String> {
    let (name, is_left) = (service.name, |other: &str| other == region || is_in_site(site, other));
    if percent > 0 && service.record.sides.get(region).is_some_and(SideState::is_changing) {
        return Err(format!("`maintain` has not ended in {region}; see `baton status {name}`"));
    }
    if percent == 0 && !service.keeps_traffic(is_left) {
        let mut drained = service
            .record
            .sides
            .iter()
            .filter(|(other, side)| !is_left(other) && side.share.is_in() == Some(false));
        return Err(match drained.next() {
            Some((other, _)) => {
                format!("no other side takes traffic; run `baton service move {name} --to {other}` first")
            }
            None => format!(
                "no recent `status` shows another side that takes traffic; try again, or see `baton service show {name}`"
            ),
        });
    }
    Ok(service
        .runner(region)
        .ok_or("none of its sides has an agent that takes steps; see `baton agent list`")?)
}
