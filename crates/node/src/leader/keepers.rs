//! Answers the keepers of services, and writes to the log what changes about them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_api::{LeasedSide, LeasedSides};
use baton_engine::clients::{ClientNews, RenewalGap};
use baton_engine::services::lease_name;
use baton_engine::{Command, Stamp, State};
use baton_lease::{
    Doubt, Leader, Lease, Observation, Permit, Ports, Progress, RENEW_INTERVAL_MS, Report, Status, WATCH_MARK,
};
use baton_plan::finding;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use crate::leader::outdated::SideName;
use crate::leader::pace::Pace;
use crate::leader::propose::RETRY_INTERVAL;
use crate::leader::term::LeaderTerm;
use crate::locks::lock;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The leader rests for this many times as long as it took to look at all leases.
const REST_FACTOR: u32 = 10;
/// Without news of a keeper, it rests for this many times as long again.
const IDLE_FACTOR: u32 = 40;
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(300);
const REPORT_TIMEOUT: Duration = Duration::from_millis(2 * RENEW_INTERVAL_MS + 500);
const SIDES_LIFETIME: Duration = Duration::from_millis(500);
/// Each keeper of a region gets the whole list after a change, so a long list is renewed less often.
const LIFETIME_PER_SIDE: Duration = Duration::from_millis(2);
/// A long list costs more than the renewals beside it. The next keeper gets none for this many times as long as a copy took.
const SIDES_REST_FACTOR: u32 = 30;
const QUORUM_TIMEOUT: Duration = Duration::from_secs(2);

/// The promises and reports of one term.
#[derive(Default)]
pub(super) struct Keepers {
    began_ms: u64,
    /// By the name of the lease. Each has its own lock, so that no renewal waits for a look at all of them. The state is read
    /// under that lock, so that no promise can slip in after a revocation was seen.
    leaders: Mutex<BTreeMap<String, Arc<Mutex<Option<Leader>>>>>,
    /// By region. All of its keepers ask for the same list.
    sides: Mutex<BTreeMap<String, SideList>>,
    /// By region and name: when a keeper that cannot watch has last asked.
    outdated: Mutex<BTreeMap<(String, String), Instant>>,
    news: Notify,
}

struct SideList {
    made: Instant,
    rests_until: Instant,
    sides: LeasedSides,
}

impl Keepers {
    pub(super) fn new(state: &State, began_ms: u64) -> Keepers {
        let leaders = state.leases().map(|(name, lease)| {
            (state.lease_name(name), Arc::new(Mutex::new(Some(Leader::continuing(lease, began_ms)))))
        });
        Keepers { began_ms, leaders: Mutex::new(leaders.collect()), ..Keepers::default() }
    }
}

fn with_leader<T>(
    term: &LeaderTerm,
    lease_name: &str,
    act: impl FnOnce(&State, &Lease, &mut Leader, u64) -> T,
) -> Option<T> {
    let leader = Arc::clone(lock(&term.keepers.leaders).entry(lease_name.to_owned()).or_default());
    let mut leader = lock(&leader);
    term.cluster.read(|state| {
        let (lease, now_ms) = (state.named_lease(lease_name)?, term.clock.now().time_ms);
        Some(act(state, lease, leader.get_or_insert_with(|| Leader::continuing(lease, now_ms)), now_ms))
    })
}

fn lease_names(state: &State) -> BTreeSet<String> {
    let trusted = state.leases().filter(|(name, _)| state.trusted_lease(name).is_some());
    trusted.map(|(name, _)| state.lease_name(name)).collect()
}

/// Notes the report of a keeper, before any quorum has been asked. One that may come from a clone must get no answer.
pub(crate) fn hear(term: &LeaderTerm, service: &str, report: Report) -> Option<Doubt> {
    with_leader(term, service, |state, lease, leader, now_ms| {
        if let Some(doubt) = leader.doubt(&report, now_ms) {
            return Some(doubt);
        }
        // Its report would hide the new host's keeper. It still gets the permit that closes the old server.
        if state.is_former_keeper(service, &report.status.keeper) {
            return None;
        }
        if !lease.seen().keepers.iter().flatten().any(|known| *known == report.status) {
            term.keepers.news.notify_one();
        }
        leader.hear(lease, report, now_ms);
        None
    })
    .flatten()
}

