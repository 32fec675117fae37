//! Asks the coordinators and the other keepers. All coordinators are asked each time, so a new leader needs no search.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use baton_api::leases_client::LeasesClient;
use baton_api::{RenewLeasesRequest, WatchLeasesRequest};
use baton_identity::connect::Tls;
use baton_lease::{Answers, KeeperId, Report};
use baton_transport::connect::{Connect, Tcp, endpoint, root_cause};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint};

use super::side::{Source, Timer};
use super::{Config, RENEW_INTERVAL, Shared, log_failure};

/// After this time, the timer of a request is used again.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// So many of the largest reports fit into a request that another keeper accepts.
const SERVICES_PER_REQUEST: usize = 8;

/// The part of one service in a request.
#[derive(Clone)]
pub(super) struct Renewal {
    pub(super) report: Report,
    pub(super) timer: Option<Timer>,
    pub(super) peers: Vec<KeeperId>,
    pub(super) answers: Arc<Mutex<Answers>>,
    pub(super) misses_leader: bool,
}

/// One request for several services.
struct Request {
    renewals: BTreeMap<String, Renewal>,
    message: RenewLeasesRequest,
}

/// The connection to one source.
struct Link {
    address: String,
    client: LeasesClient<Channel>,
    /// A failure is logged only once.
    has_failed: AtomicBool,
}

pub(super) struct Sources {
    shared: Arc<Shared>,
    /// The addresses in the flags.
    given: Vec<String>,
    region: String,
    /// The services whose permits the tasks in `coordinators` watch.
    watched: watch::Sender<Vec<String>>,
    /// By address, each with the task that watches it.
    coordinators: BTreeMap<String, (Arc<Link>, JoinSet<()>)>,
    /// By address and name.
    peers: BTreeMap<(String, String), Arc<Link>>,
}

impl Sources {
    pub(super) fn new(shared: Arc<Shared>, config: &Config) -> Sources {
        Sources {
            shared,
            given: config.servers.clone(),
            region: config.region.clone(),
            watched: watch::Sender::default(),
            coordinators: BTreeMap::new(),
            peers: BTreeMap::new(),
        }
    }

    /// Sends the requests, by service. Their answers are handled whenever they come.
    pub(super) fn ask(&mut self, renewals: BTreeMap<String, Renewal>) {
        let (mut known, mut by_peer) = (std::mem::take(&mut self.peers), BTreeMap::<_, Vec<_>>::new());
        for (service, renewal) in &renewals {
            for peer in &renewal.peers {
                let key = (peer.address.clone(), peer.name.clone());
                let link = self.peers.get(&key).cloned().or_else(|| known.remove(&key));
                let connect = || self.connect(&peer.address, |tls, to| tls.connect_to_agent(to, &peer.name));
                let Some(link) = link.or_else(connect) else { continue };
                self.peers.insert(key.clone(), link);
                let mut renewal = renewal.clone();
                renewal.report.addressee = Some(peer.region.clone());
                by_peer.entry(key).or_default().push((service.clone(), renewal));
            }
        }
        for (key, own) in by_peer {
            for some in own.chunks(SERVICES_PER_REQUEST) {
                let (link, some) = (Arc::clone(&self.peers[&key]), some.iter().cloned().collect());
                tokio::spawn(ask(Arc::clone(&self.shared), link, Request::of(some, None, 0)));
            }
        }
        if !renewals.keys().eq(&*self.watched.borrow()) {
            self.watched.send_replace(renewals.keys().cloned().collect());
        }
        self.follow_members();
        let digest = self.shared.leased.borrow().as_ref().map_or(0, |sides| sides.digest);
        let request = Request::of(renewals, Some(self.region.clone()), digest);
        for (link, _) in self.coordinators.values() {
            tokio::spawn(ask(Arc::clone(&self.shared), Arc::clone(link), Arc::clone(&request)));
        }
    }

    fn follow_members(&mut self) {
        let addresses = BTreeSet::from_iter(self.given.iter().chain(&*self.shared.members.borrow()).cloned());
        self.coordinators.retain(|address, _| addresses.contains(address));
        for address in addresses {
            if !self.coordinators.contains_key(&address)
                && let Some(link) = self.connect(&address, |tls, to| Some(tls.connect_lazy(to)))
            {
                let mut watching = JoinSet::new();
                watching.spawn(watch(
                    Arc::clone(&self.shared),
                    link.client.clone(),
                    self.watched.subscribe(),
                ));
                self.coordinators.insert(address, (link, watching));
            }
        }
    }

