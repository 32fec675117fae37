//! All changes to the records of services.

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_lease::Ports;
use baton_plan::plan::StepIndex;
use baton_plan::service::Service;
use baton_plan::since::Rules;

use crate::log::Moment;
use crate::services::intent::{Change, Intent};
use crate::services::state::{
    Activation, Activity, Doubt, History, IsolationFacts, LateStop, Move, Outage, OutageKind, ServiceState,
    Services, Side,
};

/// A service and one of its regions.
pub(super) type SideKey<'a> = (&'a str, &'a str);

impl Services {
    /// Prepares for a new or changed file. `active` counts only at the first registration, so a later region is inactive.
    pub(crate) fn register(&mut self, service: &Service) {
        self.compare_all_again();
        self.pruned.remove(&service.about.name);
        let is_new = !self.by_name.contains_key(&service.about.name);
        let record = Arc::make_mut(self.by_name.entry(service.about.name.clone()).or_default());
        let is_dropped = |region: &String| !service.regions.contains(region);
        record.sides.retain(|region, _| !is_dropped(region));
        record.last_active.retain(|region| !is_dropped(region));
        if is_new {
            record.last_active.clone_from(&service.active);
        }
        for region in &service.regions {
            record
                .sides
                .entry(region.clone())
                .or_insert(Side::new(is_new && service.active.contains(region)));
        }
        if service.check.is_none() {
            record.sides.values_mut().for_each(|side| side.history.check_failure = None);
        }
        record.generation += 1;
    }

    pub(crate) fn delete(&mut self, name: &str) {
        self.by_name.remove(name);
        self.set_stranded(name, None);
        self.changed.insert(name.to_owned());
    }

    /// Remembers where a service is active that is pruned at its home.
    pub(crate) fn note_pruned(&mut self, service: &Service) {
        self.pruned.insert(service.about.name.clone(), service.active.clone());
    }

    /// Takes the record of one service, if the others have it. No `status` answers in a copy, so generated plans run unguarded.
    pub(crate) fn copy_from(&mut self, others: &Services, name: &str) {
        let Some(mut record) = others.by_name.get(name).cloned() else { return };
        if record.managed.is_some() {
            Arc::make_mut(&mut record).managed = None;
        }
        self.by_name.insert(name.to_owned(), record);
    }

    /// The records as they would be if these changes were undone.
    pub(crate) fn without_changes(&self, at: Moment, intent: &Intent) -> Services {
        let mut earlier = self.clone();
        for Change { service, region, activates } in intent.changes.iter().rev().map(|one| &one.change) {
            earlier.change(at, (service, region), None, |side| *side = Side::new(!activates));
        }
        earlier
    }

    pub(crate) fn set_by_person(
        &mut self,
        at: Moment,
        key: SideKey<'_>,
        person: &str,
        is_active: bool,
        rules: Rules,
    ) {
        if let Some(Side { history, activity, .. }) = self.side_mut(key)
            && rules.judges_serving()
        {
            history.note_change(at, None, activity, is_active);
            history.activation.iter_mut().for_each(|activation| activation.is_unfinished = false);
            history.late_stops.clear();
            history.is_stopped_on_purpose = !is_active;
        }
        self.set_without_run(at, key, person, Activity::of(is_active));
        self.set_permit_by_person(at, key, is_active);
    }

    pub(crate) fn set_by_check(&mut self, at: Moment, key: SideKey<'_>, activity: Activity, rules: Rules) {
        if let Some(side) = self.side_mut(key)
            && rules.judges_serving()
        {
            side.history.denied_ms = (side.activity == Activity::Active).then_some(at.stamp.time_ms);
            if side.is_only_fenced() {
                side.history.returned_ms = Some(at.stamp.time_ms);
            }
        }
        self.set_without_run(at, key, "its check", activity);
    }

    /// A relapse is a new outage for the person who has started the side.
    pub(crate) fn set_relapse(&mut self, (name, region): SideKey<'_>, has_relapsed: bool) {
        let Some(record) = self.get_mut(name) else { return };
        record
            .outage
            .take_if(|outage| has_relapsed && outage.is_reported && outage.kind == OutageKind::NoSide);
        if let Some(side) = record.sides.get_mut(region) {
            side.history.has_relapsed = has_relapsed;
        }
    }

