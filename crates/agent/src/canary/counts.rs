//! Finds missing writes. Each write raises a counter by one, so a server that hands out a number again has lost it. Pure.

use std::collections::BTreeMap;

const MAX_RANGES: usize = 1000;

/// The numbers of the acknowledged writes that are not known to be missing.
#[derive(Debug, Default)]
pub(super) struct Counts {
    /// The first and the last number of each range.
    ranges: BTreeMap<u64, u64>,
    /// How often writes were found missing.
    losses: u64,
}

/// What was acknowledged when a request was sent. Requests can overtake each other, so only that must be in its answer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Known {
    highest: u64,
    losses: u64,
}

impl Counts {
    pub(super) fn known(&self) -> Known {
        Known { highest: self.ranges.last_key_value().map_or(0, |(_, last)| *last), losses: self.losses }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Takes the number of a write, and returns how many earlier writes it shows to be missing.
    pub(super) fn note(&mut self, count: u64, known: Known) -> u64 {
        let until = if known.losses == self.losses { known.highest.max(count) } else { count };
        let hit = self.ranges.range(..=until).rev().take_while(|(_, last)| **last >= count);
        let mut missing = 0;
        for (first, last) in Vec::from_iter(hit.map(|(first, last)| (*first, *last))) {
            missing += last.min(until) - first.max(count) + 1;
            self.ranges.remove(&first);
            self.ranges.extend((first < count).then(|| (first, count - 1)));
            self.ranges.extend((until < last).then(|| (until + 1, last)));
        }
        self.losses += u64::from(missing > 0);
        match self.ranges.range_mut(..count).next_back() {
            Some((_, last)) if *last + 1 == count => *last = count,
            _ => _ = self.ranges.insert(count, count),
        }
        if self.ranges.len() > MAX_RANGES {
            self.ranges.pop_first();
        }
        missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answers of each group belong to requests that were sent together.
    fn missing(groups: &[&[u64]]) -> u64 {
        let mut counts = Counts::default();
        let of_group = |group: &&[u64]| {
            let known = counts.known();
            group.iter().map(|count| counts.note(*count, known)).sum::<u64>()
        };
        groups.iter().map(of_group).sum()
    }

    #[test]
    fn the_first_answer_of_a_new_primary_shows_all_missing_writes() {
        assert_eq!(missing(&[&[1], &[2], &[3], &[4], &[3]]), 2);
        assert_eq!(missing(&[&[1], &[2], &[3], &[4], &[3], &[4], &[5]]), 2);
    }

    #[test]
    fn a_write_that_was_never_acknowledged_is_not_missing() {
        assert_eq!(missing(&[&[1], &[2], &[5], &[3]]), 1);
        assert_eq!(missing(&[&[1], &[7], &[9]]), 0);
    }

    #[test]
    fn answers_may_overtake_each_other() {
        assert_eq!(missing(&[&[1], &[4, 2, 3], &[5]]), 0);
        assert_eq!(missing(&[&[1], &[2], &[3], &[3, 2], &[4]]), 2);
        assert_eq!(missing(&[&[1], &[2], &[3], &[2, 3], &[4]]), 2);
    }

    #[test]
    fn two_writers_lose_the_writes_of_one() {
        assert_eq!(missing(&[&[1], &[2, 2], &[3, 3], &[u64::MAX, u64::MAX]]), 3);
    }
}
