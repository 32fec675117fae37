//! What a coordinator does from its election to the end of its term. A new leader does what its predecessor did: it reads
//! the state and acts on it. A takeover needs nothing else.

use std::sync::Arc;
use std::time::Duration;

use baton_engine::leader::outage;
use baton_engine::{Command, State};
use baton_plan::stored;
use futures::FutureExt as _;
use tokio::sync::watch;

use super::propose::{ProposeError, Proposer, RETRY_INTERVAL};
use super::readiness;
use super::term::LeaderTerm;
use super::{
    clients, conditions, contacts, copies, drills, forecasts, handover, keepers, objectives, pilot,
    preference, routes, service_checks,
};
use crate::clock::wall_ms;
use crate::config::Config;
use crate::raft::{Cluster, Leadership, cluster_id};
use crate::threads::BACKGROUND;

/// Runs a leader term whenever this coordinator is the elected leader.
pub(crate) async fn follow_leadership(
    config: Arc<Config>,
    cluster: Cluster,
    current: watch::Sender<Option<Arc<LeaderTerm>>>,
) {
    let mut leadership = cluster.leadership();
    loop {
        let Leadership { leads, term, .. } = *leadership.borrow_and_update();
        if leads {
            tokio::select! {
                () = lead(&config, &cluster, term, &current) => {}
                () = wait_for_loss(leadership.clone(), term) => {}
            }
            if let Some(leader_term) = current.send_replace(None) {
                tracing::info!(term, "no longer leads");
                leader_term.end();
            }
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

async fn wait_for_loss(mut leadership: watch::Receiver<Leadership>, term: u64) {
    // An error means that Raft has stopped, which ends the term too.
    let _ = leadership.wait_for(|seen| !seen.leads || seen.term != term).await;
}

async fn lead(
    config: &Arc<Config>,
    cluster: &Cluster,
    term: u64,
    current: &watch::Sender<Option<Arc<LeaderTerm>>>,
) {
    let Some(leader_term) = begin_term(config, cluster, term).await else { return };
    tracing::info!(term, "leads");
    current.send_replace(Some(Arc::clone(&leader_term)));
    tokio::join!(
        leader_term.expire_leases(),
        leader_term.propose_ticks(),
        cluster.finish_changes(),
        cluster.hand_over_when_unreachable(),
        BACKGROUND.run(background_duties(Arc::clone(config), Arc::clone(&leader_term)).boxed())
    );
}

/// The duties whose cost grows with the state.
async fn background_duties(config: Arc<Config>, term: Arc<LeaderTerm>) {
    tokio::join!(
        conditions::evaluate(&term),
        routes::follow(&term),
        super::hosts::follow(&term),
        copies::follow(&term),
        keepers::follow(&term),
        pilot::follow(&term),
        clients::follow(&term),
        service_checks::follow(&term),
        preference::follow(&config, &term.cluster),
        drills::follow(&config, &term),
        handover::follow(&term),
        contacts::follow(&term),
        readiness::follow(&term),
        forecasts::follow(&term),
        objectives::follow(&term)
    );
}

/// Applies everything that was committed before, then writes the new term into the log. After that entry, proposals of
/// earlier leaders have no effect.
async fn begin_term(config: &Config, cluster: &Cluster, term: u64) -> Option<Arc<LeaderTerm>> {
    cluster.wait_for_first_commit().await;
    let outage = find_outage(cluster).await;
    let clock = cluster.resume_clock();
    let proposer = Proposer::start(cluster.clone(), clock.clone(), term);
    if cluster.read(|state| state.leader.term == 0) {
        begin_with_newest_version(cluster, &proposer).await;
    }
    // A proposal whose answer was lost may have been committed.
    let has_begun = |state: &State| state.leader.term == term && state.leader.node == config.id;
    loop {
        // Proposed together, so that the address adds no round trip to a takeover.
        let begin = proposer.propose(Command::BeginTerm { node: config.id });
        match futures::future::join(begin, super::console::announce(config, cluster, &proposer)).await.0 {
            Ok(_) => break,
            Err(ProposeError::Rejected(_)) => return None,
            Err(ProposeError::NotLeader) if cluster.read(has_begun) => break,
            Err(reason) => {
                tracing::debug!(term, %reason, "cannot lead yet");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
    // The outage must be in the log before any agent is sent anything.
    while let Some(outage) = &outage {
        match proposer.propose(outage.clone()).await {
            Ok(_) => break,
            Err(ProposeError::Rejected(_)) => return None,
            Err(reason) => {
                tracing::debug!(%reason, "the outage cannot be recorded yet");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
    if let Some(time) = cluster.take_time_since_last_leader() {
        baton_observe::record_takeover(time);
    }
    Some(Arc::new(LeaderTerm::new(config, cluster, term, proposer, clock)))
}

/// The command that records a time without a leader before this term, if there was one.
async fn find_outage(cluster: &Cluster) -> Option<Command> {
    let now_ms = wall_ms();
    let detect = |uptimes: &[Duration]| cluster.read(|state| outage::detect(state, now_ms, uptimes));
    // The others are asked only if it matters, because one that does not answer delays the takeover.
    detect(&[])?;
    detect(&cluster.member_uptimes().await)
}

/// Raises a new cluster to the newest version that all of its members knew when it was founded. No operator needs to
/// decide this, because a cluster that never had a leader has no older version to return to. No term begins before
/// that, so the next leader continues if this one dies.
async fn begin_with_newest_version(cluster: &Cluster, proposer: &Proposer) {
    let first = cluster_id::first_version(&cluster.identity().cluster()).unwrap_or(stored::FIRST);
    while cluster.version() < first.min(stored::NEWEST) {
        if let Err(reason) = proposer.propose(Command::RaiseVersion { to: cluster.version() + 1 }).await {
            tracing::debug!(%reason, "the version cannot be raised yet");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
    if cluster.version() < stored::NEWEST {
        tracing::warn!(
            "the cluster begins with an older version, because a member ran an older Baton when it was founded; \
             `baton cluster upgrade finalize` raises it"
        );
    }
}
