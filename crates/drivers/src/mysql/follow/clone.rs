//! Replaces the data of a side with a clone of the primary.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, bail};

use super::surplus::{self, Saved};
use super::{PATIENCE_S, Pair};
use crate::failure::{Cause, has_cause, has_code};
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::owner::as_owner_of;
use crate::host::{discard, files};
use crate::mysql::connection::quote;
use crate::mysql::session::Session;
use crate::mysql::side::Side;
use crate::mysql::state::{State, Thread};
use crate::mysql::synchronous::commit_alone;
use crate::mysql::{clients, ledger};
use crate::progress::Progress;
use crate::runtime::{holds_within, wait_until};
use crate::{lineage, rescue};

const COPYING: &str = "copying the primary";
/// This file has the values of `SETTINGS` from before a clone that has not ended with a restart.
const REPLACED: &str = "baton.replaced";
const SETTINGS: [&str; 2] = ["clone_valid_donor_list", "clone_ssl_ca"];
/// The beginning of a directory with the foreign files of a database.
pub(in crate::mysql) const KEPT: &str = ".baton.kept-";
const LOCK_TIMEOUT: &str = "1205";
/// The clone is complete, and no supervisor will start the server again.
const NO_SUPERVISOR: &str = "3707";
/// A primary gives one clone at a time.
const DONATIONS: &str = "SELECT 1 FROM information_schema.processlist WHERE command = 'clone'";
const DONATED_BYTES: &str = "SELECT SUM(CAST(variable_value AS UNSIGNED)) FROM performance_schema.status_by_thread
    JOIN performance_schema.threads USING (thread_id) WHERE processlist_command = 'clone' AND variable_name = 'Bytes_sent'";
const PROGRESS: &str =
    "SELECT SUM(data) AS done, SUM(estimate) AS total FROM performance_schema.clone_progress";

pub(super) fn clone(pair: &mut Pair<'_>, _: Saved) -> Result<()> {
    let Pair { side, launcher, own, primary } = pair;
    let values = &side.values;
    clients::end_all(own)?;
    primary.install_plugin("clone", "mysql_clone.so")?;
    own.install_plugin("clone", "mysql_clone.so")?;
    let mut progress = Progress::begin(COPYING, None);
    wait_until(|| {
        let sent = primary.get(DONATED_BYTES)?.parse().unwrap_or(0);
        progress.report(sent, "waiting for another clone of the primary");
        Ok(primary.column(DONATIONS)?.is_empty())
    })?;

    let state = State::read(own)?;
    keep_foreign_files(own, &state.data)?;
    // Without its lineage and its channel, an unfinished copy cannot pass for a whole one.
    if state.receiver != Thread::Missing {
        own.stop_replica()?;
        own.control("RESET REPLICA ALL")?;
    }
    own.run_unlogged("DROP TABLE IF EXISTS baton.lineage")?;
    // A prepared transaction outlives its session, and its locks would block the clone.
    for transaction in own.rows("XA RECOVER CONVERT XID").unwrap_or_default() {
        own.run_unlogged(&rollback_of(&transaction)?)?;
    }
    let (address, replaced) = (values.primary()?, state.data.join(REPLACED));
    if !replaced.exists() {
        let old = SETTINGS.iter().map(|name| own.get(&format!("@@{name}"))).collect::<Result<Vec<_>>>()?;
        files::write_mark(&replaced, &serde_json::to_string(&old)?);
    }
    own.run(&format!(
        "SET GLOBAL super_read_only = OFF, GLOBAL clone_valid_donor_list = {}",
        quote(&address.to_string())
    ))?;
    if !values.get("tls").is_empty() {
        own.run(&format!("SET GLOBAL clone_ssl_ca = {}", quote(values.get("tls"))))?;
    }

    launcher.end_duplicates()?;
    let (before, watcher) = (launcher.processes(), &mut Session::local(side)?);
    let sql = format!(
        "CLONE INSTANCE FROM {}@{}:{} IDENTIFIED BY {}",
        quote(values.get("user")),
        quote(&address.host),
        address.port,
        quote(side.password())
    );
    let mut has_primary = true;
    let cloned = own.rows_while(&sql, |_| {
        launcher.end_duplicates()?;
        let row = watcher.row(PROGRESS).unwrap_or_default();
        progress.report_of(
            row.number("done").unwrap_or(0),
            row.number("total").ok().filter(|total| *total > 0),
            COPYING,
        );
        primary.run("DO 0").inspect_err(|_| has_primary = false)
    });
    // The server ends after a clone, and may not answer before.
    if let Err(error) = cloned
        && !(has_primary && (has_code(&error, &[NO_SUPERVISOR]) || has_cause(&error, &[Cause::Lost])))
    {
        _ = clients::end_all(watcher);
        let is_locked = has_code(&error, &[LOCK_TIMEOUT]);
        return Err(error.context(match is_locked {
            true => "a lock blocks the clone; look for a prepared transaction with XA RECOVER",
            false => "the clone has failed",
        }));
    }
    holds_within(Duration::from_secs(600), || {
        Ok(!launcher.processes().iter().any(|process| before.contains(process)))
    })?;
    [lineage::FILE, ledger::FILE, REPLACED]
        .iter()
        .try_for_each(|name| files::unlink(&state.data.join(name)))?;
    launcher.start()?;
    *own = Session::local(side)?.waiting(PATIENCE_S);
    if State::read(own)?.promotion.lineage.is_empty() {
        bail!("the server has stopped before its clone was complete; {}", launcher.complaint());
    }
    commit_alone(own)
}

