//! The verbs of a move: `prepare`, `stop` and `promote`.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use super::import::count_imported;
use super::launcher::Launcher;
use super::ledger::Ledger;
use super::login::Login;
use super::promotion::enable_events;
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use super::synchronous::commit_alone;
use super::{clients, examine};
use crate::exit::{refusal, refuse, shortfall};
use crate::failure::{Cause, has_cause};
use crate::findings::permit_move;
use crate::host::daemon::Daemon;
use crate::lineage;
use crate::progress::Progress;
use crate::rescue;
use crate::runtime::{block_on, holds_within};

const READ_ONLY: &str = "SET PERSIST super_read_only = ON";
const MAY_BE_HELD: &str = "a backup's lock or a long query may hold it up";

pub(super) fn prepare(side: &Side) -> Result<()> {
    let values = &side.values;
    permit_move(values, examine::find(side))?;
    let own = &mut Session::local(side)?;
    if values.is_primary()? {
        let copy = &mut Session::remote(side, &values.standby()?)?;
        return await_no_obstacle(|| obstacle(own, copy));
    }
    let (state, ledger, _) = Ledger::observe(own)?;
    if !ledger.errant(&state).is_empty() {
        refuse!("the replica has errant transactions: {}", ledger.errant(&state));
    }
    // `ready` asks only the side that would take over.
    if values.variable("BATON_MODE") == "ready"
        && !own.applies_within(&Session::remote(side, &values.primary()?)?.executed()?, 3)?
    {
        refuse!("the replica has not applied the primary's transactions within three seconds; {MAY_BE_HELD}");
    }
    Ok(())
}

/// Why a move would keep clients waiting now, or end a backup.
fn obstacle(primary: &mut Session, copy: &mut Session) -> Result<Option<String>> {
    for (name, session) in [("replica", &mut *copy), ("primary", &mut *primary)] {
        let state = State::read(session)?;
        if let Some(id) = clients::backup(session, &state)? {
            return Ok(Some(format!(
                "the session {id} holds the {name} with a backup's lock or a stopped applier; let it end, or end it"
            )));
        }
    }
    if !copy.applies_within(&primary.executed()?, 2)? {
        return Ok(Some(format!("the replica has not caught up within ten seconds; {MAY_BE_HELD}")));
    }
    Ok(clients::long_writer(primary)?.map(|id| {
        format!("the session {id} has been writing for more than two seconds; let it end, or end it")
    }))
}

fn await_no_obstacle(mut find: impl FnMut() -> Result<Option<String>>) -> Result<()> {
    let mut last = None;
    holds_within(Duration::from_secs(10), || {
        last = find()?;
        Ok(last.is_none())
    })?;
    last.map_or(Ok(()), |text| Err(refusal(text)))
}

/// Outside of a restart, the server stays up and becomes read-only, which is much faster.
pub(super) fn stop(side: &Side) -> Result<()> {
    if side.values.stops_for_restart()? {
        return Launcher::find(side)?.shut_down();
    } else if side.values.stops_for_rescue() && !greets(side) {
        return Launcher::find(side)?.kill();
    }
    let session = Session::local(side);
    if side.values.hands_over()? {
        return match session {
            Err(error) if has_cause(&error, &[Cause::Absent]) => Ok(()),
            session => hand_over(side, &mut session.map_err(|error| refusal(format!("{error:#}")))?),
        };
    }
    let patience_s = if side.values.stops_for_rescue() { 1 } else { 3 };
    session
        .and_then(|session| demote(&mut session.waiting(patience_s)))
        .or_else(|_| Launcher::find(side)?.kill())
}

/// Tells a frozen server sooner than a login does.
fn greets(side: &Side) -> bool {
    let greeting = async { tokio::net::UnixStream::connect(&side.socket).await?.readable().await };
    matches!(
        block_on(async { tokio::time::timeout(Duration::from_millis(300), greeting).await }),
        Ok(Ok(Ok(())))
    )
}

/// The sessions end first, so that no client hears of a commit that has stopped waiting for a copy.
pub(super) fn demote(session: &mut Session) -> Result<()> {
    clients::end_all(session)?;
    commit_alone(session)?;
    session.run(READ_ONLY)
}

