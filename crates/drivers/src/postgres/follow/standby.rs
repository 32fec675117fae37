//! Gives a server the settings of a standby, and waits until it streams.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rustix::process::Signal;
use serde::Deserialize;

use super::copy::pgbackrest_flags;
use super::primary::Primary;
use crate::host::files;
use crate::postgres::config::AutoConf;
use crate::postgres::conninfo::Conninfo;
use crate::postgres::control::LIMITS;
use crate::postgres::history::History;
use crate::postgres::launcher::{Launcher, TIMELINE, is_temporary, shell_words};
use crate::postgres::login::{self, CONNINFO};
use crate::postgres::replaced::Replaced;
use crate::postgres::session::literal;
use crate::postgres::slots::{self, AWAITED_SLOTS, OWN_SLOT, copy_name};
use crate::postgres::stop::clear_targets;
use crate::postgres::stored::Stored;
use crate::postgres::synchronous::{Awaited, STANDBY_NAMES, Waiting, resume_waits};
use crate::progress::Progress;
use crate::runtime::wait_until;

/// A running standby that makes no progress for this long is restarted.
const RECONNECT_PATIENCE: Duration = Duration::from_secs(5);
/// The archive gets this time for a segment that the primary has removed.
const ARCHIVE_PATIENCE: Duration = Duration::from_secs(30);
/// The server connects under this name if it has no other.
const DEFAULT_NAME: &str = "walreceiver";

pub(super) struct Standby<'a> {
    launcher: &'a Launcher<'a>,
    primary: &'a Primary,
    name: String,
    slot: String,
    /// The slot that it has used so far, if that is another. Nothing would ever release its log.
    former_slot: Option<String>,
    delay: Duration,
    needs_restart: bool,
    /// The primary's time before the server connects.
    since: String,
}

#[derive(Deserialize)]
struct Stream {
    has_caught_up: bool,
    is_new: bool,
    flushed: u64,
}

impl<'a> Standby<'a> {
    /// Points a running standby at the primary. A restart would begin a long replay anew, or end the stream of a delayed one.
    pub(super) fn reconnect(launcher: &Launcher<'_>, primary: &Primary) -> Result<bool> {
        if launcher.config()?.targets().next().is_some() {
            return Ok(false);
        }
        let standby = Standby::configure(launcher, primary)?;
        launcher.side.signal(Signal::HUP)?;
        Ok(!standby.needs_restart && standby.await_stream(|still| Ok(still >= RECONNECT_PATIENCE))?)
    }

