//! The monitor of a replica: a process that tells the keeper the role of the server, because the keeper has no login.
//!
//! It needs neither the agent nor a leader, so the keeper can fence a replica that somebody promotes while both are away.

use std::io::Write;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use baton_plan::managed::IS_RELEASED;
use rustix::process::Signal;
use tokio::io::AsyncReadExt;
use tokio::net::UnixStream;
use tokio::time::timeout;

use crate::call::{Outputs, Values};
use crate::failure::{Cause, has_cause};
use crate::host::process::Process;
use crate::host::program;
use crate::runtime::{block_on, sleep};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_millis(200);
/// The keeper and `status` ask only about a replica. A monitor ends after this time without a question.
const IDLE_TIMEOUT: Duration = Duration::from_mins(1);
/// The answer of a monitor whose server is stopped, or refuses it.
const UNKNOWN: u8 = b'?';

/// What a server does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[repr(u8)]
pub enum Activity {
    /// It is a replica.
    Replicates = b'r',
    /// It is a primary.
    Writes = b'w',
}

struct Answer {
    user: u32,
    process: Process,
    activity: Option<Activity>,
}

/// What the monitor of a side has last seen. Anybody can take its name, so it must run as root or as the `owner` of the server.
pub fn ask(service: &str, region: &str, owner: u32) -> Option<Activity> {
    read_answer(&name(service, region)).filter(|answer| [0, owner].contains(&answer.user))?.activity
}

/// Makes sure that a replica has a monitor, after `status` has given these outputs.
/// It replaces one with another program or other values, and one that cannot see what `status` has seen.
pub(crate) fn provide(driver: &str, values: &Values, status: &Outputs) {
    let is_replica = status.iter().any(|(name, value)| *name == "role" && value == "standby");
    if !is_replica || values.is_watching() || values.has(IS_RELEASED) || values.service().is_empty() {
        return;
    }
    if let Some(Answer { process, activity, .. }) = read_answer(&name(values.service(), values.get("region")))
    {
        if activity.is_some() && program::is_current(process, values) {
            return;
        }
        process.signal(Signal::KILL);
    }
    if let Err(error) = program::detach(driver, "monitor", values) {
        eprintln!("warning: the keeper cannot notice a promotion of this replica: {error:#}");
    }
}

/// The verb `monitor`. It keeps its connection to the server until that fails.
pub(crate) fn serve<S>(
    values: &Values,
    connect: impl Fn() -> Result<S>,
    check: impl Fn(&mut S) -> Result<Option<Activity>>,
) -> Result<()> {
    // `top` would show it as `exe`.
    rustix::thread::set_name(c"baton")?;
    let mut session = None;
    let mut observe = || {
        let mut own = session.take().map_or_else(&connect, Ok)?;
        check(&mut own).inspect(|_| session = Some(own))
    };
    let first = observe()?.context("the server shows no role")?;
    let address = SocketAddr::from_abstract_name(name(values.service(), values.get("region")))?;
    let listener = UnixListener::bind_addr(&address).context("the side has a monitor already")?;
    let shared = Arc::new(Mutex::new((Some(first), Instant::now())));
    let answered = Arc::clone(&shared);
    thread::spawn(move || {
        for mut asker in listener.incoming().flatten() {
            let (activity, asked) = &mut *answered.lock().unwrap_or_else(PoisonError::into_inner);
            *asked = Instant::now();
            _ = asker.write_all(&[activity.map_or(UNKNOWN, |activity| activity as u8)]);
        }
    });
    loop {
        sleep(CHECK_INTERVAL)?;
        let seen = observe();
        let (activity, asked) = &mut *shared.lock().unwrap_or_else(PoisonError::into_inner);
        // A server that hangs takes no writes either.
        *activity = seen.unwrap_or_else(|error| activity.filter(|_| has_cause(&error, &[Cause::Silent])));
        if asked.elapsed() >= IDLE_TIMEOUT {
            return Ok(());
        }
    }
}

/// That of an abstract Unix socket, which ends with its process. It has at most 107 bytes.
fn name(service: &str, region: &str) -> String {
    format!("baton-monitor/{:08x}/{service:.80}", crc32c::crc32c(format!("{service}/{region}").as_bytes()))
}

/// `None` if the side has no monitor.
fn read_answer(name: &str) -> Option<Answer> {
    let read = async {
        let mut socket = UnixStream::connect(format!("\0{name}")).await.ok()?;
        let peer = socket.peer_cred().ok()?;
        let byte = timeout(ANSWER_TIMEOUT, socket.read_u8()).await.ok().and_then(Result::ok);
        let activity =
            [Activity::Replicates, Activity::Writes].into_iter().find(|one| Some(*one as u8) == byte);
        Some(Answer { user: peer.uid(), process: Process(peer.pid()?), activity })
    };
    block_on(read).ok()?
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU8, Ordering};

    use super::*;
    use crate::runtime::wait_until;

    #[test]
    fn a_monitor_tells_what_its_server_does_and_logs_in_again_after_a_failure() {
        static SERVER: AtomicU8 = AtomicU8::new(b'r');
        static LOGINS: AtomicU8 = AtomicU8::new(0);
        let (service, user) = (crate::lineage::new_id(), rustix::process::geteuid().as_raw());
        let start = |service: &str| {
            let mut values = Values::of_west(&[]);
            values.set_variable("BATON_SERVICE", service);
            let check = |_: &mut u8| match SERVER.load(Ordering::SeqCst) {
                b'r' => Ok(Some(Activity::Replicates)),
                b'w' => Ok(Some(Activity::Writes)),
                _ => anyhow::bail!("it is stopped"),
            };
            thread::spawn(move || serve(&values, || Ok(LOGINS.fetch_add(1, Ordering::SeqCst)), check))
        };
        let await_answer = |activity| wait_until(|| Ok(ask(&service, "west", user) == activity)).unwrap();

        start(&service);
        await_answer(Some(Activity::Replicates));
        assert_eq!(ask(&service, "east", user), None);
        assert!(start(&service).join().unwrap().unwrap_err().to_string().contains("has a monitor already"));
        SERVER.store(0, Ordering::SeqCst);
        await_answer(None);
        wait_until(|| Ok(LOGINS.load(Ordering::SeqCst) > 2)).unwrap();
        SERVER.store(b'w', Ordering::SeqCst);
        await_answer(Some(Activity::Writes));
    }
}
