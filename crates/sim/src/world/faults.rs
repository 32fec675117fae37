//! Applies the faults of the script to the world.

use super::fault_end::{FaultEnd, Frozen};
use super::links::Link;
use super::{AgentPlace, Machine, World};
use crate::marks::Mark;
use crate::script::{CutDirection, ScriptAction, Who};

impl World {
    pub(super) fn apply_entry(&mut self, index: usize) {
        let act = self.script.entries[index].act.clone();
        self.note(|| format!("-- {act:?}"));
        match act {
            ScriptAction::KillLeader { ms } => {
                if let Some(leader) = self.current_leader() {
                    self.crash_member(leader, ms);
                }
            }
            ScriptAction::FreezeLeader { ms } => {
                if let Some(leader) = self.current_leader() {
                    self.freeze(Frozen::Member(leader), ms);
                }
            }
            ScriptAction::KillMember { member, ms } => self.crash_member(member, ms),
            ScriptAction::KillAllMembers { ms } => {
                (0..self.members.len()).for_each(|one| self.crash_member(one, ms))
            }
            ScriptAction::IsolateLeader { ms, one_way } => self.isolate_leader(ms, one_way),
            ScriptAction::CutMembers { from, to, ms } => self.cut(Link::Members { from, to }, ms),
            ScriptAction::WallJump { member, ms } => self.jump_wall_clock(member, ms),
            ScriptAction::RegionDown { region, ms } => self.region_down(&region, ms),
            ScriptAction::Operator(op) => self.apply_operator_action(&op),
            ScriptAction::Alert { name, service, since_ms, resolved } => {
                self.send_alert(name, service, since_ms, resolved);
            }
            ScriptAction::KillAgent { who, .. }
            | ScriptAction::StopAgent { who, .. }
            | ScriptAction::FreezeAgent { who, .. }
            | ScriptAction::FreezeHost { who, .. }
            | ScriptAction::FreezeAttempt { who, .. }
            | ScriptAction::Reboot { who, .. }
            | ScriptAction::LoseFolder { who, .. }
            | ScriptAction::LoseJournal { who, .. }
            | ScriptAction::CloneFolder { who, .. }
            | ScriptAction::CopyDisk { who }
            | ScriptAction::PutBack { who, .. }
            | ScriptAction::KillSupervisor { who, .. }
            | ScriptAction::KillChild { who, .. }
            | ScriptAction::CutAgent { who, .. } => {
                match act {
                    ScriptAction::CopyDisk { who: Who::All } => self.copy_logs(),
                    ScriptAction::PutBack { who: Who::All, ms } => self.restore_logs(ms),
                    _ => {}
                }
                for place in self.places_of(who) {
                    self.apply_host_fault(place, act.clone());
                }
            }
        }
    }

    fn places_of(&self, who: Who) -> Vec<usize> {
        match who {
            Who::All => (0..self.places.len()).collect(),
            Who::Place(place) => vec![place % self.places.len()],
            Who::Concerned => vec![self.trigger_place.unwrap_or_else(|| {
                let busy = (0..self.places.len()).find(|place| !self.places[*place].children.is_empty());
                busy.unwrap_or(0)
            })],
        }
    }

    fn apply_host_fault(&mut self, place: usize, act: ScriptAction) {
        let machine = self.places[place].machine;
        match act {
            ScriptAction::KillAgent { ms, .. } => {
                self.mark_agent_death(place);
                self.stop_agent(place, false);
                self.end_fault_after(ms, FaultEnd::StartAgent(place));
            }
            ScriptAction::StopAgent { ms, .. } => {
                self.say_goodbye(place);
                self.stop_agent(place, false);
                self.end_fault_after(ms, FaultEnd::StartAgent(place));
            }
            ScriptAction::FreezeAgent { ms, .. } => self.freeze(Frozen::Agent(place), ms),
            ScriptAction::FreezeHost { ms, .. } => self.freeze(Frozen::Machine(machine), ms),
            ScriptAction::FreezeAttempt { pick, ms, .. } => {
                if let Some(token) = self.pick_attempt(place, pick) {
                    self.freeze(Frozen::Attempt(place, token), ms);
                }
            }
            ScriptAction::Reboot { ms, .. } => self.reboot(machine, ms),
            ScriptAction::LoseFolder { ms, .. } | ScriptAction::LoseJournal { ms, .. } => {
                self.delete_data(place, matches!(act, ScriptAction::LoseFolder { .. }));
                self.end_fault_after(ms, FaultEnd::StartAgent(place));
            }
            ScriptAction::CopyDisk { .. } => self.places[place].copy = Some(self.places[place].disk.clone()),
            ScriptAction::PutBack { ms, .. } => {
                self.restore_disk(place);
                self.end_fault_after(ms, FaultEnd::Boot(machine));
            }
            ScriptAction::CloneFolder { same_machine, ms, .. } => self.copy_folder(place, same_machine, ms),
            ScriptAction::KillSupervisor { pick, orphan, .. } => {
                if let Some(token) = self.pick_attempt(place, pick) {
                    self.kill_supervisor(place, token, orphan);
                }
            }
            ScriptAction::KillChild { pick, .. } => {
                if let Some(token) = self.pick_attempt(place, pick) {
                    self.kill_child(place, token);
                }
            }
            ScriptAction::CutAgent { way, member, ms, .. } => self.cut_agent(place, way, member, ms),
            _ => {}
        }
    }

