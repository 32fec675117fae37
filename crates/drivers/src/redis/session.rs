//! The requests of a verb to one server. Each has a time limit.

use std::time::Duration;

use anyhow::{Context, Result};
use redis::FromRedisValue;

use super::connection::Connection;
use super::login::Login;
use super::side::Side;
use crate::call::Address;
use crate::client::BlockingClient;
use crate::fields::Fields;
use crate::runtime::within;

const PATIENCE: Duration = Duration::from_secs(3);

pub(super) struct Session(BlockingClient<Connection>);

impl Session {
    pub(super) fn local(side: &Side) -> Result<Session> {
        if side.lack_of_socket().is_some() {
            return Session::remote(side, &side.values.address()?);
        }
        BlockingClient::open(side.socket.display(), Connection::by_socket(&side.values, &side.socket))
            .map(Session)
    }

    pub(super) fn remote(side: &Side, address: &Address) -> Result<Session> {
        BlockingClient::open(address, Connection::by_tcp(&side.values, address, side.values.get("user")))
            .map(Session)
    }

    pub(super) fn remote_as(
        side: &Side,
        address: &Address,
        Login { user, password }: &Login,
    ) -> Result<Session> {
        BlockingClient::open(address, Connection::by_tcp_as(&side.values, address, user, password))
            .map(Session)
    }

    pub(super) fn ask_while<T: FromRedisValue>(
        &mut self,
        words: &[&str],
        watch: impl FnMut(Duration) -> Result<()>,
    ) -> Result<T> {
        self.0.request(words[0], async |connection| connection.ask(words).await, watch)
    }

    pub(super) fn ask<T: FromRedisValue>(&mut self, words: &[&str]) -> Result<T> {
        self.ask_while(words, within(PATIENCE))
    }

    pub(super) fn run(&mut self, words: &[&str]) -> Result<()> {
        self.ask(words)
    }

    pub(super) fn info(&mut self) -> Result<Fields> {
        Ok(parse_info(&String::from_utf8_lossy(&self.ask::<Vec<u8>>(&["INFO"])?)))
    }

    pub(super) fn settings(&mut self) -> Result<Fields> {
        let pairs: Vec<(String, Vec<u8>)> = self
            .ask(&["CONFIG", "GET", "*"])
            .context("Baton needs the command CONFIG, so neither rename nor forbid it")?;
        Ok(Fields(
            pairs
                .into_iter()
                .map(|(name, value)| (name, String::from_utf8_lossy(&value).into_owned()))
                .collect(),
        ))
    }
}

/// Each module has a line `module:name=NAME,…`, which becomes the field `module:NAME`.
pub(super) fn parse_info(text: &str) -> Fields {
    let field = |(name, value): (&str, &str)| match part(value, "name") {
        Some(module) if name == "module" => (format!("module:{module}"), value.to_owned()),
        _ => (name.to_owned(), value.to_owned()),
    };
    Fields(text.lines().filter_map(|line| line.split_once(':')).map(field).collect())
}

/// One part of a value such as `keys=3,expires=0`.
pub(super) fn part<'a>(value: &'a str, name: &str) -> Option<&'a str> {
    value.split(',').find_map(|part| part.strip_prefix(name)?.strip_prefix('='))
}

/// The values of fields such as `db0` and `db1`.
pub(super) fn numbered<'a>(info: &'a Fields, prefix: &str) -> impl Iterator<Item = &'a str> {
    let fits = move |name: &str| name.strip_prefix(prefix).is_some_and(|rest| rest.parse::<u32>().is_ok());
    info.0.iter().filter(move |(name, _)| fits(name)).map(|(_, value)| value.as_str())
}
