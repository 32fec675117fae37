//! Records the address of the leader's console, to which notifications link.

use baton_engine::Command;

use super::propose::Proposer;
use crate::config::Config;
use crate::raft::Cluster;

/// Proposes the address, unless the state has it.
pub(crate) async fn announce(config: &Config, cluster: &Cluster, proposer: &Proposer) {
    let url = config.console_url.clone();
    if cluster.read(|state| state.rules().shares_console() && state.access.console_url != url)
        && let Err(error) = proposer.propose(Command::AnnounceConsole { url }).await
    {
        tracing::debug!(%error, "the console's address was not recorded");
    }
}
