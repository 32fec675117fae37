//! Notices that no side of a service serves.

use std::collections::BTreeSet;

use baton_plan::service::Service;

use crate::services::standing::{Regions, Serves};
use crate::services::state::{Activity, Doubt, Outage, OutageKind, ServiceState, Services};

impl Services {
    /// Notes the region whose loss has stopped a service, or that it serves. Returns the regions that have no such service left.
    pub(crate) fn set_stranded(&mut self, name: &str, lost: Option<String>) -> Vec<String> {
        if let Some(region) = lost {
            self.stranded.entry(region).or_default().insert(name.to_owned());
            return Vec::new();
        }
        let ended = self
            .stranded
            .iter_mut()
            .filter_map(|(region, names)| (names.remove(name) && names.is_empty()).then(|| region.clone()))
            .collect();
        self.stranded.retain(|_, names| !names.is_empty());
        ended
    }

    /// The services that the loss of a region has stopped together with this one.
    pub(crate) fn stranded_with(&self, name: &str) -> Option<&BTreeSet<String>> {
        self.stranded.values().find(|names| names.contains(name))
    }
}

impl ServiceState {
    /// The outage that the record shows. A stop on purpose begins none.
    ///
    /// One clock runs until a side is confirmed to serve or a person is called. After that, another kind is a new outage.
    pub(crate) fn find_outage(
        &self,
        regions: &Regions<'_>,
        service: &Service,
        now_ms: u64,
    ) -> Option<Outage> {
        let mut serving =
            self.sides.iter().filter(|(region, side)| regions.serves(region, side) == Serves::Yes).peekable();
        let active = self.sides.iter().filter(|(region, side)| {
            let activity = regions.activity(region, side);
            matches!(activity, Activity::Active | Activity::Unknown(Doubt::Drift { found_active: true }))
                && !regions.is_silent(region)
        });
        let kind = if service.at_most.is_some_and(|most| active.count() > most as usize) {
            OutageKind::TooMany
        } else if serving.peek().is_none() {
            OutageKind::NoSide
        } else if serving.clone().all(|(_, side)| side.history.check_failure.is_some()) {
            OutageKind::Unchecked
        } else {
            // A side that returns may stay down, so only its check stops the clock.
            let is_unconfirmed = serving.all(|(region, side)| regions.awaits_check(service, region, side));
            return self
                .outage
                .filter(|known| is_unconfirmed && known.kind != OutageKind::TooMany && !known.is_reported);
        };
        let last = || self.sides.iter().filter(|(region, _)| self.last_active.contains(*region));
        let is_intended = last().all(|(_, side)| {
            side.history.is_stopped_on_purpose
                && matches!(side.activity, Activity::Inactive | Activity::Unknown(Doubt::Attempt { .. }))
        });
        let running_ms = self.outage.filter(|known| !known.is_reported).map(|known| known.since_ms);
        let contact_ms = last().map(|(region, _)| regions.last_contact_ms(region).unwrap_or(now_ms)).max();
        let since_ms = running_ms.into_iter().chain(contact_ms).min();
        let found = Outage { since_ms: since_ms.unwrap_or(now_ms), kind, is_reported: false };
        self.outage.filter(|known| known.kind == kind).or((!is_intended).then_some(found))
    }
}
