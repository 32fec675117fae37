//! The client against coordinators that follow a script: it finds the leader, repeats a write
//! under the same request id, and says honestly what it does not know.

use std::time::Duration;

use crate::fake::{Act, ask, coordinator, origin};
use baton_api as api;
use baton_client::{Client, Decision, Error, Start};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket};
use tonic::Status;

/// Starts a run, and returns its id.
async fn start(client: &Client) -> Result<String, Error> {
    let start = Start { plan: "shop".into(), mode: "graceful".into(), ..Start::default() };
    Ok(client.start_run(&start, &origin()).await?.run)
}

/// A port that nobody listens on. It stays bound, so that no coordinator of another test gets it.
fn closed() -> String {
    let socket = Box::leak(Box::new(TcpSocket::new_v4().unwrap()));
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    socket.local_addr().unwrap().to_string()
}

/// Gives up soon, but not before a coordinator on a loaded machine has said something.
fn impatient(servers: &[String]) -> Client {
    let deadline = Duration::from_secs(3);
    Client::connect(servers).unwrap().with_deadline(deadline).with_attempt(deadline)
}

#[tokio::test]
async fn it_follows_to_the_leader_and_remembers() {
    let (leader, _) = coordinator([Act::Start("run-1"), Act::Start("run-2")]).await;
    let (follower, at_follower) = coordinator([ask(Some(&leader))]).await;
    let client = Client::connect(&[follower]).unwrap();

    assert_eq!(start(&client).await.unwrap(), "run-1");
    assert_eq!(start(&client).await.unwrap(), "run-2");
    assert_eq!(at_follower.started.lock().unwrap().len(), 1, "the second went straight to the leader");
}

#[tokio::test]
async fn a_write_is_repeated_with_the_same_request_id() {
    let failures = [Status::unavailable("no quorum"), Status::cancelled("going down")];
    let (one, at_one) = coordinator(failures.map(Act::Fail)).await;
    let (two, at_two) = coordinator([ask(None), Act::Start("run-1")]).await;
    let client = Client::connect(&[closed(), one, two]).unwrap();

    assert_eq!(start(&client).await.unwrap(), "run-1");
    let asked: Vec<_> =
        [&at_one, &at_two].iter().flat_map(|script| script.started.lock().unwrap().clone()).collect();
    assert_eq!(asked.len(), 4);
    assert!(asked.iter().all(|request| request == &asked[0]), "{asked:?}");
    assert_eq!(asked[0].request_id, "r-1");
}

#[tokio::test]
async fn while_one_is_silent_the_others_are_asked() {
    let (paused, at_paused) = coordinator([Act::Hang]).await;
    let (leader, at_leader) = coordinator([Act::Start("run-1")]).await;
    let (follower, at_follower) = coordinator([ask(Some(&paused)), ask(None), ask(Some(&leader))]).await;
    // Whom it asks it gives all of its time.
    let deadline = Duration::from_secs(60);
    let client = Client::connect(&[paused, follower]).unwrap().with_deadline(deadline).with_attempt(deadline);

    assert_eq!(start(&client).await.unwrap(), "run-1");
    assert_eq!(at_paused.started.lock().unwrap().len(), 1, "it was not asked again");
    assert!(at_follower.is_done() && at_leader.is_done());
}

#[tokio::test]
async fn a_coordinator_that_hangs_does_not_hang_the_client() {
    let (paused, at_paused) = coordinator([Act::Hang]).await;
    let (leader, _) = coordinator([Act::Start("run-1")]).await;
    // A stopped process still takes connections, by the kernel's hand.
    let frozen = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let frozen_address = frozen.local_addr().unwrap().to_string();
    let client = Client::connect(&[frozen_address, paused, leader]).unwrap();
    let client = client.with_attempt(Duration::from_secs(2));

    assert_eq!(start(&client).await.unwrap(), "run-1");
    assert!(at_paused.is_done());
}

#[tokio::test]
async fn without_a_quorum_it_says_whether_something_may_be_written() {
    let Err(Error::NoQuorum(nothing)) = start(&impatient(&[closed()])).await else {
        panic!("nobody is there");
    };
    assert!(!nothing.may_be_written);
    assert_eq!(nothing.request_id.as_deref(), Some("r-1"));
    assert!(nothing.to_string().ends_with("; nothing was written"), "{nothing}");

    let (alone, _) =
        coordinator((0..1000).map(|_| Act::Fail(Status::unavailable("no quorum answered")))).await;
    let Err(Error::NoQuorum(unknown)) = start(&impatient(&[alone])).await else {
        panic!("it never answers");
    };
    assert!(unknown.may_be_written);
    assert!(unknown.to_string().contains("no quorum answered"), "{unknown}");
    assert!(unknown.to_string().ends_with("; the write may have taken effect"), "{unknown}");
}

#[tokio::test]
async fn a_change_of_members_may_be_written_although_it_has_no_request_id() {
    let (alone, _script) = coordinator([]).await;
    let Err(Error::NoQuorum(unknown)) = impatient(&[alone]).remove_member(3).await else {
        panic!("it has no quorum");
    };
    assert!(unknown.may_be_written && unknown.request_id.is_none());
    assert!(unknown.to_string().ends_with("; the write may have taken effect"), "{unknown}");
}

