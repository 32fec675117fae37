//! Stored: append-only (see CONTRIBUTING). The answers for load balancers, which outlast the coordinators and a restart.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use baton_storage::codec::{self, Record};
use baton_storage::file::write_durably;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The routes by `SERVICE/REGION`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Routes(pub(crate) BTreeMap<String, Route>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Route {
    /// `None` if that is undecided.
    pub(crate) is_used: Option<bool>,
    /// A run that changes this side is under way.
    pub(crate) is_moving: bool,
}

impl Record for Routes {
    const MAGIC: u8 = 0xaf;
    const VERSION: u16 = 1;
}

impl Routes {
    /// Takes what the leader says. An undecided side keeps its answer.
    pub(crate) fn update(&mut self, news: Routes, is_complete: bool) {
        if is_complete {
            self.0.retain(|side, _| news.0.contains_key(side));
        }
        for (side, route) in news.0 {
            let is_used = route.is_used.or_else(|| self.0.get(&side)?.is_used);
            self.0.insert(side, Route { is_used, ..route });
        }
    }

    /// Reads the stored routes. What is sent to the first half reaches the second once it is stored, so that a restart
    /// takes no answer back.
    pub(crate) fn open(data_dir: &Path) -> (watch::Sender<Routes>, watch::Receiver<Routes>) {
        let path = data_dir.join("routes");
        let read = fs::read(&path).and_then(|bytes| codec::decode(&bytes).map_err(io::Error::other));
        let routes: Routes = read.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::error!(%error, "the answers for balancers cannot be read, so no side is used until a leader names one");
            }
            Routes::default()
        });
        let (sender, mut received) = watch::channel(routes.clone());
        let (stored, served) = watch::channel(routes);
        tokio::spawn(async move {
            while received.changed().await.is_ok() {
                let routes = received.borrow_and_update().clone();
                let (path, bytes) = (path.clone(), codec::encode(&routes));
                if let Ok(Err(error)) =
                    tokio::task::spawn_blocking(move || write_durably(&path, &bytes)).await
                {
                    tracing::error!(%error, "the answers for balancers cannot be stored, so a restart would bring older ones back");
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
        Routes(
            sides.iter().map(|&(side, is_used)| (side.into(), Route { is_used, is_moving: false })).collect(),
        )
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
