//! Answers the keepers of services, and writes to the log what changes about them.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Mutex;
use std::time::Duration;

use baton_api::{LeasedSide, LeasedSides};
use baton_engine::{Command, Stamp, State};
use baton_lease::{Leader, Permit, RENEW_INTERVAL_MS, Report, Status};
use baton_plan::finding;
use futures::future::join_all;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use crate::clock::wall_ms;
use crate::leader::pace::Pace;
use crate::leader::propose::RETRY_INTERVAL;
use crate::leader::term::LeaderTerm;
use crate::locks::lock_in_place;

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
const QUORUM_TIMEOUT: Duration = Duration::from_secs(2);

/// The promises and reports of one term.
#[derive(Default)]
pub(super) struct Keepers {
    /// By service. The state is read under this lock, so that no promise can slip in after a revocation was seen.
    leaders: Mutex<BTreeMap<String, Leader>>,
    /// By region. All of its keepers ask for the same list.
    sides: Mutex<BTreeMap<String, (Instant, LeasedSides)>>,
    news: Notify,
}

/// The permit of a service. The caller has made a linearizable read since the request came.
pub(crate) fn answer(term: &LeaderTerm, service: &str, report: Report) -> Option<Permit> {
    let mut leaders = lock_in_place(&term.keepers.leaders);
    term.cluster.read(|state| {
        let (lease, now_ms) = (state.trusted_lease(service)?, term.clock.now().time_ms);
        // Its report would hide the new host's keeper. It still needs the permit that closes the old server.
        if state.is_former_keeper(service, &report.status.keeper) {
            return lease.permit().cloned();
        }
        if !lease.seen().keepers.iter().flatten().any(|known| *known == report.status) {
            term.keepers.news.notify_one();
        }
        leaders
            .entry(service.to_owned())
            .or_insert_with(|| Leader::continuing(lease, now_ms))
            .answer(lease, report, now_ms)
    })
}

/// The sides in a region that need a keeper. Each keeper there picks those of its own host.
/// `None` if the keeper has them.
pub(crate) fn news_of_sides(term: &LeaderTerm, region: &str, known_digest: u64) -> Option<LeasedSides> {
    let mut lists = lock_in_place(&term.keepers.sides);
    lists.retain(|_, (made, list)| {
        made.elapsed() < SIDES_LIFETIME.max(LIFETIME_PER_SIDE.mul_f64(list.sides.len() as f64))
    });
    let make = || (Instant::now(), term.cluster.read(|state| sides_in(state, region)));
    let (_, sides) = lists.entry(region.to_owned()).or_insert_with(make);
    (sides.digest != known_digest).then(|| sides.clone())
}

fn sides_in(state: &State, region: &str) -> LeasedSides {
    let sides = state.leases().filter_map(|(name, _)| {
        let service = state.managed(name, state.stamp)?;
        let (host, port) = service.file.side(region)?.address()?;
        let open =
            service.findings(region).filter(|one| one.name == finding::PORTS).flat_map(|one| &one.objects);
        let further_ports = open.filter_map(|port| port.parse().ok()).collect();
        Some(LeasedSide { service: name.to_owned(), host: host.to_owned(), port: port.into(), further_ports })
    });
    let sides = Vec::from_iter(sides);
    LeasedSides { digest: BuildHasherDefault::<DefaultHasher>::default().hash_one(&sides), sides }
}

/// Waits until the keepers in these regions report anew, because the record still shows one that has just died.
/// The error is a region whose keeper has stayed silent.
pub(crate) async fn await_reports(
    term: &LeaderTerm,
    service: &str,
    regions: impl Fn(&State) -> Vec<String>,
) -> Result<(), String> {
    let (since_ms, deadline) = (term.clock.now().time_ms, Instant::now() + REPORT_TIMEOUT);
    let is_silent = |region: &String| {
        lock_in_place(&term.keepers.leaders).get(service).and_then(|leader| leader.heard_ms(region))
            < Some(since_ms)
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
    let mut pace = Pace::default();
    loop {
        let proposals =
            join_all(pace.run(|| changes(term)).into_iter().map(|command| term.proposer.propose(command)));
        let (results, ()) =
            tokio::join!(proposals, sleep(pace.rest(REST_FACTOR, Duration::ZERO, MAX_POLL_INTERVAL)));
        if results.iter().any(Result::is_err) {
            sleep(RETRY_INTERVAL).await;
        }
        let _ =
            timeout(pace.rest(IDLE_FACTOR, POLL_INTERVAL, MAX_POLL_INTERVAL), term.keepers.news.notified())
                .await;
    }
}

fn changes(term: &LeaderTerm) -> Vec<Command> {
    let mut leaders = lock_in_place(&term.keepers.leaders);
    // Without a quorum it answers no keeper, so their silence would mean nothing.
    if !term.cluster.is_followed(QUORUM_TIMEOUT) {
        leaders.clear();
        return Vec::new();
    }
    term.cluster.read(|state| {
        leaders.retain(|name, _| state.trusted_lease(name).is_some());
        let changes = state.leases().filter_map(|(name, _)| {
            let (lease, now_ms) = (state.trusted_lease(name)?, term.clock.now().time_ms);
            let leader = leaders.entry(name.to_owned()).or_insert_with(|| Leader::continuing(lease, now_ms));
            leader.forget(|keeper, heard_ms| {
                // A request may have passed its check just before the revocation.
                state.access.revoked.contains_key(keeper)
                    && !state.access.is_valid(
                        keeper,
                        wall_ms().saturating_sub_unsigned(now_ms.saturating_sub(heard_ms)) / 1000 - 1,
                    )
            });
            let can_take_over = |side: usize| {
                let region = &lease.regions()[side];
                baton_pilot::can_take_over(state, name, region, term.clock.now())
                    .unwrap_or_else(|| state.can_take_over(name, region, wall_ms()))
            };
            let (mut seen, closed_for_ms) = leader.observe(lease, can_take_over, now_ms);
            // The log would drop them, and the observation would then be new forever.
            if !state.rules().heeds_keeper_problems() {
                seen.keepers.iter_mut().flatten().for_each(Status::drop_problems);
            }
            (seen != *lease.seen()).then(|| Command::ObserveLease {
                service: name.to_owned(),
                seen: Box::new(seen),
                closed_for_ms,
            })
        });
        let changes = Vec::from_iter(changes);
        let lapses = leaders.iter().filter_map(|(name, leader)| lapse(state, name, leader, term.clock.now()));
        changes.into_iter().chain(lapses).collect()
    })
}

fn lapse(state: &State, name: &str, leader: &Leader, now: Stamp) -> Option<Command> {
    let news =
        leader.lapses(now.time_ms).find_map(|lapse| baton_pilot::lapse_news(state, name, lapse, now))?;
    let revision = state.service(name)?.1.clients().revision;
    state.rules().watches_clients().then(|| Command::RecordClients {
        service: name.to_owned(),
        revision,
        news,
    })
}
