//! Describes a server by its files, so that a login which does not work yet hides nothing.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use baton_plan::shell::quoted;
use bytes::BytesMut;
use postgres_protocol::message::frontend;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::launcher::Launcher;
use super::server::PidFile;
use super::session::{NoLogin, Session};
use super::side::{DEFAULTS, STANDBY_SIGNAL, Side, find_data, find_programs};
use crate::call::{Address, Values};
use crate::discovery::{Login, Refusal, Running, Server};
use crate::host::{files, owner};
use crate::net::postgres::open_stream;
use crate::net::tls::{Tls, handshake};
use crate::runtime::block_on;

const NOT_AUTHORIZED: &[u8] = b"28000";
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

fn values(login: &Login) -> Values {
    Values::of(&[("user", &login.user)], ("PGPASSWORD", &login.password)).with_defaults(&DEFAULTS)
}

pub(crate) fn describe(
    Running { process, directory: data, bin }: &Running,
    login: &Login,
) -> Result<Option<Server>> {
    let side = Side { values: values(login), data: data.clone(), bin: bin.clone() };
    let lock = files::read(&side.file("postmaster.pid"))?.unwrap_or_default();
    let Some(port) = lock.lines().nth(3).filter(|_| lock.lines().next() == Some(&process.0.to_string()))
    else {
        return Ok(None);
    };
    let control = std::fs::read(side.file("global/pg_control"))?;
    let identifier = u64::from_ne_bytes(*control.first_chunk().context("its control file is empty")?);
    let (owner, _) = owner::account();
    let reload = format!(
        "(cd / && runuser -u {} -- {} reload -D {})",
        quoted(&owner),
        quoted(&bin.join("pg_ctl").to_string_lossy()),
        quoted(&side.to_string())
    );
    let mut server = Server {
        port: port.parse()?,
        histories: [identifier.to_string()].into(),
        is_primary: !side.file(STANDBY_SIGNAL).exists(),
        advice: Vec::from_iter(super::examine::rival(&side).map(|found| found.text)),
        login_rules: Some((Launcher::without_systemd(&side)?.setting("hba_file")?.into(), reload)),
        ..Server::default()
    };
    let awaited = Launcher::without_systemd(&side)?.setting(super::synchronous::STANDBY_NAMES)?;
    server.is_synchronous = server.is_primary && !awaited.is_empty();
    super::patroni::describe(&side, &mut server);
    server.set("port", port, port == side.values.get("port"));
    server.set("owner", &owner, owner == side.values.get("owner"));
    // initdb names the superuser after the account that runs it.
    let admits = |user: &str| {
        let login = Login { user: user.to_owned(), password: login.password.clone() };
        let side = Side { values: values(&login), ..side.at(data.clone()) };
        let socket = PidFile::read(&side).ok().flatten().and_then(|file| file.socket);
        let by_tcp = port.parse().ok().map(|port| Address { host: "localhost".to_owned(), port });
        socket.iter().chain(&by_tcp).any(|address| Session::open(&side, address).is_ok())
    };
    let default = side.values.get("user");
    server.set(
        "user",
        &owner,
        !login.user.is_empty() || owner == default || admits(default) || !admits(&owner),
    );
    server.set("data", data, find_data(port).is_ok_and(|found| files::is_same(&found, data)));
    server.set("bin", bin, find_programs(data).is_ok_and(|found| files::is_same(&found, bin)));
    Ok(Some(server))
}

pub(crate) fn try_login(host: &str, server: &Server, login: &Login, is_side: bool) -> Option<Refusal> {
    let login = &Login {
        user: server.values.get("user").unwrap_or(&login.user).clone(),
        password: login.password.clone(),
    };
    let side = Side { values: values(login), data: PathBuf::new(), bin: PathBuf::new() };
    let address = Address { host: host.to_owned(), port: server.port };
    let is_unlisted = |replicates: bool| {
        [true, false].into_iter().all(|encrypts| {
            let answer = block_on(async {
                timeout(ANSWER_TIMEOUT, is_listed(&address, side.values.get("user"), replicates, encrypts))
                    .await
            });
            matches!(answer, Ok(Ok(Ok(false))))
        })
    };
    match Session::open(&side, &address) {
        Err(error) if error.kind != NoLogin::Rejected => Some(Refusal::Unreachable(error.to_string())),
        _ if is_unlisted(false) || is_side && is_unlisted(true) => Some(Refusal::Unlisted),
        login => login.err().map(|error| Refusal::Login(error.to_string())),
    }
}

/// The server consults `pg_hba.conf` before it asks for a password. The client library cannot begin a replication.
async fn is_listed(
    Address { host, port }: &Address,
    user: &str,
    replicates: bool,
    encrypts: bool,
) -> Result<bool> {
    let (mut stream, mut message) = (open_stream(host, *port).await?, BytesMut::new());
    if encrypts {
        frontend::ssl_request(&mut message);
        stream.write_all(&message.split()).await?;
        if stream.read_u8().await? != b'S' {
            return Ok(false);
        }
        stream = handshake(&Tls::unverified(), host, stream).await?;
    }
    frontend::startup_message(
        [("user", user), ("database", "postgres"), ("replication", &replicates.to_string())],
        &mut message,
    )?;
    stream.write_all(&message).await?;
    if stream.read_u8().await? != b'E' {
        return Ok(true);
    }
    let mut fields = vec![0; (stream.read_u32().await? as usize).saturating_sub(4).min(4096)];
    stream.read_exact(&mut fields).await?;

    Ok(fields.split(|byte| *byte == 0).all(|field| field.strip_prefix(b"C") != Some(NOT_AUTHORIZED)))
}
