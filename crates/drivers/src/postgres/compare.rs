//! Finds out whether the requests that work on a primary would work on its copy.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::Result;
use baton_plan::finding::{Finding, FindingKind};

use super::access::locked_out;
use super::findings;
use super::layout::LOG;
use super::session::{NoLogin, Session, literal};
use super::side::Side;
use crate::findings::{about, when};
use crate::host::files;

const DATABASES: &str = "ARRAY(SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2 ORDER BY 1)";
const UNLOGGED_TABLES: &str = "ARRAY(SELECT concat_ws('.', current_database(), relnamespace::regnamespace, relname) FROM pg_class
    WHERE relpersistence = 'u' AND (relkind = 'r' OR relkind = 'S' AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = pg_class.oid AND deptype IN ('a', 'i')))
    ORDER BY 1 LIMIT 1000)";
const FUNCTION_LIBRARIES: &str = "ARRAY(SELECT DISTINCT probin FROM pg_proc WHERE probin <> '-')";
/// The lists of libraries that a login loads.
const LOGIN_LIBRARIES: &str = "ARRAY(SELECT current_setting('session_preload_libraries') UNION
    SELECT split_part(setting, '=', 2) FROM pg_db_role_setting, unnest(setconfig) setting WHERE starts_with(setting, 'session_preload_libraries='))";

pub(super) fn find(
    side: &Side,
    (own, primary): (&Session, &Session),
    is_superuser: bool,
) -> Result<Vec<Finding>> {
    let mut all = of_databases(side, own, primary, is_superuser)?;
    all.extend(if is_superuser { of_access(side, own, primary)? } else { None });
    all.extend(of_room(side, own, primary)?);
    Ok(all)
}

/// The files in which a server looks for a library.
pub(super) fn library_files(session: &Session, name: &str) -> Result<Vec<PathBuf>> {
    let [standard, directories]: [String; 2] =
        session.get("SELECT ARRAY[setting, current_setting('dynamic_library_path')] FROM pg_config WHERE name = 'PKGLIBDIR'")?;
    let paths = directories.split(':').map(|directory| {
        PathBuf::from_iter([directory, name].map(|part| part.replace("$libdir", &standard)))
    });
    Ok(paths.flat_map(|path| [path.with_added_extension("so"), path]).collect())
}

fn has_library(session: &Session, name: &str) -> Result<bool> {
    let files =
        Vec::from_iter(library_files(session, name)?.iter().map(|path| literal(&path.to_string_lossy())))
            .join(", ");
    session.get(&format!(
        "EXISTS (SELECT FROM unnest(ARRAY[{files}]) path, pg_stat_file(path, true) WHERE NOT isdir)"
    ))
}

/// A standby has the catalogues too, and a session there keeps nobody from dropping or copying a database.
fn of_databases(side: &Side, own: &Session, primary: &Session, is_superuser: bool) -> Result<Vec<Finding>> {
    let lists: Vec<String> = own.get(LOGIN_LIBRARIES)?;
    let (mut tables, mut libraries) =
        (Vec::new(), BTreeSet::from_iter(lists.iter().flat_map(|list| findings::split_list(list))));
    let mut refusal = None;
    for database in own.get::<Vec<String>>(DATABASES)? {
        match Session::open_database(side, &own.address, &database) {
            Err(error) if error.kind == NoLogin::Rejected => {
                let text = format!("a move would empty any unlogged tables of {database}, and Baton {error}");
                refusal = refusal.or(Some(Finding::new(FindingKind::Volatile, "unlogged-tables", &text)));
            }
            session => {
                let session = session?;
                tables.extend(session.get::<Vec<String>>(UNLOGGED_TABLES)?);
                libraries.extend(session.get::<Vec<String>>(FUNCTION_LIBRARIES)?);
            }
        }
    }
    let mut missing = Vec::new();
    for name in libraries.into_iter().filter(|_| is_superuser) {
        if !has_library(own, &name)? && has_library(primary, &name)? {
            missing.push(name.trim_start_matches("$libdir/").to_owned());
        }
    }
    let unlogged = about(FindingKind::Volatile, "unlogged-tables", tables, |names| {
        format!("a move would empty the unlogged tables {names}; use ALTER TABLE … SET LOGGED")
    });
    let extensions = about(FindingKind::Unfit, "extensions", missing, |names| {
        format!(
            "its host lacks the libraries {names}, which the databases use on the primary; install their packages"
        )
    });
    Ok(refusal.or(unlogged).into_iter().chain(extensions).collect())
}

fn of_access(side: &Side, own: &Session, primary: &Session) -> Result<Option<Finding>> {
    let rules = |session: &Session| session.rows(include_str!("sql/rules.sql"));
    let mut hosts: Vec<String> =
        primary.get("array_remove(ARRAY[host(inet_client_addr()), host(inet_server_addr())], NULL)")?;
    hosts.extend([side.values.get("host"), &primary.address.host].map(str::to_owned));
    Ok(about(FindingKind::Unfit, "access", locked_out(&rules(primary)?, &rules(own)?, &hosts), |names| {
        format!(
            "its pg_hba.conf would not admit {names} as that of the primary does; add those lines, and reload"
        )
    }))
}

/// As the primary, it would keep as much log as the present one.
fn of_room(side: &Side, own: &Session, primary: &Session) -> Result<Option<Finding>> {
    let mebibytes = |session: &Session| {
        session.get::<u64>("SELECT coalesce(sum(size), 0)::bigint >> 20 FROM pg_ls_waldir()")
    };
    let (needed, room) = (mebibytes(primary)?, mebibytes(own)? + (files::free_bytes(&side.file(LOG))? >> 20));
    let text =
        format!("its disk has room for {room} MiB of WAL, and the primary keeps {needed} MiB; make room");
    Ok(when(room < needed, FindingKind::Risk, "room", &text))
}
