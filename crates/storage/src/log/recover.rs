//! Opens the data on disk and decides whether this member may continue from it.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use super::fault::{Fault, OpenError, explain};
use super::flusher::Files;
use super::journal::Journal;
use super::records::{self, Entry, PURGED, Purged, VOTE};
use super::{LogEnd, Recovered, random_id, replay};
use crate::db::Db;
use crate::file;
use crate::hard_state::{self, HardState, HardStateFile, Identity};
use crate::layout::Prefix;
use crate::position::{Position, Vote};
use crate::table::{self, Table};

/// What a log starts from after it is opened.
pub(super) struct RecoveredLog {
    pub(super) files: Files,
    pub(super) state: HardState,
    pub(super) log_end: LogEnd,
    pub(super) recovered: Recovered,
}

pub(super) fn recover(folder: &Path, node: u64) -> Result<RecoveredLog, OpenError> {
    file::create_folder_durably(folder)?;
    let db = Db::open(&folder.join("log"))?;
    // sled may panic here, when it first reads a damaged page.
    let read = catch_unwind(AssertUnwindSafe(|| {
        let replayed = replay::journal(folder, &db)?;
        Ok((read_db(&db)?, replayed))
    }));
    let read = read.unwrap_or_else(|_| Err(Fault::Lost("the database broke off while reading it".into())));
    let explained = |fault| explain(folder, fault);
    let (database, replayed) = read.map_err(explained)?;
    let (file, mut state) = open_hard_state(folder, node, &database)?;
    let promised = state.last.map(|last| last.index);
    match &replayed {
        Some(replayed) => replayed.update_hard_state(&mut state).map_err(explained)?,
        None if state.journal.is_some() => {
            return Err(explained(Fault::Lost("the log's journal is missing".into())));
        }
        None => {}
    }
    if state.identity.node != node {
        let (folder, found) = (folder.to_path_buf(), state.identity.node);
        return Err(OpenError::Foreign { folder, found, expected: node });
    }
    let vote = compare_votes(state.vote, database.vote).map_err(explained)?;
    let tail = read_entries(&db, &database, &state).map_err(explained)?;
    if state.last.map(|last| last.index) < promised {
        // A truncation reached only the journal. The next start cannot replay it, and would miss the entries.
        state.seq += 1;
        file.write(&state).map_err(|error| explained(error.into()))?;
    }
    let journal = replayed.filter(|_| state.journal.is_some());
    let journal = journal.map(|replayed| Journal::start(folder, &db, replayed.sequence)).transpose()?;
    let (committed, purged) = (state.committed, database.purged);
    let log_end = LogEnd { vote, last: tail.last, chain: tail.chain, committed, purged };
    let recovered = Recovered {
        identity: state.identity.clone(),
        cluster: state.cluster.clone(),
        vote,
        committed,
        purged: purged.map(|purged| purged.position),
        entries: tail.entries,
        dropped: tail.dropped,
    };
    let files = Files { db, folder: folder.to_path_buf(), file, journal };
    Ok(RecoveredLog { files, state, log_end, recovered })
}

/// What the database holds apart from the entries.
struct HeadRecords {
    purged: Option<Purged>,
    vote: Option<Vote>,
    holds_entries: bool,
}

fn read_db(db: &Db) -> Result<HeadRecords, Fault> {
    let purges: Table<Purged> = db.table(Prefix::Head);
    let votes: Table<Vote> = db.table(Prefix::Head);
    let entries: Table<Entry> = db.table(Prefix::Log);
    let holds_entries = entries.range(0, u64::MAX).next().is_some();
    Ok(HeadRecords { purged: purges.get(PURGED)?, vote: votes.get(VOTE)?, holds_entries })
}

