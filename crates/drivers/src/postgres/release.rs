//! The verb `release`. It gives a server the slot, the login and the settings that its present role has had, and names all that remains.

use std::time::Duration;

use anyhow::{Context, Result};
use baton_plan::managed::REMAINS;
use rustix::process::Signal;

use super::config::AutoConf;
use super::conninfo::{Conninfo, PASSFILE, keep_password};
use super::follow::place_beside;
use super::launcher::Launcher;
use super::login::{self, CONNINFO};
use super::replaced::{self, Replaced};
use super::session::{Session, literal};
use super::side::{STANDBY_SIGNAL, Side};
use super::slots::{self, AWAITED_SLOTS, OWN_SLOT, PREFIX};
use super::synchronous::{self, Awaited, STANDBY_NAMES, Waiting};
use crate::call::Outputs;
use crate::fields::Fields;
use crate::host::{boot_guard, files};
use crate::runtime::holds_within;

/// The time in which a standby connects again. It may wait for its `wal_retrieve_retry_interval` first.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(8);
/// Baton sets this only where it is empty, and no standby that streams needs it.
const RESTORE_COMMAND: &str = "restore_command";

struct Release<'a> {
    side: &'a Side,
    replaced: Replaced,
    remains: Vec<String>,
}

pub(super) fn release(side: &Side) -> Result<Outputs> {
    let mut release = Release { side, replaced: Replaced::read(side)?, remains: Vec::new() };
    if side.server()?.is_some() {
        release.running(&Session::local(side)??)?;
    } else if side.has_database() {
        release.stopped()?;
    }
    release.finish()?;
    if side.values.is_primary().unwrap_or(true) {
        let (user, database) = (side.values.get("user"), side.values.get("database"));
        release.remains.push(format!("the canary's table baton_canary remains in the database {database}. So do the file baton.room on each side, and any lines that you have added for {user} to pg_hba.conf"));
    }
    boot_guard::remove(side.values.service())?;
    Ok(vec![(REMAINS, release.remains.join("\n"))])
}

