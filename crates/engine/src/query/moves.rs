//! Describes moves for people: their order, their questions and their loss.

use std::collections::{BTreeMap, BTreeSet};

use crate::data::copies::DataLoss;
use crate::log::{Decision, Mode, Moment, MoveRequest, MoveResult, Request, ServiceMove, Stamp, chain};
use crate::run::scope;
use crate::run::state::Run;
use crate::run::view::calls::Call;
use crate::state::State;
use crate::triggers::shared_questions::TopicKind;

/// A question of a move.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MoveQuestion {
    /// Questions with the same topic have one cause.
    pub topic: u64,
    /// Its step; `None` if it is about the whole run.
    pub step: Option<String>,
    /// The number of the step's question.
    pub number: Option<u64>,
    /// The question for people.
    pub text: String,
    /// The answers that can be given for all questions of the topic at once.
    pub decisions: Vec<Decision>,
    /// It asks to turn the old side off.
    pub is_fence: bool,
}

impl State {
    /// The tier of each service. A service moves after those of lower tiers that it needs.
    pub fn service_tiers(&self) -> BTreeMap<&str, u32> {
        self.records().tiers()
    }

    /// The regions of services that are silent or lost.
    pub fn gone_regions(&self) -> Vec<String> {
        let regions = BTreeSet::from_iter(self.automations.services().flat_map(|service| &service.regions));
        regions.into_iter().filter(|region| self.regions().is_gone(region)).cloned().collect()
    }

    /// The moves that are under way, and all others out of these regions: finished ones, and those that nobody has decided yet.
    pub fn list_moves(&self, regions: &[String]) -> Vec<ServiceMove> {
        let out_of = |region: &String| {
            self.plan_moves(&MoveRequest { from: Some(region.clone()), ..MoveRequest::default() })
        };
        let runs =
            self.moving_runs().into_values().flatten().filter(|run| !run.is_offer()).filter_map(Run::as_move);
        let others = runs.filter(|one| one.from.as_ref().is_none_or(|from| !regions.contains(from)));
        regions.iter().flat_map(out_of).flatten().chain(others).collect()
    }

    /// Describes each service that these moves leave in another region than one that it needs.
    pub fn describe_splits(&self, moves: &[ServiceMove]) -> Vec<String> {
        let goes = |one: &&ServiceMove| matches!(one.result, MoveResult::Planned | MoveResult::Run(_));
        let goals = moves.iter().filter(goes).filter(|one| one.from.is_some());
        let goals = BTreeMap::from_iter(goals.filter_map(|one| Some((&*one.service, one.to.as_deref()?))));
        let regions = |name: &str| {
            let moving =
                self.services.newest_move(name).filter(|one| one.end.is_none() && one.from.is_some());
            match goals.get(name).copied().or_else(|| moving?.to.as_deref()) {
                Some(goal) => vec![goal],
                None => self
                    .service(name)
                    .into_iter()
                    .flat_map(|(_, record)| &record.last_active)
                    .map(String::as_str)
                    .collect(),
            }
        };
        let mut splits = Vec::new();
        for service in self.automations.services() {
            let (name, beside) =
                (&*service.about.name, service.managed.as_ref().and_then(|file| file.beside.as_ref()));
            for need in self.records().needs(name).filter(|_| beside.is_none()) {
                if (goals.contains_key(name) || goals.contains_key(need))
                    && let ([own], [other]) = (&regions(name)[..], &regions(need)[..])
                    && own != other
                {
                    splits.push(format!(
                        "{name} will run in {own}, and needs {need}, which will run in {other}"
                    ));
                }
            }
        }
        splits
    }

    /// The triggers' questions that the moves out of these regions would answer.
    pub fn offers_to_leave(&self, regions: &[String]) -> Vec<String> {
        self.active_ids(|run| {
            run.is_offer()
                && run
                    .services
                    .moving()
                    .and_then(|moving| moving.from.as_ref())
                    .is_some_and(|from| regions.contains(from))
        })
    }

