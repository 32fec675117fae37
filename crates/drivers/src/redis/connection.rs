//! A connection to Redis, which carries one request at a time.

use std::collections::BTreeMap;
use std::path::Path;

use redis::{Cmd, FromRedisValue, RedisError, Value};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use crate::call::{Address, Values};
use crate::failure::{Cause, Failure};
use crate::net::tls::{self, Tls};
use crate::net::{Stream, connect_tcp};

pub(super) const PASSWORD: &str = "REDISCLI_AUTH";

pub(crate) struct Connection(Stream);

impl Connection {
    pub(crate) async fn by_tcp(
        values: &Values,
        address: &Address,
        user: &str,
    ) -> Result<Connection, Failure> {
        Connection::by_tcp_as(values, address, user, values.variable(PASSWORD)).await
    }

    pub(super) async fn by_tcp_as(
        values: &Values,
        address: &Address,
        user: &str,
        password: &str,
    ) -> Result<Connection, Failure> {
        let mut stream = connect_tcp(&address.host, address.port).await?;
        let tls = Tls::trusting(values.get("tls")).presenting(values.get("tls-cert"), values.get("tls-key"));
        if !tls.is_off() {
            stream = tls::handshake(&tls, &address.host, stream).await?;
        }
        Connection(stream).log_in(user, password).await
    }

    pub(super) async fn by_socket(values: &Values, socket: &Path) -> Result<Connection, Failure> {
        let stream = Box::new(UnixStream::connect(socket).await?);
        Connection(stream).log_in(values.get("user"), values.variable(PASSWORD)).await
    }

    /// A server in protected mode refuses a client only at its first request, so there always is one.
    async fn log_in(mut self, user: &str, password: &str) -> Result<Connection, Failure> {
        let user = if user.is_empty() { "default" } else { user };
        self.ask::<()>(&["AUTH", user, password]).await?;
        Ok(self)
    }

    pub(super) async fn ask<T: FromRedisValue>(&mut self, words: &[&str]) -> Result<T, Failure> {
        Ok(T::from_redis_value(self.exchange(words).await?).map_err(RedisError::from)?)
    }

    async fn exchange(&mut self, words: &[&str]) -> Result<Value, Failure> {
        let request = Cmd::new().arg(words).get_packed_command();
        // A server that has hung up may have given its reason before.
        _ = self.0.write_all(&request).await;
        _ = self.0.flush().await;
        // The library would hide the kind of an error of TLS.
        let mut answer = BufReader::new(&mut self.0);
        answer.fill_buf().await?;
        Ok(redis::parse_redis_value_async(&mut Default::default(), &mut answer).await?.extract_error()?)
    }

    /// Whether a server takes writes, as a client with the values of its side finds it.
    pub(crate) async fn finds_primary(side: &BTreeMap<String, String>, password: &str) -> Option<bool> {
        let values = Values::of(
            &Vec::from_iter(side.iter().map(|(name, value)| (name.as_str(), value.as_str()))),
            (PASSWORD, password),
        );
        let mut connection =
            Connection::by_tcp(&values, &values.address().ok()?, values.get("client-user")).await.ok()?;
        connection.is_primary().await.ok()
    }

    /// Any user may send `HELLO`.
    pub(crate) async fn is_primary(&mut self) -> Result<bool, Failure> {
        let facts: BTreeMap<String, Value> = self.ask(&["HELLO", "2"]).await?;
        Ok(facts.get("role") == Some(&Value::BulkString(b"master".into())))
    }

    /// The request of the canary.
    pub(crate) async fn count_write(&mut self, sender: &str) -> Result<u64, Failure> {
        self.ask(&["INCR", &format!("baton:canary:{sender}")]).await
    }
}

impl From<RedisError> for Failure {
    fn from(error: RedisError) -> Failure {
        let Some(code) = error.code() else {
            return Failure::new(if error.is_io_error() { Cause::Lost } else { Cause::Failed }, error);
        };
        let cause = match code {
            "LOADING" => Cause::Starting,
            "NOAUTH" | "WRONGPASS" | "NOPERM" | "DENIED" | "OOM" | "BUSY" | "WRONGTYPE" | "ERR" => {
                Cause::Refused
            }
            _ => Cause::Failed,
        };
        Failure {
            cause,
            code: code.to_owned(),
            text: format!("{code} {}", error.detail().unwrap_or_default()),
        }
    }
}