    fn connect(
        &self,
        address: &str,
        secure: impl Fn(Tls, &Endpoint) -> Option<Channel>,
    ) -> Option<Arc<Link>> {
        // The pings find a connection whose answers no longer arrive.
        let to = endpoint(address)
            .ok()?
            .http2_keep_alive_interval(2 * RENEW_INTERVAL)
            .keep_alive_timeout(ANSWER_TIMEOUT);
        let to = to.keep_alive_while_idle(true).connect_timeout(ANSWER_TIMEOUT);
        let channel = match self.shared.credentials.clone() {
            Some(credentials) => secure(Tls::new(credentials), &to)?,
            None => Tcp.connect_lazy(&to),
        };
        Some(Arc::new(Link {
            address: address.to_owned(),
            client: LeasesClient::new(channel),
            has_failed: false.into(),
        }))
    }
}

impl Request {
    fn of(renewals: BTreeMap<String, Renewal>, region: Option<String>, sides_digest: u64) -> Arc<Request> {
        let encode = |(service, renewal): (&String, &Renewal)| {
            Some((service.clone(), serde_json::to_string(&renewal.report).ok()?))
        };
        let message = RenewLeasesRequest {
            reports: renewals.iter().filter_map(encode).collect(),
            forward: renewals.values().any(|renewal| renewal.misses_leader),
            region,
            sides_digest,
            can_watch: true,
        };
        Arc::new(Request { renewals, message })
    }
}

async fn ask(shared: Arc<Shared>, link: Arc<Link>, request: Arc<Request>) {
    let Request { renewals, message } = &*request;
    let answer = timeout(ANSWER_TIMEOUT, link.client.clone().renew_leases(message.clone())).await;
    let answer = answer
        .map_err(|_| "no answer".to_owned())
        .and_then(|answer| answer.map_err(|status| root_cause(&status)));
    let had_failed = link.has_failed.swap(answer.is_err(), Ordering::Relaxed);
    let response = match answer {
        Ok(response) => response.into_inner(),
        Err(_) if had_failed => return,
        Err(error) => {
            let advice = if shared.credentials.is_none() {
                "; if the cluster has certificates, start this keeper with --invite from `baton agent invite`"
            } else {
                ""
            };
            return tracing::warn!(address = link.address, error, "cannot ask for renewals there{advice}");
        }
    };
    if !response.servers.is_empty() {
        shared.members.send_replace(response.servers);
    }
    if response.sides.is_some() && response.sides != *shared.leased.borrow() {
        shared.leased.send_replace(response.sides);
    }
    for service in response.contested {
        if let Some(side) = shared.sides().get_mut(&service) {
            log_failure(&service, side.note_contest());
        }
    }
    for (service, text) in response.permits {
        if let Ok(permit) = serde_json::from_str(&text)
            && let Some((side, renewal)) = shared.sides().get_mut(&service).zip(renewals.get(&service))
        {
            let mut answers = renewal.answers.lock().unwrap_or_else(PoisonError::into_inner);
            let accepted = match &renewal.report.addressee {
                Some(region) => side.accept_from_peer(&mut answers, region, permit, renewal.timer),
                None => side.accept(Source::Leader, permit, renewal.timer),
            };
            if log_failure(&service, accepted) {
                shared.news.notify_one();
            }
        }
    }
}

/// Makes the keeper ask at once when a permit changes, because clients wait for that during a move.
async fn watch(
    shared: Arc<Shared>,
    mut client: LeasesClient<Channel>,
    mut watched: watch::Receiver<Vec<String>>,
) {
    let mut numbers = Vec::new();
    loop {
        let request =
            WatchLeasesRequest { services: watched.borrow_and_update().clone(), numbers: numbers.clone() };
        let answer = tokio::select! {
            answer = client.watch_leases(request) => answer,
            Ok(()) = watched.changed() => continue,
        };
        match answer {
            Ok(response) => {
                let response = response.into_inner();
                for (service, text) in &response.permits {
                    if let Ok(permit) = serde_json::from_str(text)
                        && let Some(side) = shared.sides().get_mut(service)
                    {
                        log_failure(service, side.take_notice(permit));
                    }
                }
                numbers = response.numbers;
                shared.news.notify_one();
            }
            Err(_) => sleep(RENEW_INTERVAL).await,
        }
    }
}
