//! The administrative console of PgBouncer.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::join_all;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use tokio::time::timeout;

use super::settings::Settings;
use crate::call::Values;
use crate::fields::Fields;
use crate::host::owner;
use crate::net::postgres::ask_pgbouncer;
use crate::runtime::{block_on, holds_within};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// A pause goes on without its caller, who tells the leader meanwhile that the pooler lives.
const PAUSE_TIMEOUT: Duration = Duration::from_millis(700);
/// A client that needs longer for its login must not hold up a failover.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Settings that Baton lowers for a moment. The odd values show that a verb was killed in that moment.
const SHORT_RETRY: (&str, &str) = ("server_login_retry", "0.101");
const SHORT_LOGIN: (&str, &str) = ("client_login_timeout", "1.001");
const STARVED_S: u64 = 2;
/// PgBouncer checks its timeouts three times a second.
const SETTING_DELAY: Duration = Duration::from_millis(500);

/// The pooler does not run, or serves no client.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Dead(pub(super) String);

pub(super) struct Console<'a> {
    pub(super) socket: &'a str,
    pub(super) port: u16,
}

pub(super) struct Database {
    pub(super) name: String,
    /// `HOST:PORT`.
    pub(super) server: String,
    pub(super) is_paused: bool,
    pub(super) is_disabled: bool,
    /// A client in session mode keeps its connection, so a pause would not end.
    pub(super) has_sessions: bool,
    /// It has a connection that its server has accepted.
    pub(super) is_connected: bool,
    /// Clients wait in a pool that opens no connection.
    is_stalled: bool,
    /// Clients have waited for seconds, and none of its pools has a connection.
    pub(super) is_starved: bool,
}

impl<'a> Console<'a> {
    /// Becomes the user of the pooler.
    pub(super) fn enter(values: &'a Values) -> Result<Console<'a>> {
        let (socket, port) = (values.get("socket"), values.get("port").parse()?);
        let found = std::fs::metadata(format!("{socket}/.s.PGSQL.{port}"));
        let found = found.ok().with_context(|| {
            Dead(format!("PgBouncer has no socket in {socket}; start it, or correct `port` or `socket`"))
        })?;
        // A socket that systemd has opened belongs to root.
        let process = (found.uid() == 0).then(|| owner::as_agent(|| Settings::find(socket, port))).flatten();
        let user = process.and_then(|(process, _)| process.user()).unwrap_or(found.uid().into());
        owner::assume(&user.to_string())?;
        Ok(Console { socket, port })
    }

    pub(super) fn ask(&self, command: &str) -> Result<Vec<Fields>> {
        let answer = block_on(async {
            timeout(ANSWER_TIMEOUT, ask_pgbouncer(self.socket, self.port, command)).await
        })?;
        let is_refused =
            |error: &io::Error| matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::NotFound);
        match answer.map_err(|_| Dead("PgBouncer does not answer".into()))? {
            Err(error) if error.downcast_ref().is_some_and(is_refused) => {
                Err(Dead("PgBouncer does not run".into()).into())
            }
            answer => answer.with_context(|| {
                format!("PgBouncer does not take {command} from the user {}", owner::account().0)
            }),
        }
    }

    pub(super) fn act(&self, command: &str, database: &str) -> Result<()> {
        self.ask(&format!("{command} {}", escape_identifier(database))).map(drop)
    }

    /// The databases with a client of replication. That keeps its connection in any mode, so a pause would not end.
    pub(super) fn replicated_databases(&self) -> Result<BTreeSet<String>> {
        let servers = self.ask("SHOW SERVERS")?;
        let replicating = servers.iter().filter(|row| !["", "none"].contains(&row.get("replication")));
        Ok(replicating.map(|row| row.get("database").to_owned()).collect())
    }

    /// Pauses all at once. False if a transaction is left.
    pub(super) fn pause(&self, databases: &BTreeSet<String>) -> Result<bool> {
        let pause = async |name: &String| {
            timeout(
                PAUSE_TIMEOUT,
                ask_pgbouncer(self.socket, self.port, &format!("PAUSE {}", escape_identifier(name))),
            )
            .await
        };
        let answers = block_on(join_all(databases.iter().map(pause)))?;
        let answered: Vec<_> = answers.into_iter().flatten().collect::<Result<_>>()?;
        // PgBouncer answers only when all paused databases are idle, also those of other services.
        Ok(answered.len() == databases.len()
            || self
                .databases(&Vec::from_iter(databases.clone()))?
                .iter()
                .all(|one| one.is_paused && !one.is_connected))
    }

