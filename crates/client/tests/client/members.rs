use baton_api::{ClusterStatus, MemberView};
use baton_client::{Client, Error};

use crate::fake::coordinator;

#[tokio::test]
async fn a_backup_is_put_together_and_refusals_are_told() {
    let (address, _script) = coordinator([]).await;
    let client = Client::connect(&[address]).unwrap();
    let mut bytes = Vec::new();
    let keep = |part: &[u8]| {
        bytes.extend_from_slice(part);
        Ok(())
    };
    client.backup(keep).await.unwrap();
    assert_eq!(bytes, b"onetwo");
    let full = client.backup(|_| Err(std::io::Error::other("the disk is full"))).await;
    let text = "the backup was interrupted: the disk is full; try again";
    assert_eq!(full, Err(Error::Other(text.into())));
    assert_eq!(client.promote_member(4).await, Err(Error::Refused("member 4 is too far behind".into())));
    assert_eq!(client.transfer_leader(1, None).await.unwrap(), 2);
    assert_eq!(client.transfer_leader(1, Some(5)).await.unwrap(), 5);
}

#[tokio::test]
async fn of_a_request_that_is_new_it_is_said_who_is_too_old_for_it() {
    let (follower, at_follower) = coordinator([]).await;
    let (leader, at_leader) = coordinator([]).await;
    let leading = MemberView { id: 2, address: leader.clone(), ..Default::default() };
    let status = ClusterStatus { leader: Some(2), members: vec![leading], ..Default::default() };
    *at_follower.status.lock().unwrap() = ClusterStatus { answered_by: 1, ..status.clone() };
    *at_leader.status.lock().unwrap() = ClusterStatus { answered_by: 2, ..status };
    let Err(Error::Other(text)) = Client::connect(&[follower]).unwrap().upgrade().await else {
        panic!("neither of them knows this request");
    };
    assert!(text.starts_with("the leader, coordinator 2, runs an older Baton"), "{text}");
}
