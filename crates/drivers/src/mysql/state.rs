//! What a running server says about its role and its transactions.

use std::path::PathBuf;

use anyhow::{Result, bail};

use super::gtid::Gtids;
use super::promotion::Promotion;
use super::session::Session;
use crate::fields::Fields;
use crate::lineage;

/// The receiver or the applier of the channel that Baton owns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Thread {
    /// The server has no such channel.
    Missing,
    Stopped,
    Connecting,
    Running,
    Failed {
        code: u64,
        text: String,
        is_trying: bool,
    },
}

#[derive(Debug, Clone)]
pub(super) struct State {
    pub(super) promotion: Promotion,
    pub(super) uuid: String,
    pub(super) data: PathBuf,
    pub(super) is_read_only: bool,
    pub(super) is_super_read_only: bool,
    /// It would be read-only after a restart.
    pub(super) is_guarded: bool,
    pub(super) executed: Gtids,
    /// Those in the relay log.
    pub(super) received: Gtids,
    /// Those that are being committed. A copy may have them already.
    pub(super) owned: Gtids,
    /// The `server_uuid` of the server from which it has received last.
    pub(super) source: String,
    pub(super) receiver: Thread,
    pub(super) applier: Thread,
}

impl Thread {
    fn parse(row: &Fields, name: &str) -> Result<Thread> {
        Ok(match (row.require(name)?, row.require(&format!("{name}_code"))?) {
            ("", _) => Thread::Missing,
            ("ON", _) => Thread::Running,
            ("OFF", "" | "0") => Thread::Stopped,
            ("CONNECTING", "" | "0") => Thread::Connecting,
            (state @ ("OFF" | "CONNECTING"), code) => Thread::Failed {
                code: code.parse()?,
                text: row.get(&format!("{name}_error")).to_owned(),
                is_trying: state != "OFF",
            },
            (other, _) => bail!("the server's {name} has the unknown state {other}"),
        })
    }

    fn is_on(&self) -> bool {
        matches!(self, Thread::Running | Thread::Connecting | Thread::Failed { is_trying: true, .. })
    }
}

impl State {
    pub(super) fn read(session: &mut Session) -> Result<State> {
        State::parse(Promotion::read(session)?, &session.row(include_str!("state.sql"))?)
    }

    pub(super) fn parse(promotion: Promotion, row: &Fields) -> Result<State> {
        Ok(State {
            promotion,
            uuid: row.require("uuid")?.into(),
            data: row.require("data")?.into(),
            is_read_only: row.number("read_only")? == 1,
            is_super_read_only: row.number("super_read_only")? == 1,
            is_guarded: row.number("is_guarded")? == 1,
            executed: row.require("executed")?.parse()?,
            received: row.require("received")?.parse()?,
            owned: row.require("owned")?.parse()?,
            source: row.require("source")?.into(),
            receiver: Thread::parse(row, "receiver")?,
            applier: Thread::parse(row, "applier")?,
        })
    }

    /// Whether its data names it as the server of the last promotion.
    pub(super) fn is_writer(&self) -> bool {
        self.promotion.writer == self.uuid
    }

    /// Many replicas are not read-only before Baton takes them over.
    pub(super) fn is_primary(&self) -> bool {
        !self.is_read_only && (self.is_writer() || !self.applier.is_on() || !self.receiver.is_on())
    }

    /// The transactions that it would have as the primary. A promotion applies the relay log, unless that has failed before.
    pub(super) fn available_transactions(&self) -> Gtids {
        // An applier also owns a transaction that has arrived only in part.
        let own = self.executed.plus(&self.owned.of_server(&self.uuid));
        if matches!(self.applier, Thread::Failed { .. }) { own } else { own.plus(&self.received) }
    }

    pub(super) fn position(&self) -> u64 {
        self.promotion.position_of(&self.available_transactions())
    }

    /// The transactions that have begun on this copy since the promotion.
    pub(super) fn own_transactions(&self) -> Gtids {
        if self.is_writer() || self.promotion.lineage.is_empty() {
            return Gtids::default();
        }
        self.executed.of_server(&self.uuid).minus(&self.promotion.base)
    }

    /// Whether it has the row of a promotion without the transactions before it, as after `RESET BINARY LOGS AND GTIDS`.
    pub(super) fn has_forgotten(&self) -> bool {
        !self.executed.plus(&self.received).contains(&self.promotion.base)
    }

    /// The promotion of this server with its present data.
    pub(super) fn next_promotion(&self, id: &str) -> Promotion {
        let database = lineage::database(&self.promotion.lineage).unwrap_or(id);
        Promotion {
            lineage: format!("{database}/{id}"),
            writer: self.uuid.clone(),
            base: self.executed.plus(&self.owned),
        }
    }
}
