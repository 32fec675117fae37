//! The other sessions of a server.

use anyhow::Result;

use super::session::Session;
use super::state::{State, Thread};
use crate::failure::has_code;

const OTHERS: &str = "SELECT id FROM information_schema.processlist WHERE id <> CONNECTION_ID()
    AND user NOT IN ('system user', 'unauthenticated user') AND command NOT IN ('Daemon', 'Binlog Dump', 'Binlog Dump GTID')";
const OLD_TRANSACTIONS: &str = "SELECT trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_started < NOW() - INTERVAL 2 SECOND";
/// `FLUSH TABLES WITH READ LOCK`, `LOCK INSTANCE FOR BACKUP` and `LOCK TABLES … READ`.
const LOCKS: &str = "SELECT processlist_id FROM performance_schema.metadata_locks JOIN performance_schema.threads ON thread_id = owner_thread_id
    WHERE lock_status = 'GRANTED' AND (object_type IN ('GLOBAL', 'BACKUP LOCK') AND lock_type = 'SHARED' OR lock_type = 'SHARED_READ_ONLY')";

fn find(session: &mut Session, among: &str) -> Result<Option<String>> {
    let others = session.column(OTHERS)?;
    Ok(session.column(among)?.into_iter().find(|id| others.contains(id)))
}

/// The session of a backup that holds a replica still: with a lock, or by reading while the applier is stopped.
pub(super) fn backup(session: &mut Session, state: &State) -> Result<Option<String>> {
    match find(session, LOCKS)? {
        None if state.applier == Thread::Stopped => find(session, OLD_TRANSACTIONS),
        holder => Ok(holder),
    }
}

/// A session whose end would keep all clients waiting for its rollback.
pub(super) fn long_writer(session: &mut Session) -> Result<Option<String>> {
    find(session, &format!("{OLD_TRANSACTIONS} AND trx_rows_modified > 0"))
}

pub(super) fn end_all(session: &mut Session) -> Result<()> {
    const ENDED_OR_PROTECTED: [&str; 2] = ["1094", "1095"];
    session.column(OTHERS)?.iter().try_for_each(|id| match session.run(&format!("KILL {id}")) {
        Err(error) if has_code(&error, &ENDED_OR_PROTECTED) => Ok(()),
        ended => ended,
    })
}
