//! The verb `route`: points the further standbys at the primary, and moves their slots.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use super::conninfo::Conninfo;
use super::session::Session;
use super::side::Side;
use super::slots;
use super::status::Answer;
use crate::call::Address;
use crate::runtime::holds_within;

pub(super) fn route(side: &Side) -> Result<()> {
    let primary = Session::local(side)??;
    let failures =
        side.values.list("standbys").into_iter().filter_map(|one| redirect(side, &primary, one).err());
    let failures = Vec::from_iter(failures.map(|error| format!("{error:#}")));
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(())
}

fn redirect(side: &Side, primary: &Session, name: &str) -> Result<()> {
    let (host, port) = name.rsplit_once(':').with_context(|| format!("{name} is not HOST:PORT"))?;
    let standby = Session::open(side, &Address { host: host.to_owned(), port: port.parse()? })?;
    let (old, wanted, address) = (Answer::of(&standby)?, Answer::of(primary)?, side.values.address()?);
    ensure!(
        old.is_standby && old.system() == wanted.system() && !old.conninfo.is_empty(),
        "{name} is no streaming replica of this database"
    );
    let (login, slot) =
        (Conninfo::parse(&old.conninfo)?, standby.get::<String>("current_setting('primary_slot_name')")?);
    if !slot.is_empty() {
        slots::provide(primary, &slot)?;
    }
    let has_moved = !login.names(&address);
    if has_moved {
        standby.alter("primary_conninfo", &login.at(&address).to_string())?;
    }
    let streams = || {
        Ok(Answer::of(&standby)?
            .source
            .is_some_and(|source| source.is(&address) && source.timeline == wanted.timeline))
    };
    if !holds_within(Duration::from_secs(30), streams)? {
        if has_moved {
            standby.alter("primary_conninfo", &old.conninfo)?;
            slots::drop_unused(primary, &slot)?;
        }
        bail!("{name} cannot stream from {address}, and keeps its earlier source; read its log");
    }
    println!("{name} follows {address}");
    Ok(())
}