    fn set_without_run(&mut self, at: Moment, key: SideKey<'_>, by: &str, activity: Activity) {
        if activity == Activity::Active {
            self.note_activation(key, None);
        }
        self.change(at, key, Some(by), |side| {
            if activity == Activity::Active {
                side.activate(at);
            }
            side.activity = activity;
        });
    }

    pub(crate) fn set_check_failure(&mut self, (name, region): SideKey<'_>, reason: Option<String>) {
        if let Some(history) = self.history_mut(name, region) {
            (history.check_failure, history.check_due_ms) = (reason, None);
        }
    }

    /// Notes when a person has opened a side on its host. True if that is news.
    pub(crate) fn note_opening(&mut self, (name, region): SideKey<'_>, wall_ms: i64) -> bool {
        self.history_mut(name, region)
            .is_some_and(|history| history.opened_wall_ms.replace(wall_ms) != Some(wall_ms))
    }

    pub(crate) fn set_by_run(&mut self, at: Moment, change: &Change, run: &str, activity: Activity) {
        self.change(at, (&change.service, &change.region), Some(run), |side| side.activity = activity);
    }

    pub(crate) fn begin_activation(&mut self, at: Moment, change: &Change) {
        self.change(at, (&change.service, &change.region), None, |side| side.activate(at));
        let sides = self.get_mut(&change.service).into_iter().flat_map(|record| record.sides.values_mut());
        sides.for_each(|side| side.history.is_stopped_on_purpose = false);
    }

    /// Notes that the agent of an active side has returned, so that its check must run.
    pub(crate) fn expect_check(&mut self, at: Moment, key: SideKey<'_>) {
        if let Some(side) = self.side_mut(key).filter(|side| side.activity == Activity::Active) {
            side.history.check_due_ms = Some(at.stamp.time_ms);
        }
    }

    /// Notes whether a person means a stop to leave the service without a side.
    pub(crate) fn note_purpose(&mut self, stop: &Change, is_intended: bool) {
        if let Some(history) = self.history_mut(&stop.service, &stop.region) {
            history.is_stopped_on_purpose = is_intended;
        }
    }

    /// Notes how a run has changed a side. `before` is the activity before its attempts, if it made any.
    pub(crate) fn note_success(
        &mut self,
        at: Moment,
        change: &Change,
        run: &str,
        before: Option<Activity>,
        is_manual: bool,
    ) {
        if let Some(Side { history, activity, .. }) = self.side_mut((&change.service, &change.region)) {
            let before = before.as_ref().unwrap_or(activity);
            let was_stopped = *before == Activity::Inactive && !history.is_fenced_by_hand;
            history.note_change(at, Some(run), before, change.activates);
            history.is_fenced_by_hand = is_manual && !change.activates && !was_stopped;
        }
    }

    pub(crate) fn note_late_stop(&mut self, stop: &Change, token: u64, late: LateStop) {
        if self
            .side(&stop.service, &stop.region)
            .is_some_and(|side| !side.history.late_stops.contains_key(&token))
            && let Some(history) = self.history_mut(&stop.service, &stop.region)
        {
            history.late_stops.insert(token, late);
        }
    }

    pub(crate) fn note_move(&mut self, at: Moment, name: &str, run: &str, number: u64) {
        if let Some(record) = self.get_mut(name) {
            record.last_move =
                Some(Move { run: run.to_owned(), number, index: at.index, is_complete: false });
        }
    }

    pub(crate) fn end_move(&mut self, name: &str, run: &str, is_complete: bool) {
        if let Some(last) =
            self.get_mut(name).and_then(|record| record.last_move.as_mut()).filter(|last| last.run == run)
        {
            last.is_complete = is_complete;
        }
    }

