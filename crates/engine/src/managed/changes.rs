//! What files, runs and people change in the record of a managed service.

use baton_plan::managed::{Managed, Verb};
use baton_plan::since::Rules;

use crate::log::{AgentInstance, Stamp};
use crate::managed::entry_point::{EntryPoint, Observation, PoolerState, Target};
use crate::managed::history::History;
use crate::managed::orders::{Health, Report};
use crate::managed::rescue::Rescue;
use crate::managed::restart::Phase;
use crate::managed::state::{
    EndedTask, Examination, ManagedState, Page, Pause, Promotion, Relation, SideState, Task,
};

const MAX_ENDED: usize = 24;
const MAX_JOURNALS: usize = 64;

impl ManagedState {
    /// Follows a new file. Its verbs may differ, so all sides are asked again, and failed runs get another chance.
    pub(crate) fn register(&mut self, file: &Managed, now_ms: u64, rules: Rules) {
        (self.unreleased, self.poolers, self.next_file) = Default::default();
        self.entry_points.retain(|entry_point, seen| match entry_point {
            EntryPoint::Pooler(pooler) => file.poolers.contains(pooler),
            EntryPoint::Route => file.locate.is_some(),
            EntryPoint::Balancer(_) | EntryPoint::Sentinel(_) => seen.target != Target::Nowhere,
        });
        self.sides.retain(|region, _| file.side(region).is_some());
        self.change_restart(|restart| {
            restart.left.retain(|region| file.side(region).is_some());
            restart.turn.take_if(|turn| file.side(&turn.side).is_none());
        });
        // A side that joins later may follow a server that has left.
        let relation = if self.primary.is_some() { Relation::Former } else { Relation::Stale };
        for side in &file.sides {
            self.sides
                .entry(side.region.clone())
                .or_insert(SideState { relation, ..SideState::default() })
                .changed_ms = now_ms;
        }
        if file.examine.is_none() {
            self.sides.values_mut().for_each(|side| side.examination = Examination::default());
        }
        self.forget_failures(rules);
        self.history.forget_false_claim();
    }

    /// The receipt still needs the announcement of a promotion whose result is unknown.
    fn forget_failures(&mut self, rules: Rules) {
        let is_open = self.is_promoting() && rules.keeps_whole_losses();
        self.ended.retain(|ended| ended.failure.is_none() || is_open && ended.task.loss_ms.is_some());
    }

    /// Forgets a side whose host has left. Nothing is known about the data of the next one.
    pub(crate) fn vacate(&mut self, region: &str, now_ms: u64) {
        self.change_restart(|restart| restart.note_verb_ended(region, Verb::Maintain, false, now_ms));
        self.sides.insert(
            region.to_owned(),
            SideState { relation: Relation::Unchecked, changed_ms: now_ms, ..SideState::default() },
        );
    }

    /// The drain of a restart does not lengthen the next probation.
    pub(crate) fn excuse_drain(&mut self, region: &str) {
        if let Some(side) = self.sides.get_mut(region) {
            side.share.drains_ms.pop_back();
        }
    }

    pub(crate) fn note_pooler(&mut self, index: usize, state: PoolerState) {
        self.poolers.insert(index, state);
    }

    pub(crate) fn note_entry_point(&mut self, entry_point: &EntryPoint, seen: Option<&Observation>) {
        match seen {
            Some(seen) => self.entry_points.insert(entry_point.clone(), seen.clone()),
            None => self.entry_points.remove(entry_point),
        };
        self.note_arrival();
    }

    /// Remembers that the move to the primary has arrived, whatever happens to its entry points later.
    pub(crate) fn note_arrival(&mut self) {
        let leads_there =
            |seen: &Observation| seen.side().is_some() && seen.side() == self.primary.as_deref();
        let is_routed = self.routed.is_some()
            && self.routed == self.primary
            && !self.entry_points.contains_key(&EntryPoint::Route);
        if is_routed || self.entry_points.values().any(leads_there) {
            self.reached.clone_from(&self.primary);
        }
    }

    pub(crate) fn await_release(&mut self, regions: Vec<String>) {
        self.unreleased = Some(regions.into_iter().map(|region| (region, None)).collect());
    }

    pub(crate) fn note_release(&mut self, region: &str, failure: Option<&String>) {
        if let Some(left) = &mut self.unreleased
            && self.tasks.is_empty()
            && left.remove(region).is_some()
            && failure.is_some()
        {
            left.insert(region.to_owned(), failure.cloned());
        }
    }

