//! Receipts: the answer to each request id, so that a repeated request is done only once (rule R8).
//!
//! There can be hundreds of thousands, and every snapshot begins with a clone of the state. So they are stored
//! compactly, in parts that clones share; a new receipt copies only one part.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::ser::{SerializeSeq, SerializeStruct};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::log::{Answer, chain};

/// A receipt is dropped only when there are more than `MIN_RECEIPTS` and it is older than `MIN_RETENTION_MS`. A request that is repeated
/// after that counts as new.
const MIN_RECEIPTS: usize = 10_000;
const MIN_RETENTION_MS: u64 = 24 * 60 * 60 * 1000;
/// The most receipts, whatever their age, so that a steady stream of requests cannot fill memory and snapshots.
const MAX_RECEIPTS: usize = 250_000;

/// Receipts are spread over `PART_COUNT` by the digest of their ids. Every command searches one part, so parts must be
/// small. The order of all ids is kept in pieces of `PIECE_LENGTH` entries.
const PART_COUNT: usize = 4096;
const PIECE_LENGTH: usize = 4096;

/// The `plans` of a request that belongs to no team.
pub(crate) const ALL_PLANS: &str = "*";
/// Stands between an id and the plans of its team.
const TEAM_SEPARATOR: char = '\0';

/// The answer to a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Digest of the request's body, to recognize an id that is reused for something else.
    pub digest: u64,
    /// The answer.
    pub answer: Answer,
}

/// All receipts that are kept.
#[derive(Debug, Clone)]
pub struct Requests {
    /// The receipts by part, each part in the order in which the ids came.
    parts: Vec<Arc<VecDeque<Row>>>,
    /// The part of each id, in the order in which the ids came.
    order: VecDeque<Arc<VecDeque<u16>>>,
    length: usize,
}

/// One receipt in compact form.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Row {
    /// Cluster time at which the request came.
    at_ms: u64,
    digest: u64,
    /// The request id, followed by the id of the run that the answer names.
    text: Box<str>,
    id_length: u32,
    answer: Kind,
}

/// The kind of answer, if the run's id completes it; otherwise the whole answer.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Kind {
    Started,
    Decided,
    Other(Box<Answer>),
}

impl Row {
    fn new(at_ms: u64, id: &str, receipt: Receipt) -> Row {
        let (run, answer) = match receipt.answer {
            Answer::Started { run } => (run, Kind::Started),
            Answer::Decided { run } => (run, Kind::Decided),
            other => (String::new(), Kind::Other(Box::new(other))),
        };
        let text = [id, &run].concat().into_boxed_str();
        Row { at_ms, digest: receipt.digest, text, id_length: id.len() as u32, answer }
    }

    fn id(&self) -> &str {
        &self.text[..self.id_length as usize]
    }

    fn receipt(&self) -> Receipt {
        let run = || self.text[self.id_length as usize..].to_owned();
        let answer = match &self.answer {
            Kind::Started => Answer::Started { run: run() },
            Kind::Decided => Answer::Decided { run: run() },
            Kind::Other(answer) => (**answer).clone(),
        };
        Receipt { digest: self.digest, answer }
    }
}

impl Default for Requests {
    fn default() -> Self {
        Self { parts: vec![Arc::default(); PART_COUNT], order: VecDeque::new(), length: 0 }
    }
}

/// Equal if the receipts and their order are equal. Where the order is split into pieces does not matter.
impl PartialEq for Requests {
    fn eq(&self, other: &Self) -> bool {
        self.parts == other.parts
            && self.order.iter().flat_map(|p| &**p).eq(other.order.iter().flat_map(|p| &**p))
    }
}

impl Requests {
    /// The receipt of a request id that belongs to no team.
    pub fn receipt(&self, id: &str) -> Option<Receipt> {
        let mut rows = self.parts[part_of(id)].iter();
        rows.find(|row| row.id() == id).map(Row::receipt)
    }