impl Release<'_> {
    fn set(&self, name: &str, value: &str) -> Result<()> {
        AutoConf::edit(self.side, |file| file.set(name, value))?;
        self.side.signal(Signal::HUP)
    }

    fn running(&mut self, session: &Session) -> Result<()> {
        let (settings, is_standby) = (session.settings()?, session.get::<bool>("pg_is_in_recovery()")?);
        if !is_standby {
            self.restore_waits(session, &settings)?;
            self.restore_unused_slot(settings.get(OWN_SLOT))?;
        } else if let Ok(primary) =
            self.side.values.primary().and_then(|address| Ok(Session::open(self.side, &address)?))
            && self.side.is_receiving()
        {
            self.restore_stream(&settings, &primary)?;
        } else {
            self.end_slot(settings.get(OWN_SLOT))?;
        }
        self.drop_slots(session)
    }

    /// An old primary must not come back as one.
    fn stopped(&mut self) -> Result<()> {
        let side = self.side;
        if side.values.is_primary().is_ok_and(|is_primary| !is_primary) {
            files::touch(&side.file(STANDBY_SIGNAL))?;
            self.remains
                .push("the server is stopped, and starts as a replica; it may need a base backup".into());
        }
        for region in side.values.list("sides") {
            let slot = side.file("pg_replslot").join(slots::copy_name(region));
            // The server removes a slot with this ending at its start.
            if slot.exists() {
                files::rename(&slot, &slot.with_added_extension("tmp")).context("cannot drop a slot")?;
            }
        }
        self.end_slot(Launcher::without_systemd(side)?.config()?.get(OWN_SLOT).unwrap_or_default())
    }

    /// Nothing would read a new slot for a server that does not stream, so it gets none.
    fn end_slot(&mut self, present: &str) -> Result<()> {
        if present.starts_with(PREFIX) {
            self.set(OWN_SLOT, "")?;
            let former = self.replaced.get(OWN_SLOT);
            self.remains.extend((!former.is_empty()).then(|| {
                format!("the server does not stream, so it has no slot; once it does, create {former} on its primary, and set {OWN_SLOT}")
            }));
        } else if !present.is_empty() && self.side.file(STANDBY_SIGNAL).exists() {
            self.remains.push(format!(
                "the server does not stream; it needs the slot {present} on its primary, which may lack that"
            ));
        }
        Ok(())
    }

    /// A primary keeps the setting for its time as a standby.
    fn restore_unused_slot(&self, present: &str) -> Result<()> {
        if present.starts_with(PREFIX) { self.set(OWN_SLOT, self.replaced.get(OWN_SLOT)) } else { Ok(()) }
    }

    /// Gives a standby that streams its login and its slot. It keeps its name, for which commits may wait.
    fn restore_stream(&mut self, settings: &Fields, primary: &Session) -> Result<()> {
        let (side, of_primary, own) =
            (self.side, primary.settings()?, Conninfo::parse(settings.get(CONNINFO))?);
        if login::is_superusers(side, &own) {
            match login::find_working(side, &own, primary, &of_primary)?
                .filter(|login| !login::is_superusers(side, login))
            {
                Some(login) => {
                    let login =
                        login.with("application_name", own.get("application_name").unwrap_or_default());
                    self.set(
                        CONNINFO,
                        &login.with("dbname", own.get("dbname").unwrap_or_default()).to_string(),
                    )?;
                }
                None => self.remains.push(format!("the replica replicates as the superuser {}", own.user())),
            }
        }
        // Logical slots fail over through this one.
        let present = settings.get(OWN_SLOT);
        if !present.starts_with(PREFIX) || of_primary.intended(AWAITED_SLOTS).contains(present) {
            return Ok(());
        }
        let former = slots::former_names(side, present, primary, &of_primary)?;
        let existing = slots::list(primary)?;
        let is_free = |name: &&String| {
            existing.iter().all(|slot| slot.name != **name || slot.reader.is_none() && !slot.is_logical)
        };
        let own_name = present[PREFIX.len()..].to_owned();
        let needs_slot = !former.is_empty() || settings.get("sync_replication_slots") == "on";
        let Some(name) = former.iter().chain(needs_slot.then_some(&own_name)).find(is_free) else {
            return self.set(OWN_SLOT, "");
        };
        // A new slot would not hold the log that a standby behind its primary still needs.
        slots::drop_unused(primary, name)?;
        primary.run(&format!(
            "SELECT pg_copy_physical_replication_slot({}, {})",
            literal(present),
            literal(name)
        ))?;
        self.set(OWN_SLOT, name)?;
        let is_read =
            || Ok(slots::list(primary)?.iter().any(|slot| slot.name == *name && slot.reader.is_some()));
        if !holds_within(RECONNECT_TIMEOUT, is_read)? {
            self.remains.push(format!(
                "the replica does not read its slot {name} yet, so that holds WAL on the primary"
            ));
        }
        Ok(())
    }

    /// Lets commits and subscribers wait as a person has wanted, unless they would then wait forever.
    fn restore_waits(&mut self, session: &Session, settings: &Fields) -> Result<()> {
        let present = settings.get(STANDBY_NAMES);
        let wanted = match self.replaced.get(STANDBY_NAMES) {
            _ if settings.intended(STANDBY_NAMES).is_empty() => "",
            former
                if Awaited::parse(settings.intended(STANDBY_NAMES)).regions().is_some()
                    && !former.is_empty() =>
            {
                former
            }
            _ => synchronous::intended(settings),
        };
        let receivers = Waiting::of(session)?.receivers;
        // The primary lists a replica on a dead host until `wal_sender_timeout`.
        let living = receivers.iter().filter(|one| one.answers || !present.is_empty());
        let last = restorable(present, wanted, living.map(|one| one.name.as_str()));
        if last != present {
            self.set(STANDBY_NAMES, last)?;
        }
        if last != wanted {
            self.remains.push(format!(
                "{STANDBY_NAMES} stays {last:?}, because no replica that streams fits {wanted:?}"
            ));
        }
        if !last.is_empty() {
            self.remains.push(format!(
                "commits wait for a replica, and nothing clears {STANDBY_NAMES} any more if that is lost"
            ));
        }
        let slot = settings.intended(AWAITED_SLOTS);
        if settings.get(AWAITED_SLOTS) != slot {
            if slots::list(session)?
                .iter()
                .any(|one| one.name == slot.trim_matches([' ', '"']) && one.reader.is_some())
            {
                self.set(AWAITED_SLOTS, slot)?;
            } else {
                self.remains.push(format!("{AWAITED_SLOTS} stays empty, because no replica reads {slot}"));
            }
        }
        Ok(())
    }

    /// A slot stays if a standby goes on reading from it, or if logical slots fail over through it.
    fn drop_slots(&mut self, session: &Session) -> Result<()> {
        let (awaited, mut own) = (session.settings()?.intended(AWAITED_SLOTS).to_owned(), Vec::new());
        let is_needed = |name: &String| awaited.contains(name);
        holds_within(Duration::from_secs(3), || {
            let all = slots::list(session)?.into_iter().filter(|slot| !slot.is_logical);
            own = all.map(|slot| slot.name).filter(|name| name.starts_with(PREFIX)).collect();
            own.iter()
                .filter(|name| !is_needed(name))
                .try_for_each(|name| slots::drop_unused(session, name))?;
            Ok(own.iter().all(is_needed))
        })?;
        self.remains.extend(
            own.iter().map(|name| format!("the slot {name} is in use, and nothing limits its log any more")),
        );
        Ok(())
    }

    /// Removes the records and the files of Baton that no setting needs.
    fn finish(&mut self) -> Result<()> {
        let side = self.side;
        if !side.has_database() {
            return Ok(());
        }
        let (launcher, is_standby) = (Launcher::without_systemd(side)?, side.file(STANDBY_SIGNAL).exists());
        let has_archive = self.replaced.0.contains_key(RESTORE_COMMAND);
        AutoConf::edit(side, |file| {
            // Nothing waits on a standby.
            if is_standby {
                synchronous::resume_waits(file);
                let is_batons = |value: &str| Awaited::parse(value).regions().is_some();
                let former = self.replaced.get(STANDBY_NAMES);
                if file.remove(|name, value| name == STANDBY_NAMES && is_batons(value)).is_some()
                    && !former.is_empty()
                {
                    file.set(STANDBY_NAMES, former);
                }
            }
            file.remove(|name, value| {
                name.starts_with("baton.")
                    || has_archive && name == RESTORE_COMMAND && value.starts_with("pgbackrest '--stanza=")
            });
        })?;
        side.signal(Signal::HUP)?;
        let config = launcher.config()?;
        for (name, former) in self
            .replaced
            .0
            .iter()
            .filter(|(name, _)| ![CONNINFO, OWN_SLOT, STANDBY_NAMES].contains(&name.as_str()))
        {
            let present = config.get(name).unwrap_or_default();
            self.remains
                .extend((present != former).then(|| format!("{name} stays {present:?}, and was {former:?}")));
        }
        let (passfile, saved) = (side.file(PASSFILE), place_beside(side, "baton-log"));
        let login = Conninfo::parse(config.get(CONNINFO).unwrap_or_default()).unwrap_or_default();
        if is_standby && login.get("passfile").is_some_and(|own| files::is_same(own.as_ref(), &passfile)) {
            self.remains.push(format!(
                "{CONNINFO} takes the password of {} from {}",
                login.user(),
                passfile.display()
            ));
            keep_password(side, &login.user())?;
        } else {
            files::unlink(&passfile)?;
        }
        self.remains.extend(
            saved.exists().then(|| format!("{} has what Baton has saved before rebuilds", saved.display())),
        );
        self.remains.extend(
            side.is_incomplete().then(|| format!("{side} has no data, because its rebuild has not finished")),
        );
        files::unlink(&side.file(replaced::FILE))
    }
}