    /// Forgets all that a backup cannot know.
    pub(crate) fn doubt(&mut self, now_ms: u64) {
        let ManagedState { sides, tasks, pause, has_shared_a_server, journals, .. } = std::mem::take(self);
        let unknown = SideState { changed_ms: now_ms, ..SideState::default() };
        let sides = sides.into_keys().map(|region| (region, unknown.clone())).collect();
        *self =
            ManagedState { sides, tasks, pause, has_shared_a_server, journals, ..ManagedState::default() };
    }

    /// Takes the first primary, or the next one of a service without data.
    pub(crate) fn set_primary(&mut self, region: &str) {
        let status =
            self.sides.get(region).filter(|side| side.is_current()).and_then(|side| side.status.as_ref());
        (self.primary, self.history) = (Some(region.to_owned()), History::of(status));
    }

    /// Takes the first primary of a service. The other sides are checked before they follow, unless `is_known` vouches for them.
    pub(crate) fn adopt(&mut self, region: &str, is_known: impl Fn(&SideState) -> bool, now_ms: u64) {
        self.set_primary(region);
        self.note_change(region, now_ms);
        for (_, side) in self.sides.iter_mut().filter(|(other, side)| *other != region && !is_known(side)) {
            side.relation = Relation::Unchecked;
        }
    }

    /// Takes the primary that another tool has chosen, with the data of its last answer.
    pub(crate) fn adopt_watched(&mut self, region: &str, now_ms: u64) {
        let is_in_place = self.primary.as_deref() == Some(region);
        self.set_primary(region);
        for (other, side) in &mut self.sides {
            (side.relation, side.fork, side.has_all_data) = (Relation::Stale, None, other == region);
            if is_in_place && other == region {
                side.restarted_ms = now_ms;
            }
        }
    }

    /// Another tool rebuilds a watched side, so only its next answer says how its data relates to the primary's.
    pub(crate) fn forget_divergence(&mut self, region: &str) {
        if let Some(side) = self.sides.get_mut(region).filter(|side| side.relation != Relation::Copy) {
            side.relation = Relation::Stale;
        }
    }

    /// Makes a side the primary with the data of its last answer.
    pub(crate) fn begin_lineage(&mut self, region: &str, is_accepted: bool) {
        let history = History::of(self.sides.get(region).and_then(|side| side.status.as_ref()));
        // In the same lineage, only `follow` can tell whether another side is ahead.
        let fork = self
            .promotion
            .as_ref()
            .filter(|promotion| promotion.has_twin)
            .and_then(|promotion| promotion.position);
        let relation = if history.lineage == self.history.lineage || fork.is_some() {
            Relation::Former
        } else {
            Relation::Stale
        };
        for (other, side) in &mut self.sides {
            if other == region {
                (side.relation, side.may_discard, side.fork) = (Relation::Stale, false, None);
            } else {
                // Nobody can have accepted the loss of commits that no answer has shown.
                side.may_discard |= is_accepted && side.relation != Relation::Unchecked;
                if !matches!(side.relation, Relation::Diverged | Relation::Unchecked) {
                    (side.relation, side.fork) = (relation, side.fork.or(fork));
                }
            }
            side.has_all_data = other == region;
        }
        (self.primary, self.promotion, self.history) = (Some(region.to_owned()), None, history);
    }

    /// Lets only later answers of a side decide.
    pub(crate) fn note_change(&mut self, region: &str, now_ms: u64) {
        if let Some(side) = self.sides.get_mut(region) {
            side.changed_ms = now_ms;
        }
    }

    /// Notes that a side has another server. The earlier one may still confirm commits.
    pub(crate) fn note_server(&mut self, region: &str, number: u64) {
        if let Some(side) = self.sides.get_mut(region) {
            side.server = Some(number);
        }
        if self.history.awaited().is_some_and(|awaited| awaited.contains(region)) {
            self.history.note_awaited(None);
        }
    }

    /// Whether this journal is new, and another one has had its name.
    pub(crate) fn replaces_journal(&self, instance: &AgentInstance) -> bool {
        !self.journals.contains(instance) && self.journals.iter().any(|own| own.agent == instance.agent)
    }

    pub(crate) fn note_journal(&mut self, instance: &AgentInstance) {
        if !self.journals.contains(instance) {
            self.journals.push_back(instance.clone());
        }
        if self.journals.len() > MAX_JOURNALS {
            self.journals.pop_front();
        }
    }

