//! Keeps the measurements of datasets, and moves their homes.

use std::collections::BTreeSet;

use baton_plan::automation::NotificationEvent;
use baton_plan::dataset::RecoveredData;
use baton_plan::plan::{Action, Plan, StepIndex};
use baton_plan::service::lock_of_service;

use crate::data::state::{CopyState, Promotion};
use crate::log::{Answer, Direction, Event, Moment, Outcome, Reply, RunStatus, Stamp};
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::StepState;
use crate::services::state::{Activation, Activity, Doubt};
use crate::state::State;
use crate::triggers::message::NotificationMessage;

impl State {
    /// Keeps what the leader has measured, and notifies people once when a copy gets a problem.
    pub(crate) fn record_copy(
        &mut self,
        at: Moment,
        (data, region): (&str, &str),
        generation: u64,
        measured: &CopyState,
    ) -> Reply {
        let copy = self.copy(data, region).filter(|copy| copy.state.generation == generation);
        let Some(copy) = copy else { return Ok(Answer::Done) };
        // A copy that is being promoted no longer says what the promotion loses.
        if self.is_being_promoted(data) {
            return Ok(Answer::Done);
        }
        let problems = copy.status_of(measured, at.stamp.wall_ms).problems;
        let flaws = |copy: &CopyState| (copy.problem.is_some(), copy.failure.is_some());
        let is_explained = self.is_silence_reported(region)
            || self.is_silence_reported(&copy.state.home) && flaws(measured) == (false, false);
        let fitness = |copy: &CopyState| (flaws(copy), copy.is_incomparable());
        let service = self.service_of(data).map(str::to_owned);
        let is_moving = |name: &String| self.locks.holder(self.rules(), &lock_of_service(name)).is_some();
        if copy.recorded().map(fitness) != Some(fitness(measured))
            || self.rules().guards_losses() && service.as_ref().is_some_and(is_moving)
        {
            self.services.mark_changed(service);
        }
        if self.datasets.record_copy((data, region), measured, !problems.is_empty() && !is_explained)
            && let Some(first) = problems.first()
        {
            let plans = self.plans_recovering(data);
            let about = format!("{data}/{region}/{}", at.index);
            let message = NotificationMessage {
                region: region.to_owned(),
                reason: Vec::from_iter(problems.iter().map(|problem| problem.what.as_str())).join("; "),
                next: first.next.clone(),
                ..NotificationMessage::of(NotificationEvent::CopyBehind, &about)
                    .with_subject(data, "baton data list")
            };
            self.notify_selected(at, &message, |notification| {
                notification.concerns(data) || plans.iter().any(|plan| notification.concerns(plan))
            });
        }
        Ok(Answer::Done)
    }

    /// The datasets of a run's plan and its child plans, each with its frame.
    fn recovered_by<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = (usize, &'a RecoveredData)> {
        let frames = 0..if run.drill { 0 } else { run.frames.len() };
        frames.flat_map(move |frame| {
            scope::version(run, &self.plans, frame).plan.data.0.iter().map(move |data| (frame, data))
        })
    }

    fn is_being_promoted(&self, name: &str) -> bool {
        self.is_being_activated(name)
            || self.active_runs().filter(|run| !run.open.is_empty()).any(|run| {
                let is_open = |frame: usize, step: usize| {
                    let state = &run.steps[run.frames[frame].first + step];
                    // The guard's question needs the measurements.
                    state.status.is_open() && !(self.rules().guards_losses() && state.awaits_override())
                };
                self.recovered_by(run).any(|(frame, data)| {
                    data.name == name && data.step.is_some_and(|step| is_open(frame, step))
                })
            })
    }

