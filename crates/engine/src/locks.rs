//! Locks: names that at most one run or step holds at a time.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;
use serde::{Deserialize, Serialize};

use crate::access::name_matching;
use crate::derived::Derived;
use crate::log::Moment;

/// The holder of a lock: a run, from its start to its end, or one of its steps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owner {
    /// The run.
    pub run: String,
    /// The step; `None` for the run itself.
    pub step: Option<StepIndex>,
}

/// A lock that is held.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// The holder.
    pub owner: Owner,
    /// The step's name, for people.
    pub step: Option<String>,
    /// When it was taken.
    pub since: Moment,
}

impl Lock {
    /// Names the holder, for the reason of whatever waits for the lock (promise P7).
    pub fn text(&self, name: &str) -> String {
        let step = self.step.as_ref().map(|step| format!(" (step {step})")).unwrap_or_default();
        format!("lock `{name}` is held by run {}{step}", self.owner.run)
    }

    /// The same, with how long it has been held.
    pub fn text_with_age(&self, rules: Rules, name: &str, now_ms: u64) -> String {
        format!(
            "{} for {}",
            self.text(name),
            format_age(rules, now_ms.saturating_sub(self.since.stamp.time_ms))
        )
    }
}

/// A duration for people, in its two largest units.
pub(crate) fn format_age(rules: Rules, ms: u64) -> String {
    let seconds = ms / 1000;
    match seconds {
        _ if rules.describes_durations() => rules.describe_duration(seconds * 1000),
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{}m{}s", seconds / 60, seconds % 60),
        _ => format!("{}h{}m", seconds / 3600, seconds / 60 % 60),
    }
}

/// All locks that are held.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locks {
    /// By name, as the holder wrote it.
    pub by_name: BTreeMap<String, Lock>,
    /// Counts how often a lock was released. Waiting runs are looked at again when it rises.
    pub freed: u64,
    /// Finds a held lock by a different spelling of its name.
    #[serde(skip)]
    alike: Derived<Spellings>,
}

/// The held names by their normalized form ([`name_matching::normalize`]). Derived: neither stored nor compared. `None`
/// after the state was read from disk, until a lock is taken or released.
#[derive(Debug, Clone, Default)]
struct Spellings(Option<BTreeMap<String, BTreeSet<String>>>);

impl Spellings {
    /// The held names that mean the same as this one.
    fn of<'a>(&'a self, name: &str, held: &'a BTreeMap<String, Lock>) -> Vec<&'a String> {
        let meant = name_matching::normalize(name);
        match &self.0 {
            Some(known) => known.get(&meant).into_iter().flatten().collect(),
            None => held.keys().filter(|name| name_matching::normalize(name) == meant).collect(),
        }
    }

    fn names_by_key(&mut self, held: &BTreeMap<String, Lock>) -> &mut BTreeMap<String, BTreeSet<String>> {
        self.0.get_or_insert_with(|| {
            let mut known = BTreeMap::<_, BTreeSet<_>>::new();
            for name in held.keys() {
                known.entry(name_matching::normalize(name)).or_default().insert(name.clone());
            }
            known
        })
    }
}

impl Locks {
    /// The first of these names that another owner holds, as the holder wrote it. Owners that `is_own` accepts do not
    /// count.
    pub fn blocker(
        &self,
        rules: Rules,
        names: &[String],
        is_own: impl Fn(&Owner) -> bool,
    ) -> Option<(&str, &Lock)> {
        let held = |name: &String| {
            if rules.matches_names() {
                self.alike.of(name, &self.by_name)
            } else {
                self.by_name.get_key_value(name).map(|(name, _)| name).into_iter().collect()
            }
        };
        let mut held = names.iter().flat_map(held).map(|name| (name.as_str(), &self.by_name[name]));
        held.find(|(_, lock)| !is_own(&lock.owner))
    }

    /// The lock of this name, if anybody holds it.
    pub(crate) fn holder(&self, rules: Rules, name: &str) -> Option<&Lock> {
        self.blocker(rules, &[name.to_owned()], |_| false).map(|(_, lock)| lock)
    }

    /// Takes those of the names that are free, and returns them. No other owner may hold any of them.
    pub fn take(
        &mut self,
        names: &[String],
        owner: &Owner,
        step: Option<&str>,
        since: Moment,
    ) -> Vec<String> {
        let free = names.iter().filter(|name| !self.by_name.contains_key(*name)).cloned();
        let free: Vec<_> = free.collect();
        let known = self.alike.names_by_key(&self.by_name);
        for name in &free {
            let lock = Lock { owner: owner.clone(), step: step.map(str::to_owned), since };
            self.by_name.insert(name.clone(), lock);
            known.entry(name_matching::normalize(name)).or_default().insert(name.clone());
        }
        free
    }

    /// Releases those of the names that this owner holds.
    pub fn release(&mut self, names: &[String], owner: &Owner) {
        for name in names {
            if self.by_name.get(name).is_some_and(|lock| lock.owner == *owner) {
                let known = self.alike.names_by_key(&self.by_name);
                let meant = name_matching::normalize(name);
                if let Some(names) = known.get_mut(&meant) {
                    names.remove(name);
                    if names.is_empty() {
                        known.remove(&meant);
                    }
                }
                self.by_name.remove(name);
                self.freed += 1;
            }
        }
    }
}

/// The lock that a drill holds until it has ended, and undone what it did.
pub(crate) fn lock_of_drill(run: &str) -> String {
    format!("drill {run}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owner(run: &str) -> Owner {
        Owner { run: run.into(), step: None }
    }

    #[test]
    fn lock_names_match_in_every_spelling() {
        let written = ["shop ".to_owned()];
        let shop = ["Shop".to_owned()];
        let mut locks = Locks::default();
        locks.take(&shop, &owner("a"), None, Moment::default());
        // A state read from disk has no index of spellings yet.
        let read = Locks { by_name: locks.by_name.clone(), ..Locks::default() };
        for locks in [&locks, &read] {
            let held = |version| locks.blocker(Rules::of(version), &written, |one| one.run == "b");
            assert_eq!(held(2).map(|(name, _)| name), Some("Shop"));
            assert_eq!(held(1), None, "the first version compares what was typed");
        }
        locks.release(&shop, &owner("a"));
        assert_eq!(locks.blocker(Rules::of(2), &written, |_| false), None);
    }
}
