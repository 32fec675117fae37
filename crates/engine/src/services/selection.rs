//! The moves that bring a service to the destination of a request.

use std::collections::BTreeSet;

use baton_plan::service::Service;

use crate::log::{Mode, MoveRequest, MoveResult, ServiceMove};
use crate::services::standing::{Records, Serves};
use crate::services::state::{Activity, ServiceState};

/// The region that a move leaves, and the one that it enters.
type Leg<'a> = (Option<&'a String>, Option<&'a String>);

/// A service, with the facts on which its moves depend.
pub(crate) struct Selection<'a> {
    pub(crate) records: &'a Records<'a>,
    pub(crate) service: &'a Service,
    pub(crate) record: &'a ServiceState,
    /// Its `move` also activates another side. That of an active-active service only leaves a region.
    pub(crate) has_successor: bool,
    /// The regions that the request leaves, with commas.
    pub(crate) site: &'a str,
    pub(crate) active_runs: &'a BTreeSet<String>,
}

impl<'a> Selection<'a> {
    /// Whether a request without names is about this service.
    pub(crate) fn is_selected(&self, wanted: &MoveRequest) -> bool {
        let is_stopped = |region: &String| {
            let side = &self.record.sides[region];
            side.history.is_stopped_on_purpose && side.activity == Activity::Inactive
        };
        !self.record.last_active.iter().all(is_stopped)
            && wanted.from.as_ref().is_none_or(|from| self.is_in(from) || self.run_leaving(from).is_some())
    }

    /// Whether a move must still take the service out of a region. A returned side beside its successor only needs a stop.
    fn is_in(&self, region: &String) -> bool {
        self.record.last_active.contains(region)
            || self.service.at_most.is_none()
                && self.record.sides.get(region).is_some_and(|side| side.may_be_active())
    }

