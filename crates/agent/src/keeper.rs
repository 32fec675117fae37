//! The keeper: a process beside a server, which lets the kernel close the server's ports when its lease ends.
//! The crate `lease` makes its decisions.
//!
//! | question | file |
//! |---|---|
//! | In which order do the kernel and the journal change? | `side` |
//! | Which sides of the cluster does it take as its own? | `learning` |
//! | Which packets are stopped? | `table` |
//! | What survives a boot? What do `keeper check` and `keeper open` do? | `journal` |
//! | Is its journal a copy of another keeper's? | `origin` |
//! | Whom does it ask, and whom does it answer? | `sources`, `peer` |
//! | What does it do before it ends? | `leaving` |
//! | What does it report about missing renewals? | `lapses`, `gaps` |
//! | Does the server listen, and can clients reach it past the protected ports? | `listeners` |
//! | Has somebody else promoted its replica? | `replica` |
//! | Which connections of a closed side stay open, and which are reset? | `host`, `processes` |

mod gaps;
mod host;
pub(crate) mod journal;
mod lapses;
mod learning;
mod leaving;
mod listeners;
mod observe;
mod origin;
mod peer;
mod processes;
mod replica;
mod side;
mod sources;
mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use baton_api::LeasedSides;
use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;
use baton_identity::renewal::keep_renewed;
use baton_lease::{KeeperId, RENEW_INTERVAL_MS};
use futures::future::BoxFuture;
use rustix::io::Errno;
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

pub use self::journal::{Protection, check, list, open};
pub use self::leaving::Stop;
use self::listeners::{find_unlisted, find_unserved};
use self::side::Side;
use self::sources::{Renewal, Sources};
use crate::data_dir::DataDir;

const RENEW_INTERVAL: Duration = Duration::from_millis(RENEW_INTERVAL_MS);
/// News that come together cause one request.
const MIN_RENEW_INTERVAL: Duration = Duration::from_millis(10);
const LISTENER_INTERVAL: Duration = Duration::from_millis(100);
const REPAIR_INTERVAL: Duration = Duration::from_millis(100);

/// The settings of a keeper.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Config {
    /// The region of its host.
    pub region: String,
    /// Where it answers the other keepers.
    pub listen: SocketAddr,
    /// The address that they use, if that is another.
    pub advertise: Option<String>,
    /// The directory for its journals.
    pub data_dir: PathBuf,
    /// The ports of each service. An unspecified address stands for all addresses of the host.
    pub protected: BTreeMap<String, Vec<SocketAddr>>,
    /// Ports that it has protected earlier, and shall protect no longer.
    pub forgotten: BTreeMap<String, Vec<SocketAddr>>,
    /// Whether it also protects the sides that the cluster has on its host.
    pub learns: bool,
    /// The addresses of coordinators.
    pub servers: Vec<String>,
    /// Where it serves metrics.
    pub observe: Option<SocketAddr>,
    /// The directory with the certificate of an agent.
    pub certs: Option<PathBuf>,
}

impl Config {
    /// Settings without services and coordinators.
    pub fn new(region: String, listen: SocketAddr, data_dir: PathBuf) -> Config {
        let (protected, forgotten, servers) = Default::default();
        Config {
            region,
            listen,
            advertise: None,
            data_dir,
            protected,
            forgotten,
            learns: false,
            servers,
            observe: None,
            certs: None,
        }
    }
}

/// The state that the tasks of a keeper share.
struct Shared {
    sides: Mutex<BTreeMap<String, Side>>,
    credentials: Option<Credentials>,
    /// The addresses of the coordinators, as one of them has last named them.
    members: watch::Sender<Vec<String>>,
    /// The sides in its region, as the leader has last named them.
    leased: watch::Sender<Option<LeasedSides>>,
    /// Makes the keeper ask before its interval is over.
    news: Notify,
    /// A person is stopping it.
    is_leaving: AtomicBool,
}

