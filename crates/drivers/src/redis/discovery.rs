//! Describes a server by its own answers. Its title names its address.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::connection::PASSWORD;
use super::session::Session;
use super::side::{CONFIGS, DEFAULTS, Side};
use crate::call::{Address, Values};
use crate::discovery::{Login, Refusal, Running, Server};
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::{files, program};

fn open(host: &str, port: u16, login: &Login) -> Result<Session> {
    let values = Values::of(&[("user", &login.user)], (PASSWORD, &login.password));
    let side = Side { values, config: PathBuf::new(), directives: Fields::default(), socket: PathBuf::new() };
    let mut session = Session::remote(&side, &Address { host: host.to_owned(), port })?;
    session.run(&["PING"]).map(|()| session)
}

pub(crate) fn describe(Running { process, bin, .. }: &Running, login: &Login) -> Result<Option<Server>> {
    let title = process.title();
    // A sentinel, a member of Redis Cluster and a child that saves have other titles.
    let [program, address] = Vec::from_iter(title.split_whitespace())[..] else { return Ok(None) };
    let Some((host, port)) = address.rsplit_once(':').filter(|_| program.ends_with("-server")) else {
        return Ok(None);
    };
    let host = if ["*", "0.0.0.0", "::", "::*"].contains(&host) { "localhost" } else { host };
    let mut session = open(host, port.parse()?, login).context(
        "store its password with `baton host secret redis`, or write the file by hand if it uses TLS",
    )?;
    let (info, settings) = (session.info()?, session.settings()?);
    let config = info.get("config_file");
    let histories =
        ["master_replid", "master_replid2"].map(|name| info.get(name).trim_start_matches('0').to_owned());
    let mut server = Server {
        port: port.parse()?,
        histories: histories.into_iter().filter(|id| !id.is_empty()).collect(),
        is_primary: info.get("role") == "master",
        advice: Vec::from_iter(super::examine::rival(&mut session)?.map(|found| found.text)),
        ..Server::default()
    };
    if config.is_empty() || settings.get("unixsocket").is_empty() {
        server.advice.push("start it with a configuration file that has a `unixsocket`, which Baton needs while the port is fenced".to_owned());
    }
    server.set("port", port, DEFAULTS.contains(&("port", port)));
    server.set("config", config, CONFIGS.into_iter().find(|file| Path::new(file).exists()) == Some(config));
    server.set(
        "bin",
        bin,
        program::find("", Side::PROGRAMS).is_ok_and(|found| files::is_same(&found.with_file_name(""), bin)),
    );
    Ok(Some(server))
}

pub(crate) fn try_login(host: &str, server: &Server, login: &Login, _: bool) -> Option<Refusal> {
    Refusal::of(open(host, server.port, login))
}
