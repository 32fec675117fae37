//! A connection to PostgreSQL, or to a pooler in front of it.
//!
//! The server itself must end a statement that takes too long or whose client is gone: no statement may act long after
//! its attempt is over. Behind a pooler, a setting outlives its connection and reaches other clients. So these limits
//! are set for one transaction, or in the startup message, which a pooler refuses.

use std::error::Error as _;
use std::io;
use std::time::Duration;

use baton_drivers::net::Stream;
pub(super) use baton_drivers::net::postgres::describe_error;
use baton_drivers::net::postgres::{Encryption, UntilClosed, open_stream};
use baton_drivers::net::tls::Tls;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::TlsConnect;
use tokio_postgres::{Client, Config, Error, NoTls};

use super::params::Postgres;
use crate::actions::call::NativeCall;
use crate::actions::canary::RequestError;
use crate::attempt::Cause;

/// A connection on which the SQL can be executed.
pub(super) struct Session {
    pub(super) client: Client,
    pub(super) limits: Limits,
    /// It has the socket, and outlives the client while an answer is due.
    pub(super) task: AbortHandle,
}

/// Which limits make the server end the SQL by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Limits {
    /// The limits of an open transaction. Its changes are lost unless the client commits.
    OfTransaction,
    OfConnection,
    /// None: there is a pooler, which may give each transaction another server.
    None,
}

enum LoginError {
    /// The server may have refused a setting in the startup message.
    StartupOptions(String),
    Other(RequestError),
}

impl From<LoginError> for RequestError {
    fn from(error: LoginError) -> RequestError {
        match error {
            LoginError::StartupOptions(why) => RequestError::Refused(why),
            LoginError::Other(error) => error,
        }
    }
}

impl Postgres {
    /// Logs in. If the SQL can run inside a transaction, also begins one.
    pub(super) async fn connect(
        &self,
        call: &NativeCall,
        fits_in_transaction: bool,
    ) -> Result<Session, RequestError> {
        if fits_in_transaction || call.is_read_only {
            let session = self.log_in(call, "").await?;
            self.begin(&session.client, call.is_read_only).await.map_err(RequestError::Refused)?;
            return Ok(Session { limits: Limits::OfTransaction, ..session });
        }
        let limit = format!("-c statement_timeout={}", self.timeout);
        // Servers before version 14 do not know the second setting, and some platforms do not support it.
        for startup_options in [format!("{limit} -c client_connection_check_interval=1000"), limit] {
            match self.log_in(call, &startup_options).await {
                Ok(session) => return Ok(Session { limits: Limits::OfConnection, ..session }),
                Err(LoginError::StartupOptions(_)) => {}
                Err(LoginError::Other(why)) => return Err(why),
            }
        }
        Ok(self.log_in(call, "").await?)
    }

    async fn begin(&self, client: &Client, is_read_only: bool) -> Result<(), String> {
        let mode = if is_read_only { " READ ONLY" } else { "" };
        let begin = format!("BEGIN{mode}; SET LOCAL statement_timeout = {}", self.timeout);
        let whole = format!("{begin}; SET LOCAL client_connection_check_interval = 1000");
        let begun = match client.batch_execute(&whole).await {
            Err(error) if error.code().is_some() => client.batch_execute(&format!("ROLLBACK; {begin}")).await,
            other => other,
        };
        begun.map_err(|error| {
            format!("{} could not begin a transaction: {}", self.server_label(), describe_error(&error))
        })
    }

