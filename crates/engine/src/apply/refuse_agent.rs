//! Records that an agent was not admitted.

use crate::log::{Answer, Moment, Reply};
use crate::schedule::wake::WakeScope;
use crate::state::State;
use crate::state::agents::RefusedAgent;

impl State {
    /// Records that an agent was refused, so that steps waiting for one in its region can say so.
    pub(super) fn refuse_agent(&mut self, at: Moment, agent: &str, region: &str, reason: &str) -> Reply {
        let turned_away = RefusedAgent { region: region.to_owned(), reason: reason.to_owned() };
        self.agents.turned_away.0.insert(agent.to_owned(), turned_away);
        self.wake_waiting_runs(at, WakeScope::Anything);
        Ok(Answer::Done)
    }
}
