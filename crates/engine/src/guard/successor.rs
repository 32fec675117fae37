//! Whether a side can take over from the last one that may serve.

use std::collections::BTreeSet;

use baton_lease::Progress;

use crate::services::intent::{Intent, Planned};
use crate::services::standing::Records;
use crate::services::state::Activity;
use crate::services::warning::{Breach, LimitWarning, Unfit};

/// The stop of the last side that may serve.
pub(crate) struct LastStop<'a> {
    pub(crate) service: &'a str,
    pub(crate) region: &'a str,
    /// It is known to serve.
    pub(crate) serves: bool,
    /// All regions that the run stops.
    pub(crate) stops: BTreeSet<&'a str>,
}

impl LastStop<'_> {
    /// Objects unless the activations can succeed. `judge_copies` says why the data of a region is unfit.
    pub(crate) fn judge(
        &self,
        records: &Records<'_>,
        intent: &Intent,
        judge_copies: impl Fn(&str) -> Option<Unfit>,
    ) -> Option<LimitWarning> {
        let (service, _) = records.find(self.service)?;
        let activations = intent.activations(self.service);
        // The side succeeds itself only in a restart, and not on the way back from another side.
        let is_restart = activations.clone().all(|one| one.change.region == self.region);
        let (mut successor, mut has_fit) = (None, false);
        for planned in activations {
            let own = &planned.change.region;
            let regions = service.regions.iter().filter(|region| own.is_empty() || *region == own);
            for region in regions.filter(|region| is_restart || *region != self.region) {
                match self.judge_side(records, planned, region).or_else(|| judge_copies(region)) {
                    Some(unfit) => successor = successor.or(Some((region.clone(), unfit))),
                    None => has_fit = true,
                }
            }
        }
        // Conditions and items choose among them only later. That risk is worth taking only in an outage.
        if has_fit && (successor.is_none() || !self.serves) {
            return None;
        }
        Some(LimitWarning::new(
            self.service,
            self.region,
            Breach::NoSuccessor { serves: self.serves, successor },
        ))
    }

    fn judge_side(&self, records: &Records<'_>, planned: &Planned, region: &str) -> Option<Unfit> {
        let (service, record) = records.find(self.service)?;
        let (regions, side) = (&records.regions, record.sides.get(region)?);
        if regions.is_silent(region) || regions.is_isolated(region, side) {
            return Some(Unfit::Absent);
        }
        if let Some((lease, own)) = records.services.lease((self.service, region))
            && let Progress::Blocked(missing) = lease.handover(own)
            && (self.serves || lease.keeper(own).is_none())
        {
            let missing = if self.serves { missing } else { own };
            let unfit = if lease.has_fault(missing) { Unfit::FaultyKeeper } else { Unfit::NoKeeper };
            return Some(unfit(lease.region(missing).to_owned()));
        }
        // A step in a region that is left or lost is done elsewhere.
        let stays =
            |place: &&String| *place == region || *place != self.region && !regions.lost.contains_key(*place);
        if let Some(place) = planned.agent_region.as_ref().filter(stays)
            && planned.candidates(regions.agents).next().is_none()
        {
            return Some(Unfit::NoAgent(place.clone()));
        }
        let is_deserted = planned.change.region.is_empty()
            && planned.agent_region.is_none()
            && regions.agents.in_region(region).next().is_some()
            && !regions.agents.has_live_in(region);
        let absent =
            planned.absent.iter().map(String::as_str).find(|other| self.serves && *other != self.region);
        if let Some(place) = absent.or(is_deserted.then_some(region)) {
            return Some(Unfit::NoAgent(place.to_owned()));
        }
        if let Some(late) =
            side.history.late_stops.values().find(|late| self.serves || !regions.can_report(late))
        {
            return Some(Unfit::LateStop(late.instance.agent.clone()));
        }
        let is_stopped =
            |other: &str| other == self.region || self.stops.contains(other) || self.stops.contains("");
        let others = record.sides.iter().filter(|(other, side)| {
            *other != region && !is_stopped(other) && *regions.activity(other, side) != Activity::Inactive
        });
        let others = Vec::from_iter(others.map(|(other, _)| other.clone()));
        service.at_most.filter(|most| others.len() >= *most as usize).map(|_| Unfit::NoRoom(others))
    }
}
