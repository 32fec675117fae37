//! The verb `release`. Without Baton, nothing would limit the log that its slots hold.

use std::time::Duration;

use anyhow::{Context, Result};

use super::config::AutoConf;
use super::session::Session;
use super::side::{STANDBY_SIGNAL, Side};
use super::slots::{self, AWAITED_SLOTS, PREFIX};
use crate::host::{boot_guard, files};
use crate::runtime::holds_within;

const OWN_SLOT: &str = "primary_slot_name";
/// The time in which a released copy connects again without its slot.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) fn release(side: &Side) -> Result<()> {
    if side.server()?.is_some() {
        release_running(&Session::local(side)??)?;
    } else if side.has_database() {
        release_stopped(side)?;
    }
    boot_guard::remove(side.values.service())
}

/// A slot stays if a standby goes on reading from it, or if logical slots fail over through it.
fn release_running(session: &Session) -> Result<()> {
    let settings = session.settings()?;
    if settings.get(OWN_SLOT).starts_with(PREFIX) && settings.get("sync_replication_slots") != "on" {
        session.alter(OWN_SLOT, "")?;
    }
    holds_within(RECONNECT_TIMEOUT, || {
        let mut own = slots::list(session)?;
        own.retain(|slot| {
            slot.name.starts_with(PREFIX)
                && !slot.is_logical
                && !settings.get(AWAITED_SLOTS).contains(&slot.name)
        });
        own.iter().try_for_each(|slot| slots::drop_unused(session, &slot.name))?;
        Ok(own.is_empty())
    })
    .map(drop)
}

/// An old primary must not come back as one.
fn release_stopped(side: &Side) -> Result<()> {
    if side.values.is_primary().is_ok_and(|is_primary| !is_primary) {
        files::touch(&side.file(STANDBY_SIGNAL))?;
    }
    for region in side.values.list("sides") {
        let slot = side.file("pg_replslot").join(slots::copy_name(region));
        // The server removes a slot with this ending at its start.
        if slot.exists() {
            files::rename(&slot, &slot.with_added_extension("tmp")).context("cannot drop a slot")?;
        }
    }
    AutoConf::edit(side, |file| _ = file.remove(|name, value| name == OWN_SLOT && value.starts_with(PREFIX)))
}
