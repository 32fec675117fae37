//! Removes this leader when a drill has reached the step for that.

use std::time::Duration;

use baton_engine::Command;
use baton_engine::command::{LeaderDrill, LeaderFault};
use tokio::time::sleep;

use super::term::LeaderTerm;
use crate::config::Config;
use crate::drill::fault;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn follow(config: &Config, term: &LeaderTerm) {
    loop {
        sleep(POLL_INTERVAL).await;
        let Some((run, how)) = term.cluster.machine().find_leader_fault() else { continue };
        // The end of the term drops this future, so only a leader that has stayed gets a result.
        let reason = resign(config, term, how).await.err().unwrap_or_else(|| "no other was elected".into());
        let result = LeaderDrill { passed: None, reason, gap_ms: None };
        // If this fails, the drill is still due in the next round.
        let _ = term
            .propose_for("baton".into(), |request| Command::RecordLeaderDrill { request, run, result })
            .await;
    }
}

async fn resign(config: &Config, term: &LeaderTerm, how: LeaderFault) -> Result<(), String> {
    term.cluster.check_drill_terms(how, false).await?;
    // The gap counts from the last entry.
    term.propose_until_known(Command::Tick).await;
    fault::inject(config, &term.cluster, how).await?;
    sleep(2 * fault::duration(config)).await;
    Ok(())
}

/// Keeps a report back while its drill waits for the next leader, so that even the shortest step spans the takeover.
pub(crate) async fn hold_report(term: &LeaderTerm, run: &str) {
    while term.cluster.machine().may_drill_leader()
        && term.cluster.read(|state| state.due_leader_fault(run).is_some())
        && !*term.over().borrow()
    {
        sleep(POLL_INTERVAL).await;
    }
}
