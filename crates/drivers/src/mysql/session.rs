//! The requests of a verb to one server. Each has a time limit.

use std::time::Duration;

use anyhow::{Context, Result};

use super::connection::Connection;
use super::gtid::Gtids;
use super::side::Side;
use crate::call::Address;
use crate::client::BlockingClient;
use crate::failure::has_code;
use crate::fields::Fields;
use crate::runtime::{block_on, holds_within, within};

pub(super) struct Session {
    client: BlockingClient<Connection>,
    patience: Duration,
    version: [u16; 3],
}

impl Session {
    pub(super) fn local(side: &Side) -> Result<Session> {
        BlockingClient::open(side.socket.display(), Connection::by_socket(&side.values, &side.socket))
            .map(Session::new)
    }

    pub(super) fn remote(side: &Side, address: &Address) -> Result<Session> {
        BlockingClient::open(address, Connection::by_tcp(&side.values, address, side.values.get("user")))
            .map(Session::new)
    }

    fn new(client: BlockingClient<Connection>) -> Session {
        let version = client.connection.as_ref().map(Connection::version).unwrap_or_default();
        Session { client, patience: Duration::from_secs(5), version }
    }

    pub(super) fn waiting(mut self, seconds: u64) -> Session {
        self.patience = Duration::from_secs(seconds);
        self
    }

    pub(super) fn rows_while(
        &mut self,
        sql: &str,
        watch: impl FnMut(Duration) -> Result<()>,
    ) -> Result<Vec<Fields>> {
        let name = sql
            .split_whitespace()
            .find(|word| word.len() > 1 && word.bytes().all(|sign| sign.is_ascii_uppercase()));
        self.client.request(name.unwrap_or("a query"), async |connection| connection.query(sql).await, watch)
    }

    pub(super) fn rows(&mut self, sql: &str) -> Result<Vec<Fields>> {
        self.rows_while(sql, within(self.patience))
    }

    pub(super) fn run(&mut self, sql: &str) -> Result<()> {
        self.rows(sql).map(drop)
    }

    pub(super) fn row(&mut self, sql: &str) -> Result<Fields> {
        self.rows(sql)?.pop().context("the server has answered without a row")
    }

    /// The row of one of Baton's tables, which may not exist.
    pub(super) fn own_row(&mut self, table: &str) -> Result<Option<Fields>> {
        const NO_DATABASE_OR_TABLE: [&str; 2] = ["1049", "1146"];
        match self.rows(&format!("SELECT * FROM baton.{table}")) {
            Err(error) if has_code(&error, &NO_DATABASE_OR_TABLE) => Ok(None),
            rows => Ok(rows?.pop()),
        }
    }

    /// The values of a query with one column.
    pub(super) fn column(&mut self, sql: &str) -> Result<Vec<String>> {
        Ok(self.rows(sql)?.into_iter().flat_map(|row| row.0.into_values()).collect())
    }

    pub(super) fn get(&mut self, expression: &str) -> Result<String> {
        Ok(self.row(&format!("SELECT ({expression}) AS value"))?.require("value")?.to_owned())
    }

    pub(super) fn executed(&mut self) -> Result<Gtids> {
        self.get("@@GLOBAL.gtid_executed")?.parse()
    }

    pub(super) fn purged(&mut self) -> Result<Gtids> {
        self.get("@@GLOBAL.gtid_purged")?.parse()
    }

    /// Whether the server applies these transactions within this time.
    pub(super) fn applies_within(&mut self, goal: &Gtids, seconds: u64) -> Result<bool> {
        Ok(self.get(&format!("WAIT_FOR_EXECUTED_GTID_SET('{goal}', {seconds})"))? == "0")
    }

    /// The answer of `SHOW VARIABLES` or `SHOW STATUS`.
    pub(super) fn show(&mut self, sql: &str) -> Result<Fields> {
        let pair = |row: &Fields| {
            Ok((row.require("variable_name")?.to_lowercase(), row.require("value")?.to_owned()))
        };
        self.rows(sql)?.iter().map(pair).collect::<Result<_>>().map(Fields)
    }

    /// The end of the binary log, and its filters. A server without that log has no fields.
    pub(super) fn log_status(&mut self) -> Result<Fields> {
        let sql = if self.version < [8, 2, 0] { "SHOW MASTER STATUS" } else { "SHOW BINARY LOG STATUS" };
        Ok(self.rows(sql)?.pop().unwrap_or_default())
    }

    /// A statement about replication in the words of this version. It must not contain a user's text.
    pub(super) fn translate(&self, sql: &'static str) -> String {
        if self.version >= [8, 0, 23] {
            return sql.to_owned();
        }
        sql.replace("REPLICATION SOURCE", "MASTER").replace("SOURCE", "MASTER").replace("REPLICA", "SLAVE")
    }

    /// Runs such a statement for the channel that Baton owns.
    pub(super) fn control(&mut self, sql: &'static str) -> Result<()> {
        self.run(&format!("{} FOR CHANNEL ''", self.translate(sql)))
    }

    /// Stops that channel. A parallel applier would wait a minute for the rest of a transaction that has arrived in part, unless it is killed.
    pub(super) fn stop_replica(&mut self) -> Result<()> {
        const APPLIER: &str =
            "SELECT processlist_id FROM performance_schema.replication_applier_status_by_coordinator
            JOIN performance_schema.threads USING (thread_id) WHERE channel_name = ''";
        self.control("STOP REPLICA IO_THREAD")?;
        if let Some(id) = self.column(APPLIER)?.pop()
            && self.run(&format!("KILL {id}")).is_ok()
        {
            holds_within(self.patience, || Ok(self.column(APPLIER)?.is_empty()))?;
        }
        self.control("STOP REPLICA")
    }

    /// Runs statements that `super_read_only` forbids. They enter no log.
    pub(super) fn run_unlogged(&mut self, sql: &str) -> Result<()> {
        let is_locked = self.get("@@super_read_only")? == "1";
        let unlock = if is_locked { "SET GLOBAL super_read_only = OFF;" } else { "" };
        let done = self.run(&format!("{unlock} SET sql_log_bin = 0; {sql}"));
        done.and(self.run(if is_locked {
            "SET sql_log_bin = 1, GLOBAL super_read_only = ON"
        } else {
            "SET sql_log_bin = 1"
        }))
    }

    pub(super) fn install_plugin(&mut self, name: &str, file: &str) -> Result<()> {
        if self
            .column(&format!("SELECT 1 FROM information_schema.plugins WHERE plugin_name = '{name}'"))?
            .is_empty()
        {
            self.run_unlogged(&format!("INSTALL PLUGIN {name} SONAME '{file}'"))?;
        }
        Ok(())
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if let Some(connection) = self.client.connection.take() {
            _ = block_on(connection.close());
        }
    }
}
