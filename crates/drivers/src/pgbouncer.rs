//! Holds the clients of a PgBouncer during a planned move, and points it at the primary.
//!
//! `PAUSE` and `DISABLE` have no timeout, and `KILL` holds a database too. So they come after a record, and after a timer in a process of its own.

mod console;
mod follower;
mod included;
mod proof;
mod record;
pub(crate) mod settings;

use std::time::Duration;

use anyhow::{Result, ensure};

use self::console::{Console, Database, Dead};
use self::record::Record;
use self::settings::Settings;
use crate::call::{Outputs, Values};
use crate::exit::one_line;
use crate::host::owner::as_agent;
use crate::host::process::Process;
use crate::host::program;
use crate::runtime::holds_within;

const HOLD_TIMEOUT: Duration = Duration::from_secs(15);
/// For how long the timer tries to reach a pooler that hangs.
const RELEASE_TIMEOUT: Duration = Duration::from_mins(10);
const MAX_FAILURE_CHARS: usize = 400;

/// Baton can change the pooler, and a person keeps clients out.
#[derive(Debug, thiserror::Error)]
#[error("somebody else has paused or disabled {0}; use RESUME or ENABLE in its console")]
struct Blocked(String);

/// A failure is an output, because the timer of a verb that fails would be ended with it.
pub(crate) fn perform(verb: &str, values: &Values) -> Outputs {
    let result = match verb {
        "hold" => hold(values).map(|is_held| Vec::from_iter(is_held.then(|| ("held", String::new())))),
        "point" => point(values),
        "expire" => expire(values).map(|()| Outputs::new()),
        "expect" => follower::start(values).map(|()| Outputs::new()),
        "follow" => follower::follow(values).map(|()| Outputs::new()),
        _ => Err(anyhow::anyhow!("this agent cannot {verb} a pooler; upgrade it")),
    };
    result.unwrap_or_else(|error| describe_failure(values, &error))
}

/// The failure, where the pooler leads meanwhile, and whether it would stay behind in a move.
fn describe_failure(values: &Values, error: &anyhow::Error) -> Outputs {
    let target = if error.is::<Dead>() { Ok(String::new()) } else { find_target(values) };
    let is_dead = error.is::<Dead>() || target.as_ref().is_err_and(anyhow::Error::is::<Dead>);
    let mut outputs =
        vec![("failure", one_line(&format!("{error:#}")).chars().take(MAX_FAILURE_CHARS).collect())];
    outputs.extend(target.ok().or(is_dead.then(String::new)).map(|server| ("target", server)));
    outputs.extend((!is_dead && !error.is::<Blocked>()).then(|| ("stuck", String::new())));
    outputs
}

/// The server at which the clients of the service's databases arrive, or an empty text. The primary comes first.
fn find_target(values: &Values) -> Result<String> {
    let (console, primary) = (Console::enter(values)?, values.primary()?.to_string());
    let databases = console.databases(&as_agent(|| included::read(values))?)?;
    let open = databases.into_iter().filter(|one| !one.is_paused && !one.is_disabled);
    Ok(open.map(|one| one.server).min_by_key(|server| *server != primary).unwrap_or_default())
}

/// Tells the poolers on a side's host that its server has changed its role. Each would otherwise go on reporting the role
/// of its first login, and clients that ask for the primary would avoid it.
pub(crate) fn renew_logins(side: &Values) {
    let renew = |process: Process| {
        let settings = Settings::of(process)
            .filter(|settings| settings.targets().iter().any(|target| target.may_be(side)))?;
        let (socket, port) = settings.socket();
        process.as_its_user(|| Console { socket, port }.ask("RECONNECT")).err()
    };
    for process in
        Process::all().filter(|process| process.name() == settings::PROGRAM && process.shares_network())
    {
        if let Some(error) = as_agent(|| renew(process)) {
            eprintln!("warning: a pooler may report the earlier role of this server; restart it: {error:#}");
        }
    }
}

/// True once no transaction is left. A hold that has ended never begins again.
fn hold(values: &Values) -> Result<bool> {
    let names = included::read(values)?;
    let console = Console::enter(values)?;
    let mut record = Record::lock(values)?;
    if record.hold != values.get("hold") {
        proof::check(values)?;
        proof::reload(values, &console, &mut record)?;
        let replicated = console.replicated_databases()?;
        let may_hold = |one: &Database| {
            !one.has_sessions
                && !replicated.contains(&one.name)
                && (!one.is_paused || record.held.contains(&one.name))
        };
        let own = Vec::from_iter(console.databases(&names)?.into_iter().filter(may_hold).map(|one| one.name));
        values.get("hold").clone_into(&mut record.hold);
        record.follower = Some(program::detach("pgbouncer", "follow", values)?);
        begin_hold(values, &mut record, own)?;
    }
    Ok(record.timer.is_some() && console.pause(&record.held)?)
}

