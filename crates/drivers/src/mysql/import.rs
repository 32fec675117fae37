//! The verb `import`, and its reversal. The rescued log becomes a file of the relay log, so the server applies it like any other.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::clients;
use super::connection::quote;
use super::export::{Contents, listed_files};
use super::gtid::Gtids;
use super::promotion::Promotion;
use super::relay_log::cut_partial_transaction;
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use crate::exit::refuse;
use crate::host::owner::as_owner_of;
use crate::host::{discard, files};
use crate::rescue::{IMPORTED, Transfer, try_lock};
use crate::runtime::holds_within;

const MAX_CONTENTS_BYTES: u64 = 1 << 20;
const LINEAGE_TIMEOUT: Duration = Duration::from_secs(2);

/// A file of the relay log that has come from an import. The server does not count its transactions as received.
#[derive(Serialize, Deserialize)]
struct Imported {
    path: PathBuf,
    inode: u64,
    length: u64,
    transactions: Gtids,
    /// The file that it has replaced, which has no transaction.
    empty: Vec<u8>,
}

impl Imported {
    /// The server removes a file once it has applied that, and all files at a `RESET REPLICA`.
    fn list(data: &Path) -> Result<Vec<Imported>> {
        let mut all: Vec<Imported> = files::read(&data.join(IMPORTED))?
            .and_then(|text| serde_json::from_str(&text).ok())
            .unwrap_or_default();
        all.retain(|one| {
            fs::metadata(&one.path).is_ok_and(|file| (file.ino(), file.len()) == (one.inode, one.length))
        });
        Ok(all)
    }
}

/// Adds the imported transactions to those that a server has received. One that has restarted may have skipped them.
pub(super) fn count_imported(side: &Side, session: &mut Session, state: &mut State) -> Result<()> {
    if matches!(state.applier, Thread::Failed { .. } | Thread::Missing) || !state.data.join(IMPORTED).exists()
    {
        return Ok(());
    }
    let time = |path: &Path| fs::metadata(path).and_then(|file| file.modified()).ok();
    for one in Imported::list(&state.data)?.iter().filter(|one| time(&one.path) > time(&side.socket)) {
        state.received = state.received.plus(&one.transactions);
    }
    state.executed = session.executed()?;
    Ok(())
}

pub(super) fn import(side: &Side, transfer: &Transfer) -> Result<()> {
    let (length, Contents { needed, transactions, base }) =
        read_contents(&transfer.file).context("the rescued log is incomplete")?;
    let session = &mut Session::local(side)?;
    let data = PathBuf::from(session.get("@@datadir")?);
    let _lock = try_lock(&data)?;
    let mut state = State::read(session)?;
    count_imported(side, session, &mut state)?;
    let available = state.available_transactions();
    let is_fallback = base.is_some_and(|base| is_continued(&available, &base, &needed));
    if !is_fallback {
        transfer.require_lineage(&state.promotion.lineage)?;
    }
    let has_channel = state.applier != Thread::Missing;
    if !state.is_read_only || matches!(state.applier, Thread::Failed { .. }) || !has_channel && !is_fallback {
        refuse!("the server is no replica that applies its relay log");
    } else if !available.contains(&needed) {
        refuse!("the rescued binlog does not continue that of the replica");
    } else if !has_channel {
        // Only a channel has a relay log. Without a user, it can receive nothing.
        let host = quote(&side.values.primary()?.host);
        let change = session.translate("CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1, SOURCE_HOST");
        session.run(&format!("{change} = {host} FOR CHANNEL ''"))?;
    }
    let index = PathBuf::from(session.get("@@relay_log_index")?);
    // A lock or a long query would hold the applier up. The promotion ends these sessions anyway.
    clients::end_all(session)?;
    session.stop_replica()?;
    let hand_over = || {
        let before = listed_files(&data, &index)?;
        // The last file but one is then empty, and the server neither writes nor reads it.
        (0..2).try_for_each(|_| session.control("FLUSH LOCAL RELAY LOGS"))?;
        let applier = session.row(&format!("{} FOR CHANNEL ''", session.translate("SHOW REPLICA STATUS")))?;
        let received = State::read(session)?.available_transactions();
        as_owner_of(&data, || {
            if let Some(first) =
                before.iter().position(|path| files::name(path) == applier.get("relay_log_file"))
            {
                cut_partial_transaction(&before[first..], applier.number("relay_log_pos")?, &received)?;
            }
            let path = listed_files(&data, &index)?
                .into_iter()
                .nth_back(1)
                .filter(|path| !before.contains(path))
                .context("the relay log has no new file")?;
            discard::save(&path, |draft| {
                files::touch(draft)?;
                io::copy(&mut (&transfer.file).take(length), &mut File::options().write(true).open(draft)?)?;
                let mut all = Imported::list(&data)?;
                all.push(Imported {
                    path: path.clone(),
                    inode: fs::metadata(draft)?.ino(),
                    length,
                    transactions,
                    empty: fs::read(&path)?,
                });
                files::write(&data.join(IMPORTED), &serde_json::to_vec(&all)?)
            })
        })
    };
    hand_over().and(session.control("START REPLICA SQL_THREAD"))?;
    // `status` counts the imported transactions only in their lineage, which the first of them set.
    holds_within(LINEAGE_TIMEOUT, || Ok(Promotion::read(session)?.lineage == transfer.lineage)).map(drop)
}

