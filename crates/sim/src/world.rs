//! The simulated world: a queue of events that concern members, agents, disks, links, people and the target.

mod agent;
mod agent_place;
mod clients;
mod contacts;
mod convert;
mod copies;
mod data_dir;
mod fault_end;
mod faults;
mod leader_term;
mod links;
mod orders;
mod proposal;
mod raft;
mod session;
mod settling;
mod supervisor;
mod supervisor_pool;
mod target;
mod timer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::event::TimelineEntry;
use baton_engine::{Reply, State};

use crate::chance::Chance;
use crate::laws::{self, Violation};
use crate::marks::{Mark, Marks};
use crate::sabotage::Sabotage;
use crate::script::{At, Script, Trigger};
use crate::totals::Totals;

pub(crate) use agent_place::{AgentPlace, Machine};
pub(crate) use clients::Client;
pub use orders::{Order, Site};
pub(crate) use raft::{LogEntry, Member};
pub(crate) use target::{Effect, Target};

/// The coordinators' settings, in milliseconds.
const HEARTBEAT_MS: u64 = 150;
const LEASE_MS: u64 = 5000;
const RENEW_MS: u64 = 1000;

/// An event that will happen.
#[derive(Debug, Clone)]
pub(crate) enum ScheduledEvent {
    /// An entry of the script, with the place that set off its trigger.
    Scripted(usize, Option<usize>),
    /// A fault ends.
    EndFault(fault_end::FaultEnd),
    /// A frame between members.
    Raft { to: usize, from: usize, frame: raft::Frame },
    /// A timer of a member.
    Member { member: usize, generation: u64, timer: timer::Timer },
    /// A message from an agent to a member.
    Up { member: usize, place: usize, session: u64, message: session::Up },
    /// A message from a member to an agent.
    Down { member: usize, place: usize, session: u64, message: session::Down },
    /// An event inside an agent's process.
    Agent { place: usize, generation: u64, what: agent::AgentEvent },
    /// The next phase of a supervisor.
    Attempt { place: usize, token: u64, generation: u64, phase: supervisor::Phase },
    /// An event inside the process of a step.
    Child { place: usize, token: u64, generation: u64, what: supervisor::ChildEvent },
    /// An event inside a person's client.
    Client { client: usize, what: clients::ClientEvent },
    /// Checks whether the world has come to rest.
    CheckProgress,
}

/// The phase of a schedule.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum SchedulePhase {
    /// Faults happen.
    #[default]
    Faults,
    /// No more faults, and no decisions.
    Healing,
    /// People decide whatever waits for them, according to what the target saw.
    Settling,
    /// Every run has ended, but an alert whose start was held back is still firing.
    Waiting,
    /// Every run has ended.
    Over,
}

/// The log, the replies and the state, as of the first member that applied each entry.
#[derive(Default)]
pub(crate) struct AppliedLog {
    pub(crate) entries: Vec<Arc<LogEntry>>,
    pub(crate) replies: Vec<Vec<Reply>>,
    pub(crate) state: State,
}

/// The whole simulation.
#[derive(Default)]
pub(crate) struct World {
    pub(crate) script: Script,
    pub(crate) chance: Chance,
    pub(crate) sabotage: Option<Sabotage>,
    pub(crate) now: u64,
    queue: BTreeMap<(u64, u64), ScheduledEvent>,
    sequence: u64,
    /// Events of frozen processes, which happen when they thaw.
    stalled: BTreeMap<fault_end::Frozen, Vec<ScheduledEvent>>,
    frozen: fault_end::Freezes,
    pub(crate) members: Vec<Member>,
    pub(crate) applied_log: AppliedLog,
    pub(crate) machines: Vec<Machine>,
    pub(crate) places: Vec<AgentPlace>,
    pub(crate) links: links::Links,
    pub(crate) target: Target,
    copy: Option<copies::LogCopy>,
    pub(crate) clients: Vec<Client>,
    triggers: BTreeMap<Trigger, u32>,
    /// The place that set off the last trigger.
    trigger_place: Option<usize>,
    pub(crate) schedule_phase: SchedulePhase,
    pub(crate) schedule_phase_since: u64,
    pub(crate) marks: Marks,
    pub(crate) totals: Totals,
    pub(crate) law_state: laws::LawState,
    pub(crate) violation: Option<Violation>,
    trace: Option<Vec<String>>,
    /// Orders for real coordinators and agents; `None` if they are simulated.
    pub(crate) orders: Option<Vec<Order>>,
    /// The last id that was given to a process, a session or a journal.
    last_id: u64,
}

impl World {
    /// The world of a script. With `orders` it is built around real coordinators and agents, otherwise they are simulated.
    pub(crate) fn new(
        script: Script,
        sabotage: Option<Sabotage>,
        traced: bool,
        orders: Option<Vec<Order>>,
    ) -> World {
        let (chance, trace) = (Chance::new(script.world.seed), traced.then(Vec::new));
        let mut world = World { script, chance, sabotage, trace, orders, ..World::default() };
        world.applied_log.state = State::new(world.script.world.cluster_version);
        world.populate();
        world
    }

    fn populate(&mut self) {
        (0..self.script.world.members).for_each(|member| self.add_member(member));
        for number in 0..self.script.world.agents.len() {
            let sketch = self.script.world.agents[number].clone();
            self.machines.push(Machine::new(sketch.fast_ppm));
            self.places.push(AgentPlace::new(format!("a{number}"), sketch.region, sketch.slots, number));
            self.start_agent(number);
        }
        self.register_plans();
        for (index, entry) in self.script.entries.clone().iter().enumerate() {
            if let At::Ms(ms) = entry.at {
                self.schedule_at(ms, ScheduledEvent::Scripted(index, None));
            }
        }
        self.schedule_at(self.script.world.faults_ms, ScheduledEvent::CheckProgress);
    }

