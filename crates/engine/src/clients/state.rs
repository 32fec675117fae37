//! What the clients of one service have seen.
//!
//! Stored since cluster version 6: append only.

use std::collections::{BTreeMap, VecDeque};

use baton_plan::since::Rules;
use baton_plan::stored::{since_7, since_8};
use serde::{Deserialize, Serialize};

use crate::clients::renewal_gaps::{RenewalGap, RenewalGaps};
use crate::clients::unmeasured::Unmeasured;
use crate::log::Stamp;
use crate::plans::retention::{DAY_MS, Retention};

const MAX_OUTAGES: usize = 100;
const MAX_RUNS: usize = 8;
/// So many outages that end by themselves in this time call a person.
const RELAPSES: usize = 3;
const RELAPSE_MS: u64 = 120_000;
/// The times that two reports give for one event can differ by this much.
pub const SAME_MOMENT_MS: u64 = 1000;
/// A quorum that is lost again this soon may not have heard all senders.
const RECONNECT_MS: i64 = 10_000;
const AVAILABILITY_MS: u64 = 30 * DAY_MS;

/// The results of a service's canary, and its outages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Clients {
    /// All outages since this wall time are here, apart from those beyond the retention.
    since_wall_ms: i64,
    /// The log entry that has last changed the canary's request. Results of another request do not count.
    pub revision: u64,
    /// One for each sender and side that has a result.
    pub results: Vec<CanaryResult>,
    /// When the results were recorded, and in which term.
    pub recorded: (Stamp, u64),
    /// When results with a success or a refusal were last recorded.
    pub answered_wall_ms: i64,
    /// By sender: the side on which this canary has last succeeded.
    pub worked: BTreeMap<String, String>,
    /// People were called about the present failures.
    pub is_paged: bool,
    /// Oldest first.
    pub outages: VecDeque<Outage>,
    /// A run can end before its outage is recorded.
    runs: VecDeque<EndedRun>,
    #[serde(with = "since_7")]
    unmeasured: Unmeasured,
    /// The wall times between which the coordinators last could record nothing.
    #[serde(with = "since_8")]
    pub unrecorded: (i64, i64),
    /// How close its lease has come to running out.
    #[serde(with = "since_8")]
    pub renewal_gaps: RenewalGaps,
}

/// What the requests from one region to one side get.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CanaryResult {
    /// The region that sends them.
    pub sender: String,
    /// The region of the side.
    pub side: String,
    /// `None` while they succeed.
    pub failure: Option<CanaryFailure>,
}

/// No request has succeeded for some seconds.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CanaryFailure {
    /// Since when they have failed in this way, in cluster time.
    pub since_ms: u64,
    /// The server answers and refuses them, or the agent cannot send them. Another server would not help.
    pub is_refusal: bool,
    /// Why the last one has failed.
    pub message: String,
    /// The other sides whose hosts answer the sender, each with whether its port is open.
    pub successors: BTreeMap<String, bool>,
}

/// A time in which a service did not serve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Outage {
    /// The last success of a client, or else the last renewal or check.
    pub began_wall_ms: i64,
    /// When Baton noticed it, in cluster time.
    pub found_ms: u64,
    /// The first success of a client, or else when Baton found the service serving.
    pub ended: Option<Stamp>,
    /// The sides that should have served.
    pub sides: Vec<String>,
    /// What Baton noticed first.
    pub cause: String,
    /// The runs that have changed the service meanwhile.
    pub runs: Vec<String>,
    /// The sum of the losses that they have announced, if they promoted a copy. The inner value is `None` if that is unknown.
    pub announced_ms: Option<Option<u64>>,
    /// One for each region whose canary had succeeded before.
    pub receipts: Vec<Receipt>,
    /// What the runs have lost apart from the newest writes, by the findings of `examine`.
    #[serde(with = "since_7")]
    pub further_losses: Vec<String>,
    /// The size of the log that a copy has got from the disk of the old primary.
    #[serde(with = "since_7")]
    pub rescued_bytes: u64,
}

/// What the canary of one region has seen of an outage.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Receipt {
    /// The region.
    pub sender: String,
    /// Its last success before the outage, or the end of the refusals that followed that.
    pub last: Stamp,
    /// Its first success after the outage, unless it still failed when others succeeded.
    pub first: Option<Stamp>,
    /// How many of its requests had succeeded.
    pub acknowledged: u64,
    /// How many of these writes are missing, if it can tell.
    pub missing: Option<u64>,
}

