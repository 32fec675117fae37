//! Tests of elections after the loss of a leader.

use std::sync::Arc;

use baton_transport::connect::is_closed_by_peer;
use futures::future::select_all;
use tempfile::TempDir;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::Server;

use super::*;
use crate::config::Config;
use crate::platform::Platform;

/// Much longer than anything here takes.
const PATIENCE: Duration = Duration::from_secs(60);

struct Member {
    cluster: Cluster,
    server: JoinHandle<()>,
}

/// Three members that have formed a cluster.
async fn formed(folder: &TempDir) -> Vec<Member> {
    let mut listeners = Vec::new();
    for _ in 0..3 {
        listeners.push(TcpListener::bind("127.0.0.1:0").await.unwrap());
    }
    let address = |listener: &TcpListener| listener.local_addr().unwrap();
    let peers = (1..).zip(&listeners).map(|(id, listener)| (id, address(listener).to_string()));
    let peers: BTreeMap<u64, String> = peers.collect();
    let mut members = Vec::new();
    for (id, listener) in (1..).zip(listeners) {
        let data = folder.path().join(id.to_string());
        // Tests run beside compilers and other tests, and a live leader must not be given up.
        let (heartbeat_ms, election_ms) = (100, (500, 1000));
        let config = Config::new(id, "east", address(&listener), data, peers.clone());
        let config = Config { heartbeat_ms, election_ms, ..config };
        let cluster = Cluster::open(Arc::new(config), Platform::default()).await.unwrap();
        let server = Server::builder().add_service(cluster.peer_service());
        let server = server.serve_with_incoming(TcpListenerStream::new(listener));
        members.push(Member { cluster, server: tokio::spawn(async { server.await.unwrap() }) });
    }
    for member in &members {
        member.cluster.join_or_create().await.unwrap();
    }
    members
}

/// The index of the first member whose leadership fulfils a condition.
async fn first(members: &[Member], is: impl Fn(&Leadership) -> bool) -> usize {
    let told = members.iter().map(|member| {
        let mut leadership = member.cluster.leadership();
        let is = &is;
        Box::pin(async move { leadership.wait_for(|now| is(now)).await.map(drop) })
    });
    let (told, place, _) = timeout(PATIENCE, select_all(told)).await.expect("it never came to that");
    told.unwrap();
    place
}

/// The leader and its two followers, once both follow it. Raft's timeouts start no election from then on.
async fn settled(folder: &TempDir) -> (Member, Vec<Member>) {
    let mut members = formed(folder).await;
    let leader = members.remove(first(&members, |now| now.leads).await);
    for member in &members {
        member.cluster.raft().runtime_config().elect(false);
        first(std::slice::from_ref(member), |now| now.leader.is_some()).await;
    }
    (leader, members)
}

async fn stop(members: impl IntoIterator<Item = Member>) {
    for member in members {
        member.cluster.shutdown().await.unwrap();
        member.server.abort();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_followers_replace_a_leader_that_has_ended() {
    let folder = tempfile::tempdir().unwrap();
    let (old, followers) = settled(&folder).await;
    stop([old]).await;
    first(&followers, |now| now.leads).await;
    stop(followers).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_followers_replace_a_leader_that_is_silent() {
    let folder = tempfile::tempdir().unwrap();
    let (old, followers) = settled(&folder).await;
    old.cluster.raft().runtime_config().heartbeat(false);
    first(&followers, |now| now.leads).await;
    stop(followers.into_iter().chain([old])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_follower_alone_wins_no_pre_vote() {
    let folder = tempfile::tempdir().unwrap();
    let (leader, followers) = settled(&folder).await;
    let term = leader.cluster.leadership().borrow().term;
    let vote = Vote { term, node: leader.cluster.0.config.id, committed: true };
    for follower in &followers {
        assert!(!follower.cluster.wins_pre_vote(vote).await);
    }
    let [alone, other] = <[Member; 2]>::try_from(followers).ok().unwrap();
    stop([other, leader]).await;
    assert!(!alone.cluster.wins_pre_vote(vote).await, "no answer is no agreement");
    stop([alone]).await;
}

/// A process that ends closes its connections, and a firewall that rejects packets resets them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_connection_is_evidence_and_a_reset_one_is_not() {
    let folder = tempfile::tempdir().unwrap();
    let members = formed(&folder).await;
    let relay = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = relay.local_addr().unwrap().to_string();
    for is_reset in [false, true] {
        let mut client = members[1].cluster.0.peers.new_client(&address, PATIENCE, PATIENCE).unwrap();
        let mut far = TcpStream::connect(members[0].cluster.0.config.listen).await.unwrap();
        let mut watch = tokio::spawn(async move { client.watch(baton_api::WatchRequest {}).await });
        let (mut near, _) = relay.accept().await.unwrap();
        let mut stream = tokio::select! {
            stream = &mut watch => stream.unwrap().unwrap().into_inner(),
            ended = copy_bidirectional(&mut near, &mut far) => panic!("the relay ended: {ended:?}"),
        };
        if is_reset {
            near.set_zero_linger().unwrap();
            drop(near);
        } else {
            tokio::io::AsyncWriteExt::shutdown(&mut near).await.unwrap();
        }
        let status = stream.message().await.unwrap_err();
        assert_eq!(is_closed_by_peer(&status), !is_reset, "{status:?}");
    }
    stop(members).await;
}
