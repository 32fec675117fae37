//! What Baton has learnt about a server's own transactions. It is a file, so each part of the log is read once.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::binlog::{Cursor, Scan};
use super::gtid::Gtids;
use super::session::Session;
use super::state::State;
use crate::host::files;

pub(super) const FILE: &str = "baton.gtids";
const SCAN_BUDGET: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ledger {
    /// Those that change no data, such as `FLUSH SLOW LOGS`.
    pub(super) harmless: Gtids,
    /// Those that change data, or that the log no longer has.
    writes: Gtids,
    /// The log before it has no transaction that is still unknown.
    cursor: Option<Cursor>,
    /// The lineage in which this server is the writer, and its transactions at the last look.
    written: Option<(String, Gtids)>,
    /// As that writer, it has lost numbers, which may now stand for other writes than on its copies.
    pub(super) has_gone_back: bool,
    /// The file that lists those of its binary log. Only a running server can name it.
    #[serde(default)]
    pub(super) log_index: PathBuf,
}

impl Ledger {
    pub(super) fn read(data: &Path) -> Result<Ledger> {
        Ok(files::read(&data.join(FILE))?
            .and_then(|text| serde_json::from_str(&text).ok())
            .unwrap_or_default())
    }

    /// Reads the state of a server, and brings its ledger up to date. `true` if the ledger now knows all of a copy's own transactions.
    pub(super) fn observe(session: &mut Session) -> Result<(State, Ledger, bool)> {
        // Both must be older than the state. On a primary, a commit that hangs would block the end of the log.
        let row = session
            .row("SELECT @@datadir AS data, @@read_only AS read_only, @@log_bin_index AS log_index")?;
        let data = Path::new(row.require("data")?);
        let old = Ledger::read(data)?;
        let end = if row.number("read_only")? == 1 { Some(Cursor::at_end(session)?) } else { None };
        let (state, mut ledger) = (State::read(session)?, old.clone());
        ledger.note(&state);
        ledger.log_index = row.get("log_index").into();
        let is_complete = ledger.classify(session, &state.own_transactions())?;
        if is_complete {
            ledger.cursor = end.filter(|_| !state.is_writer());
        }
        if ledger != old {
            files::write_mark(&data.join(FILE), &serde_json::to_string(&ledger)?);
        }
        Ok((state, ledger, is_complete))
    }

    pub(super) fn note(&mut self, state: &State) {
        let before = self.written.take().filter(|(lineage, _)| *lineage == state.promotion.lineage);
        self.has_gone_back =
            before.is_some_and(|(_, executed)| self.has_gone_back || !state.executed.contains(&executed));
        self.written = state.is_writer().then(|| (state.promotion.lineage.clone(), state.executed.clone()));
        self.harmless = self.harmless.shared_with(&state.executed);
        self.writes = self.writes.shared_with(&state.executed);
    }

    /// Reads the log for a limited time. `true` once all of these are known to be harmless, or one is known to be a write.
    pub(super) fn classify(&mut self, session: &mut Session, transactions: &Gtids) -> Result<bool> {
        let mut scan = Scan::of(transactions.minus(&self.harmless));
        if scan.wanted.is_empty() || !self.writes.shared_with(transactions).is_empty() {
            return Ok(true);
        }
        // The cursor is only a shortcut. The log may have been replaced since.
        if let Some(cursor) = self.cursor.take() {
            match scan.read(session, cursor, SCAN_BUDGET) {
                Ok(rest) => self.cursor = rest,
                Err(_) => scan = Scan::of(transactions.minus(&self.harmless)),
            }
        }
        if self.cursor.is_none()
            && !scan.wanted.is_empty()
            && let Some(start) = Cursor::before(session, &scan.wanted)?
        {
            self.cursor = scan.read(session, start, SCAN_BUDGET)?;
        }
        self.harmless = self.harmless.plus(&scan.harmless);
        if self.cursor.is_none() {
            self.writes = self.writes.plus(if scan.writes.is_empty() { &scan.wanted } else { &scan.writes });
        }
        Ok(self.cursor.is_none())
    }

    /// The transactions that somebody has written directly to this copy.
    pub(super) fn errant(&self, state: &State) -> Gtids {
        state.own_transactions().minus(&self.harmless)
    }

    /// Tells the copies of a new primary which of its transactions they may skip, because its log may lose them first.
    pub(super) fn publish(&self, session: &mut Session) -> Result<()> {
        let known = published(session)?;
        if known.contains(&self.harmless) {
            return Ok(());
        }
        session.run(&format!(
            "CREATE TABLE IF NOT EXISTS baton.harmless (id INT PRIMARY KEY, gtids LONGTEXT NOT NULL) ENGINE = InnoDB; REPLACE INTO baton.harmless VALUES (1, '{}')",
            known.plus(&self.harmless)
        ))
    }
}

pub(super) fn published(session: &mut Session) -> Result<Gtids> {
    session.own_row("harmless")?.unwrap_or_default().get("gtids").parse()
}
