//! The verb `examine`. It collects facts, and changes nothing.

use anyhow::Result;
use baton_plan::finding::FindingKind::{Risk, Unfit};
use baton_plan::finding::{Finding, IS_NEW, PRIVILEGES};

use super::findings::{self, Server};
use super::session::Session;
use super::side::{FOLLOW_NOBODY, Side};
use crate::failure::{Cause, has_cause, has_code};
use crate::findings::{about, not_examined, of_rival, of_unit, require_accepted, when};
use crate::host::daemon::Daemon;
use crate::host::{boot_guard, files, owner};
use crate::relays;
use crate::rivals;

/// A transaction checks these without running them.
const QUEUED_COMMANDS: [&[&str]; 6] = [
    &["REPLICAOF", "NO", "ONE"],
    &["CLIENT", "PAUSE", "0"],
    &["CLIENT", "UNPAUSE"],
    &["CONFIG", "SET", "", ""],
    &["EVAL", "", "0"],
    &["REPLCONF"],
];
const OTHER_COMMANDS: [&[&str]; 2] = [&["SAVE"], &["PSYNC", "?", "-1"]];
/// Every supported version has these commands, and people often rename them.
const OFTEN_RENAMED: [&str; 7] = ["FLUSHALL", "FLUSHDB", "KEYS", "DEBUG", "SHUTDOWN", "MODULE", "MONITOR"];

/// A copy is compared with its primary, so this fails without one, and the earlier findings stand.
pub(super) fn find(side: &Side) -> Result<Vec<Finding>> {
    let session = &mut Session::local(side)?;
    if side.values.has(IS_NEW) {
        let missing = about(Unfit, PRIVILEGES, missing_commands(side, session)?, describe_missing);
        return Ok(rival(session)?.into_iter().chain(missing).collect());
    }
    let own = read_server(session)?;
    let mut all = of_setup(side, session, &own)?;
    let snapshot_bytes = side.file("dbfilename").metadata().map_or(0, |file| file.len());
    all.extend(findings::of_server(&side.values, &own));
    all.extend(findings::of_disk(&own, files::free_bytes(side.data())?, snapshot_bytes));
    all.extend(rival(session)?);
    all.extend(relays::find(&side.values, std::slice::from_ref(&side.socket)));
    let unit = side.unit()?;
    all.extend(boot_guard::optional_finding(&side.values, unit.as_ref())?);
    all.extend(match unit {
        Some(unit) => of_unit(&unit),
        None => side.program().err().map(|error| Finding::new(Risk, "programs", &error.to_string())),
    });
    if !side.values.is_primary()? {
        let primary = read_server(&mut Session::remote(side, &side.values.primary()?)?)?;
        all.extend(findings::of_copy(&own, &primary)?);
        let differs = |name: &&str| crate::findings::of_versions(own.info.get(name), primary.info.get(name));
        all.extend(["redis_version", "valkey_version"].iter().find_map(differs));
    } else if let Ok(copy) = side.values.standby()
        && let Err(error) = Session::remote(side, &copy)
        && has_cause(&error, &[Cause::Refused])
    {
        all.push(Finding::new(Risk, "replication", &format!("it could not follow after a move: {error:#}")));
    }
    Ok(all)
}

/// Refuses a server that Baton would harm by taking it over.
pub(super) fn require_setup(side: &Side, session: &mut Session) -> Result<()> {
    let own = read_server(session)?;
    require_accepted(&side.values, &of_setup(side, session, &own)?)
}

/// Each Sentinel subscribes to this channel on all of its servers.
pub(super) fn rival(session: &mut Session) -> Result<Option<Finding>> {
    let subscribers: Option<(String, u64)> =
        unless_forbidden(session.ask(&["PUBSUB", "NUMSUB", "__sentinel__:hello"]))?;
    Ok(match subscribers {
        Some((_, 1..)) => Some(of_rival("Sentinel", "stop and disable all sentinels")),
        _ => rivals::find(&["redis", "valkey"]),
    })
}

