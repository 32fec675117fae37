//! A side that is a cluster. The answers of its members become one `status`, which is that of its leader.
//!
//! Stored since cluster version 8: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::managed::state::{ManagedState, Relation};
use crate::managed::status::{Role, Status, flag, output};
use crate::managed::topology::Topology;

const MAX_ANCESTORS: usize = 16;
const MAX_HEALING_MS: u64 = 3_600_000;

type Outputs = BTreeMap<String, String>;

/// What the `status` of a side says about its members.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Cluster {
    /// The agent of the member that leads, or has led last.
    pub leader: String,
    /// In the order of the file.
    pub members: Vec<Member>,
    /// The time that the side may need to get another leader by itself.
    pub healing_ms: u64,
    /// It runs, and `start` would correct how it follows the other side.
    pub(crate) needs_start: bool,
    pub(crate) ancestors: Vec<Ancestor>,
}

/// One server of a side.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Member {
    /// Its agent.
    pub agent: String,
    /// Its role, or why that is not known.
    pub role: Result<Role, String>,
    /// It receives writes, and has the history of its leader.
    pub follows: bool,
}

/// An earlier lineage, and the position at which the next one has left it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Ancestor {
    pub(crate) lineage: String,
    pub(crate) end: u64,
}

/// The answer of one member.
struct Answer<'a> {
    agent: &'a str,
    status: Status,
    leads: bool,
    /// `stop` or `follow` keeps the side from electing a leader, until `start`.
    is_held: bool,
    needs_start: bool,
    healing_ms: u64,
    ancestors: Vec<Ancestor>,
}

impl Ancestor {
    pub(crate) fn contains(&self, status: &Status) -> bool {
        status.lineage.as_ref() == Some(&self.lineage) && status.position <= Some(self.end)
    }
}

impl<'a> Answer<'a> {
    fn parse(agent: &'a str, outputs: &Outputs) -> Result<Answer<'a>, String> {
        let ancestors = output(outputs, "ancestors").unwrap_or_default().rsplit(',').filter_map(|text| {
            let (lineage, end) = text.split_once('@')?;
            Some(Ancestor { lineage: lineage.to_owned(), end: end.parse().ok()? })
        });
        let seconds = output(outputs, "heals").and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
        Ok(Answer {
            agent,
            status: Status::parse(outputs, Topology::Replicated)?,
            leads: flag(outputs, "leads"),
            is_held: flag(outputs, "held"),
            needs_start: flag(outputs, "needs_start"),
            healing_ms: seconds.saturating_mul(1000).min(MAX_HEALING_MS),
            ancestors: ancestors.take(MAX_ANCESTORS).collect(),
        })
    }

    /// Whether the other has nothing that is foreign to its history.
    fn contains(&self, other: &Answer<'_>) -> bool {
        let is_ancestor =
            |one: &Answer<'_>, of: &Answer<'_>| of.ancestors.iter().any(|own| own.contains(&one.status));
        other.status.lineage.is_none()
            || other.status.lineage == self.status.lineage
            || is_ancestor(other, self)
            || is_ancestor(self, other)
    }
}

impl Status {
    /// Combines the outputs of each member's agent. `former` is the agent of the last leader.
    ///
    /// # Errors
    /// If a member that may be the leader has not answered.
    pub fn of_members(all: &[(&str, Result<Outputs, String>)], former: &str) -> Result<Status, String> {
        let parsed = Vec::from_iter(
            all.iter().map(|(agent, outputs)| Answer::parse(agent, outputs.as_ref().map_err(String::clone)?)),
        );
        let answers = || parsed.iter().flatten();
        let rank = |one: &&Answer<'_>| (one.status.role == Role::Primary, one.leads, one.status.position);
        let leader = answers().filter(|one| one.leads || one.status.role == Role::Primary).max_by_key(rank);
        let is_held = answers().any(|one| one.is_held);
        let mut failures =
            all.iter().zip(&parsed).filter_map(|((agent, _), one)| Some((agent, one.as_ref().err()?)));
        if let Some((agent, why)) = failures.next().filter(|_| leader.is_none() && !is_held) {
            return Err(format!("on {agent}, {why}"));
        }
        let last = leader.or(answers().find(|one| one.agent == former));
        let speaker = last.or(answers().next()).ok_or("it has no member")?;
        let mut status = speaker.status.clone();
        if leader.is_none() || status.role == Role::Stopped {
            status.role = if is_held { Role::Stopped } else { Role::Starting };
        }
        // Only the last leader is sure to have all writes, and a held side starts as a whole.
        if last.is_none() || is_held && answers().any(|one| one.status.lineage != status.lineage) {
            (status.position, status.lineage) = (None, None);
        }
        let has_one_history = answers().all(|one| speaker.contains(one));
        status.follows &= status.role == Role::Standby && has_one_history;
        status.warning = status.warning.or_else(|| answers().find_map(|one| one.status.warning.clone()));
        status.listeners = answers().fold(0, |sum, one| sum.wrapping_add(one.status.listeners));
        let members = all.iter().zip(&parsed).map(|((agent, _), answer)| Member {
            agent: (*agent).to_owned(),
            role: answer.as_ref().map(|one| one.status.role).map_err(String::clone),
            follows: answer.as_ref().is_ok_and(|one| one.status.follows && speaker.contains(one)),
        });
        status.cluster = Some(Box::new(Cluster {
            leader: last.map_or(former, |one| one.agent).to_owned(),
            members: members.collect(),
            healing_ms: answers().map(|one| one.healing_ms).max().unwrap_or(0),
            needs_start: speaker.needs_start && has_one_history,
            ancestors: speaker.ancestors.clone(),
        }));
        Ok(status)
    }
}

impl ManagedState {
    /// The members of a side, by its last answer.
    pub fn cluster(&self, region: &str) -> Option<&Cluster> {
        self.sides.get(region)?.status.as_ref()?.cluster.as_deref()
    }