    /// All receipts of a request id, oldest first, each with the plans of its team.
    pub fn receipts<'a>(&'a self, id: &'a str) -> impl Iterator<Item = (&'a str, Receipt)> {
        self.parts[part_of(id)].iter().filter_map(move |row| {
            let plans = match row.id().strip_prefix(id)? {
                "" => ALL_PLANS,
                rest => rest.strip_prefix(TEAM_SEPARATOR)?,
            };
            Some((plans, row.receipt()))
        })
    }

    /// Keeps a receipt for the team that has these plans.
    pub(crate) fn keep_for(&mut self, plans: &str, id: &str, receipt: Receipt, now_ms: u64) {
        match plans {
            ALL_PLANS => self.keep(id, receipt, now_ms),
            _ => self.keep(&format!("{id}{TEAM_SEPARATOR}{plans}"), receipt, now_ms),
        }
    }

    /// Keeps a receipt and drops those that are too old or too many.
    pub fn keep(&mut self, id: &str, receipt: Receipt, now_ms: u64) {
        self.put(Row::new(now_ms, id, receipt));
        let is_old = |at_ms| at_ms + MIN_RETENTION_MS < now_ms;
        while self.length > MIN_RECEIPTS
            && (self.length > MAX_RECEIPTS || self.oldest_ms().is_some_and(is_old))
        {
            self.drop_oldest();
        }
    }

    fn put(&mut self, row: Row) {
        let part = part_of(row.id());
        if self.order.back().is_none_or(|piece| piece.len() >= PIECE_LENGTH) {
            self.order.push_back(Arc::default());
        }
        if let Some(newest) = self.order.back_mut() {
            Arc::make_mut(newest).push_back(part as u16);
        }
        self.length += 1;
        let rows = Arc::make_mut(&mut self.parts[part]);
        if rows.len() == rows.capacity() {
            rows.reserve_exact(4 + rows.len() / 8);
        }
        rows.push_back(row);
    }

    fn oldest_ms(&self) -> Option<u64> {
        let part = self.order.front()?.front()?;
        self.parts[usize::from(*part)].front().map(|row| row.at_ms)
    }

    fn drop_oldest(&mut self) {
        let Some(piece) = self.order.front_mut() else { return };
        let piece = Arc::make_mut(piece);
        if let Some(part) = piece.pop_front() {
            Arc::make_mut(&mut self.parts[usize::from(part)]).pop_front();
            self.length -= 1;
        }
        if piece.is_empty() {
            self.order.pop_front();
        }
    }

    /// All receipts, oldest first.
    fn in_order(&self) -> impl Iterator<Item = &Row> {
        let mut parts: Vec<_> = self.parts.iter().map(|part| part.iter()).collect();
        let order = self.order.iter().flat_map(|piece| piece.iter());
        order.filter_map(move |part| parts[usize::from(*part)].next())
    }
}

fn part_of(id: &str) -> usize {
    let id = id.split_once(TEAM_SEPARATOR).map_or(id, |(id, _)| id);
    chain::digest(&id) as usize % PART_COUNT
}

#[derive(Deserialize)]
struct Stored {
    receipts: BTreeMap<String, Receipt>,
    order: VecDeque<(u64, String)>,
}

impl Serialize for Requests {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut whole = serializer.serialize_struct("Stored", 2)?;
        whole.serialize_field("receipts", &ById(self))?;
        whole.serialize_field("order", &InOrder(self))?;
        whole.end()
    }
}

struct ById<'a>(&'a Requests);

impl Serialize for ById<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut rows: Vec<&Row> = self.0.parts.iter().flat_map(|part| part.iter()).collect();
        rows.sort_unstable_by_key(|row| row.id());
        serializer.collect_map(rows.into_iter().map(|row| (row.id(), row.receipt())))
    }
}

struct InOrder<'a>(&'a Requests);

impl Serialize for InOrder<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut order = serializer.serialize_seq(Some(self.0.length))?;
        for row in self.0.in_order() {
            order.serialize_element(&(row.at_ms, row.id()))?;
        }
        order.end()
    }
}

impl<'de> Deserialize<'de> for Requests {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Stored { mut receipts, order } = Stored::deserialize(deserializer)?;
        let mut requests = Requests::default();
        for (at_ms, id) in order {
            if let Some(receipt) = receipts.remove(&id) {
                requests.put(Row::new(at_ms, &id, receipt));
            }
        }
        Ok(requests)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(count: usize) -> Requests {
        let mut requests = Requests::default();
        for number in 0..count {
            let answer = match number % 3 {
                0 => Answer::Started { run: format!("run-{number}") },
                1 => Answer::Decided { run: format!("run-{number}") },
                _ => Answer::Done,
            };
            let receipt = Receipt { digest: number as u64, answer };
            requests.keep(&format!("request {number}"), receipt, number as u64);
        }
        requests
    }

    #[test]
    fn a_repeated_request_gets_the_same_answer() {
        let requests = filled(3);
        let answer = |id: &str| requests.receipt(id).map(|receipt| (receipt.digest, receipt.answer));
        assert_eq!(answer("request 0"), Some((0, Answer::Started { run: "run-0".into() })));
        assert_eq!(answer("request 1"), Some((1, Answer::Decided { run: "run-1".into() })));
        assert_eq!(answer("request 2"), Some((2, Answer::Done)));
        assert_eq!(answer("request 0run-0"), None);
    }

    #[test]
    fn only_old_receipts_beyond_the_minimum_are_dropped() {
        let mut requests = filled(MIN_RECEIPTS + 3000);
        let later = |ms: u64| MIN_RETENTION_MS + ms;
        requests.keep("a", Receipt { digest: 1, answer: Answer::Done }, later(2000));
        assert!(requests.receipt("request 1999").is_none(), "more than enough, and a day old");
        assert!(requests.receipt("request 2000").is_some(), "a day old, and no older");
        requests.keep("b", Receipt { digest: 1, answer: Answer::Done }, later(MIN_RETENTION_MS));
        assert!(requests.receipt("request 3001").is_none());
        assert!(requests.receipt("request 3002").is_some(), "old, and needed to be enough");
        assert_eq!(requests.length, MIN_RECEIPTS);
        assert_eq!(requests.in_order().count(), MIN_RECEIPTS);
    }

    #[test]
    fn receipts_beyond_the_maximum_are_dropped_at_any_age() {
        let requests = filled(MAX_RECEIPTS + 2);
        assert!(requests.receipt("request 1").is_none());
        assert!(requests.receipt("request 2").is_some());
        assert_eq!(requests.length, MAX_RECEIPTS);
    }
}
