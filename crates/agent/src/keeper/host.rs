//! Looks at the host, apart from the renewals, because its disk and its processes can keep a reader waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Once, Weak};
use std::thread;
use std::time::Duration;

use anyhow::Context;
use baton_lease::region_of;

use super::lapses::Lapses;
use super::listeners::{covers, judge_coverage};
use super::processes::{self, Standby};
use super::replica::{self, ServerState};
use super::side::Side;
use super::{RENEW_INTERVAL, Shared, log_failure};
use crate::os::connections::{self, Connection};

const SERVER_INTERVAL: Duration = Duration::from_secs(1);
const DISK_INTERVAL: Duration = Duration::from_secs(5);

/// Starts threads that end with the keeper.
pub(super) fn watch(shared: &Arc<Shared>) {
    let mut senders = Senders::default();
    repeat(shared, SERVER_INTERVAL, move |shared| {
        if let Err(error) = check_servers(shared, &mut senders) {
            tracing::error!("{error:#}");
        }
    });
    repeat(shared, DISK_INTERVAL, check_disk);
    let mut saved = BTreeMap::new();
    repeat(shared, RENEW_INTERVAL, move |shared| save_lapses(shared, &mut saved));
}

fn repeat(shared: &Arc<Shared>, interval: Duration, mut check: impl FnMut(&Shared) + Send + 'static) {
    let shared: Weak<Shared> = Arc::downgrade(shared);
    thread::spawn(move || {
        while shared.upgrade().map(|shared| check(&shared)).is_some() {
            thread::sleep(interval);
        }
    });
}

fn check_disk(shared: &Shared) {
    let files = Vec::from_iter(
        shared.sides().iter().filter_map(|(service, side)| Some((service.clone(), side.files()?))),
    );
    for (service, files) in files {
        if let Err(error) = files.reserve()
            && let Some(side) = shared.sides().get_mut(&service)
        {
            side.note_write_error(&error);
        }
    }
}

fn save_lapses(shared: &Shared, saved: &mut BTreeMap<String, Lapses>) {
    let earlier = std::mem::take(saved);
    let all = Vec::from_iter(
        shared
            .sides()
            .iter()
            .filter_map(|(service, side)| Some((service.clone(), side.files()?, side.lapses.clone()))),
    );
    for (service, files, lapses) in all {
        if earlier.get(&service) != Some(&lapses) {
            files.write_lapses(lapses.clone());
        }
        saved.insert(service, lapses);
    }
}

fn check_servers(shared: &Shared, senders: &mut Senders) -> anyhow::Result<()> {
    let processes = processes::list().context("cannot list the processes")?;
    let protected = BTreeSet::from_iter(shared.sides().values().flat_map(Side::protected).copied());
    let watched: BTreeMap<String, BTreeSet<SocketAddr>> =
        shared.sides().iter().map(|(service, side)| (service.clone(), side.watched())).collect();
    let listeners =
        connections::list_listeners().context("cannot list the listeners; load the module tcp_diag")?;
    for (service, ports) in watched {
        let coverage = judge_coverage(&ports, &protected, &listeners, &processes);
        if shared.sides().get_mut(&service).is_some_and(|side| side.note_coverage(coverage)) {
            shared.news.notify_one();
        }
    }

    let replicas = Vec::from_iter(shared.sides().iter().map(|(service, side)| {
        (service.clone(), region_of(&side.keeper.id().region).to_owned(), side.replica_port())
    }));
    for (service, region, port) in replicas {
        let state = port.map_or(ServerState::Idle, |port| {
            replica::check_server((&service, &region), port, &listeners, &processes)
        });
        if let Some(side) = shared.sides().get_mut(&service) {
            log_failure(&service, side.note_server_state(state));
        }
    }

    let standbys = Vec::from_iter(
        processes.iter().filter_map(|process| process.standby().filter(|_| process.shares_network())),
    );
    let is_any_closed = shared.sides().values().any(|side| side.is_enforced() && !side.is_open());
    let mut connections = Vec::new();
    if is_any_closed || standbys != senders.found {
        connections = connections::list().context("cannot list the connections; load the module tcp_diag")?;
        *senders = Senders::find(&standbys, &connections);
    }
    let mut waiting = Vec::new();
    for (service, side) in shared.sides().iter_mut().filter(|(_, side)| side.is_enforced()) {
        let is_own =
            |side: &Side, one: &Connection| side.protected().iter().any(|port| covers(port, &one.local));
        let kept = senders.connections.iter().filter(|one| side.has_newest_log() && is_own(side, one));
        let kept = Vec::from_iter(kept.cloned());
        log_failure(service, side.set_senders(&kept));
        if !side.is_open() {
            waiting
                .extend(connections.iter().filter(|one| is_own(side, one) && !kept.contains(one)).cloned());
        }
    }
    if !waiting.is_empty()
        && let Err(error) = connections::reset(&waiting)
    {
        static WARNING: Once = Once::new();
        WARNING.call_once(
            || tracing::warn!(%error, "cannot reset idle clients; they are reset with their next packet"),
        );
    }
    Ok(())
}

/// The connections by which servers on this host send their logs.
#[derive(Default)]
struct Senders {
    /// A standby whose connection was not found is missing here, so the next check searches again.
    found: Vec<Standby>,
    connections: Vec<Connection>,
}

impl Senders {
    fn find(standbys: &[Standby], all: &[Connection]) -> Senders {
        let find = |standby: &Standby| {
            let fits = |one: &&Connection| {
                one.remote.port() == standby.port && standby.host.is_none_or(|host| host == one.remote.ip())
            };
            // A client of another server may use the same port.
            let [one] = Vec::from_iter(all.iter().filter(fits))[..] else { return None };
            (one.user == standby.user).then(|| (*standby, one.clone()))
        };
        let (found, connections) = standbys.iter().filter_map(find).unzip();
        Senders { found, connections }
    }
}
