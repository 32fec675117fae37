//! Answers HAProxy's `agent-check`. HAProxy follows the first answer, and keeps its state without one.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::Routes;
use super::answers::Questions;

const READY: &str = "ready\n";
const MAINT: &str = "maint\n";
const MAX_CONNECTIONS: usize = 256;
const MAX_QUESTION_BYTES: u64 = 256;
const QUESTION_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn serve(
    address: SocketAddr,
    routes: watch::Receiver<Routes>,
    questions: Questions,
) -> io::Result<()> {
    let (listener, room) = (TcpListener::bind(address).await?, Arc::new(Semaphore::new(MAX_CONNECTIONS)));
    tokio::spawn(async move {
        while let Ok(place) = Arc::clone(&room).acquire_owned().await {
            let (Ok((mut stream, _)), routes) = (listener.accept().await, routes.clone()) else {
                sleep(QUESTION_TIMEOUT).await;
                continue;
            };
            let questions = questions.clone();
            tokio::spawn(timeout(QUESTION_TIMEOUT, async move {
                let (mut question, _place) = (String::new(), place);
                BufReader::new((&mut stream).take(MAX_QUESTION_BYTES)).read_line(&mut question).await?;
                let line = answer(&routes.borrow(), &question);
                let side = question.trim();
                if routes.borrow().sides.contains_key(side) {
                    questions.note(side, line == READY, Instant::now());
                }
                stream.write_all(line.as_bytes()).await
            }));
        }
    });
    Ok(())
}

/// The question is `SERVICE/REGION`, or `SERVICE/REGION copy MAX_LAG`. A line that begins with `#` changes nothing.
fn answer(routes: &Routes, question: &str) -> &'static str {
    let words = Vec::from_iter(question.split_whitespace());
    let Some((service, _)) = words.first().and_then(|side| side.split_once('/')) else {
        return "# ask for SERVICE/REGION\n";
    };
    // A deleted service goes on being served. A side that has left a service does not.
    if !routes.sides.keys().any(|side| side.split_once('/').is_some_and(|(own, _)| own == service)) {
        return "# Baton has no such service\n";
    }
    let route = routes.sides.get(words[0]);
    let is_used = match words[1..] {
        [] => route.map_or(Some(false), |route| route.is_used),
        ["copy", limit] if let Ok(limit_ms) = baton_plan::duration::parse(limit) => {
            routes.is_current.then(|| {
                route.and_then(|route| route.lag_s).is_some_and(|lag_s| u64::from(lag_s) * 1000 < limit_ms)
            })
        }
        _ => return "# ask for a copy like this: shop/west copy 10s\n",
    };
    match is_used {
        Some(true) => READY,
        Some(false) => MAINT,
        None => "# Baton cannot tell now\n",
    }
}
