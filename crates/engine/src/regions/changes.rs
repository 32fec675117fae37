//! All changes to the knowledge about regions.

use baton_plan::plan::RegionLoss;
use baton_plan::since::Rules;
use baton_plan::stored::Since;

use crate::agents::state::Agents;
use crate::log::{ContactUpdate, Moment};
use crate::regions::caveat;
use crate::regions::state::{Contacts, InheritedIsolation, Isolation, Lost, LostRegions};

/// The silence after which people are notified.
const SILENCE_TO_NOTIFY: RegionLoss = RegionLoss { after_ms: 10_000, agree: 2, witnesses: Since(None) };

impl Contacts {
    /// Takes the news about a region. True if a coordinator hears it, and none did before.
    pub(crate) fn observe(&mut self, at: Moment, region: &str, update: &ContactUpdate, rules: Rules) -> bool {
        let contact = self.by_region.entry(region.to_owned()).or_default();
        let is_heard_again = contact.heard_by.is_empty() && !update.heard_by.is_empty();
        contact.observe(at, self.led_since_ms, update, rules);
        is_heard_again
    }

    /// Decides whether a silent region might not be lost. That matters once no agent there is live.
    pub(crate) fn judge_silence(&mut self, region: &str, agents: &Agents, lost: &LostRegions, rules: Rules) {
        if !rules.doubts_silence() || agents.has_live_in(region) {
            return;
        }
        if !self.is_heard(region)
            && let Some(known) = self.returned.get_mut(region)
        {
            known.since_ms = None;
        }
        if let Some(contact) = self.by_region.get_mut(region) {
            let agents = agents.in_region(region);
            contact.machines = caveat::count_machines(agents.clone(), contact.coordinators);
            // A person's declaration, or a confirmed isolation, leaves no doubt.
            contact.caveat = if lost.contains_key(region) {
                None
            } else {
                caveat::judge(agents, contact.coordinators, rules)
            };
        }
    }

    /// Whether a region counts as silent for notifications, or only has to stay silent for the usual time.
    pub(crate) fn is_falling_silent(&self, region: &str, now_ms: u64) -> bool {
        self.silent_from(region, SILENCE_TO_NOTIFY)
            .is_some_and(|from_ms| from_ms <= now_ms + SILENCE_TO_NOTIFY.after_ms)
    }

    /// Notes which regions are silent. Returns those that have just fallen silent, and when the next one may.
    pub(crate) fn mark_silent_regions(
        &mut self,
        agents: &Agents,
        now_ms: u64,
        rules: Rules,
    ) -> (Vec<String>, Option<u64>) {
        let (mut fell_silent, mut later) = (Vec::new(), Vec::new());
        for (region, contact) in &mut self.by_region {
            let from_ms = contact.silent_from(SILENCE_TO_NOTIFY).filter(|_| !agents.has_live_in(region));
            // A witness that misses a round does not end the silence.
            let lasts = rules.notifies_silence_once()
                && contact.is_silent
                && contact.heard_by.is_empty()
                && !agents.has_live_in(region);
            let is_silent = lasts || from_ms.is_some_and(|from_ms| from_ms <= now_ms);
            later.extend(from_ms.filter(|_| !is_silent));
            if !std::mem::replace(&mut contact.is_silent, is_silent) && is_silent {
                fell_silent.push(region.clone());
            }
        }
        (fell_silent, later.into_iter().min())
    }

    /// Leaves out the time in which nobody led: until a leader is there, nobody can act on a silence.
    pub(crate) fn exclude_leaderless_time(&mut self, from_ms: u64, until_ms: u64) {
        self.led_since_ms = until_ms;
        let gap_ms = until_ms.saturating_sub(from_ms);
        for since_ms in self.by_region.values_mut().flat_map(|contact| contact.unanswered.values_mut()) {
            *since_ms = since_ms.saturating_add(gap_ms).min(until_ms);
        }
    }

