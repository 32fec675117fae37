//! The verb `examine`. It collects facts. Unless it watches, it changes only Baton's copy of a password that has been replaced,
//! the mark of a partial segment that jams the archiver, and the files that Baton has left.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::{Result, ensure};
use baton_plan::finding::{Finding, FindingKind, IS_NEW, PRIVILEGES};
use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::Signal;

use super::compare::{self, library_files};
use super::conninfo::{Conninfo, PASSFILE, write_passfile};
use super::findings::{self, Server};
use super::follow::{ServerDirectory, find_unarchived};
use super::launcher::Launcher;
use super::login::{CONNINFO, is_superusers};
use super::session::{NoLogin, Session};
use super::side::{REFUSED_MODE, STANDBY_SIGNAL, Side};
use super::{leftovers, slots};
use crate::call::{Address, Outputs};
use crate::exit::one_line;
use crate::findings::{about, not_examined, of_rival, when};
use crate::host::process::Process;
use crate::host::unit::{Unit, has_systemd};
use crate::host::{boot_guard, files};
use crate::pgbouncer::settings::SOCKET_PREFIX;
use crate::relays;
use crate::rivals;

const PROGRAMS: [&str; 6] = ["postgres", "psql", "pg_ctl", "pg_controldata", "pg_basebackup", "pg_rewind"];
const OF_SUPERUSER: [&str; 7] =
    ["access", "extensions", "libraries", "pending-limits", "pending-restart", "pg_hba", "replication"];

pub(super) fn examine(side: &Side) -> Result<Outputs> {
    let findings = find(side)?;
    if !side.values.has(IS_NEW)
        && !side.values.is_watching()
        && (side.is_receiving() || !side.file(STANDBY_SIGNAL).exists())
        && let Err(error) = leftovers::remove_files(side)
    {
        eprintln!("warning: {error:#}");
    }
    Ok(crate::findings::outputs(&side.values, findings))
}

/// A standby is compared with its primary, so this fails without one, and the earlier findings stand.
pub(super) fn find(side: &Side) -> Result<Vec<Finding>> {
    if side.values.has(IS_NEW) {
        return Ok(rival(side).into_iter().chain(of_login(side)).collect());
    }
    side.require_database()?;
    side.require_visible_server()?;
    ensure!(side.server()?.is_some(), "no server runs in {side}");
    let session = Session::local(side)??;
    let own = read_server(side, &session)?;
    let (may_write, is_superuser) = (!side.values.is_watching(), own.is_superuser());
    if may_write
        && let Err(error) = Launcher::record_directory(side, own.settings.get("config_file").as_ref())
    {
        eprintln!("warning: {error:#}");
    }
    let launcher = Launcher::find(side)?;
    let mut all = of_host(&launcher)?;
    all.extend(rival(side));
    all.extend(of_main_file(&launcher, own.settings.get("config_file")));
    match is_superuser {
        true => all.extend(missing_libraries(&launcher, &session)?),
        false => all.push(not_examined(&OF_SUPERUSER, "a superuser")),
    }
    all.extend(findings::of_server(side, &own)?);
    all.extend(relays::find(&side.values, &sockets(side, &own)));
    all.extend(of_archive(side, &session, &own)?);
    if own.is_standby {
        let address = side.values.primary()?;
        let primary = Session::open(side, &address)?;
        all.extend(findings::of_copy(side, &own, &read_server(side, &primary)?)?);
        all.extend(compare::find(side, (&session, &primary), is_superuser)?);
        all.extend(if is_superuser { replication(side, &address)? } else { None });
        let login = Conninfo::parse(own.settings.get(CONNINFO))?;
        if may_write
            && side.file(PASSFILE).exists()
            && is_superusers(side, &login)
            && let Some(password) = Conninfo::of_driver(side, &address).get("password")
        {
            write_passfile(side, &login.user(), password)?;
        }
        if login.has_password()
            && let Err(error) = login.try_replication(side)
        {
            all.push(Finding::new(
                FindingKind::Fragile,
                "primary-conninfo",
                &format!(
                    "the replica could not connect again; correct its primary_conninfo: {}",
                    cause(&error)
                ),
            ));
        }
    } else if is_superuser && let Ok(copy) = side.values.standby() {
        all.extend(replication(side, &copy)?);
    }
    Ok(all)
}

fn of_login(side: &Side) -> Option<Finding> {
    let check = || read_server(side, &Session::local(side)??);
    check().err().map(|error| risk(PRIVILEGES, &format!("{error:#}")))
}