    /// The questions of a run, if it is a move.
    pub fn move_questions(&self, run: &Run, now_ms: u64) -> Vec<MoveQuestion> {
        let describe = |call: Call| {
            let topic = run.topic(&self.plans, call)?;
            let text = self.why(run).unwrap_or_default();
            // While its region answers, each fence is about a host of its own.
            let lost = run.services.moving()?.from.as_ref().filter(|from| self.regions().is_gone(from));
            let fenced = (topic.kind == TopicKind::Fence).then(|| lost.ok_or(&run.id));
            let mut question = MoveQuestion {
                topic: chain::json_digest(&(&topic, fenced)),
                text,
                is_fence: topic.kind == TopicKind::Fence,
                ..MoveQuestion::default()
            };
            question.decisions.extend((call == Call::Needs).then_some(Decision::Override));
            if let Call::Question(index)
            | Call::Objection(index)
            | Call::Doubt(index)
            | Call::FailedUndo(index) = call
                && let Some(prompt) = self.prompt(run, index, now_ms)
            {
                (question.step, question.number, question.text) =
                    (Some(scope::name(run, &self.plans, index)), prompt.question, prompt.known);
                // A doubt or an objection depends on the facts of one service.
                let is_shared = call == Call::Question(index) && prompt.danger.is_none();
                question.decisions.extend(
                    prompt.choices.into_iter().filter_map(|choice| choice.decision).filter(|_| is_shared),
                );
            }
            Some(question)
        };
        run.calls().into_iter().filter_map(describe).collect()
    }

    /// What a side of a managed service with data would lose now.
    pub fn managed_loss(&self, name: &str, region: &str, now_wall_ms: i64) -> Option<DataLoss> {
        let service =
            self.managed(name, self.stamp_at(now_wall_ms)).filter(|service| service.file.has_data())?;
        Some(DataLoss {
            data: name.to_owned(),
            copy: region.to_owned(),
            ms: service.promotion_loss_ms(region),
            objective_ms: service.file.rpo_ms,
        })
    }

    /// The cluster time that probably belongs to this wall time, for those who have no clock of a leader.
    pub fn stamp_at(&self, wall_ms: i64) -> Stamp {
        Stamp {
            time_ms: self.stamp.time_ms.saturating_add_signed(wall_ms.saturating_sub(self.stamp.wall_ms)),
            wall_ms,
        }
    }

    /// The loss that the run of a move has recorded, or else the one that its copies would have now.
    pub fn move_loss(&self, one: &ServiceMove, run: Option<&Run>, now_wall_ms: i64) -> Vec<DataLoss> {
        let loss = |data: &String| {
            if let Some(done) = run.and_then(|run| run.promotions.iter().rfind(|done| done.data == *data)) {
                let ms = done.loss_if_writing_ms.or(done.loss_ms);
                return Some(DataLoss {
                    data: data.clone(),
                    copy: done.to.clone(),
                    ms,
                    objective_ms: done.objective_ms,
                });
            }
            let copy = self
                .copy(data, one.to.as_ref()?)
                .filter(|_| run.is_none_or(|run| !run.status.has_ended()))?;
            let objective_ms = copy.dataset.objective_ms(&self.newest_version(&one.plan)?.plan);
            Some(DataLoss {
                data: data.clone(),
                copy: copy.region.to_owned(),
                ms: copy.status(now_wall_ms).loss_ms,
                objective_ms,
            })
        };
        if self.services.is_managed(&one.service) && run.is_none_or(|run| !run.status.has_ended()) {
            let to = one.from.as_ref().and(one.to.as_ref());
            let estimate = to.and_then(|to| self.managed_loss(&one.service, to, now_wall_ms));
            // A graceful move waits for the last write, unless a person has accepted a loss beyond the objective.
            let is_lossless = |estimate: &DataLoss| {
                let accepts = self.managed_move(&one.service).map(|(_, task)| task.acceptance.is_some());
                let is_close = estimate.ms.is_some() && estimate.ms <= estimate.objective_ms;
                one.mode == Mode::Graceful && accepts.map_or(is_close, |accepts| !accepts)
            };
            let estimate =
                estimate.map(|own| if is_lossless(&own) { DataLoss { ms: Some(0), ..own } } else { own });
            return Vec::from_iter(loss(&one.service).filter(|_| run.is_some()).or(estimate));
        } else if self.services.is_managed(&one.service) {
            return Vec::from_iter(loss(&one.service));
        }
        self.service(&one.service)
            .into_iter()
            .flat_map(|(service, _)| &service.data)
            .filter_map(loss)
            .collect()
    }

    /// A copy of the state in which only this move has begun, without its needs, and its run. A forecast plays it.
    pub fn with_only_move(&self, one: &ServiceMove, index: u64) -> Option<(State, String)> {
        let plans = self
            .plan_and_children(&self.newest_version(&one.plan)?.plan)
            .into_iter()
            .map(|plan| plan.name.clone());
        let mut state = State { started: self.started, ..self.part(&[], &plans.collect()) };
        let run =
            state.start_run_for(Moment { index, stamp: self.stamp }, &Request::new("", ""), one, "").ok()?;
        Some((state, run))
    }
}
