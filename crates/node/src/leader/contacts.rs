//! Records in the log which regions the coordinators hear.

use std::time::Duration;

use baton_engine::leader::contacts::{CHECK_INTERVAL_MS, FIRST_CHECK_MS, next_command};

use crate::leader::term::LeaderTerm;

/// Proposes what has changed, until the term ends.
pub(super) async fn follow(LeaderTerm { cluster, proposer, clock, .. }: &LeaderTerm) {
    tokio::time::sleep(Duration::from_millis(FIRST_CHECK_MS)).await;
    loop {
        let table = cluster.contacts().clone();
        let (regions, now, now_ms) = (cluster.member_regions(), cluster.uptime(), clock.now().time_ms);
        if let Some(command) = cluster.read(|state| next_command(state, &table, &regions, now, now_ms)) {
            // If it fails, the next check returns it again.
            let _ = proposer.propose(command).await;
        }
        tokio::time::sleep(Duration::from_millis(CHECK_INTERVAL_MS)).await;
    }
}
