//! An operator who changes the members with the real client, has bad luck, and believes `cluster status`.

use std::time::Duration;

use baton_client::view::ClusterStatus;
use baton_client::{Client, Error, Origin, Start};
use tokio::time::{sleep, timeout};

use super::Tally;
use super::laws::{self, Law, allows_loss, voters};
use super::machines::{Machines, address, region};
use crate::coordinator::Setup;

/// How many commands one seed gives.
const COMMANDS: usize = 10;
const MAX_MEMBERS: usize = 6;
/// How long the operator waits for a command that nobody interrupts.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2);
/// Its runs end by themselves, so that a snapshot has an archive to fetch.
const PLAN: &str = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p, owner: sre}, spec: {steps: [{name: a, wait: 1ms}]}}";

#[derive(Debug, Clone, Copy)]
enum Change {
    Add(u64),
    Promote(u64),
    Remove(u64),
}

impl Change {
    fn subject(self) -> u64 {
        let (Change::Add(id) | Change::Promote(id) | Change::Remove(id)) = self;
        id
    }

    /// One of its log entries, counted from 1. Mostly it is the one with the joint configuration.
    fn pick_entry(self) -> u64 {
        match self {
            Change::Add(_) => 1,
            Change::Promote(_) => pick(&[1, 1, 1, 2]),
            Change::Remove(_) => pick(&[1, 2, 2, 2, 3]),
        }
    }

    fn is_done(self, status: &ClusterStatus) -> bool {
        let is_member = status.members.iter().any(|member| member.id == self.subject());
        match self {
            Change::Add(_) => is_member,
            Change::Promote(id) => voters(status).contains(&id),
            Change::Remove(_) => !is_member,
        }
    }
}

/// What happens to a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mishap {
    /// As many members as the cluster can spare are down before it begins, among them the one that it names.
    MemberIsDown,
    Interrupted,
    LeaderKilled,
    InterruptedAndLeaderKilled,
    /// The member that the command names is killed.
    SubjectKilled,
}

pub(super) struct Operator {
    machines: Machines,
    setup: Setup,
    tally: Tally,
}

impl Operator {
    pub(super) fn new(machines: Machines, setup: Setup, tally: Tally) -> Self {
        Self { machines, setup, tally }
    }

    pub(super) async fn work(self) -> Law {
        self.found().await?;
        // The first snapshot then knows only the founders.
        self.start_runs(self.setup.snapshot_after / 2).await;
        let mut status = self.heal().await?;
        for _ in 0..COMMANDS {
            let change = self.choose_change(&status).await;
            self.give_command(change, &status).await?;
            self.recover(change).await?;
            status = self.complete(change).await?;
        }
        Ok(())
    }

    /// Starts the first members, and kills some of them while they found the cluster.
    async fn found(&self) -> Law {
        let founders: Vec<u64> = (1..=self.setup.members as u64).collect();
        founders.iter().for_each(|id| self.machines.start(*id));
        for _ in 0..fastrand::u8(1..4) {
            sleep(Duration::from_millis(fastrand::u64(1..250))).await;
            self.machines.kill(if fastrand::bool() { 1 } else { pick(&founders) });
            self.tally.count("kills during the founding");
            sleep(Duration::from_millis(fastrand::u64(1..400))).await;
            self.test_promise(None).await?;
            self.machines.start_all();
        }
        self.heal().await?;
        self.test_promise(None).await?;
        self.machines.start_all();
        let registered = self.machines.client().register_plan(PLAN, &Origin::new("operator")).await;
        registered.map(drop).map_err(|error| format!("the plan cannot be registered: {error}"))
    }

    async fn heal(&self) -> Law<ClusterStatus> {
        self.machines.start_all();
        laws::require_write(self.machines.client(), "all machines were started").await?;
        laws::require_health(self.machines.client()).await
    }

