//! The canaries of `redis` and `mysql`. An agent sends them from its own process, on a connection that it keeps.

use std::collections::BTreeMap;

use crate::call::{Outputs, Values};
use crate::failure::{Cause, Failure};
use crate::runtime::block_on;
use crate::{mysql, redis};

/// Why a request was not served.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestError {
    /// The server does not answer, or cannot do its work.
    Unserved(String),
    /// The server refuses this client, or the agent cannot make the request. Another server would not help.
    Refused(String),
}

impl RequestError {
    /// The text for people.
    pub fn into_reason(self) -> String {
        let (RequestError::Unserved(reason) | RequestError::Refused(reason)) = self;
        reason
    }
}

impl From<Failure> for RequestError {
    fn from(failure: Failure) -> RequestError {
        match failure.cause {
            Cause::Refused => RequestError::Refused(failure.text),
            _ => RequestError::Unserved(failure.text),
        }
    }
}

/// A client that is logged in.
pub struct Client {
    connection: Connection,
    sender: String,
    only_reads: bool,
}

enum Connection {
    Redis(redis::Connection),
    MySql(mysql::Connection),
}

impl Client {
    /// `variables` are those that the canary would get as a command.
    pub async fn connect(driver: &str, variables: BTreeMap<String, String>) -> Result<Client, RequestError> {
        let values = &Values(variables);
        let address = &values.address().map_err(|error| RequestError::Refused(error.to_string()))?;
        let user = values.get("client-user");
        let connection = match driver {
            "redis" => Connection::Redis(redis::Connection::by_tcp(values, address, user).await?),
            "mysql" => Connection::MySql(
                mysql::Connection::by_tcp(values, address, user).await?.unless_reserved().await?,
            ),
            _ => {
                return Err(RequestError::Refused(format!(
                    "this agent has no driver {driver:?}; upgrade it"
                )));
            }
        };
        Ok(Client {
            connection,
            sender: values.get("canary-region").to_owned(),
            only_reads: values.is_watching(),
        })
    }

    /// Writes once, and returns how many writes of this sender the server has. For a watched service, it only asks for the role.
    pub async fn send(&mut self) -> Result<Option<u64>, RequestError> {
        let is_primary = match &mut self.connection {
            Connection::Redis(connection) if self.only_reads => connection.is_primary().await?,
            Connection::MySql(connection) if self.only_reads => connection.is_writable().await?,
            Connection::Redis(connection) => return Ok(Some(connection.count_write(&self.sender).await?)),
            Connection::MySql(connection) => return Ok(Some(connection.count_write(&self.sender).await?)),
        };
        if is_primary {
            Ok(None)
        } else {
            Err(RequestError::Unserved("the server takes no writes".to_owned()))
        }
    }
}

/// The canary as a command. The leader uses it to log in to a copy.
pub(crate) fn perform(driver: &str, values: Values) -> anyhow::Result<Outputs> {
    let only_connects = values.variable("BATON_QUERY") == "connect";
    let request = async {
        let mut client = Client::connect(driver, values.0).await?;
        let count = if only_connects { None } else { client.send().await? };
        if let Connection::MySql(connection) = client.connection {
            connection.close().await;
        }
        Ok(Vec::from_iter(count.map(|count| ("count", count.to_string()))))
    };
    block_on(request)?.map_err(|error: RequestError| anyhow::Error::msg(error.into_reason()))
}