    pub(crate) fn note_boot(&mut self, region: &str, now_ms: u64) {
        if let Some(side) = self.sides.get_mut(region) {
            side.restarted_ms = now_ms;
        }
        self.history.rescue.imported.remove(region);
        self.change_restart(|restart| restart.note_boot(region, now_ms));
        self.end_attempts(|own, _| own == region, false, now_ms);
    }

    /// Ends the attempts of the members whose hosts are off or have booted. `is_off` gets the agent.
    pub(crate) fn end_attempts_of_members(
        &mut self,
        region: &str,
        is_off: impl Fn(&str) -> bool,
        now_ms: u64,
    ) {
        let actors = self.sides.get(region).map(|side| side.actors.clone()).unwrap_or_default();
        self.end_attempts(|_, token| actors.get(&token).is_some_and(|agent| is_off(agent)), false, now_ms);
    }

    /// Notes that the agent of a member has become unreachable, or has returned.
    pub(crate) fn note_actor(&mut self, region: &str, agent: &str, is_live: bool, now_ms: u64) {
        if let Some(side) = self.sides.get_mut(region).filter(|side| side.is_changed_by(agent)) {
            (side.lost_actor, side.changed_ms) = ((!is_live).then(|| agent.to_owned()), now_ms);
        }
    }

    /// Notes that `follow` has found commits that it may not discard.
    pub(crate) fn note_own_commits(&mut self, region: &str) {
        if let Some(side) = self.sides.get_mut(region) {
            side.relation = Relation::Diverged;
        }
    }

    /// Notes that an attempt may act from now on.
    pub(crate) fn begin_attempt(&mut self, region: &str, token: u64, verb: Verb, member: Option<String>) {
        if let Some(side) = self.sides.get_mut(region) {
            side.attempts.insert(token, verb);
            side.actors.extend(member.map(|agent| (token, agent)));
        }
        match verb {
            // The record must be gone before commits stop waiting.
            Verb::Synchronize => self.history.note_awaited(None),
            Verb::Route => self.routed = None,
            Verb::Maintain => self.change_restart(|restart| restart.enter(Phase::Maintaining)),
            _ => {}
        }
    }

    /// Makes a side the primary, because its promotion may act from now on.
    pub(crate) fn begin_promotion(&mut self, region: &str, is_accepted: bool, rules: Rules) {
        let is_from_earlier_data =
            rules.has_succession() && !self.has_lineage(region) && self.has_kept_data(region);
        let Some(side) = self.sides.get_mut(region) else { return };
        side.has_all_data = false;
        let (lineage, position) =
            side.status.clone().map(|status| (status.lineage, status.position)).unwrap_or_default();
        let primary = self.primary.replace(region.to_owned());
        let is_repeated = primary.as_deref() == Some(region);
        let primary = primary.unwrap_or_else(|| region.to_owned());
        let (former_primary, has_twin, replaced) = match self.promotion.take() {
            Some(earlier) if is_repeated => (earlier.former_primary, earlier.has_twin, earlier.replaced),
            Some(earlier) => (earlier.former_primary.clone(), true, Some(Box::new((primary, earlier)))),
            None => (primary, is_from_earlier_data || !is_repeated && side.relation != Relation::Copy, None),
        };
        self.promotion = Some(Promotion {
            former_primary,
            lineage,
            position,
            succeeded_ms: None,
            is_accepted,
            has_twin: has_twin && rules.has_fallbacks(),
            replaced: replaced.filter(|_| rules.has_fallbacks()),
            falls_short: false,
        });
        self.history.note_awaited(None);
    }

    /// Notes that a replica has refused its promotion, because it cannot apply all that it had shown.
    pub(crate) fn note_shortfall(&mut self, region: &str) {
        if let Some(promotion) = &mut self.promotion {
            promotion.falls_short = true;
        }
        self.history.rescue.imported.remove(region);
        self.history.rescue.unapplied.insert(region.to_owned());
    }

    pub(crate) fn change_task(&mut self, run: &str, change: impl FnOnce(&mut Task)) {
        if let Some(task) = self.tasks.get_mut(run) {
            change(task);
        }
    }

