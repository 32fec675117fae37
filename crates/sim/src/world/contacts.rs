//! Simulates the polls between members, and switches regions off.

use std::time::Duration;

use baton_engine::Command;
use baton_engine::leader::contact_table::PollAnswer;
use baton_engine::leader::contacts::next_command;

use super::World;
use crate::script::PlanSketch;

impl World {
    /// Whether any plan can isolate a region. Other schedules run without polls, which keeps them fast.
    pub(crate) fn watches_regions(&self) -> bool {
        self.script.plans.iter().any(PlanSketch::can_isolate)
    }

    /// Polls all other members. An answer comes at once or never.
    pub(super) fn poll_members(&mut self, member: usize) {
        let now = self.time();
        for other in self.peers(member) {
            let polled = &self.members[other];
            let answer = || PollAnswer { contacts: polled.contacts.own_contacts(now), cannot_write: false };
            let (region, answer) = (polled.region.clone(), self.can_reach(member, other).then(answer));
            self.members[member].contacts.record_poll(other as u64, &region, answer, Duration::ZERO, now);
        }
    }

    /// What the leader proposes about the regions at this cluster time.
    pub(super) fn contact_command(&self, leader: usize, time_ms: u64) -> Option<Command> {
        let regions = self.members.iter().map(|member| member.region.clone()).collect();
        let contacts = &self.members[leader].contacts;
        next_command(self.leader_state(leader), contacts, &regions, self.time(), time_ms)
    }

    /// Whether a member gets answers from another.
    fn can_reach(&self, asker: usize, other: usize) -> bool {
        self.members[other].up
            && !self.is_member_frozen(other)
            && !self.links.is_cut_between(asker, other)
            && !self.links.is_cut_between(other, asker)
    }

    /// Switches off every agent's host in a region. They boot again after a while.
    pub(crate) fn switch_off(&mut self, region: &str) {
        for machine in self.machines_of(region) {
            self.reboot(machine, self.random_between(6000, 20_000, ("off", machine, self.now)));
        }
    }

    /// Whether every agent's host in a region is off.
    pub(crate) fn is_off(&self, region: &str) -> bool {
        self.machines_of(region).iter().all(|machine| !self.machines[*machine].up)
    }
}
