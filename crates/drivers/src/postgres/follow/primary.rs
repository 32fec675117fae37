//! The primary that a side shall follow. It holds its log for as long as the verb runs.

use std::ops::Range;

use anyhow::{Context, Result, ensure};

use crate::fields::Fields;
use crate::host::{files, program};
use crate::postgres::conninfo::Conninfo;
use crate::postgres::history::{History, format_lsn};
use crate::postgres::session::Session;
use crate::postgres::side::Side;
use crate::postgres::slots::PREFIX;
use crate::postgres::status::Answer;
use crate::postgres::stored::Stored;
use crate::postgres::wal::{Log, segment_start};

const STAY_CONNECTED: &str = "SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')";
/// Enough for the header of a page, and that of a record with its checksum.
const RECORD_START_BYTES: u64 = 64;
const OWN_SLOT: &str = "pg_replication_slots WHERE active_pid = pg_backend_pid()";

pub(super) struct Primary {
    pub(super) session: Session,
    pub(super) settings: Fields,
    pub(super) system: u64,
    pub(super) history: History,
    pub(super) history_file: Option<String>,
    pub(super) major: u64,
    pub(super) segment_bytes: u64,
    /// It has a temporary slot, which ends with it. Any error would drop the slot, so it does nothing else.
    holder: Option<Session>,
}

impl Primary {
    pub(super) fn ask(side: &Side) -> Result<Primary> {
        let address = side.values.primary()?;
        let session = Session::open(side, &address)?;
        session.run(STAY_CONNECTED)?;
        let (answer, settings) = (Answer::of(&session)?, session.settings()?);
        ensure!(!answer.is_standby, "{address} is not a primary");
        ensure!(
            session.read_file("postmaster.pid")? != files::read(&side.file("postmaster.pid"))?,
            "{side} is the primary itself"
        );
        let major = settings.number("server_version_num")? / 10_000;
        let own = program::read(side.program("pg_ctl").arg("--version"))?;
        let own =
            own.split(|sign: char| !sign.is_ascii_digit()).find(|part| !part.is_empty()).unwrap_or_default();
        ensure!(
            own == major.to_string(),
            "{address} runs PostgreSQL {major}, and {} has version {own}; correct the values bin and data",
            side.bin.display()
        );
        Conninfo::of_driver(side, &address)
            .try_replication(side)
            .with_context(|| format!("{address} refuses replication; check its pg_hba.conf"))?;
        let history_file = session.read_file(&History::file(answer.timeline))?;
        let history = History::parse(answer.timeline, history_file.as_deref().unwrap_or_default())?;
        let holder = hold_log(side)
            .inspect_err(|error| eprintln!("warning: no slot holds the log for this side: {error:#}"))
            .ok();
        Ok(Primary {
            session,
            settings,
            system: answer.system(),
            history,
            history_file,
            major,
            segment_bytes: answer.segment_bytes,
            holder,
        })
    }

    /// A side cannot take over while its `follow` runs, so each wait ends with the primary.
    pub(super) fn require_alive(&self) -> Result<()> {
        self.session.flushed().map(drop)
    }

    pub(super) fn has_log(&self, position: u64) -> Result<bool> {
        let oldest: String = self.session.get(r#"SELECT name FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$' ORDER BY substr(name, 9) COLLATE "C" LIMIT 1"#)?;
        Ok(segment_start(&oldest, self.segment_bytes).is_some_and(|start| start <= position))
    }

    /// The position at which both servers were promoted to the same timeline. Their histories agree then, and only their logs differ.
    pub(super) fn find_twin(&self, Stored { log, end, .. }: &Stored) -> Result<Option<u64>> {
        let shared = log.history.fork(&self.history).unwrap_or(u64::MAX).min(end.unwrap_or(0));
        let shared = shared.min(self.session.flushed()?);
        let theirs = Log { directory: "pg_wal".into(), history: self.history.clone(), ..*log };
        for Range { start, end } in log.history.promotions() {
            let first = log.parts(start..end.min(shared).min(start + RECORD_START_BYTES)).next();
            let Some(own) = first.filter(|part| !part.is_empty()).and_then(|part| log.bytes(part).ok())
            else {
                continue;
            };
            let (path, offset) = (theirs.path(start), start % log.segment_bytes);
            let bytes: Option<String> = self.session.get(&format!(
                "encode(pg_read_binary_file('{}', {offset}, {}, true), 'hex')",
                path.display(),
                own.len()
            ))?;
            if bytes
                .is_some_and(|bytes| bytes != String::from_iter(own.iter().map(|byte| format!("{byte:02x}"))))
            {
                return Ok(Some(start));
            }
        }
        Ok(None)
    }

    /// The side has the log before this position.
    pub(super) fn release_log_before(&self, position: u64) {
        let position = format_lsn(position);
        self.tell_holder(&format!("SELECT pg_replication_slot_advance(slot_name, '{position}') FROM {OWN_SLOT} AND restart_lsn < '{position}'"));
    }

    pub(super) fn release_log(&self) {
        self.tell_holder(&format!("SELECT pg_drop_replication_slot(slot_name) FROM {OWN_SLOT}"));
    }

    /// The primary's `status` ends that session before its disk fills. The copy may succeed all the same.
    fn tell_holder(&self, sql: &str) {
        if let Some(holder) = &self.holder {
            let _ = holder.run(sql);
        }
    }
}

fn hold_log(side: &Side) -> Result<Session> {
    let holder = Session::open(side, &side.values.primary()?)?;
    holder.run(&format!("{STAY_CONNECTED}; SELECT pg_create_physical_replication_slot('{PREFIX}copy_' || pg_backend_pid(), true, true)"))?;
    Ok(holder)
}
