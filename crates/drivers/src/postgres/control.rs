//! The control file of a server.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

use super::history::parse_lsn;
use super::side::Side;
use crate::fields::Fields;
use crate::host::program;

/// The settings in which a standby needs at least the values of its primary.
pub(super) const LIMITS: [&str; 5] = [
    "max_connections",
    "max_locks_per_transaction",
    "max_prepared_transactions",
    "max_wal_senders",
    "max_worker_processes",
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Control {
    pub(super) system: u64,
    pub(super) state: State,
    pub(super) checkpoint: u64,
    /// The tables of a standby may have changes up to here, so it cannot do with less log.
    pub(super) consistent_at: u64,
    /// After a crash or a promotion, the server may be on a later one.
    pub(super) timeline: u32,
    pub(super) segment_bytes: u64,
    pub(super) page_bytes: u64,
    pub(super) can_rewind: bool,
    /// The [`LIMITS`] of the primary, as far as a standby has replayed.
    pub(super) limits: Fields,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// A primary that has written its last record.
    ShutDown,
    ShutDownStandby,
    /// A standby that runs or has crashed.
    Recovering,
    /// A primary that runs or has crashed.
    InProduction,
    /// A primary that starts or stops.
    Changing,
}

impl Control {
    pub(super) fn read(side: &Side) -> Result<Control> {
        let text = program::read(side.program("pg_controldata").arg(&side.data));
        text.and_then(|text| Control::parse(&text))
            .with_context(|| format!("cannot read the control file of {side}"))
    }

    pub(super) fn parse(text: &str) -> Result<Control> {
        ensure!(!text.contains("WARNING"), "it is damaged, or belongs to another version than the value bin");
        let lines = BTreeMap::from_iter(text.lines().filter_map(|line| line.split_once(':')));
        let get = |key: &str| {
            lines.get(key).map(|value| value.trim()).with_context(|| format!("it has no {key:?}"))
        };
        let timeline = |key: &str| anyhow::Ok(get(key)?.parse::<u32>()?);
        let limit = |name: &str| {
            Ok((
                name.to_owned(),
                get(&format!("{} setting", name.replace("transaction", "xact")))?.to_owned(),
            ))
        };
        let control = Control {
            system: get("Database system identifier")?.parse()?,
            state: match get("Database cluster state")? {
                "shut down" => State::ShutDown,
                "shut down in recovery" => State::ShutDownStandby,
                "in archive recovery" => State::Recovering,
                "in production" => State::InProduction,
                "starting up" | "in crash recovery" | "shutting down" => State::Changing,
                other => anyhow::bail!("it has the unknown state {other:?}"),
            },
            checkpoint: parse_lsn(get("Latest checkpoint location")?)?,
            consistent_at: parse_lsn(get("Minimum recovery ending location")?)?,
            timeline: timeline("Latest checkpoint's TimeLineID")?
                .max(timeline("Min recovery ending loc's timeline")?),
            segment_bytes: get("Bytes per WAL segment")?.parse()?,
            page_bytes: get("WAL block size")?.parse()?,
            can_rewind: get("wal_log_hints setting")? == "on" || get("Data page checksum version")? != "0",
            limits: Fields(LIMITS.into_iter().map(limit).collect::<Result<_>>()?),
        };
        let has_sizes = (1 << 20..=1 << 30).contains(&control.segment_bytes)
            && (1 << 10..=1 << 16).contains(&control.page_bytes);
        ensure!(has_sizes, "it belongs to another version than the value bin");
        Ok(control)
    }
}

/// Describes the first limit that a standby does not reach. Its replay pauses there, and a promotion then shuts it down.
pub(super) fn low_limit(standby: &Fields, primary: &Fields) -> Result<Option<String>> {
    for name in LIMITS {
        let (own, needed) = (standby.number(name)?, primary.number(name)?);
        if own < needed {
            return Ok(Some(format!(
                "{name} is {own} on the replica and {needed} on the primary; raise it, and restart the replica"
            )));
        }
    }
    Ok(None)
}
