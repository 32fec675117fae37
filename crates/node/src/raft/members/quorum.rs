//! Which members a write needs. Pure.

use std::collections::BTreeSet;

use crate::raft::types::Membership;

/// Sets of voters, each of which must have a majority. There are several while the members change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Quorum(BTreeSet<BTreeSet<u64>>);

impl Quorum {
    pub(crate) fn new(sets: impl IntoIterator<Item = BTreeSet<u64>>) -> Self {
        Self(sets.into_iter().collect())
    }

    /// What a write needs under this membership.
    pub(crate) fn of(membership: &Membership) -> Self {
        Self::new(membership.get_joint_config().iter().cloned())
    }

    /// What writes may need until a change has ended. The next leader may know only the committed membership, and it
    /// removes the retired members.
    pub(crate) fn during_change(
        committed: &Membership,
        newest: &Membership,
        retired: &BTreeSet<u64>,
    ) -> Self {
        let sets = [committed, newest].into_iter().flat_map(Membership::get_joint_config).cloned();
        Self::new(sets.chain([staying_voters(newest, retired)]).filter(|set| !set.is_empty()))
    }

    /// Whether it has more than one set of voters.
    pub(crate) fn is_changing(&self) -> bool {
        self.0.len() > 1
    }

    /// The set that is closest to losing its majority, and how many of its able members it can spare. The number is
    /// negative if the set has no majority.
    pub(crate) fn weakest(&self, is_able: impl Fn(u64) -> bool) -> Option<(&BTreeSet<u64>, isize)> {
        let spare = |set: &BTreeSet<u64>| {
            set.iter().filter(|id| is_able(**id)).count().cast_signed() - (set.len() / 2 + 1).cast_signed()
        };
        self.0.iter().map(|set| (set, spare(set))).min_by_key(|(_, spare)| *spare)
    }

    /// Whether the able members can commit a write.
    pub(crate) fn is_met(&self, is_able: impl Fn(u64) -> bool) -> bool {
        self.weakest(is_able).is_some_and(|(_, spare)| spare >= 0)
    }
}

/// The voters that are left when the change in progress has ended and the retired members are removed.
pub(crate) fn staying_voters(membership: &Membership, retired: &BTreeSet<u64>) -> BTreeSet<u64> {
    membership.get_joint_config().last().map(|voters| voters - retired).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn membership(sets: &[&[u64]]) -> Membership {
        Membership::new_with_defaults(sets.iter().map(|set| set.iter().copied().collect()).collect(), [])
    }

    #[test]
    fn each_half_of_a_joint_configuration_needs_its_majority() {
        let joint = Quorum::of(&membership(&[&[1, 2], &[1, 2, 3]]));
        assert!(joint.is_met(|id| id != 3));
        assert!(!joint.is_met(|id| id != 2));
        assert!(!Quorum::of(&Membership::default()).is_met(|_| true));
    }

    #[test]
    fn a_change_counts_from_the_retirement_until_its_last_entry_is_committed() {
        let (joint, three) = (membership(&[&[1, 2], &[1, 2, 3]]), membership(&[&[1, 2, 3]]));
        let can_lose_2 = |committed: &Membership, retired: &[u64]| {
            Quorum::during_change(committed, &three, &retired.iter().copied().collect()).is_met(|id| id != 2)
        };
        assert!(can_lose_2(&three, &[]) && can_lose_2(&three, &[9]));
        assert!(!can_lose_2(&joint, &[]));
        assert!(!can_lose_2(&three, &[3]));
    }
}