/// A clone drops each database. That deletes some foreign files in its directory, and fails on all others.
fn keep_foreign_files(session: &mut Session, data: &Path) -> Result<()> {
    let databases = session.column("SHOW DATABASES")?;
    as_owner_of(data, || {
        for directory in files::list(data)? {
            let foreign = foreign_files(&directory, &databases)?;
            if !foreign.is_empty() {
                let aside =
                    discard::set_aside(data, &format!("{KEPT}{}-", files::name(&directory)), &foreign)?;
                println!("the foreign files of {} are now in {}", directory.display(), aside.display());
            }
        }
        Ok(())
    })
}

fn foreign_files(directory: &Path, databases: &[String]) -> Result<Vec<PathBuf>> {
    const OF_TABLES: [&str; 8] = ["ibd", "sdi", "MYD", "MYI", "MRG", "CSV", "CSM", "ARZ"];
    // The server writes each unusual sign of a name as `@` and a code.
    let is_its = |database: &String, name: &str| match name.split_once('@') {
        Some((start, _)) => database
            .strip_prefix(start)
            .is_some_and(|rest| rest.starts_with(|sign: char| !sign.is_ascii_alphanumeric() && sign != '_')),
        None => database == name && !["mysql", "performance_schema"].contains(&name),
    };
    if !directory.is_dir() || !databases.iter().any(|database| is_its(database, files::name(directory))) {
        return Ok(Vec::new());
    }
    let mut all = files::list(directory)?;
    all.retain(|path| !OF_TABLES.iter().any(|own| path.extension().is_some_and(|found| found == *own)));
    Ok(all)
}

/// `transaction` is a row of `XA RECOVER CONVERT XID`.
pub(in crate::mysql) fn rollback_of(transaction: &Fields) -> Result<String> {
    let digits = transaction.require("data")?.trim_start_matches("0x");
    let parts = digits.split_at_checked(2 * transaction.number("gtrid_length")? as usize);
    let Some((global, branch)) = parts.filter(|_| digits.bytes().all(|sign| sign.is_ascii_hexdigit())) else {
        bail!("the id of a prepared transaction cannot be read; end it with XA ROLLBACK");
    };
    Ok(format!("XA ROLLBACK X'{global}', X'{branch}', {}", transaction.number("formatid")?))
}

/// Removes the settings and the draft of a `follow` that was ended, whatever role the server has by now.
pub(in crate::mysql) fn clean_up(side: &Side, session: &mut Session, data: &Path) -> Result<()> {
    const CLONES: &str = "SELECT pid FROM performance_schema.clone_status WHERE state = 'In Progress'";
    let draft = Some(surplus::draft_of(side)).filter(|draft| discard::is_saved(draft, data));
    let replaced = files::read(&data.join(REPLACED))?;
    if draft.is_none() && replaced.is_none() {
        return Ok(());
    }
    // A `follow` holds the lock, and the server goes on with a clone without its client.
    let _lock = rescue::try_lock(data)?;
    // A server without the plugin lacks that table.
    if let Some(id) = session.column(CLONES).unwrap_or_default().first() {
        return session.run(&format!("KILL {id}"));
    }
    draft.iter().try_for_each(|draft| discard::remove(draft))?;
    let Some(replaced) = replaced else { return Ok(()) };
    let present = session.show("SHOW GLOBAL VARIABLES LIKE 'clone%'")?;
    let old: Vec<String> = serde_json::from_str(&replaced).unwrap_or_default();
    for (name, value) in SETTINGS.iter().zip(old).filter(|(name, _)| !present.get(name).is_empty()) {
        let value = if value.is_empty() { "DEFAULT".to_owned() } else { quote(&value) };
        session.run(&format!("SET GLOBAL {name} = {value}"))?;
    }
    if session.get("@@read_only")? == "1" {
        session.run("SET GLOBAL super_read_only = ON")?;
    }
    files::unlink(&data.join(REPLACED))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_files_of_tables_are_left_to_a_clone() {
        let folder = tempfile::tempdir().unwrap();
        let databases = ["mysql", "shop", "my-blog"].map(str::to_owned);
        for (name, is_dropped) in
            [("shop", true), ("my@002dblog", true), ("mysql", false), ("backup@monday", false)]
        {
            let directory = folder.path().join(name);
            fs::create_dir(&directory).unwrap();
            ["orders.ibd", "orders.BAK"].iter().for_each(|file| fs::write(directory.join(file), "").unwrap());
            let expected = Vec::from_iter(is_dropped.then(|| directory.join("orders.BAK")));
            assert_eq!(foreign_files(&directory, &databases).unwrap(), expected, "{name}");
        }
    }
}