    /// Whether a step is changing the service of a dataset outside of the dataset's home.
    fn is_being_activated(&self, name: &str) -> bool {
        let found = self.service_of(name).and_then(|service| self.service(service)).zip(self.dataset(name));
        found.is_some_and(|((_, record), (_, data))| {
            record.sides.iter().any(|(region, side)| {
                let Activity::Unknown(Doubt::Attempt { run, step, .. }) = &side.activity else {
                    return false;
                };
                let run = self.runs.get(run).filter(|run| !run.status.has_ended() && *region != data.home);
                run.is_some_and(|run| run.steps[*step].status.is_open())
            })
        })
    }

    /// Moves the datasets of each service that has become active outside of their home, unless it is active there too.
    pub(crate) fn follow_activations(&mut self, at: Moment) {
        for Activation { service, region, by } in self.services.take_activations() {
            for data in self.service(&service).map(|(service, _)| service.data.clone()).unwrap_or_default() {
                let Some((dataset, state)) = self.dataset(&data) else { continue };
                let home = self
                    .services
                    .side(&service, &state.home)
                    .map(|side| self.regions().activity(&state.home, side));
                if home == Some(&Activity::Active)
                    || !dataset.copies.contains_key(&region) && dataset.home != region
                {
                    continue;
                }
                let Some((run, step)) =
                    by.as_ref().and_then(|(run, step)| Some((self.runs.get(run)?, *step)))
                else {
                    self.datasets.move_home(at, &data, &region, None);
                    continue;
                };
                let is_forward = run.steps[step].direction == Direction::Do;
                let began = if is_forward { self.promoted_at(at, &run.steps[step]) } else { None };
                let plan = &scope::version(run, &self.plans, run.steps[step].origin.frame).plan;
                if let Some(promotion) = self.promotion(run, plan, &data, region.clone(), began) {
                    self.move_home(at, &run.id.clone(), promotion);
                }
            }
        }
    }

    /// When a step that has just succeeded began to promote. If a person or a probe has settled it, that can have been just now.
    fn promoted_at(&self, at: Moment, step: &StepState) -> Option<Stamp> {
        if !self.rules().compares_positions() {
            return step.times().0;
        }
        let last = step.attempts.last().filter(|attempt| attempt.outcome == Some(Outcome::Succeeded));
        Some(last.map_or(at.stamp, |attempt| attempt.granted.stamp))
    }

    /// The move of a dataset to `to`, by a promotion that `began` then. An undo has no such time, and its loss is unknown.
    fn promotion(
        &self,
        run: &Run,
        plan: &Plan,
        data: &str,
        to: String,
        began: Option<Stamp>,
    ) -> Option<Promotion> {
        let (dataset, state) = self.dataset(data)?;
        let (loss_ms, loss_if_writing_ms) = match self.copy(data, &to).zip(began) {
            Some((copy, began)) if self.rules().compares_positions() => {
                let loss_ms = copy.promotion_loss_ms(began.wall_ms);
                let bound_ms = copy.loss_if_writing_ms(self.fence(run, data, began));
                (loss_ms, bound_ms.zip(loss_ms).map(|(bound_ms, loss_ms)| bound_ms.max(loss_ms)))
            }
            Some((copy, began)) => (copy.status(began.wall_ms).loss_ms, None),
            None => (None, None),
        };
        let (from, objective_ms) = (state.home.clone(), dataset.objective_ms(plan));
        Some(Promotion { data: data.to_owned(), from, to, loss_ms, objective_ms, loss_if_writing_ms })
    }

    /// Since when the home of a dataset is known to take no writes: its region is isolated or lost, or its service is inactive.
    fn fence(&self, run: &Run, data: &str, began: Stamp) -> Option<Stamp> {
        let home = &self.dataset(data)?.1.home;
        let side = self.service_of(data).and_then(|service| self.services.side(service, home));
        let is_inactive = side.is_some_and(|side| *self.regions().activity(home, side) == Activity::Inactive);
        self.lost_for(run).get(home).map(|lost| lost.at.stamp).or(is_inactive.then_some(began))
    }

