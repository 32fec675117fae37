//! Tests of which frames a member accepts.

use std::collections::BTreeMap;

use super::*;
use crate::raft::types::Member;

fn identity(cluster: &str) -> MemberIdentity {
    let identity = Identity { node: 2, incarnation: "two".into() };
    MemberIdentity::new(identity, cluster.into(), Arc::default(), PeerMemory::default())
}

fn membership() -> Membership {
    let member = |incarnation: &str| Member { incarnation: incarnation.into(), ..Member::default() };
    Membership::from(BTreeMap::from([(1, member("one")), (2, member("two"))]))
}

fn frame(from: u64, incarnation: &str, cluster: &str, to: &str) -> Frame {
    let (incarnation, cluster, to) = (incarnation.into(), cluster.into(), to.into());
    Frame { from, incarnation, cluster, to, ..Frame::default() }
}

#[test]
fn a_members_frame_is_accepted() {
    let frame = frame(1, "one", "c", "two");
    assert_eq!(identity("c").check(&frame, &membership()), Ok(()));
    assert_eq!(identity("").check(&frame, &Membership::default()), Ok(()));
}

#[test]
fn a_frame_for_a_lost_data_folder_is_refused_even_before_the_first_start() {
    let frame = frame(1, "one", "c", "an older two");
    let refusal = identity("").check(&frame, &Membership::default());
    assert!(matches!(refusal, Err(Refusal::Addressee { .. })), "{refusal:?}");
}

#[test]
fn another_clusters_frame_is_refused() {
    let refusal = identity("c").check(&frame(1, "one", "d", "two"), &membership());
    assert_eq!(refusal.unwrap_err().to_string(), "member 1 belongs to the cluster d, and this one to c");
}

#[test]
fn a_sender_that_lost_its_data_is_refused() {
    let refusal = identity("c").check(&frame(1, "a new one", "c", "two"), &membership());
    assert!(matches!(refusal, Err(Refusal::Sender { from: 1, .. })), "{refusal:?}");
    // A sender that this membership does not know may belong to a later one.
    let later = identity("c").check(&frame(9, "nine", "c", "two"), &membership());
    assert_eq!(later, Ok(()));
}

#[test]
fn the_farthest_reach_of_a_data_folder_is_remembered() {
    let identity = identity("c");
    let reaching = |term, index| {
        let reach = Some(baton_api::Reach { term, index });
        Frame { reach, ..frame(1, "one", "c", "two") }
    };
    for (term, index) in [(2, 9), (3, 0), (2, 12)] {
        identity.remember(&reaching(term, index));
    }
    assert_eq!(identity.recall("one"), Some(baton_api::Reach { term: 3, index: 0 }));
    assert_eq!(identity.recall("another"), None);
}
