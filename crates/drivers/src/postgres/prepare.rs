//! The verb `prepare`, on both sides of a planned move, and for `baton ready` and drills.

use std::time::Duration;

use anyhow::Result;

use super::examine::{self, is_disk_full};
use super::session::Session;
use super::side::Side;
use crate::exit::refuse;
use crate::runtime::holds_within;

const PATIENCE: Duration = Duration::from_secs(10);

pub(super) fn prepare(side: &Side) -> Result<()> {
    crate::findings::permit_move(&side.values, examine::find(side))?;
    if side.values.is_planned() && side.values.is_primary()? { catch_up(side) } else { Ok(()) }
}

/// Makes the stop of the primary short.
pub(super) fn catch_up(side: &Side) -> Result<()> {
    if is_disk_full(side)? {
        refuse!(
            "the disk of {side} is full, so a checkpoint could crash the server; make room, or move with --mode ungraceful"
        );
    }
    let (primary, standby) = (Session::local(side)??, Session::open(side, &side.values.standby()?)?);
    let reaches = |function: &str| {
        let position = primary.flushed()?;
        holds_within(PATIENCE, || {
            standby.get(&format!("coalesce({function}() - '0/0' >= {position}, false)"))
        })
    };
    // A checkpoint may remove log that the standby has not received.
    if !reaches("pg_last_wal_receive_lsn")? {
        refuse!("the replica is more than ten seconds behind; try again when it has caught up");
    }
    primary.run_while("CHECKPOINT", |_| Ok(()))?;
    if !reaches("pg_last_wal_replay_lsn")? {
        refuse!(
            "the replica's replay is more than ten seconds behind; end the queries that block it, or wait until it has caught up"
        );
    }
    // The stop would wait for a subscriber that reads nothing.
    let stalled = format!(
        "pg_replication_slots JOIN pg_stat_replication ON pid = active_pid WHERE slot_type = 'logical' AND coalesce(write_lsn - '0/0', 0) < {}",
        primary.flushed()?
    );
    if !holds_within(PATIENCE, || primary.get(&format!("SELECT count(*) = 0 FROM {stalled}")))? {
        println!(
            "disconnected: {}",
            primary.run(&format!("SELECT slot_name, pg_terminate_backend(pid) FROM {stalled}"))?.join(", ")
        );
    }
    Ok(())
}