/// What the leader has noticed about the clients of a service.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ClientNews {
    /// The results of the canary have changed.
    Results(Vec<CanaryResult>),
    /// An outage has begun.
    Began {
        /// The last success of a client, if a canary knows it.
        last_wall_ms: Option<i64>,
        /// What Baton has noticed.
        cause: String,
    },
    /// The outage has ended.
    Ended(Vec<Receipt>),
    /// The canary of a service with handwritten plans needs a person, for this reason.
    Page(String),
    /// An outage has begun and ended without a quorum, and only the primary's keeper has seen it.
    Lapse {
        /// When the lease ran out.
        began_wall_ms: i64,
        /// When the ports opened again.
        ended: Stamp,
    },
    /// The primary has acknowledged a write of the canary. Since cluster version 7.
    Acknowledged {
        /// The write began after this cluster time.
        sent_ms: u64,
    },
    /// Whether Baton can tell from now on if the service serves. Since cluster version 7.
    Measured(bool),
    /// The keeper of the primary has had no renewal for some time. Since cluster version 8.
    RenewalGap(RenewalGap),
}

/// A run that has changed the service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EndedRun {
    pub(crate) id: String,
    pub(crate) began_wall_ms: i64,
    pub(crate) ended_wall_ms: i64,
    pub(crate) announced_ms: Option<Option<u64>>,
    #[serde(with = "since_7")]
    pub(crate) further_losses: Vec<String>,
    #[serde(with = "since_7")]
    pub(crate) rescued_bytes: u64,
}

impl Outage {
    fn new(began_wall_ms: i64, found_ms: u64, sides: Vec<String>, cause: &str) -> Outage {
        let (ended, runs, announced_ms, receipts, further_losses) = Default::default();
        Outage {
            began_wall_ms,
            found_ms,
            ended,
            sides,
            cause: cause.to_owned(),
            runs,
            announced_ms,
            receipts,
            further_losses,
            rescued_bytes: 0,
        }
    }

    /// Older cluster versions keep only the largest loss.
    fn add_loss(&mut self, loss_ms: Option<Option<u64>>, sums: bool) {
        let combine = if sums { u64::saturating_add } else { u64::max };
        self.announced_ms =
            self.announced_ms.into_iter().chain(loss_ms).reduce(|one, other| Some(combine(one?, other?)));
    }

    /// Whether Baton has found it only after a shorter lapse, and has guessed its times.
    fn is_guess_of(&self, began_wall_ms: i64, ended: Stamp) -> bool {
        let is_longer = |own: Stamp| {
            own.wall_ms.saturating_sub(self.began_wall_ms)
                > ended.wall_ms.saturating_sub(began_wall_ms).saturating_add_unsigned(SAME_MOMENT_MS)
        };
        self.overlaps(began_wall_ms, ended.wall_ms)
            && self.ended.is_some_and(is_longer)
            && self.found_ms + SAME_MOMENT_MS >= ended.time_ms
            && self.receipts.is_empty()
            && self.runs.is_empty()
    }

    /// Whether it has a moment in common with the time between these wall times.
    pub fn overlaps(&self, from_ms: i64, until_ms: i64) -> bool {
        self.began_wall_ms <= until_ms && self.ended.is_none_or(|ended| from_ms <= ended.wall_ms)
    }
}

impl Clients {
    /// The outage that has not ended.
    pub fn open_outage(&self) -> Option<&Outage> {
        self.outages.back().filter(|outage| outage.ended.is_none())
    }

    /// Whether the record covers this time, and has no outage in it, or only a guess.
    pub fn lacks_outage(&self, began_wall_ms: i64, ended: Stamp, retention: Retention) -> bool {
        began_wall_ms >= self.since_wall_ms
            && ended.time_ms >= retention.deleted_until_ms
            && self.outages.iter().all(|outage| {
                !outage.overlaps(began_wall_ms, ended.wall_ms) || outage.is_guess_of(began_wall_ms, ended)
            })
    }

    /// Whether the canary keeps failing and returning, without any run.
    pub fn keeps_relapsing(&self, now_ms: u64) -> bool {
        let recent = self.outages.iter().rev().take_while(|outage| now_ms < outage.found_ms + RELAPSE_MS);
        recent.filter(|outage| outage.runs.is_empty() && !outage.receipts.is_empty()).count() >= RELAPSES
    }

