//! The place of an agent: a machine with a boot clock, and a data folder that survives crashes.

use std::collections::BTreeMap;

use baton_agent::attempt::{Assignment, Report};
use baton_agent::journal::Facts;
use baton_agent::ledger::AttemptFiles;

use super::World;
use super::agent::Process;
use super::supervisor::{Child, Supervisor};

/// A machine.
#[derive(Debug, Clone)]
pub(crate) struct Machine {
    pub(crate) up: bool,
    pub(crate) boot: u64,
    booted_at: u64,
    fast_ppm: i64,
    /// The machine never boots again.
    pub(crate) scrapped: bool,
}

impl Machine {
    pub(crate) fn new(fast_ppm: i64) -> Machine {
        Machine { up: true, boot: 1, booted_at: 0, fast_ppm, scrapped: false }
    }
}

/// The folder of one attempt on disk.
#[derive(Debug, Clone, Default)]
pub(crate) struct Folder {
    pub(crate) assignment: Option<Assignment>,
    pub(crate) executing: bool,
    pub(crate) exit: Option<Report>,
    /// The exit record is not synced, because a live agent was told about it and journals the end.
    pub(crate) exit_unsynced: bool,
    pub(crate) stop: Option<String>,
    pub(crate) start_prevented: bool,
}

/// The durable part of a journal.
#[derive(Debug, Clone)]
pub(crate) struct Journal {
    pub(crate) incarnation: String,
    pub(crate) facts: Facts,
}

/// A data folder.
#[derive(Debug, Clone, Default)]
pub(crate) struct Disk {
    pub(crate) journal: Option<Journal>,
    pub(crate) folders: BTreeMap<u64, Folder>,
    /// The boot during which the lease was written, and when it ends on the boot clock. Supervisors read it.
    pub(crate) lease: Option<(u64, u64)>,
}

/// A data folder on a machine, with the processes that use it.
#[derive(Default)]
pub(crate) struct AgentPlace {
    pub(crate) name: String,
    pub(crate) region: String,
    pub(crate) slots: u32,
    pub(crate) host: String,
    pub(crate) machine: usize,
    pub(crate) disk: Disk,
    /// An older copy of the disk.
    pub(crate) copy: Option<Disk>,
    pub(crate) process: Option<Process>,
    pub(crate) supervisors: BTreeMap<u64, Supervisor>,
    pub(crate) children: BTreeMap<u64, Child>,
    /// This place is a copy of another one's data folder.
    pub(crate) is_copy: bool,
    /// The copy has been removed.
    pub(crate) removed: bool,
}

impl AgentPlace {
    pub(crate) fn new(name: String, region: String, slots: u32, machine: usize) -> AgentPlace {
        AgentPlace { host: format!("host of {name}"), name, region, slots, machine, ..AgentPlace::default() }
    }

    /// The identity of the agent, if it runs.
    pub(crate) fn incarnation(&self) -> Option<&str> {
        self.process.as_ref().map(|process| &*process.incarnation)
    }

    /// Ends all supervisors and the processes of their steps.
    pub(crate) fn end_attempts(&mut self) {
        self.supervisors.clear();
        self.children.clear();
    }

    /// What an agent can see of an attempt in its folder.
    pub(crate) fn attempt_files(&self, token: u64) -> AttemptFiles {
        let folder = self.disk.folders.get(&token).cloned().unwrap_or_default();
        let locked = self.supervisors.contains_key(&token);
        AttemptFiles { locked, executing: folder.executing, exit: folder.exit }
    }
}

impl World {
    /// The first place of the agent with this name.
    pub(crate) fn place_of(&self, agent: &str) -> Option<usize> {
        self.places.iter().position(|place| place.name == agent)
    }

    /// The places on a machine.
    pub(crate) fn places_on(&self, machine: usize) -> Vec<usize> {
        (0..self.places.len()).filter(|place| self.places[*place].machine == machine).collect()
    }

    /// The boot clock of a place, nanoseconds.
    pub(crate) fn boot_ns(&self, place: usize) -> u64 {
        let machine = &self.machines[self.places[place].machine];
        let elapsed = i128::from(self.now - machine.booted_at) * 1_000_000;
        let drift = elapsed * i128::from(machine.fast_ppm) / 1_000_000;
        (1_000_000_000 + elapsed + drift) as u64
    }

    /// The simulated time at which the boot clock of a place will reach `until_ns`.
    pub(crate) fn when_boot_ns(&self, place: usize, until_ns: u64) -> u64 {
        let left_ns = until_ns.saturating_sub(self.boot_ns(place));
        self.now + left_ns.div_ceil(980_000)
    }

    pub(crate) fn boot_id(&self, place: usize) -> String {
        let machine = self.places[place].machine;
        format!("machine {machine} boot {}", self.machines[machine].boot)
    }

    /// Stores the lease for the supervisors of a place.
    pub(crate) fn store_lease(&mut self, place: usize, until_ns: u64) {
        let boot = self.machines[self.places[place].machine].boot;
        self.places[place].disk.lease = Some((boot, until_ns));
    }

    /// When the lease ends, as a supervisor reads it. A lease from an earlier boot does not count.
    pub(crate) fn lease_ns(&self, place: usize) -> u64 {
        let boot = self.machines[self.places[place].machine].boot;
        self.places[place].disk.lease.filter(|(of, _)| *of == boot).map_or(0, |(_, until_ns)| until_ns)
    }

    /// Cuts the power of a machine.
    pub(crate) fn power_off(&mut self, machine: usize) {
        if !self.machines[machine].up {
            return;
        }
        self.note(|| format!("machine {machine} loses power"));
        self.machines[machine].up = false;
        for place in self.places_on(machine) {
            self.mark_power_cut(place);
            self.stop_agent(place, true);
            self.places[place].end_attempts();
            self.lose_unsynced(place);
        }
    }

    /// Loses some of what was not synced: markers, and exit records that an agent was to make durable.
    fn lose_unsynced(&mut self, place: usize) {
        let (chance, at) = (self.chance, self.now);
        for (token, folder) in &mut self.places[place].disk.folders {
            if std::mem::take(&mut folder.exit_unsynced) && chance.percent(50, ("exit", place, token, at)) {
                folder.exit = None;
            }
            if folder.exit.is_none() && chance.percent(50, ("marker", place, token, at)) {
                folder.executing = false;
            }
        }
    }

    pub(crate) fn boot(&mut self, machine: usize) {
        let machine_state = &mut self.machines[machine];
        if machine_state.up || machine_state.scrapped {
            return;
        }
        (machine_state.up, machine_state.booted_at) = (true, self.now);
        machine_state.boot += 1;
        self.note(|| format!("machine {machine} boots"));
        self.places_on(machine).into_iter().for_each(|place| self.start_agent(place));
    }
}