/// The permit of a service. The caller has made a linearizable read since the request came.
pub(crate) fn answer(term: &LeaderTerm, service: &str, status: &Status) -> Option<Permit> {
    with_leader(term, service, |_, lease, leader, now_ms| leader.answer(lease, status, now_ms))
        .unwrap_or_else(|| term.cluster.read(|state| state.late_release(service, status, term.clock.now())))
}

/// Notes a keeper whose release cannot watch.
pub(crate) fn note_outdated(term: &LeaderTerm, region: &str, name: String) {
    let mut outdated = lock(&term.keepers.outdated);
    outdated.retain(|_, asked| asked.elapsed() < REPORT_TIMEOUT);
    outdated.insert((region.to_owned(), name), Instant::now());
}

/// The names of those that run in a region.
pub(crate) fn outdated_in(term: &LeaderTerm, region: &str) -> Vec<String> {
    let outdated = lock(&term.keepers.outdated);
    let running =
        outdated.iter().filter(|((own, _), asked)| own == region && asked.elapsed() < REPORT_TIMEOUT);
    running.map(|((_, name), _)| name.clone()).collect()
}

/// The sides in a region that need a keeper. Each keeper there picks those of its own host.
/// `None` if the keeper has them, or must ask again.
pub(crate) fn news_of_sides(term: &LeaderTerm, region: &str, known_digest: u64) -> Option<LeasedSides> {
    let mut lists = lock(&term.keepers.sides);
    lists.retain(|_, list| {
        list.made.elapsed() < SIDES_LIFETIME.max(LIFETIME_PER_SIDE.mul_f64(list.sides.sides.len() as f64))
    });
    let list = lists.entry(region.to_owned()).or_insert_with(|| {
        let made = Instant::now();
        SideList { made, rests_until: made, sides: term.cluster.read(|state| sides_in(state, region)) }
    });
    (list.sides.digest != known_digest && list.rests_until <= Instant::now()).then(|| {
        let mut pace = Pace::default();
        let sides = pace.run(|| list.sides.clone());
        list.rests_until = Instant::now() + pace.rest(SIDES_REST_FACTOR, Duration::ZERO, SIDES_LIFETIME);
        sides
    })
}

fn sides_in(state: &State, region: &str) -> LeasedSides {
    let services = Vec::from_iter(state.leases().filter_map(|(name, _)| state.managed(name, state.stamp)));
    let servers = services
        .iter()
        .flat_map(|service| service.file.servers_in(region).map(move |server| (service, server)));
    let sides = servers.filter_map(|(service, server)| {
        let (host, port) = server.address()?;
        let open =
            service.findings(region).filter(|one| one.name == finding::PORTS).flat_map(|one| &one.objects);
        let further_ports = open.filter_map(|port| port.parse().ok()).collect();
        Some(LeasedSide {
            service: state.lease_name(service.name),
            member: if service.file.has_members() { lease_name(service.file, server) } else { String::new() },
            host: host.to_owned(),
            port: port.into(),
            further_ports,
        })
    });
    let (watched, sides): (Vec<_>, Vec<_>) = sides.partition(|side| side.service.contains(WATCH_MARK));
    LeasedSides {
        digest: BuildHasherDefault::<DefaultHasher>::default().hash_one((&sides, &watched)),
        sides,
        watched,
    }
}

/// Waits until the keepers in these regions report anew, because the record still shows one that has just died.
/// The error is a region whose keeper has stayed silent.
pub(crate) async fn await_reports(
    term: &LeaderTerm,
    service: &str,
    regions: impl Fn(&State) -> Vec<String>,
) -> Result<(), String> {
    let (since_ms, deadline) = (term.clock.now().time_ms, Instant::now() + REPORT_TIMEOUT);
    let lease = term.cluster.read(|state| state.lease_name(service));
    let is_silent = |region: &String| {
        with_leader(term, &lease, |_, _, leader, _| leader.heard_ms(region)).flatten() < Some(since_ms)
    };
    while let Some(silent) = term.cluster.read(&regions).into_iter().find(is_silent) {
        if Instant::now() >= deadline {
            return Err(silent);
        }
        sleep(POLL_INTERVAL / 4).await;
    }
    Ok(())
}