    /// The beginning of the last 30 days, or of the part that was watched, and how long the service was down since.
    pub fn downtime(&self, now_wall_ms: i64) -> (i64, u64) {
        let since_ms = self.since_wall_ms.max(now_wall_ms.saturating_sub_unsigned(AVAILABILITY_MS));
        let lengths = self.outages.iter().map(|outage| {
            let until_ms = outage.ended.map_or(now_wall_ms, |ended| ended.wall_ms);
            u64::try_from(until_ms.saturating_sub(outage.began_wall_ms.max(since_ms))).unwrap_or(0)
        });
        (since_ms, lengths.fold(0, u64::saturating_add))
    }

    /// Whether the present time counts for its availability.
    pub fn is_measured(&self) -> bool {
        self.unmeasured.since_ms.is_none()
    }

    /// Whether all time between two wall times counts for its availability.
    pub fn was_measured(&self, from_ms: i64, until_ms: i64) -> bool {
        self.unmeasured.length_ms(from_ms, until_ms) == 0
    }

    /// The time of [`Clients::downtime`] that has no outage, and in which Baton could not tell whether the service served.
    pub fn unmeasured_ms(&self, now_wall_ms: i64) -> u64 {
        let (since_ms, _) = self.downtime(now_wall_ms);
        let in_outages = self.outages.iter().map(|outage| {
            self.unmeasured.length_ms(
                outage.began_wall_ms.max(since_ms),
                outage.ended.map_or(now_wall_ms, |ended| ended.wall_ms),
            )
        });
        self.unmeasured.length_ms(since_ms, now_wall_ms).saturating_sub(in_outages.sum())
    }

    pub(crate) fn note_measured(&mut self, is_measured: bool, now: Stamp) {
        self.unmeasured.note(is_measured, now.wall_ms);
    }

    pub(crate) fn note_unrecorded(&mut self, from_ms: i64, until_ms: i64) {
        let goes_on = from_ms < self.unrecorded.1.saturating_add(RECONNECT_MS);
        self.unrecorded = (if goes_on { self.unrecorded.0 } else { from_ms }, until_ms);
    }

    /// Begins the record, unless it has begun.
    pub(crate) fn watch(&mut self, now: Stamp) {
        if self.since_wall_ms == 0 {
            self.since_wall_ms = now.wall_ms;
        }
    }

    /// A new request has to succeed before its failures count.
    pub(crate) fn forget_canary(&mut self, revision: u64) {
        self.revision = revision;
        (self.results, self.worked, self.is_paged) = Default::default();
    }

    pub(crate) fn note_results(&mut self, results: &[CanaryResult], now: Stamp, term: u64) {
        let succeeding = results.iter().filter(|result| result.failure.is_none());
        self.worked.extend(succeeding.map(|result| (result.sender.clone(), result.side.clone())));
        let may_fail =
            |all: &[CanaryResult]| all.is_empty() || all.iter().any(|result| result.failure.is_some());
        self.is_paged &= may_fail(&self.results) && may_fail(results) || self.keeps_relapsing(now.time_ms);
        if results.iter().any(|result| result.failure.as_ref().is_none_or(|failure| failure.is_refusal)) {
            self.answered_wall_ms = now.wall_ms;
        }
        (self.results, self.recorded) = (results.to_vec(), (now, term));
    }

    pub(crate) fn note_page(&mut self) {
        self.is_paged = true;
    }

    /// The earliest beginning of the outage after these.
    fn floor_wall_ms(&self) -> i64 {
        self.outages.back().and_then(|last| last.ended).map_or(self.since_wall_ms, |ended| ended.wall_ms)
    }

    pub(crate) fn begin_outage(
        &mut self,
        began_wall_ms: i64,
        sides: Vec<String>,
        cause: &str,
        now: Stamp,
        rules: Rules,
    ) {
        if self.open_outage().is_some() {
            return;
        }
        let began_wall_ms = began_wall_ms.min(now.wall_ms).max(self.floor_wall_ms());
        self.outages.push_back(Outage::new(began_wall_ms, now.time_ms, sides, cause));
        self.attach_runs(rules);
    }

    pub(crate) fn end_outage(&mut self, receipts: &[Receipt], now: Stamp, retention: Retention) {
        let Some(mut outage) = self.outages.pop_back_if(|outage| outage.ended.is_none()) else { return };
        let first = receipts.iter().filter_map(|receipt| receipt.first).min_by_key(|first| first.wall_ms);
        let ended = first.unwrap_or(now);
        let last_ms =
            receipts.iter().map(|receipt| receipt.last.wall_ms).filter(|ms| *ms < ended.wall_ms).max();
        outage.began_wall_ms =
            last_ms.unwrap_or(outage.began_wall_ms).max(self.floor_wall_ms()).min(ended.wall_ms);
        self.outages.push_back(Outage { ended: Some(ended), receipts: receipts.to_vec(), ..outage });
        self.forget_old_outages(retention);
    }

