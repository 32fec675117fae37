//! The timelines that a server has had.

use std::ops::Range;

use anyhow::{Context, Result};

use super::side::Side;
use crate::host::files;

const MAX_ANCESTORS: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct History {
    pub(super) timeline: u32,
    /// The earlier timelines, each with the position at which it ended, oldest first.
    ends: Vec<(u32, u64)>,
}

pub(super) fn parse_lsn(text: &str) -> Result<u64> {
    let half = |half: &str| u32::from_str_radix(half, 16).ok().map(u64::from);
    let position = text.split_once('/').and_then(|(high, low)| Some(half(high)? << 32 | half(low)?));
    position.with_context(|| format!("{text:?} is no position in the log"))
}

pub(super) fn format_lsn(position: u64) -> String {
    format!("{:X}/{:X}", position >> 32, position as u32)
}

impl History {
    pub(super) fn file(timeline: u32) -> String {
        format!("pg_wal/{timeline:08X}.history")
    }

    /// The timelines for which the server has a file. A standby also keeps those from the archive that it has rejected.
    pub(super) fn known_timelines(side: &Side) -> Result<Vec<u32>> {
        let all = files::list(&side.file("pg_wal"))?;
        Ok(all
            .iter()
            .filter_map(|file| u32::from_str_radix(files::name(file).strip_suffix(".history")?, 16).ok())
            .collect())
    }

    /// Like the server, it takes a timeline without a file for the first one.
    pub(super) fn read(side: &Side, timeline: u32) -> Result<History> {
        History::parse(timeline, &files::read(&side.file(&History::file(timeline)))?.unwrap_or_default())
    }

    pub(super) fn parse(timeline: u32, text: &str) -> Result<History> {
        let ends = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')).map(
            |line| {
                let mut words = line.split_whitespace();
                Ok((words.next().unwrap_or_default().parse()?, parse_lsn(words.next().unwrap_or_default())?))
            },
        );
        Ok(History {
            timeline,
            ends: ends
                .collect::<Result<_>>()
                .with_context(|| format!("{} is damaged", History::file(timeline)))?,
        })
    }

    /// Where its newest timeline begins.
    pub(super) fn beginning(&self) -> u64 {
        self.ends.last().map_or(0, |(_, end)| *end)
    }

    /// The positions of each timeline but the first, oldest first.
    pub(super) fn promotions(&self) -> impl Iterator<Item = Range<u64>> {
        self.spans().zip(self.spans().skip(1)).map(|((_, start), (_, end))| start..end)
    }

    /// Two promotions can choose the same timeline, so a lineage includes its beginning.
    pub(super) fn lineage(&self, system: u64) -> String {
        format!("{system}/{}-{}", self.timeline, format_lsn(self.beginning()).replace('/', "-"))
    }

    /// Its earlier lineages, oldest first, each with its end: `LINEAGE@POSITION,…`.
    pub(super) fn ancestors(&self, system: u64) -> String {
        let ancestors = self.ends.iter().enumerate().map(|(count, (timeline, end))| {
            format!(
                "{}@{end}",
                History { timeline: *timeline, ends: self.ends[..count].to_vec() }.lineage(system)
            )
        });
        Vec::from_iter(ancestors.skip(self.ends.len().saturating_sub(MAX_ANCESTORS))).join(",")
    }

    /// The system identifier and the timeline in a lineage.
    pub(super) fn split_lineage(lineage: &str) -> Option<(u64, u32)> {
        let (system, rest) = lineage.split_once('/')?;
        Some((system.parse().ok()?, rest.split('-').next()?.parse().ok()?))
    }

    fn spans(&self) -> impl Iterator<Item = (u32, u64)> {
        self.ends.iter().copied().chain([(self.timeline, u64::MAX)])
    }

    pub(super) fn timeline_at(&self, position: u64) -> u32 {
        self.spans().find(|(_, end)| position < *end).map_or(self.timeline, |(timeline, _)| timeline)
    }

    /// Whether it is the other history, or has grown from that.
    pub(super) fn continues(&self, other: &History) -> bool {
        self.ends.starts_with(&other.ends)
            && self.spans().nth(other.ends.len()).is_some_and(|(timeline, _)| timeline == other.timeline)
    }

    /// The position up to which both are the same. `None` if they never part.
    pub(super) fn fork(&self, other: &History) -> Option<u64> {
        let mut shared = 0;
        for ((timeline, end), (other_timeline, other_end)) in self.spans().zip(other.spans()) {
            if timeline != other_timeline {
                return Some(shared);
            } else if end != other_end {
                return Some(end.min(other_end));
            }
            shared = end;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lineage_is_that_of_the_released_driver() {
        let text =
            "1\t0/3000148\tno recovery target specified\n\n2\t1A/A0\tbefore 2027-01-01 09:41:00+00\n\n";
        assert_eq!(History::parse(10, text).unwrap().lineage(7), "7/10-1A-A0");
        assert_eq!(History::parse(1, "").unwrap().lineage(7), "7/1-0-0");
        assert_eq!(History::parse(4, "1 0/10\n2 0/20").unwrap().ancestors(7), "7/1-0-0@16,7/2-0-10@32");
        assert!(History::parse(2, "1\t0/30\0\0").is_err());
    }

    #[test]
    fn two_histories_part_at_their_first_difference() {
        let primary = History::parse(4, "1 0/10\n2 0/20").unwrap();
        for (timeline, text, fork, is_ancestor) in [
            (4, "1 0/10\n2 0/20", None, true),
            (1, "", Some(0x10), true),
            (2, "1 0/10", Some(0x20), true),
            (2, "1 0/8", Some(0x8), false),
            (3, "1 0/10\n2 0/20", Some(0x20), false),
            (5, "1 0/10\n2 0/20\n4 0/30", Some(0x30), false),
        ] {
            let own = History::parse(timeline, text).unwrap();
            assert_eq!((own.fork(&primary), primary.continues(&own)), (fork, is_ancestor), "{own:?}");
        }
    }
}
