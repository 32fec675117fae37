//! Decides whether the data of a side may be replaced, and saves it.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::mark::Mark;
use super::session::{Session, numbered, part};
use super::side::Side;
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::{discard, files};
use crate::late::{self, Author, Late};
use crate::lineage;
use crate::progress::Progress;
use crate::runtime::wait_until;

pub(super) const DISCARDED: &str = "baton.discarded-";
/// Only snapshots with this name are ever deleted.
const ANNOUNCED: &str = "baton.discarded-announced-";
/// Each restart of a primary leaves a saved file on its copies.
const MAX_ANNOUNCED: usize = 3;

/// What a side has beyond the data of its primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Surplus {
    Nothing,
    /// It may have writes of this database that the primary lacks.
    Writes,
    /// Nothing shows that these keys belong to this database.
    Keys(u64),
    /// The same for files that the server has not loaded.
    Files,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Replace,
    /// Save the data, and then replace it.
    Save {
        is_announced: bool,
    },
    Ask(String),
}

impl Surplus {
    /// Each server is given by its `INFO` and its lineage. `snapshot` is the beginning of the side's file.
    pub(super) fn of(
        (own, lineage): (&Fields, &str),
        snapshot: Option<&[u8]>,
        (primary, wanted): (&Fields, &str),
    ) -> Result<Surplus> {
        let keys =
            numbered(own, "db").map(|value| part(value, "keys")?.parse::<u64>().ok()).sum::<Option<u64>>();
        let keys = keys
            .context("the server's count of keys is no number")?
            .saturating_sub((lineage != lineage::NONE).into());
        let (stream, of_primary) = (own.require("master_replid")?, primary.require("master_replid")?);
        let is_contained = stream == of_primary
            || stream == primary.get("master_replid2")
                && own.number("master_repl_offset")? < primary.number("second_repl_offset")?;
        // A server with `appendonly yes` ignores its snapshot, and a full copy overwrites that.
        let has_unread_keys =
            lineage == lineage::NONE && snapshot.is_some_and(|head| has_foreign_keys(head, of_primary));
        Ok(match keys {
            _ if is_contained || lineage == wanted => Surplus::Nothing,
            0 if has_unread_keys => Surplus::Files,
            0 => Surplus::Nothing,
            _ if lineage::database(lineage) == lineage::database(wanted) => Surplus::Writes,
            _ => Surplus::Keys(keys),
        })
    }

    /// For a server that does not start. `lineage` is the last one that Baton has seen there.
    pub(super) fn of_unreadable(lineage: &str, wanted: &str) -> Surplus {
        if lineage::database(lineage) == lineage::database(wanted) { Surplus::Writes } else { Surplus::Files }
    }

    /// The only decision to give data up. `find_late` reads all keys, so it is called only if it matters.
    pub(super) fn decide(self, discards_all: bool, find_late: impl FnOnce() -> Result<Late>) -> Verdict {
        match self {
            Surplus::Nothing => Verdict::Replace,
            _ if discards_all => Verdict::Save { is_announced: false },
            Surplus::Writes => {
                Late::objection(&find_late()).map_or(Verdict::Save { is_announced: true }, Verdict::Ask)
            }
            Surplus::Keys(keys) => Verdict::Ask(format!("this server has {keys} keys of another database")),
            Surplus::Files => Verdict::Ask(
                "this server has not loaded its files, which may hold another database".to_owned(),
            ),
        }
    }
}

pub(super) fn read_snapshot(side: &Side) -> Result<Option<Vec<u8>>> {
    let (path, mut head) = (side.file("dbfilename"), Vec::new());
    let read = File::open(&path).and_then(|file| file.take(4096).read_to_end(&mut head));
    Ok(files::optional(read, &path)?.map(|_| head))
}

/// Whether anything follows the fields at the beginning of a snapshot, unless these name the primary's stream. An unknown form may have keys.
fn has_foreign_keys(head: &[u8], stream: &str) -> bool {
    const HEADER_BYTES: usize = 9;
    const FIELD: u8 = 0xfa;
    const END: u8 = 0xff;
    fn text<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
        let length = match *rest.split_off_first()? {
            length @ 0..0x40 => usize::from(length),
            number @ 0xc0..=0xc2 => 1 << (number - 0xc0),
            _ => return None,
        };
        rest.split_off(..length)
    }
    let is_harmless = || {
        let mut rest = head.get(HEADER_BYTES..)?;
        while rest.split_off_first()? == &FIELD {
            if (text(&mut rest)?, text(&mut rest)?) == (b"repl-id", stream.as_bytes()) {
                return Some(true);
            }
        }
        Some(head[head.len() - rest.len() - 1] == END)
    };
    !head.is_empty() && is_harmless() != Some(true)
}

