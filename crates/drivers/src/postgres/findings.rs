//! Decides which settings and objects of a server would hurt in a move. `settings.txt` classes all settings that could.

use anyhow::Result;
use baton_plan::finding::Finding;
use baton_plan::finding::FindingKind::{self, Fragile, Incomplete, Note, Risk, Unfit, Volatile};
use serde::Deserialize;

use super::config::TARGETS;
use super::control::{LIMITS, low_limit};
use super::side::Side;
use super::slots::{AWAITED_SLOTS, PREFIX, Slot};
use super::synchronous::{Awaited, STANDBY_NAMES};
use crate::fields::Fields;
use crate::findings::{about, of_pending, of_versions, when};

const VERSIONS: std::ops::RangeInclusive<u64> = 15..=18;

#[derive(Debug, Clone, Deserialize)]
pub(super) struct Server {
    pub(super) is_standby: bool,
    pub(super) is_paused: bool,
    pub(super) subscriptions: Vec<String>,
    #[serde(default)]
    pub(super) wrong_lines: Vec<String>,
    pub(super) inner_tablespaces: Vec<String>,
    /// The settings that wait for a restart.
    #[serde(default)]
    pub(super) pending: Fields,
    pub(super) senders: u64,
    #[serde(skip)]
    pub(super) settings: Fields,
    #[serde(skip)]
    pub(super) slots: Vec<Slot>,
}

impl Server {
    pub(super) fn is_superuser(&self) -> bool {
        self.settings.get("is_superuser") == "on"
    }
}

pub(super) fn split_list(setting: &str) -> Vec<String> {
    setting.split_terminator(',').map(|name| name.trim_matches([' ', '"']).to_owned()).collect()
}

/// The findings about a server in either role.
pub(super) fn of_server(side: &Side, own: &Server) -> Result<Vec<Finding>> {
    let settings = &own.settings;
    let off = |name: &str, harm: &str| {
        when(settings.get(name) == "off", Risk, name, &format!("{harm}, because {name} is off; turn it on"))
    };
    let too_low = |name: &str, least: u64| {
        anyhow::Ok(when(
            settings.number(name)? < least,
            Risk,
            name,
            &format!("{name} leaves no room for a base backup; raise it to at least {least}"),
        ))
    };
    let (names, slots) = (settings.intended(STANDBY_NAMES), settings.intended(AWAITED_SLOTS));
    let waits = side.values.has("synchronous") || !names.is_empty() || !slots.is_empty();
    let (version, sides) =
        (settings.number("server_version_num")? / 10_000, side.values.list("sides").len() as u64);
    let foreign_slots =
        own.slots.iter().filter(|slot| !slot.is_temporary && !slot.name.starts_with(PREFIX)).count() as u64;
    let all = [
        when(Awaited::parse(names).count > 1, Unfit, STANDBY_NAMES, &format!("its commits would wait for {names}, and Baton provides one replica; lower {STANDBY_NAMES}")),
        when(waits && settings.get("allow_alter_system") == "off", Unfit, "allow_alter_system", "its commits could not go on without a replica, because allow_alter_system is off; turn it on"),
        when(slots.contains(',') || !slots.is_empty() && side.names_copies(), Unfit, AWAITED_SLOTS, &format!("its subscribers would wait for the slots {slots}; Baton provides one such slot, and only for two sides")),
        when(!VERSIONS.contains(&version), Risk, "version", &format!("this release of Baton is not tested with PostgreSQL {version}; upgrade one of them")),
        when(!settings.get("promote_trigger_file").is_empty(), Risk, "promote_trigger_file", "another program could promote it; remove promote_trigger_file"),
        when(settings.get("wal_receiver_timeout") == "0", Risk, "wal_receiver_timeout", "as a replica, it would not notice a broken connection; set wal_receiver_timeout"),
        when(settings.get("wal_receiver_status_interval") == "0", Risk, "wal_receiver_status_interval", "as a replica, it would not report its position; set wal_receiver_status_interval"),
        off("fsync", "a power cut can damage its data unnoticed"),
        off("hot_standby", "Baton cannot ask it while it is a replica"),
        off("update_process_title", "it would not hand over its WAL once it is fenced"),
        // A base backup needs two senders and two slots.
        too_low("max_wal_senders", sides.max(own.senders + 1))?,
        too_low("max_replication_slots", foreign_slots + sides + 1)?,
        about(Risk, "subscriptions", own.subscriptions.clone(), |names| {
            format!("a failover can lose rows of this server's subscriptions {names}, because a fenced primary goes on consuming them; disable them, or let another server subscribe")
        }).filter(|_| !own.is_standby),
        about(Note, "idle-slots", own.slots.iter().filter(|slot| slot.is_forgotten()).map(|slot| slot.name.clone()).collect(), |names| {
            format!("nothing reads the replication slots {names}, so their WAL can fill the disk; drop those that no server needs")
        }),
        of_pending(&side.values, own.pending.0.keys().cloned().collect()),
        about(Fragile, "pg_hba", own.wrong_lines.clone(), |lines| format!("the server would not start again; correct {lines}")),
        about(Risk, "tablespaces", own.inner_tablespaces.clone(), |names| format!("it could not be rebuilt, because the tablespaces {names} are inside its data directory; move them out")),
    ];
    Ok(all.into_iter().flatten().collect())
}