    pub(super) fn configure(launcher: &'a Launcher<'a>, primary: &'a Primary) -> Result<Standby<'a>> {
        let (side, region) = (launcher.side, launcher.side.values.get("region"));
        clear_targets(launcher)?;
        // These can only have come with the primary's settings, or from this server's time as one.
        AutoConf::edit(side, |file| {
            file.remove(is_temporary);
            resume_waits(file);
        })?;
        let mut changes = settings_for_start(launcher, primary)?;
        let needs_restart = !changes.is_empty();
        let own = Conninfo::parse(&launcher.setting(CONNINFO)?).unwrap_or_default();
        let of_primary = Conninfo::parse(primary.settings.get(CONNINFO)).unwrap_or_default();
        let awaited = Awaited::parse(primary.settings.intended(STANDBY_NAMES));
        let (name, slot) = if side.is_member() {
            // No commit waits for this name, and Patroni would drop a slot.
            (format!("{}rejoin", slots::PREFIX), String::new())
        } else if side.names_copies() || awaited.regions().is_some() {
            (side.standby_name(region), copy_name(region))
        } else if side.names_standbys() {
            (side.standby_name(region), choose_slot(launcher, primary)?)
        } else {
            let own_name = own
                .get("application_name")
                .map_or_else(|| launcher.setting("cluster_name"), |name| Ok(name.to_owned()))?;
            let primary_name =
                of_primary.get("application_name").unwrap_or(primary.settings.get("cluster_name"));
            let is_served =
                Waiting::of(&primary.session)?.receivers.iter().any(|one| awaited.accepts(&one.name));
            (
                choose_name(&own_name, region, primary_name, &awaited, is_served).to_owned(),
                choose_slot(launcher, primary)?,
            )
        };
        let mut login =
            login::choose(side, &own, &primary.session, &primary.settings)?.with("application_name", &name);
        if syncs_slots(launcher, primary)? && login.get("dbname").is_none() {
            login = login.with("dbname", "postgres");
        }
        changes.push((CONNINFO, login.with_timeouts().to_string()));
        changes.extend((!slot.is_empty() || side.is_member()).then(|| (OWN_SLOT, slot.clone())));
        if let Some(flags) = pgbackrest_flags(side)
            && launcher.setting("restore_command")?.is_empty()
        {
            let flags = shell_words(flags.iter().map(String::as_str)).replace('%', "%%");
            changes.push((
                "restore_command",
                format!("pgbackrest {flags} --pg1-path=\"$PWD\" archive-get %f \"%p\""),
            ));
        }
        // A new copy has the settings of the primary, whose slot may belong to another standby by now.
        let (is_receiving, own_slot) = (side.is_receiving(), launcher.setting(OWN_SLOT)?);
        if slot.starts_with(slots::PREFIX)
            && let Some(name) =
                slots::former_names(side, &own_slot, &primary.session, &primary.settings)?.first()
        {
            Replaced::note(side, OWN_SLOT, name)?;
        }
        for (name, _) in changes.iter().filter(|(name, _)| ![CONNINFO, OWN_SLOT].contains(name)) {
            Replaced::note(side, name, &launcher.setting(name)?)?;
        }
        let former_slot = Some(own_slot).filter(|former| {
            is_receiving && !side.is_member() && ![slot.as_str(), ""].contains(&former.as_str())
        });
        AutoConf::edit(side, |file| changes.iter().for_each(|(name, value)| file.set(name, value)))?;
        let delay = Duration::from_millis(launcher.setting("recovery_min_apply_delay")?.parse()?);
        let standby = Standby {
            launcher,
            primary,
            name,
            slot,
            former_slot,
            delay,
            needs_restart,
            since: primary.session.get("now()")?,
        };
        standby.watch_primary()?;
        Ok(standby)
    }

    /// During a long replay, the primary's `status` may drop the slot as unused.
    fn watch_primary(&self) -> Result<()> {
        if self.slot.is_empty() {
            self.primary.require_alive()
        } else {
            let provide = || slots::provide(&self.primary.session, &self.slot);
            // The temporary slot may have taken the last free one.
            provide().or_else(|_| {
                self.primary.release_log();
                provide()
            })
        }
    }

    /// False if the log that the server needs is gone.
    pub(super) fn start(&self) -> Result<bool> {
        // Somebody else may have started it with its earlier settings.
        if self.launcher.side.server()?.is_some() {
            self.launcher.abort()?;
        }
        let timeline = self.primary.history.timeline;
        // The archive may not have this file yet.
        if let Some(text) = &self.primary.history_file {
            files::write(&self.launcher.side.file(&History::file(timeline)), text.as_bytes())?;
        }
        self.launcher.start(Some(timeline), || self.watch_primary())?;
        let patience = if self.launcher.config()?.get("restore_command").is_some() {
            ARCHIVE_PATIENCE
        } else {
            RECONNECT_PATIENCE
        };
        self.await_stream(|still| {
            if still < patience {
                return Ok(false);
            }
            let Stored { log, end, .. } = Stored::read(self.launcher.side)?;
            ensure!(
                log.history.fork(&self.primary.history).is_none_or(|fork| end <= Some(fork)),
                "the server has replayed log of an earlier primary from the archive; the next attempt rebuilds it"
            );
            Ok(!self.primary.has_log(end.unwrap_or(u64::MAX))?)
        })
    }

    /// `gives_up` gets the time without progress.
    fn await_stream(&self, gives_up: impl Fn(Duration) -> Result<bool>) -> Result<bool> {
        const CATCHING_UP: &str = "catching up with the primary";
        let (side, began, mut progress, mut streams) =
            (self.launcher.side, Instant::now(), Progress::begin(CATCHING_UP, None), false);
        let sql = format!(
            "SELECT state = 'streaming' AS has_caught_up, backend_start > {} AS is_new, flush_lsn - '0/0' AS flushed
             FROM pg_stat_replication WHERE application_name = {} AND flush_lsn IS NOT NULL",
            literal(&self.since),
            literal(&self.name)
        );
        wait_until(|| {
            self.watch_primary()?;
            if side.server()?.is_none() {
                return Err(self.launcher.failure("the server has stopped"));
            }
            ensure!(
                !side.is_member() || AutoConf::read(side)?.has(|name, _| name == CONNINFO),
                "Patroni has replaced the settings of {side}"
            );
            let is_receiving = side.is_receiving();
            let mut own = self.primary.session.rows::<Stream>(&sql)?;
            own.retain(|stream| stream.is_new || is_receiving);
            // A delayed standby takes its new name only when it needs more log.
            streams = own.iter().any(|stream| stream.has_caught_up) || is_receiving && !self.delay.is_zero();
            let text = if began.elapsed() < self.delay {
                "replaying its own log after recovery_min_apply_delay"
            } else {
                CATCHING_UP
            };
            let done = [
                side.replay_progress(),
                own.first().map_or(0, |stream| stream.flushed),
                began.elapsed().min(self.delay).as_secs(),
            ];
            let text = match slots::reader_address(&self.primary.session, &self.slot, &self.since)? {
                Some(other) if !is_receiving => {
                    format!("waiting for the slot {}, which the server at {other} uses; stop that", self.slot)
                }
                _ => self.launcher.explain(&progress, text),
            };
            progress.report(done.into_iter().fold(0, u64::saturating_add), &text);
            Ok(streams || gives_up(progress.still_for())?)
        })?;
        if streams {
            self.resume_awaited_slot()?;
            self.former_slot.iter().try_for_each(|name| slots::drop_unused(&self.primary.session, name))?;
        }
        Ok(streams)
    }

    /// A promotion has let the subscribers go on without this copy.
    fn resume_awaited_slot(&self) -> Result<()> {
        let is_suspended = self.primary.settings.get(AWAITED_SLOTS).is_empty();
        if is_suspended && awaited_slot(self.primary) == Some(&self.slot) {
            self.primary.session.replace_setting(AWAITED_SLOTS, &self.slot, "")?;
            println!("subscribers wait for the slot {} again", self.slot);
        }
        Ok(())
    }
}

fn awaited_slot(primary: &Primary) -> Option<&str> {
    Some(primary.settings.intended(AWAITED_SLOTS).trim_matches([' ', '"']))
        .filter(|name| !name.is_empty() && !name.contains(','))
}

/// The changes that take effect only at a start.
fn settings_for_start(launcher: &Launcher<'_>, primary: &Primary) -> Result<Vec<(&'static str, String)>> {
    let (side, mut changes) = (launcher.side, Vec::new());
    // A copy onto an empty disk has the primary's settings.
    if launcher.setting("port")? != side.values.get("port") {
        changes.push(("port", side.values.get("port").to_owned()));
    }
    let (addresses, host) = (launcher.setting("listen_addresses")?, primary.session.address.host.as_str());
    let listed = Vec::from_iter(addresses.split(',').map(str::trim));
    if listed.contains(&host) && !listed.contains(&side.values.get("host")) {
        changes.push((
            "listen_addresses",
            Vec::from_iter(listed.iter().map(|one| if *one == host { side.values.get("host") } else { one }))
                .join(","),
        ));
    }
    for name in LIMITS {
        let needed = primary.settings.number(name)?;
        if launcher.setting(name)?.parse::<u64>()? < needed {
            println!("raised {name} to the primary's {needed}");
            changes.push((name, needed.to_string()));
        }
    }
    if launcher.setting(TIMELINE)? != "latest" {
        changes.push((TIMELINE, "latest".to_owned()));
    }
    Ok(changes)
}

fn syncs_slots(launcher: &Launcher<'_>, primary: &Primary) -> Result<bool> {
    Ok(primary.major >= 17 && launcher.setting("sync_replication_slots")? == "on")
}

/// The server's own name, unless commits wait for a standby and would not accept it. Then a free one, and the primary's own last.
fn choose_name<'a>(
    own: &'a str,
    region: &'a str,
    of_primary: &str,
    awaited: &Awaited<'a>,
    is_served: bool,
) -> &'a str {
    let own = match own {
        "" if awaited.names.contains(&DEFAULT_NAME) => DEFAULT_NAME,
        "" => region,
        own => own,
    };
    let listed = awaited.names.iter().copied().min_by_key(|name| (*name != region, *name == of_primary));
    listed.filter(|_| !is_served && !awaited.accepts(own)).unwrap_or(own)
}

