//! Notices that no side of a service serves.

use crate::services::standing::{Regions, Serves};
use crate::services::state::{Activity, Doubt, Outage, ServiceState};

impl ServiceState {
    /// The outage that the record shows, as if it were noticed now.
    pub(crate) fn find_outage(&self, regions: &Regions<'_>, now_ms: u64) -> Option<Outage> {
        let mut serving =
            self.sides.iter().filter(|(region, side)| regions.serves(region, side) == Serves::Yes).peekable();
        let is_unchecked = serving.peek().is_some();
        if serving.any(|(_, side)| side.history.check_failure.is_none()) {
            return None;
        }
        let last = || self.sides.iter().filter(|(region, _)| self.last_active.contains(*region));
        let is_intended = last().all(|(_, side)| {
            side.history.is_stopped_on_purpose
                && matches!(side.activity, Activity::Inactive | Activity::Unknown(Doubt::Attempt { .. }))
        });
        let since_ms = last().map(|(region, _)| regions.last_contact_ms(region).unwrap_or(now_ms)).max();
        Some(Outage { since_ms: since_ms.unwrap_or(now_ms), is_unchecked, is_known: is_intended })
    }
}
