//! A real agent as a host of the simulated network, on a simulated machine.

use std::future::{Future, pending};
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};

use baton_agent::attempt::{Assignment, Key};
use baton_agent::journal::Fact;
use baton_agent::ledger::{AttemptFiles, Decision, Event};
use baton_agent::{Config, Notifier, Platform};
use turmoil::Sim;

use crate::coordinator;
use crate::play::SharedWorld;
use crate::wire::SimulatedNetwork;

/// The host name of the agent in a place.
pub(crate) fn name(place: usize) -> String {
    format!("a{place}")
}

/// What the simulation needs to reach an agent's process.
#[derive(Clone, Default)]
pub(crate) struct Handle {
    notifier: Arc<Mutex<Option<Notifier>>>,
    gate: Gate,
}

impl Handle {
    /// Tells the agent about an event on its machine.
    pub(crate) fn notify(&self, event: Event) {
        if let Some(notifier) = &*self.notifier.lock().unwrap_or_else(PoisonError::into_inner) {
            notifier.notify(event);
        }
    }

    /// Freezes the process, or lets it continue.
    pub(crate) fn freeze(&self, frozen: bool) {
        self.gate.set(frozen);
    }
}

pub(crate) fn config(name: String, region: String, slots: u32, members: usize) -> Config {
    Config {
        name,
        region,
        servers: (0..members).map(coordinator::address).collect(),
        data_dir: PathBuf::new(),
        slots,
        labels: Default::default(),
        secrets: Vec::new(),
        faults: Vec::new(),
        supervisor: Vec::new(),
        agent_check: None,
        sentinel: None,
        observe: None,
        certs: None,
    }
}

/// Adds the host and starts the agent's process.
pub(crate) fn start(sim: &mut Sim<'_>, world: &SharedWorld, members: usize, place: usize) -> Handle {
    let handle = Handle::default();
    let (world, of_host) = (world.clone(), handle.clone());
    sim.host(name(place), move || {
        let (world, Handle { notifier, gate }) = (world.clone(), of_host.clone());
        let (agent, region, slots) = world.lock().agent(place);
        let config = config(agent, region, slots, members);
        let memory = world.lock().recover_journal(place);
        let machine = move |own: Notifier| {
            *notifier.lock().unwrap_or_else(PoisonError::into_inner) = Some(own);
            Arc::new(SimulatedMachine { world, place }) as Arc<dyn Platform>
        };
        let agent = baton_agent::run_on(config, memory, machine, Arc::new(SimulatedNetwork), pending());
        FreezableAgent { gate, agent: Box::pin(async move { Ok(agent.await?) }) }
    });
    handle
}

/// Whether the process is frozen, and the waker of its future.
#[derive(Clone, Default)]
struct Gate(Arc<Mutex<(bool, Option<Waker>)>>);

impl Gate {
    fn set(&self, frozen: bool) {
        let mut gate = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        gate.0 = frozen;
        if !frozen && let Some(waker) = gate.1.take() {
            waker.wake();
        }
    }

    fn is_closed(&self, context: &Context<'_>) -> bool {
        let mut gate = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if gate.0 {
            gate.1 = Some(context.waker().clone());
        }
        gate.0
    }
}

/// An agent that makes progress only while it is not frozen.
struct FreezableAgent {
    gate: Gate,
    agent: Pin<Box<dyn Future<Output = turmoil::Result>>>,
}

impl Future for FreezableAgent {
    type Output = turmoil::Result;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<turmoil::Result> {
        match self.gate.is_closed(context) {
            true => Poll::Pending,
            false => self.agent.as_mut().poll(context),
        }
    }
}

/// The simulated machine of an agent.
struct SimulatedMachine {
    world: SharedWorld,
    place: usize,
}

impl SimulatedMachine {
    fn perform(&self, decision: Decision) {
        self.world.lock().perform(self.place, decision);
    }

    /// A key with only the token, because nothing else is needed here.
    fn key(token: u64) -> Key {
        Key { run: String::new(), step: String::new(), attempt: 0, token }
    }
}

impl Platform for SimulatedMachine {
    fn boottime_ns(&self) -> u64 {
        self.world.lock().boottime_ns(self.place)
    }

    fn keep_lease(&self, until_ns: u64) -> io::Result<()> {
        self.world.lock().keep_lease(self.place, until_ns);
        Ok(())
    }

    fn journal(&self, token: u64, facts: Vec<Fact>) {
        self.perform(Decision::Journal { token, facts });
    }

    fn journal_lazily(&self, facts: Vec<Fact>) {
        self.world.lock().journal_lazily(self.place, facts);
    }

    fn inspect(&self, token: u64) -> io::Result<AttemptFiles> {
        Ok(self.world.lock().inspect_attempt(self.place, token))
    }

    fn start(&self, assignment: Assignment) {
        self.perform(Decision::Start(assignment));
    }

    fn adopt(&self, token: u64) {
        self.perform(Decision::Adopt(Self::key(token)));
    }

    fn end(&self, token: u64, reason: &str) {
        self.perform(Decision::End { token, reason: reason.to_owned() });
    }

    fn prevent_start(&self, key: Key) {
        self.perform(Decision::PreventStart(key));
    }

    fn end_orphans(&self, key: Key) {
        self.perform(Decision::EndOrphans(key));
    }

    fn forget(&self, token: u64) {
        self.world.lock().forget(self.place, token);
    }
}