/// The findings about a standby beside its primary.
pub(super) fn of_copy(side: &Side, own: &Server, primary: &Server) -> Result<Vec<Finding>> {
    let settings = &own.settings;
    let only_here = |kind: FindingKind, name: &str, value: &str, harm: &str| {
        let other = primary.settings.get(name);
        when(
            settings.get(name) == value && other != value,
            kind,
            name,
            &format!("{harm}, because {name} is {value} here and {other} on the primary; make them the same"),
        )
    };
    let libraries = |server: &Server| split_list(server.settings.get("shared_preload_libraries"));
    let missing_libraries = libraries(primary).into_iter().filter(|name| !libraries(own).contains(name));
    let is_lasting = |slot: &&Slot| slot.is_logical && slot.is_valid && !slot.is_temporary;
    let is_copied = |slot: &&Slot| own.slots.iter().filter(is_lasting).any(|own| own.name == slot.name);
    let (copied, lost): (Vec<_>, Vec<_>) = primary.slots.iter().filter(is_lasting).partition(is_copied);
    let unguarded =
        copied.iter().filter(|slot| slot.fails_over && primary.settings.intended(AWAITED_SLOTS).is_empty());
    let low = low_limit(settings, &primary.settings)?;
    let rising =
        LIMITS.into_iter().filter(|name| primary.pending.number(name).ok() > settings.number(name).ok());
    let next = |server: &Server, name: &str| {
        server.pending.number(name).or_else(|_| server.settings.number(name)).ok()
    };
    let (prepared, unprepared): (Vec<_>, Vec<_>) =
        rising.map(str::to_owned).partition(|name| next(own, name) >= next(primary, name));
    let falling = LIMITS.into_iter().filter(|name| {
        [own, primary].iter().any(|server| {
            server.pending.0.contains_key(*name) && next(server, name) < primary.settings.number(name).ok()
        })
    });
    let lone = LIMITS
        .into_iter()
        .filter(|name| own.pending.number(name).ok() > next(primary, name).max(settings.number(name).ok()));
    let [waits, primary_waits] =
        [own, primary].map(|server| !server.settings.intended(STANDBY_NAMES).is_empty());
    let has_target = TARGETS.iter().any(|name| !settings.get(name).is_empty());
    let all = [
        when(
            own.is_paused && low.is_none() && !has_target,
            Unfit,
            "replay",
            "its replay is paused; call pg_wal_replay_resume()",
        ),
        low.map(|text| Finding::new(Unfit, "limits", &text)),
        when(
            has_target,
            Incomplete,
            "recovery_target",
            "its replay ends at a recovery target; remove that, and restart the replica",
        ),
        when(
            settings.number("recovery_min_apply_delay")? > 0,
            Unfit,
            "recovery_min_apply_delay",
            "it would first have to replay its recovery_min_apply_delay; give the side `failover: never`",
        ),
        of_versions(settings.get("server_version"), primary.settings.get("server_version")),
        about(Fragile, "falling-limits", falling.map(str::to_owned).collect(), |names| {
            format!(
                "no replica starts with less {names} than its primary has; first lower that on the primary, and restart that yourself, as in the manual's routine.md"
            )
        }),
        about(Fragile, "pending-limits", lone.map(str::to_owned).collect(), |names| {
            format!("a restart raises {names} only here; raise that on the primary too")
        }),
        about(Risk, "pending-limits", prepared, |names| {
            format!(
                "the next restart of the primary raises {names}, so the replica must restart first; run `baton service restart {}`",
                side.values.service()
            )
        }),
        about(Fragile, "pending-limits", unprepared, |names| {
            format!(
                "the next restart of the primary raises {names}; raise that here too, and check that postgresql.auto.conf does not override it"
            )
        }),
        when(
            primary_waits && !waits && !side.values.has("synchronous"),
            Risk,
            "synchronous",
            "as the primary, its commits would wait for no replica, unlike those of the present one; write `synchronous: true` under `with`",
        ),
        only_here(Unfit, "default_transaction_read_only", "on", "clients could not write"),
        only_here(Risk, "archive_mode", "off", "it would archive no log"),
        only_here(Risk, "wal_level", "replica", "it could feed no subscriber"),
        only_here(Risk, "track_commit_timestamp", "off", "it would lose the times of commits"),
        about(Risk, "shared_preload_libraries", missing_libraries.collect(), |names| {
            format!("it does not load {names} as the primary does; add them to shared_preload_libraries")
        }),
        about(Volatile, "logical-slots", lost.iter().map(|slot| slot.name.clone()).collect(), |names| {
            format!(
                "a move would lose the logical slots {names}; drop them, or make them failover slots, as in the manual's postgres-setups.md"
            )
        }),
        about(Risk, "failover-slots", unguarded.map(|slot| slot.name.clone()).collect(), |names| {
            format!(
                "the subscribers of {names} can get rows that a failover loses; set {AWAITED_SLOTS} on all servers"
            )
        }),
    ];
    Ok(all.into_iter().flatten().collect())
}
