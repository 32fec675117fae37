//! Tells the clients of Redis Sentinel where the primary is. It changes nothing, and its answers never fence.
//!
//! | question | file |
//! |---|---|
//! | What does the agent know, and what do its clients see of that? | `directory`, `view` |
//! | Which events does a change have? | `events` |
//! | Which answer does a request get? | `session`, `fields` |
//! | What do the bytes look like? | `request`, `reply` |

mod directory;
mod events;
mod fields;
mod reply;
mod request;
mod session;
mod view;

use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

pub use self::directory::{Directory, Peer, Side};
use self::session::Session;
use self::view::View;
use crate::net::{Stream, tls};
use crate::redis::Connection;

const MAX_CONNECTIONS: u64 = 10_000;
/// The limit of open files under which an agent takes all its connections. Clients get half, and its other work the rest.
pub const OPEN_FILES: u64 = 2 * MAX_CONNECTIONS;
/// Clients recognise these words.
const FULL: &[u8] = b"-ERR max number of clients reached\r\n";
const WARNING_INTERVAL: Duration = Duration::from_secs(10);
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
    /// The host and the port at which clients reach it, if the agent cannot find them itself.
    pub announce: Option<(String, u16)>,
    /// Where the password of its clients is: `env:NAME` or `file:PATH`.
    pub password: Option<String>,
    /// The PEM files with its certificate and its key.
    pub tls: Option<(PathBuf, PathBuf)>,
    /// The services, by further names under which clients know them.
    pub aliases: BTreeMap<String, String>,
}

/// Reads a secret from its place.
pub type ReadSecret = fn(&str) -> Result<String, String>;

/// Begins to answer clients. The password and the certificate are read for each connection, so both can be replaced.
///
/// # Errors
/// If the address, the password or the certificate cannot be used.
pub async fn serve(
    settings: Settings,
    own: Peer,
    directory: watch::Receiver<Directory>,
    read: ReadSecret,
) -> Result<()> {
    settings.password.as_deref().map(read).transpose().map_err(anyhow::Error::msg)?;
    settings.tls.as_ref().map(|(certificate, key)| tls::acceptor(certificate, key)).transpose()?;
    let listener = TcpListener::bind(settings.listen)
        .await
        .with_context(|| format!("cannot listen on {}; does a sentinel still run?", settings.listen))?;
    rustix::net::sockopt::set_socket_keepalive(&listener, true)?;
    let (sender, view) = watch::channel(Arc::default());
    tokio::spawn(follow(own, directory, sender, read));
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX);
    let most = usize::try_from(MAX_CONNECTIONS.min(files / 2))?;
    if files < OPEN_FILES {
        tracing::warn!(
            "this agent may open {files} files, so it takes only {most} clients of Sentinel; raise its hard limit to {OPEN_FILES}"
        );
    }
    tokio::spawn(accept(listener, most, Arc::new(settings), view, read));
    Ok(())
}

async fn accept(
    listener: TcpListener,
    most: usize,
    settings: Arc<Settings>,
    view: watch::Receiver<Arc<View>>,
    read: ReadSecret,
) {
    let (room, mut next_warning) = (Arc::new(Semaphore::new(most)), Instant::now());
    let mut warn = |why: &str| {
        if Instant::now() >= next_warning {
            next_warning = Instant::now() + WARNING_INTERVAL;
            tracing::warn!("clients of Sentinel are refused: {why}");
        }
    };
    loop {
        match (listener.accept().await, Arc::clone(&room).try_acquire_owned()) {
            (Ok((stream, _)), Ok(place)) => {
                let (settings, view) = (Arc::clone(&settings), view.clone());
                tokio::spawn(async move { (converse(stream, &settings, view, read).await, drop(place)) });
            }
            (Ok((stream, _)), Err(_)) => {
                warn(&format!(
                    "{most} are connected, and this agent takes no more; give further agents --sentinel, and spread the clients"
                ));
                let _ = stream.into_std().and_then(|mut stream| stream.write(FULL));
            }
            (Err(error), _) => {
                warn(&error.to_string());
                sleep(PROBE_INTERVAL).await;
            }
        }
    }
}

async fn follow(
    own: Peer,
    mut directory: watch::Receiver<Directory>,
    sender: watch::Sender<Arc<View>>,
    read: ReadSecret,
) {
    loop {
        let known = directory.borrow_and_update().clone();
        let searches = known.services.iter().map(async |(service, sides)| {
            Some((service.as_str(), find_primary(sides, known.is_current, read).await?))
        });
        let found = join_all(searches).await.into_iter().flatten().collect();
        let view = sender.borrow().next(&own, &known, &found);
        if view != **sender.borrow() {
            sender.send_replace(Arc::new(view));
        }
        let patience = if known.is_current { Duration::MAX } else { PROBE_INTERVAL };
        if let Ok(Err(_)) = timeout(patience, directory.changed()).await {
            return;
        }
    }
}

/// Clients believe the first answer. So without a leader, the last primary or one of its last copies must answer as the primary.
async fn find_primary(sides: &[Side], has_leader: bool, read: ReadSecret) -> Option<&Side> {
    let last = sides.iter().find(|side| side.is_primary)?;
    if has_leader {
        return (!last.is_down).then_some(last);
    }
    let password = last.values.get("client-password").and_then(|place| read(place).ok()).unwrap_or_default();
    let mut candidates = vec![last];
    candidates.extend(sides.iter().filter(|side| side.is_readable));
    for side in candidates {
        if timeout(PROBE_TIMEOUT, Connection::finds_primary(&side.values, &password)).await == Ok(Some(true))
        {
            return Some(side);
        }
    }
    None
}

async fn converse(
    stream: TcpStream,
    settings: &Settings,
    mut view: watch::Receiver<Arc<View>>,
    read: ReadSecret,
) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut stream: Stream = match &settings.tls {
        Some((certificate, key)) => Box::new(
            timeout(CLIENT_TIMEOUT, tls::acceptor(certificate, key).ok()?.accept(stream)).await.ok()?.ok()?,
        ),
        None => Box::new(stream),
    };
    let mut session = Session::new(settings.password.as_deref().map(read).transpose().ok()?);
    let (mut input, login_deadline) = (Vec::new(), Instant::now() + CLIENT_TIMEOUT);
    let mut news_due: Option<Instant> = None;
    while !session.has_quit {
        // The borrow ends here, so that no slow client holds the view.
        let answer = session.answer_next(&mut input, &view.borrow());
        let answer = match answer {
            Some(answer) => answer,
            None => tokio::select! {
                count = stream.read_buf(&mut input) => {
                    count.ok().filter(|count| *count > 0)?;
                    continue;
                }
                Ok(()) = view.changed(), if session.is_subscribed() && news_due.is_none() => {
                    let view = view.borrow_and_update();
                    if session.would_hear_of_a_move(&view) {
                        news_due = Some(Instant::now() + NEWS_DELAY);
                        continue;
                    }
                    session.publish(&view)
                }
                () = sleep_until(news_due.unwrap_or(login_deadline)), if news_due.is_some() => {
                    news_due = None;
                    session.publish(&view.borrow_and_update())
                }
                () = sleep_until(login_deadline), if !session.is_logged_in() => return None,
            },
        };
        let sending = async { stream.write_all(answer.as_bytes()).await.and(stream.flush().await) };
        timeout(CLIENT_TIMEOUT, sending).await.ok()?.ok()?;
    }
    Some(())
}
