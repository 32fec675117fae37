//! What can happen next in the small world.

use baton_engine::command::{Choice, Decision, Resolution};
use baton_engine::effect::Assignment;
use baton_engine::run::{Run, Status};
use baton_engine::step::Direction;
use baton_engine::{Effect, scope};

use super::setting::Story;
use super::world::{AGENTS, Link, World};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Move {
    /// An agent carries out the attempt or the probe with this token.
    Work(&'static str, u64, Fate),
    /// Time jumps to the next deadline. That is a disturbance if an agent has work.
    Wait {
        is_slow: bool,
    },
    Lose,
    Return,
    Alert {
        is_resolved: bool,
    },
    Drain,
    RestartAgent,
    Backup,
    Restore,
    /// A person starts the plan: the name of the disturbance, and the words after `start shop`.
    Start(&'static str, &'static str),
    /// A person decides: the name of the disturbance, the run, the line of the script, and whether they were warned.
    Decide {
        name: &'static str,
        run: String,
        line: String,
        is_warned: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    Succeeds,
    Fails,
    /// It takes effect, and its result is lost.
    IsLost,
    /// It reports success, and has done nothing.
    HasNoEffect,
}

impl Fate {
    pub(crate) fn disturbance(self) -> Option<&'static str> {
        match self {
            Fate::Succeeds => None,
            Fate::Fails => Some("fail"),
            Fate::IsLost => Some("lost result"),
            Fate::HasNoEffect => Some("no effect"),
        }
    }

    /// What the agent reports, in the words of a script.
    pub(crate) fn outcome(self) -> &'static str {
        match self {
            Fate::Succeeds | Fate::HasNoEffect => "succeeded",
            Fate::Fails => "failed 1",
            Fate::IsLost => "unknown",
        }
    }
}

impl World {
    pub(crate) fn work_of(&self, agent: &str) -> Vec<Effect> {
        if agent == "e1" && self.east != Link::Answers {
            Vec::new()
        } else {
            self.trail.script.state.effects_for(agent, |_, _| false)
        }
    }

    pub(crate) fn usual_moves(&self) -> Vec<Move> {
        let work = AGENTS.into_iter().flat_map(|(agent, _)| {
            self.work_of(agent)
                .into_iter()
                .map(move |effect| Move::Work(agent, effect.key().token, Fate::Succeeds))
        });
        let work: Vec<_> = work.collect();
        if work.is_empty() && self.trail.next_deadline_ms().is_some() {
            vec![Move::Wait { is_slow: false }]
        } else {
            work
        }
    }

    pub(crate) fn disturbing_moves(&self) -> Vec<Move> {
        let mut moves = vec![Move::Drain, Move::RestartAgent];
        for (agent, _) in AGENTS {
            for effect in self.work_of(agent) {
                moves.extend(self.trail.next_deadline_ms().map(|_| Move::Wait { is_slow: true }));
                let Effect::Assign(Assignment { key, probe: false, idempotent, .. }) = effect else {
                    continue;
                };
                moves.push(Move::Work(agent, key.token, Fate::Fails));
                moves.extend((!idempotent).then_some(Move::Work(agent, key.token, Fate::IsLost)));
                moves.extend(key.step.ends_with("power-off").then_some(Move::Work(
                    agent,
                    key.token,
                    Fate::HasNoEffect,
                )));
            }
        }
        // Without a service, nobody and nothing may start a move away from a side that was left already.
        let is_in_east = self.has_service || !self.writable.iter().any(|side| side != "east");
        if self.east != Link::Answers {
            moves.push(Move::Return);
        } else if is_in_east || !self.trail.script.state.active.is_empty() {
            moves.push(Move::Lose);
        }
        if self.story == Story::Traffic {
            moves.extend([
                Move::Start("start", "to=east"),
                Move::Start("start queued", "to=east queue"),
                Move::Start("start later", "to=east later=100000"),
                Move::Start("start drill", "to=east drill"),
            ]);
        } else if is_in_east {
            moves.extend([
                Move::Start("start", "to=west"),
                Move::Start("start north", "to=north"),
                Move::Start("start queued", "to=north queue"),
                Move::Start("start later", "to=west later=100000"),
                Move::Start("start drill", "to=west graceful drill"),
            ]);
        }
        if self.story == Story::Alert {
            moves.extend([Move::Alert { is_resolved: true }, Move::Alert { is_resolved: false }]);
        }
        moves.push(if self.has_backup { Move::Restore } else { Move::Backup });
        for run in self.trail.script.state.runs.values().filter(|run| run.plan == "shop") {
            self.add_decisions(run, &mut moves);
        }
        moves.dedup();
        moves
    }

    /// Every decision about a run, and every one that is offered about a step. People state only outcomes that are true.
    fn add_decisions(&self, run: &Run, moves: &mut Vec<Move>) {
        let state = &self.trail.script.state;
        let id = &run.id;
        let mut add = |name, line: String, is_warned| {
            moves.push(Move::Decide { name, run: id.clone(), line, is_warned })
        };
        let names: &[&str] = match run.status {
            Status::Failed => &["reopen", "undo"],
            Status::Succeeded | Status::Canceled => &["undo"],
            Status::Undone => &[],
            Status::Paused => &["resume", "cancel", "cancel-undo", "escalate"],
            _ => &["pause", "cancel", "cancel-undo", "escalate"],
        };
        // A drill skips the isolation, so its plan must not let it promote without the graceful steps.
        for name in names.iter().filter(|name| !run.drill || **name != "escalate") {
            let is_warned = *name == "resume"
                && !self.has_service
                && run.reason.as_deref().is_some_and(|question| question.contains("may be done"));
            add(name, format!("{name} {id}"), is_warned);
        }
        for index in 0..run.steps.len() {
            let Some(prompt) = state.prompt(run, index, self.trail.script.time_ms) else { continue };
            let step = scope::name(run, &state.plans, index);
            let has_happened = self.has_happened(id, &step, run.steps[index].direction == Direction::Undo);
            for offer in &prompt.choices {
                let Some(Decision::Step { choice, .. }) = &offer.decision else { continue };
                // With a service, only an override excuses a broken limit.
                let is_warned = if self.has_service {
                    *choice == Choice::Override
                } else {
                    offer.effect.contains("two sides")
                };
                let (name, words) = match choice {
                    Choice::Resolve(Resolution::Succeeded) if has_happened || is_warned => {
                        ("resolve", "succeeded why")
                    }
                    Choice::Resolve(Resolution::Failed) if !has_happened => ("resolve", "failed why"),
                    Choice::Resolve(Resolution::Retry) if !has_happened => ("resolve", "retry why"),
                    Choice::Resolve(_) => continue,
                    other => (other.word(), "why"),
                };
                add(name, format!("{name} {id}/{step} {words}"), is_warned);
            }
        }
    }
}