    pub(crate) fn finish_stop(&mut self, stop: &Change) {
        if self.side(&stop.service, &stop.region).is_some_and(|side| side.history.unfinished_stop.is_some())
            && let Some(history) = self.history_mut(&stop.service, &stop.region)
        {
            history.unfinished_stop = None;
        }
    }

    /// Notes the end of a run that has activated a side, or has found it active.
    pub(crate) fn end_activation(&mut self, change: &Change, run: &str, is_finished: bool) {
        let history = self.history_mut(&change.service, &change.region);
        if let Some(activation) = history.and_then(|history| history.activation.as_mut()) {
            activation.is_unfinished =
                !is_finished && (activation.is_unfinished || activation.run.as_deref() == Some(run));
        }
    }

    /// Lets an isolation count whose probe was asked in the entry `confirmed`, unless the side was activated since.
    pub(crate) fn note_isolation(&mut self, at: Moment, key: SideKey<'_>, run: &str, confirmed: u64) {
        let is_new = |side: &Side| side.isolated_by.as_deref() != Some(run) && side.activated < confirmed;
        if self.side(key.0, key.1).is_some_and(is_new) {
            self.change(at, key, Some(run), |side| {
                (side.isolated_by, side.is_isolated) = (Some(run.to_owned()), true)
            });
        }
    }

    /// The services whose isolations may have begun or ended since the last call.
    pub(crate) fn take_uncompared(&mut self, facts: IsolationFacts) -> BTreeSet<String> {
        let known = self.compared.take().filter(|(known, _)| *known == facts);
        *self.compared = Some((facts, BTreeSet::new()));
        known.map_or_else(|| self.by_name.keys().cloned().collect(), |(_, names)| names)
    }

    pub(crate) fn compare_all_again(&mut self) {
        *self.compared = None;
    }

    /// Notes that the isolation of a side has begun or ended. True if the side may act again.
    pub(crate) fn flip_isolation(&mut self, at: Moment, key: SideKey<'_>, rules: Rules) -> bool {
        let mut has_returned = false;
        self.change(at, key, None, |side| {
            side.is_isolated = !side.is_isolated;
            has_returned = !side.is_isolated && side.may_be_active();
            if has_returned {
                let is_known = side.isolated_by.is_some()
                    || !matches!(side.activity, Activity::Unknown(Doubt::Restored { .. }));
                side.history.returned_ms = (rules.judges_serving() && is_known).then_some(at.stamp.time_ms);
                side.activity = Activity::Unknown(Doubt::Returned);
            }
        });
        has_returned
    }

    /// Notes the return of the agent of a side. True if only a manual step had stopped the side, which is unknown now.
    pub(crate) fn lapse_fence(&mut self, at: Moment, key: SideKey<'_>) -> bool {
        let lapses = self.side(key.0, key.1).is_some_and(Side::is_only_fenced);
        if lapses {
            self.change(at, key, None, |side| {
                (side.activity, side.history.returned_ms) =
                    (Activity::Unknown(Doubt::Returned), Some(at.stamp.time_ms));
            });
        }
        if let Some(history) = self.history_mut(key.0, key.1).filter(|history| history.returned_ms.is_some())
        {
            history.returned_ms = Some(at.stamp.time_ms);
        }
        lapses
    }

    /// After a restore: the backup does not know what has happened to any service since.
    pub(crate) fn doubt_all(&mut self, at: Moment, first_token: u64) {
        self.compare_all_again();
        for record in self.by_name.values_mut().map(Arc::make_mut) {
            record.outage = None;
            record.managed.iter_mut().for_each(|managed| managed.doubt(at.stamp.time_ms));
            record.lease.iter_mut().for_each(|lease| lease.doubt(first_token));
            for region in Vec::from_iter(record.sides.keys().cloned()) {
                record.change(at, &region, None, |side| {
                    let was_active = match side.activity {
                        Activity::Active => (!side.is_isolated).then_some(true),
                        Activity::Inactive => Some(false),
                        Activity::Unknown(Doubt::Restored { was_active }) => was_active,
                        Activity::Unknown(_) => None,
                    };
                    (side.activity, side.is_isolated) =
                        (Activity::Unknown(Doubt::Restored { was_active }), false);
                    side.history = History {
                        activation: side.history.activation.take(),
                        is_fenced_by_hand: side.history.is_fenced_by_hand,
                        ..History::default()
                    };
                });
            }
        }
    }

