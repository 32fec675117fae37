//! The verb `examine`. It collects facts, and changes nothing.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use baton_plan::finding::FindingKind::{Risk, Unfit};
use baton_plan::finding::{Finding, IS_NEW};

use super::findings::{self, Server};
use super::launcher::Launcher;
use super::promotion::Promotion;
use super::session::Session;
use super::side::Side;
use crate::exit::refuse;
use crate::failure::{Cause, has_cause};
use crate::fields::Fields;
use crate::findings::{not_examined, of_unit, of_versions, require_accepted, when};
use crate::host::daemon::Daemon;
use crate::host::{boot_guard, files, owner, unit};
use crate::runtime::within;
use crate::{relays, rivals};

const MIN_VERSION: [u16; 3] = [8, 0, 17];
const MIN_FREE_BYTES: u64 = 16 << 20;
/// A server with very many tables needs seconds to list them.
const LISTING_TIMEOUT: Duration = Duration::from_secs(20);
const OF_REPLICATION: &str = include_str!("replication.sql");
const OF_ADMINISTRATOR: [&str; 6] = ["clone", "engines", "memory-tables", "plugins", "privileges", "users"];

/// A copy is compared with its primary, so this fails without one, and the earlier findings stand.
pub(super) fn find(side: &Side) -> Result<Vec<Finding>> {
    let (values, session) = (&side.values, &mut Session::local(side)?);
    let grants = Server::new(Fields::default(), Vec::new(), session.column("SHOW GRANTS")?);
    let lacking = findings::of_grants(values, &grants);
    if values.has(IS_NEW) {
        return Ok(rival().into_iter().chain(lacking).collect());
    }
    let is_limited = values.is_watching() && lacking.is_some();
    let read = if is_limited { read_settings } else { read_server };
    let own = read(session)?;
    let mut all = of_setup(side, &own)?;
    all.extend(findings::of_server(values, &own));
    all.extend(if is_limited {
        Some(not_examined(&OF_ADMINISTRATOR, "a user with all privileges"))
    } else {
        lacking
    });
    all.extend(rival());
    all.extend(relays::find(values, &sockets(&own)));
    all.extend(of_host(side, own.settings.get("datadir").as_ref())?);
    if !values.is_primary()? {
        let primary = read(&mut Session::remote(side, &values.primary()?)?)?;
        all.extend(findings::of_copy(&own, &primary)?);
        all.extend(of_versions(own.settings.get("version"), primary.settings.get("version")));
        all.extend(
            if is_limited { None } else { findings::clone_obstacle(values, &own, &primary)? }
                .map(|text| Finding::new(Risk, "clone", &format!("it could not be cloned: {text}"))),
        );
    } else if let Ok(copy) = values.standby()
        && let Err(error) = Session::remote(side, &copy)
        && has_cause(&error, &[Cause::Refused])
    {
        all.push(Finding::new(Risk, "replication", &format!("it could not follow after a move: {error:#}")));
    }
    Ok(all)
}

pub(super) fn rival() -> Option<Finding> {
    rivals::find(&["mysql"])
}

fn sockets(own: &Server) -> Vec<PathBuf> {
    let paths = ["socket", "mysqlx_socket"].map(|name| own.settings.get(name));
    let data = Path::new(own.settings.get("datadir"));
    paths.into_iter().filter(|path| !path.is_empty()).map(|path| data.join(path)).collect()
}

/// Refuses a server that Baton would harm by taking it over.
pub(super) fn require_setup(side: &Side, session: &mut Session) -> Result<()> {
    require_accepted(&side.values, &of_setup(side, &read_server(session)?)?)
}

/// The same for a server that Baton has never changed. Any other has the file of its last promotion, which this returns.
pub(super) fn require_first_setup(side: &Side, session: &mut Session) -> Result<Option<Promotion>> {
    let kept = Promotion::read_file(Path::new(&session.get("@@datadir")?))?;
    if kept.is_none() {
        require_setup(side, session)?;
    }
    Ok(kept)
}

pub(super) fn read_server(session: &mut Session) -> Result<Server> {
    read_with(session, &[OF_REPLICATION, include_str!("examine.sql")].join(";\n"))
}

/// What a login that may only monitor can see.
fn read_settings(session: &mut Session) -> Result<Server> {
    read_with(session, OF_REPLICATION)
}

fn read_with(session: &mut Session, objects: &str) -> Result<Server> {
    let mut settings = session.show("SHOW GLOBAL VARIABLES")?;
    if settings.get("version").contains("MariaDB") || settings.version("version")? < MIN_VERSION {
        refuse!("the server has version {}, and Baton needs MySQL 8.0.17 or later", settings.get("version"));
    }
    settings.0.append(&mut session.log_status()?.0);
    let objects = session.rows_while(objects, within(LISTING_TIMEOUT))?;
    Ok(Server::new(settings, objects, session.column("SHOW GRANTS")?))
}

fn of_setup(side: &Side, own: &Server) -> Result<Vec<Finding>> {
    let data = own.settings.get("datadir");
    let text = format!(
        "the user {} cannot write to {data}; run the agent as root, or as the user of the server",
        owner::account().0
    );
    let mut all = findings::of_setup(&side.values, own)?;
    all.extend(when(!files::is_writable(data.as_ref()), Unfit, "datadir", &text));
    Ok(all)
}

pub(super) fn is_disk_full(data: &Path) -> Result<bool> {
    Ok(files::free_bytes(data)? < MIN_FREE_BYTES)
}

fn of_host(side: &Side, data: &Path) -> Result<impl Iterator<Item = Finding>> {
    let scratch = side.values.get("scratch");
    let unit = if unit::has_systemd() { Launcher::find(side)?.unit()? } else { None };
    let all = [
        when(
            is_disk_full(data)?,
            Unfit,
            "disk",
            &format!("the disk of {} is full; make room", data.display()),
        ),
        when(
            !files::is_writable(scratch.as_ref()),
            Risk,
            "scratch",
            &format!("it could not save discarded transactions in {scratch}; correct the value scratch"),
        ),
        side.program("mysqld").err().map(|error| Finding::new(Risk, "programs", &error.to_string())),
        unit.as_ref().and_then(of_unit),
        boot_guard::optional_finding(&side.values, unit.as_ref())?,
    ];
    Ok(all.into_iter().flatten())
}
