//! Sides that are clusters of several servers, and that elect their own leaders.

use super::{Managed, ManagedSide, Verb};

/// The value with the addresses of all members of a side, each `HOST:PORT`.
pub const MEMBERS: &str = "members";
/// The same for the other side.
pub const PEERS: &str = "peers";
/// The variable of `start` with the host of a member that should replace its side's leader, because that is fenced.
pub const NEXT_LEADER: &str = "BATON_NEXT_LEADER";

impl Managed {
    /// Whether its sides are clusters.
    pub fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    /// The sides, or all of their members.
    pub fn servers(&self) -> &[ManagedSide] {
        if self.has_members() { &self.members } else { &self.sides }
    }

    /// The side in a region, or its members.
    pub fn servers_in<'a>(&'a self, region: &str) -> impl Iterator<Item = &'a ManagedSide> + Clone {
        self.servers().iter().filter(move |server| server.region == region)
    }
}

impl Verb {
    /// The name of its step for one member.
    pub(crate) fn step_of(self, member: usize) -> String {
        format!("{}-{}", self.step(), member + 1)
    }

    /// The place in [`Managed::members`] of the only member for which a step is.
    pub fn member_of_step(name: &str) -> Option<usize> {
        name.split_once('-')?.1.parse::<usize>().ok()?.checked_sub(1)
    }
}
