//! Records what the leader has heard from the keepers of a service.

use baton_lease::{Observation, Opening, region_of};

use crate::access::audit::AuditedCommand;
use crate::log::{Answer, Moment, Reply, Request};
use crate::managed::ManagedState;
use crate::state::State;

impl State {
    pub(crate) fn observe_lease(
        &mut self,
        at: Moment,
        name: &str,
        seen: &Observation,
        closed_for_ms: u64,
    ) -> Reply {
        self.services.observe_lease(at, name, seen, closed_for_ms);
        for status in seen.keepers.iter().flatten() {
            let region = region_of(&status.keeper.region);
            if status.is_promoted && self.rules().hears_promotions() {
                let note =
                    |record: &mut ManagedState| record.note_outside_promotion(region, at.stamp.time_ms);
                self.services.change_managed(at, name, Some("its keeper"), note);
            }
            if let Some(Opening { operator, reason, wall_ms, .. }) = &status.opening
                && self.services.note_opening((name, region), *wall_ms)
            {
                let request = Request::new("", &format!("{operator} on the host in {region}"));
                let about = format!("{name} in {region}");
                self.audit(
                    at,
                    AuditedCommand { request: &request, what: "open without permit", about, reason },
                );
            }
        }
        self.finish_deletion(at, name);
        Ok(Answer::Done)
    }
}
