//! The verb `release`: the server keeps its present role, and gets back what Baton has replaced.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use baton_plan::managed::REMAINS;

use super::follow::{clean_up, clone, surplus};
use super::login::Login;
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use super::{launcher, ledger, synchronous};
use crate::call::Outputs;
use crate::host::{boot_guard, discard, files};
use crate::lineage;
use crate::runtime::holds_within;

pub(super) fn release(side: &Side) -> Result<Outputs> {
    let mut remains = match Session::local(side) {
        Ok(mut session) => release_running(side, &mut session)?,
        Err(error) if side.values.is_primary().unwrap_or(true) => return Err(error),
        Err(error) => vec![format!(
            "the server keeps all that Baton has changed, also `super_read_only = ON` and its login for replication: {error:#}"
        )],
    };
    boot_guard::remove(side.values.service())?;
    remains.extend(discard::describe(&surplus::saved_files(side).unwrap_or_default()));
    Ok(vec![(REMAINS, remains.join("\n"))])
}

fn release_running(side: &Side, session: &mut Session) -> Result<Vec<String>> {
    let (state, mut remains) = (State::read(session)?, Vec::new());
    _ = clean_up(side, session, &state.data);
    if side.values.is_primary().unwrap_or(!state.is_read_only) {
        session.run("SET PERSIST_ONLY super_read_only = OFF; SET PERSIST_ONLY read_only = OFF")?;
        remains.push(
            "the primary has `super_read_only = OFF` and `read_only = OFF` persisted, so it starts writable"
                .to_owned(),
        );
    } else {
        remains.push("the replica has `super_read_only = ON` persisted, so it starts read-only".to_owned());
        if state.receiver != Thread::Missing {
            remains.push(give_login_back(side, session, &state)?);
        }
    }
    Login::forget(session)?;
    remains.extend(synchronous::give_back(side, session)?);
    remains.extend(list_leftovers(session, &state.data)?);
    Ok(remains)
}

/// Returns what the channel has afterwards.
fn give_login_back(side: &Side, own: &mut Session, state: &State) -> Result<String> {
    let present = Login::of_channel(own)?.unwrap_or_else(|| Login::of_baton(side));
    let mut user = present.user.clone();
    if user == side.values.get("user")
        && state.receiver == Thread::Running
        && let Ok(mut primary) = side.values.primary().and_then(|address| Session::remote(side, &address))
    {
        for login in Login::candidates(side, own, &mut primary)? {
            // The last one is that of Baton, which the channel has unless another has been tried.
            if login.user == user || receives_with(own, &login)? {
                user = login.user;
                break;
            }
            user = login.user;
        }
    }
    let whose =
        if user == side.values.get("user") { ", which is Baton's login, so keep that user" } else { "" };
    Ok(format!(
        "the replica replicates as the user {user}{whose}. If Baton has set its channel up, that uses auto-positioning, and connects again each second"
    ))
}

/// The applier and the relay log stay as they are.
fn receives_with(session: &mut Session, login: &Login) -> Result<bool> {
    session.control("STOP REPLICA IO_THREAD")?;
    login.apply(session).and(session.control("START REPLICA IO_THREAD"))?;
    holds_within(Duration::from_secs(5), || Ok(State::read(session)?.receiver != Thread::Connecting))?;
    // A user without the right to replicate is rejected just after its login.
    let has_failed = || Ok(State::read(session)?.receiver != Thread::Running);
    Ok(!holds_within(Duration::from_secs(1), has_failed)?)
}

fn list_leftovers(session: &mut Session, data: &Path) -> Result<Vec<String>> {
    const PLUGINS: &str = "SELECT plugin_name FROM information_schema.plugins WHERE plugin_name IN ('clone', 'rpl_semi_sync_source', 'rpl_semi_sync_replica')";
    let plugins = session.column(PLUGINS)?.join(", ");
    let mut remains = vec![
        "the database `baton` stays. `DROP DATABASE baton` on the primary removes it from all sides"
            .to_owned(),
        format!(
            "the files {} and {} stay in {}, and you can remove them",
            lineage::FILE,
            ledger::FILE,
            data.display()
        ),
    ];
    remains.extend((!plugins.is_empty()).then(|| format!("these plugins stay installed: {plugins}")));
    let mut aside = files::list(data)?;
    aside.retain(|path| {
        [launcher::DISCARDED, clone::KEPT].iter().any(|start| files::name(path).starts_with(start))
    });
    remains.extend(discard::describe(&aside));
    Ok(remains)
}
