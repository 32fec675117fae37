//! Asks a side for its `status` while the entry that outdates its last answer is still on its way to the quorum.
//! An answer counts if it was asked for after the time of that entry, so the two round trips can overlap.

use std::collections::BTreeMap;
use std::sync::Mutex;

use baton_engine::services::ManagedService;
use baton_engine::{Command, Stamp};
use tokio::sync::{Notify, oneshot};

use crate::leader::propose::Proposed;
use crate::leader::term::LeaderTerm;
use crate::locks::lock;

/// A service, and the region of one of its sides.
pub(crate) type SideName = (String, String);

#[derive(Default)]
pub(super) struct Outdated {
    /// By service and region.
    sides: Mutex<BTreeMap<String, BTreeMap<String, Entry>>>,
    pub(super) news: Notify,
}

#[derive(Default)]
struct Entry {
    time_ms: u64,
    needs_question: bool,
}

impl LeaderTerm {
    /// Proposes a command, and meanwhile asks these sides.
    pub(crate) async fn propose_and_ask(&self, command: Command, sides: Vec<SideName>) -> Proposed {
        let (stamped, stamp) = oneshot::channel();
        let note = async {
            let Ok(Stamp { time_ms, .. }) = stamp.await else { return };
            for (service, region) in sides {
                let entry = Entry { time_ms, needs_question: true };
                lock(&self.outdated.sides).entry(service).or_default().insert(region, entry);
                self.outdated.news.notify_one();
            }
        };
        tokio::join!(self.proposer.propose_stamped(command, stamped), note).0
    }
}

impl Outdated {
    /// The sides that are `due` or newly outdated, each with the time of the last entry that has outdated it.
    pub(super) fn take_due<'a>(&self, service: &ManagedService<'a>, due: &[&str]) -> Vec<(&'a str, u64)> {
        let mut all = lock(&self.sides);
        // An earlier `status` would undo a `release`, so a service that is being deleted gets one question at a time.
        if !service.due_releases().is_empty() {
            all.remove(service.name);
        }
        let (mut own, mut none) = (all.get_mut(service.name), Entry::default());
        let sides = service.record.sides.keys().filter_map(|region| {
            let entry = own.as_mut().and_then(|own| own.get_mut(region)).unwrap_or(&mut none);
            let is_new = service.now.time_ms > entry.time_ms && std::mem::take(&mut entry.needs_question);
            (is_new || due.contains(&region.as_str())).then_some((region.as_str(), entry.time_ms))
        });
        sides.collect()
    }
}
