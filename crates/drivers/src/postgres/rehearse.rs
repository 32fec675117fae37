//! The verb `rehearse`: promotes a throwaway copy of the standby, which reaches nothing outside of its folder.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result};

use super::config::format_line;
use super::control::Control;
use super::follow::{base_backup, tablespaces};
use super::launcher::Launcher;
use super::leftovers::REHEARSAL_PREFIX;
use super::session::Session;
use super::side::{STANDBY_SIGNAL, Side, require_plain};
use super::status::Answer;
use crate::call::Address;
use crate::call::Outputs;
use crate::exit::refuse;
use crate::host::{files, program};
use crate::rescue::try_lock;
use crate::runtime::catch_termination;

const PORT: u16 = 5432;

pub(super) fn rehearse(side: &Side) -> Result<Outputs> {
    let scratch = Path::new(side.values.get("scratch"));
    require_plain(scratch)?;
    catch_termination()?;
    let folder = tempfile::Builder::new()
        .prefix(REHEARSAL_PREFIX)
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(scratch);
    let folder = folder.context("cannot create a folder; correct the value scratch")?;
    let (_lock, copy) = (try_lock(folder.path()), side.at(folder.path().join("data")));
    let timeline = make_copy(side, &copy, folder.path()).and_then(|()| promote_copy(&copy, folder.path()));
    copy.abort().or_else(|_| copy.kill())?;
    Ok(vec![("timeline", timeline?.to_string())])
}

fn make_copy(side: &Side, copy: &Side, folder: &Path) -> Result<()> {
    let spaces = tablespaces(&Session::local(side)??)?;
    let (needed, free) =
        (spaces.iter().map(|space| space.bytes).sum::<u64>() >> 20, files::free_bytes(folder)? >> 20);
    if needed >= free {
        refuse!(
            "the copy needs {needed} MiB in {}, and {free} are free; correct the value scratch",
            side.values.get("scratch")
        );
    }
    let places = spaces
        .iter()
        .filter(|space| space.is_linked())
        .map(|space| (space, folder.join(space.oid.to_string())));
    program::run(base_backup(side, &side.values.address()?, &copy.data, places).arg("--no-sync"), |_| Ok(()))
}

fn promote_copy(copy: &Side, folder: &Path) -> Result<u32> {
    let socket = Address { host: folder.display().to_string(), port: PORT };
    let own = [
        ("listen_addresses", ""),
        ("unix_socket_directories", &socket.host),
        ("port", &PORT.to_string()),
        ("fsync", "off"),
        ("max_logical_replication_workers", "0"),
    ];
    let limits = Control::read(copy)?.limits.0;
    let settings = own.into_iter().chain(limits.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let settings = String::from_iter(settings.map(|(name, value)| format_line(name, value) + "\n"));
    for (name, text) in [
        ("postgresql.conf", settings.as_str()),
        ("postgresql.auto.conf", ""),
        ("pg_hba.conf", "local all all trust\n"),
        ("pg_ident.conf", ""),
        (STANDBY_SIGNAL, ""),
    ] {
        fs::write(copy.file(name), text)?;
    }
    Launcher::without_systemd(copy)?.start_with(&[])?;
    program::run(
        copy.program("pg_ctl").args(["promote", "-w", "-t", "86400", "-D"]).arg(&copy.data),
        |_| Ok(()),
    )?;
    let session = Session::open(copy, &socket)?;
    session.run("BEGIN READ WRITE; CREATE SCHEMA baton_rehearsal; COMMIT")?;
    Ok(Answer::of(&session)?.timeline)
}
