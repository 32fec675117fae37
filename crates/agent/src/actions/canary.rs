//! Sends the native request of a canary from the agent's own process, on a connection that it keeps.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use baton_drivers::canary::Client;
pub(crate) use baton_drivers::canary::RequestError;

use super::call::NativeCall;
use super::result::ActionOutput;
use super::{http, postgres};
use crate::attempt::{Action, Assignment, Call};
use crate::query::one_line;
use crate::secret::Secrets;

/// After this time a request connects again, so that it meets what a new client would.
const CONNECTION_LIFETIME: Duration = Duration::from_secs(4);

fn masked(error: RequestError, secrets: &Secrets) -> RequestError {
    match error {
        RequestError::Unserved(reason) => RequestError::Unserved(one_line(&secrets.mask(&reason))),
        RequestError::Refused(reason) => RequestError::Refused(one_line(&secrets.mask(&reason))),
    }
}

fn count(output: ActionOutput) -> Option<u64> {
    output.outputs.iter().find(|(name, _)| name == "count").and_then(|(_, count)| count.trim().parse().ok())
}

/// The built-in driver whose canary this call is.
fn driver_of(call: &Call) -> Option<&str> {
    baton_plan::canary::driver_of(script_of(call)?)
}

fn script_of(call: &Call) -> Option<&str> {
    let Call::Process { argv, .. } = call else { return None };
    argv.get(2).map(String::as_str)
}

/// The requests to one server.
pub(crate) struct NativeCanary {
    call: Call,
    environment: BTreeMap<String, String>,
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
    Driver(Client),
}

impl NativeCanary {
    /// `None` if the request needs a process.
    pub(crate) fn of(request: &Assignment, name: &str, sender: &str) -> Option<NativeCanary> {
        let Action::Call(call) = &request.action else { return None };
        let is_native =
            matches!(call, Call::Native { kind, .. } if ["http", "postgres"].contains(&kind.as_str()));
        (is_native || driver_of(call).is_some()).then(|| NativeCanary {
            call: call.clone(),
            environment: request.environment.clone(),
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
            Kind::Http(kept) => kept.send().await.map(count),
            Kind::Postgres(kept) => kept.send().await.map(count),
            Kind::Driver(client) => client.send().await,
        };
        let count = answer.map_err(|error| masked(error, &connection.secrets))?;
        // The request comes first, so that a frozen server always has one: its late commit tells `follow` of the freeze.
        // The old connection stays open until the new one is, so that it does not give its slot away and take a reserved one.
        if connection.opened.elapsed() >= CONNECTION_LIFETIME {
            connection = self.connect().await?;
        }
        self.idle.replace(Some(connection));
        Ok(count)
    }

    /// Logs in to another side. MySQL blocks a host that keeps connecting without that.
    pub(crate) async fn log_in_at(&self, address: &str) -> Option<Client> {
        let (driver, (host, port)) = (driver_of(&self.call)?, address.rsplit_once(':')?);
        let mut variables = self.variables(&Secrets::of(&self.call).ok()?);
        variables.insert("BATON_PARAM_HOST".to_owned(), host.trim_matches(['[', ']']).to_owned());
        variables.insert("BATON_PARAM_PORT".to_owned(), port.to_owned());
        Client::connect(driver, variables).await.ok()
    }

    fn variables(&self, secrets: &Secrets) -> BTreeMap<String, String> {
        let only_reads = script_of(&self.call).is_some_and(baton_plan::canary::only_reads);
        let mode = (baton_plan::managed::WATCHED.to_owned(), only_reads.to_string());
        self.environment
            .clone()
            .into_iter()
            .chain(secrets.variables().iter().cloned())
            .chain([mode])
            .collect()
    }

    async fn connect(&self) -> Result<Connection, RequestError> {
        let secrets = Secrets::of(&self.call).map_err(RequestError::Refused)?;
        let connected = async {
            if let Some(driver) = driver_of(&self.call) {
                return Client::connect(driver, self.variables(&secrets)).await.map(Kind::Driver);
            }
            let call =
                NativeCall::of_canary(&self.call, &secrets, &self.origin).map_err(RequestError::Refused)?;
            Ok(match call.kind.as_str() {
                "http" => Kind::Http(http::Kept::connect(call).await?.into()),
                _ => Kind::Postgres(postgres::Kept::connect(&call, self.timeout_ms).await?.into()),
            })
        };
        let kind = connected.await.map_err(|error| masked(error, &secrets))?;
        Ok(Connection { kind, secrets, opened: Instant::now() })
    }
}

impl Connection {
    fn is_closed(&self) -> bool {
        match &self.kind {
            Kind::Http(kept) => kept.is_closed(),
            Kind::Postgres(kept) => kept.is_closed(),
            Kind::Driver(_) => false,
        }
    }
}
