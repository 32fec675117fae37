//! Keeps the routes of all services, which agents pass on to load balancers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use baton_api as api;
use baton_engine::managed::{Health, Role};
use baton_engine::{Route, State};
use baton_plan::managed::Capability;
use tokio::time::sleep;

use super::pace::Pace;
use super::term::LeaderTerm;

/// The shortest time between two looks at all services.
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);
const MAX_REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// The leader rests for this many times as long as a look took.
const REST_FACTOR: u32 = 30;

/// The values of a side that a client needs. The password is only a place on the agent's host.
const OF_CLIENTS: [&str; 7] =
    ["host", "port", "client-user", "client-password", "tls", "tls-cert", "tls-key"];

/// The routes by `SERVICE/REGION`. All sessions share one table.
#[derive(Clone, PartialEq)]
pub(crate) struct Routes(Arc<BTreeMap<String, api::Route>>);

impl Routes {
    pub(super) fn of(state: &State) -> Routes {
        let sides = state.service_names().flat_map(|name| {
            let managed = state.managed(name, state.stamp);
            state.routes(name).into_iter().map(move |Route { region, is_used, is_moving, .. }| {
                let lag_s = managed
                    .as_ref()
                    .and_then(|service| u32::try_from(service.read_lag_ms(region)? / 1000).ok());
                let of_redis = managed.as_ref().filter(|service| service.file.can(Capability::Sentinel));
                let is_down = of_redis.is_some_and(|service| {
                    service.record.health == Health::Down && service.role(region) != Some(Role::Primary)
                });
                let side = of_redis.and_then(|service| service.file.side(region));
                let redis = side
                    .into_iter()
                    .flat_map(|side| OF_CLIENTS.map(|name| (name.to_owned(), side.value(name).to_owned())))
                    .collect();
                (format!("{name}/{region}"), api::Route { is_used, is_moving, lag_s, redis, is_down })
            })
        });
        Routes(Arc::new(sides.collect()))
    }

    /// The message for an agent that has the `known` routes.
    pub(crate) fn encode(&self, known: Option<&Routes>) -> api::Routes {
        let known = known.filter(|known| known.0.keys().all(|side| self.0.contains_key(side)));
        let news =
            self.0.iter().filter(|(side, route)| known.is_none_or(|known| known.0.get(*side) != Some(route)));
        api::Routes {
            is_complete: known.is_none(),
            wants_answers: true,
            sides: news.map(|(side, route)| (side.clone(), route.clone())).collect(),
        }
    }
}

pub(super) async fn follow(term: &LeaderTerm) {
    let mut applied = term.cluster.machine().applied();
    applied.mark_changed();
    let mut pace = Pace::default();
    while applied.changed().await.is_ok() {
        let routes = pace.run(|| term.cluster.read(Routes::of));
        if routes != *term.routes.borrow() {
            term.routes.send_replace(routes);
        }
        term.refresh_sentinels();
        sleep(pace.rest(REST_FACTOR, REFRESH_INTERVAL, MAX_REFRESH_INTERVAL)).await;
    }
}
