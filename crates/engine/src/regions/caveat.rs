//! Decides whether a silent region might not be lost: processes may be restarting, or one machine may have failed
//! alone.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::collections::BTreeSet;

use baton_plan::since::Rules;
use serde::{Deserialize, Serialize};

use crate::agents::state::Agent;
use crate::legacy::Recorded;
use crate::log::SilentCoordinators;
use crate::regions::objection::CaveatCause;
use crate::sabotage::{self, Bug};

/// Agents that were heard this long before the last of their region say something about its silence. Those that were
/// stopped, or are alone, are usually back within this time.
const RECENT_MS: u64 = 300_000;

/// Why a silent region might not be lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caveat {
    /// The cause.
    pub reason: Recorded<CaveatCause>,
    /// Until this cluster time the region does not count as silent. After that, people are asked.
    pub until_ms: u64,
    /// The only reason for the caveat is that too few machines fell silent.
    pub is_about_number: bool,
}

/// Judges a region without a live agent by its agents and coordinators. In a real loss, several processes vanish at
/// once, and none of them announces a stop.
pub(crate) fn judge<'a>(
    agents: impl Iterator<Item = &'a Agent> + Clone,
    coordinators: SilentCoordinators,
    rules: Rules,
) -> Option<Caveat> {
    if sabotage::planted(Bug::AnySilence) {
        return None;
    }
    let (last_ms, stopped, vanished) = split_recent(agents);
    let are_half_stopped =
        vanished.len() + coordinators.vanished as usize <= stopped.len() + coordinators.stopped as usize;
    let (reason, is_about_number) = match vanished.as_slice() {
        [] if stopped.is_empty() => (CaveatCause::NoAgents, false),
        _ if are_half_stopped => (CaveatCause::ProcessesStopped, false),
        [] => (CaveatCause::AgentsStopped, false),
        _ if coordinators.vanished > 0 || count_boots(&vanished) > 1 => return None,
        [only] => (CaveatCause::OneAgent(only.join.instance.agent.clone()), true),
        _ => (CaveatCause::OneMachine, true),
    };
    let stopped_ms = stopped.iter().filter_map(|agent| agent.stopped_ms).max();
    Some(Caveat {
        reason: Recorded::new(reason, rules),
        until_ms: stopped_ms.unwrap_or(last_ms) + RECENT_MS,
        is_about_number,
    })
}

/// How many machines of a region fell silent together. A coordinator may share its machine with an agent.
pub(super) fn count_machines<'a>(
    agents: impl Iterator<Item = &'a Agent> + Clone,
    coordinators: SilentCoordinators,
) -> u32 {
    let (_, _, vanished) = split_recent(agents);
    u32::try_from(count_boots(&vanished)).unwrap_or(u32::MAX).max(coordinators.vanished)
}

/// When the last agent fell silent, and those that did so with it: the ones that were stopped, and the others.
fn split_recent<'a>(
    agents: impl Iterator<Item = &'a Agent> + Clone,
) -> (u64, Vec<&'a Agent>, Vec<&'a Agent>) {
    let last_ms = agents.clone().map(|agent| agent.since_ms).max().unwrap_or_default();
    let recent = agents.filter(|agent| agent.since_ms + RECENT_MS >= last_ms);
    let (stopped, vanished) = recent.partition(|agent| agent.stopped_ms.is_some());
    (last_ms, stopped, vanished)
}

fn count_boots(agents: &[&Agent]) -> usize {
    agents.iter().map(|agent| &agent.join.boot).collect::<BTreeSet<_>>().len()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::log::{AgentInstance, Join, Moment};

    fn judge<'a>(
        agents: impl Iterator<Item = &'a Agent> + Clone,
        coordinators: SilentCoordinators,
    ) -> Option<Caveat> {
        super::judge(agents, coordinators, Rules::of(baton_plan::stored::NEWEST))
    }

    fn agent(name: &str, boot: &str, since_ms: u64, stopped_ms: Option<u64>) -> Agent {
        let instance = AgentInstance { agent: name.into(), incarnation: "1".into() };
        let region = "east".into();
        let host = String::new();
        let labels = BTreeMap::new();
        let join = Join { instance, region, host, boot: boot.into(), slots: 1, labels };
        Agent { live: false, since_ms, stopped_ms, ..Agent::new(join, Moment::default()) }
    }

    #[test]
    fn a_region_is_lost_if_several_processes_vanish_together() {
        let none = SilentCoordinators::default();
        let lost = SilentCoordinators { stopped: 0, vanished: 1 };
        let one = agent("a", "1", 9, None);
        let beside = agent("b", "1", 9, None);
        let other = agent("c", "2", 9, None);
        assert_eq!(judge([&one].into_iter(), lost), None);
        assert_eq!(judge([&one, &other].into_iter(), none), None);
        let alone = judge([&one].into_iter(), none).unwrap();
        assert!(alone.reason.is(&CaveatCause::OneAgent("a".into())));
        assert_eq!(alone.until_ms, 300_009);
        let beside = judge([&one, &beside].into_iter(), none).unwrap();
        assert!(beside.reason.is(&CaveatCause::OneMachine) && beside.is_about_number);
        assert_eq!(count_machines([&one, &other].into_iter(), none), 2);
    }

    #[test]
    fn agents_that_were_stopped_are_no_loss() {
        let gone = agent("a", "1", 9, None);
        let stopped = agent("b", "2", 9, Some(5));
        let none = SilentCoordinators::default();
        let caveat = judge([&stopped].into_iter(), none).unwrap();
        assert!(caveat.until_ms == 300_005 && !caveat.is_about_number);
        assert!(judge([&gone, &stopped].into_iter(), none).is_some(), "half of them are not enough");
        let old = agent("c", "3", 1_000_000, None);
        assert_eq!(judge([&stopped, &old].into_iter(), SilentCoordinators { stopped: 0, vanished: 1 }), None);
    }

    #[test]
    fn coordinators_that_were_stopped_are_no_loss() {
        let gone = [agent("a", "1", 9, None), agent("b", "2", 9, None)];
        let stopped = SilentCoordinators { stopped: 2, vanished: 0 };
        assert!(judge(gone.iter(), stopped).is_some(), "half of the processes are not enough");
        let partly = SilentCoordinators { stopped: 1, vanished: 1 };
        assert_eq!(judge(gone.iter(), partly), None);
    }
}
