//! The verbs of a move: `prepare`, `stop` and `promote`.

use std::time::Duration;

use anyhow::Result;

use super::examine;
use super::mark::Mark;
use super::session::Session;
use super::side::{FOLLOW_NOBODY, Side};
use crate::exit::{refusal, refuse};
use crate::failure::{Cause, has_cause};
use crate::findings::permit_move;
use crate::host::daemon::Daemon;
use crate::runtime::holds_within;

pub(super) fn prepare(side: &Side) -> Result<()> {
    permit_move(&side.values, examine::find(side))?;
    if side.values.is_primary()? {
        await_copy(side, &mut Session::local(side)?, Duration::from_secs(10))?;
    }
    Ok(())
}

/// Waits until the other side has all that this primary has now.
fn await_copy(side: &Side, primary: &mut Session, patience: Duration) -> Result<()> {
    let (own, address) = (primary.info()?, side.values.standby()?);
    let has_all = || {
        let copy = Session::remote(side, &address)?.info()?;
        let is_same_stream = copy.require("master_replid")? == own.require("master_replid")?;
        anyhow::Ok(is_same_stream && copy.number("master_repl_offset")? >= own.number("master_repl_offset")?)
    };
    let mut last = Ok(false);
    let has_caught_up = own.require("role")? != "master"
        || holds_within(patience, || {
            last = has_all();
            Ok(matches!(last, Ok(true)))
        })?;
    if !has_caught_up {
        let cause = last.err().map(|error| format!(": {error:#}")).unwrap_or_default();
        refuse!(
            "the replica at {address} has not caught up within {} s, so this side goes on serving{cause}",
            patience.as_secs()
        );
    }
    Ok(())
}

/// Outside of a restart, the server stays up as a replica of nobody, so that it keeps its data without loading it again.
pub(super) fn stop(side: &Side) -> Result<()> {
    side.guard_restarts();
    if side.values.stops_for_restart()? {
        return side.shut_down();
    }
    let session = Session::local(side);
    if side.values.hands_over()? {
        return match session {
            Err(error) if has_cause(&error, &[Cause::Absent]) => Ok(()),
            session => hand_over(side, &mut session.map_err(|error| refusal(format!("{error:#}")))?),
        };
    }
    // A server that rejects the command may still be able to save its data.
    let stopped = session
        .and_then(|mut session| session.run(&FOLLOW_NOBODY).inspect_err(|_| _ = session.run(&["SAVE"])));
    stopped.or_else(|_| side.kill())
}

fn hand_over(side: &Side, session: &mut Session) -> Result<()> {
    Mark::read(side, session)?;
    // The pause outlasts the wait and its last request, and ends by itself if this verb is killed.
    session.run(&["CLIENT", "PAUSE", "12000", "WRITE"])?;
    let stopped =
        await_copy(side, session, Duration::from_secs(5)).and_then(|()| session.run(&FOLLOW_NOBODY));
    stopped.and(session.run(&["CLIENT", "UNPAUSE"]))
}

pub(super) fn promote(side: &Side) -> Result<()> {
    side.guard_restarts();
    let session = &mut Session::local(side)?;
    session.run(&["REPLICAOF", "NO", "ONE"])?;
    Mark::begin_lineage(side, session)
}
