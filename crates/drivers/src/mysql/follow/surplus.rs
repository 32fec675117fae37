//! Finds and saves the data that a side has beyond that of the primary.

use std::fs::File;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::Pair;
use crate::exit::own_commits;
use crate::host::daemon::Daemon;
use crate::host::{discard, program};
use crate::lineage;
use crate::mysql::binlog::Cursor;
use crate::mysql::connection::{PASSWORD, quote};
use crate::mysql::examine::read_server;
use crate::mysql::gtid::Gtids;
use crate::mysql::ledger::Ledger;
use crate::mysql::state::{State, Thread};
use crate::progress::Progress;

const SAVING: &str = "saving the transactions that the primary lacks";
const ANY_TABLE: &str = "SELECT 1 FROM information_schema.tables WHERE table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema', 'baton') LIMIT 1";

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

    pub(super) fn save(&self, pair: &mut Pair<'_>, own: &State) -> Result<Saved> {
        if self.is_empty() || pair.own.column(ANY_TABLE)?.is_empty() {
            return Ok(Saved(()));
        }
        let values = &pair.side.values;
        // Numbers are used again after a clone, which replaces this file.
        let born =
            std::fs::metadata(own.data.join("mysql.ibd")).map(|file| (file.ino(), file.created().ok())).ok();
        let id = crc32c::crc32c(format!("{born:?} {}", own.executed).as_bytes());
        let name =
            format!("baton-{}-{}-discarded-{id}", values.variable("BATON_SERVICE"), values.get("region"));
        let directory = Path::new(values.get("scratch")).join(name);
        let script = directory.with_added_extension("sql");
        if [&script, &directory].iter().any(|path| discard::is_saved(path, &own.data)) {
            return Ok(Saved(()));
        }
        let subject = if self.is_unknown {
            "data without GTIDs".to_owned()
        } else {
            format!("the transactions {}", self.transactions)
        };
        if !self.is_announced && values.get("discard") != "all" {
            return Err(own_commits(format!("this server has {subject}, which the primary lacks")));
        }
        let saved = discard::save(&script, |draft| self.write_script(pair, draft)).map(|()| &script).or_else(
            |error| {
                println!("this side saves all of its data, because it cannot write SQL: {error:#}");
                discard::save(&directory, |draft| copy_data(pair, draft)).map(|()| &directory)
            },
        );
        let saved = saved.with_context(|| format!("cannot save {subject} in {}", values.get("scratch")))?;
        println!("the primary lacks {subject}; see {}", saved.display());
        Ok(Saved(()))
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