    /// PgBouncer counts a pool's first login during a pause as failed, and would then wait for `server_login_retry`.
    pub(super) fn retry_logins(&self, names: &[String]) -> Result<()> {
        let is_flowing =
            || anyhow::Ok(self.databases(names)?.iter().all(|one| one.is_paused || !one.is_stalled));
        if is_flowing()? {
            return Ok(());
        }
        self.lower_until(SHORT_RETRY, is_flowing)
    }

    /// Waits for the logins that are under way now, and then lets PgBouncer drop the slow ones.
    pub(super) fn end_logins(&self) -> Result<()> {
        let earlier = self.logins()?;
        let have_ended = || anyhow::Ok(earlier.is_empty() || self.logins()?.is_disjoint(&earlier));
        if holds_within(LOGIN_TIMEOUT, have_ended)? {
            return Ok(());
        }
        self.lower_until(SHORT_LOGIN, have_ended)
    }

    /// The clients that have a pool, and have not finished their login. A freed pool may show the name of any database.
    fn logins(&self) -> Result<BTreeSet<[String; 4]>> {
        let sockets = self.ask("SHOW SOCKETS")?;
        let logins =
            sockets.iter().filter(|one| one.get("state") == "cl_login" && one.get("database") != "(nodb)");
        Ok(logins
            .map(|one| ["ptr", "addr", "port", "connect_time"].map(|name| one.get(name).to_owned()))
            .collect())
    }

    /// Lets PgBouncer read its settings again, if a verb has left one of them lowered.
    pub(super) fn restore_settings(&self) -> Result<()> {
        let is_short =
            |row: &Fields| [SHORT_RETRY, SHORT_LOGIN].contains(&(row.get("key"), row.get("value")));
        let has_short = || anyhow::Ok(self.ask("SHOW CONFIG")?.iter().any(is_short));
        if has_short()? {
            let _turn = self.take_turn()?;
            if has_short()? {
                self.ask("RELOAD")?;
            }
        }
        Ok(())
    }

    /// One service at a time changes the settings, so that none takes a short value for the usual one.
    fn take_turn(&self) -> Result<File> {
        let turn = File::open(self.socket)?;
        super::record::lock(&turn)?;
        Ok(turn)
    }

    /// Gives a setting a short time, until PgBouncer has acted on it.
    fn lower_until(&self, (name, short): (&str, &str), is_done: impl FnMut() -> Result<bool>) -> Result<()> {
        let _turn = self.take_turn()?;
        let usual = self.setting(name)?;
        self.ask(&format!("SET {name} = '{short}'"))?;
        let waited = holds_within(SETTING_DELAY, is_done);
        self.ask(&format!("SET {name} = {}", escape_literal(&usual))).and(waited).map(drop)
    }

    fn setting(&self, name: &str) -> Result<String> {
        let found = self.ask("SHOW CONFIG")?.into_iter().find(|row| row.get("key") == name);
        found
            .map(|row| row.get("value").to_owned())
            .with_context(|| format!("PgBouncer has no setting {name}"))
    }

    pub(super) fn databases(&self, names: &[String]) -> Result<Vec<Database>> {
        let (usual_mode, pools) = (self.setting("pool_mode")?, self.ask("SHOW POOLS")?);
        let describe = |row: Fields| {
            let name = names.iter().find(|name| *name == row.get("name"))?.clone();
            let own = Vec::from_iter(pools.iter().filter(|pool| pool.get("database") == name));
            let mode = Some(row.get("pool_mode")).filter(|mode| !mode.is_empty()).unwrap_or(&usual_mode);
            let is_connected = |pool: &&Fields| {
                ["sv_active", "sv_idle", "sv_used", "sv_tested"].iter().any(|count| pool.get(count) != "0")
            };
            let is_session =
                |pool: &&Fields| pool.get("pool_mode") == "session" && pool.get("cl_active") != "0";
            Some(Database {
                server: format!("{}:{}", row.get("host"), row.get("port")),
                is_paused: row.get("paused") == "1",
                is_disabled: row.get("disabled") == "1",
                has_sessions: own.is_empty() && mode == "session" || own.iter().any(is_session),
                is_connected: own.iter().any(is_connected),
                is_starved: !own.iter().any(is_connected)
                    && own
                        .iter()
                        .any(|pool| pool.number("maxwait").is_ok_and(|seconds| seconds >= STARVED_S)),
                is_stalled: own.iter().any(|pool| {
                    pool.get("cl_waiting") != "0" && pool.get("sv_login") == "0" && !is_connected(pool)
                }),
                name,
            })
        };
        Ok(self.ask("SHOW DATABASES")?.into_iter().filter_map(describe).collect())
    }
}
