//! Keeps runs at rest on disk, so that the state need not hold them. Every member adds the same runs in the same order,
//! because the log determines when a run comes to rest. A snapshot records how much of the archive belongs to it.

mod fetch;
mod index;
pub(super) mod repair;

use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, RwLock};

use baton_engine::event::TimelineEntry;
use baton_engine::run::Run;
use baton_engine::summary::Summary;
use baton_plan::stored::FormatVersion;
use baton_storage::advice::REPLACE;
use baton_storage::archive::{Archive, ArchivePosition, Entry};
use baton_storage::codec;

use self::index::Index;
pub(crate) use self::index::Row;
use self::repair::RepairSources;
use crate::checksum::Checksum;
use crate::locks::{lock, read_lock, write_lock};
use crate::raft::store::formats::{ArchivedLine, ArchivedRun, DeletedRun, verify_run};
use crate::raft::types::Membership;

/// The archive, with an index of its runs.
pub(crate) struct RunArchive {
    files: Archive,
    index: RwLock<Index>,
    /// The newest runs with the numbers of their records: people and programs read a run most often when it has just ended.
    newest: Mutex<VecDeque<(u64, Arc<Run>)>>,
    /// How many records were already checked for deletion by age.
    checked: Mutex<u64>,
    repair_sources: OnceLock<RepairSources>,
}

/// How many runs are kept in [`RunArchive::newest`], and the most steps of such a run.
const RUN_CACHE_LIMITS: (usize, usize) = (64, 100);

impl RunArchive {
    /// Opens the archive in `folder`, and sets its position to `mark`. Blocks.
    ///
    /// # Errors
    /// Those of the file system; an archive without exactly the records before `mark`.
    pub(crate) fn open(folder: &Path, mark: ArchivePosition) -> anyhow::Result<Self> {
        let archive = Self::open_files(folder)?;
        if !archive.begin_at(mark)? {
            anyhow::bail!(
                "{}: the snapshot needs an archive of {} ended runs, and this one has {}: this member's data is damaged. \
                 {REPLACE}",
                folder.display(),
                mark.count,
                archive.files.reach().count
            );
        }
        Ok(archive)
    }

    /// Opens the archive in `folder` without setting a position. Blocks.
    pub(crate) fn open_files(folder: &Path) -> io::Result<Self> {
        Ok(Self {
            files: Archive::open(folder)?,
            index: RwLock::default(),
            newest: Mutex::default(),
            checked: Mutex::default(),
            repair_sources: OnceLock::new(),
        })
    }

    /// Sets the position to the snapshot's `mark` when this member starts, and drops torn records behind it. Returns
    /// false if the files do not hold exactly the records before `mark`. Blocks.
    pub(crate) fn begin_at(&self, mark: ArchivePosition) -> io::Result<bool> {
        let stands = self.seek(mark)?;
        if stands {
            self.files.drop_torn_records(|body| verify_run(body).is_ok())?;
        }
        Ok(stands)
    }

    /// Sets the members that damaged records can be read from.
    pub(crate) fn set_repair_sources(&self, repair_sources: RepairSources) -> &RepairSources {
        self.repair_sources.get_or_init(|| repair_sources)
    }

    /// Updates the members of the cluster.
    pub(crate) fn set_members(&self, members: &Membership) {
        if let Some(repair_sources) = self.repair_sources.get() {
            repair_sources.set_members(members);
        }
    }

    /// Sets the position to `mark`, and indexes the runs before it. Returns false if the files do not hold exactly
    /// those. Blocks.
    pub(crate) fn seek(&self, mark: ArchivePosition) -> io::Result<bool> {
        let mut index = write_lock(&self.index);
        if !self.files.seek(mark) {
            return Ok(false);
        }
        *index = Index::default();
        lock(&self.newest).clear();
        for count in 0..mark.count {
            index.note(count, &self.summary(count)?);
        }
        Ok(true)
    }

    /// Adds a run at rest. Lists show its `summary`. Blocks only while the page cache takes the bytes.
    pub(crate) fn add(&self, run: &Arc<Run>, summary: Summary, written: FormatVersion) -> io::Result<()> {
        let digest = digest(run);
        let body = codec::encode(&ArchivedRun(Arc::clone(run), written));
        let line = ArchivedLine(summary, written);
        let count = self.files.add(&Entry { digest, line: codec::encode(&line), body })?;
        if run.steps.len() <= RUN_CACHE_LIMITS.1 {
            let mut newest = lock(&self.newest);
            newest.push_back((count, Arc::clone(run)));
            if newest.len() > RUN_CACHE_LIMITS.0 {
                newest.pop_front();
            }
        }
        write_lock(&self.index).note(count, &line.0);
        Ok(())
    }

    /// A run's number and row; `None` if it was never at rest.
    pub(crate) fn find(&self, id: &str) -> Option<(u64, Row)> {
        let index = read_lock(&self.index);
        let number = index.number(id)?;
        Some((number, index.row(number)?))
    }

