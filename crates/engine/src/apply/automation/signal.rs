//! Fires the triggers that match a signal, in cluster versions before `alert` took that over.

use std::collections::BTreeSet;

use super::alert::cause;
use super::fire::Cause;
use crate::log::{Answer, Moment, Reply, Signal};
use crate::state::State;
use crate::state::automations::ReceivedSignal;

impl State {
    /// Keeps a signal, and lets the triggers fire that wait for it. The end of an alert starts nothing.
    pub(in crate::apply) fn receive_signal(&mut self, at: Moment, signal: &Signal) -> Reply {
        self.automations.0.keep(ReceivedSignal { at, signal: signal.clone() });
        if signal.resolved {
            return Ok(Answer::Done);
        }
        self.stop_drills_by_signal(at, &signal.labels, &BTreeSet::new());
        let (labels, began_wall_ms) = (signal.labels.clone(), Some(at.stamp.wall_ms));
        let cause = Cause { text: cause(signal), labels, began_wall_ms };
        for name in self.triggers_matching(&signal.labels) {
            self.fire(at, &name, &cause);
        }
        Ok(Answer::Done)
    }
}
