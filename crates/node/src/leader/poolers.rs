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
    let due = Instant::now()
        + if matches!(state, PoolerState::Draining(_)) {
            CHECK_INTERVAL
        } else {
            Duration::from_millis(interval_ms)
        };
    while Instant::now() < due && recorded().is_some() && is_current() {
        sleep(CHECK_INTERVAL).await;
    }
    Some(())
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
        PoolerOrder::Point { region, since_ms } => {
            let (host, port) = service.file.side(region)?.address()?;
            let sides = Vec::from_iter(
                service
                    .file
                    .sides
                    .iter()
                    .filter_map(|side| side.address())
                    .map(|(host, port)| format!("{host}:{port}")),
            );
            params.extend([
                ("primary-host", host.to_owned()),
                ("primary-port", port.to_string()),
                ("servers", sides.join(",")),
                ("since", since_ms.map(|ms| ms.to_string()).unwrap_or_default()),
            ]);
            "point"
        }
    };
    let command = plan::Command::Shell(format!(r#"exec "$BATON_PROGRAM" driver pgbouncer {verb}"#));
    verb_query(
        &Probe { command, timeout_ms: VERB_TIMEOUT_MS },
        BTreeMap::from_iter(params.into_iter().map(|(name, value)| (name.to_owned(), value))),
    )
}
