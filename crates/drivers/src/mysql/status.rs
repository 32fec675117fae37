//! The verb `status`.

use anyhow::{Result, ensure};

use super::clients;
use super::examine::require_first_setup;
use super::follow::clean_up;
use super::import::count_imported;
use super::launcher::{CREATING, Launcher};
use super::ledger::Ledger;
use super::promotion::{Promotion, record_events};
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use super::synchronous::{Commits, SemiSync};
use crate::call::Outputs;
use crate::failure::{Cause, has_cause};
use crate::host::daemon::Daemon;
use crate::host::files;
use crate::lineage;
use crate::monitor::Activity;

/// The transaction that the applier works on, or its last one if it is stopped.
pub(super) const UNAPPLIED: &str = "SELECT COALESCE(TIMESTAMPDIFF(SECOND, COALESCE(MIN(IF(applying_transaction <> '', applying_transaction_immediate_commit_timestamp, NULL)), \
    MAX(IF(service_state = 'OFF', last_applied_transaction_immediate_commit_timestamp, NULL))), NOW(6)), 0) \
    FROM performance_schema.replication_applier_status_by_worker WHERE channel_name = ''";
const RESCUABLE: &str =
    "CASE WHEN @@binlog_encryption THEN 'none' WHEN @@sync_binlog <> 1 THEN 'most' ELSE 'all' END";

pub(super) fn status(side: &Side) -> Result<Outputs> {
    or_absent(side, of_running(side))
}

/// The answer of a server that runs, or else the role of one that does not.
pub(super) fn or_absent(side: &Side, answer: Result<Outputs>) -> Result<Outputs> {
    match answer {
        Err(error) if has_cause(&error, &[Cause::Starting]) => Ok(vec![("role", "starting".to_owned())]),
        Err(error) if has_cause(&error, &[Cause::Absent]) => {
            let address = side.values.address()?;
            Launcher::find(side)?.status_without_socket(&address, &Session::remote(side, &address))
        }
        answer => answer,
    }
}

/// A replica without `read_only` takes writes, whatever its replication does.
pub(super) fn activity(session: &mut Session) -> Result<Option<Activity>> {
    Ok(Some(if session.get("@@read_only")? == "0" { Activity::Writes } else { Activity::Replicates }))
}

fn of_running(side: &Side) -> Result<Outputs> {
    let session = &mut Session::local(side)?;
    let kept = require_first_setup(side, session)?;
    let (mut state, ledger, is_complete) = Ledger::observe(session)?;
    ensure!(
        is_complete || state.is_primary(),
        "Baton is still reading the replica's own transactions in its binary log"
    );
    // A database that runs is whole, whoever has put it there.
    _ = files::unlink(&state.data.join(CREATING));
    _ = clean_up(side, session, &state.data);
    if !state.is_guarded && !side.values.has(baton_plan::managed::IS_RELEASED) {
        // A server that restarts takes no writes until Baton has seen its data. A full disk must not hide its role.
        _ = session.run("SET PERSIST_ONLY super_read_only = ON");
    }
    let is_errant = !state.is_primary() && !ledger.errant(&state).is_empty();
    // A package starts a new server writable. It is no primary, because it has neither a transaction nor Baton's user.
    let is_new = state.executed.is_empty()
        && state.promotion.lineage.is_empty()
        && !session.get("CURRENT_USER()")?.starts_with(&format!("{}@", side.values.get("user")));
    let last = kept.clone().unwrap_or_default();
    let mut outputs = if state.is_primary() && !is_new {
        of_primary(side, session, &mut state, last)?
    } else {
        of_standby(side, session, &mut state, last)?
    };
    if kept.as_ref() != Some(&state.promotion) {
        state.promotion.keep(&state.data);
    }
    let lineage = match state.promotion.lineage.as_str() {
        "" => lineage::NONE.to_owned(),
        lineage if is_errant => format!("{lineage}-errant"),
        lineage => lineage.to_owned(),
    };
    outputs.extend([("lineage", lineage), ("position", state.position().to_string())]);
    Ok(outputs)
}

fn of_primary(side: &Side, session: &mut Session, state: &mut State, kept: Promotion) -> Result<Outputs> {
    let commits = Commits::read(side, session)?;
    // Somebody has dropped or restored the table.
    let is_lost = kept.writer == state.uuid && kept.lineage != state.promotion.lineage;
    if is_lost || !state.is_writer() {
        let promotion = if is_lost { kept } else { state.next_promotion(&lineage::new_id()) };
        promotion.write(session, &state.data)?;
        *state = State::read(session)?;
    }
    if commits != Commits::Blocked {
        _ = record_events(session);
    }
    Ok([
        vec![
            ("role", "primary".to_owned()),
            ("follows", false.to_string()),
            ("rescuable", session.get(RESCUABLE)?),
        ],
        commits.outputs(),
    ]
    .concat())
}

fn of_standby(side: &Side, session: &mut Session, state: &mut State, kept: Promotion) -> Result<Outputs> {
    let mut outputs = vec![("role", "standby".to_owned())];
    count_imported(side, session, state)?;
    let is_receiving = state.receiver == Thread::Running;
    if is_receiving && state.promotion.lineage.is_empty() && state.source == kept.writer {
        state.promotion = kept;
    }
    // A copy goes on receiving while a backup holds its applier, and a promotion would apply all of that.
    let backup = if state.applier == Thread::Stopped { clients::backup(session, state)? } else { None };
    let follows = is_receiving
        && state.source == state.promotion.writer
        && (state.applier == Thread::Running || backup.is_some())
        && !state.has_forgotten()
        && SemiSync::read(session)?.suits_copy(&side.values);
    outputs.push(("follows", follows.to_string()));
    outputs.push(("unapplied", session.column(UNAPPLIED)?.concat()));
    outputs.extend(backup.map(|id| {
        (
            "warning",
            format!(
                "the applier in {} is stopped, and Baton waits for the backup in the session {id}",
                side.values.get("region")
            ),
        )
    }));
    if follows && !state.is_super_read_only {
        _ = session.run("SET GLOBAL super_read_only = ON");
    }
    Ok(outputs)
}
