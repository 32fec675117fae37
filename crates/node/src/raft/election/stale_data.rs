//! Detects data that was set back to an old copy. Such data looks intact: only the other members can know that it once
//! reached farther (the matrix's C02 and C07). They report what they remember when this member asks, and in every
//! frame.

use std::time::Duration;

use baton_storage::advice::REPLACE;
use baton_storage::position::Reach;

use crate::raft::leadership::end;
use crate::raft::members::identity::MemberIdentity;
use crate::raft::network::peers::Peers;
use crate::raft::types::Membership;

/// A running member answers at once, and this one does not wait for the others to start.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

/// Asks the other members what they remember of this data folder, before Raft starts.
///
/// # Errors
/// A message, if one of them has seen the data reach farther than it does.
pub(crate) async fn check(
    members: &Membership,
    identity: &MemberIdentity,
    peers: &Peers,
) -> anyhow::Result<()> {
    let others = members.nodes().filter(|(_, member)| member.incarnation != identity.incarnation());
    let asked = others.map(async |(id, member)| {
        let answer = peers.identify(identity.introduction(), &member.address, POLL_TIMEOUT).await?;
        describe_rollback(identity.reach(), *id, answer.remembered)
    });
    let sentence = futures::future::join_all(asked).await.into_iter().flatten().next();
    sentence.map_or(Ok(()), |sentence| anyhow::bail!(sentence))
}

/// Ends this process if member `from` remembers more of its data than there is. The next member to be asked might not
/// know that, and would accept this member's vote.
pub(crate) fn exit_if_behind(identity: &MemberIdentity, from: u64, remembered: Option<baton_api::Reach>) {
    if remembered.is_some()
        && let Some(sentence) = describe_rollback(identity.reach(), from, remembered)
    {
        end(&sentence);
    }
}

/// A message, if the data does not reach as far as a member remembers.
fn describe_rollback(own: Reach, from: u64, remembered: Option<baton_api::Reach>) -> Option<String> {
    let remembered = remembered.map(|reach| Reach { term: reach.term, index: reach.index })?;
    (remembered > own).then(|| {
        format!(
            "member {from} remembers that this data reached {}, and it reaches only {}: it was set back to an old \
             copy, and must not vote. {REPLACE}",
            format_reach(remembered),
            format_reach(own)
        )
    })
}

fn format_reach(reach: Reach) -> String {
    match reach.index {
        0 => format!("term {}", reach.term),
        index => format!("entry {index} of term {}", reach.term),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_data_that_once_had_more_entries_is_stale() {
        let own = Reach { term: 2, index: 9 };
        let remembers = |term, index| describe_rollback(own, 3, Some(baton_api::Reach { term, index }));
        assert_eq!((remembers(2, 9), remembers(1, 20), describe_rollback(own, 3, None)), (None, None, None));
        let sentence = remembers(2, 10).unwrap();
        assert!(sentence.starts_with(
            "member 3 remembers that this data reached entry 10 of term 2, and it reaches only entry 9 of term 2"
        ));
        assert!(sentence.contains("If this is the newest copy that is left, keep it"), "{sentence}");
    }
}
