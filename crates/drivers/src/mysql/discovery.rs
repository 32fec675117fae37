//! Describes a server by its options and its transactions.

use anyhow::{Context, Result};

use super::connection::PASSWORD;
use super::launcher::read_options;
use super::session::Session;
use super::side::{DEFAULTS, Side};
use crate::call::{Address, Values};
use crate::discovery::{Login, Refusal, Running, Server};
use crate::host::owner::as_agent;
use crate::host::{files, program};

fn usual_side(login: &Login, bin: &str) -> Result<Side> {
    Side::find(Values::of(&[("user", &login.user), ("bin", bin)], (PASSWORD, &login.password)))
}

pub(crate) fn describe(Running { process, bin, .. }: &Running, login: &Login) -> Result<Option<Server>> {
    let (title, mut side) = (process.title(), usual_side(login, &bin.to_string_lossy())?);
    let flag = |prefix: &str| title.split(' ').find_map(|word| word.strip_prefix(prefix));
    let (config, usual_socket) = (flag("--defaults-file=").unwrap_or_default(), side.socket.clone());
    if let Some(socket) =
        flag("--socket=").or(read_options(&side, config)?.0.get("socket").map(String::as_str))
    {
        side.socket = socket.into();
    }
    let mut session = as_agent(|| Session::local(&side))
        .context("store its password with `baton host secret mysql`, and give --user if that is not root")?;
    let (port, sources) = (
        session.get("@@port")?,
        session.column("SELECT source_uuid FROM performance_schema.replication_connection_status")?,
    );
    let mut server = Server { port: port.parse()?, is_primary: sources.is_empty(), ..Server::default() };
    server
        .histories
        .extend(sources.into_iter().chain([session.get("@@server_uuid")?]).filter(|id| !id.is_empty()));
    server.advice.extend(super::examine::rival().map(|found| found.text));
    server.set("port", &port, DEFAULTS.contains(&("port", &port)));
    server.set("config", config, config.is_empty());
    server.set("socket", &side.socket, config.is_empty() && files::is_same(&side.socket, &usual_socket));
    server.set(
        "bin",
        bin,
        program::find("", &["mysqld"]).is_ok_and(|found| files::is_same(&found, &bin.join("mysqld"))),
    );
    Ok(Some(server))
}

pub(crate) fn try_login(host: &str, server: &Server, login: &Login, _: bool) -> Option<Refusal> {
    Refusal::of(
        usual_side(login, "")
            .and_then(|side| Session::remote(&side, &Address { host: host.to_owned(), port: server.port })),
    )
}