/// Records each change while this coordinator leads.
pub(super) async fn follow(term: &LeaderTerm) {
    tokio::join!(backdate(term), record_changes(term));
}

/// Lets the wait for each lease begin when the last leader had a quorum. The holders keep half a lease to find this one.
async fn backdate(term: &LeaderTerm) {
    let (names, began_ms) = (term.cluster.read(lease_names), term.keepers.began_ms);
    if names.is_empty() {
        return;
    }
    let Some(quorum) = term.cluster.prove_last_quorum(term.number).await else { return };
    let silence_ms = u64::try_from(quorum.elapsed().as_millis()).unwrap_or(0);
    let quorum_ms = term.clock.now().time_ms.saturating_sub(silence_ms);
    for name in &names {
        with_leader(term, name, |_, lease, leader, _| {
            let timer_ms = lease.timer_ms().unwrap_or(0);
            leader.backdate(began_ms, quorum_ms.max(began_ms.saturating_sub(timer_ms / 2)));
        });
    }
}

/// A confirmation does not wait for the entry before it, because the quorum may be far away.
async fn record_changes(term: &LeaderTerm) {
    let (mut pace, mut pending, mut proposals) =
        (Pace::default(), Pending::default(), FuturesUnordered::new());
    loop {
        let commands = pace.run(|| changes(term, &pending));
        commands.iter().for_each(|command| pending.insert(command));
        proposals.extend(commands.into_iter().map(|command| propose(term, command)));
        let mut pause = pin!(async {
            sleep(pace.rest(REST_FACTOR, Duration::ZERO, MAX_POLL_INTERVAL)).await;
            let idle = pace.rest(IDLE_FACTOR, POLL_INTERVAL, MAX_POLL_INTERVAL);
            let _ = timeout(idle, term.keepers.news.notified()).await;
        });
        loop {
            tokio::select! {
                () = &mut pause => break,
                Some(command) = proposals.next() => pending.remove(&command),
            }
        }
    }
}

/// What is on its way to the quorum, by service.
#[derive(Default)]
struct Pending {
    observations: BTreeMap<String, Box<Observation>>,
    missed_renewals: BTreeSet<String>,
}

impl Pending {
    fn insert(&mut self, command: &Command) {
        match command {
            Command::ObserveLease { service, seen, .. } => {
                _ = self.observations.insert(service.clone(), seen.clone())
            }
            Command::RecordClients { service, .. } | Command::Steer { service, .. } => {
                _ = self.missed_renewals.insert(service.clone())
            }
            _ => {}
        }
    }

    fn remove(&mut self, command: &Command) {
        match command {
            Command::ObserveLease { service, seen, .. } if self.observations.get(service) == Some(seen) => {
                self.observations.remove(service);
            }
            Command::RecordClients { service, .. } | Command::Steer { service, .. } => {
                _ = self.missed_renewals.remove(service)
            }
            _ => {}
        }
    }

    /// The engine ignores an observation of another permit, and one that has only a new number says nothing.
    fn is_news(&self, name: &str, lease: &Lease, seen: &Observation) -> bool {
        let pending = self.observations.get(name).filter(|own| own.number == seen.number);
        let mut known = pending.map_or(lease.seen(), |own| own).clone();
        known.number = seen.number;
        *seen != known
    }
}

/// Returns the command when it may be proposed again.
async fn propose(term: &LeaderTerm, command: Command) -> Command {
    let outdated = match &command {
        Command::ObserveLease { service, seen, .. } => {
            term.cluster.read(|state| outdated_sides(state, service, seen))
        }
        _ => None,
    };
    if term.propose_and_ask(command.clone(), outdated.unwrap_or_default()).await.is_err() {
        sleep(RETRY_INTERVAL).await;
    }
    command
}

