//! The replication slots that Baton creates, and the limit on the log that they hold.

use std::fs;

use anyhow::Result;
use serde::Deserialize;

use super::replaced::Replaced;
use super::session::{Session, literal};
use super::side::Side;
use crate::fields::Fields;
use crate::host::discard::remove;
use crate::host::files;

pub(super) const PREFIX: &str = "baton_";
pub(super) const OWN_SLOT: &str = "primary_slot_name";
/// The primary sends its subscribers nothing until the slots in this setting have the data.
pub(super) const AWAITED_SLOTS: &str = "synchronized_standby_slots";
/// The server keeps this much log without any slot.
const HARMLESS_BYTES: u64 = 64 << 20;
const FORGOTTEN_BYTES: u64 = 512 << 20;

#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct Slot {
    pub(super) name: String,
    pub(super) is_logical: bool,
    pub(super) is_temporary: bool,
    pub(super) reader: Option<i32>,
    held_bytes: u64,
    pub(super) is_valid: bool,
    pub(super) fails_over: bool,
}

/// The name of a region's copy, and of its slot.
pub(super) fn copy_name(region: &str) -> String {
    format!("{PREFIX}{}", region.replace('-', "_"))
}

pub(super) fn list(session: &Session) -> Result<Vec<Slot>> {
    session.rows(include_str!("sql/slots.sql"))
}

/// The host that has read from a slot since before this time.
pub(super) fn reader_address(session: &Session, name: &str, since: &str) -> Result<Option<String>> {
    let address: String = session.get(&format!(
        "coalesce((SELECT host(client_addr) FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid
                   WHERE slot_name = {} AND backend_start < {}), '')",
        literal(name),
        literal(since)
    ))?;
    Ok(Some(address).filter(|address| !address.is_empty()))
}

/// The slots of a person that a standby or its primary has used, the standby's own first. `present` is its setting.
pub(super) fn former_names(
    side: &Side,
    present: &str,
    primary: &Session,
    settings: &Fields,
) -> Result<Vec<String>> {
    let (own, of_primary) = (Replaced::read(side)?, Replaced::of(primary)?);
    let all = [present, own.get(OWN_SLOT), settings.get(OWN_SLOT), of_primary.get(OWN_SLOT)].into_iter();
    Ok(all.filter(|name| !name.is_empty() && !name.starts_with(PREFIX)).map(str::to_owned).collect())
}

/// Creates a physical slot, or replaces one that has lost its log.
pub(super) fn provide(session: &Session, name: &str) -> Result<()> {
    match list(session)?.iter().find(|slot| slot.name == name) {
        Some(slot) if slot.is_valid || slot.is_logical || slot.reader.is_some() => return Ok(()),
        Some(_) => drop_unused(session, name)?,
        None => {}
    }
    session.run(&format!("SELECT pg_create_physical_replication_slot({}, true)", literal(name))).map(drop)
}

pub(super) fn drop_unused(session: &Session, name: &str) -> Result<()> {
    session.run(&format!("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = {} AND NOT active", literal(name))).map(drop)
}

impl Slot {
    /// Whether a person or another tool has left it behind, and it holds much log.
    pub(super) fn is_forgotten(&self) -> bool {
        !self.name.starts_with(PREFIX)
            && !self.is_logical
            && self.reader.is_none()
            && self.held_bytes > FORGOTTEN_BYTES
    }

    /// A slot of Baton's never holds more than the disk has left. One of a side that is away has a lower limit.
    fn must_go(&self, regions: &[&str], keep_bytes: u64, free_bytes: u64) -> bool {
        let has_side = regions.iter().any(|region| copy_name(region) == self.name);
        let is_abandoned = self.reader.is_none() && (!has_side || self.held_bytes > keep_bytes);
        let fills_disk = self.held_bytes > free_bytes.max(HARMLESS_BYTES);
        self.name.starts_with(PREFIX) && !self.is_logical && (is_abandoned || fills_disk)
    }
}

/// Drops the slots of Baton's that hold too much log.
pub(super) fn limit(side: &Side, session: &Session) -> Result<()> {
    let keep_bytes = session.get(&format!("pg_size_bytes({})", literal(side.values.get("keep-log"))))?;
    let (regions, free_bytes) = (side.values.list("sides"), files::free_bytes(&side.file("pg_wal"))?);
    for slot in list(session)?.iter().filter(|slot| slot.must_go(&regions, keep_bytes, free_bytes)) {
        if let Some(reader) = slot.reader {
            session.run(&format!("SELECT pg_terminate_backend({reader}), pg_sleep(0.1)"))?;
        }
        drop_unused(session, &slot.name)?;
    }
    Ok(())
}

/// Drops the slots of a stopped server that would hold its log forever: Baton's, logical ones, and those whose readers have left.
/// `primarys_own` is the slot that the primary has used as a standby.
pub(super) fn drop_stale(side: &Side, of_primary: &[Slot], primarys_own: &str) -> Result<()> {
    const DATABASE: std::ops::Range<usize> = 80..84;
    for slot in files::list(&side.file("pg_replslot"))? {
        let name = files::name(&slot);
        let Ok(state) = fs::read(slot.join("state")) else { continue };
        let has_left =
            name == primarys_own || of_primary.iter().any(|one| one.name == name && one.reader.is_some());
        let is_logical = state.get(DATABASE).is_some_and(|database| database != [0; 4]);
        if name.starts_with(PREFIX) || has_left || is_logical {
            // The server does not start with half of a slot, unless that has this ending.
            let dropped = slot.with_extension("tmp");
            files::rename(&slot, &dropped)?;
            remove(&dropped)?;
            println!("dropped the slot {name}");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn a_slot_stays_unless_its_reader_is_known_to_have_left() {
        let names = ["barman", "baton_west", "north", "standby"];
        let scratch = Scratch::with(&names.map(|name| format!("data/pg_replslot/{name}/state")).join(" "));
        let of_primary = [("barman", None), ("north", Some(7))].map(|(name, reader)| Slot {
            name: name.into(),
            reader,
            ..Slot::default()
        });
        drop_stale(&scratch.side, &of_primary, "standby").unwrap();
        assert_eq!(scratch.files(), "data/pg_replslot/barman/state");
    }

    #[test]
    fn only_a_large_foreign_slot_without_a_reader_is_forgotten() {
        let slots = [("old", None, 1), ("old", None, 0), ("old", Some(7), 1), ("baton_west", None, 1)].map(
            |(name, reader, held_gib)| Slot {
                name: name.into(),
                reader,
                held_bytes: held_gib << 30,
                ..Slot::default()
            },
        );
        assert_eq!(slots.map(|slot| slot.is_forgotten()), [true, false, false, false]);
    }

    #[test]
    fn a_slot_in_use_is_limited_only_by_the_disk() {
        for (name, reader, held_gib, expected) in [
            ("baton_east_a", None, 1, false),
            ("baton_east_a", None, 2, true),
            ("baton_gone", None, 0, true),
            ("baton_copy_17", Some(17), 9, false),
            ("baton_copy_17", Some(17), 11, true),
            ("barman", None, 11, false),
        ] {
            let slot = Slot { name: name.into(), reader, held_bytes: held_gib << 30, ..Slot::default() };
            assert_eq!(slot.must_go(&["east-a"], 1 << 30, 10 << 30), expected, "{slot:?}");
            assert!(!Slot { is_logical: true, ..slot }.must_go(&[], 0, 0));
        }
    }
}
