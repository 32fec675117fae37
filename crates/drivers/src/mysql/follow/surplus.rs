//! Finds the data that a side has beyond that of the primary, decides whether a clone may replace it, and saves it.

use std::fs::File;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::Pair;
use crate::exit::own_commits;
use crate::host::daemon::Daemon;
use crate::host::{discard, files, program};
use crate::late::{self, Late};
use crate::lineage;
use crate::mysql::binlog::Cursor;
use crate::mysql::connection::{PASSWORD, quote};
use crate::mysql::examine::read_server;
use crate::mysql::export::listed_files;
use crate::mysql::findings::clone_obstacle;
use crate::mysql::gtid::Gtids;
use crate::mysql::ledger::Ledger;
use crate::mysql::log_file::LogFile;
use crate::mysql::promotion::Promotion;
use crate::mysql::side::Side;
use crate::mysql::state::{State, Thread};
use crate::progress::Progress;

const SAVING: &str = "saving the transactions that the primary lacks";
/// The last change of a table, a routine or an event, in seconds. It is empty if the server has none of them.
const LAST_CHANGE: &str =
    "SET information_schema_stats_expiry = 0; SELECT MAX(COALESCE(FLOOR(UNIX_TIMESTAMP(changed)), 0)) FROM (
    SELECT COALESCE(GREATEST(create_time, update_time), create_time) AS changed FROM information_schema.tables
      WHERE table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')
      AND NOT (table_schema = 'baton' AND table_name IN ('lineage', 'canary', 'harmless'))
    UNION ALL SELECT last_altered FROM information_schema.routines WHERE routine_schema <> 'sys'
    UNION ALL SELECT last_altered FROM information_schema.events) AS objects";
/// The applier has met a database, a table or a row that the primary does not have.
const EXISTS_ALREADY: [u64; 3] = [1007, 1050, 1062];

/// The proof that a clone deletes nothing that exists only on this side.
pub(super) struct Saved(());

#[derive(Debug, PartialEq, Eq)]
pub(in crate::mysql) struct Surplus {
    pub(in crate::mysql) transactions: Gtids,
    /// Its GTIDs do not describe its data, so any row may be its own.
    pub(in crate::mysql) is_unknown: bool,
    /// A failover has announced its loss, so it needs no person.
    pub(in crate::mysql) is_announced: bool,
}

