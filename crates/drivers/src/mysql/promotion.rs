//! The last promotion. It is a row of `baton.lineage`, so a copy receives it with the data.

use std::path::Path;

use anyhow::Result;

use super::connection::quote;
use super::gtid::Gtids;
use super::session::Session;
use crate::host::files;
use crate::lineage;

/// The name of an event, without a comma.
const EVENT: &str = "HEX(CONCAT(event_schema, '.', event_name))";

/// All of it is empty for data that has never been on a managed primary.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Promotion {
    pub(super) lineage: String,
    /// The `server_uuid` of the promoted server.
    pub(super) writer: String,
    /// The transactions before it.
    pub(super) base: Gtids,
}

impl Promotion {
    pub(super) fn read(session: &mut Session) -> Result<Promotion> {
        let Some(row) = session.own_row("lineage")? else { return Ok(Promotion::default()) };
        Ok(Promotion {
            lineage: row.require("lineage")?.into(),
            writer: row.require("writer")?.into(),
            base: row.require("base")?.parse()?,
        })
    }

    /// The copy in the data directory, which stands in for a table that somebody has dropped. A power cut can leave it empty.
    pub(super) fn read_file(data: &Path) -> Result<Option<Promotion>> {
        let parse = |text: &str| {
            let (lineage, rest) = text.split_once('|')?;
            let (writer, base) = rest.split_once('|')?;
            Some(Promotion { lineage: lineage.into(), writer: writer.into(), base: base.parse().ok()? })
        };
        Ok(files::read(&data.join(lineage::FILE))?.map(|text| parse(&text).unwrap_or_default()))
    }

    /// The transactions of other servers since the promotion do not count, so a copy is never ahead of its primary.
    pub(super) fn position_of(&self, transactions: &Gtids) -> u64 {
        let Promotion { writer, base, .. } = self;
        base.minus(&base.of_server(writer)).plus(&transactions.of_server(writer)).count()
    }

    pub(super) fn keep(&self, data: &Path) {
        files::write_mark(
            &data.join(lineage::FILE),
            &format!("{}|{}|{}", self.lineage, self.writer, self.base),
        );
    }

    pub(super) fn write(&self, session: &mut Session, data: &Path) -> Result<()> {
        self.keep(data);
        let row = format!(
            "lineage = {}, writer = {}, base = '{}'",
            quote(&self.lineage),
            quote(&self.writer),
            self.base
        );
        session.run(&format!(
            "CREATE DATABASE IF NOT EXISTS baton;
            CREATE TABLE IF NOT EXISTS baton.canary (sender VARCHAR(64) PRIMARY KEY, count BIGINT NOT NULL) ENGINE = InnoDB;
            CREATE TABLE IF NOT EXISTS baton.lineage (id INT PRIMARY KEY, lineage TEXT NOT NULL, writer TEXT NOT NULL, base LONGTEXT NOT NULL, events LONGTEXT NOT NULL) ENGINE = InnoDB;
            INSERT INTO baton.lineage SET id = 1, events = '', {row} ON DUPLICATE KEY UPDATE {row}"
        ))
    }
}

/// A replica cannot tell which of its events are enabled on the primary, so the primary lists them in the row.
pub(super) fn record_events(session: &mut Session) -> Result<()> {
    let enabled = session.get(&format!(
        "SELECT GROUP_CONCAT({EVENT} ORDER BY 1) FROM information_schema.events WHERE status = 'ENABLED'"
    ))?;
    if session.get("SELECT events FROM baton.lineage")? != enabled {
        session.run(&format!("UPDATE baton.lineage SET events = {}", quote(&enabled)))?;
    }
    Ok(())
}

pub(super) fn enable_events(session: &mut Session) -> Result<()> {
    let sql = format!(
        "SELECT definer, event_schema, event_name FROM information_schema.events, baton.lineage WHERE status <> 'ENABLED' AND FIND_IN_SET({EVENT}, CONVERT(events USING ascii))"
    );
    for event in session.rows(&sql)? {
        let [schema, name] =
            ["event_schema", "event_name"].map(|column| event.get(column).replace('`', "``"));
        let (user, host) = event.get("definer").rsplit_once('@').unwrap_or_default();
        if let Err(error) = session.run(&format!(
            "ALTER DEFINER = {}@{} EVENT `{schema}`.`{name}` ENABLE",
            quote(user),
            quote(host)
        )) {
            eprintln!("warning: the event {schema}.{name} stays disabled: {error:#}");
        }
    }
    // Before 8.0.26, `super_read_only` stops the scheduler for good.
    if session.get("@@event_scheduler")? == "ON" {
        session.run("SET GLOBAL event_scheduler = ON")?;
    }
    Ok(())
}
