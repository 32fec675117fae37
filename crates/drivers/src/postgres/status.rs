//! The verb `status`.

use anyhow::Result;
use baton_plan::managed::SEEN_LOG;
use serde::Deserialize;

use super::conninfo::Conninfo;
use super::history::History;
use super::launcher::Launcher;
use super::layout::LOG;
use super::leftovers;
use super::server::Phase;
use super::session::{NoLogin, Session};
use super::side::{STANDBY_SIGNAL, Side};
use super::slots::{self, copy_name};
use super::stored::{Stored, find_log};
use super::synchronous::Waiting;
use super::wal::Log;
use crate::call::Address;
use crate::call::Outputs;
use crate::exit::refuse;
use crate::monitor::Activity;

/// What a running server says about itself.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct Answer {
    pub(super) is_standby: bool,
    /// SQL has no type without a sign.
    system: i64,
    pub(super) segment_bytes: u64,
    page_bytes: u64,
    /// What a standby has replayed, or a primary has flushed.
    pub(super) applied: u64,
    received: Option<u64>,
    unapplied_s: Option<u64>,
    /// A standby may be on a later one.
    pub(super) timeline: u32,
    pub(super) source: Option<Source>,
    pub(super) conninfo: String,
    has_target: bool,
    /// It waits for its `recovery_min_apply_delay`, and until then keeps the connection that it has, or none.
    is_delaying: bool,
    awaited: String,
    has_awaited: bool,
    committed: Option<u64>,
    has_slots: bool,
    /// A primary acknowledges some commits before they are on its disk.
    flushes_late: Option<bool>,
}

/// The server from which a standby streams.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct Source {
    host: String,
    port: u16,
    slot: Option<String>,
    pub(super) timeline: u32,
}

impl Source {
    pub(super) fn is(&self, address: &Address) -> bool {
        (&self.host, self.port) == (&address.host, address.port)
    }
}

impl Answer {
    pub(super) fn of(session: &Session) -> Result<Answer> {
        session.row(include_str!("sql/status.sql"))
    }

    pub(super) fn system(&self) -> u64 {
        self.system.cast_unsigned()
    }

    /// The host that a standby follows. A copy of a pair may reach its primary by any way.
    pub(super) fn followed(&self, side: &Side) -> Option<String> {
        let (region, login) = (side.values.get("region"), Conninfo::parse(&self.conninfo).ok());
        let name = login.as_ref().and_then(|login| login.get("application_name"));
        if side.names_standbys() && name != Some(&side.standby_name(region)) {
            return None;
        } else if let Some(source) = self.source.as_ref().filter(|_| !side.names_copies()) {
            return Some(source.host.clone());
        }
        let primary = side.values.primary().ok()?;
        let streams = self
            .source
            .as_ref()
            .is_some_and(|source| source.is(&primary) && source.slot == Some(copy_name(region)));
        (streams || self.is_delaying && login?.names(&primary)).then_some(primary.host)
    }

    /// Its history, and the position that it would have as the primary.
    pub(super) fn standing(&self, side: &Side) -> Result<(History, u64)> {
        let received = self.applied.max(self.received.unwrap_or(0));
        match &self.source {
            _ if !self.is_standby => Ok((History::read(side, self.timeline)?, self.applied)),
            Some(source) if !self.has_target => {
                Ok((History::read(side, source.timeline.max(self.timeline))?, received))
            }
            _ => {
                let log = find_log(side, self.timeline, self.segment_bytes, self.page_bytes)?;
                // After a start, the server knows only how much it has replayed. One with a target replays nothing beyond that.
                let position = if self.has_target {
                    self.applied
                } else {
                    log.end_after(received)?.unwrap_or(0).max(received)
                };
                Ok((log.history, position))
            }
        }
    }
}

fn role(word: &str) -> Outputs {
    vec![("role", word.to_owned())]
}

pub(super) fn status(side: &Side) -> Result<Outputs> {
    if side.is_incomplete() {
        return Ok(role("stopped"));
    }
    // No other verb is sure to run after one that was cancelled.
    if !side.values.is_watching()
        && let Err(error) = leftovers::remove_settings(side)
    {
        eprintln!("warning: {error:#}");
    }
    match side.phase()? {
        None => {
            side.require_visible_server()?;
            let address = side.values.address()?;
            if Session::finds_server(side, &address) && side.server()?.is_none() {
                refuse!("a server answers at {address}, but none runs in {side}; correct the value data");
            }
            Ok(of_stopped(side))
        }
        Some(Phase::Stopping) if side.has_stopped()? => Ok(of_stopped(side)),
        Some(Phase::Running) if !side.file("promote").exists() => match Session::local(side)? {
            Ok(session) => of_running(side, &session),
            // The canary shows this for a primary.
            Err(error) if error.kind == NoLogin::Busy && side.file(STANDBY_SIGNAL).exists() => {
                let warning =
                    format!("the replica in {} takes no clients: {error}", side.values.get("region"));
                Ok([of_unreachable(side)?, vec![("warning", warning)]].concat())
            }
            Err(error) if matches!(error.kind, NoLogin::Closed | NoLogin::Busy) => of_unreachable(side),
            Err(error) => Err(error.into()),
        },
        Some(_) => Ok(role("starting")),
    }
}

