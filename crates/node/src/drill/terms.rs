//! Decides whether the leader can be taken away now. It is pure, except that it polls every voter.

use baton_api::{DrillTerms, Identity, MemberClock};
use baton_engine::State;
use baton_engine::command::LeaderFault;

use crate::clock::wall_ms;
use crate::raft::Cluster;

/// What the leader learned from a member with a vote.
struct Voter {
    id: u64,
    region: String,
    answer: Option<Identity>,
}

impl Cluster {
    /// The reasons not to take the leader away now, and the clock offsets with which the gap is measured.
    pub(crate) async fn drill_terms(&self, how: LeaderFault, despite_runs: bool) -> DrillTerms {
        let voters = self.voters();
        let asked = voters.iter().map(async |(id, member)| {
            let before = wall_ms();
            let answer = self.reach(*id, member).await;
            let clock = answer
                .as_ref()
                .filter(|answer| answer.wall_ms != 0)
                .map(|answer| MemberClock { id: *id, ahead_ms: answer.wall_ms - before.midpoint(wall_ms()) });
            (Voter { id: *id, region: member.region.clone(), answer }, clock)
        });
        let (voters, clocks): (Vec<_>, Vec<_>) = futures::future::join_all(asked).await.into_iter().unzip();
        let recoveries = if despite_runs { Vec::new() } else { self.read(recoveries) };
        let mut hindrances = hindrances(how, &voters, &recoveries);
        if hindrances.is_empty() && how != LeaderFault::Transfer {
            hindrances.extend(self.quorum_warning().await);
        }
        DrillTerms { hindrances, clocks: clocks.into_iter().flatten().collect() }
    }

    /// Refuses to remove the leader now, with all reasons.
    pub(crate) async fn check_drill_terms(&self, how: LeaderFault, despite_runs: bool) -> Result<(), String> {
        let hindrances = self.drill_terms(how, despite_runs).await.hindrances;
        if hindrances.is_empty() { Ok(()) } else { Err(hindrances.join("\n")) }
    }
}

/// Runs in progress that are real recoveries: their plans promise a recovery time.
fn recoveries(state: &State) -> Vec<String> {
    let runs = state.active.iter().map(|id| &state.runs[id]);
    let real = runs.filter(|run| !run.drill && state.version_of(run).plan.recovery.rto_ms().is_some());
    real.map(|run| run.id.clone()).collect()
}

fn hindrances(how: LeaderFault, voters: &[Voter], recoveries: &[String]) -> Vec<String> {
    let mut hindrances: Vec<_> = voters.iter().filter_map(voter_blocker).collect();
    let least = if how == LeaderFault::Transfer { 2 } else { 3 };
    if voters.len() < least {
        hindrances.push(format!(
            "the cluster has {} coordinator(s) with a vote, and would stop without the leader: add more with `baton cluster \
             add` until it has at least {least}",
            voters.len()
        ));
    }
    let forbid = voters.iter().filter(|voter| {
        how != LeaderFault::Transfer
            && voter.answer.as_ref().is_some_and(|answer| answer.wall_ms != 0 && !answer.drills)
    });
    let forbid: Vec<_> = forbid.map(|voter| voter.id.to_string()).collect();
    if !forbid.is_empty() {
        hindrances.push(format!(
            "the configuration does not allow drills that freeze, kill or cut off a coordinator: set `drills = true` in the file that \
             `baton server --config` names, and restart one by one: coordinator {}",
            forbid.join(", ")
        ));
    }
    if !recoveries.is_empty() {
        hindrances.push(format!(
            "a recovery is in progress: {}; wait until it has ended, or use `baton drill leader --despite-runs`",
            recoveries.join(", ")
        ));
    }
    hindrances
}

fn voter_blocker(voter: &Voter) -> Option<String> {
    let Voter { id, region, answer } = voter;
    match answer {
        None => Some(format!("coordinator {id} in {region} does not answer: bring it back first")),
        Some(answer) if !answer.cannot_write.is_empty() => {
            Some(format!("coordinator {id} in {region} takes no writes: {}", answer.cannot_write))
        }
        Some(answer) if answer.wall_ms == 0 => {
            Some(format!("coordinator {id} in {region} runs a release without drills: upgrade it first"))
        }
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voter(id: u64, drills: bool) -> Voter {
        let answer = Some(Identity { wall_ms: 1, drills, ..Identity::default() });
        Voter { id, region: "west".into(), answer }
    }

    #[test]
    fn a_whole_cluster_can_do_without_its_leader() {
        let voters = [voter(1, true), voter(2, true), voter(3, true)];
        for how in [LeaderFault::Transfer, LeaderFault::Freeze, LeaderFault::Kill] {
            assert_eq!(hindrances(how, &voters, &[]), Vec::<String>::new());
        }
    }

    #[test]
    fn only_a_handover_needs_no_permission() {
        let voters = [voter(1, true), voter(2, false), voter(3, false)];
        assert_eq!(hindrances(LeaderFault::Transfer, &voters, &[]), Vec::<String>::new());
        let refused = hindrances(LeaderFault::Kill, &voters, &[]);
        assert!(refused[0].contains("`drills = true`"), "{refused:?}");
        assert!(refused[0].ends_with("coordinator 2, 3"), "{refused:?}");
    }

    #[test]
    fn the_leader_stays_while_another_is_missing_or_old() {
        let mut voters = [voter(1, true), voter(2, true), voter(3, true)];
        voters[1].answer = None;
        voters[2].answer = Some(Identity::default());
        let refused = hindrances(LeaderFault::Transfer, &voters, &[]);
        assert!(refused[0].contains("coordinator 2 in west does not answer"), "{refused:?}");
        assert!(refused[1].contains("coordinator 3 in west runs a release without drills"), "{refused:?}");
    }

    #[test]
    fn two_coordinators_cannot_lose_one() {
        let voters = [voter(1, true), voter(2, true)];
        assert_eq!(hindrances(LeaderFault::Transfer, &voters, &[]).len(), 0);
        assert_eq!(hindrances(LeaderFault::Freeze, &voters, &[]).len(), 1);
    }

    #[test]
    fn a_recovery_in_progress_comes_first() {
        let voters = [voter(1, true), voter(2, true), voter(3, true)];
        let refused = hindrances(LeaderFault::Transfer, &voters, &["shop-failover-3".into()]);
        assert!(refused[0].contains("shop-failover-3"), "{refused:?}");
    }
}
