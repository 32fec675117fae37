//! Two servers, clients that write to each one that lets them, and the laws.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use baton_engine::State;
use baton_engine::managed::{Health, Role};

pub(super) const SERVICE: &str = "shop";
/// The first two have a side.
pub(super) const REGIONS: [&str; 3] = ["east", "west", "north"];
const WRITE_INTERVAL_MS: u64 = 100;

#[derive(Clone, Default)]
pub(super) struct Server {
    pub(super) runs: bool,
    /// Its keeper lets clients in until this time.
    pub(super) open_until_ms: u64,
    is_primary: bool,
    lineage: u64,
    /// The time of each write.
    log: Vec<u64>,
}

#[derive(Default)]
pub(super) struct Database {
    pub(super) now_ms: u64,
    pub(super) servers: [Server; 2],
    /// The side that only its own clients reach.
    pub(super) cut: Option<usize>,
    /// The side that has taken the last write.
    pub(super) writer: usize,
    /// The time of writes that the last promotion has lost.
    lost_ms: u64,
    has_promoted_twice: bool,
    /// The newest entry that a coordinator has applied. The fields below come from the state after it.
    index: u64,
    pub(super) leader: usize,
    pub(super) is_promoting: bool,
    health: Health,
    announced_ms: u64,
}

#[derive(Clone)]
pub(super) struct SharedDatabase(Arc<Mutex<Database>>);

impl SharedDatabase {
    pub(super) fn new() -> SharedDatabase {
        let servers = [true, false].map(|is_primary| Server { runs: true, is_primary, ..Server::default() });
        SharedDatabase(Arc::new(Mutex::new(Database { servers, ..Database::default() })))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Database> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Database {
    pub(super) fn note_state(&mut self, index: u64, state: &State) {
        let Some(service) = state.managed(SERVICE, state.stamp).filter(|_| index > self.index) else {
            return;
        };
        (self.index, self.leader) = (index, state.leader.node as usize - 1);
        (self.health, self.is_promoting) = (service.record.health, service.record.is_promoting());
        let last_run = service.record.ended.back().and_then(|ended| state.runs.get(&ended.run));
        if let Some(promotion) = last_run.and_then(|run| run.promotions.last()) {
            self.announced_ms = promotion.loss_ms.unwrap_or(0);
        }
    }

    fn role(&self, side: usize) -> Role {
        match self.servers[side] {
            Server { runs: false, .. } => Role::Stopped,
            Server { is_primary: true, .. } => Role::Primary,
            _ => Role::Standby,
        }
    }

    pub(super) fn is_open(&self, side: usize) -> bool {
        self.now_ms < self.servers[side].open_until_ms
    }

    fn takes_writes(&self, side: usize) -> bool {
        self.role(side) == Role::Primary && self.is_open(side)
    }

    fn reaches_primary(&self, side: usize) -> bool {
        self.cut.is_none() && self.takes_writes(1 - side)
    }

    fn follows(&self, side: usize) -> bool {
        self.role(side) == Role::Standby && self.reaches_primary(side)
    }

    pub(super) fn serves_all_clients(&self) -> bool {
        self.takes_writes(self.writer) && self.cut != Some(self.writer)
    }

    pub(super) fn is_whole(&self) -> bool {
        self.follows(1 - self.writer) && self.health == Health::Serving
    }

    /// Lets clients write. The copy stays one write behind.
    pub(super) fn advance(&mut self, now_ms: u64) -> Result<(), String> {
        self.now_ms = now_ms;
        if self.takes_writes(0) && self.takes_writes(1) {
            return Err(format!("both sides take writes at {now_ms} ms"));
        }
        if self.has_promoted_twice {
            return Err(format!("a primary was promoted again at {now_ms} ms"));
        }
        if let Some(side) = (0..2).find(|side| self.takes_writes(*side))
            && now_ms.is_multiple_of(WRITE_INTERVAL_MS)
        {
            if self.follows(1 - side) {
                self.servers[1 - side].log = self.servers[side].log.clone();
            }
            self.writer = side;
            self.servers[side].log.push(now_ms);
        }
        Ok(())
    }

    pub(super) fn check_loss(&self) -> Result<(), String> {
        if self.lost_ms > self.announced_ms {
            return Err(format!(
                "{} ms of writes are lost, and {} were announced",
                self.lost_ms, self.announced_ms
            ));
        }
        Ok(())
    }

    /// Carries out a verb, and returns its outputs. `None` if it fails.
    pub(super) fn perform(&mut self, side: usize, verb: &str) -> Option<BTreeMap<String, String>> {
        let (reaches_primary, other) = (self.reaches_primary(side), self.servers[1 - side].clone());
        let server = &mut self.servers[side];
        match verb {
            "status" => return Some(self.status(side)),
            "start" => server.runs = true,
            "stop" => server.runs = false,
            "promote" if server.runs => {
                self.has_promoted_twice |= server.is_primary;
                (server.is_primary, server.lineage) = (true, self.now_ms);
                let lost = other.log.get(server.log.len()).zip(other.log.last());
                self.lost_ms = lost.map_or(0, |(first, last)| last - first + 1);
            }
            "follow" if reaches_primary => {
                *server = Server { is_primary: false, open_until_ms: server.open_until_ms, ..other };
            }
            _ => return None,
        }
        Some(BTreeMap::new())
    }

    fn status(&self, side: usize) -> BTreeMap<String, String> {
        BTreeMap::from([
            ("role".into(), self.role(side).word().into()),
            ("position".into(), self.servers[side].log.len().to_string()),
            ("lineage".into(), self.servers[side].lineage.to_string()),
            ("follows".into(), self.follows(side).to_string()),
        ])
    }
}