fn sockets(side: &Side, own: &Server) -> Vec<PathBuf> {
    let file = format!("{SOCKET_PREFIX}{}", own.settings.get("port"));
    let directories = findings::split_list(own.settings.get("unix_socket_directories")).into_iter();
    directories
        .map(|directory| {
            if directory.starts_with('@') { directory.into() } else { side.file(&directory) }.join(&file)
        })
        .collect()
}

pub(super) fn rival(side: &Side) -> Option<Finding> {
    let runs =
        |program: &str| Process::all().any(|process| process.runs(program) && process.shares_network());
    let libraries = || {
        Some(Launcher::without_systemd(side).ok()?.config().ok()?.get("shared_preload_libraries")?.to_owned())
    };
    if side.file("patroni.dynamic.json").exists() && runs("patroni") {
        Some(of_rival("Patroni", "pause it, and then stop and disable it on all hosts"))
    } else if side.file("postgresql-auto-failover.conf").exists() && runs("pg_autoctl") {
        Some(of_rival("pg_auto_failover", "stop and disable pg_autoctl on all hosts"))
    } else if runs("repmgrd") && libraries().is_some_and(|names| names.contains("repmgr")) {
        Some(of_rival("repmgrd", "stop and disable it on all hosts"))
    } else {
        rivals::pgpool().or_else(|| rivals::find(&["pgsql", "psql", "postgres", "pg_ctl"]))
    }
}

/// The server does not record the working directory against which it has read a relative path.
fn of_main_file(launcher: &Launcher<'_>, used: &str) -> Option<Finding> {
    let next = launcher.main_file();
    let text = format!(
        "it runs with {used}, and Baton would start it with {}; start it with absolute paths in -D and config_file",
        next.display()
    );
    (launcher.unit.is_none() && !files::is_same(used.as_ref(), &next))
        .then(|| Finding::new(FindingKind::Fragile, "config_file", &text))
}

/// Neither holds up a failover, but a backup cannot be restored past a gap.
fn of_archive(side: &Side, session: &Session, own: &Server) -> Result<Vec<Finding>> {
    let failing: Vec<String> = session.get("ARRAY(SELECT last_failed_wal FROM pg_stat_archiver WHERE last_failed_time > greatest(last_archived_time, now() - interval '90s') AND NOT pg_is_in_recovery())")?;
    let stuck = match failing.first() {
        Some(file) if side.values.is_watching() || !skip_partial(side, file) => Some(of_failing_file(file)),
        _ => None,
    };
    let gap = find_unarchived(side).filter(|_| own.settings.get("archive_mode") == "on").map(|folder| {
        let text = format!("the archive lacks the log in {}; archive that or make a new backup, and then remove the directory", folder.display());
        Finding::new(FindingKind::Note, "unarchived", &text)
    });
    Ok(stuck.into_iter().chain(gap).collect())
}

/// Lets the archiver pass a partial segment, and tells whether it can.
/// No restore reads such a file, and the first segment of the new timeline has its content.
fn skip_partial(side: &Side, file: &str) -> bool {
    let mark = |state: &str| side.file(&format!("pg_wal/archive_status/{file}.{state}"));
    let is_skipped = file.ends_with(".partial")
        && (std::fs::rename(mark("ready"), mark("done")).is_ok() || !mark("ready").exists());
    // After its failures, the archiver would sleep for a minute.
    if is_skipped && let Some(archiver) = side.process(&["archiver", "failed"]) {
        archiver.signal(Signal::USR1);
    }
    is_skipped
}

/// A lost primary that was promoted from the same data has archived files with the same names.
fn of_failing_file(file: &str) -> Finding {
    let text =
        format!("its archive_command fails for {file}, so its log grows; its own log file has the cause");
    match file.rsplit_once('.') {
        Some((timeline, "history")) => {
            let advice = format!(
                "If the archive has that file from a lost primary, move the files that begin with {timeline} away, and give all sides a restore_command"
            );
            Finding::new(FindingKind::Risk, "archiver", &format!("{text}. {advice}"))
        }
        _ => Finding::new(FindingKind::Note, "archiver", &text),
    }
}

fn read_server(side: &Side, session: &Session) -> Result<Server> {
    let settings = session.settings()?;
    let (user, is_superuser) = (side.values.get("user"), settings.get("is_superuser") == "on");
    ensure!(is_superuser || side.values.is_watching(), "{user} is no superuser; correct the value user");
    ensure!(
        !settings.get("data_directory").is_empty(),
        "{user} cannot read the settings; grant pg_monitor to it"
    );
    let of_files = if is_superuser { include_str!("sql/files.sql") } else { "SELECT" };
    let sql = format!("SELECT * FROM ({}) own, ({of_files}) files", include_str!("sql/examine.sql"));
    Ok(Server { settings, slots: slots::list(session)?, ..session.row(&sql)? })
}

