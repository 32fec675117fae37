//! A failover has announced the loss of the commits before its promotion. Later ones came past the fence, as through the Unix socket.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

use super::primary::Primary;
use super::rejoin::Proof;
use crate::exit::own_commits;
use crate::late;
use crate::postgres::history::History;
use crate::postgres::session::{Session, literal};
use crate::postgres::side::Side;
use crate::postgres::stored::Stored;
use crate::postgres::wal::Commit;
use crate::progress::Progress;

const MARGIN_MS: i64 = late::MARGIN_MS.cast_signed();
/// The files of `pg_statistic` and `pg_statistic_ext_data`, and of their long values. An automatic ANALYZE writes rows nowhere else.
const STATISTICS: [u32; 4] = [2619, 2840, 3429, 3430];

/// The tables in which a transaction has written rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writes {
    /// Only the canary's, or those with statistics.
    Dispensable,
    Other,
}

/// Fails with the exit code that asks a person, unless the proof holds.
pub(super) fn require(proof: Proof, side: &Side, primary: &Primary, own: &Stored) -> Result<()> {
    let problem = match proof {
        Proof::None => return Ok(()),
        Proof::Consent => format!("{side} has run as a primary, and may have commits of its own"),
        Proof::NoLateCommits(fork) => {
            match count(own, fork, promotion_ms(primary, fork)?, canary_table(side, primary).ok()) {
                Ok(0) => return Ok(()),
                Ok(count) => format!("{side} has {count} commits from after the promotion"),
                Err(error) => format!("{side} may have commits from after the promotion: {error:#}"),
            }
        }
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
    Ok(i64::try_from(late::now_ms())? - age_ms)
}

fn canary_table(side: &Side, primary: &Primary) -> Result<(u32, u32)> {
    let sql = "SELECT ARRAY[oid, pg_relation_filenode('public.baton_canary')]::bigint[] FROM pg_database WHERE datname = current_database()";
    Session::open_database(side, &primary.session.address, side.values.get("database"))?.get(sql)
}

/// Whether the canary or the server's own upkeep has made a commit. A commit without rows may have filled an unlogged table.
fn is_dispensable(commit: Commit, writes: Option<Writes>) -> bool {
    commit.is_plain && writes.map_or(commit.changes_catalogue, |writes| writes == Writes::Dispensable)
}

/// The commits from after the promotion that somebody may miss.
fn count(
    Stored { log, end, .. }: &Stored,
    fork: u64,
    promotion_ms: i64,
    canary: Option<(u32, u32)>,
) -> Result<u64> {
    const READING: &str = "reading the log that the primary lacks";
    let end = end.context("its log is missing or damaged")?;
    let (mut count, mut open, mut progress) = (0, BTreeMap::new(), Progress::begin(READING, None));
    if end <= fork {
        return Ok(count);
    }
    // Checkpoints may have removed the segments just after the fork.
    let mut first = log.segment_of(end - 1);
    while first > fork && log.has_segment(first - log.segment_bytes)? {
        first -= log.segment_bytes;
    }
    // Missing log has no late commit only if an early one follows it.
    let mut is_covered = first <= fork;
    let reached = log.read_from(first, |record| {
        progress.report(record.end, READING);
        if record.writes_rows() {
            let is_dispensable =
                record.table().is_some_and(|table| Some(table) == canary || STATISTICS.contains(&table.1));
            let writes = open.entry(record.transaction()).or_insert(Writes::Dispensable);
            *writes = if is_dispensable { *writes } else { Writes::Other };
        } else if let Some(commit) = record.commit()? {
            let (writes, is_late) =
                (open.remove(&record.transaction()), commit.unix_ms > promotion_ms + MARGIN_MS);
            count += u64::from(is_late && record.end > fork && !is_dispensable(commit, writes));
            is_covered |= !is_late;
        }
        Ok(())
    })?;
    ensure!(reached == Some(end), "its log is damaged");
    ensure!(is_covered || count > 0, "it has removed a part of its log since the failover");
    Ok(count)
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
            let find = |fork, promotion_ms, canary| count(&own, fork, promotion_ms, canary).unwrap() as usize;
            let [before, after]: [i64; 2] = server.json("times");
            // The log also has an ANALYZE.
            assert_eq!(
                [find(0, before - MARGIN_MS, None), find(commits[1], 0, None), find(0, after, None)],
                [commits.len(), commits.len() - 1, 0]
            );
            assert_eq!(
                [server.json("table"), (5, 1)].map(|canary| find(0, 0, Some(canary))),
                [commits.len() - 1, commits.len()],
                "only the plain insert can be the canary's"
            );

            server.damage(commits[1] + 30);
            assert!(count(&own, 0, after, None).is_err() && count(&server.stored(), 0, after, None).is_err());
        }
    }

    #[test]
    fn a_change_of_the_catalogue_is_upkeep_only_without_other_rows() {
        for (story, changes_catalogue, is_plain, writes, expected) in [
            ("ANALYZE", true, true, Some(Writes::Dispensable), true),
            ("a vacuum that shortens a table", true, true, None, true),
            ("the canary", false, true, Some(Writes::Dispensable), true),
            ("a migration, or TRUNCATE and COPY", true, true, Some(Writes::Other), false),
            ("ANALYZE after rows in a savepoint", true, false, Some(Writes::Dispensable), false),
            ("rows in an unlogged table", false, true, None, false),
        ] {
            assert_eq!(
                is_dispensable(Commit { unix_ms: 0, changes_catalogue, is_plain }, writes),
                expected,
                "{story}"
            );
        }
    }
}