fn open_hard_state(
    folder: &Path,
    node: u64,
    database: &HeadRecords,
) -> Result<(HardStateFile, HardState), OpenError> {
    let path = folder.join("hard_state");
    let fresh = database.purged.is_none() && database.vote.is_none() && !database.holds_entries;
    match HardStateFile::open(&path) {
        Ok(found) => Ok(found),
        // The first start may have died after it created the database and before it created this file.
        Err(hard_state::Error::Io(error)) if error.kind() == io::ErrorKind::NotFound && fresh => {
            let first = first_state(node)?;
            let file = HardStateFile::create(&path, &first).map_err(|e| explain(folder, e.into()))?;
            Ok((file, first))
        }
        Err(hard_state::Error::Io(error)) if error.kind() == io::ErrorKind::NotFound => {
            Err(explain(folder, Fault::Lost("the file hard_state is missing".into())))
        }
        Err(error) => Err(explain(folder, error.into())),
    }
}

fn first_state(node: u64) -> io::Result<HardState> {
    Ok(HardState {
        seq: 0,
        identity: Identity { node, incarnation: random_id()? },
        cluster: String::new(),
        vote: None,
        last: None,
        chain: 0,
        committed: None,
        journal: None,
    })
}

/// Returns the vote to continue from. The database's vote may be newer, if a crash came before the hard state was
/// written. That vote was never answered.
fn compare_votes(hard: Option<Vote>, database: Option<Vote>) -> Result<Option<Vote>, Fault> {
    match (hard, database) {
        (Some(hard), Some(found)) if found.is_after(&hard) || found == hard => Ok(Some(found)),
        (None, found) => Ok(found),
        (Some(hard), _) => Err(Fault::Lost(format!(
            "the database has forgotten the vote for member {} in term {}",
            hard.node, hard.term
        ))),
    }
}

struct Tail {
    entries: Vec<(Position, Vec<u8>)>,
    last: Option<Position>,
    chain: u32,
    dropped: usize,
}

fn read_entries(db: &Db, heads: &HeadRecords, state: &HardState) -> Result<Tail, Fault> {
    let table: Table<Entry> = db.table(Prefix::Log);
    let purged = heads.purged.as_ref();
    let (last, chain) = purged.map_or((None, 0), |p| (Some(p.position), p.chain));
    let mut tail = Tail { entries: Vec::new(), last, chain, dropped: 0 };
    let first = purged.map_or(0, |p| p.position.index + 1);
    let promised = state.last.map_or(0, |last| last.index + 1);
    for (index, entry) in table.range(first, u64::MAX) {
        match check_next_entry(&tail, index, entry) {
            Ok((position, entry)) => {
                tail.chain = entry.chain;
                tail.last = Some(position);
                tail.entries.push((position, entry.body));
                check_promised(state, position, tail.chain)?;
            }
            Err(Fault::Lost(_)) if tail.last.map_or(0, |l| l.index + 1) >= promised => {
                tail.dropped = table.remove_from(index)?;
                break;
            }
            Err(fault) => return Err(fault),
        }
    }
    match state.last {
        Some(promised) if tail.last.is_none_or(|last| last.index < promised.index) => {
            Err(Fault::Lost(format!("the database has forgotten the log's entry {promised}")))
        }
        _ => Ok(tail),
    }
}

/// Checks that a record is the entry that comes next.
fn check_next_entry(
    tail: &Tail,
    index: u64,
    entry: Result<Entry, table::Error>,
) -> Result<(Position, Entry), Fault> {
    let entry = entry?;
    let position = Position { term: entry.term, index };
    if let Some(last) = tail.last
        && index != last.index + 1
    {
        return Err(Fault::Lost(format!(
            "the log has a hole between the entries {} and {index}",
            last.index
        )));
    }
    if records::next_chain(tail.chain, position, &entry.body) != entry.chain {
        return Err(Fault::Lost(format!(
            "the log's entry {position} does not follow from the ones before it"
        )));
    }
    Ok((position, entry))
}

fn check_promised(state: &HardState, position: Position, chain: u32) -> Result<(), Fault> {
    match state.last {
        Some(last) if last.index == position.index && (last != position || state.chain != chain) => {
            Err(Fault::Lost(format!(
                "the database holds the entry {position} where the entry {last} was acknowledged"
            )))
        }
        _ => Ok(()),
    }
}
