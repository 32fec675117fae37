//! Replaces the data of a side with a clone of the primary.

use std::time::Duration;

use anyhow::{Result, bail};

use super::surplus::Saved;
use super::{PATIENCE_S, Pair};
use crate::failure::{Cause, has_cause, has_code};
use crate::host::daemon::Daemon;
use crate::host::files;
use crate::lineage;
use crate::mysql::connection::quote;
use crate::mysql::examine::read_server;
use crate::mysql::findings::clone_obstacle;
use crate::mysql::session::Session;
use crate::mysql::state::{State, Thread};
use crate::mysql::synchronous::commit_alone;
use crate::mysql::{clients, ledger};
use crate::progress::Progress;
use crate::runtime::{holds_within, wait_until};

const COPYING: &str = "copying the primary";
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
    let (values, donor) = (&side.values, read_server(primary)?);
    if let Some(text) = donor.uncloned_tables().map(|finding| finding.text).or(clone_obstacle(
        values,
        &read_server(own)?,
        &donor,
    )?) {
        bail!("this side cannot get a new copy: {text}");
    }
    clients::end_all(own)?;
    primary.install_plugin("clone", "mysql_clone.so")?;
    own.install_plugin("clone", "mysql_clone.so")?;
    let mut progress = Progress::begin(COPYING, None);
    wait_until(|| {
        let sent = primary.get(DONATED_BYTES)?.parse().unwrap_or(0);
        progress.report(sent, "waiting for another clone of the primary");
        Ok(primary.column(DONATIONS)?.is_empty())
    })?;

    // Without its lineage and its channel, an unfinished copy cannot pass for a whole one.
    let state = State::read(own)?;
    if state.receiver != Thread::Missing {
        own.stop_replica()?;
        own.control("RESET REPLICA ALL")?;
    }
    own.run_unlogged("DROP TABLE IF EXISTS baton.lineage")?;
    let address = values.primary()?;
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
        return Err(error.context("the clone has failed"));
    }
    holds_within(Duration::from_secs(600), || {
        Ok(!launcher.processes().iter().any(|process| before.contains(process)))
    })?;
    [lineage::FILE, ledger::FILE].iter().try_for_each(|name| files::unlink(&state.data.join(name)))?;
    launcher.start()?;
    *own = Session::local(side)?.waiting(PATIENCE_S);
    if State::read(own)?.promotion.lineage.is_empty() {
        bail!("the server has stopped before its clone was complete; {}", launcher.complaint());
    }
    commit_alone(own)
}