/// It needs no login. Only a primary has a WAL writer.
pub(super) fn activity(side: &Side) -> Result<Option<Activity>> {
    Ok(match side.phase()? {
        Some(_) if side.file(STANDBY_SIGNAL).exists() => Some(Activity::Replicates),
        Some(_) => side.process(&["walwriter"]).map(|_| Activity::Writes),
        None => None,
    })
}

fn of_files(side: &Side, word: &str) -> Result<Outputs> {
    let (Stored { control, log, end }, mut outputs) = (Stored::read(side)?, role(word));
    if let Some(end) = end {
        outputs.extend([("position", end.to_string()), ("lineage", log.history.lineage(control.system))]);
    }
    Ok(outputs)
}

/// Files that cannot be read give no position, so Baton counts on none of their data.
fn of_stopped(side: &Side) -> Outputs {
    if !side.has_database() {
        return role("stopped");
    }
    of_files(side, "stopped")
        .unwrap_or_else(|error| [role("stopped"), vec![("warning", format!("{error:#}"))]].concat())
}

fn of_unreachable(side: &Side) -> Result<Outputs> {
    if !side.file(STANDBY_SIGNAL).exists() {
        // After the crash of one process, the server recovers without saying so in its file.
        return if side.process(&["startup"]).is_some() {
            Ok(role("starting"))
        } else {
            of_files(side, "primary")
        };
    }
    if Launcher::without_systemd(side)?.config()?.targets().next().is_some() {
        refuse!(
            "only the server of {side} knows how far its restore has come, and it takes no login; let the user {} use its Unix socket",
            side.values.get("user")
        );
    }
    Ok([of_files(side, "standby")?, vec![("follows", side.is_receiving().to_string())]].concat())
}

/// A log that is gone or cannot be read proves nothing.
pub(super) fn compare_log(log: &Log, position: u64, seen: &str) -> Outputs {
    let checksum = |position: u64| log.checksum(position).ok().flatten().map(|sum| sum.to_string());
    let differs = seen
        .split_once(':')
        .and_then(|(at, sum)| Some(checksum(at.parse().ok().filter(|at| *at <= position)?)? != sum));
    let rewritten = (differs == Some(true)).then(|| ("rewritten", true.to_string()));
    checksum(position).map(|sum| ("checksum", sum)).into_iter().chain(rewritten).collect()
}

fn of_running(side: &Side, session: &Session) -> Result<Outputs> {
    let answer = Answer::of(session)?;
    // A promotion removes the file before it ends the recovery, and a restore to a point in time may have none.
    if answer.is_standby && !side.file(STANDBY_SIGNAL).exists() {
        return Ok(role("starting"));
    }
    let (history, position) = answer.standing(side)?;
    let mut outputs = role(if answer.is_standby { "standby" } else { "primary" });
    outputs.extend([("position", position.to_string()), ("lineage", history.lineage(answer.system()))]);
    if !answer.is_standby {
        let Answer { segment_bytes, page_bytes, .. } = answer;
        let log = Log { directory: side.file(LOG), history, segment_bytes, page_bytes };
        outputs.extend(compare_log(&log, position, side.values.variable(SEEN_LOG)));
    }
    outputs.extend(answer.committed.map(|number| ("committed", number.to_string())));
    outputs.extend((answer.flushes_late == Some(true)).then(|| ("rescuable", "most".to_owned())));
    if answer.is_standby {
        outputs.extend(answer.followed(side).map(|host| ("follows", host)));
        outputs.extend(answer.unapplied_s.map(|seconds| ("unapplied", seconds.to_string())));
    } else if !answer.awaited.is_empty() {
        outputs.extend(Waiting::of(session)?.outputs(side, &answer.awaited));
    } else if answer.has_awaited || side.values.has("synchronous") {
        outputs.push(("commits", "alone".into()));
    }
    // No other verb runs while a side is away, or during a pause.
    if answer.has_slots
        && !side.values.is_watching()
        && let Err(error) = slots::limit(side, session)
    {
        outputs.push(("warning", format!("a slot of Baton's may fill the disk: {error:#}")));
    }
    Ok(outputs)
}