    /// Notes an election within a side, before its answer is judged. The primary's copy may show it first.
    pub(super) fn note_election(&mut self, region: &str, status: &Status, now_ms: u64) {
        let Some(cluster) = &status.cluster else { return };
        let is_new = self.cluster(region).is_some_and(|old| old.leader != cluster.leader);
        let is_primary = self.primary.as_deref() == Some(region);
        let Some(side) = self.sides.get_mut(region) else { return };
        if is_new {
            (side.restarted_ms, side.since_ms) = (now_ms, now_ms);
            self.routed.take_if(|_| is_primary);
        }
        let counts = match is_primary {
            true => status.role == Role::Primary,
            false => status.follows && side.relation == Relation::Copy,
        };
        if counts && self.promotion.is_none() {
            self.history.continue_in(status.lineage.as_ref(), &cluster.ancestors);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each member has its outputs as `NAME=VALUE` words. One without any does not answer. The first has led last.
    fn combine(members: [&str; 2]) -> String {
        let outputs = |text: &str| {
            let pairs = text.split(' ').filter_map(|word| word.split_once('='));
            (!text.is_empty())
                .then(|| pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
        };
        let all = Vec::from_iter(
            ["a", "b"].into_iter().zip(members.map(|text| outputs(text).ok_or("silent".to_owned()))),
        );
        Status::of_members(&all, "a").map_or_else(
            |why| why,
            |status| {
                let follows = if status.follows { " follows" } else { "" };
                format!(
                    "{} {} {:?}{follows}",
                    status.cluster.unwrap().leader,
                    status.role.word(),
                    status.position
                )
            },
        )
    }

    #[test]
    fn a_side_has_the_status_of_its_leader() {
        let (primary, replica) =
            ("role=primary position=9 lineage=1", "role=standby position=7 lineage=1 follows=x");
        let stopped = "role=stopped position=9 lineage=1";
        let leads = "role=standby position=8 lineage=2 ancestors=1@7 follows=x leads=true";
        let held = |text: &str| format!("{text} held=true");
        for (story, members, expected) in [
            ("a dead replica", ["", primary], "b primary Some(9)"),
            ("a silent leader", ["", replica], "on a, silent"),
            ("an election", [stopped, replica], "a starting Some(9)"),
            ("a restart", [&format!("{stopped} leads=true"), ""], "a starting Some(9)"),
            (
                "a deposed primary",
                [primary, "role=primary position=8 lineage=2 leads=true"],
                "b primary Some(8)",
            ),
            ("a standby cluster", [replica, leads], "b standby Some(8) follows"),
            ("a member beyond the fork", [stopped, leads], "b standby Some(8)"),
            ("a planned stop", [&held(stopped), ""], "a stopped Some(9)"),
            ("the same without its leader", ["", &held(replica)], "a stopped None"),
            ("half of a `follow`", ["role=stopped position=9 lineage=2", &held(stopped)], "a stopped None"),
        ] {
            assert_eq!(combine(members), expected, "{story}");
        }
    }
}
