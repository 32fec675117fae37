//! Semi-synchronous replication, and the verb `synchronize`.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::connection::quote;
use super::launcher::read_options;
use super::session::Session;
use super::side::Side;
use crate::call::{Outputs, Values};
use crate::fields::Fields;
use crate::runtime::holds_within;

/// With other values, the server would go on alone without telling Baton, or show a commit before a copy has it.
const WAITING: [(&str, &str); 3] =
    [("timeout", "4294967295"), ("wait_point", "AFTER_SYNC"), ("wait_no_replica", "ON")];

/// The settings and counters of the plugins.
pub(super) struct SemiSync(pub(super) Fields);

impl SemiSync {
    pub(super) fn read(session: &mut Session) -> Result<SemiSync> {
        session
            .show("SHOW GLOBAL VARIABLES LIKE 'rpl_semi_sync%'; SHOW GLOBAL STATUS LIKE 'rpl_semi_sync%'")
            .map(SemiSync)
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(&format!("rpl_semi_sync_{name}"))
    }

    pub(super) fn waits(&self) -> bool {
        self.get("source_enabled") == "ON"
            && WAITING.iter().all(|(name, value)| self.get(&format!("source_{name}")) == *value)
    }

    fn receivers(&self) -> Result<u64> {
        self.0.number("rpl_semi_sync_source_clients")
    }

    /// A replica that waits for replicas of its own applies nothing.
    pub(super) fn suits_copy(&self, values: &Values) -> bool {
        let waits = ["source_status", "master_status"].iter().any(|name| self.get(name) == "ON");
        !waits && (self.get("replica_status") == "ON" || !values.has("synchronous"))
    }

    /// `is_stalled` says that a commit has been waiting for seconds.
    pub(super) fn commits(&self, values: &Values, is_stalled: bool) -> Result<Commits> {
        Ok(match self.waits() {
            false if values.has("synchronous") => Commits::Alone,
            false => Commits::Asynchronous,
            true if is_stalled || self.receivers()? == 0 => Commits::Blocked,
            true if self.receivers()? >= values.list("sides").len() as u64 => Commits::ConfirmedByStranger,
            true => Commits::Synchronous,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Commits {
    Asynchronous,
    Alone,
    Blocked,
    ConfirmedByStranger,
    Synchronous,
}

impl Commits {
    pub(super) fn read(side: &Side, session: &mut Session) -> Result<Commits> {
        const STALLED: &str = "SELECT 1 FROM performance_schema.threads WHERE processlist_state LIKE 'Waiting for semi-sync ACK%' AND processlist_time >= 3 LIMIT 1";
        let plugins = SemiSync::read(session)?;
        plugins.commits(&side.values, plugins.waits() && !session.column(STALLED)?.is_empty())
    }

    pub(super) fn outputs(self) -> Outputs {
        let (name, value) = match self {
            Commits::Asynchronous => return Outputs::new(),
            Commits::Alone => ("commits", "alone"),
            Commits::Blocked => ("commits", "blocked"),
            Commits::Synchronous => ("commits", "synchronous"),
            Commits::ConfirmedByStranger => (
                "warning",
                "a replica that is no side confirms commits too, so a failover can lose writes; set rpl_semi_sync_replica_enabled = OFF there, and restart its replication",
            ),
        };
        vec![(name, value.to_owned())]
    }
}

pub(super) fn commit_alone(session: &mut Session) -> Result<()> {
    let plugins = SemiSync::read(session)?;
    let mut enabled =
        ["source_enabled", "master_enabled"].into_iter().filter(|name| plugins.get(name) == "ON");
    enabled.try_for_each(|name| session.run(&format!("SET GLOBAL rpl_semi_sync_{name} = OFF")))
}

/// A replica confirms transactions only if both servers had their plugins when it connected.
pub(super) fn confirm(copy: &mut Session, primary: &mut Session) -> Result<()> {
    primary.install_plugin("rpl_semi_sync_source", "semisync_source.so")?;
    copy.install_plugin("rpl_semi_sync_replica", "semisync_replica.so")?;
    copy.run("SET PERSIST rpl_semi_sync_replica_enabled = ON")
}

pub(super) fn synchronize(side: &Side) -> Result<()> {
    let session = &mut Session::local(side)?;
    if side.values.get("commits") == "alone" {
        return commit_alone(session);
    }
    for (name, value) in WAITING.into_iter().chain([("wait_for_replica_count", "1")]) {
        session.run(&format!("SET GLOBAL rpl_semi_sync_source_{name} = {value}"))?;
    }
    let has_receiver =
        holds_within(Duration::from_secs(3), || Ok(SemiSync::read(session)?.receivers()? > 0))?;
    ensure!(has_receiver, "no replica confirms transactions; read its error log");
    session.run("SET GLOBAL rpl_semi_sync_source_enabled = ON")
}

/// Gives the settings of `synchronize` the values that a restart would give them, and returns what remains.
pub(super) fn give_back(side: &Side, session: &mut Session) -> Result<Vec<String>> {
    const PERSISTED: &str =
        "SELECT variable_name, variable_value AS value FROM performance_schema.persisted_variables";
    if !side.values.has("synchronous") {
        return Ok(Vec::new());
    }
    let plugins = SemiSync::read(session)?;
    let (persisted, options) =
        (session.show(PERSISTED)?, read_options(side, side.values.get("config")).unwrap_or_default());
    let at_start = |name: &str| {
        let name = format!("rpl_semi_sync_source_{name}");
        let values = [persisted.get(&name), options.get(&name), options.get(&format!("loose_{name}"))];
        values.into_iter().find(|value| !value.is_empty())
    };
    for (name, _) in
        WAITING.into_iter().filter(|(name, value)| plugins.get(&format!("source_{name}")) == *value)
    {
        let value = match at_start(name) {
            None => "DEFAULT".to_owned(),
            Some(number) if number.parse::<u64>().is_ok() => number.to_owned(),
            Some(word) => quote(word),
        };
        session.run(&format!("SET GLOBAL rpl_semi_sync_source_{name} = {value}"))?;
    }
    let plugins = SemiSync::read(session)?;
    let remains = [
        (plugins.get("source_enabled") == "ON").then(|| {
            format!(
                "until the server restarts, `rpl_semi_sync_source_enabled` stays ON, and a commit waits up to {} ms for one replica",
                plugins.get("source_timeout")
            )
        }),
        (plugins.get("replica_enabled") == "ON").then(|| "`rpl_semi_sync_replica_enabled = ON` stays persisted".to_owned()),
    ];
    Ok(remains.into_iter().flatten().collect())
}
