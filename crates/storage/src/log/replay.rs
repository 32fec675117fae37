//! At the start, puts into sled what the journal holds and sled had not flushed.

use std::path::Path;

use super::fault::Fault;
use super::journal::{self, Frame};
use super::records::{Entry, JOURNAL, LastAppliedFrame, PURGED, Purged, VOTE};
use crate::codec;
use crate::db::Db;
use crate::hard_state::HardState;
use crate::layout::Prefix;
use crate::position::{Position, Vote};
use crate::table::Table;

/// The result of a replay.
pub(super) struct ReplayResult {
    /// The last frame whose entries sled has.
    pub(super) sequence: u64,
    /// The end of the log after the newest frame, if any frame was replayed.
    newest: Option<(Option<Position>, u32)>,
}

impl ReplayResult {
    /// Updates the end of the log in the hard state, which is as old as the frame that the hard state names.
    pub(super) fn update_hard_state(&self, state: &mut HardState) -> Result<(), Fault> {
        match state.journal {
            Some(known) if known > self.sequence => Err(Fault::Lost(format!(
                "the log's journal has forgotten its frames from {} to {known}",
                self.sequence + 1
            ))),
            Some(known) if known < self.sequence => {
                if let Some((last, chain)) = self.newest {
                    (state.last, state.chain) = (last, chain);
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// Replays the journal of `folder`. `None` if there is none.
pub(super) fn journal(folder: &Path, db: &Db) -> Result<Option<ReplayResult>, Fault> {
    let Some(frames) = journal::read(folder)? else { return Ok(None) };
    let records: Table<LastAppliedFrame> = db.table(Prefix::Head);
    let known = records.get(JOURNAL)?.map_or(0, |record| record.sequence);
    let mut replayed = ReplayResult { sequence: known, newest: None };
    for frame in frames.into_iter().filter(|frame| frame.sequence > known) {
        replayed = ReplayResult { sequence: frame.sequence, newest: Some((frame.last, frame.chain)) };
        put(db, frame)?;
    }
    Ok(Some(replayed))
}

fn put(db: &Db, frame: Frame) -> Result<(), Fault> {
    let entries: Table<Entry> = db.table(Prefix::Log);
    let purges: Table<Purged> = db.table(Prefix::Head);
    let votes: Table<Vote> = db.table(Prefix::Head);
    let known = purges.get(PURGED)?;
    if let Some(purged) =
        frame.purged.filter(|new| known.is_none_or(|old| old.position.index < new.position.index))
    {
        purges.put(PURGED, &purged)?;
    }
    let purged = purges.get(PURGED)?.map_or(0, |purged| purged.position.index + 1);
    if let Some(vote) = frame.vote {
        votes.put(VOTE, &vote)?;
    }
    for entry in frame.entries.iter().filter(|entry| entry.index >= purged) {
        // `put_encoded` would leave the end of a longer record in place.
        if entries.get(entry.index).ok().flatten().is_none_or(|there| codec::encode(&there) != entry.record) {
            entries.remove(entry.index)?;
            entries.put_encoded(entry.index, &entry.record)?;
        }
    }
    // Removes entries that were truncated, and entries that were never acknowledged.
    entries.remove_from(frame.last.map_or(0, |last| last.index + 1).max(purged))?;
    Ok(())
}
