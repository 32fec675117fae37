//! Makes the coordinators of joined hosts members. The state says what is left, so any leader finishes a join.

use std::collections::BTreeSet;
use std::time::Duration;

use baton_engine::Command;
use baton_engine::access::AccessChange;
use baton_engine::access::hosts::HostChange;
use baton_engine::command::Request;
use tokio::time::sleep;

use crate::leader::term::LeaderTerm;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// A cluster with two votes stops when either is lost, so the second vote waits for the third.
const MIN_VOTERS: usize = 3;

pub(super) async fn follow(term: &LeaderTerm) {
    loop {
        sleep(CHECK_INTERVAL).await;
        let (wanted, is_forming) = term.cluster.read(|state| {
            let hosts = &state.access.hosts;
            let all = hosts
                .by_name
                .values()
                .filter_map(|host| Some((host.coordinator.clone()?, host.region.clone())));
            (Vec::from_iter(all.filter(|((id, _), _)| !state.retired.contains(id))), hosts.is_forming)
        });
        let (voters, mut learners) = (term.cluster.voters(), BTreeSet::new());
        for ((id, address), region) in
            wanted.into_iter().filter(|((id, _), _)| voters.iter().all(|(voter, _)| voter != id))
        {
            match term.cluster.add_member(id, region, address).await {
                Ok(()) => _ = learners.insert(id),
                Err(reason) => tracing::debug!(id, %reason, "the coordinator of a host cannot be added yet"),
            }
        }
        if !learners.is_empty()
            && voters.len() + learners.len() >= MIN_VOTERS
            && let Err(reason) = term.cluster.promote_members(learners).await
        {
            tracing::debug!(%reason, "the coordinators of new hosts cannot vote yet");
        }
        if is_forming && term.cluster.voters().len() >= MIN_VOTERS {
            let change = AccessChange::Host(Box::new(HostChange::Formed));
            let _ = term
                .proposer
                .propose(Command::ChangeAccess { request: Request::new("complete cluster", "baton"), change })
                .await;
        }
    }
}