    /// Notes that a region takes part again, which this run had isolated.
    pub(crate) fn note_return(&mut self, at: Moment, region: &str, run: Option<&str>) {
        let known = self.returned.entry(region.to_owned()).or_default();
        known.since_ms = Some(at.stamp.time_ms);
        known.runs.extend(run.map(str::to_owned));
    }

    /// Forgets all silences, because a backup does not know whether they have lasted.
    pub(crate) fn forget_silences(&mut self) {
        self.by_region.values_mut().for_each(|contact| contact.unanswered.clear());
    }

    pub(crate) fn forget_return(&mut self, region: &str) {
        self.returned.remove(region);
    }

    pub(crate) fn forget_region(&mut self, region: &str) {
        self.by_region.remove(region);
    }

    pub(crate) fn note_join(&mut self, at: Moment, region: &str) {
        self.joined.insert(region.to_owned(), at.index);
    }

    pub(crate) fn note_heard(&mut self, at: Moment, region: &str) {
        self.heard_again.insert(region.to_owned(), at.index);
    }

    pub(crate) fn mark_alive(&mut self, at: Moment, region: &str) {
        self.isolating.remove(region);
        if let Some(known) = self.returned.get_mut(region) {
            known.since_ms.get_or_insert(at.stamp.time_ms);
        }
    }

    pub(crate) fn expect_return(&mut self, region: &str) {
        self.reported_silent.insert(region.to_owned());
    }

    pub(crate) fn expects_return(&self, region: &str) -> bool {
        self.reported_silent.contains(region)
    }

    /// The expected returns that this entry has brought.
    pub(crate) fn take_returns(&mut self, at: Moment, rules: Rules) -> Vec<String> {
        let has_returned = |region: &String| self.heard_again.get(region) == Some(&at.index);
        let regions = Vec::from_iter(self.reported_silent.extract_if(.., has_returned));
        if rules.records_entry_points() {
            self.reported_return_ms.extend(regions.iter().map(|region| (region.clone(), at.stamp.time_ms)));
        }
        regions
    }

    pub(crate) fn pass_on(&mut self, finally: String, isolations: Vec<InheritedIsolation>) {
        self.inherited.insert(finally, isolations);
    }

    pub(crate) fn forget_inherited(&mut self, finally: &str) {
        self.inherited.remove(finally);
    }

    pub(crate) fn note_isolating(&mut self, region: String) {
        self.isolating.insert(region);
    }

    pub(crate) fn note_confirmed(&mut self, isolation: Isolation, stops_machines: bool) {
        self.confirmed.push((isolation, stops_machines));
    }

    pub(crate) fn take_confirmed(&mut self) -> Option<(Isolation, bool)> {
        self.confirmed.pop()
    }

    pub(crate) fn note_undone(&mut self, region: String, run: String) {
        self.undone.push((region, run));
    }

    pub(crate) fn take_undone(&mut self) -> Option<(String, String)> {
        self.undone.pop()
    }

    pub(crate) fn isolate(&mut self, region: &str, run: &str, lost: Lost) {
        self.isolated.insert((region.to_owned(), run.to_owned()), lost);
    }

    /// True if the run had isolated the region.
    pub(crate) fn end_isolation(&mut self, region: &str, run: &str) -> bool {
        self.isolated.remove(&(region.to_owned(), run.to_owned())).is_some()
    }
}

impl LostRegions {
    pub(crate) fn add(&mut self, region: String, lost: Lost) {
        self.0.insert(region, lost);
    }

    pub(crate) fn restore(&mut self, region: &str) -> Option<Lost> {
        self.0.remove(region)
    }

    /// A probe has confirmed an isolation. That is news if it is older than the restore in the entry `restored`.
    pub(crate) fn renew_isolation(&mut self, at: Moment, region: &str, restored: u64) {
        if let Some(lost) =
            self.0.get_mut(region).filter(|lost| lost.isolated_by.is_some() && lost.at.index <= restored)
        {
            lost.at = at;
        }
    }

    /// A copy with further regions.
    pub(crate) fn with(&self, more: impl Iterator<Item = (String, Lost)>) -> LostRegions {
        LostRegions(self.0.clone().into_iter().chain(more).collect())
    }
}
