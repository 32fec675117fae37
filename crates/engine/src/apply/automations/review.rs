//! Lets all automations act whose time has come, and sets their alarm.

use crate::log::Moment;
use crate::state::State;

impl State {
    /// Notifies people of silent regions, fires triggers, and begins drills and watches.
    pub(crate) fn review_automations(&mut self, at: Moment) {
        let (fell_silent, silence_ms) =
            self.contacts.mark_silent_regions(&self.agents, at.stamp.time_ms, self.rules());
        let (changes, condition_ms) = self.changed_conditions(at);
        let alarms = [silence_ms, condition_ms, self.begin_due_drills(at), self.begin_watches(at)];
        self.automations.reset_alarm(alarms.into_iter().flatten().min());
        self.send_bursts(at);
        for region in fell_silent {
            self.report_silence(at, region);
        }
        for change in &changes {
            self.follow_condition(at, change);
        }
        if self.rules().has_lasting_conditions() {
            self.report_held_starts(at);
            self.try_held_starts(at);
        }
        if self.rules().guards_steps() {
            self.report_stalled_triggers(at);
        }
        if self.rules().judges_serving() {
            self.follow_service_conditions(at, |_| true);
            self.remind_of_questions(at);
            // The alarm was reset, so each open outage must set it again.
            let open = self
                .services
                .by_name()
                .iter()
                .filter(|(_, record)| record.outage.is_some_and(|outage| !outage.is_reported));
            self.report_outages(at, &open.map(|(name, _)| name.clone()).collect());
        }
    }
}
