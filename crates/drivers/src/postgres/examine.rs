//! The verb `examine`. It collects facts. It changes only Baton's copy of a password that has been replaced,
//! and the mark of a partial segment that jams the archiver.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use baton_plan::finding::{Finding, FindingKind, IS_NEW};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::conninfo::{Conninfo, PASSFILE, write_passfile};
use super::findings::{self, Server};
use super::follow::find_unarchived;
use super::launcher::Launcher;
use super::session::{NoLogin, Session};
use super::side::Side;
use super::slots;
use crate::call::Address;
use crate::exit::one_line;
use crate::findings::{about, of_rival};
use crate::host::process::Process;
use crate::host::unit::{Unit, has_systemd};
use crate::host::{boot_guard, files};

const PROGRAMS: [&str; 6] = ["postgres", "psql", "pg_ctl", "pg_controldata", "pg_basebackup", "pg_rewind"];

/// A standby is compared with its primary, so this fails without one, and the earlier findings stand.
pub(super) fn find(side: &Side) -> Result<Vec<Finding>> {
    if side.values.has(IS_NEW) {
        return Ok(Vec::from_iter(rival(side)));
    }
    side.require_database()?;
    side.require_visible_server()?;
    ensure!(side.server()?.is_some(), "no server runs in {side}");
    let (launcher, session) = (Launcher::find(side)?, Session::local(side)??);
    let own = read_server(side, &session)?;
    let mut all = of_host(&launcher)?;
    all.extend(rival(side));
    all.extend(of_main_file(&launcher, own.settings.get("config_file")));
    all.extend(missing_libraries(&launcher, &session, &own)?);
    all.extend(findings::of_server(side, &own)?);
    all.extend(of_archive(side, &session, &own)?);
    if own.is_standby {
        let address = side.values.primary()?;
        all.extend(findings::of_copy(side, &own, &read_server(side, &Session::open(side, &address)?)?)?);
        all.extend(unlogged_tables(side, &session)?);
        all.extend(replication(side, &address)?);
        if side.file(PASSFILE).exists()
            && let Some(password) = Conninfo::of_driver(side, &address).get("password")
        {
            write_passfile(side, password)?;
        }
        let login = Conninfo::parse(own.settings.get("primary_conninfo"))?;
        // A password in the server's own environment cannot be tried here.
        if login.get("password").or(login.get("passfile")).is_some()
            && let Err(error) = login.try_replication(side)
        {
            all.push(Finding::new(
                FindingKind::Fragile,
                "primary-conninfo",
                &format!(
                    "the standby could not connect again; correct its primary_conninfo: {}",
                    cause(&error)
                ),
            ));
        }
    } else if let Ok(copy) = side.values.standby() {
        all.extend(replication(side, &copy)?);
    }
    Ok(all)
}

pub(super) fn rival(side: &Side) -> Option<Finding> {
    let runs =
        |program: &str| Process::all().any(|process| process.runs(program) && process.shares_network());
    let libraries = || {
        Some(Launcher::without_systemd(side).ok()?.config().ok()?.get("shared_preload_libraries")?.to_owned())
    };
    if side.file("patroni.dynamic.json").exists() && runs("patroni") {
        Some(of_rival("Patroni", "pause it, and then stop and disable it on all hosts"))
    } else {
        (libraries()?.contains("repmgr") && runs("repmgrd"))
            .then(|| of_rival("repmgrd", "stop and disable it on all hosts"))
    }
}

/// The server does not record a `PGDATA` or a working directory by which it has found its settings.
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
        Some(file) if !skip_partial(side, file) => Some(of_failing_file(file)),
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
    file.ends_with(".partial")
        && (std::fs::rename(mark("ready"), mark("done")).is_ok() || !mark("ready").exists())
}

/// A lost primary that was promoted from the same data has archived files with the same names.
fn of_failing_file(file: &str) -> Finding {
    let (kind, advice) = match file.rsplit_once('.') {
        Some((timeline, "history")) => (
            FindingKind::Risk,
            format!(
                "if the archive has files of a lost primary that begin with {timeline}, move them away, and give all sides a restore_command"
            ),
        ),
        _ => (FindingKind::Note, "its own log file has the cause".to_owned()),
    };
    Finding::new(kind, "archiver", &format!("the server cannot archive {file}, so its log grows; {advice}"))
}

fn read_server(side: &Side, session: &Session) -> Result<Server> {
    let settings = session.settings()?;
    ensure!(
        settings.get("is_superuser") == "on",
        "{} is no superuser; correct the value user",
        side.values.get("user")
    );
    Ok(Server { settings, slots: slots::list(session)?, ..session.row(include_str!("sql/examine.sql"))? })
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
fn missing_libraries(launcher: &Launcher<'_>, session: &Session, own: &Server) -> Result<Option<Finding>> {
    // The finding `settings` covers an error.
    let Ok(wanted) = launcher.setting("shared_preload_libraries") else { return Ok(None) };
    let standard: String = session.get("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")?;
    let exists = |name: &str| {
        let mut paths = own.settings.get("dynamic_library_path").split(':').map(|directory| {
            PathBuf::from_iter([directory, name].map(|part| part.replace("$libdir", &standard)))
        });
        paths.any(|path| path.exists() || path.with_added_extension("so").exists())
    };
    let missing = findings::libraries(&wanted).into_iter().filter(|name| !exists(name));
    Ok(about(FindingKind::Fragile, "libraries", missing.collect(), |names| {
        format!("the server would not start again; install {names}, or correct shared_preload_libraries")
    }))
}

pub(super) fn is_disk_full(side: &Side) -> Result<bool> {
    const SEGMENT_BYTES: u64 = 16 << 20;
    Ok(files::free_bytes(&side.data)?.min(files::free_bytes(&side.file("pg_wal"))?) < SEGMENT_BYTES)
}

/// A standby has the catalogues too, and a session there keeps nobody from dropping or copying a database.
fn unlogged_tables(side: &Side, session: &Session) -> Result<Option<Finding>> {
    let databases: Vec<String> = session.get("ARRAY(SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2 ORDER BY 1)")?;
    let mut tables = Vec::new();
    for database in databases {
        let sql = "ARRAY(SELECT concat_ws('.', current_database(), relnamespace::regnamespace, relname) FROM pg_class
            WHERE relpersistence = 'u' AND (relkind = 'r' OR relkind = 'S' AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = pg_class.oid AND deptype IN ('a', 'i')))
            ORDER BY 1 LIMIT 1000)";
        match Session::open_database(side, &session.address, &database) {
            Err(error) if error.kind == NoLogin::Rejected => {
                return Ok(Some(Finding::new(
                    FindingKind::Volatile,
                    "unlogged-tables",
                    &format!("a move would empty any unlogged tables of {database}, and Baton {error}"),
                )));
            }
            session => tables.extend(session?.get::<Vec<String>>(sql)?),
        }
    }
    Ok(about(FindingKind::Volatile, "unlogged-tables", tables, |names| {
        format!("a move would empty the unlogged tables {names}; use ALTER TABLE … SET LOGGED")
    }))
}
