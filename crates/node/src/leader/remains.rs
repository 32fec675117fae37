//! What `release` has left on the servers of a deleted service. The record of the service ends with it, so only the leader has this.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;

use baton_plan::managed::REMAINS;

use crate::locks::lock;

const MAX_SIDES: usize = 100;
const MAX_LINES: usize = 30;
const MAX_LINE_CHARS: usize = 500;

/// The newest come last.
#[derive(Default)]
pub(crate) struct Remains(Mutex<VecDeque<OfSide>>);

struct OfSide {
    service: String,
    region: String,
    lines: Vec<String>,
}

impl Remains {
    /// Takes the outputs of `release`. The log has them too, because nobody may be waiting for the deletion.
    pub(super) fn note(&self, service: &str, region: &str, outputs: &BTreeMap<String, String>) {
        let lines =
            outputs.get(REMAINS).into_iter().flat_map(|text| text.lines()).filter(|line| !line.is_empty());
        let lines = Vec::from_iter(
            lines.take(MAX_LINES).map(|line| String::from_iter(line.chars().take(MAX_LINE_CHARS))),
        );
        tracing::info!(service, region, remains = ?lines, "released a server");
        let mut all = lock(&self.0);
        all.retain(|one| one.service != service || one.region != region);
        all.push_back(OfSide { service: service.to_owned(), region: region.to_owned(), lines });
        if all.len() > MAX_SIDES {
            all.pop_front();
        }
    }

    /// The sentences about a service.
    pub(crate) fn of(&self, service: &str) -> Vec<String> {
        let all = lock(&self.0);
        let own = all.iter().filter(|one| one.service == service);
        own.flat_map(|one| one.lines.iter().map(|line| format!("in {}, {line}", one.region))).collect()
    }
}
