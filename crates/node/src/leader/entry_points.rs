//! Brings each pooler into line, and observes where each entry point leads. Only a change enters the log.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_engine::effect::Query;
use baton_engine::managed::{DRAIN_MS, EntryPoint, Observation, Standing};
use baton_engine::services::ManagedService;
use baton_engine::{Command, Stamp, State};
use baton_pilot::{PoolerOrder, Sighting, pooler_order};
use baton_plan::managed::{Job, ManagedSide, PROVES, Pooler};
use baton_plan::plan::{self, Probe};
use baton_plan::reference::Template;
use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::leader::questions::Lane;
use crate::leader::sides::{outputs, side_query, verb_query};
use crate::leader::term::LeaderTerm;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// A move waits less long for a hold, so a slow answer never counts as silence before the move has given up.
const HOLD_TIMEOUT: Duration = Duration::from_millis(DRAIN_MS + 1000);
const VERB_TIMEOUT_MS: u64 = 30_000;
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// For an entry point that is out of line. It is also well below the silence after which a pooler's host acts alone.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
/// One call of `locate` in so many also proves that `route` would work.
const PROOF_ROUNDS: usize = 8;
const SILENCE: &str = "it or its agent does not answer";

/// The entry points of a service that need a round now.
pub(super) fn due(term: &LeaderTerm, state: &State, name: &str, now: Stamp) -> Vec<EntryPoint> {
    let Some(service) = state.managed(name, now).filter(|service| service.primary().is_some()) else {
        return Vec::new();
    };
    let poolers =
        pooler_order(state, name, now).into_iter().flat_map(|_| service.file.poolers.iter().cloned());
    let route = service.file.locate.as_ref().map(|_| EntryPoint::Route);
    let news = state.rules().records_entry_points().then(|| term.answers.news(&service));
    poolers
        .map(EntryPoint::Pooler)
        .chain(route)
        .chain(news.into_iter().flatten().map(|(one, _)| one))
        .collect()
}

/// One round for one entry point. It ends when the next one is due.
pub(super) async fn attend(term: &LeaderTerm, name: &str, entry_point: &EntryPoint) -> Option<()> {
    let round = Round { term, name, entry_point };
    match entry_point {
        EntryPoint::Pooler(pooler) => round.align(pooler).await,
        EntryPoint::Route => round.locate().await,
        EntryPoint::Balancer(_) | EntryPoint::Sentinel(_) => {
            let news = round
                .read(|service| term.answers.news(service).into_iter().find(|(one, _)| one == entry_point));
            round.record(news?.1).await
        }
    }
}

struct Round<'a> {
    term: &'a LeaderTerm,
    name: &'a str,
    entry_point: &'a EntryPoint,
}