    /// What a copy loses if its home has kept writing until its fence, or without one until now.
    pub fn loss_if_writing_ms(&self, run: &str, data: &str, region: &str, now: Stamp) -> Option<u64> {
        let copy = self.copy(data, region)?;
        let fence = self.fence(self.runs.get(run)?, data, now).unwrap_or(now);
        Some(copy.loss_if_writing_ms(Some(fence))?.max(copy.status(now.wall_ms).loss_ms?))
    }

    /// The copies that a step would promote, each as its dataset and its region.
    pub fn promoted_by(&self, run: &str, index: StepIndex) -> Vec<(String, String)> {
        let Some(run) = self.runs.get(run) else { return Vec::new() };
        let frame = run.steps[index].origin.frame;
        let plan = &scope::version(run, &self.plans, frame).plan;
        let copy = |data: &RecoveredData| {
            let (dataset, state) = self.dataset(&data.name)?;
            Some((
                data.name.clone(),
                dataset.target(&state.home, plan, data.step, &run.frames[frame].params)?,
            ))
        };
        scope::promoted_data(run, &self.plans, index).filter_map(copy).collect()
    }

    fn move_home(&mut self, at: Moment, run: &str, promotion: Promotion) {
        let Promotion { data, from, to, loss_ms, objective_ms, .. } = promotion.clone();
        self.datasets.move_home(at, &data, &to, Some(run));
        self.transition(at, run, |transition| {
            transition.run.promotions.push(promotion);
            transition.record(Event::DataMoved { data, from, to, loss_ms, objective_ms });
        });
    }

    /// Moves the home of each dataset whose promotion this entry has completed or undone.
    pub(crate) fn follow_promotions(&mut self, at: Moment) {
        if self.datasets.is_empty() {
            return;
        }
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id) else { continue };
            let moves =
                self.recovered_by(run).filter_map(|(frame, data)| self.find_move(at, run, frame, data));
            for promotion in moves.collect::<Vec<_>>() {
                self.move_home(at, &id, promotion);
            }
        }
    }

    fn find_move(&self, at: Moment, run: &Run, frame: usize, data: &RecoveredData) -> Option<Promotion> {
        let (dataset, state) = self.dataset(&data.name)?;
        // The dataset of a service moves with its activation instead.
        if self.service_of(&data.name).is_some_and(|service| run.locks.contains(&lock_of_service(service))) {
            return None;
        }
        let plan = &scope::version(run, &self.plans, frame).plan;
        let own_step = data.step.map(|step| run.frames[frame].first + step);
        let name = own_step.or(run.frames[frame].parent).map(|index| scope::name(run, &self.plans, index));
        let mut entries = run.timeline.iter().rev().take_while(|entry| entry.at.index == at.index);
        let has_succeeded = entries.find_map(|entry| match &entry.event {
            Event::StepSucceeded { step, .. } if Some(step) == name.as_ref() => Some(true),
            Event::RunEnded { status: RunStatus::Succeeded, .. } if name.is_none() => Some(true),
            Event::StepUndone { step, .. } if Some(step) == name.as_ref() => Some(false),
            _ => None,
        })?;
        let (to, began) = if has_succeeded {
            let to = dataset.target(&state.home, plan, data.step, &run.frames[frame].params)?;
            let began =
                own_step.and_then(|index| self.promoted_at(at, &run.steps[index])).unwrap_or(at.stamp);
            self.copy(&data.name, &to)?;
            (to, Some(began))
        } else {
            // An undo that does nothing leaves the promoted copy in place.
            plan.steps[data.step?].undo.as_ref().filter(|undo| undo.action != Action::Noop)?;
            state.moved_by.as_ref().filter(|(mover, _)| *mover == run.id)?;
            (run.promotions.iter().rfind(|promotion| promotion.data == data.name)?.from.clone(), None)
        };
        self.promotion(run, plan, &data.name, to, began)
    }
}