fn risk(name: &str, text: &str) -> Finding {
    Finding::new(FindingKind::Risk, name, text)
}

/// libpq repeats the address before each cause.
fn cause(error: &anyhow::Error) -> String {
    one_line(error.to_string().rsplit(" failed: ").next().unwrap_or_default())
}

fn replication(side: &Side, other: &Address) -> Result<Option<Finding>> {
    let failure = match Session::open(side, other) {
        Ok(_) => Conninfo::of_driver(side, other).try_replication(side).err(),
        Err(error) if error.kind == NoLogin::Rejected => Some(error.into()),
        Err(error) => return Err(error.into()),
    };
    Ok(failure.map(|error| {
        risk(
            "replication",
            &format!("it could not be rebuilt from {other}; check pg_hba.conf there: {}", cause(&error)),
        )
    }))
}

fn of_host(launcher @ Launcher { side, unit, .. }: &Launcher<'_>) -> Result<Vec<Finding>> {
    let missing = PROGRAMS.into_iter().filter(|name| !side.bin.join(name).exists()).map(str::to_owned);
    let mut all = Vec::from_iter(about(FindingKind::Risk, "programs", missing.collect(), |names| {
        format!("{} lacks {names}; install them", side.bin.display())
    }));
    if let Err(error) = launcher.setting("port") {
        let first = error.root_cause().to_string();
        let first = first.lines().next().and_then(|line| line.rsplit(":  ").next()).unwrap_or_default();
        all.push(Finding::new(
            FindingKind::Fragile,
            "settings",
            &format!("the server would not start again; correct its settings: {first}"),
        ));
    }
    let unreadable = files::list(&side.data)?
        .into_iter()
        .filter(|path| access(path, Access::READ_OK) == Err(Errno::ACCESS));
    all.extend(about(FindingKind::Risk, "unreadable-files", unreadable.map(|path| files::name(&path).to_owned()).collect(), |names| {
        format!("it could neither be rebuilt nor copied, because its user cannot read {names} in {side}; move that away")
    }));
    let mode = fs::metadata(&side.data)?.mode();
    let text = format!(
        "the server would not start again, because {side} has the mode {:o}; run chmod 700 on it",
        mode & 0o7777
    );
    all.extend(when(mode & REFUSED_MODE != 0, FindingKind::Fragile, "mode", &text));
    let mounts =
        ServerDirectory::all(side)?.iter().map(ServerDirectory::mounts).collect::<Result<Vec<_>>>()?.concat();
    all.extend(about(
        FindingKind::Risk,
        "mounts",
        mounts.iter().map(|mount| mount.display().to_string()).collect(),
        |names| {
            format!(
                "it could not be rebuilt, because a volume is mounted at {names}; use a tablespace instead"
            )
        },
    ));
    if let Some(unit) = unit {
        all.extend(crate::findings::of_unit(unit));
        all.extend(boot_guard::finding(unit)?);
    } else if let Some(server) = side.server()?.filter(|_| has_systemd())
        && let Some(other) = server.process.unit().map(Unit)
        && other.property("MainPID")? == server.process.0.to_string()
    {
        all.push(risk("unit", &format!("Baton could not find {} once it is stopped; begin its name with postgresql, and give it Environment=PGDATA={side}", other.0)));
    }
    if is_disk_full(side)? {
        all.push(Finding::new(FindingKind::Unfit, "disk", &format!("the disk of {side} is full; make room")));
    }
    Ok(all)
}

/// The libraries that the next start would not find.
fn missing_libraries(launcher: &Launcher<'_>, session: &Session) -> Result<Option<Finding>> {
    // The finding `settings` covers an error.
    let Ok(wanted) = launcher.setting("shared_preload_libraries") else { return Ok(None) };
    let mut missing = Vec::new();
    for name in findings::split_list(&wanted) {
        missing.extend((!library_files(session, &name)?.iter().any(|path| path.exists())).then_some(name));
    }
    Ok(about(FindingKind::Fragile, "libraries", missing, |names| {
        format!("the server would not start again; install {names}, or correct shared_preload_libraries")
    }))
}

pub(super) fn is_disk_full(side: &Side) -> Result<bool> {
    const SEGMENT_BYTES: u64 = 16 << 20;
    Ok(files::free_bytes(&side.data)?.min(files::free_bytes(&side.file("pg_wal"))?) < SEGMENT_BYTES)
}