fn begin_hold(values: &Values, record: &mut Record, databases: Vec<String>) -> Result<()> {
    record.held.extend(databases);
    record.timer = Some(program::detach("pgbouncer", "expire", values)?);
    record.save()
}

fn release(console: &Console<'_>, record: &mut Record) -> Result<()> {
    if record.timer.is_some() {
        // `KILL` frees the pool of a client that is logging in. PgBouncer crashes if it admits that client afterwards.
        if !record.disabled.is_empty() {
            console.end_logins()?;
        }
        (record.timer, record.changed_ms) = (None, follower::boot_ms());
        let (held, disabled) = (std::mem::take(&mut record.held), std::mem::take(&mut record.disabled));
        for database in console.databases(&Vec::from_iter(held))? {
            if disabled.contains(&database.name) {
                console.act("ENABLE", &database.name)?;
            }
            if database.is_paused {
                console.act("RESUME", &database.name)?;
            }
        }
    }
    record.save()
}

fn expire(values: &Values) -> Result<()> {
    let console = Console::enter(values)?;
    let own = || {
        Record::lock(values)
            .map(|record| Some(record).filter(|record| record.timer == Some(std::process::id())))
    };
    holds_within(HOLD_TIMEOUT, || Ok(own().is_ok_and(|own| own.is_none())))?;
    holds_within(RELEASE_TIMEOUT, || {
        Ok(own().and_then(|own| own.map_or(Ok(()), |mut record| release(&console, &mut record))).is_ok())
    })
    .map(drop)
}

/// Carries out the leader's order, which ends the work of a follower.
fn point(values: &Values) -> Result<Outputs> {
    let names = included::point(values);
    let console = Console::enter(values)?;
    let mut record = Record::lock(values)?;
    let changed_ms = record.changed_ms;
    record.follower = None;
    let names = lead(values, &console, &mut record, names)?;
    // Its clients are only just arriving.
    if record.changed_ms != changed_ms && !record.fails_reload {
        return Ok(Outputs::new());
    } else if record.fails_reload {
        proof::reload(values, &console, &mut record)?;
    }
    drop(record);
    proof::check_clients(values, &console, &names)?;
    proof::check(values)?;
    Ok(vec![("changed-ms-ago", follower::boot_ms().saturating_sub(changed_ms).to_string())])
}

/// The file has been changed first, so that a pooler which is down starts with the right address.
fn lead(
    values: &Values,
    console: &Console<'_>,
    record: &mut Record,
    names: Result<Vec<String>>,
) -> Result<Vec<String>> {
    let server = values.primary()?.to_string();
    if record.server != server {
        // The first order finds most poolers in line.
        record.changed_ms = if record.server.is_empty() { 0 } else { follower::boot_ms() };
        record.server = server;
    }
    let pointed = names.and_then(|names| redirect(values, console, record, &names).map(|()| names));
    let names = release(console, record).and(pointed)?;
    console.retry_logins(&names)?;
    console.restore_settings().map(|()| names)
}

fn redirect(values: &Values, console: &Console<'_>, record: &mut Record, names: &[String]) -> Result<()> {
    let (primary, databases) = (values.primary()?.to_string(), console.databases(names)?);
    let has_restarted = !record.since.is_empty() && record.since != values.get("since");
    // Only `KILL` ends the connections to a dead host, and the pause that follows a failed login.
    let must_reset = |one: &&Database| {
        let is_stale = one.server != primary && values.list("servers").contains(&one.server.as_str());
        match one.is_paused {
            true => record.held.contains(&one.name) && is_stale && one.is_connected,
            false => is_stale || has_restarted && !one.is_connected,
        }
    };
    let reset = Vec::from_iter(databases.iter().filter(must_reset).map(|one| one.name.clone()));
    values.get("since").clone_into(&mut record.since);
    if !reset.is_empty() {
        let enabled = databases.iter().filter(|one| !one.is_disabled && reset.contains(&one.name));
        record.disabled.extend(enabled.map(|one| one.name.clone()));
        begin_hold(values, record, reset.clone())?;
        record.disabled.iter().try_for_each(|name| console.act("DISABLE", name))?;
        reset.iter().try_for_each(|name| console.act("KILL", name))?;
    }
    let stray = |all: &[Database]| {
        names.iter().find(|name| !all.iter().any(|one| one.name == **name && one.server == primary))
    };
    if stray(&databases).is_some() {
        console.ask("RELOAD")?;
        if let Some(name) = stray(&console.databases(names)?) {
            return Err(proof::ignores(values, name));
        }
    }
    let foreign = Vec::from_iter(
        databases
            .iter()
            .filter(|one| {
                one.is_paused && !record.held.contains(&one.name)
                    || one.is_disabled && !record.disabled.contains(&one.name)
            })
            .map(|one| one.name.as_str()),
    );
    ensure!(foreign.is_empty(), Blocked(foreign.join(", ")));
    Ok(())
}
