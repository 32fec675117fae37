//! Tells the clients of Redis Sentinel where the primary is. It changes nothing, and its answers never fence.

mod reply;
mod session;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use redis::FromRedisValue;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::session::{Primaries, Primary, Session};
use crate::net::{Stream, tls};
use crate::redis::Connection;

/// Well below the agent's limit of open files.
const MAX_CONNECTIONS: u64 = 10_000;
const MAX_REQUEST_BYTES: u64 = 16 << 10;
/// For the handshake, the login, and each answer.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
const PROBE_TIMEOUT: Duration = Duration::from_millis(1500);
/// ioredis closes for good if it hears of a move while it connects. So clients that lost their connection get this long to return.
const NEWS_DELAY: Duration = Duration::from_secs(2);

/// The flags of an agent that answers as a sentinel.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Its address.
    pub listen: SocketAddr,
    /// Where the password of its clients is: `env:NAME` or `file:PATH`.
    pub password: Option<String>,
    /// The PEM files with its certificate and its key.
    pub tls: Option<(PathBuf, PathBuf)>,
    /// The services, by further names under which clients know them.
    pub aliases: BTreeMap<String, String>,
}

/// What an agent knows of the services of Redis.
#[derive(Debug, Clone, Default)]
pub struct Directory {
    /// The values of each primary, by service.
    pub primaries: BTreeMap<String, BTreeMap<String, String>>,
    /// The service and the values of each copy at which clients can read.
    pub copies: Vec<(String, BTreeMap<String, String>)>,
    /// A leader would tell the agent of a change.
    pub is_current: bool,
}

/// Reads a secret from its place.
pub type ReadSecret = fn(&str) -> Result<String, String>;

/// Begins to answer clients. The password and the certificate are read for each connection, so both can be replaced.
///
/// # Errors
/// If the address, the password or the certificate cannot be used.
pub async fn serve(
    settings: Settings,
    directory: watch::Receiver<Directory>,
    read: ReadSecret,
) -> Result<()> {
    settings.password.as_deref().map(read).transpose().map_err(anyhow::Error::msg)?;
    settings.tls.as_ref().map(|(certificate, key)| tls::acceptor(certificate, key)).transpose()?;
    let listener = TcpListener::bind(settings.listen)
        .await
        .with_context(|| format!("cannot listen on {}; does a sentinel still run?", settings.listen))?;
    rustix::net::sockopt::set_socket_keepalive(&listener, true)?;
    let (settings, (sender, primaries)) = (Arc::new(settings), watch::channel(Primaries::new()));
    tokio::spawn(follow(Arc::clone(&settings), directory, sender, read));
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX);
    let room = Arc::new(Semaphore::new(usize::try_from(MAX_CONNECTIONS.min(files / 2))?));
    tokio::spawn(async move {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                sleep(PROBE_INTERVAL).await;
                continue;
            };
            let Ok(place) = Arc::clone(&room).try_acquire_owned() else { continue };
            let (settings, primaries) = (Arc::clone(&settings), primaries.clone());
            tokio::spawn(async move { (converse(stream, &settings, primaries, read).await, drop(place)) });
        }
    });
    Ok(())
}

/// Clients believe the first answer. So without a leader, the last primary or one of its last copies must answer as the primary.
async fn follow(
    settings: Arc<Settings>,
    mut directory: watch::Receiver<Directory>,
    sender: watch::Sender<Primaries>,
    read: ReadSecret,
) {
    let address = |side: &BTreeMap<String, String>| {
        ["host", "port"].map(|name| side.get(name).cloned().unwrap_or_default())
    };
    let mut last_copies = Vec::new();
    loop {
        let Directory { primaries, copies, is_current } = directory.borrow_and_update().clone();
        if is_current {
            last_copies.clone_from(&copies);
        }
        let judged = primaries.into_iter().map(|(service, side)| {
            let successors = last_copies.iter().filter(|(own, _)| *own == service).map(|(_, copy)| copy);
            let candidates = Vec::from_iter([&side].into_iter().chain(successors).cloned());
            let copies =
                copies.iter().filter(|(own, _)| *own == service).map(|(_, copy)| address(copy)).collect();
            async move {
                let password =
                    || side.get("client-password").and_then(|place| read(place).ok()).unwrap_or_default();
                for one in candidates {
                    if is_current
                        || timeout(PROBE_TIMEOUT, Connection::finds_primary(&one, &password())).await
                            == Ok(Some(true))
                    {
                        return (service, Primary { address: address(&one), is_up: true, copies });
                    }
                }
                (service, Primary { address: address(&side), is_up: false, copies })
            }
        });
        let mut all = Primaries::from_iter(JoinSet::from_iter(judged).join_all().await);
        all.extend(Vec::from_iter(
            settings
                .aliases
                .iter()
                .filter_map(|(alias, service)| Some((alias.clone(), all.get(service)?.clone()))),
        ));
        if all != *sender.borrow() {
            sender.send_replace(all);
        }
        if let Ok(Err(_)) =
            timeout(if is_current { Duration::MAX } else { PROBE_INTERVAL }, directory.changed()).await
        {
            return;
        }
    }
}

async fn converse(
    stream: TcpStream,
    settings: &Settings,
    mut primaries: watch::Receiver<Primaries>,
    read: ReadSecret,
) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let stream: Stream = match &settings.tls {
        Some((certificate, key)) => Box::new(
            timeout(CLIENT_TIMEOUT, tls::acceptor(certificate, key).ok()?.accept(stream)).await.ok()?.ok()?,
        ),
        None => Box::new(stream),
    };
    let mut session = Session::new(settings.password.as_deref().map(read).transpose().ok()?);
    let ((input, mut output), (sender, mut requests)) = (tokio::io::split(stream), mpsc::channel(1));
    let _reader = JoinSet::from_iter([read_requests(input, sender)]);
    let login_deadline = Instant::now() + CLIENT_TIMEOUT;
    let mut news_due: Option<Instant> = None;
    while !session.has_quit {
        let answer = tokio::select! {
            request = requests.recv() => session.answer(&request?, &primaries.borrow()),
            Ok(()) = primaries.changed(), if session.is_subscribed() && news_due.is_none() => {
                news_due = session.has_news(&primaries.borrow_and_update()).then(|| Instant::now() + NEWS_DELAY);
                continue;
            }
            () = sleep_until(news_due.unwrap_or(login_deadline)), if news_due.is_some() => {
                news_due = None;
                session.publish(&primaries.borrow_and_update())
            }
            () = sleep_until(login_deadline), if !session.is_logged_in() => return None,
        };
        timeout(CLIENT_TIMEOUT, async {
            output.write_all(answer.as_bytes()).await.and(output.flush().await)
        })
        .await
        .ok()?
        .ok()?;
    }
    Some(())
}

/// It ends at a request that is too long, or no list of words.
async fn read_requests(input: impl AsyncRead + Unpin, requests: mpsc::Sender<Vec<String>>) -> Option<()> {
    let (mut input, mut decoder) = (input.take(0), Default::default());
    loop {
        input.set_limit(MAX_REQUEST_BYTES);
        let request = redis::parse_redis_value_async(&mut decoder, &mut input).await.ok()?;
        requests.send(Vec::from_owned_redis_value(request).ok()?).await.ok()?;
    }
}