    /// Plays until all runs have ended, or a law is broken.
    pub(crate) fn play(&mut self) {
        self.dispatch_until(u64::MAX);
        self.conclude();
    }

    /// Plays up to this time.
    pub(crate) fn play_until(&mut self, ms: u64) {
        self.dispatch_until(ms);
        self.now = self.now.max(ms);
    }

    /// Whether the time of faults is over.
    pub(crate) fn is_calm(&self) -> bool {
        self.schedule_phase != SchedulePhase::Faults
    }

    pub(crate) fn is_over(&self) -> bool {
        self.violation.is_some() || self.schedule_phase == SchedulePhase::Over
    }

    /// Dispatches the events that are due by this time, unless the schedule ends before.
    fn dispatch_until(&mut self, ms: u64) {
        while !self.is_over()
            && let Some(next) = self.queue.first_entry().filter(|next| next.key().0 <= ms)
        {
            let ((time, _), scheduled) = next.remove_entry();
            self.now = self.now.max(time);
            self.dispatch(scheduled);
        }
    }

    /// Finishes the schedule: checks the laws about the end and adds up the totals.
    pub(crate) fn conclude(&mut self) {
        self.totals.simulated_ms += self.now;
        if self.violation.is_none() {
            laws::check_at_end(self);
        }
    }

    fn dispatch(&mut self, scheduled: ScheduledEvent) {
        if let Some(frozen) = self.frozen_owner(&scheduled) {
            return self.stalled.entry(frozen).or_default().push(scheduled);
        }
        match scheduled {
            ScheduledEvent::Scripted(index, trigger_place) => {
                self.trigger_place = trigger_place;
                self.apply_entry(index);
            }
            ScheduledEvent::EndFault(fault_end) => self.end_fault(fault_end),
            ScheduledEvent::Raft { to, from, frame } => self.on_frame(to, from, frame),
            ScheduledEvent::Member { member, generation, timer } => self.on_timer(member, generation, timer),
            ScheduledEvent::Up { member, place, session, message } => {
                self.arrive_up(member, place, session, message);
            }
            ScheduledEvent::Down { member, place, session, message } => {
                self.arrive_down(member, place, session, message);
            }
            ScheduledEvent::Agent { place, generation, what } => {
                self.handle_agent_event(place, generation, what)
            }
            ScheduledEvent::Attempt { place, token, generation, phase } => {
                self.handle_attempt_event(place, token, generation, phase)
            }
            ScheduledEvent::Child { place, token, generation, what } => {
                self.handle_child_event(place, token, generation, what)
            }
            ScheduledEvent::Client { client, what } => self.handle_client_event(client, what),
            ScheduledEvent::CheckProgress => self.check_progress(),
        }
    }

    /// The simulated time as a `Duration`, which the leader's rules take.
    pub(crate) fn time(&self) -> Duration {
        Duration::from_millis(self.now)
    }

    /// Schedules an event.
    pub(crate) fn schedule_at(&mut self, time: u64, scheduled: ScheduledEvent) {
        self.sequence += 1;
        self.queue.insert((time.max(self.now), self.sequence), scheduled);
    }

    /// Schedules an event after a delay.
    pub(crate) fn schedule_after(&mut self, ms: u64, scheduled: ScheduledEvent) {
        self.schedule_at(self.now + ms, scheduled);
    }

    /// Returns an id that is unique in this world.
    pub(crate) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// A random number between these bounds.
    pub(crate) fn random_between(&self, low: u64, high: u64, what: impl std::hash::Hash) -> u64 {
        self.chance.rng_for(what).u64(low..=high.max(low))
    }

    /// Counts a trigger, and schedules the entries of the script that are tied to it.
    pub(crate) fn fire_trigger(&mut self, trigger: Trigger, place: Option<usize>) {
        let count = self.triggers.entry(trigger).or_default();
        *count += 1;
        let at = At::Nth(trigger, *count);
        if self.is_calm() {
            return;
        }
        for index in 0..self.script.entries.len() {
            if self.script.entries[index].at == at {
                self.schedule_at(self.now, ScheduledEvent::Scripted(index, place));
            }
        }
    }

    /// Records that a law is broken. Only the first violation is kept.
    pub(crate) fn record_violation(&mut self, law: &'static str, what: String) {
        let at_ms = self.now;
        self.note(|| format!("BROKEN {law}: {what}"));
        // The timelines show what led to the violation.
        let runs: Vec<_> = self.applied_log.state.runs.values().cloned().collect();
        for run in runs {
            for TimelineEntry { at, event, .. } in &run.timeline {
                self.note(|| format!("  {} {}: {}", run.id, at.index, event.text()));
            }
        }
        self.violation.get_or_insert(Violation { law, what, at_ms });
    }

    pub(crate) fn hit(&mut self, mark: Mark) {
        self.marks.hit(mark);
    }

    /// Adds a line to the trace.
    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:>9.3} {}", self.now as f64 / 1000.0, line()));
        }
    }

    pub(crate) fn take_trace(&mut self) -> Vec<String> {
        self.trace.take().unwrap_or_default()
    }

    pub(crate) fn is_sabotaged(&self, sabotage: Sabotage) -> bool {
        self.sabotage == Some(sabotage)
    }
}