    fn pick_attempt(&self, place: usize, pick: u64) -> Option<u64> {
        let tokens: Vec<u64> = self.places[place].supervisors.keys().copied().collect();
        (!tokens.is_empty()).then(|| tokens[pick as usize % tokens.len()])
    }

    pub(super) fn crash_member(&mut self, member: usize, ms: u64) {
        self.kill_member(member);
        self.end_fault_after(ms, FaultEnd::StartMember(member));
    }

    fn cut(&mut self, line: Link, ms: u64) {
        if !self.links.is_cut(line) {
            self.order_cut(line, true);
        }
        self.links.cut(line);
        self.end_fault_after(ms, FaultEnd::Reconnect(line));
    }

    fn isolate_leader(&mut self, ms: u64, one_way: bool) {
        let Some(leader) = self.current_leader() else { return };
        for other in self.peers(leader) {
            self.cut(Link::Members { from: other, to: leader }, ms);
            if !one_way {
                self.cut(Link::Members { from: leader, to: other }, ms);
            }
        }
    }

    fn cut_agent(&mut self, place: usize, way: CutDirection, member: Option<usize>, ms: u64) {
        for one in (0..self.members.len()).filter(|one| member.is_none_or(|member| member == *one)) {
            if way != CutDirection::Up {
                self.cut(Link::Down { place, member: one }, ms);
            }
            if way != CutDirection::Down {
                self.cut(Link::Up { place, member: one }, ms);
            }
        }
    }

    fn jump_wall_clock(&mut self, member: Option<usize>, ms: i64) {
        for one in (0..self.members.len()).filter(|one| member.is_none_or(|member| member == *one)) {
            self.members[one].wall_ms += ms;
            if self.members[one].leader_term.is_some() && !self.applied_log.state.active.is_empty() {
                self.hit(Mark::T01);
            }
        }
    }

    fn region_down(&mut self, region: &str, ms: u64) {
        let led = self.current_leader().is_some_and(|leader| self.members[leader].region == region);
        let here: Vec<usize> =
            (0..self.members.len()).filter(|member| self.members[*member].region == region).collect();
        self.law_state.region_with_leader_down |= led && here.len() < self.members.len().div_ceil(2);
        here.into_iter().for_each(|member| self.crash_member(member, ms));
        self.machines_of(region).into_iter().for_each(|machine| self.reboot(machine, ms));
    }

    /// Cuts the power of a machine, and boots it after a while.
    pub(super) fn reboot(&mut self, machine: usize, ms: u64) {
        self.power_off(machine);
        self.end_fault_after(ms, FaultEnd::Boot(machine));
    }

    pub(crate) fn machines_of(&self, region: &str) -> Vec<usize> {
        let places = self.places.iter().filter(|place| place.region == region && !place.removed);
        places.map(|place| place.machine).collect()
    }

    pub(crate) fn mark_lost_leader_region(&mut self, running: usize) {
        if std::mem::take(&mut self.law_state.region_with_leader_down) && running > 0 {
            self.hit(Mark::G03);
        }
    }

    fn copy_folder(&mut self, place: usize, same_machine: bool, ms: u64) {
        if self.places.len() > 8 || self.places[place].is_copy {
            return;
        }
        let machine = match same_machine {
            true => self.places[place].machine,
            false => {
                self.machines.push(Machine::new(0));
                self.machines.len() - 1
            }
        };
        let (number, of) = (self.places.len(), &self.places[place]);
        let empty = AgentPlace::new(of.name.clone(), of.region.clone(), of.slots, machine);
        let (host, disk) = (format!("copy {number}"), of.disk.clone());
        self.places.push(AgentPlace { host, disk, is_copy: true, ..empty });
        self.start_agent(number);
        self.end_fault_after(ms, FaultEnd::RemoveCopy(number));
    }

    /// Removes a copied agent for good, with everything that it started.
    pub(crate) fn remove_copy(&mut self, place: usize) {
        if self.places[place].removed {
            return;
        }
        self.stop_agent(place, true);
        self.places[place].end_attempts();
        self.places[place].removed = true;
    }
}