    pub(crate) fn note_activation(
        &mut self,
        (service, region): SideKey<'_>,
        by: Option<(String, StepIndex)>,
    ) {
        self.activations.push(Activation { service: service.to_owned(), region: region.to_owned(), by });
    }

    pub(crate) fn take_activations(&mut self) -> Vec<Activation> {
        std::mem::take(&mut self.activations)
    }

    pub(crate) fn mark_changed(&mut self, names: impl IntoIterator<Item = String>) {
        self.changed.extend(names);
    }

    pub(crate) fn mark_all_changed(&mut self) {
        self.changed.extend(self.by_name.keys().cloned());
    }

    pub(crate) fn take_changed(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.changed)
    }

    fn change(
        &mut self,
        at: Moment,
        (name, region): SideKey<'_>,
        by: Option<&str>,
        change: impl FnOnce(&mut Side),
    ) {
        if let Some(record) = self.get_mut(name) {
            record.change(at, region, by, change);
        }
    }

    fn side_mut(&mut self, (name, region): SideKey<'_>) -> Option<&mut Side> {
        self.get_mut(name)?.sides.get_mut(region)
    }

    pub(super) fn get_mut(&mut self, name: &str) -> Option<&mut ServiceState> {
        let record = self.by_name.get_mut(name)?;
        self.changed.insert(name.to_owned());
        self.compared.iter_mut().for_each(|(_, names)| _ = names.insert(name.to_owned()));
        Some(Arc::make_mut(record))
    }

    fn history_mut(&mut self, service: &str, region: &str) -> Option<&mut History> {
        Some(&mut self.get_mut(service)?.sides.get_mut(region)?.history)
    }

    /// Notes since when each side of a service has taken no writes. Closing a side does not end that time.
    pub(crate) fn follow_stopped_sides(&mut self, at: Moment, name: &str) {
        let Some(record) = self.by_name.get(name) else { return };
        let stopped = Vec::from_iter(record.sides.iter().map(|(region, side)| {
            let has_gap =
                self.lease((name, region)).is_some_and(|(lease, own)| lease.coverage(own).has_gap());
            match side.history.health {
                _ if !side.may_be_active() => side.history.stopped.or(Some(at.stamp)),
                _ if has_gap => None,
                Ports::Down | Ports::RunOut => side.history.stopped.or(Some(at.stamp)),
                Ports::Closed => side.history.stopped,
                // Another stop changes nothing, and an activation has cleared the time.
                Ports::Unwatched if matches!(side.activity, Activity::Unknown(Doubt::Attempt { .. })) => {
                    side.history.stopped
                }
                _ => None,
            }
        }));
        if record.sides.values().map(|side| &side.history.stopped).ne(&stopped)
            && let Some(record) = self.by_name.get_mut(name).map(Arc::make_mut)
        {
            record.sides.values_mut().zip(stopped).for_each(|(side, stopped)| side.history.stopped = stopped);
        }
    }

    pub(crate) fn set_outage(&mut self, name: &str, outage: Option<Outage>) {
        if let Some(record) = self.by_name.get_mut(name).filter(|record| record.outage != outage) {
            Arc::make_mut(record).outage = outage;
        }
    }

    /// Forgets the given-up stops that can no longer act. `is_over` gets the token and the place of each.
    pub(crate) fn end_late_stops(&mut self, is_over: impl Fn(u64, &LateStop) -> bool) {
        for (name, record) in &mut self.by_name {
            let mut stops = record.sides.values().flat_map(|side| &side.history.late_stops);
            if stops.any(|(token, late)| is_over(*token, late)) {
                self.changed.insert(name.clone());
                for side in Arc::make_mut(record).sides.values_mut() {
                    side.history.late_stops.retain(|token, late| !is_over(*token, late));
                }
            }
        }
    }
}
