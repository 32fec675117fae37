//! Who leads, according to Raft's metrics.

use openraft::async_runtime::WatchReceiver;
use openraft::errors::Fatal;
use tokio::sync::watch;

use super::store::state_machine::Raft;
use super::types::*;
use crate::tasks::spawn;

/// The leader and the term, as this member knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The term.
    pub term: u64,
    /// The leader, if one is known.
    pub leader: Option<(u64, Member)>,
    /// Whether this member leads.
    pub leads: bool,
}

impl Leadership {
    pub(crate) fn leader_id(&self) -> Option<u64> {
        self.leader.as_ref().map(|(id, _)| *id)
    }
}

/// Follows Raft's metrics until Raft stops, and ends the process if Raft has failed.
pub(super) fn follow(raft: &Raft) -> watch::Receiver<Leadership> {
    let mut metrics = raft.metrics();
    let (sender, receiver) = watch::channel(Leadership::default());
    spawn(async move {
        loop {
            let (leadership, running) = {
                let seen = metrics.borrow_watched();
                (leadership_of(&seen), seen.running_state.clone())
            };
            match running {
                Ok(()) => {}
                Err(Fatal::Stopped) => return,
                Err(fatal) => {
                    // A runtime that shuts down drops Raft's tasks one by one, which the others report as a failure. It
                    // starts no new task, so only a real failure ends the process.
                    let _ = spawn(async move {
                        end(&format!("Raft has stopped: {fatal}. Restart this coordinator"))
                    })
                    .await;
                    return;
                }
            }
            sender.send_if_modified(|known| {
                let changed = *known != leadership;
                *known = leadership;
                changed
            });
            if metrics.changed().await.is_err() {
                return;
            }
        }
    });
    receiver
}

fn leadership_of(metrics: &openraft::RaftMetrics<Types>) -> Leadership {
    let membership = metrics.membership_config.membership();
    let leader = metrics.current_leader;
    Leadership {
        term: metrics.current_term,
        leader: leader.and_then(|id| Some((id, membership.get_node(&id)?.clone()))),
        leads: metrics.state.is_leader(),
    }
}

/// Ends the process with a message, because continuing could acknowledge what is not durable.
pub(super) fn end(sentence: &str) -> ! {
    tracing::error!("{sentence}");
    eprintln!("baton: {sentence}");
    std::process::exit(1)
}