    async fn start_runs(&self, count: u64) {
        let (client, mode) = (self.machines.client(), "graceful".into());
        let start = Start { plan: "p".into(), mode, queue: true, ..Start::default() };
        for _ in 0..count {
            // The runs only fill the log and the archive.
            let _ = client.start_run(&start, &Origin::new("operator")).await;
        }
    }

    /// Keeps the cluster near three voters, so that members are replaced again and again.
    async fn choose_change(&self, status: &ClusterStatus) -> Change {
        let voters = voters(status);
        let learner = status.members.iter().map(|member| member.id).find(|id| !voters.contains(id));
        let shrinks = status.members.len() >= MAX_MEMBERS || voters.len() > pick(&[1, 2, 2, 2, 2, 2, 3, 3]);
        match learner {
            Some(id) if fastrand::u8(..8) == 0 => Change::Remove(id),
            Some(id) => Change::Promote(id),
            None if shrinks => Change::Remove(pick(&voters)),
            None => {
                let id = self.machines.next_id();
                self.machines.start(id);
                self.pause(2).await;
                Change::Add(id)
            }
        }
    }

    /// Gives a command, which meets a mishap at any point.
    async fn give_command(&self, change: Change, status: &ClusterStatus) -> Law {
        use Mishap::*;
        let mishap = pick(&[
            MemberIsDown,
            Interrupted,
            Interrupted,
            LeaderKilled,
            InterruptedAndLeaderKilled,
            InterruptedAndLeaderKilled,
            SubjectKilled,
        ]);
        let subject = change.subject();
        if allows_loss(status) && (mishap == MemberIsDown || fastrand::u8(..4) == 0) {
            // It misses this change, and may need a snapshot afterwards.
            self.lose_voter(status, Some(change)).await?;
        }
        self.start_runs(fastrand::u64(..3)).await;
        // The client finds the leader first, so that the mishap meets the change and not the search.
        let client = self.machines.client();
        laws::require_write(client.clone(), "the runs were started").await?;
        let before = client.cluster_status().await.map_err(|error| format!("no status: {error}"))?;
        if mishap == MemberIsDown && (allows_loss(&before) || !voters(&before).contains(&subject)) {
            self.machines.kill(subject);
        }
        println!("{:?}: {change:?}, {mishap:?}, voters {:?}", turmoil::elapsed(), voters(&before));
        let mut command = Box::pin(timeout(COMMAND_TIMEOUT, self.send(client, change)));
        let was_running = tokio::select! {
            _ = &mut command => false,
            () = self.wait_for_moment(change, &before), if mishap != MemberIsDown => true,
        };
        match mishap {
            LeaderKilled | InterruptedAndLeaderKilled => self.machines.kill(before.leader.unwrap_or(subject)),
            SubjectKilled => self.machines.kill(subject),
            MemberIsDown | Interrupted => {}
        }
        if was_running && matches!(mishap, LeaderKilled | SubjectKilled) {
            let _ = (&mut command).await;
        }
        drop(command);
        self.count(change, mishap, was_running);
        // A request that is still on its way would be a new change, of which no status can know.
        sleep(Duration::from_millis(4 * self.setup.delay_ms)).await;
        if matches!(mishap, MemberIsDown | Interrupted) {
            let after = format!("{change:?} ({mishap:?}) in {before:?}");
            laws::require_write(self.machines.client(), &after).await?;
        }
        Ok(())
    }

    /// Waits for any moment of a command, and mostly for one of the short ones between its log entries.
    async fn wait_for_moment(&self, change: Change, before: &ClusterStatus) {
        let leader = before.members.iter().find(|member| member.role == "leader");
        let Some(leader) = leader.filter(|_| fastrand::u8(..4) > 0) else { return self.pause(12).await };
        let entry = leader.last_log.unwrap_or(0) + change.pick_entry();
        while !self.machines.has_appended(leader.id, entry) {
            sleep(Duration::from_millis(1)).await;
        }
        if fastrand::u8(..4) == 0 {
            self.pause(2).await;
        }
    }

