//! Warnings for operators: which members cannot do their part, and whether the cluster can lose another one.

use baton_api::MemberView;

use super::members::quorum::Quorum;

/// Whether the member with this id could help to commit something.
pub(super) fn is_able(members: &[MemberView], id: u64) -> bool {
    members.iter().any(|member| member.id == id && member.reachable && member.cannot_write.is_none())
}

/// One warning for each member that accepts no writes, and the [`quorum_warning`].
pub(super) fn of(members: &[MemberView], now: &Quorum, during_change: &Quorum) -> Vec<String> {
    let unable = members.iter().filter_map(|member| {
        let why = member.cannot_write.as_ref().filter(|_| member.reachable)?;
        Some(format!("coordinator {} in {} takes no writes: {why}", member.id, member.region))
    });
    unable.chain(quorum_warning(members, now, during_change)).collect()
}

/// A warning, unless the cluster can lose any one member. A cluster of one member needs no such reminder.
pub(super) fn quorum_warning(members: &[MemberView], now: &Quorum, during_change: &Quorum) -> Option<String> {
    let is_able = |id: u64| is_able(members, id);
    let (consequence, (voters, spare)) = match now.is_met(is_able) {
        true if members.len() == 1 => return None,
        true => ("one more loss stops the cluster", during_change.weakest(is_able)?),
        false => ("nothing can be done until one is back", now.weakest(is_able)?),
    };
    if spare > 0 {
        return None;
    }
    let missing = voters.iter().filter(|id| !is_able(**id));
    let missing: Vec<String> = missing.map(|id| describe_unavailable(members, *id)).collect();
    let (all, able) = (voters.len(), voters.len() - missing.len());
    let cause = match missing.is_empty() {
        true => format!("it needs every coordinator with a vote, and has only {all}"),
        false => format!("only {able} of {all} coordinators with a vote can write ({})", missing.join(", ")),
    };
    let change = if during_change.is_changing() { ", while a change of members is in progress" } else { "" };
    Some(format!("{consequence}: {cause}{change}"))
}

fn describe_unavailable(members: &[MemberView], id: u64) -> String {
    match members.iter().any(|member| member.id == id && member.reachable) {
        true => format!("coordinator {id} takes no writes"),
        false => format!("coordinator {id} does not answer"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64, reachable: bool, cannot_write: Option<&str>) -> MemberView {
        let (role, region) = ("follower".into(), "west".into());
        let cannot_write = cannot_write.map(str::to_owned);
        MemberView { id, role, region, reachable, cannot_write, ..MemberView::default() }
    }

    /// The warnings if all these members have a vote.
    fn of(members: &[MemberView]) -> Vec<String> {
        let quorum = Quorum::new([members.iter().map(|member| member.id).collect()]);
        super::of(members, &quorum, &quorum)
    }

    #[test]
    fn no_warning_means_that_any_member_may_be_lost() {
        let members = [1, 2, 3].map(|id| member(id, true, None));
        let two = "one more loss stops the cluster: it needs every coordinator with a vote, and has only 2";
        assert_eq!(of(&members[..2]), [two]);
        let joint = Quorum::new([[1, 2].into(), [1, 2, 3].into()]);
        assert_eq!(
            super::of(&members, &joint, &joint),
            [format!("{two}, while a change of members is in progress")]
        );
        assert_eq!(of(&members[..1]), Vec::<String>::new());
    }

    #[test]
    fn a_member_that_takes_no_writes_counts_as_missing() {
        let (well, full) = (|id| member(id, true, None), member(3, true, Some("its disk is full")));
        assert_eq!(of(&[well(1), well(2), well(3)]), Vec::<String>::new());
        assert_eq!(
            of(&[well(1), well(2), full.clone()]),
            [
                "coordinator 3 in west takes no writes: its disk is full",
                "one more loss stops the cluster: only 2 of 3 coordinators with a vote can write (coordinator 3 takes no writes)",
            ]
        );
        let stopped = [well(1), member(2, false, None), full];
        assert_eq!(
            of(&stopped)[1],
            "nothing can be done until one is back: only 1 of 3 coordinators with a vote can write (coordinator 2 does not answer, \
             coordinator 3 takes no writes)"
        );
    }

    #[test]
    fn five_members_can_lose_one_without_a_warning() {
        let members: Vec<_> = (1..=5).map(|id| member(id, id != 5, None)).collect();
        assert_eq!(of(&members), Vec::<String>::new());
    }
}
