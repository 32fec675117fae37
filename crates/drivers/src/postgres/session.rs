//! A connection of the driver to a server. Rows arrive as JSON, so each query has a type, and a missing column is an error.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
pub(super) use postgres_protocol::escape::escape_literal as literal;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, SimpleQueryMessage};

use super::conninfo::password;
use super::server::PidFile;
use super::side::Side;
use crate::call::{Address, Values};
use crate::fields::Fields;
use crate::net::postgres::{Encryption, describe_error, open_stream};
use crate::net::tls::Tls;
use crate::runtime::{block_on, block_while, holds_within, within};

const LOGIN_TIME: Duration = Duration::from_secs(4);
const CLIENT_TIME: Duration = Duration::from_millis(1500);
const ANSWER_TIME: Duration = Duration::from_secs(30);
/// No setting of a role or a database may change what a query means. The keepalives free the slot of a session whose host has died.
const OPTIONS: &str = "-c search_path=pg_catalog -c statement_timeout=0 -c lock_timeout=0 -c jit=off \
    -c tcp_keepalives_idle=10 -c tcp_keepalives_interval=5 -c tcp_keepalives_count=4";

pub(super) struct Session {
    client: Client,
    pub(super) address: Address,
}

#[derive(Debug, thiserror::Error)]
#[error("cannot log in to {address}: {text}")]
pub(super) struct LoginError {
    pub(super) kind: NoLogin,
    address: Address,
    text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoLogin {
    /// No server listens, or its keeper has closed the port.
    Closed,
    /// Nothing answers.
    Silent,
    /// The server has no free connection, or takes none yet.
    Busy,
    /// The server or its certificate does not fit the login.
    Rejected,
}

impl Fields {
    /// The value of a setting, also while Baton has suspended it.
    pub(super) fn intended(&self, name: &str) -> &str {
        match self.get(name) {
            "" => self.get(&format!("baton.{name}")),
            value => value,
        }
    }
}

impl Session {
    pub(super) fn open(side: &Side, address: &Address) -> Result<Session, LoginError> {
        Session::open_database(side, address, "postgres")
    }

    /// A closed side resets TCP, so the Unix socket comes first.
    pub(super) fn local(side: &Side) -> Result<Result<Session, LoginError>> {
        let socket = PidFile::read(side)?.and_then(|file| file.socket);
        match socket.map(|socket| Session::open(side, &socket)) {
            Some(Ok(session)) => Ok(Ok(session)),
            _ => Ok(Session::open(side, &side.values.address()?)),
        }
    }

    /// Without the value `tls`, it encrypts if it can, as libpq does.
    pub(super) fn open_database(
        side: &Side,
        address: &Address,
        database: &str,
    ) -> Result<Session, LoginError> {
        let mut config = Config::new();
        config
            .user(side.values.get("user"))
            .password(password(side, address))
            .dbname(database)
            .application_name("baton")
            .options(OPTIONS);
        Session::connect(config, address, side.values.get("tls"), LOGIN_TIME)
    }

    fn connect(
        mut config: Config,
        address: &Address,
        tls: &str,
        patience: Duration,
    ) -> Result<Session, LoginError> {
        let mut attempt = |mode: SslMode, tls: Tls| {
            let done =
                block_on(async { timeout(patience, log_in(config.ssl_mode(mode), address, tls)).await });
            done.ok()
                .and_then(Result::ok)
                .unwrap_or_else(|| Err((NoLogin::Silent, "it does not answer".into())))
        };
        let client = match tls {
            _ if address.host.starts_with(['/', '@']) => attempt(SslMode::Disable, Tls::default()),
            "" => attempt(SslMode::Prefer, Tls::unverified()).or_else(|first| match first.0 {
                NoLogin::Rejected => attempt(SslMode::Disable, Tls::default()).map_err(|_| first),
                _ => Err(first),
            }),
            authorities => attempt(SslMode::Require, Tls::trusting(authorities)),
        };
        let client = client.map_err(|(kind, text)| LoginError { kind, address: address.clone(), text })?;
        Ok(Session { client, address: address.clone() })
    }

    /// Whether any server answers there, whatever it says.
    pub(super) fn finds_server(side: &Side, address: &Address) -> bool {
        !Session::open(side, address)
            .is_err_and(|error| matches!(error.kind, NoLogin::Closed | NoLogin::Silent))
    }