    async fn log_in(&self, call: &NativeCall, startup_options: &str) -> Result<Session, LoginError> {
        let port = self.port().map_err(RequestError::Refused).map_err(LoginError::Other)?;
        let mut config = Config::new();
        config.user(&self.user).application_name(format!("baton {}", call.origin));
        config.dbname(self.database.as_deref().unwrap_or(&self.user));
        if let Some(password) = &self.password {
            config.password(password);
        }
        if !startup_options.is_empty() {
            config.options(startup_options);
        }
        let unreachable =
            |error| RequestError::Unserved(format!("{} cannot be reached: {error}", self.server_label()));
        let stream = open_stream(&self.host, port).await.map_err(unreachable).map_err(LoginError::Other)?;
        let mut started = match self.tls() {
            Some(tls) => start_session(config.ssl_mode(SslMode::Require), stream, tls).await,
            None => start_session(config.ssl_mode(SslMode::Disable), stream, NoTls).await,
        };
        // A server with only `hostssl` lines refuses the first attempt.
        let has_no_rule = started.as_ref().err().and_then(Error::code)
            == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION);
        if has_no_rule
            && self.tls().is_none()
            && !self.is_local()
            && let Ok(stream) = open_stream(&self.host, port).await
        {
            let tls = Encryption { tls: Tls::unverified(), host: self.host.clone() };
            started = start_session(config.ssl_mode(SslMode::Prefer), stream, tls).await;
        }
        started.map_err(|error| {
            let why = format!("{} refused the connection: {}", self.server_label(), describe_error(&error));
            // A wrong password, a missing database and a server that is full or shutting down have nothing to do with
            // the settings in the startup message.
            let is_unrelated =
                |code: &str| ["28", "3D", "53", "57"].iter().any(|class| code.starts_with(class));
            match error.code() {
                Some(state) if !startup_options.is_empty() && !is_unrelated(state.code()) => {
                    LoginError::StartupOptions(why)
                }
                _ => LoginError::Other(classify(&error, why)),
            }
        })
    }

    /// Asks the server to cancel this session's statement. Whether the request arrives or not, the outcome of the SQL
    /// stays unknown.
    pub(super) async fn cancel(&self, session: &Session) {
        let Ok(port) = self.port() else { return };
        let token = session.client.cancel_token();
        let canceled = async {
            let Ok(stream) = open_stream(&self.host, port).await else { return };
            let _ = match self.tls() {
                Some(tls) => token.cancel_query_raw(stream, tls).await,
                None => token.cancel_query_raw(UntilClosed(stream), NoTls).await,
            };
        };
        let _ = timeout(Duration::from_millis(self.connect_timeout), canceled).await;
    }

    fn port(&self) -> Result<u16, String> {
        self.port.parse().map_err(|_| format!("`{}` is not a valid port", self.port))
    }

    fn tls(&self) -> Option<Encryption> {
        let tls = self.tls.clone().filter(|tls| !tls.is_off() && !self.is_local())?;
        Some(Encryption { tls, host: self.host.clone() })
    }

    /// Whether the host is the directory of a Unix socket.
    fn is_local(&self) -> bool {
        self.host.starts_with('/')
    }
}

async fn start_session<T>(config: &Config, stream: Stream, tls: T) -> Result<Session, Error>
where
    T: TlsConnect<Stream>,
    T::Stream: Send + 'static,
{
    let (client, connection) = config.connect_raw(stream, tls).await?;
    // If the connection breaks, the statement fails too, so this result is not needed.
    Ok(Session { client, limits: Limits::None, task: tokio::spawn(connection).abort_handle() })
}

/// Only a broken connection, a server that starts or stops, a full disk and an internal error speak against the server.
pub(super) fn classify(error: &Error, reason: String) -> RequestError {
    let is_broken = |cause: &io::Error| {
        cause.kind() != io::ErrorKind::Other && cause.kind() != io::ErrorKind::InvalidInput
    };
    let is_unserved = match error.code() {
        Some(state) => {
            ["08", "53100", "57P", "58", "XX"].iter().any(|class| state.code().starts_with(class))
                && *state != SqlState::PROTOCOL_VIOLATION
        }
        None => {
            error.is_closed() || error.source().and_then(|cause| cause.downcast_ref()).is_some_and(is_broken)
        }
    };
    if is_unserved { RequestError::Unserved(reason) } else { RequestError::Refused(reason) }
}

/// The server has one SQLSTATE for a timeout and for a cancellation, and translates its messages. So both count as a timeout.
pub(super) fn cause_of(error: &Error) -> Cause {
    if error.code() == Some(&SqlState::QUERY_CANCELED) { Cause::TimedOut } else { Cause::Other }
}
