//! Brings each pooler into line with the pilot's order, again and again. Only a change of its state enters the log.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_engine::Command;
use baton_engine::effect::Query;
use baton_engine::managed::PoolerState;
use baton_engine::services::ManagedService;
use baton_pilot::{PoolerOrder, pooler_order};
use baton_plan::managed::Pooler;
use baton_plan::plan::{self, Probe};
use tokio::time::{Instant, sleep, timeout};

use crate::leader::questions::Lane;
use crate::leader::sides::{outputs, verb_query};
use crate::leader::term::LeaderTerm;

/// A pooler that is silent for this long counts as dead. The clients of the others may be waiting.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
const VERB_TIMEOUT_MS: u64 = 30_000;
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Well below the silence after which the pooler's host acts on that order.
const EXPECT_INTERVAL: Duration = Duration::from_secs(1);

/// One round for one pooler. It ends when the next one is due.
pub(super) async fn align(term: &LeaderTerm, name: &str, index: usize, order: PoolerOrder) -> Option<()> {
    let (agent, query, interval_ms) = term.cluster.read(|state| {
        let service = state.managed(name, state.stamp)?;
        let pooler = service.file.poolers.get(index)?;
        Some((pooler.agent.clone(), query(&service, pooler, &order)?, service.file.interval_ms))
    })?;
    // An agent may not have found a new leader yet.
    let is_current = || term.cluster.read(|all| pooler_order(all, name, all.stamp)).as_ref() == Some(&order);
    let answer = timeout(ANSWER_TIMEOUT, async {
        while is_current() {
            match term.questions.query(Lane::Run, &agent, &query).await {
                Ok(answer) => return Some(outputs(answer)),
                Err(_) => sleep(CHECK_INTERVAL).await,
            }
        }
        None
    });
    let state = match (answer.await.transpose()?, &order) {
        (_, PoolerOrder::Expect(_)) => {
            sleep_while(EXPECT_INTERVAL, is_current).await;
            return Some(());
        }
        (Err(_), _) => PoolerState::Failed("it or its agent does not answer".to_owned()),
        (Ok(Err(why)), _) => PoolerState::Failed(why),
        (Ok(Ok(said)), _) if said.contains_key("failure") => PoolerState::Failed(said["failure"].clone()),
        (Ok(Ok(said)), PoolerOrder::Hold(id)) if said.contains_key("held") => PoolerState::Held(*id),
        (_, PoolerOrder::Hold(id)) => PoolerState::Draining(*id),
        (_, PoolerOrder::Point { region, .. }) => PoolerState::Pointed(region.clone()),
    };
    let recorded = || term.cluster.read(|all| all.service(name)?.1.managed()?.poolers.get(&index).cloned());
    if recorded().as_ref() != Some(&state) {
        term.proposer
            .propose(Command::RecordPooler { service: name.to_owned(), index, state: state.clone() })
            .await
            .ok()?;
    }
    let is_draining = matches!(state, PoolerState::Draining(_));
    let interval = if is_draining { CHECK_INTERVAL } else { Duration::from_millis(interval_ms) };
    sleep_while(interval, || recorded().is_some() && is_current()).await;
    Some(())
}

async fn sleep_while(limit: Duration, condition: impl Fn() -> bool) {
    let due = Instant::now() + limit;
    while Instant::now() < due && condition() {
        sleep(CHECK_INTERVAL).await;
    }
}

fn query(service: &ManagedService<'_>, pooler: &Pooler, order: &PoolerOrder) -> Option<Query> {
    let Pooler { port, socket, file, .. } = pooler;
    let mut params = vec![
        ("service", service.name.to_owned()),
        ("port", port.to_string()),
        ("socket", socket.clone()),
        ("file", file.clone()),
    ];
    let verb = match order {
        PoolerOrder::Hold(id) => {
            params.push(("hold", id.to_string()));
            "hold"
        }
        PoolerOrder::Expect(region) => {
            params.extend(primary_params(service, region, None)?);
            "expect"
        }
        PoolerOrder::Point { region, since_ms } => {
            params.extend(primary_params(service, region, *since_ms)?);
            "point"
        }
    };
    let command = plan::Command::Shell(format!(r#"exec "$BATON_PROGRAM" driver pgbouncer {verb}"#));
    verb_query(
        &Probe { command, timeout_ms: VERB_TIMEOUT_MS },
        BTreeMap::from_iter(params.into_iter().map(|(name, value)| (name.to_owned(), value))),
    )
}

fn primary_params(
    service: &ManagedService<'_>,
    region: &str,
    since_ms: Option<u64>,
) -> Option<[(&'static str, String); 4]> {
    let (host, port) = service.file.side(region)?.address()?;
    let addresses = service.file.sides.iter().filter_map(|side| side.address());
    Some([
        ("primary-host", host.to_owned()),
        ("primary-port", port.to_string()),
        ("servers", Vec::from_iter(addresses.map(|(host, port)| format!("{host}:{port}"))).join(",")),
        ("since", since_ms.map(|ms| ms.to_string()).unwrap_or_default()),
    ])
}
