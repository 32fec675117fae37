//! A pipeline with a follower that answers what the test tells it to, over pipes in memory and with a paused clock.

#[path = "pipeline_tests/follower.rs"]
mod follower;

use std::sync::Arc;
use std::time::Duration;

use baton_storage::hard_state::Identity;
use baton_storage::position::{Position, Vote as VoteRecord};
use openraft::RaftNetworkFactory as _;
use openraft::raft::AppendError;
use tokio::sync::mpsc;

use super::*;
use crate::raft::election::peer_memory::PeerMemory;
use crate::raft::members::identity::MemberIdentity;
use crate::raft::network::Network;
use crate::raft::network::peers::Peers;
use crate::raft::store::formats::{Append, AppendAnswer, Payload, WireEntry};
use crate::raft::store::log_store::LogStore;
use follower::{Follower, Stream as Taken};

const VOTE: VoteRecord = VoteRecord { term: 1, node: 1, committed: true };

fn at(index: u64) -> Option<Position> {
    (index > 0).then_some(Position { term: 1, index })
}

/// One entry after `after`.
fn asks(after: u64) -> AppendRequest {
    let entry = WireEntry { at: Position { term: 1, index: after + 1 }, payload: Payload::Blank };
    let append = Append { vote: VOTE, after: at(after), entries: vec![entry], committed: None };
    convert::append_request(append).unwrap()
}

/// A commit without entries: everything up to `through`, the last entry, is committed.
fn commits(through: u64) -> AppendRequest {
    let append = Append { vote: VOTE, after: at(through), entries: Vec::new(), committed: at(through) };
    convert::append_request(append).unwrap()
}

/// The leader's side: Raft's requests, and the results that it gets.
struct Leader {
    identity: Arc<MemberIdentity>,
    requests: mpsc::UnboundedSender<AppendRequest>,
    told: mpsc::UnboundedReceiver<super::Answer>,
    session: tokio::task::JoinHandle<Link>,
}

impl Leader {
    async fn of(follower: &Follower) -> Self {
        let identity = Identity { node: 1, incarnation: "one".into() };
        let identity =
            Arc::new(MemberIdentity::new(identity, "cluster".into(), Arc::default(), PeerMemory::default()));
        let folder = tempfile::tempdir().unwrap();
        let store = LogStore::open(folder.path(), 1, Arc::new(|_: &std::io::Error| {})).unwrap().store;
        let peers = Peers::over(Arc::new(follower.way.clone()));
        let mut network = Network::new(Arc::clone(&identity), peers, store);
        let target = Member { address: "follower:1".into(), incarnation: "two".into(), ..Member::default() };
        Self::over(network.new_client(2, &target).await, identity)
    }

    fn over(mut link: Link, identity: Arc<MemberIdentity>) -> Self {
        let (requests, input) = mpsc::unbounded_channel();
        let (tell, told) = mpsc::unbounded_channel();
        let session = tokio::spawn(async move {
            let option = RPCOption::new(Duration::from_millis(100));
            // Like Raft's own stream, this one must not be polled again after its end.
            let input = stream::unfold(input, |mut input| async { Some((input.recv().await?, input)) });
            let mut answers = replicate(&mut link, Box::pin(input), option);
            while let Some(answer) = answers.next().await {
                tell.send(answer).unwrap();
            }
            drop(answers);
            link
        });
        Self { identity, requests, told, session }
    }

    fn asks(&self, after: u64) {
        self.requests.send(asks(after)).unwrap();
    }

    /// Expects the result that the log is there up to this entry.
    async fn hears(&mut self, through: u64) {
        let told = self.told.recv().await.unwrap().unwrap();
        assert_eq!(told, Ok(at(through).map(convert::log_id)));
    }

    /// Expects an error, and the end of the results.
    async fn fails(&mut self) -> RPCError<Types> {
        let error = self.told.recv().await.unwrap().unwrap_err();
        assert!(self.told.recv().await.is_none());
        error
    }

    /// Ends the requests.
    fn is_done(&mut self) {
        (self.requests, _) = mpsc::unbounded_channel();
    }

    /// The next session of the same replication.
    async fn again(self) -> Self {
        drop(self.requests);
        Self::over(self.session.await.unwrap(), self.identity)
    }
}

/// Waits until no task has anything to do, because only then does the clock advance.
async fn settled() {
    tokio::time::sleep(Duration::from_millis(1)).await;
}

/// The follower takes the oldest message, and the leader hears that the log is there up to this entry.
async fn acknowledge(stream: &Taken, leader: &mut Leader, through: u64) {
    stream.says(AppendAnswer::Taken);
    leader.hears(through).await;
}