/// The wanted value of `synchronous_standby_names` if enough receivers fit that, and otherwise the present one.
fn restorable<'a>(present: &'a str, wanted: &'a str, receivers: impl Iterator<Item = &'a str>) -> &'a str {
    let awaited = Awaited::parse(wanted);
    if receivers.filter(|name| awaited.accepts(name)).count() >= awaited.count { wanted } else { present }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn commits_wait_again_only_for_a_standby_that_streams() {
        for (present, wanted, receivers, expected) in [
            ("\"west\"", "*", &["west"][..], "*"),
            ("", "db2", &["DB2"], "db2"),
            ("", "db2", &[], ""),
            ("ANY 1 (baton_west)", "FIRST 1 (db2, db3)", &["baton_west"], "ANY 1 (baton_west)"),
        ] {
            assert_eq!(restorable(present, wanted, receivers.iter().copied()), expected);
        }
    }

    #[test]
    fn a_standby_keeps_none_of_the_names_that_baton_has_waited_for() {
        for (former, expected) in [("db1", "synchronous_standby_names = 'db1'\n"), ("", "")] {
            let scratch = Scratch::with("data/PG_VERSION data/standby.signal");
            let side = &scratch.side;
            let settings = "baton.synchronous_standby_names = 'ANY 1 (baton_west)'\n";
            std::fs::write(side.file("postgresql.auto.conf"), settings).unwrap();
            let replaced = Replaced([(STANDBY_NAMES.into(), former.into())].into());
            Release { side, replaced, remains: Vec::new() }.finish().unwrap();
            assert_eq!(scratch.text("data/postgresql.auto.conf"), expected);
        }
    }

    #[test]
    fn a_stopped_standby_gets_no_slot_and_keeps_a_command_that_a_person_has_changed() {
        let scratch = Scratch::with("data/PG_VERSION data/baton.pgpass");
        let side = &scratch.side;
        let settings = "primary_slot_name = baton_west\nrestore_command = 'cp %f %p'\nbaton.synchronous_standby_names = db1\n";
        std::fs::write(side.file("postgresql.auto.conf"), settings).unwrap();
        Replaced::note(side, OWN_SLOT, "standby").and(Replaced::note(side, RESTORE_COMMAND, "")).unwrap();
        let mut release = Release { side, replaced: Replaced::read(side).unwrap(), remains: Vec::new() };
        release.stopped().and(release.finish()).unwrap();
        assert_eq!(
            scratch.text("data/postgresql.auto.conf"),
            "restore_command = 'cp %f %p'\nprimary_slot_name = ''\nsynchronous_standby_names = 'db1'\n"
        );
        assert_eq!(scratch.files(), "data/PG_VERSION data/postgresql.auto.conf data/standby.signal");
        assert!(release.remains.iter().any(|line| line.contains("create standby")), "{:?}", release.remains);
    }
}