impl Round<'_> {
    fn read<T>(&self, read: impl FnOnce(&ManagedService<'_>) -> Option<T>) -> Option<T> {
        let now = self.term.clock.now();
        self.term.cluster.read(|state| read(&state.managed(self.name, now)?))
    }

    async fn align(&self, pooler: &Pooler) -> Option<()> {
        let Round { term, name, .. } = *self;
        let present = || term.cluster.read(|state| pooler_order(state, name, state.stamp));
        let order = present()?;
        let is_current = || present().as_ref() == Some(&order);
        // An agent may not have found a new leader yet.
        let ask = async |has_login: bool| {
            let query = self.read(|service| pooler_query(service, pooler, &order, has_login))?;
            while is_current() {
                match term.questions.query(Lane::Run, &pooler.agent, &query).await {
                    Ok(answer) => return Some(outputs(answer)),
                    Err(_) => sleep(CHECK_INTERVAL).await,
                }
            }
            None
        };
        // The other orders start a timer that logs in. The host of a pooler may lack the password.
        let has_login = !matches!(order, PoolerOrder::Point { .. });
        let limit = if matches!(order, PoolerOrder::Hold(_)) { HOLD_TIMEOUT } else { ANSWER_TIMEOUT };
        let answer = timeout(limit, async {
            match ask(has_login).await {
                Some(Err(_)) if has_login => ask(false).await,
                said => said,
            }
        });
        let said = answer.await.transpose()?.unwrap_or_else(|_| Err(SILENCE.to_owned()));
        if let PoolerOrder::Expect(_) = order {
            sleep_while(RECHECK_INTERVAL, is_current).await;
            return Some(());
        }
        let seen = self.observe(said, |service, said| Sighting::of_pooler(service, &order, said)).await?;
        match seen.standing {
            Standing::Draining(_) => sleep(CHECK_INTERVAL).await,
            _ => self.rest(&seen, is_current).await,
        }
        Some(())
    }

    /// Observes the route for as long as the primary and the result of `route` stay the same.
    async fn locate(&self) -> Option<()> {
        let basis =
            || self.read(|service| Some((service.record.primary.clone(), service.record.routed.clone())));
        let (before, began) = (basis(), Instant::now());
        for round in 0_usize.. {
            let recorded = self.read(|service| {
                service.file.locate.as_ref().map(|_| service.observation(self.entry_point).standing)
            })?;
            let is_stuck = matches!(recorded, Standing::Stuck(_));
            let said = self.look(is_stuck || round % PROOF_ROUNDS == 1).await;
            // An answer from before the end of a `route` says nothing about its effect.
            if basis() != before {
                break;
            } else if said.is_none() && began.elapsed() < ANSWER_TIMEOUT {
                // The agents may not have found a new leader yet.
                sleep(CHECK_INTERVAL).await;
                continue;
            }
            let said = said.unwrap_or_else(|| Err("no agent answers".to_owned()));
            let seen = self
                .observe(said.map_err(|why| format!("`locate` fails: {why}")), Sighting::of_route)
                .await?;
            self.rest(&seen, || basis() == before).await;
        }
        Some(())
    }

    /// The outputs of `locate` on the primary, or else on another side. Each side would run `route`, so all give their proof.
    /// `None` if no agent answers.
    async fn look(&self, proves: bool) -> Option<Result<BTreeMap<String, String>, String>> {
        let mut queries = self.read(|service| {
            let others = service.record.sides.keys().filter(|region| service.primary() != Some(region));
            let regions = service.primary().into_iter().chain(others.map(String::as_str));
            let (locate, more) =
                (service.file.locate.as_ref()?, [(PROVES, if proves { "true" } else { "false" })]);
            let able = regions.filter(|region| service.may_take_over(region));
            Some(Vec::from_iter(able.filter_map(|region| side_query(service, region, locate, &more))))
        })?;
        queries.truncate(if proves { usize::MAX } else { 1 });
        let ask = async |(agent, query): &(String, Query)| {
            self.term.questions.query(Lane::Service, agent, query).await.ok().map(outputs)
        };
        let (first, others) = queries.split_first()?;
        let proofs = others.iter().map(async |one| {
            let said = timeout(ANSWER_TIMEOUT, ask(one)).await.ok()??;
            Some(format!("on {}, {}", one.0, said.map_or_else(Some, |mut said| said.remove("problem"))?))
        });
        let (said, problems) = tokio::join!(ask(first), join_all(proofs));
        let mut said = said?;
        if let (Ok(said), Some(problem)) = (&mut said, problems.into_iter().flatten().next()) {
            said.entry("problem".to_owned()).or_insert(problem);
        }
        Some(said)
    }

    async fn observe(
        &self,
        said: Result<BTreeMap<String, String>, String>,
        parse: impl FnOnce(&ManagedService<'_>, &BTreeMap<String, String>) -> Sighting,
    ) -> Option<Observation> {
        let seen = self.read(|service| {
            let sighting = said.map_or_else(|why| Sighting::failed(&why), |said| parse(service, &said));
            let earlier = service.record.entry_points.get(self.entry_point).cloned().unwrap_or_default();
            Some(sighting.after(&earlier, service.now.time_ms))
        })?;
        self.record(Some(seen.clone())).await.map(|()| seen)
    }

    async fn record(&self, seen: Option<Observation>) -> Option<()> {
        let (service, rules) = (self.name.to_owned(), self.term.cluster.rules());
        let news = self.read(|own| match (self.entry_point, &seen) {
            (EntryPoint::Pooler(pooler), Some(seen)) if !rules.records_entry_points() => {
                let (index, state) = (own.file.poolers.iter().position(|one| one == pooler)?, seen.into());
                (Observation::from(&state) != own.observation(self.entry_point))
                    .then_some(Command::RecordPooler { service, index, state })
            }
            (entry_point, seen) => (own.record.entry_points.get(entry_point) != seen.as_ref()).then(|| {
                let (entry_point, seen) = (Box::new(entry_point.clone()), seen.clone().map(Box::new));
                Command::RecordEntryPoint { service, entry_point, seen }
            }),
        });
        match news {
            Some(command) => self.term.proposer.propose(command).await.ok().map(drop),
            None => Some(()),
        }
    }

    async fn rest(&self, seen: &Observation, is_current: impl Fn() -> bool) {
        let interval = self.read(|service| {
            let is_in_line = seen.side() == service.primary() && seen.standing.flaw().is_none();
            is_in_line.then(|| Duration::from_millis(service.file.interval_ms))
        });
        sleep_while(interval.unwrap_or(RECHECK_INTERVAL), is_current).await;
    }
}

async fn sleep_while(limit: Duration, condition: impl Fn() -> bool) {
    let due = Instant::now() + limit;
    while Instant::now() < due && condition() {
        sleep(CHECK_INTERVAL).await;
    }
}

fn pooler_query(
    service: &ManagedService<'_>,
    pooler: &Pooler,
    order: &PoolerOrder,
    has_login: bool,
) -> Option<Query> {
    let (verb, region, detail) = match order {
        PoolerOrder::Hold(id) => ("hold", service.primary()?, ("hold", Some(*id))),
        PoolerOrder::Expect(region) => ("expect", region.as_str(), ("since", None)),
        PoolerOrder::Point { region, since_ms } => ("point", region.as_str(), ("since", *since_ms)),
    };
    let (primary, sides) = (service.server(region)?, service.file.servers());
    let address = |side: &ManagedSide| format!("{}:{}", side.value("host"), side.value("port"));
    let goal = service.record.tasks.values().find(|task| task.job == Job::Move && task.from == region);
    let successor =
        goal.map(|task| task.side.as_str()).or_else(|| service.likely_successor(|own| !service.follows(own)));
    let local = sides.iter().find(|side| side.agent == pooler.agent);
    let of_primary =
        ["accept", "client-user", "database", "tls"].map(|name| (name, primary.value(name).to_owned()));
    let params = [
        ("service", service.name.to_owned()),
        ("port", pooler.port.to_string()),
        ("socket", pooler.socket.clone()),
        ("file", pooler.file.clone()),
        ("primary-host", primary.value("host").to_owned()),
        ("primary-port", primary.value("port").to_owned()),
        ("servers", Vec::from_iter(sides.iter().map(address)).join(",")),
        ("successor", successor.and_then(|region| service.server(region)).map(address).unwrap_or_default()),
        ("local-server", local.map(address).unwrap_or_default()),
        (detail.0, detail.1.map(|ms| ms.to_string()).unwrap_or_default()),
    ];
    let mut command = plan::Command::Shell(format!(r#"exec "$BATON_PROGRAM" driver pgbouncer {verb}"#));
    if has_login {
        let secrets = vec![("PGPASSWORD".to_owned(), Template::literal(primary.value("client-password")))];
        command = plan::Command::Secretive { run: Box::new(command), secrets };
    }
    let params = params.into_iter().chain(of_primary).map(|(name, value)| (name.to_owned(), value));
    verb_query(&Probe { command, timeout_ms: VERB_TIMEOUT_MS }, params.collect())
}