    /// Later outages may have been recorded first.
    pub(crate) fn insert_lapse(
        &mut self,
        began_wall_ms: i64,
        ended: Stamp,
        sides: Vec<String>,
        retention: Retention,
    ) {
        if self.lacks_outage(began_wall_ms, ended, retention) {
            let cause = "its lease ran out while the coordinators could record nothing";
            let outage =
                Outage { ended: Some(ended), ..Outage::new(began_wall_ms, ended.time_ms, sides, cause) };
            self.outages.retain(|other| !other.is_guess_of(began_wall_ms, ended));
            let place = self.outages.partition_point(|other| other.began_wall_ms < began_wall_ms);
            self.outages.insert(place, outage);
            self.forget_old_outages(retention);
        }
    }

    fn forget_old_outages(&mut self, retention: Retention) {
        self.outages
            .retain(|outage| outage.ended.is_none_or(|ended| ended.time_ms >= retention.deleted_until_ms));
        if self.outages.len() > MAX_OUTAGES
            && let Some(ended) = self.outages.pop_front().and_then(|oldest| oldest.ended)
        {
            self.since_wall_ms = ended.wall_ms;
        }
    }

    pub(crate) fn note_run(&mut self, run: EndedRun, rules: Rules) {
        self.runs.push_back(run);
        if self.runs.len() > MAX_RUNS {
            self.runs.pop_front();
        }
        self.attach_runs(rules);
    }

    /// Notes that the `promote` of a run has taken effect, although it reported a failure.
    pub(crate) fn note_late_promotion(&mut self, id: &str, loss_ms: Option<u64>) {
        let Some(run) = self.runs.iter_mut().find(|run| run.id == id && run.announced_ms.is_none()) else {
            return;
        };
        run.announced_ms = Some(loss_ms);
        if let Some(outage) = self.outages.iter_mut().rfind(|outage| outage.runs.contains(&run.id)) {
            outage.add_loss(run.announced_ms, true);
            outage.rescued_bytes = outage.rescued_bytes.saturating_add(run.rescued_bytes);
        }
    }

    /// Notes that an election within the primary's side has discarded writes that another side had. Its outage may just have ended.
    pub(crate) fn note_lossy_election(&mut self, wall_ms: i64) {
        const SUBJECT: &str = "writes that a local election has discarded";
        if let Some(outage) = self.outages.back_mut().filter(|last| last.overlaps(wall_ms - 60_000, wall_ms))
            && outage.further_losses.iter().all(|known| known != SUBJECT)
        {
            outage.further_losses.push(SUBJECT.to_owned());
        }
    }

