//! Sends the native request of a canary from the agent's own process, on a connection that it keeps.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use super::call::NativeCall;
use super::result::ActionOutput;
use super::{http, postgres};
use crate::attempt::{Action, Assignment, Call};
use crate::query::one_line;
use crate::secret::Secrets;

/// After this time a request connects again, so that it meets what a new client would.
const CONNECTION_LIFETIME: Duration = Duration::from_secs(4);

/// Why a request was not served.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RequestError {
    /// The server does not answer, or cannot do its work.
    Unserved(String),
    /// The server refuses this client, or the agent cannot make the request. Another server would not help.
    Refused(String),
}

impl RequestError {
    pub(crate) fn into_reason(self) -> String {
        let (RequestError::Unserved(reason) | RequestError::Refused(reason)) = self;
        reason
    }

    fn masked(self, secrets: &Secrets) -> RequestError {
        match self {
            RequestError::Unserved(reason) => RequestError::Unserved(one_line(&secrets.mask(&reason))),
            RequestError::Refused(reason) => RequestError::Refused(one_line(&secrets.mask(&reason))),
        }
    }
}

/// The requests to one server.
pub(crate) struct NativeCanary {
    call: Call,
    /// The name in the server's logs.
    origin: String,
    timeout_ms: u64,
    idle: RefCell<Option<Connection>>,
}

struct Connection {
    kind: Kind,
    secrets: Secrets,
    opened: Instant,
}

enum Kind {
    Http(Box<http::Kept>),
    Postgres(Box<postgres::Kept>),
}

impl NativeCanary {
    /// `None` if the request needs a process.
    pub(crate) fn of(request: &Assignment, name: &str, sender: &str) -> Option<NativeCanary> {
        let Action::Call(call @ Call::Native { kind, .. }) = &request.action else { return None };
        ["http", "postgres"].contains(&kind.as_str()).then(|| NativeCanary {
            call: call.clone(),
            origin: format!("canary/{sender}/{name}"),
            timeout_ms: request.timeout_ms,
            idle: RefCell::default(),
        })
    }

    /// Sends one request, and returns its output `count`.
    pub(crate) async fn send(&self) -> Result<Option<u64>, RequestError> {
        let mut connection = match self.idle.take().filter(|idle| !idle.is_closed()) {
            Some(idle) => idle,
            None => self.connect().await?,
        };
        let answer = match &mut connection.kind {
            Kind::Http(kept) => kept.send().await,
            Kind::Postgres(kept) => kept.send().await,
        };
        let ActionOutput { outputs, .. } = answer.map_err(|error| error.masked(&connection.secrets))?;
        // The request comes first, so that a frozen server always has one: its late commit tells `follow` of the freeze.
        // The old connection stays open until the new one is, so that it does not give its slot away and take a reserved one.
        if connection.opened.elapsed() >= CONNECTION_LIFETIME {
            connection = self.connect().await?;
        }
        self.idle.replace(Some(connection));
        Ok(outputs.iter().find(|(name, _)| name == "count").and_then(|(_, count)| count.trim().parse().ok()))
    }

    async fn connect(&self) -> Result<Connection, RequestError> {
        let secrets = Secrets::of(&self.call).map_err(RequestError::Refused)?;
        let connected = async {
            let call =
                NativeCall::of_canary(&self.call, &secrets, &self.origin).map_err(RequestError::Refused)?;
            Ok(match call.kind.as_str() {
                "http" => Kind::Http(http::Kept::connect(call).await?.into()),
                _ => Kind::Postgres(postgres::Kept::connect(&call, self.timeout_ms).await?.into()),
            })
        };
        let kind = connected.await.map_err(|error: RequestError| error.masked(&secrets))?;
        Ok(Connection { kind, secrets, opened: Instant::now() })
    }
}

impl Connection {
    fn is_closed(&self) -> bool {
        match &self.kind {
            Kind::Http(kept) => kept.is_closed(),
            Kind::Postgres(kept) => kept.is_closed(),
        }
    }
}
