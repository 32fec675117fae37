//! A failover has announced the loss of the commits before its promotion. Later ones came past the fence, as through the Unix socket.

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};

use super::primary::Primary;
use crate::exit::own_commits;
use crate::postgres::history::History;
use crate::postgres::session::{Session, literal};
use crate::postgres::side::Side;
use crate::postgres::stored::Stored;
use crate::progress::Progress;

/// The time of a file is in whole seconds.
const MARGIN_MS: i64 = 2500;
const WAKING_MS: i64 = 2000;

#[derive(Debug, Default)]
struct Late {
    count: u64,
    first_ms: i64,
    last_ms: i64,
    has_canary: bool,
}

impl Late {
    /// A frozen server that wakes up commits the requests that had reached it before the fence, and can answer none of them.
    /// The canary uses TCP, so a late write of it marks that moment.
    fn is_from_waking(&self) -> bool {
        self.has_canary && self.last_ms - self.first_ms < WAKING_MS
    }
}

pub(super) fn require_none(side: &Side, primary: &Primary, own: &Stored, fork: u64) -> Result<()> {
    let problem = match find(own, fork, promotion_ms(primary, fork)?, canary_table(side, primary).ok()) {
        Ok(Late { count: 0, .. }) => return Ok(()),
        Ok(late) if late.is_from_waking() => {
            println!("discards the commits that the server made when it woke up behind its fence");
            return Ok(());
        }
        Ok(Late { count, .. }) => format!("{side} has {count} commits from after the promotion"),
        Err(error) => format!("{side} may have commits from after the promotion: {error:#}"),
    };
    let (service, region) = (side.values.variable("BATON_SERVICE"), side.values.get("region"));
    Err(own_commits(format!("{problem}; to discard them, run: baton service discard {service} {region}")))
}

/// By the clock of this host, which has also stamped the commits. If the primary has not left the shared history, no loss was announced.
fn promotion_ms(primary: &Primary, fork: u64) -> Result<i64> {
    if primary.history.beginning() < fork || primary.history.timeline == 1 {
        return Ok(0);
    }
    let file = literal(&History::file(primary.history.timeline));
    let age_ms: i64 = primary.session.get(&format!(
        "SELECT (extract(epoch FROM now() - modification) * 1000)::bigint FROM pg_stat_file({file})"
    ))?;
    Ok(i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())? - age_ms)
}

fn canary_table(side: &Side, primary: &Primary) -> Result<(u32, u32)> {
    let sql = "SELECT ARRAY[oid, pg_relation_filenode('public.baton_canary')]::bigint[] FROM pg_database WHERE datname = current_database()";
    Session::open_database(side, &primary.session.address, side.values.get("database"))?.get(sql)
}

fn find(
    Stored { log, end, .. }: &Stored,
    fork: u64,
    promotion_ms: i64,
    canary: Option<(u32, u32)>,
) -> Result<Late> {
    const READING: &str = "reading the log that the primary lacks";
    let end = end.context("its log is missing or damaged")?;
    let (mut late, mut of_canary, mut progress) =
        (Late::default(), BTreeSet::new(), Progress::begin(READING, None));
    if end <= fork {
        return Ok(late);
    }
    // Checkpoints may have removed the segments just after the fork.
    let mut first = log.segment_of(end - 1);
    while first > fork && log.has_segment(first - log.segment_bytes)? {
        first -= log.segment_bytes;
    }
    let reached = log.read_from(first, |record| {
        progress.report(record.end, READING);
        if canary.is_some_and(|table| record.changes_table(table)) {
            of_canary.insert(record.transaction());
        }
        // A commit that changes the catalogue is usually that of an automatic ANALYZE.
        if let Some(commit) = record.commit()?.filter(|commit| record.end > fork && !commit.changes_catalogue)
            && commit.unix_ms > promotion_ms + MARGIN_MS
        {
            let first_ms = if late.count == 0 { commit.unix_ms } else { late.first_ms };
            let has_canary = late.has_canary || of_canary.contains(&record.transaction());
            late = Late { count: late.count + 1, first_ms, last_ms: commit.unix_ms, has_canary };
        }
        Ok(())
    })?;
    ensure!(reached == Some(end), "its log is damaged");
    Ok(late)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::recorded::{Recorded, VERSIONS};

    #[test]
    fn commits_after_the_fork_and_the_promotion_are_found_and_damage_is_an_error() {
        for version in VERSIONS {
            let server = Recorded::of(version);
            let (own, commits) = (server.stored(), server.plain_commits());
            let count = |fork, promotion_ms| find(&own, fork, promotion_ms, None).unwrap().count as usize;
            let [before, after]: [i64; 2] = server.json("times");
            assert_eq!(
                [count(0, before - MARGIN_MS), count(commits[1], 0), count(0, after)],
                [commits.len(), commits.len() - 1, 0]
            );

            let wakes = |canary| find(&own, 0, 0, canary).unwrap().has_canary;
            assert_eq!([Some(server.json("table")), Some((5, 1)), None].map(wakes), [true, false, false]);

            server.damage(commits[1] + 30);
            assert!(find(&own, 0, after, None).is_err() && find(&server.stored(), 0, after, None).is_err());
        }
    }
}