    /// Notes that attempts have provably ended. `is_over` gets the region and the token of each.
    pub(crate) fn end_attempts(
        &mut self,
        is_over: impl Fn(&str, u64) -> bool,
        has_succeeded: bool,
        now_ms: u64,
    ) {
        for (region, side) in &mut self.sides {
            for (token, verb) in side.attempts.extract_if(.., |token, _| is_over(region, *token)) {
                let actor = side.actors.remove(&token);
                side.lost_actor.take_if(|lost| verb.changes_server() && Some(&*lost) == actor.as_ref());
                if let Some(restart) = &mut self.restart {
                    restart.note_verb_ended(region, verb, has_succeeded, now_ms);
                }
                if verb != Verb::Route {
                    side.changed_ms = now_ms;
                }
                if verb.changes_server() {
                    side.progress = None;
                }
                match verb {
                    Verb::Route => self.routed = has_succeeded.then(|| region.clone()),
                    Verb::Follow if has_succeeded && side.relation != Relation::Copy => {
                        (side.relation, side.may_discard, side.fork) = (Relation::Stale, false, None);
                    }
                    Verb::Promote if has_succeeded => {
                        if let Some(promotion) = &mut self.promotion {
                            promotion.succeeded_ms = Some(now_ms);
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    pub(crate) fn begin_task(&mut self, run: &str, task: Task) {
        if let Some(left) = &mut self.unreleased {
            // Its verbs may bring Baton's settings back.
            left.extend([&task.from, &task.side].map(|region| (region.clone(), None)));
        }
        self.tasks.insert(run.to_owned(), task);
    }

    pub(crate) fn announce_loss(&mut self, run: &str, loss_ms: Option<u64>, further_losses: Vec<String>) {
        if let Some(task) = self.tasks.get_mut(run) {
            (task.loss_ms, task.further_losses) = (Some(loss_ms), further_losses);
            task.rescued_bytes = self.history.rescue.imported.get(&task.side).copied().unwrap_or(0);
        }
    }

    pub(crate) fn end_task(&mut self, run: &str, failure: Option<String>, now_ms: u64) {
        let Some(task) = self.tasks.remove(run) else { return };
        if task.share.is_some() {
            self.note_change(&task.side, now_ms);
        }
        self.ended.push_back(EndedTask { run: run.to_owned(), task, ended_ms: now_ms, failure });
        if self.ended.len() > MAX_ENDED {
            self.ended.pop_front();
        }
    }

    /// Notes when the lease has closed each side, as long as the wall time of that is known.
    pub(crate) fn note_closing(&mut self, closed_ms: impl Fn(&str) -> Option<u64>, now: Stamp) {
        for (region, side) in &mut self.sides {
            let time_ms = closed_ms(region);
            if side.closed.map(|closed| closed.time_ms) != time_ms {
                side.closed = time_ms.map(|time_ms| Stamp {
                    time_ms,
                    wall_ms: now.wall_ms.saturating_sub_unsigned(now.time_ms.saturating_sub(time_ms)),
                });
            }
        }
    }

    /// Servers may have been changed during a pause, so it ends with new answers.
    pub(crate) fn set_pause(&mut self, pause: Option<Pause>, now_ms: u64, rules: Rules) {
        if pause.is_none() && self.pause.is_some() {
            self.sides.values_mut().for_each(|side| side.changed_ms = now_ms);
            self.forget_failures(rules);
            self.history.forget_false_claim();
            self.change_restart(|restart| restart.since_ms = now_ms);
            self.ended_pause = self.pause.take().filter(|_| rules.notices_other_database());
        }
        self.pause = pause;
    }

    pub(crate) fn allow_discard(&mut self, region: &str) {
        if let Some(side) = self.sides.get_mut(region) {
            side.may_discard = true;
        }
        self.ended.retain(|ended| ended.task.side != region);
    }

    pub(crate) fn note_report(&mut self, report: &Report, is_failing_over: bool, now: Stamp) {
        self.down_since = match report.health {
            Health::Down => self.down_since.or(Some(now)),
            Health::Unknown => self.down_since,
            Health::Paused if is_failing_over => self.down_since,
            _ => None,
        };
        if matches!(report.health, Health::Serving | Health::Degraded) {
            self.history.rescue = Rescue::default();
        }
        if !self.remembers_pages(now.time_ms) {
            self.paged.clear();
        }
        if report.page.is_some() {
            self.asked_until_ms = u64::MAX;
        } else if self.is_asking && !report.is_asking {
            self.asked_until_ms = now.time_ms;
        }
        self.paged.extend(
            report
                .page
                .iter()
                .map(|page| Page { next: page.next.clone(), has_served: report.health.serves() }),
        );
        (self.health, self.is_asking) = (report.health, report.is_asking);
    }
}