    /// The run that has not finished draining a side in stages. The side is inactive from the first of them on.
    fn run_leaving(&self, region: &str) -> Option<&'a String> {
        if self.has_successor {
            return None;
        }
        self.record.sides.get(region)?.history.unfinished_stop.as_ref()
    }

    fn is_active(&self, region: &str) -> bool {
        self.records.active(&self.service.about.name).any(|active| active == region)
    }

    /// The moves in their order, or the reason why there are none.
    pub(crate) fn moves(&self, wanted: &'a MoveRequest) -> Result<Vec<ServiceMove>, String> {
        let about = &self.service.about;
        let legs = self.legs(wanted)?;
        if !legs.is_empty() {
            return legs.into_iter().map(|leg| self.describe(leg, wanted.mode)).collect();
        }
        if let Some(from) = &wanted.from
            && let Some(run) = self.run_leaving(from)
        {
            return Err(if self.active_runs.contains(run) {
                format!("{run} is changing it; wait for its end, or hurry it with `baton run escalate {run}`")
            } else {
                format!(
                    "{run} has not finished taking it out; start that plan again, or, if {from} gets no traffic, run \
                     `baton service set {} {from} inactive --reason \"…\"`",
                    about.name
                )
            });
        }
        let serving = Vec::from_iter(self.records.serving(&about.name));
        let home = self.service.active.iter().filter(|_| wanted.is_home);
        if serving.is_empty() || home.chain(&wanted.to).any(|region| !serving.contains(&region.as_str())) {
            return Err(format!(
                "it needs no move, but is not known to serve there; see `baton service show {}`",
                about.name
            ));
        }
        let mut activations =
            serving.iter().filter_map(|region| self.record.sides[*region].history.activation.as_ref());
        if let Some(run) = activations.find_map(|one| {
            one.run.as_ref().filter(|run| one.is_unfinished || self.active_runs.contains(*run))
        }) {
            return Err(format!("{run} has moved it, but did not finish; see `baton run show {run}`"));
        }
        let (service, to) = (about.name.clone(), wanted.to.clone());
        Ok(vec![ServiceMove { service, to, result: MoveResult::InPlace, ..ServiceMove::default() }])
    }

    fn legs(&self, wanted: &'a MoveRequest) -> Result<Vec<Leg<'a>>, String> {
        let Service { regions, active: home, .. } = self.service;
        let is_wanted =
            |region: &String| wanted.to.as_ref() == Some(region) || wanted.is_home && home.contains(region);
        let is_there = |region: &String| {
            if self.has_successor { self.record.last_active.contains(region) } else { self.is_active(region) }
        };
        let mut entered =
            Vec::from_iter(regions.iter().filter(|region| is_wanted(region) && !is_there(region)));
        // A silent region does not keep the others from coming home. No region leaves until all of them are back.
        let is_away = |region: &&String| self.records.regions.is_gone(region);
        if wanted.is_home
            && !self.has_successor
            && self.records.rules.manages_services()
            && entered.iter().any(is_away)
            && !entered.iter().all(is_away)
        {
            entered.retain(|region| !is_away(region));
            return Ok(entered.into_iter().map(|to| (None, Some(to))).collect());
        }
        let has_room = self.service.at_most.is_none_or(|most| self.record.last_active.len() < most as usize);
        let replaces =
            self.has_successor && !entered.is_empty() && !(has_room && self.service.join_plan.is_some());
        let is_left = |region: &String| match &wanted.from {
            Some(from) => from == region,
            None => !is_wanted(region) && (wanted.is_home || replaces),
        };
        let is_half_out = |region: &String| {
            self.records.rules.manages_services()
                && wanted.from.is_some()
                && self.run_leaving(region).is_some_and(|run| !self.active_runs.contains(run))
        };
        let left = Vec::from_iter(
            regions.iter().filter(|region| is_left(region) && (self.is_in(region) || is_half_out(region))),
        );
        if left.len() > 1 && !wanted.is_home {
            return Err(
                "it is active in several regions; name the one that it leaves with `--from`".to_owned()
            );
        }
        let mut leaving = Vec::new();
        for from in left {
            let to = match self.has_successor {
                true if wanted.is_home => entered.pop().or(home.first()),
                true => Some(entered.pop().or(wanted.to.as_ref()).map_or_else(|| self.successor(from), Ok)?),
                false => None,
            };
            leaving.push((Some(from), to));
        }
        Ok(entered.into_iter().map(|to| (None, Some(to))).chain(leaving).collect())
    }

    fn successor(&self, from: &str) -> Result<&'a String, String> {
        let best = self.records.best_successor(&self.service.about.name, from, self.site);
        best.ok_or_else(|| "none of its other regions answers; see `baton region list`".to_owned())
    }

    fn describe(&self, (from, to): Leg<'_>, mode: Option<Mode>) -> Result<ServiceMove, String> {
        let facts = &self.records.regions;
        let (key, plan) = if from.is_some() {
            ("move", &self.service.move_plan)
        } else {
            ("join", &self.service.join_plan)
        };
        let plan =
            plan.clone().ok_or_else(|| format!("its file names no plan for that; add `{key}: PLAN`"))?;
        match to {
            Some(to) if facts.is_silent(to) => {
                return Err(format!("{to} does not answer; see `baton region list`"));
            }
            Some(to) if facts.is_gone(to) => {
                return Err(format!("{to} is lost; run `baton region restore {to} --reason \"…\"` first"));
            }
            _ => {}
        }
        let is_down = |region: &String| {
            let side = &self.record.sides[region];
            facts.is_gone(region) || side.may_be_active() && facts.serves(region, side) == Serves::No
        };
        let mode = mode.unwrap_or(if from.is_some_and(is_down) { Mode::Ungraceful } else { Mode::Graceful });
        let service = self.service.about.name.clone();
        Ok(ServiceMove {
            service,
            plan,
            from: from.cloned(),
            to: to.cloned(),
            mode,
            result: MoveResult::Planned,
        })
    }
}
