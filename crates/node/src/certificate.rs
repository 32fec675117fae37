//! Keeps this coordinator's certificate valid for the address at which the cluster has it.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use baton_identity::credentials::Credentials;
use baton_identity::renewal::keep_signing;
use tokio::time::sleep;

use crate::config::Config;
use crate::raft::Cluster;

/// How often to check whether the cluster has a new address for this coordinator.
const ADDRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Renews the certificate in time, and adds each new host. It begins before `cluster` is open, because opening can need
/// the other members, which refuse an expired certificate. Never returns.
pub(crate) async fn keep_current(
    credentials: Credentials,
    config: Arc<Config>,
    cluster: Arc<OnceLock<Cluster>>,
) {
    let in_cluster = || Some(cluster.get()?.membership().get_node(&config.id)?.address.clone());
    let mut address = config.advertise.clone();
    loop {
        let signing = keep_signing(credentials.clone(), address.clone());
        let moved = async {
            loop {
                sleep(ADDRESS_INTERVAL).await;
                if let Some(new) = in_cluster().filter(|new| *new != address) {
                    return new;
                }
            }
        };
        address = tokio::select! {
            () = signing => return,
            new = moved => new,
        };
    }
}
