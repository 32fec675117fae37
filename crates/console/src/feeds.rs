//! One feed for each page that somebody has open. A page is fetched and rendered once, however many browsers show it.

mod feed;
mod source;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use baton_client::Client;
use tokio::time::sleep;

use crate::pages::PageId;
use crate::pages::form::FormOptions;
use feed::Feed;
pub(crate) use feed::{PageUpdate, PageVersion, Subscription};

/// How long a feed stays after the last browser has left. People reload pages and follow links.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after a poll is at least this many times as long as the poll, so large pages cannot overload a coordinator.
pub(crate) const PAUSE_FACTOR: u32 = 20;

pub(crate) struct Feeds {
    client: Client,
    forms: FormOptions,
    feeds: Mutex<HashMap<PageId, Arc<Feed>>>,
}

impl Feeds {
    pub(crate) fn new(client: Client, forms: FormOptions) -> Arc<Feeds> {
        Arc::new(Feeds { client, forms, feeds: Mutex::default() })
    }

    fn feeds(&self) -> MutexGuard<'_, HashMap<PageId, Arc<Feed>>> {
        self.feeds.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn subscribe(self: &Arc<Self>, page: &PageId) -> Subscription {
        let mut feeds = self.feeds();
        if let Some(feed) = feeds.get(page) {
            return feed.subscribe();
        }
        let feed = Arc::new(Feed::new(self.forms.clone()));
        let subscription = feed.subscribe();
        feeds.insert(page.clone(), Arc::clone(&feed));
        tokio::spawn(Arc::clone(self).follow(page.clone(), feed));
        subscription
    }

    /// Keeps a feed up to date until it has no subscribers.
    async fn follow(self: Arc<Self>, page: PageId, feed: Arc<Feed>) {
        let remove_when_idle = async {
            loop {
                feed.wait_until_idle().await;
                if feed.latest().is_some() {
                    sleep(IDLE_TIMEOUT).await;
                }
                let mut feeds = self.feeds();
                if feed.is_idle() {
                    feeds.remove(&page);
                    return;
                }
            }
        };
        tokio::select! {
            () = remove_when_idle => {}
            () = source::follow(&self.client, &page, &feed) => {}
        }
    }
}