/// All sides of a managed service, if this observation completes a fence, or shows that the primary is gone.
fn outdated_sides(state: &State, name: &str, seen: &Observation) -> Option<Vec<SideName>> {
    let lease = state.managed(name, state.stamp)?.lease?;
    let (holder, mut next) = (lease.permit()?.holder, lease.clone());
    next.observe(seen.clone(), 0, state.stamp.time_ms);
    let signs = |lease: &Lease| [lease.ending(holder) == Progress::Done, lease.health(holder) == Ports::Down];
    let is_news = signs(&next).into_iter().zip(signs(lease)).any(|(then, now)| then && !now);
    is_news
        .then(|| lease.sides().iter().map(|side| (name.to_owned(), lease.region(side).to_owned())).collect())
}

fn changes(term: &LeaderTerm, pending: &Pending) -> Vec<Command> {
    // Without a quorum it answers no keeper, so their silence would mean nothing.
    let is_followed = term.cluster.is_followed(QUORUM_TIMEOUT);
    let names = if is_followed { term.cluster.read(lease_names) } else { BTreeSet::new() };
    lock(&term.keepers.leaders).retain(|name, _| names.contains(name));
    let changes = names.iter().filter_map(|lease_name| {
        with_leader(term, lease_name, |state, lease, leader, _| {
            let (name, now) = (state.leased_service(lease_name)?, term.clock.now());
            let (seen, closed_for_ms) = observe(state, name, lease, leader, now);
            let observation = pending.is_news(name, lease, &seen).then(|| Command::ObserveLease {
                service: name.to_owned(),
                seen: Box::new(seen),
                closed_for_ms,
            });
            let missed =
                (!pending.missed_renewals.contains(name)).then(|| missed_renewals(state, name, leader, now));
            Some(observation.into_iter().chain(missed.flatten()))
        })?
    });
    changes.flatten().collect()
}

fn observe(state: &State, name: &str, lease: &Lease, leader: &mut Leader, now: Stamp) -> (Observation, u64) {
    leader.forget(|keeper, heard_ms| {
        // A request may have passed its check just before the revocation.
        state.access.revoked.contains_key(keeper)
            && !state.access.is_valid(
                keeper,
                now.wall_ms.saturating_sub_unsigned(now.time_ms.saturating_sub(heard_ms)) / 1000 - 1,
            )
    });
    let can_take_over = |side: usize| {
        let region = lease.region(side);
        baton_pilot::can_take_over(state, name, region, now)
            .unwrap_or_else(|| state.can_take_over(name, region, now.wall_ms))
    };
    let (mut seen, closed_for_ms) = leader.observe(lease, can_take_over, now.time_ms);
    // The log would drop them, and the observation would then be new forever.
    seen.keepers.iter_mut().flatten().for_each(|status| status.drop_newer_facts(state.rules()));
    (seen, closed_for_ms)
}

fn missed_renewals(state: &State, name: &str, leader: &Leader, now: Stamp) -> Option<Command> {
    let record = state.service(name).filter(|_| state.rules().watches_clients())?.1;
    if let Some(order) =
        leader.lapses(now.time_ms).find_map(|lapse| baton_pilot::lapse_order(state, name, lapse, now))
    {
        let (service, generation) = (name.to_owned(), record.generation);
        return Some(Command::Steer { service, generation, orders: vec![order], salt: String::new() });
    }
    let clients = record.clients();
    let mut gaps = leader.gaps(now.time_ms).filter(|_| state.rules().records_renewal_gaps()).map(|gap| {
        RenewalGap { lasted_ms: gap.lasted_ms, ended_wall_ms: now.earlier_by(gap.ago_ms).wall_ms }
    });
    let lapse = leader.lapses(now.time_ms).find_map(|lapse| baton_pilot::lapse_news(state, name, lapse, now));
    let news =
        lapse.or_else(|| gaps.find(|gap| clients.renewal_gaps.lacks(*gap)).map(ClientNews::RenewalGap))?;
    Some(Command::RecordClients { service: name.to_owned(), revision: clients.revision, news })
}