/// Answers as TLS does to whoever speaks without it: with an alert.
async fn secured() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((mut connection, _)) = listener.accept().await {
            let alert = [0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x0a];
            let mut greeting = [0; 1024];
            let greeted = connection.read(&mut greeting).await;
            if greeted.is_ok() && connection.write_all(&alert).await.is_ok() {
                // Until the client has gone: what is closed before all is read can lose the alert.
                while connection.read(&mut greeting).await.is_ok_and(|read| read > 0) {}
            }
        }
    });
    address
}

#[tokio::test]
async fn who_has_no_certificate_is_told_so_unless_somebody_serves_him_all_the_same() {
    let servers = [secured().await, secured().await];
    let error = start(&Client::connect(&servers).unwrap()).await.unwrap_err();
    let Error::Refused(why) = &error else { panic!("{error:?}") };
    assert!(why.contains("asks for a certificate: set BATON_CERTS"), "{why}");

    let (plain, _) = coordinator([Act::Start("run-1")]).await;
    let [one, two] = servers;
    let client = Client::connect(&[one, two, plain]).unwrap();
    assert_eq!(start(&client).await.unwrap(), "run-1");
}

#[tokio::test]
async fn what_was_said_stands_where_the_last_attempt_is_cut_off() {
    let (leader, script) =
        coordinator([Act::Fail(Status::unavailable("no quorum answered")), Act::Hang]).await;
    let error = start(&impatient(&[leader])).await.unwrap_err();
    assert!(script.is_done());
    assert!(error.to_string().contains("no quorum answered"), "{error}");

    let (leader, _) = coordinator([Act::Hang]).await;
    let error = start(&impatient(&[leader])).await.unwrap_err();
    assert!(error.to_string().contains("no answer"), "{error}");
}

#[tokio::test]
async fn a_cluster_without_a_leader_never_saw_the_write() {
    let (follower, _) = coordinator((0..1000).map(|_| ask(None))).await;
    let error = start(&impatient(&[follower])).await.unwrap_err();
    assert!(error.to_string().ends_with("no leader is known); nothing was written"), "{error}");
}

#[tokio::test]
async fn answers_that_are_final_are_not_repeated() {
    let (leader, script) = coordinator([]).await;
    script.add(Act::Fail(Status::aborted("the request id was used for another request")));
    script.add(Act::Fail(Status::invalid_argument("the parameter `to` is missing")));
    let client = Client::connect(&[leader]).unwrap();

    let refused = start(&client).await.unwrap_err();
    assert_eq!(refused, Error::Refused("the request id was used for another request".into()));
    let usage = start(&client).await.unwrap_err();
    assert_eq!(usage, Error::Usage("the parameter `to` is missing".into()));
    let invalid = client.register_plan("…", &origin()).await.unwrap_err();
    assert_eq!(invalid, Error::InvalidPlan("line 1: wrong".into()));
    let missing = client.get_plan("shop", None, false).await.unwrap_err();
    assert_eq!(missing, Error::NotFound("there is no plan `shop`".into()));
    script.add(Act::Fail(Status::aborted("the run has ended")));
    let ended = client.decide(&Decision::Pause, "run-1", "", &origin()).await.unwrap_err();
    assert_eq!(ended, Error::Refused("the run has ended".into()));
}

#[tokio::test]
async fn the_status_is_the_leaders_where_there_is_one() {
    let (one, at_one) = coordinator([]).await;
    let (two, at_two) = coordinator([]).await;
    let says =
        |leader, answered_by, term| api::ClusterStatus { leader, answered_by, term, ..Default::default() };
    *at_one.status.lock().unwrap() = says(Some(2), 1, 4);
    *at_two.status.lock().unwrap() = says(Some(2), 2, 4);
    let client = Client::connect(&[one.clone(), two.clone(), closed()]).unwrap();
    assert_eq!(client.cluster_status().await.unwrap().answered_by, 2);

    let leader = baton_api::MemberView { id: 2, address: two, ..Default::default() };
    at_one.status.lock().unwrap().members = vec![leader];
    let of_follower = Client::connect(&[one]).unwrap();
    assert_eq!(of_follower.cluster_status().await.unwrap().answered_by, 1);
    assert_eq!(of_follower.leader_status().await.unwrap().map(|status| status.answered_by), Some(2));

    *at_one.status.lock().unwrap() = says(None, 1, 6);
    *at_two.status.lock().unwrap() = says(None, 2, 5);
    let status = client.cluster_status().await.unwrap();
    assert_eq!((status.answered_by, status.leader), (1, None));
    assert!(impatient(&[closed()]).cluster_status().await.unwrap_err().is_no_quorum());
    let unknown = impatient(&["nobody.invalid:7001".into()]).cluster_status().await.unwrap_err();
    assert!(matches!(&unknown, Error::NotFound(why) if why.contains("name server")), "{unknown}");
}
