//! Handles a failover that Baton has not made: it fences a promoted replica, unless a person has opened the side.

use baton_lease::{Gate, Grant, Permit};

use super::{Side, Source};
use crate::keeper::now_ms;
use crate::keeper::replica::{Replica, ServerState};

/// A monitor needs this time to log in to a server that has started.
const HIDDEN_TIMEOUT_MS: u64 = 3000;

impl Side {
    /// Whether a permit opens its server for reading only.
    pub(super) fn follows_in(&self, permit: &Permit) -> bool {
        permit.side_of(self.keeper.id()).is_some_and(|side| permit.followers.contains(side))
            && permit.grant != Grant::Released
    }

    fn is_follower(&self) -> bool {
        self.is_enforced() && self.keeper.permit().is_some_and(|permit| self.follows_in(permit))
    }

    /// The port of its server, if that should be a replica of a managed service.
    pub(in crate::keeper) fn replica_port(&self) -> Option<u16> {
        self.server_port.or(self.replica.port()).filter(|_| self.is_follower())
    }

    /// Why its replica must be closed: it has become a primary without the permit, or nobody would notice that.
    pub(super) fn replica_danger(&self) -> Option<&'static str> {
        if self.replica.is_promoted() {
            Some("it was promoted outside of Baton")
        } else {
            (self.is_hidden() && !self.hears(Source::Leader))
                .then_some("neither its monitor nor a leader would notice a promotion")
        }
    }

    /// Whether it can no longer see the role of a server that has been a replica.
    pub(super) fn is_hidden(&self) -> bool {
        matches!(self.replica, Replica::Replicating(_))
            && self.hidden_ms.is_some_and(|since_ms| now_ms() >= since_ms + HIDDEN_TIMEOUT_MS)
    }

    pub(in crate::keeper) fn note_server_state(&mut self, state: ServerState) -> anyhow::Result<()> {
        self.hidden_ms = (state == ServerState::Hidden).then(|| self.hidden_ms.unwrap_or_else(now_ms));
        self.set_replica(match self.replica_port() {
            Some(port) => self.replica.after(port, state),
            None if self.replica == Replica::Released => self.replica,
            None => Replica::Unseen,
        });
        if let Some(why) = self.replica_danger().filter(|_| self.is_open()) {
            let service = &self.service;
            tracing::error!(
                service,
                "fences the replica, because {why}; to use it without a leader, run `baton keeper open {service}`"
            );
            self.set((Gate::Closed, None))?;
        }
        Ok(())
    }

    fn set_replica(&mut self, replica: Replica) {
        if std::mem::replace(&mut self.replica, replica).lasting() != replica.lasting()
            && let Some(Err(error)) = self.files.as_ref().map(|files| files.write_replica(replica.lasting()))
        {
            tracing::warn!(service = self.service, %error, "cannot note whether its server is a replica");
        }
    }

    /// Opens the side if a person asks for that, and no source can be asked. The other keepers leave a follower open anyway.
    pub(in crate::keeper) fn follow_request(&mut self) -> anyhow::Result<()> {
        let is_alone = !self.hears(Source::Leader) && (!self.hears(Source::Peers) || self.is_follower());
        if let Some(opening) = self.files.as_ref().and_then(|files| files.take_request()).filter(|_| is_alone)
        {
            tracing::warn!(
                service = self.service,
                operator = opening.operator,
                "opens the ports without a lease"
            );
            self.set((Gate::Open, None))?;
            self.set_replica(Replica::Released);
            self.journal.opening = Some(opening);
            self.store(self.journal.clone())?;
        }
        Ok(())
    }
}