/// A pipeline whose first entry the follower has acknowledged.
async fn one_taken() -> (Leader, Follower, Taken) {
    let mut follower = Follower::new();
    let mut leader = Leader::of(&follower).await;
    leader.asks(0);
    let mut stream = follower.stream().await;
    stream.asked().await;
    acknowledge(&stream, &mut leader, 1).await;
    (leader, follower, stream)
}

/// The first entry, which is sent alone, and then two that the follower has not answered.
async fn two_under_way() -> (Leader, Follower, Taken) {
    let mut follower = Follower::new();
    let mut leader = Leader::of(&follower).await;
    leader.asks(0);
    let mut stream = follower.stream().await;
    assert_eq!(stream.asked().await, at(1));
    leader.asks(1);
    leader.asks(2);
    acknowledge(&stream, &mut leader, 1).await;
    assert_eq!(stream.asked().await, at(2));
    assert_eq!(stream.asked().await, at(3));
    (leader, follower, stream)
}

#[tokio::test(start_paused = true)]
async fn several_appends_are_in_flight_and_answered_in_order() {
    let (mut leader, _follower, mut stream) = two_under_way().await;
    leader.asks(3);
    assert_eq!(stream.asked().await, at(4));
    for through in 2..=4 {
        acknowledge(&stream, &mut leader, through).await;
    }
    let leader = leader.again().await;
    assert!(stream.is_let_go().await);
    drop(leader);
}

