//! Notifies systemd of the state of this process.

use std::future::pending;

use sd_notify::NotifyState;
use tokio::time::sleep;

/// Tells systemd that this process has started, if systemd asks for that.
pub fn started() {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready]) {
        tracing::warn!(%error, "systemd cannot be told that this process has started");
    }
}

/// Tells systemd's watchdog that this process runs, if its unit has one. Poll it in the loop that must not hang.
pub async fn feed_watchdog() -> ! {
    let Some(timeout) = sd_notify::watchdog_enabled() else { pending().await };
    loop {
        if let Err(error) = sd_notify::notify(&[NotifyState::Watchdog]) {
            tracing::warn!(%error, "systemd cannot be told that this process runs, and may restart it");
        }
        sleep(timeout / 4).await;
    }
}