fn read_server(session: &mut Session) -> Result<Server> {
    Ok(Server {
        info: session.info()?,
        settings: session.settings()?,
        users: unless_forbidden(session.ask(&["ACL", "LIST"]))?,
    })
}

/// `None` if the server lacks the command, or the user may not run it.
fn unless_forbidden<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if has_code(&error, &["ERR", "NOPERM"]) => Ok(None),
        answer => answer.map(Some),
    }
}

fn of_setup(side: &Side, session: &mut Session, own: &Server) -> Result<Vec<Finding>> {
    let (config, data) = (side.config.display(), side.data().display());
    let is_same = files::is_same(own.info.get("config_file").as_ref(), &side.config)
        && files::is_same(own.settings.get("dir").as_ref(), side.data());
    let of_host = [
        when(
            !is_same,
            Unfit,
            "config",
            &format!(
                "the server at {} does not run with {config} and its dir; correct the value config, or start the server with that file as its first argument",
                side.socket.display()
            ),
        ),
        when(
            !files::is_writable(side.data()),
            Unfit,
            "dir",
            &format!(
                "the user {} cannot write to {data}; run the agent as root, or as the user of the server",
                owner::account().0
            ),
        ),
        when(
            !side.is_guarded() && !files::is_writable(&side.config),
            Unfit,
            "restart-guard",
            &format!(
                "after a restart without its data, this server would empty its replicas; end {config} with the line `{}`",
                FOLLOW_NOBODY.join(" ")
            ),
        ),
        match findings::of_arguments(&own.settings, hides_commands(session)?, &side.directives) {
            Some(finding) if is_same && side.unit()?.is_none() => Some(finding),
            _ => None,
        },
        side.lack_of_socket().map(|text| Finding::new(Unfit, "unixsocket", &text)),
        match side.values.is_watching() {
            true => Some(not_examined(&["commands"], "to send writes")),
            false => about(Unfit, "commands", missing_commands(side, session)?, describe_missing),
        },
    ];
    Ok(findings::of_setup(&side.values, own)?.into_iter().chain(of_host.into_iter().flatten()).collect())
}

fn describe_missing(names: &str) -> String {
    format!("Baton cannot run {names}; remove the rename-command, or give Baton's user all commands")
}

/// No setting shows a `rename-command`.
fn hides_commands(session: &mut Session) -> Result<bool> {
    let known: Option<Vec<Option<()>>> =
        unless_forbidden(session.ask(&[&["COMMAND", "INFO"][..], &OFTEN_RENAMED].concat()))?;
    Ok(known.is_some_and(|known| known.contains(&None)))
}

fn missing_commands(side: &Side, session: &mut Session) -> Result<Vec<String>> {
    let mut missing = Vec::new();
    session.run(&["MULTI"])?;
    for words in QUEUED_COMMANDS {
        let is_missing = match unless_forbidden(session.run(words)) {
            Err(error) if has_code(&error, &["OOM", "MISCONF"]) => false,
            answer => answer?.is_none(),
        };
        missing.extend(is_missing.then(|| words[0].to_owned()));
    }
    session.run(&["DISCARD"])?;
    let user = Some(side.values.get("user")).filter(|user| !user.is_empty()).unwrap_or("default");
    for words in OTHER_COMMANDS {
        let known: Option<Vec<Option<()>>> = unless_forbidden(session.ask(&["COMMAND", "INFO", words[0]]))?;
        // Redis 6 cannot answer this.
        let verdict: Option<String> =
            unless_forbidden(session.ask(&[&["ACL", "DRYRUN", user], words].concat()))?;
        if known == Some(vec![None]) || verdict.is_some_and(|verdict| verdict != "OK") {
            missing.push(words[0].to_owned());
        }
    }
    missing.dedup();
    Ok(missing)
}
