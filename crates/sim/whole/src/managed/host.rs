//! The host of a side, with a real agent. A verb takes no time, and each start of the host is a boot.

use std::future::pending;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use baton_agent::attempt::{Action, Assignment, Call, Key, Outcome, Report};
use baton_agent::journal::{Fact, Facts};
use baton_agent::ledger::{AttemptFiles, Event};
use baton_agent::{Notifier, Platform, Recovered};
use turmoil::Sim;

use super::database::{REGIONS, SharedDatabase};
use super::keeper;
use crate::agent;
use crate::wire::SimulatedNetwork;

const SLOTS: u32 = 4;

struct Host {
    database: SharedDatabase,
    side: usize,
    journal: Arc<Mutex<Facts>>,
    notifier: Notifier,
}

pub(super) fn start(sim: &mut Sim<'_>, database: &SharedDatabase, side: usize) {
    let (database, journal, permit) =
        (database.clone(), Arc::<Mutex<Facts>>::default(), keeper::Journal::default());
    sim.host(agent::name(side), move || {
        let (database, journal) = (database.clone(), Arc::clone(&journal));
        let recovered = Recovered {
            incarnation: "1".into(),
            facts: journal.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            place: agent::name(side),
            boot: database.lock().now_ms.to_string(),
        };
        let keeper = keeper::run(database.clone(), side, permit.clone());
        let config = agent::config(agent::name(side), REGIONS[side].into(), SLOTS, REGIONS.len());
        let host = move |notifier| Arc::new(Host { database, side, journal, notifier }) as Arc<dyn Platform>;
        async move {
            let agent = baton_agent::run_on(config, recovered, host, Arc::new(SimulatedNetwork), pending());
            futures::future::try_join(agent, keeper).await?;
            Ok(())
        }
    });
}

impl Host {
    fn perform(&self, assignment: Assignment) -> Report {
        let verb = match &assignment.action {
            Action::Command(argv) | Action::Call(Call::Process { argv, .. }) => argv.last(),
            _ => None,
        };
        let (outcome, code, outputs) =
            match verb.and_then(|verb| self.database.lock().perform(self.side, verb)) {
                Some(outputs) => (Outcome::Succeeded, 0, outputs),
                None => (Outcome::Failed, 1, Default::default()),
            };
        Report { exit_code: Some(code), outputs, ..Report::bare(assignment.key, outcome, "") }
    }
}

impl Platform for Host {
    fn boottime_ns(&self) -> u64 {
        self.database.lock().now_ms * 1_000_000
    }

    fn keep_lease(&self, _until_ns: u64) -> io::Result<()> {
        Ok(())
    }

    fn journal(&self, token: u64, facts: Vec<Fact>) {
        self.journal_lazily(facts);
        self.notifier.notify(Event::Durable(token));
    }

    fn journal_lazily(&self, facts: Vec<Fact>) {
        let mut journal = self.journal.lock().unwrap_or_else(PoisonError::into_inner);
        facts.into_iter().for_each(|fact| journal.absorb(fact));
    }

    /// An attempt from before the boot may have acted.
    fn inspect(&self, _token: u64) -> io::Result<AttemptFiles> {
        Ok(AttemptFiles { locked: false, executing: true, exit: None })
    }

    fn start(&self, assignment: Assignment) {
        let token = assignment.key.token;
        let seen = AttemptFiles { locked: false, executing: true, exit: Some(self.perform(assignment)) };
        self.notifier.notify(Event::Inspected { token, seen });
    }

    fn adopt(&self, _token: u64) {}

    fn end(&self, _token: u64, _reason: &str) {}

    fn prevent_start(&self, key: Key) {
        self.notifier.notify(Event::Ended(Report::bare(key, Outcome::NotStarted, "it was prevented")));
    }

    fn end_orphans(&self, key: Key) {
        self.notifier.notify(Event::Ended(Report::bare(key, Outcome::Unknown, "its host has booted")));
    }

    fn forget(&self, _token: u64) {}

    fn query(&self, query: Assignment, answer: Box<dyn FnOnce(Report) + Send>) {
        answer(self.perform(query));
    }
}