impl Shared {
    fn sides(&self) -> MutexGuard<'_, BTreeMap<String, Side>> {
        self.sides.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs a keeper until `shutdown`. The rules and their timers stay in the kernel afterwards.
///
/// # Errors
/// If it cannot start, for example without the right to change nftables.
pub async fn run(config: Config, shutdown: BoxFuture<'_, Stop>) -> anyhow::Result<()> {
    let home = DataDir::open(&config.data_dir, "keeper")?;
    let unnamed = journal::unnamed_services(home.path(), &config)?;
    let credentials =
        config.certs.as_ref().map(|folder| Credentials::open(Folder::at(folder))).transpose()?;
    let name = credentials.as_ref().and_then(Credentials::own).map(|own| own.name.to_string());
    let address = config.advertise.clone().unwrap_or_else(|| config.listen.to_string());
    let id = KeeperId::new(config.region.clone(), String::new(), name.unwrap_or_default(), address);
    origin::renounce_copies(home.path(), &id, credentials.as_ref()).await?;
    let mut sides = BTreeMap::new();
    for (service, ports) in config.protected.iter().chain(&unnamed) {
        sides.insert(service.clone(), Side::start(id.clone(), service, ports.clone(), &config)?);
    }
    let shared = Arc::new(Shared {
        sides: Mutex::new(sides),
        credentials,
        members: watch::Sender::default(),
        leased: watch::Sender::default(),
        news: Notify::new(),
        is_leaving: false.into(),
    });
    let listener = TcpListener::bind(config.listen)
        .await
        .with_context(|| format!("cannot listen on {}", config.listen))?;
    if let Some(address) = config.observe {
        baton_observe::serve(address, shared.clone())
            .await
            .with_context(|| format!("cannot listen on {address}"))?;
    }
    if let Some(credentials) = shared.credentials.clone() {
        tokio::spawn(keep_renewed(credentials, config.servers.clone()));
    }
    baton_transport::dial::retransmit_steadily(&listener);
    host::watch(&shared);
    baton_observe::started();
    tokio::select! {
        served = peer::serve(Arc::clone(&shared), listener) => served.context("cannot answer the other keepers"),
        () = renew(&shared, &config) => Ok(()),
        () = repair(&shared) => Ok(()),
        () = watch_listeners(&shared) => Ok(()),
        () = learning::follow(&shared, &id, &config) => Ok(()),
        () = async { leaving::leave(&shared, shutdown.await).await } => Ok(()),
    }
}

/// Checks that a keeper could work on this host.
///
/// # Errors
/// What the kernel or the user lacks.
pub fn check_kernel() -> anyhow::Result<()> {
    let ports = vec![SocketAddr::from((std::net::Ipv6Addr::UNSPECIFIED, 1))];
    table::Table::open("", "", ports).and_then(|mut table| table.probe_kernel()).map_err(explain_kernel_error)
}

/// Removes the rules that a stopped keeper has left.
///
/// # Errors
/// If there are none, or without the right to change nftables.
pub fn remove_rules(service: &str, region: &str) -> std::io::Result<()> {
    Ok(table::Table::open(service, region, Vec::new())?.remove()?)
}

async fn renew(shared: &Arc<Shared>, config: &Config) {
    let mut sources = Sources::new(Arc::clone(shared), config);
    let mut unserved = BTreeSet::new();
    loop {
        let protected = BTreeSet::from_iter(shared.sides().values().flat_map(Side::protected).copied());
        match find_unserved(protected.clone()).await {
            Ok(found) => unserved = found,
            Err(error) => tracing::warn!(%error, "cannot tell whether the servers listen"),
        }
        let mut renewals = BTreeMap::new();
        for (service, side) in shared.sides().iter_mut() {
            // A port that was learnt meanwhile has not been looked at.
            unserved.extend(side.protected().iter().filter(|port| !protected.contains(port)));
            log_failure(service, side.update_journal(&unserved));
            log_failure(service, side.follow_request());
            let timer = log_failure(service, side.start_timer());
            let (report, peers) = (
                side.report(&unserved, shared.is_leaving.load(Ordering::Relaxed)),
                side.keeper.peers().cloned().collect(),
            );
            let (misses_leader, answers) = (side.misses_leader(), Arc::default());
            renewals.insert(service.clone(), Renewal { report, timer, peers, answers, misses_leader });
        }
        // Each request renews all services, whichever has the news.
        let rest = (MIN_RENEW_INTERVAL * u32::try_from(renewals.len().max(1)).unwrap_or(u32::MAX))
            .min(RENEW_INTERVAL / 4);
        sources.ask(renewals);
        sleep(rest).await;
        let _ = timeout(RENEW_INTERVAL - rest, shared.news.notified()).await;
    }
}

async fn repair(shared: &Shared) {
    loop {
        sleep(REPAIR_INTERVAL).await;
        shared.sides().iter_mut().for_each(|(service, side)| log_failure(service, side.repair()));
    }
}

/// Makes the keeper report at once when a server stops or starts.
async fn watch_listeners(shared: &Shared) {
    let mut known = BTreeSet::new();
    loop {
        sleep(LISTENER_INTERVAL).await;
        let protected = BTreeSet::from_iter(shared.sides().values().flat_map(Side::protected).copied());
        let unlisted = find_unlisted(protected);
        if unlisted != known {
            known = unlisted;
            shared.news.notify_one();
        }
    }
}

/// A keeper that ended would close all of its services, so it tries again instead. It confirms nothing that has failed.
fn log_failure<T: Default>(service: &str, result: anyhow::Result<T>) -> T {
    result
        .inspect_err(|error| tracing::error!(service, "cannot follow the lease: {error:#}"))
        .unwrap_or_default()
}

fn now_ms() -> u64 {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed().as_millis().try_into().unwrap_or(u64::MAX)
}

fn explain_kernel_error(error: Errno) -> anyhow::Error {
    let need = match error {
        Errno::PERM | Errno::ACCESS => "run it as root, or with the capability CAP_NET_ADMIN",
        _ => "it needs Linux 5.12 or later, with the modules nf_tables, nft_fib_inet and nft_reject_inet",
    };
    anyhow!("the keeper cannot use nftables: {error}; {need}")
}