/// The slot for which subscribers wait, else the server's own, else one of Baton's if the pair uses slots.
fn choose_slot(launcher: &Launcher<'_>, primary: &Primary) -> Result<String> {
    let (all, own) = (slots::list(&primary.session)?, launcher.setting(OWN_SLOT)?);
    let is_free = |name: &&str| !all.iter().any(|slot| slot.name == *name && slot.reader.is_some());
    let needs_slot = !primary.settings.get(OWN_SLOT).is_empty() || syncs_slots(launcher, primary)?;
    Ok(match awaited_slot(primary).filter(is_free) {
        Some(name) => name.to_owned(),
        None if own.starts_with(slots::PREFIX) || own.is_empty() && needs_slot => {
            copy_name(launcher.side.values.get("region"))
        }
        None => own,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_keeps_its_name_unless_commits_would_wait_forever() {
        for (own, setting, is_served, expected) in [
            ("", "", false, "west"),
            ("db2", "*", false, "db2"),
            ("DB2", "db1, db2", false, "DB2"),
            ("", "\"walreceiver\"", true, "walreceiver"),
            ("15/main", "FIRST 1 (db1, db2)", false, "db2"),
            ("15/main", "db3, west", false, "west"),
            ("15/main", "db1", false, "db1"),
            ("15/main", "north", true, "15/main"),
        ] {
            assert_eq!(
                choose_name(own, "west", "db1", &Awaited::parse(setting), is_served),
                expected,
                "{own} {setting}"
            );
        }
    }
}