fn hand_over(side: &Side, session: &mut Session) -> Result<()> {
    let address = side.values.standby()?;
    let copy = &mut Session::remote(side, &address).map_err(|error| refusal(format!("{error:#}")))?;
    // Writes that are under way get two seconds.
    let locked =
        session.run(READ_ONLY).or_else(|_| clients::end_all(session).and_then(|()| session.run(READ_ONLY)));
    locked.context("the primary cannot become read-only")?;
    // The closed port will cut the replication too.
    let last = session.executed()?;
    let has_all = holds_within(Duration::from_secs(5), || {
        Ok(State::read(copy)?.available_transactions().contains(&last))
    })?;
    ensure!(has_all, "the replica at {address} has not received the last transactions within five seconds");
    Ok(())
}

pub(super) fn promote(side: &Side) -> Result<()> {
    let session = &mut Session::local(side)?.waiting(60);
    let _lock = rescue::lock(session.get("@@datadir")?.as_ref())?;
    let state = State::read(session)?;
    // Clients are waiting now. In a planned move, `prepare` has waited for backups, and readers may go on.
    if !side.values.is_planned() || clients::backup(session, &state)?.is_some() {
        clients::end_all(session)?;
    }
    commit_alone(session)?;
    if state.receiver != Thread::Missing {
        session.control("STOP REPLICA IO_THREAD")?;
        let applied = apply_relay_log(side, session);
        require_announced(side, session, &applied)?;
        applied?;
        session.stop_replica()?;
        if let Ok(Some(login)) = Login::of_channel(session) {
            login.record(side, session);
        }
        session.control("RESET REPLICA ALL")?;
    } else {
        require_announced(side, session, &Ok(()))?;
    }
    session.run("SET PERSIST_ONLY super_read_only = ON; SET GLOBAL read_only = ON")?;
    let (state, ledger, _) = Ledger::observe(session)?;
    session.run("SET GLOBAL super_read_only = OFF")?;
    state.next_promotion(&lineage::new_id()).write(session, &state.data)?;
    ledger.publish(session)?;
    enable_events(session)?;
    session.run("SET GLOBAL read_only = OFF")
}

/// Only applied transactions count. The relay log stays, and `status` no longer counts what its applier has failed on.
fn require_announced(side: &Side, session: &mut Session, applied: &Result<()>) -> Result<()> {
    let state = State::read(session)?;
    let position = state.promotion.position_of(&state.executed.plus(&state.owned.of_server(&state.uuid)));
    let Some(announced) = side.values.announced_position().filter(|announced| position < *announced) else {
        return Ok(());
    };
    let cause = match (applied, &state.applier) {
        (Err(error), _) => format!("{error:#}"),
        (_, Thread::Failed { text, .. }) => format!("its applier has failed: {text}"),
        _ => "its relay log lacks them".to_owned(),
    };
    Err(shortfall(format!(
        "the replica has not applied {} announced transactions: {cause}",
        announced - position
    )))
}

/// The primary may have acknowledged all of it, so nothing but a person gives it up.
fn apply_relay_log(side: &Side, session: &mut Session) -> Result<()> {
    const APPLYING: &str = "applying the relay log";
    let mut state = State::read(session)?;
    count_imported(side, session, &mut state)?;
    let goal = state.received.minus(&state.executed);
    if goal.is_empty() {
        return Ok(());
    }
    let mut progress = Progress::begin(APPLYING, Some(goal.count()));
    session.control("START REPLICA SQL_THREAD")?;
    while !session.applies_within(&goal, 1)? {
        let state = State::read(session)?;
        let left = goal.minus(&state.executed).count();
        if let Thread::Failed { text, .. } = &state.applier {
            let reset = session.translate("RESET REPLICA");
            bail!(
                "the replica keeps {left} transactions in its relay log, and cannot apply them; correct the cause, or give them up with {reset}: {text}"
            );
        }
        progress.report(goal.count() - left, APPLYING);
        clients::end_all(session)?;
        session.control("START REPLICA SQL_THREAD")?;
    }
    Ok(())
}