/// Whether a server has all transactions from before a promotion, and no other one that the promoted server lacks.
fn is_continued(own: &Gtids, base: &Gtids, later: &Gtids) -> bool {
    !base.is_empty() && own.contains(base) && base.plus(later).contains(own)
}

/// The length of the log in an exported file, and the description that follows it.
pub(super) fn read_contents(file: &File) -> Result<(u64, Contents)> {
    let length = file.metadata()?.len();
    let start = length.saturating_sub(MAX_CONTENTS_BYTES);
    let mut tail = vec![0; (length - start) as usize];
    file.read_exact_at(&mut tail, start)?;
    let at = tail.iter().rposition(|byte| *byte == b'\n').context("it has no description")?;
    Ok((start + at as u64, serde_json::from_slice(&tail[at..])?))
}

/// Takes imported log from a server that has stopped, because a transaction in it may be the cause. The old primary still has it.
pub(super) fn withdraw(data: &Path) -> Result<()> {
    as_owner_of(data, || {
        for Imported { path, empty, .. } in Imported::list(data)? {
            files::write(&path, &empty)?;
            println!("withdrew the rescued log in {}", path.display());
        }
        files::unlink(&data.join(IMPORTED))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fallback_takes_only_a_log_that_continues_all_of_its_transactions() {
        let set = |ranges: &[(&str, u64)]| {
            Gtids::collect(ranges.iter().map(|(server, last)| ((*server).to_owned(), 1..last + 1)))
        };
        for (story, own, expected) in [
            ("a planned move", &[("a", 5)][..], true),
            ("it has a part of the new log", &[("a", 5), ("b", 2)], true),
            ("it has a lost write", &[("a", 6)], false),
            ("it was behind", &[("a", 4)], false),
        ] {
            assert_eq!(is_continued(&set(own), &set(&[("a", 5)]), &set(&[("b", 2)])), expected, "{story}");
        }
    }

    #[test]
    fn a_relay_log_is_withdrawn_only_while_it_is_the_imported_file() {
        let folder = tempfile::tempdir().unwrap();
        let (data, path) = (folder.path(), folder.path().join("relay.000002"));
        for (length, expected) in [(8, "empty"), (3, "imported")] {
            fs::write(&path, "imported").unwrap();
            let (inode, transactions) = (fs::metadata(&path).unwrap().ino(), Gtids::default());
            let all = [Imported { path: path.clone(), inode, length, transactions, empty: b"empty".into() }];
            fs::write(data.join(IMPORTED), serde_json::to_vec(&all).unwrap()).unwrap();
            withdraw(data).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), expected);
        }
    }
}
