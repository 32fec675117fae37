//! Keeps the measurements of datasets, and moves their homes.

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_plan::automation::NotificationEvent;
use baton_plan::dataset::{Dataset, RecoveredData};
use baton_plan::plan::Action;

use crate::data::state::{CopyState, DatasetState, Promotion};
use crate::log::{Answer, Event, Moment, Reply, RunStatus};
use crate::run::scope;
use crate::run::state::Run;
use crate::state::State;
use crate::triggers::notify::NotificationMessage;

impl State {
    /// Prepares for a new or changed file. A home that a run has moved stays, unless the file names another one than before.
    pub(crate) fn register_dataset(&mut self, at: Moment, dataset: &Dataset) {
        let name = &dataset.about.name;
        let state = match self.dataset(name) {
            Some((old, _)) if old == dataset => return,
            Some((old, state)) if old.home == dataset.home || state.home == dataset.home => {
                let is_same = |region: &String| old.copies.get(region) == dataset.copies.get(region);
                let mut state = DatasetState { generation: at.index, ..state.clone() };
                state.copies.retain(|region, _| is_same(region));
                state.reported.retain(is_same);
                state
            }
            _ => unmeasured(at, &dataset.home, None),
        };
        self.automations.datasets.insert(name.clone(), Arc::new(state));
    }

    /// Keeps what the leader has measured, and notifies people once when a copy gets a problem.
    pub(crate) fn record_copy(
        &mut self,
        at: Moment,
        (data, region): (&str, &str),
        generation: u64,
        measured: &CopyState,
    ) -> Reply {
        let copy = self.copy(data, region).filter(|copy| copy.state.generation == generation);
        // A copy that is being promoted no longer says what the promotion loses.
        let Some(copy) = copy.filter(|_| !self.is_being_promoted(data)) else { return Ok(Answer::Done) };
        let problems = copy.status_of(measured, at.stamp.wall_ms).problems;
        let Some(state) = self.automations.datasets.get_mut(data).map(Arc::make_mut) else {
            return Ok(Answer::Done);
        };
        state.copies.insert(region.to_owned(), measured.clone());
        let Some(first) = problems.first() else {
            state.reported.remove(region);
            return Ok(Answer::Done);
        };
        if state.reported.insert(region.to_owned()) {
            let plans = self.plans_recovering(data);
            let about = format!("{data}/{region}/{}", at.index);
            let message = NotificationMessage {
                region: region.to_owned(),
                reason: Vec::from_iter(problems.iter().map(|problem| problem.what.as_str())).join("; "),
                next: first.next.clone(),
                ..NotificationMessage::of(NotificationEvent::CopyBehind, &about)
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
        self.active.iter().filter_map(|id| self.runs.get(id)).any(|run| {
            let is_open =
                |frame: usize, step: usize| run.steps[run.frames[frame].first + step].status.is_open();
            self.recovered_by(run)
                .any(|(frame, data)| data.name == name && data.step.is_some_and(|step| is_open(frame, step)))
        })
    }

    /// Moves the home of each dataset whose promotion this entry has completed or undone.
    pub(crate) fn follow_promotions(&mut self, at: Moment) {
        if self.automations.datasets.is_empty() {
            return;
        }
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id) else { continue };
            let moves =
                self.recovered_by(run).filter_map(|(frame, data)| self.find_move(at, run, frame, data));
            for promotion in moves.collect::<Vec<_>>() {
                let Promotion { data, from, to, loss_ms, objective_ms } = promotion.clone();
                let state = unmeasured(at, &to, Some(&id));
                self.automations.datasets.insert(data.clone(), Arc::new(state));
                self.transition(at, &id, |transition| {
                    transition.run.promotions.push(promotion);
                    transition.record(Event::DataMoved { data, from, to, loss_ms, objective_ms });
                });
            }
        }
    }

    fn find_move(&self, at: Moment, run: &Run, frame: usize, data: &RecoveredData) -> Option<Promotion> {
        let (dataset, state) = self.dataset(&data.name)?;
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
        let (to, loss_ms) = if has_succeeded {
            let to = dataset.target(&state.home, plan, data.step, &run.frames[frame].params)?;
            let began = own_step.and_then(|index| run.steps[index].times().0).unwrap_or(at.stamp);
            let loss_ms = self.copy(&data.name, &to)?.status(began.wall_ms).loss_ms;
            (to, loss_ms)
        } else {
            // An undo that does nothing leaves the promoted copy in place.
            plan.steps[data.step?].undo.as_ref().filter(|undo| undo.action != Action::Noop)?;
            state.moved_by.as_ref().filter(|(mover, _)| *mover == run.id)?;
            (run.promotions.iter().rfind(|promotion| promotion.data == data.name)?.from.clone(), None)
        };
        let from = state.home.clone();
        let objective_ms = dataset.objective_ms(plan);
        Some(Promotion { data: data.name.clone(), from, to, loss_ms, objective_ms })
    }
}

/// The state of a dataset with a new home. Values that were measured against the old home say nothing about it.
fn unmeasured(at: Moment, home: &str, run: Option<&str>) -> DatasetState {
    let moved_by = run.map(|run| (run.to_owned(), at.stamp.wall_ms));
    DatasetState { home: home.to_owned(), moved_by, generation: at.index, ..DatasetState::default() }
}