    /// The first column of all rows. A query that is still running after a second asks `go_on`, again and again.
    pub(super) fn run_while(
        &self,
        sql: &str,
        go_on: impl FnMut(Duration) -> Result<()>,
    ) -> Result<Vec<String>> {
        let answer = block_while(self.client.simple_query(sql), go_on)?;
        let answer = answer.map_err(|error| anyhow!("{}: {}", self.address, describe_error(&error)))?;
        let values = answer.iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some(row.get(0).unwrap_or("null").to_owned()),
            _ => None,
        });
        Ok(values.collect())
    }

    pub(super) fn run(&self, sql: &str) -> Result<Vec<String>> {
        self.run_while(sql, |waited| {
            ensure!(waited < ANSWER_TIME, "{} does not answer", self.address);
            Ok(())
        })
    }

    /// The value of an expression, or of a query with one column and at most one row.
    pub(super) fn get<T: DeserializeOwned>(&self, sql: &str) -> Result<T> {
        let json = self.run(&format!("SELECT to_json(({sql}))"))?.concat();
        serde_json::from_str(&json)
            .with_context(|| format!("{} has given an answer that Baton cannot read", self.address))
    }

    pub(super) fn row<T: DeserializeOwned>(&self, sql: &str) -> Result<T> {
        self.get(&format!("SELECT answer FROM ({sql}) answer"))
    }

    pub(super) fn rows<T: DeserializeOwned>(&self, sql: &str) -> Result<Vec<T>> {
        self.get(&format!("SELECT coalesce(json_agg(answer), '[]') FROM ({sql}) answer"))
    }

    pub(super) fn settings(&self) -> Result<Fields> {
        self.get(include_str!("sql/settings.sql"))
    }

    /// A file on the server's host, if it exists. A relative path begins in the data directory.
    pub(super) fn read_file(&self, path: &str) -> Result<Option<String>> {
        self.get(&format!("pg_read_file({}, 0, 10000000, true)", literal(path)))
    }

    pub(super) fn flushed(&self) -> Result<u64> {
        self.get("pg_current_wal_flush_lsn() - '0/0'")
    }

    pub(super) fn alter(&self, name: &str, value: &str) -> Result<()> {
        self.run(&format!("ALTER SYSTEM SET {name} = {}", literal(value)))?;
        self.run("SELECT pg_reload_conf()").map(drop)
    }

    /// Changes a setting, and keeps the `intended` value for later. ALTER SYSTEM takes only a name that the session knows.
    pub(super) fn replace_setting(&self, name: &str, value: &str, intended: &str) -> Result<()> {
        self.run(&format!("SET baton.{name} = {}", literal(intended)))?;
        self.alter(&format!("baton.{name}"), intended)?;
        self.alter(name, value)?;
        let is_shown = || Ok(self.get::<String>(&format!("current_setting('{name}')"))? == value);
        ensure!(
            holds_within(LOGIN_TIME, is_shown)?,
            "{name} has not changed; remove it from the server's command line, or correct the server's other settings"
        );
        Ok(())
    }
}

/// What a client finds at an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reception {
    None,
    /// A server answers. It is a replica, or has refused the login.
    Answers,
    Writes,
}

/// Logs in like the canary.
pub(crate) fn try_as_client(values: &Values, address: &Address) -> Reception {
    let mut config = Config::new();
    config
        .user(values.get("client-user"))
        .password(values.variable("PGPASSWORD"))
        .dbname(values.get("database"));
    match Session::connect(config, address, values.get("tls"), CLIENT_TIME) {
        Ok(session) => {
            match session.run_while("SELECT pg_catalog.pg_is_in_recovery()", within(CLIENT_TIME)) {
                Ok(rows) if rows == ["f"] => Reception::Writes,
                _ => Reception::Answers,
            }
        }
        Err(error) if matches!(error.kind, NoLogin::Closed | NoLogin::Silent) => Reception::None,
        Err(_) => Reception::Answers,
    }
}

async fn log_in(
    config: &Config,
    Address { host, port }: &Address,
    tls: Tls,
) -> Result<Client, (NoLogin, String)> {
    let is_reset = |error: &io::Error| {
        matches!(
            error.kind(),
            ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset | ErrorKind::NotFound
        )
    };
    let stream = open_stream(host, *port).await;
    let stream = stream.map_err(|error| {
        (if is_reset(&error) { NoLogin::Closed } else { NoLogin::Silent }, error.to_string())
    })?;
    let (client, connection) =
        config.connect_raw(stream, Encryption { tls, host: host.clone() }).await.map_err(|error| {
            let kind = match error.code() {
                Some(&SqlState::TOO_MANY_CONNECTIONS | &SqlState::CANNOT_CONNECT_NOW) => NoLogin::Busy,
                None if error.is_closed()
                    || error.source().and_then(|cause| cause.downcast_ref()).is_some_and(is_reset) =>
                {
                    NoLogin::Closed
                }
                _ => NoLogin::Rejected,
            };
            (kind, describe_error(&error))
        })?;
    tokio::spawn(connection);
    Ok(client)
}
