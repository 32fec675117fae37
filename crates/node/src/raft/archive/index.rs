//! The index of archived runs, in memory. It needs only a few bytes for each, because there may be a million.

use std::collections::HashMap;
use std::sync::Arc;

use baton_engine::run::Status;
use baton_engine::summary::Summary;

/// An id whose number is this much larger than all before it goes to `others`, so that the list stays short.
const MAX_ID_GAP: usize = 1 << 20;

/// An archived run: the number of its record, and what lists can filter by.
#[derive(Debug, Clone)]
pub(crate) struct Row {
    pub(crate) count: u64,
    pub(crate) status: Status,
    pub(crate) plan: Arc<str>,
    /// For a registered drill: the plan that it practises.
    pub(crate) drilled: Option<Arc<str>>,
}

/// The rows by number, and the numbers by id.
#[derive(Default)]
pub(crate) struct Index {
    /// Run number n is at n - 1.
    by_number: Vec<Option<PackedRow>>,
    /// Ids are usually a plan's name and a number. For each name, the run's own number is at that number less one; 0 if
    /// there is no such run.
    by_id: HashMap<Box<str>, Vec<u32>>,
    /// Ids of another shape.
    others: HashMap<Box<str>, u64>,
    /// Names of plans, each with the plan that it drills; rows refer to them by position.
    plans: Vec<(Arc<str>, Option<Arc<str>>)>,
}

/// A row in 12 bytes. `count` fits, because an archive with more records would need an index of 50 GB.
#[derive(Clone, Copy)]
struct PackedRow {
    count: u32,
    plan: u32,
    status: Status,
}

impl Index {
    /// Adds a record. For a run that was archived before, it replaces the earlier one.
    pub(crate) fn note(&mut self, count: u64, summary: &Summary) {
        let at = usize::try_from(summary.number).unwrap_or_default().saturating_sub(1);
        let packed = PackedRow { count: count as u32, plan: self.plan(summary), status: summary.status };
        grow(&mut self.by_number, at, None);
        self.by_number[at] = Some(packed);
        self.note_id(&summary.id, summary.number);
    }

    fn plan(&mut self, Summary { plan, drilled, .. }: &Summary) -> u32 {
        let known =
            self.plans.iter().position(|known| (&*known.0, known.1.as_deref()) == (plan, drilled.as_deref()));
        let at = known.unwrap_or_else(|| {
            self.plans.push((plan.as_str().into(), drilled.as_deref().map(Arc::from)));
            self.plans.len() - 1
        });
        at as u32
    }

    fn note_id(&mut self, id: &str, number: u64) {
        let (Some((name, at)), Ok(short)) = (split(id), u32::try_from(number)) else {
            self.others.insert(id.into(), number);
            return;
        };
        if !self.by_id.contains_key(name) {
            self.by_id.insert(name.into(), Vec::new());
        }
        match self.by_id.get_mut(name) {
            Some(numbers) if at < numbers.len() + MAX_ID_GAP => {
                grow(numbers, at, 0);
                numbers[at] = short;
            }
            _ => drop(self.others.insert(id.into(), number)),
        }
    }

    /// The number of a run.
    pub(crate) fn number(&self, id: &str) -> Option<u64> {
        let listed = || {
            let (name, at) = split(id)?;
            let number = *self.by_id.get(name)?.get(at)?;
            (number > 0).then_some(u64::from(number))
        };
        listed().or_else(|| self.others.get(id).copied())
    }

    /// The row of a run.
    pub(crate) fn row(&self, number: u64) -> Option<Row> {
        let packed = *self.by_number.get(usize::try_from(number).ok()?.checked_sub(1)?)?;
        packed.map(|packed| self.unpack(packed))
    }

    /// The rows of all runs that began before the run number `before`, the newest first.
    pub(crate) fn newest_first(&self, before: u64) -> impl Iterator<Item = (u64, Row)> {
        let end = usize::try_from(before.saturating_sub(1)).unwrap_or(usize::MAX).min(self.by_number.len());
        let numbered = self.by_number[..end].iter().enumerate().rev();
        numbered.filter_map(|(at, row)| Some((at as u64 + 1, self.unpack((*row)?))))
    }

    fn unpack(&self, packed: PackedRow) -> Row {
        let (plan, drilled) = self.plans.get(packed.plan as usize).cloned().unwrap_or_default();
        Row { count: u64::from(packed.count), status: packed.status, plan, drilled }
    }
}

/// Extends a list so that it includes `at`, with less spare capacity than `Vec` takes by default.
fn grow<T: Clone>(list: &mut Vec<T>, at: usize, empty: T) {
    if list.len() <= at {
        if list.capacity() <= at {
            list.reserve_exact(at + 1 - list.len() + list.len() / 8);
        }
        list.resize(at + 1, empty);
    }
}

/// Splits an id into the name before its number, and the number less one. Returns `None` if the id cannot be rebuilt
/// from them.
fn split(id: &str) -> Option<(&str, usize)> {
    let (name, digits) = id.rsplit_once('-')?;
    let number: usize = digits.parse().ok()?;
    let is_plain = digits.bytes().all(|byte| byte.is_ascii_digit()) && !digits.starts_with('0');
    is_plain.then_some((name, number.checked_sub(1)?))
}

#[cfg(test)]
mod tests {
    use baton_engine::stamp::Moment;

    use super::*;

    fn summary(id: &str, number: u64, plan: &str) -> Summary {
        Summary {
            id: id.into(),
            number,
            plan: plan.into(),
            version: 1,
            status: Status::Succeeded,
            reason: None,
            started: Moment::default(),
            ended: None,
            steps: 1,
            done: 1,
            drill: false,
            drilled: None,
        }
    }

    #[test]
    fn a_run_is_found_by_its_id_and_nothing_else() {
        let ids = ["a-1", "a-2", "b-1", "a-7-3", "a-01", "odd", "a-4000000000"];
        let mut index = Index::default();
        for (at, id) in ids.iter().enumerate() {
            index.note(10 + at as u64, &summary(id, at as u64 + 1, "a"));
        }
        for (at, id) in ids.iter().enumerate() {
            let number = index.number(id).expect("it is there");
            assert_eq!(
                (number, index.row(number).map(|row| row.count)),
                (at as u64 + 1, Some(10 + at as u64))
            );
        }
        for id in ["a-3", "a-0", "a-001", "a-+1", "b-2", "a", "", "a-7-1", "c-1"] {
            assert_eq!(index.number(id), None, "{id}");
        }
    }

    #[test]
    fn a_run_that_is_archived_twice_is_found_at_its_newer_record() {
        let mut index = Index::default();
        index.note(0, &summary("a-1", 1, "a"));
        index.note(1, &summary("b-1", 3, "b"));
        index.note(2, &summary("a-1", 1, "a"));
        let rows: Vec<_> =
            index.newest_first(u64::MAX).map(|(number, row)| (number, row.count, row.plan)).collect();
        assert_eq!(rows, [(3, 1, "b".into()), (1, 2, "a".into())]);
        assert_eq!(index.newest_first(3).count(), 1);
        assert!(index.row(2).is_none() && size_of::<Option<PackedRow>>() <= 12);
    }
}
