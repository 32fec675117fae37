//! The services and the readiness of plans, for the overview. With many services, reading them is slow, so it happens in the
//! background and never delays a question.

use std::sync::Arc;
use std::time::Duration;

use baton_client::view::{ReadinessList, Service};
use baton_client::{Client, Error};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::{readiness, services};
use crate::feeds::PAUSE_FACTOR;

/// After this time, a new page is shown without the first answer.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Asking a busy coordinator again would only add to its work.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Outlook {
    /// Worst first. `None` while no coordinator has answered.
    pub(super) services: Option<Vec<Service>>,
    pub(super) readiness: ReadinessList,
}

impl Outlook {
    /// Fetches it, and keeps it up to date until the last receiver is dropped.
    pub(super) async fn follow(client: &Client) -> watch::Receiver<Arc<Outlook>> {
        let client = client.clone().with_deadline(READ_TIMEOUT).with_attempt(READ_TIMEOUT);
        let (sender, mut receiver) = watch::channel(Arc::default());
        tokio::spawn(async move {
            while !sender.is_closed() {
                let began = Instant::now();
                let (services, readiness) = tokio::join!(services::fetch(&client), readiness::fetch(&client));
                // A coordinator of an older release refuses the request.
                if !services.as_ref().is_err_and(Error::is_no_quorum) {
                    sender.send_replace(Arc::new(Outlook {
                        services: Some(services.unwrap_or_default()),
                        readiness,
                    }));
                }
                sleep((began.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE)).await;
            }
        });
        let _ = timeout(FIRST_ANSWER_TIMEOUT, receiver.changed()).await;
        receiver
    }
}