    fn attach_runs(&mut self, rules: Rules) {
        let Some(outage) = self.outages.back_mut() else { return };
        for run in &self.runs {
            if outage.overlaps(run.began_wall_ms, run.ended_wall_ms) && !outage.runs.contains(&run.id) {
                outage.runs.push(run.id.clone());
                outage.further_losses.extend(run.further_losses.iter().cloned());
                outage.further_losses.sort();
                outage.further_losses.dedup();
                if run.announced_ms.is_some() {
                    outage.rescued_bytes = outage.rescued_bytes.saturating_add(run.rescued_bytes);
                }
                outage.add_loss(run.announced_ms, rules.keeps_whole_losses());
            }
        }
        outage.runs.drain(..outage.runs.len().saturating_sub(MAX_RUNS));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: Rules = Rules::of(baton_plan::stored::NEWEST);

    fn at(seconds: u64) -> Stamp {
        Stamp { time_ms: seconds * 1000, wall_ms: (seconds * 1000).cast_signed() }
    }

    fn with_outages(times: impl IntoIterator<Item = (u64, u64)>, retention: Retention) -> Clients {
        let mut clients = Clients::default();
        clients.watch(at(1));
        for (began, ended) in times {
            clients.begin_outage(at(began).wall_ms, Vec::new(), "", at(began), RULES);
            clients.end_outage(&[], at(ended), retention);
        }
        clients
    }

    #[test]
    fn the_third_short_outage_in_two_minutes_is_a_relapse() {
        let mut clients = Clients::default();
        let mut relapse = |second| {
            let receipt = Receipt {
                sender: "north".into(),
                last: at(second),
                first: Some(at(second + 5)),
                acknowledged: 1,
                missing: None,
            };
            clients.begin_outage(at(second).wall_ms, Vec::new(), "", at(second), RULES);
            clients.end_outage(&[receipt], at(second + 5), Retention::default());
            clients.keeps_relapsing(at(second + 5).time_ms)
        };
        assert_eq!([10, 30, 50, 160].map(&mut relapse), [false, false, true, false]);
    }

    #[test]
    fn only_the_last_thirty_days_count() {
        let clients = with_outages([(10, 20), (90, 110), (500, 507)], Retention::default());
        assert_eq!(clients.downtime(at(600).wall_ms), (1000, 37_000));
        assert_eq!(clients.downtime(at(100 + AVAILABILITY_MS / 1000).wall_ms), (100_000, 17_000));
    }

    #[test]
    fn the_time_of_a_dropped_outage_does_not_count_as_available() {
        let clients =
            with_outages((1..=101).map(|number| (number * 10, number * 10 + 1)), Retention::default());
        assert_eq!(clients.downtime(at(2000).wall_ms), (11_000, 100_000));
    }

    #[test]
    fn a_lapse_takes_its_place_among_the_outages_unless_one_of_them_has_seen_it() {
        let mut clients = with_outages([(10, 20), (90, 110)], Retention::default());
        for (began, ended) in [(40, 50), (41, 51), (85, 95), (0, 5)] {
            clients.insert_lapse(at(began).wall_ms, at(ended), Vec::new(), Retention::default());
        }
        let beginnings = Vec::from_iter(clients.outages.iter().map(|outage| outage.began_wall_ms));
        assert_eq!(beginnings, [10_000, 40_000, 90_000]);
    }

    #[test]
    fn a_lapse_corrects_an_outage_that_was_found_only_at_its_end() {
        for (found, downtime_ms) in [(48, 10_000), (43, 25_000)] {
            let mut clients = with_outages([], Retention::default());
            clients.begin_outage(at(36).wall_ms, Vec::new(), "", at(found), RULES);
            clients.end_outage(&[], at(61), Retention::default());
            clients.insert_lapse(at(38).wall_ms, at(48), Vec::new(), Retention::default());
            assert_eq!(clients.downtime(at(100).wall_ms).1, downtime_ms);
            assert!(!clients.lacks_outage(at(38).wall_ms, at(48), Retention::default()));
        }
    }

    #[test]
    fn unmeasured_time_leaves_out_outages_and_outlasts_the_limit_of_its_periods() {
        let mut clients = with_outages([(5000, 5010)], Retention::default());
        for second in (1..=150).map(|number| number * 10) {
            clients.note_measured(false, at(second));
            clients.note_measured(true, at(second + 1));
        }
        clients.note_measured(false, at(5005));
        assert_eq!(clients.unmeasured_ms(at(5030).wall_ms), 170_000);
    }

    #[test]
    fn the_retention_deletes_outages() {
        let clients =
            with_outages([(10, 20), (90, 110)], Retention { keep_ms: None, deleted_until_ms: 50_000 });
        assert_eq!(clients.outages.len(), 1);
    }

    #[test]
    fn a_run_belongs_to_an_outage_that_is_recorded_after_its_end() {
        let mut clients = with_outages([], Retention::default());
        for (id, ended_wall_ms) in [("earlier", 5000), ("move", 12_000)] {
            let announced_ms = Some(Some(ended_wall_ms as u64));
            clients.note_run(
                EndedRun {
                    id: id.into(),
                    began_wall_ms: 2000,
                    ended_wall_ms,
                    announced_ms,
                    further_losses: Vec::new(),
                    rescued_bytes: 0,
                },
                RULES,
            );
        }
        clients.begin_outage(10_000, Vec::new(), "", at(20), RULES);
        assert_eq!(
            (&clients.outages[0].runs, clients.outages[0].announced_ms),
            (&vec!["move".into()], Some(Some(12_000)))
        );
    }

    #[test]
    fn an_outage_has_the_losses_of_all_its_moves() {
        let mut clients = with_outages([(10, 50)], Retention::default());
        for (id, announced_ms) in [("first", Some(Some(6000))), ("second", Some(Some(2000))), ("late", None)]
        {
            clients.note_run(
                EndedRun {
                    id: id.into(),
                    began_wall_ms: 20_000,
                    ended_wall_ms: 30_000,
                    announced_ms,
                    further_losses: Vec::new(),
                    rescued_bytes: 0,
                },
                RULES,
            );
        }
        clients.note_late_promotion("late", Some(500));
        clients.note_late_promotion("second", Some(2000));
        assert_eq!(clients.outages[0].announced_ms, Some(Some(8500)));
    }
}
