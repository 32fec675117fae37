//! The latest version of one page, and the updates for its subscribers.

use std::sync::Arc;
use std::time::Duration;

use baton_client::Error;
use tokio::sync::{broadcast, watch};

use crate::pages::PageData;
use crate::pages::form::FormOptions;
use crate::rendered_page::RenderedPage;

/// A browser that is further behind gets the whole page again.
const MAX_PENDING_UPDATES: usize = 32;
/// How long a request waits for the revision that it asks for.
const REVISION_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct PageVersion {
    /// Rises with each visible change.
    pub(crate) version: u64,
    pub(crate) data: PageData,
    /// The page as browsers that receive updates have it.
    rendered: RenderedPage,
}

impl PageVersion {
    pub(crate) fn full_update(&self) -> PageUpdate {
        PageUpdate { version: self.version, patch: self.rendered.diff(None).unwrap_or_default().into() }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct PageUpdate {
    pub(crate) version: u64,
    /// The result of [`RenderedPage::diff`].
    pub(crate) patch: Arc<str>,
}

/// `None` until the first fetch has ended.
type Latest = Option<Result<Arc<PageVersion>, Error>>;

pub(super) struct Feed {
    forms: FormOptions,
    latest: watch::Sender<Latest>,
    updates: broadcast::Sender<PageUpdate>,
}

impl Feed {
    pub(super) fn new(forms: FormOptions) -> Feed {
        Feed { forms, latest: watch::Sender::new(None), updates: broadcast::channel(MAX_PENDING_UPDATES).0 }
    }

    pub(super) fn subscribe(self: &Arc<Self>) -> Subscription {
        Subscription { latest: self.latest.subscribe(), feed: Arc::clone(self) }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.latest.receiver_count() == 0
    }

    pub(super) async fn wait_until_idle(&self) {
        self.latest.closed().await;
    }

    /// Stores new data, and sends an update if the page looks different.
    pub(super) fn publish(&self, data: PageData) {
        let old = self.latest();
        let rendered = data.render(false, &self.forms);
        let patch = rendered.diff(old.as_ref().map(|old| &old.rendered));
        let version = match (&old, data.revision()) {
            (Some(old), _) if patch.is_none() => old.version,
            (Some(old), revision) => revision.unwrap_or(0).max(old.version + 1),
            // The versions of two consoles must not match by accident.
            (None, revision) => revision.unwrap_or_else(|| fastrand::u64(1 << 40..1 << 50)),
        };
        self.latest.send_replace(Some(Ok(Arc::new(PageVersion { version, data, rendered }))));
        if let Some(patch) = patch {
            // This fails if no browser is listening yet.
            let _ = self.updates.send(PageUpdate { version, patch: patch.into() });
        }
    }

    /// Reports why the page cannot be shown, unless there is an earlier version to show.
    pub(super) fn fail(&self, error: Error) {
        if self.latest().is_none() {
            self.latest.send_replace(Some(Err(error)));
        }
    }

    pub(super) fn latest(&self) -> Option<Arc<PageVersion>> {
        self.latest.borrow().as_ref().and_then(|latest| latest.as_ref().ok().map(Arc::clone))
    }
}

/// One reader of a feed.
pub(crate) struct Subscription {
    feed: Arc<Feed>,
    latest: watch::Receiver<Latest>,
}

impl Subscription {
    /// The latest version. Waits a moment if its data is older than `min_revision`.
    pub(crate) async fn latest(&mut self, min_revision: u64) -> Result<Arc<PageVersion>, Error> {
        let is_new_enough = |latest: &Latest| match latest {
            Some(Ok(latest)) => latest.data.has_revision(min_revision),
            Some(Err(_)) => true,
            None => false,
        };
        let _ = tokio::time::timeout(REVISION_TIMEOUT, self.latest.wait_for(is_new_enough)).await;
        let latest = self.latest.wait_for(Option::is_some).await.map(|latest| latest.clone());
        latest.ok().flatten().unwrap_or_else(|| Err(Error::Other("the console is stopping".into())))
    }

    /// The updates from now on.
    pub(crate) fn updates(&self) -> broadcast::Receiver<PageUpdate> {
        self.feed.updates.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_visitor_waits_for_their_own_change() {
        let feed = Arc::new(Feed::new(FormOptions::default()));
        let mut subscription = feed.subscribe();
        feed.publish(PageData::empty_automation(7));
        let mut latest = std::pin::pin!(subscription.latest(8));
        assert!(futures::poll!(latest.as_mut()).is_pending());
        feed.publish(PageData::empty_automation(8));
        assert!(futures::poll!(latest.as_mut()).is_ready());
    }
}