/// What else decides whether a clone may replace the data of a side.
#[derive(Debug, Default)]
pub(in crate::mysql) struct Evidence {
    /// Why no clone is possible. A login that cannot see all tables is such a reason.
    pub(in crate::mysql) obstacle: Option<String>,
    /// When its tables have last changed. `None` if it has none.
    pub(in crate::mysql) changed_ms: Option<u64>,
    /// When an earlier attempt has saved the same transactions.
    pub(in crate::mysql) saved_ms: Option<u64>,
    /// Why commits from after the promotion need a person.
    pub(in crate::mysql) late: Option<String>,
    pub(in crate::mysql) discards_all: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(in crate::mysql) enum Verdict {
    Replace,
    /// Save the surplus, and then replace the data.
    Save,
    Ask(String),
    Refuse(String),
}

impl Surplus {
    /// `primary` must be the newer of the two states.
    pub(in crate::mysql) fn of(own: &State, ledger: &Ledger, primary: &State) -> Surplus {
        let (lineage, wanted) = (&own.promotion.lineage, &primary.promotion.lineage);
        // A copy that has stayed connected may have the first transactions of a new lineage.
        let has_stayed = own.source == primary.uuid && own.promotion.writer != primary.uuid;
        // After a promotion, the primary may have used the numbers of lost transactions again.
        let shared = if lineage.is_empty() || lineage == wanted || has_stayed {
            &primary.available_transactions()
        } else {
            &primary.promotion.base
        };
        let is_stranger = lineage.is_empty() && own.receiver == Thread::Missing && own.executed.is_empty();
        Surplus {
            transactions: own.executed.minus(shared).minus(&ledger.harmless),
            is_unknown: ledger.has_gone_back || own.has_forgotten() || is_stranger,
            is_announced: lineage::database(lineage) == lineage::database(wanted)
                && primary.executed.contains(&ledger.errant(own))
                && (own.is_writer() || !own.has_forgotten()),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.transactions.is_empty() && !self.is_unknown
    }

    /// Takes the error with which the replication of the side has stopped.
    pub(in crate::mysql) fn note_failure(&mut self, code: u64) {
        if EXISTS_ALREADY.contains(&code) {
            (self.is_unknown, self.is_announced) = (true, false);
        }
    }

    /// The only decision to give data up.
    pub(in crate::mysql) fn decide(&self, evidence: Evidence) -> Verdict {
        match evidence {
            Evidence { obstacle: Some(obstacle), .. } => Verdict::Refuse(obstacle),
            _ if self.is_empty() => Verdict::Replace,
            Evidence { changed_ms: None, .. } => Verdict::Replace,
            Evidence { changed_ms, saved_ms, .. } if saved_ms >= changed_ms => Verdict::Replace,
            Evidence { discards_all: true, .. } => Verdict::Save,
            _ if !self.is_announced => {
                Verdict::Ask(format!("this server has {}, which the primary lacks", self.subject()))
            }
            Evidence { late, .. } => late.map_or(Verdict::Save, Verdict::Ask),
        }
    }

    fn subject(&self) -> String {
        if self.is_unknown {
            "data without GTIDs".to_owned()
        } else {
            format!("the transactions {}", self.transactions)
        }
    }

    /// Collects the evidence, and carries the verdict out.
    pub(super) fn secure(&self, pair: &mut Pair<'_>, ledger: &Ledger) -> Result<Saved> {
        let (side, own) = (pair.side, State::read(&mut pair.own)?);
        // Numbers are used again after a clone, which replaces this file.
        let born =
            std::fs::metadata(own.data.join("mysql.ibd")).map(|file| (file.ino(), file.created().ok())).ok();
        let name =
            format!("{}{}", prefix(side), crc32c::crc32c(format!("{born:?} {}", own.executed).as_bytes()));
        let mut evidence = Evidence { obstacle: find_obstacle(pair)?, ..Evidence::default() };
        if !self.is_empty() {
            let earlier = saved_files(side).unwrap_or_default().into_iter();
            let earlier = earlier
                .filter(|path| files::name(path).starts_with(&name) && discard::is_saved(path, &own.data));
            let changed = pair.own.column(LAST_CHANGE)?.concat();
            evidence.changed_ms = (!changed.is_empty())
                .then(|| changed.parse::<u64>())
                .transpose()?
                .map(|seconds| seconds * 1000);
            evidence.saved_ms = earlier.filter_map(|path| discard::modified_ms(&path).ok()).max();
            evidence.late = if own.is_writer() { object_to_late_commits(pair, &own, ledger)? } else { None };
            evidence.discards_all = side.values.get("discard") == "all";
        }
        match self.decide(evidence) {
            Verdict::Replace => {}
            Verdict::Save => self.save(pair, &format!("{name}-{}", late::now_ms()))?,
            Verdict::Ask(reason) => return Err(own_commits(reason)),
            Verdict::Refuse(reason) => bail!("this side cannot be cloned: {reason}"),
        }
        Ok(Saved(()))
    }

    fn save(&self, pair: &mut Pair<'_>, name: &str) -> Result<()> {
        let (scratch, subject) = (pair.side.values.get("scratch"), self.subject());
        let directory = Path::new(scratch).join(name);
        let (script, draft) = (directory.with_added_extension("sql"), draft_of(pair.side));
        let saved = discard::save_through(&draft, &script, |draft| self.write_script(pair, draft))
            .map(|()| &script)
            .or_else(|error| {
                println!("this side saves all of its data, because it cannot write SQL: {error:#}");
                discard::save_through(&draft, &directory, |draft| copy_data(pair, draft)).map(|()| &directory)
            });
        let saved = saved.with_context(|| format!("cannot save {subject} in {scratch}"))?;
        println!("the primary lacks {subject}; see {}", saved.display());
        Ok(())
    }

    fn write_script(&self, pair: &mut Pair<'_>, path: &Path) -> Result<()> {
        let mut command = self.reader(pair)?;
        command.stdout(File::options().write(true).create_new(true).mode(0o600).open(path)?);
        let mut progress = Progress::begin(SAVING, None);
        program::run(&mut command, |process| {
            progress.report(process.work(), SAVING);
            pair.primary.run("DO 0")
        })
    }

    /// The program that prints the transactions, or the whole database if the log lacks some of them.
    fn reader(&self, Pair { side, own, .. }: &mut Pair<'_>) -> Result<Command> {
        let start = if self.is_unknown { None } else { Cursor::before(own, &self.transactions)? };
        let mut command = side.program(if start.is_some() { "mysqlbinlog" } else { "mysqldump" })?;
        command
            .args(["--no-defaults", "-u", side.values.get("user"), "-S"])
            .arg(&side.socket)
            .env(PASSWORD, side.password());
        match start {
            // Only the server can read an encrypted log.
            Some(start) => command
                .args([
                    "--read-from-remote-server",
                    "--verbose",
                    &format!("--include-gtids={}", self.transactions),
                    "--",
                ])
                .args(start.files(own)?),
            None => command.args([
                "--all-databases",
                "--single-transaction",
                "--routines",
                "--events",
                "--set-gtid-purged=OFF",
            ]),
        };
        Ok(command)
    }
}

/// The beginning of the names under which a side saves data.
fn prefix(side: &Side) -> String {
    format!("baton-{}-{}-discarded-", side.values.service(), side.values.get("region"))
}

/// `status` must find it, and does not know the name of its service.
pub(super) fn draft_of(Side { values, .. }: &Side) -> PathBuf {
    Path::new(values.get("scratch")).join(format!(
        ".baton-{}-{}.part",
        values.get("host"),
        values.get("port")
    ))
}

pub(in crate::mysql) fn saved_files(side: &Side) -> Result<Vec<PathBuf>> {
    let mut all = files::list(side.values.get("scratch").as_ref())?;
    all.retain(|path| files::name(path).starts_with(&prefix(side)));
    Ok(all)
}

fn find_obstacle(Pair { side, launcher, own, primary }: &mut Pair<'_>) -> Result<Option<String>> {
    let (own, donor) = (read_server(own)?, read_server(primary)?);
    let of_servers =
        donor.uncloned_tables().map(|finding| finding.text).or(clone_obstacle(&side.values, &own, &donor)?);
    Ok(of_servers
        .or_else(|| launcher.require_valid_options(&own.settings).err().map(|error| format!("{error:#}"))))
}

fn object_to_late_commits(pair: &mut Pair<'_>, own: &State, ledger: &Ledger) -> Result<Option<String>> {
    let lineage = Promotion::read(&mut pair.primary)?.lineage;
    let primary_now_ms = pair.primary.get("FLOOR(UNIX_TIMESTAMP(NOW(3)) * 1000)")?.parse()?;
    let search = |after_ms| find_late(&listed_files(&own.data, &ledger.log_index)?, after_ms);
    Ok(Late::objection(&late::find(&lineage, primary_now_ms, search)))
}

/// `log` are the files of a binary log, oldest first.
pub(in crate::mysql) fn find_late(log: &[PathBuf], after_ms: u64) -> Result<Late> {
    let mut late = Late::default();
    for path in log.iter().rev() {
        let Some(mut file) = LogFile::open(path)? else { continue };
        while let Some(transaction) = file.next_transaction()? {
            if transaction.committed_ms > after_ms {
                late.note(file.author(&transaction)?);
            }
        }
        if file.created_ms() <= after_ms {
            return Ok(late);
        }
    }
    bail!("its binary log does not reach back that far")
}

/// Lets the server write a data directory. That needs no client program.
fn copy_data(Pair { own, primary, launcher, .. }: &mut Pair<'_>, path: &Path) -> Result<()> {
    if let Some(finding) = read_server(own)?.uncloned_tables() {
        bail!("{}, or install mysqldump", finding.text);
    }
    primary.run("DO 0")?;
    own.install_plugin("clone", "mysql_clone.so")?;
    let mut progress = Progress::begin(SAVING, None);
    let copied =
        own.rows_while(&format!("CLONE LOCAL DATA DIRECTORY = {}", quote(&path.to_string_lossy())), |_| {
            progress.report(launcher.work(), SAVING);
            primary.run("DO 0")
        });
    copied.map(drop)
}