/// Redis keeps no times of writes, so any use of a key counts.
pub(super) fn find_late_keys(session: &mut Session, after_ms: u64) -> Result<Late> {
    const READING: &str = "looking for writes from after the promotion";
    let (info, mut late, mut progress) = (session.info()?, Late::default(), Progress::begin(READING, None));
    ensure!(!info.get("maxmemory_policy").ends_with("-lfu"), "with an LFU policy, it keeps no times of keys");
    let mut steps = 0;
    for database in info.0.keys().filter_map(|name| name.strip_prefix("db")?.parse::<u32>().ok()) {
        let mut cursor = "0".to_owned();
        loop {
            let seconds = (late::now_ms().saturating_sub(after_ms) / 1000).to_string();
            let (next, is_found): (String, bool) = session.ask(&[
                "EVAL",
                include_str!("idle.lua"),
                "0",
                &database.to_string(),
                &cursor,
                &seconds,
            ])?;
            if is_found {
                late.note(Author::Client);
                return Ok(late);
            }
            (cursor, steps) = (next, steps + 1);
            progress.report(steps, READING);
            if cursor == "0" {
                break;
            }
        }
    }
    Ok(late)
}

/// For a server that has restarted. It has no late write if none of the files that it loads is that new.
pub(super) fn find_late_files(side: &Side, after_ms: u64) -> Result<Late> {
    ensure!(side.loaded_files_ms()? <= Some(after_ms), "it has written its files since then");
    Ok(Late::default())
}

/// The file in which the present data of a running server is saved.
pub(super) fn saved_file(side: &Side, info: &Fields, mark: &Mark, is_announced: bool) -> Result<PathBuf> {
    // Data without a lineage has no position, so only its stream tells it from earlier data.
    let name = match mark.lineage.rsplit_once('/') {
        Some((_, promotion)) => format!("{promotion}-{}", mark.position),
        None => format!("{}-{}", info.require("master_replid")?, info.require("master_repl_offset")?),
    };
    Ok(side.data().join(format!("{}{name}.rdb", if is_announced { ANNOUNCED } else { DISCARDED })))
}

/// `surplus` tells whether the data is in the server, or only in its snapshot.
pub(super) fn save(
    side: &Side,
    (session, primary): (&mut Session, &mut Session),
    surplus: Surplus,
    saved: &Path,
) -> Result<()> {
    const SAVING: &str = "saving the data of this side";
    if !discard::is_saved(saved, side.data()) {
        let mut progress = Progress::begin(SAVING, None);
        let mut watch = || {
            progress.report(side.work(), SAVING);
            primary.info().map(drop)
        };
        if surplus != Surplus::Files {
            wait_until(|| watch().and_then(|()| Ok(session.info()?.number("rdb_bgsave_in_progress")? == 0)))?;
            let written: Result<()> = session.ask_while(&["SAVE"], |_| watch());
            written
                .with_context(|| format!("the data of this side cannot be saved; {}", side.complaint()))?;
        }
        let snapshot = side.data().join(session.settings()?.require("dbfilename")?);
        fs::hard_link(snapshot, saved).with_context(|| format!("cannot create {}", saved.display()))?;
        files::sync(side.data())?;
    }
    println!("this side may have writes that the primary lacks; its data is saved in {}", saved.display());
    remove_old_snapshots(side.data(), saved)
}

fn remove_old_snapshots(data: &Path, newest: &Path) -> Result<()> {
    let mut earlier = files::list(data)?;
    earlier.retain(|path| {
        let name = files::name(path);
        name.starts_with(ANNOUNCED) && name.ends_with(".rdb") && path.is_file() && path != newest
    });
    discard::keep_newest(earlier, MAX_ANNOUNCED - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_snapshots_of_an_announced_loss_are_ever_deleted() {
        let folder = tempfile::tempdir().unwrap();
        for number in 0..5 {
            for name in [format!("{ANNOUNCED}{number}.rdb"), format!("{DISCARDED}{number}.rdb")] {
                fs::write(folder.path().join(name), "").unwrap();
            }
        }
        let newest = folder.path().join(format!("{ANNOUNCED}0.rdb"));
        remove_old_snapshots(folder.path(), &newest).unwrap();
        let left = files::list(folder.path()).unwrap();
        let announced = left.iter().filter(|path| files::name(path).starts_with(ANNOUNCED)).count();
        assert_eq!((left.len() - announced, announced, newest.exists()), (5, MAX_ANNOUNCED, true));
    }
}