    /// Reads a run as it was last archived; `None` if it was never at rest, or was deleted. Blocks.
    pub(crate) fn load(&self, id: &str) -> io::Result<Option<Arc<Run>>> {
        self.find(id).map_or(Ok(None), |(_, row)| self.run(row.count))
    }

    /// Reads the run of a record, from another member if it is damaged here. `None` if it was deleted. Blocks.
    pub(crate) fn run(&self, count: u64) -> io::Result<Option<Arc<Run>>> {
        if let Some((_, run)) = lock(&self.newest).iter().rev().find(|(known, _)| *known == count) {
            return Ok(Some(Arc::clone(run)));
        }
        let body = self.files.body(count)?;
        match read(&body) {
            Err(error) => read(&self.repair(count, damaged(error))?.body).map_err(damaged),
            run => run.map_err(damaged),
        }
    }

    /// Deletes runs that ended before this cluster time. They stay in lists. Blocks.
    pub(crate) fn delete_until(&self, until_ms: u64) -> io::Result<()> {
        let mut checked = lock(&self.checked);
        let mut deleted = 0_u64;
        while *checked < self.files.mark().count {
            let ended = self.summary(*checked)?.ended;
            // Runs come to rest soon after their end, so those behind this one are hardly older.
            if ended.is_none_or(|ended| ended.stamp.time_ms >= until_ms) {
                break;
            }
            deleted += u64::from(self.files.delete_body(*checked, &codec::encode(&DeletedRun))?);
            *checked += 1;
        }
        if deleted > 0 {
            lock(&self.newest).clear();
            tracing::info!(deleted, "deleted old runs");
        }
        Ok(())
    }

    /// Reads a record, from another member if it is damaged here. Blocks.
    pub(crate) fn entry(&self, count: u64) -> io::Result<Entry> {
        self.own_entry(count).or_else(|error| match error.kind() {
            io::ErrorKind::InvalidData => self.repair(count, error),
            _ => Err(error),
        })
    }

    /// As [`RunArchive::entry`], but a damaged record is an error.
    pub(crate) fn own_entry(&self, count: u64) -> io::Result<Entry> {
        let mut entry = self.files.entry(count)?;
        verify_run(&entry.body).map_err(damaged)?;
        if let Ok((DeletedRun, length)) = codec::decode_first(&entry.body) {
            entry.body.truncate(length);
        }
        Ok(entry)
    }

    /// Reads a damaged record from another member, and writes it here again.
    fn repair(&self, count: u64, damage: io::Error) -> io::Result<Entry> {
        let (from, to) = (self.files.before(count), self.files.before(count + 1));
        let asked = self.repair_sources.get().zip(from.zip(to));
        let Some(entry) = asked.and_then(|(repair_sources, (from, to))| repair_sources.record(from, to))
        else {
            return Err(damage);
        };
        match self.files.overwrite_damaged(count, &entry)? {
            true => tracing::error!(
                "run {count} of the archive was damaged on this disk; it was repaired from another member"
            ),
            false => tracing::error!(
                "run {count} of the archive is damaged on this disk; it is read from another member"
            ),
        }
        Ok(entry)
    }

    /// Reads the summary that lists show. Blocks.
    pub(crate) fn summary(&self, count: u64) -> io::Result<Summary> {
        let ArchivedLine(summary, _) = codec::decode(&self.files.line(count)?).map_err(damaged)?;
        Ok(summary)
    }

    /// The rows of runs that began before run number `before` and are `wanted`, newest first, at most `limit`.
    pub(crate) fn newest_first(
        &self,
        before: u64,
        limit: usize,
        wanted: impl Fn(u64, &Row) -> bool,
    ) -> Vec<(u64, Row)> {
        let index = read_lock(&self.index);
        index.newest_first(before).filter(|(number, row)| wanted(*number, row)).take(limit).collect()
    }

    /// The files, from which other members and backups get copies.
    pub(crate) fn files(&self) -> &Archive {
        &self.files
    }
}

/// Reads the body of a record; `None` if the run was deleted.
fn read(body: &[u8]) -> Result<Option<Arc<Run>>, codec::Error> {
    match codec::decode(body) {
        Ok(ArchivedRun(run, _)) => Ok(Some(run)),
        Err(error) => codec::decode_first(body).map(|(DeletedRun, _)| None).map_err(|_| error),
    }
}

/// Distinguishes the run from every other, also from one with its number in another history of the cluster.
fn digest(run: &Run) -> u64 {
    let checksum = Checksum::default().numbers(&[run.number, run.changed]);
    let checksum = match run.timeline.last() {
        Some(TimelineEntry { digest: 0, at, .. }) => {
            checksum.text(&run.salt).numbers(&[at.index, at.stamp.time_ms, at.stamp.wall_ms.cast_unsigned()])
        }
        Some(last) => checksum.numbers(&[1, last.digest]),
        None => checksum.numbers(&[0]),
    };
    checksum.finish()
}

fn damaged(error: codec::Error) -> io::Error {
    let text = format!(
        "the archive of ended runs is damaged here, and no other member could be asked for it: {error}. It is repaired \
         automatically when another member answers"
    );
    io::Error::new(io::ErrorKind::InvalidData, text)
}
