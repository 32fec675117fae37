//! Opens TCP connections that use a link again as soon as it returns. TCP alone doubles its wait after each loss, so a cut
//! of five seconds would look like one of eight.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use futures::future::select_all;
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use tokio::net::TcpStream;
use tokio::time::sleep;
use tower::ServiceExt as _;

use crate::names::Names;

/// Long enough for a round trip around the world and one lost packet. It does not include the TLS handshake.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(1);
/// So many attempts begin within that time, unless one gets an answer.
const ATTEMPTS: u32 = 4;
/// A connection ends if the other host acknowledges nothing for this long. The host of a busy process still does.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// Connects to the host and port of this address.
///
/// # Errors
/// If the host refuses, or does not answer within [`DIAL_TIMEOUT`].
pub async fn dial(to: Uri) -> io::Result<TcpStream> {
    let mut tcp = HttpConnector::new_with_resolver(Names);
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_connect_timeout(Some(DIAL_TIMEOUT));
    tcp.set_tcp_user_timeout(Some(SILENCE_TIMEOUT));
    let stream =
        first_answer(|| tcp.clone().oneshot(to.clone())).await.map_err(io::Error::other)?.into_inner();
    retransmit_steadily(&stream);
    Ok(stream)
}

/// Lets the kernel repeat a lost packet at a fixed rate. The connections of a listener inherit that.
pub fn retransmit_steadily(socket: impl AsFd) {
    // A kernel without this option only recovers more slowly.
    let _ = rustix::net::sockopt::set_tcp_thin_linear_timeouts(socket, true);
}

async fn first_answer<F: Future>(attempt: impl Fn() -> F) -> F::Output {
    let attempts = (0..ATTEMPTS).map(|number| {
        let attempt = attempt();
        Box::pin(async move {
            if number > 0 {
                sleep(DIAL_TIMEOUT / ATTEMPTS * number).await;
            }
            attempt.await
        })
    });
    select_all(attempts).await.0
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::pending;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn another_attempt_begins_only_while_the_earlier_ones_are_silent() {
        for lost in 0..ATTEMPTS {
            let begun = Cell::new(0);
            let attempt = async || {
                if begun.replace(begun.get() + 1) < lost {
                    pending::<()>().await;
                }
            };
            first_answer(attempt).await;
            assert_eq!(begun.get(), lost + 1);
        }
    }
}
