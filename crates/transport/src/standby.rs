//! Keeps an agent's connections to followers open. After the leader's death thousands of agents ask at once, and a new
//! TLS connection costs both sides far more than a request.

use std::ops::Range;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use crate::connections::Connections;

/// Limit for the answer to a check.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(6);

/// The first check waits for a random time up to this limit, so that agents that connected together do not check
/// together.
const MAX_FIRST_CHECK_DELAY_MS: u64 = 10_000;
/// The range of the random pause between later checks.
const CHECK_INTERVAL_MS: Range<u64> = 30_000..90_000;

impl Connections {
    /// Keeps a connection to each of these coordinators open, until it is dropped.
    pub async fn keep_open(&self, servers: &[String]) -> ! {
        let mut pause_ms = fastrand::u64(..MAX_FIRST_CHECK_DELAY_MS);
        loop {
            sleep(Duration::from_millis(pause_ms)).await;
            for server in servers {
                self.check(server).await;
            }
            pause_ms = fastrand::u64(CHECK_INTERVAL_MS);
        }
    }

    async fn check(&self, server: &str) {
        let Ok(channel) = self.to(server).await else { return };
        // Opens a session without any message. Both the leader and the followers refuse it.
        let session = async {
            let mut grpc = Grpc::new(channel);
            grpc.ready().await.map_err(|error| Status::unknown(error.to_string()))?;
            let path = PathAndQuery::from_static("/baton.v1.Agents/Session");
            grpc.streaming(Request::new(futures::stream::empty()), path, ProstCodec::<(), ()>::default())
                .await
        };
        match timeout(ANSWER_TIMEOUT, session).await {
            Ok(Ok(_)) => {}
            Ok(Err(status)) => self.forget_if_broken(server, &status),
            Err(_) => self.forget(server),
        }
    }
}
