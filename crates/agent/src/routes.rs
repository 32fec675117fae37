//! Stored: append-only (see CONTRIBUTING). The answers for load balancers, which outlast the coordinators and a restart.

pub(crate) mod agent_check;
pub(crate) mod answers;
pub(crate) mod sentinel;
mod statistics;

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use baton_drivers::sentinel::Peer;
use baton_storage::codec::{self, Record};
use baton_storage::file::write_durably;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The routes to all sides.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Routes {
    /// By `SERVICE/REGION`.
    pub(crate) sides: BTreeMap<String, Route>,
    /// A leader keeps them up to date.
    #[serde(skip)]
    pub(crate) is_current: bool,
    /// The other agents that answer the clients of Sentinel, once a leader has named them. They have a file of their own.
    #[serde(skip)]
    pub(crate) sentinels: Option<BTreeMap<String, Peer>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Route {
    /// `None` if that is undecided.
    pub(crate) is_used: Option<bool>,
    /// A run that changes this side is under way.
    pub(crate) is_moving: bool,
    /// For a copy at which clients can read. It changes too often to be stored.
    #[serde(skip)]
    pub(crate) lag_s: Option<u32>,
    /// The values of a side of Redis. They have a file of their own, so that a released agent can read the routes.
    #[serde(skip)]
    pub(crate) redis: BTreeMap<String, String>,
    /// The leader knows that this side of Redis takes no writes.
    #[serde(skip)]
    pub(crate) is_down: bool,
}

impl Record for Routes {
    const MAGIC: u8 = 0xaf;
    const VERSION: u16 = 1;
}

impl Routes {
    /// Takes what the leader says. An undecided side keeps its answer.
    pub(crate) fn update(&mut self, news: Routes, is_complete: bool) {
        self.is_current = news.is_current;
        if is_complete {
            self.sides.retain(|side, _| news.sides.contains_key(side));
        }
        for (side, route) in news.sides {
            let is_used = route.is_used.or_else(|| self.sides.get(&side)?.is_used);
            self.sides.insert(side, Route { is_used, ..route });
        }
    }

    fn redis_sides(&self) -> impl Iterator<Item = (&str, &Route)> {
        self.sides
            .iter()
            .filter(|(_, route)| !route.redis.is_empty())
            .map(|(side, route)| (side.as_str(), route))
    }

    /// Reads the stored routes. What is sent to the first half reaches the second once it is stored, so that a restart
    /// takes no answer back.
    pub(crate) fn open(data_dir: &Path) -> (watch::Sender<Routes>, watch::Receiver<Routes>) {
        let path = data_dir.join("routes");
        let read = fs::read(&path).and_then(|bytes| codec::decode(&bytes).map_err(io::Error::other));
        let mut routes: Routes = read.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::error!(%error, "the answers for balancers cannot be read, so no side is used until a leader names one");
            }
            Routes::default()
        });
        let of_redis = path.with_extension("redis");
        let mut values: BTreeMap<String, _> =
            serde_json::from_slice(&fs::read(&of_redis).unwrap_or_default()).unwrap_or_default();
        routes
            .sides
            .iter_mut()
            .for_each(|(side, route)| route.redis = values.remove(side).unwrap_or_default());
        let of_sentinels = path.with_extension("sentinels");
        routes.sentinels =
            serde_json::from_slice(&fs::read(&of_sentinels).unwrap_or_default()).unwrap_or_default();
        let mut written = [Vec::new(), Vec::new(), Vec::new()];
        let (sender, mut received) = watch::channel(routes.clone());
        let (stored, served) = watch::channel(routes);
        tokio::spawn(async move {
            while received.changed().await.is_ok() {
                let routes = received.borrow_and_update().clone();
                let values =
                    BTreeMap::from_iter(routes.redis_sides().map(|(side, route)| (side, &route.redis)));
                let files = [
                    (of_redis.clone(), serde_json::to_vec(&values).unwrap_or_default()),
                    (
                        of_sentinels.clone(),
                        routes
                            .sentinels
                            .as_ref()
                            .and_then(|all| serde_json::to_vec(all).ok())
                            .unwrap_or_default(),
                    ),
                    (path.clone(), codec::encode(&routes)),
                ];
                for ((path, bytes), last) in files.into_iter().zip(&mut written) {
                    if bytes != *last
                        && let Ok(result) =
                            tokio::task::spawn_blocking(move || write_durably(&path, &bytes).map(|()| bytes))
                                .await
                    {
                        *last = result.inspect_err(|error| tracing::error!(%error, "the answers for balancers cannot be stored, so a restart would bring older ones back")).unwrap_or_default();
                    }
                }
                stored.send_replace(routes);
            }
        });
        (sender, served)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routes(sides: &[(&str, Option<bool>)]) -> Routes {
        let sides = sides.iter().map(|&(side, is_used)| (side.into(), Route { is_used, ..Route::default() }));
        Routes { sides: sides.collect(), ..Routes::default() }
    }

    #[test]
    fn an_answer_stays_until_another_is_decided_or_its_side_is_gone() {
        let mut known = routes(&[("a/e", Some(true)), ("a/w", Some(true)), ("b/e", Some(true))]);
        known.update(routes(&[("a/w", Some(false))]), false);
        known.update(routes(&[("a/e", None), ("a/w", None), ("c/e", None)]), true);
        assert_eq!(known, routes(&[("a/e", Some(true)), ("a/w", Some(false)), ("c/e", None)]));
    }

    #[test]
    fn the_stored_bytes_stay() {
        let stored: Routes = codec::decode_body(b"\x01\x03a/e\x01\x01\x00").unwrap();
        assert_eq!(stored, routes(&[("a/e", Some(true))]));
    }
}