#[tokio::test(start_paused = true)]
async fn appends_in_flight_are_answered_after_the_last_request() {
    let (mut leader, _follower, stream) = two_under_way().await;
    leader.is_done();
    acknowledge(&stream, &mut leader, 2).await;
    acknowledge(&stream, &mut leader, 3).await;
    assert!(leader.told.recv().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_conflict_ends_the_pipeline_and_later_appends_are_sent_again() {
    let (mut leader, mut follower, mut stream) = one_taken().await;
    leader.asks(8);
    leader.asks(9);
    stream.asked().await;
    stream.asked().await;
    stream.says(AppendAnswer::Conflict);
    stream.says(AppendAnswer::Conflict);
    let told = leader.told.recv().await.unwrap().unwrap();
    assert_eq!(told, Err(AppendError::Conflict { log_id: convert::log_id(at(8).unwrap()), hint: None }));
    assert!(leader.told.recv().await.is_none());
    assert!(stream.is_let_go().await);

    let mut leader = leader.again().await;
    leader.asks(1);
    let mut stream = follower.stream().await;
    assert_eq!(stream.asked().await, at(2));
    acknowledge(&stream, &mut leader, 2).await;
}

#[tokio::test(start_paused = true)]
async fn a_partial_success_ends_the_pipeline() {
    let (mut leader, _follower, stream) = two_under_way().await;
    stream.says(AppendAnswer::TakenUpTo(at(1)));
    leader.hears(1).await;
    assert!(leader.told.recv().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_lost_acknowledged_entries_is_distrusted() {
    let (mut leader, mut follower, stream) = two_under_way().await;
    acknowledge(&stream, &mut leader, 2).await;
    stream.says(AppendAnswer::Conflict);
    let error = leader.fails().await.to_string();
    assert!(error.contains("has forgotten entries that it had acknowledged"), "{error}");
    assert!(leader.identity.check_trusted("two").is_err());

    // Nothing is sent to it any more, by any method.
    let mut leader = leader.again().await;
    leader.asks(2);
    leader.fails().await;
    assert!(!follower.was_asked());
}

#[tokio::test(start_paused = true)]
async fn a_broken_stream_ends_the_pipeline_and_the_next_continues() {
    let (mut leader, mut follower, stream) = two_under_way().await;
    drop(stream);
    assert!(matches!(leader.fails().await, RPCError::Unreachable(_)));

    let mut leader = leader.again().await;
    leader.asks(1);
    let mut stream = follower.stream().await;
    assert_eq!(stream.asked().await, at(2));
    acknowledge(&stream, &mut leader, 2).await;
}

#[tokio::test(start_paused = true)]
async fn a_refusal_follows_earlier_answers() {
    let (mut leader, _follower, stream) = two_under_way().await;
    stream.says(AppendAnswer::Taken);
    stream.refuses(Status::resource_exhausted("this coordinator's disk is almost full"));
    leader.hears(2).await;
    let error = leader.fails().await.to_string();
    assert!(error.contains("disk is almost full"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_stream_that_breaks_idle_is_opened_again_unnoticed() {
    let (mut leader, mut follower, stream) = one_taken().await;
    drop(stream);
    settled().await;

    leader.asks(1);
    leader.asks(2);
    let mut stream = follower.stream().await;
    for through in 2..=3 {
        assert_eq!(stream.asked().await, at(through));
        acknowledge(&stream, &mut leader, through).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_commit_is_sent_with_the_next_entries() {
    let (mut leader, _follower, mut stream) = two_under_way().await;
    for _ in 0..2 {
        leader.requests.send(commits(3)).unwrap();
    }
    leader.asks(3);
    assert_eq!(stream.asked().await, at(4));
    for through in 2..=4 {
        acknowledge(&stream, &mut leader, through).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_commit_is_sent_alone_if_no_entries_follow() {
    let (mut leader, _follower, mut stream) = two_under_way().await;
    let begun = Instant::now();
    leader.requests.send(commits(1)).unwrap();
    settled().await;
    leader.requests.send(commits(3)).unwrap();
    assert_eq!(stream.asks().await.committed, at(3));
    assert!((COMMIT_DELAY..2 * COMMIT_DELAY).contains(&begun.elapsed()), "{:?}", begun.elapsed());
    for through in [2, 3, 3] {
        acknowledge(&stream, &mut leader, through).await;
    }
}

#[tokio::test(start_paused = true)]
async fn appends_in_flight_are_limited() {
    let (mut leader, _follower, mut stream) = one_taken().await;
    (0..MAX_MESSAGES as u64).for_each(|before| leader.asks(1 + before));
    let last = 1 + MAX_MESSAGES as u64;
    for through in 2..=last {
        assert_eq!(stream.asked().await, at(through));
    }
    leader.asks(last);
    settled().await;
    assert!(stream.is_silent());
    for through in 2..=last {
        acknowledge(&stream, &mut leader, through).await;
    }
    assert_eq!(stream.asked().await, at(last + 1));
    acknowledge(&stream, &mut leader, last + 1).await;
}

#[tokio::test(start_paused = true)]
async fn a_single_commit_is_sent_at_once() {
    let mut follower = Follower::new();
    let mut leader = Leader::of(&follower).await;
    let begun = Instant::now();
    leader.requests.send(commits(0)).unwrap();
    leader.is_done();
    let mut stream = follower.stream().await;
    assert_eq!(stream.asks().await.entries, []);
    assert!(begun.elapsed() < COMMIT_DELAY);
    acknowledge(&stream, &mut leader, 0).await;
    assert!(leader.told.recv().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn an_unexpected_answer_ends_the_pipeline() {
    let mut follower = Follower::new();
    let mut leader = Leader::of(&follower).await;
    leader.asks(0);
    let mut stream = follower.stream().await;
    stream.asked().await;
    stream.says(AppendAnswer::Taken);
    stream.says(AppendAnswer::Taken);
    leader.hears(1).await;
    let error = leader.fails().await.to_string();
    assert!(error.contains("without a request"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn an_older_member_gets_one_call_at_a_time() {
    let mut follower = Follower::older();
    let mut leader = Leader::of(&follower).await;
    leader.asks(0);
    leader.asks(1);
    leader.asks(2);
    for through in 1..=3 {
        let call = follower.call().await;
        assert_eq!(call.asked(), at(through));
        settled().await;
        assert!(!follower.was_asked());
        call.says(AppendAnswer::Taken);
        leader.hears(through).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_older_member_gets_the_remaining_appends_after_the_last_request() {
    let mut follower = Follower::older();
    let mut leader = Leader::of(&follower).await;
    leader.requests.send(commits(1)).unwrap();
    leader.is_done();
    let call = follower.call().await;
    assert_eq!(call.asked(), at(1));
    call.says(AppendAnswer::Taken);
    leader.hears(1).await;
    assert!(leader.told.recv().await.is_none());
    leader.session.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn silence_ends_the_pipeline_and_each_timeout_starts_at_the_previous_answer() {
    let (mut leader, _follower, stream) = two_under_way().await;
    let begun = Instant::now();
    tokio::time::sleep(Duration::from_millis(1500)).await;
    acknowledge(&stream, &mut leader, 2).await;
    let error = leader.fails().await;
    assert!(matches!(error, RPCError::Network(_)), "{error}");
    let waited = begun.elapsed();
    let (least, most) = (Duration::from_millis(3500), Duration::from_millis(3510));
    assert!((least..most).contains(&waited), "{waited:?}");
}
