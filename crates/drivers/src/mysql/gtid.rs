//! Sets of transactions, as MySQL numbers them.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use anyhow::{Context, Error, Result};
use serde::{Deserialize, Serialize};

const UUID_BYTES: usize = 36;

/// The numbers of each source, in sorted ranges that do not touch. A source is `UUID` or `UUID:TAG`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct Gtids(BTreeMap<String, Vec<Range<u64>>>);

impl Gtids {
    pub(super) fn collect(ranges: impl IntoIterator<Item = (String, Range<u64>)>) -> Gtids {
        let (mut ranges, mut set) = (Vec::from_iter(ranges), Gtids::default());
        ranges.sort_by_key(|(_, range)| range.start);
        for (source, range) in ranges.into_iter().filter(|(_, range)| !range.is_empty()) {
            let own = set.0.entry(source).or_default();
            match own.last_mut() {
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => own.push(range),
            }
        }
        set
    }

    fn ranges(&self) -> impl Iterator<Item = (String, Range<u64>)> {
        self.0.iter().flat_map(|(source, ranges)| ranges.iter().map(|range| (source.clone(), range.clone())))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn count(&self) -> u64 {
        self.ranges().fold(0, |sum, (_, range)| sum.saturating_add(range.end - range.start))
    }

    /// Whether the transaction is new. That is quick for the next number of a source.
    pub(super) fn insert(&mut self, source: &str, number: u64) -> bool {
        match self.0.get_mut(source).map(Vec::as_mut_slice) {
            Some([.., last]) if last.end == number => last.end += 1,
            Some(ranges) if ranges.iter().any(|range| range.contains(&number)) => return false,
            _ => {
                *self = Gtids::collect(
                    self.ranges().chain([(source.to_owned(), number..number.saturating_add(1))]),
                )
            }
        }
        true
    }

    pub(super) fn plus(&self, other: &Gtids) -> Gtids {
        Gtids::collect(self.ranges().chain(other.ranges()))
    }

    pub(super) fn minus(&self, other: &Gtids) -> Gtids {
        let mut left = Vec::new();
        for (source, mut rest) in self.ranges() {
            for cut in other.0.get(&source).into_iter().flatten() {
                if cut.start < rest.end && cut.end > rest.start {
                    left.push((source.clone(), rest.start..cut.start));
                    rest.start = cut.end;
                }
            }
            left.push((source, rest));
        }
        Gtids::collect(left)
    }

    pub(super) fn shared_with(&self, other: &Gtids) -> Gtids {
        self.minus(&self.minus(other))
    }

    pub(super) fn contains(&self, other: &Gtids) -> bool {
        other.minus(self).is_empty()
    }

    /// Those that began on this server, with any tag.
    pub(super) fn of_server(&self, uuid: &str) -> Gtids {
        Gtids::collect(self.ranges().filter(|(source, _)| source[..UUID_BYTES] == *uuid))
    }
}

/// It also reads `gtid_owned`, which has `#THREAD` after each number.
impl FromStr for Gtids {
    type Err = Error;

    fn from_str(text: &str) -> Result<Gtids> {
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        let parts =
            parts.map(|part| parse_part(part).with_context(|| format!("{part:?} is no set of GTIDs")));
        Ok(Gtids::collect(parts.collect::<Result<Vec<_>>>()?.concat()))
    }
}

fn parse_part(part: &str) -> Option<Vec<(String, Range<u64>)>> {
    let is_uuid = |text: &str| {
        text.len() == UUID_BYTES && text.bytes().all(|sign| sign.is_ascii_hexdigit() || sign == b'-')
    };
    let (uuid, words) = part.split_once(':').filter(|(uuid, _)| is_uuid(uuid))?;
    let (mut source, mut ranges) = (uuid.to_owned(), Vec::new());
    for word in words.split(':') {
        if word.chars().next()?.is_ascii_digit() {
            let numbers = word.split('#').next()?;
            let (first, last) = numbers.split_once('-').unwrap_or((numbers, numbers));
            ranges.push((source.clone(), first.parse().ok()?..last.parse::<u64>().ok()?.checked_add(1)?));
        } else {
            source = word
                .bytes()
                .all(|sign| sign.is_ascii_alphanumeric() || sign == b'_')
                .then(|| format!("{uuid}:{word}"))?;
        }
    }
    Some(ranges)
}

/// The text has no sign that is special to SQL.
impl fmt::Display for Gtids {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers = |range: &Range<u64>| match range.end - range.start {
            1 => format!(":{}", range.start),
            _ => format!(":{}-{}", range.start, range.end - 1),
        };
        let parts = self
            .0
            .iter()
            .map(|(source, ranges)| source.clone() + &String::from_iter(ranges.iter().map(numbers)));
        f.write_str(&Vec::from_iter(parts).join(","))
    }
}

impl TryFrom<String> for Gtids {
    type Error = Error;

    fn try_from(text: String) -> Result<Gtids> {
        text.parse()
    }
}

impl From<Gtids> for String {
    fn from(set: Gtids) -> String {
        set.to_string()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// `E`, `W` and `N` stand for the servers in east, west and north.
    pub(in crate::mysql) fn spell(text: &str) -> String {
        ["E", "W", "N"].iter().zip(1..).fold(text.to_owned(), |text, (name, id)| {
            text.replace(name, &format!("{id:08}-0000-0000-0000-000000000000"))
        })
    }

    pub(in crate::mysql) fn set(text: &str) -> Gtids {
        spell(text).parse().unwrap()
    }

    #[test]
    fn tags_and_owners_are_read_and_nothing_else() {
        let all = set("W:4#17:1-3:tag:1,\nE:9,");
        assert_eq!(all.to_string(), spell("E:9,W:1-4,W:tag:1"));
        assert_eq!(all.of_server(&spell("W")).count(), 5);
        for wrong in ["W", "W:", "W:1-", "W:a'b:1", "east:1", "W:18446744073709551615"] {
            assert!(spell(wrong).parse::<Gtids>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn all_small_sets_combine_as_their_bits_do() {
        let of = |bits: u64| {
            Gtids::collect(
                (0..6).filter(|bit| bits >> bit & 1 == 1).map(|bit| (spell("E"), bit + 1..bit + 2)),
            )
        };
        for (one, other) in (0..64 * 64).map(|pair| (pair / 64, pair % 64)) {
            assert_eq!(
                [Gtids::plus, Gtids::minus, Gtids::shared_with].map(|combine| combine(&of(one), &of(other))),
                [one | other, one & !other, one & other].map(of)
            );
        }
    }
}