    fn count(&self, change: Change, mishap: Mishap, was_running: bool) {
        self.tally.count(match change {
            Change::Add(_) => "changes: add",
            Change::Promote(_) => "changes: promote",
            Change::Remove(_) => "changes: remove",
        });
        self.tally.count(&format!("mishaps: {mishap:?}"));
        if was_running {
            self.tally.count("mishaps before the answer");
        }
    }

    async fn send(&self, client: Client, change: Change) -> Result<u64, Error> {
        match change {
            Change::Add(id) => client.add_member(id, &region(id), &address(id)).await,
            Change::Promote(id) => client.promote_member(id).await,
            Change::Remove(id) => {
                self.machines.allow_exit(id);
                client.remove_member(id).await
            }
        }
    }

    /// Tests the status that follows a command. Then makes the newest voter the leader, if possible.
    async fn recover(&self, change: Change) -> Law {
        if fastrand::bool() {
            self.pause(60).await;
        }
        self.test_promise(Some(change)).await?;
        if let Some(newest) = self.status().await.and_then(|status| status.leader.and(voters(&status).pop()))
        {
            // Its snapshot may be older than its membership. A refusal changes nothing.
            let _ =
                self.machines.client().with_deadline(COMMAND_TIMEOUT).transfer_leader(0, Some(newest)).await;
        }
        Ok(())
    }

    /// Repeats the command, unless it has taken effect. A cluster that is healthy again must accept it.
    async fn complete(&self, change: Change) -> Law<ClusterStatus> {
        self.heal().await?;
        self.test_promise(Some(change)).await?;
        let mut status = self.heal().await?;
        if change.is_done(&status) {
            self.tally.count("changes that were complete without another command");
        } else {
            let repeated = self.send(self.machines.client(), change).await;
            repeated.map_err(|error| format!("{change:?} cannot be repeated: {error}"))?;
            status = laws::require_health(self.machines.client()).await?;
        }
        if !change.is_done(&status) {
            return Err(format!("{change:?} was acknowledged, and the status is {status:?}"));
        }
        if let Change::Remove(id) = change {
            self.machines.scrap(id);
        }
        self.tally.count("changes");
        Ok(status)
    }

    /// If the status says that a member may be lost, kills one and expects a write.
    async fn test_promise(&self, change: Option<Change>) -> Law {
        let Some(status) = self.status().await.filter(allows_loss) else { return Ok(()) };
        self.machines.start(self.lose_voter(&status, change).await?);
        Ok(())
    }

    /// Kills a voter that this status allows to lose, and expects a write. Returns its id.
    async fn lose_voter(&self, status: &ClusterStatus, change: Option<Change>) -> Law<u64> {
        let mut others = voters(status);
        // The member that comes or goes is in fewer majorities than the others, so its loss proves less.
        others.retain(|id| Some(*id) != change.map(Change::subject));
        let lost = pick(&others);
        println!("{:?}: member {lost} is lost, of {:?}", turmoil::elapsed(), voters(status));
        self.machines.kill(lost);
        self.tally.count(laws::PROMISES);
        let after = format!("the loss of member {lost}, which this status allowed: {status:?}");
        laws::require_write(self.machines.client(), &after).await.map(|()| lost)
    }

    async fn status(&self) -> Option<ClusterStatus> {
        self.machines.client().with_deadline(COMMAND_TIMEOUT).cluster_status().await.ok()
    }

    /// A random time, up to what so many messages and syncs take one after the other.
    fn hops(&self, most: u64) -> Duration {
        Duration::from_millis(fastrand::u64(1..=most * (self.setup.delay_ms + self.setup.sync_ms / 2)))
    }

    async fn pause(&self, most_hops: u64) {
        sleep(self.hops(most_hops)).await;
    }
}

fn pick<T: Copy>(choices: &[T]) -> T {
    choices[fastrand::usize(..choices.len())]
}
