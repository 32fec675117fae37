//! Finding the leader, and finding the next one.

use tokio::net::TcpListener;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_for};
use crate::leader::Leader;
use crate::targets::server::free_port;

/// One server is dead, and one accepts connections and never answers. The third is a follower that names the leader,
/// which is not on the agent's list.
#[tokio::test(flavor = "multi_thread")]
async fn the_leader_is_found_through_a_follower_past_the_dead_and_the_silent() {
    let dead = format!("127.0.0.1:{}", free_port());
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (follower, leader) = (Leader::start().await, Leader::start().await);
    follower.script(|script| script.succeeded_by = Some(leader.address.clone()));
    let silent_address = silent.local_addr().unwrap();
    let servers = format!("{dead},{silent_address},{}", follower.address);
    let bench = Bench::start_with(leader, servers).await;
    bench.execute(bench.script(7, "exit 0")).await.assert_success();
}

/// M03 to M06 from the agent's side: nothing that runs notices that leaders come and go.
#[tokio::test(flavor = "multi_thread")]
async fn a_takeover_disturbs_nothing_that_runs() {
    let (first, second) = (Leader::start().await, Leader::start().await);
    let servers = format!("{},{}", first.address, second.address);
    second.script(|script| {
        script.succeeded_by = Some(first.address.clone());
        script.term = 2;
    });
    let mut bench = Bench::start_with(first.clone(), servers).await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects; until [ -e $D/go ]; do sleep 0.01; done"));
    bench.wait_for_file("effects").await;
    first.script(|script| script.succeeded_by = Some(second.address.clone()));
    second.script(|script| script.succeeded_by = None);
    first.close_session();
    let hello = second.hello(1).await;
    assert_eq!(hello.held.len(), 1);
    bench.leader = second;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects; until [ -e $D/go ]; do sleep 0.01; done"));
    bench.write("go", "");
    bench.leader.report(7).await.assert_success();
    assert_eq!(bench.lines("effects"), ["did"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_agent_comes_back_when_it_may() {
    let leader = Leader::start().await;
    leader.script(|script| script.refuses = Some("the name is taken".into()));
    let servers = leader.address.clone();
    let bench = Bench::start_with(leader, servers).await;
    bench.leader.script(|script| script.refuses = None);
    bench.leader.hello(2).await;
    bench.execute(bench.script(7, "exit 0")).await.assert_success();
}

/// A list of coordinators with one of another cluster on it.
#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_from_another_cluster_does_not_keep_an_agent_from_its_leader() {
    let (stranger, leader) = (Leader::start().await, Leader::start().await);
    stranger.script(|script| script.refuses = Some("its journal belongs elsewhere".into()));
    let servers = format!("{},{}", stranger.address, leader.address);
    let bench = Bench::start_with(leader, servers).await;
    bench.execute(bench.script(7, "exit 0")).await.assert_success();
}

/// A leader that is cut off is left, and its successor is found.
#[tokio::test(flavor = "multi_thread")]
async fn an_older_leader_is_not_followed_again() {
    let bench = Bench::start().await;
    bench.leader.script(|script| {
        script.term = 5;
        script.renews = false;
    });
    bench.leader.hello(2).await;
    let hellos = bench.leader.script(|script| {
        (script.term, script.renews) = (4, true);
        script.hellos.len()
    });
    bench.leader.close_session();
    // This leader renews leases, so an agent that followed it would not connect again.
    bench.leader.hello(hellos + 3).await;
    bench.leader.script(|script| script.term = 5);
    wait_for("the step runs", || {
        bench.leader.assign(bench.script(7, "true"));
        bench.leader.find_report(7)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_says_whether_it_is_stopped_or_killed() {
    let mut bench = Bench::start().await;
    bench.kill_agent();
    assert!(bench.leader.script(|script| script.goodbyes.is_empty()));
    bench.start_agent_and_wait().await;
    bench.terminate_agent();
    assert!(bench.leader.script(|script| !script.goodbyes.is_empty()));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_is_stopped_tells_the_next_leader_if_the_first_dies() {
    let mut bench = Bench::start().await;
    bench.leader.script(|script| script.dies_at_goodbye = true);
    bench.terminate_agent();
    assert!(bench.leader.script(|script| script.goodbyes.len() >= 2));
}
