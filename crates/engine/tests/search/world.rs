//! The small world: the engine, three regions, and a target that counts what really happens.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use baton_engine::Effect;
use baton_engine::command::{AttemptKey, Mode};
use baton_engine::effect::{AgentAction, Assignment, Call};

use super::SmallWorld;
use super::moves::{Fate, Move};
use super::setting::{Setting, Story};
use super::trail::Trail;

pub(crate) const AGENTS: [(&str, &str); 3] = [("e1", "east"), ("w1", "west"), ("n1", "north")];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Link {
    Answers,
    /// Baton does not hear it, but it serves customers.
    CutOff,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Harm {
    /// A step that is not idempotent took effect twice in one run.
    Twice,
    /// A step made a side writable beside another one, and nobody was warned.
    TwoSides,
    /// A step switched east off while it answered, and nobody had confirmed that.
    HealthyRegionOff,
    /// No side serves, nothing recovers, and no person is called.
    SilentWait,
    /// The `finally` of a run acted, although the run was canceled before any step began.
    FinallyWithoutStart,
    /// A step drained the last region that served, and nobody had overridden that.
    NoSide,
    /// A step stopped the last side that served, although no other could take over, and nobody had confirmed that.
    NoSuccessor,
    /// A run stopped or promoted its destination, which served already.
    RepeatedMove,
    /// A run promoted a copy that lacks more than the objective, or stopped a side that served for it, and nobody had accepted that.
    UnacceptedLoss,
}

#[derive(Clone)]
pub(crate) struct World {
    pub(crate) trail: Trail,
    pub(crate) story: Story,
    pub(crate) has_service: bool,
    pub(crate) east: Link,
    /// The regions whose database accepts writes when it runs.
    pub(crate) writable: BTreeSet<String>,
    pub(crate) has_backup: bool,
    /// The programs that have taken effect and were not undone, by run.
    effects: BTreeSet<(String, String)>,
    /// By agent, run and step: the newest token that the agent has acted on.
    journals: BTreeMap<(&'static str, String, String), u64>,
    /// Runs for which a person accepted that two sides may be active, or none.
    may_have_two_sides: BTreeSet<String>,
    /// Runs for which a person confirmed the isolation while east answered.
    may_switch_off: BTreeSet<String>,
    /// A person has stopped or undone a run, and so has taken over.
    is_in_human_hands: bool,
    harm: Option<Harm>,
}

impl World {
    pub(crate) fn new(setting: Setting) -> World {
        let mut world = World {
            trail: Trail::new(&setting.preparation()),
            story: setting.story,
            has_service: setting.has_service,
            east: Link::Answers,
            writable: BTreeSet::from(["east".to_owned()]),
            has_backup: false,
            effects: BTreeSet::new(),
            journals: BTreeMap::new(),
            may_have_two_sides: BTreeSet::new(),
            may_switch_off: BTreeSet::new(),
            is_in_human_hands: false,
            harm: None,
        };
        let opening: &[Move] = match setting.story {
            Story::Silence => &[Move::Lose],
            Story::Alert => &[Move::Lose, Move::Alert { is_resolved: false }],
            Story::Person => &[Move::Lose, Move::Start("", "to=west")],
            Story::PlannedMove => &[Move::Start("", "to=west graceful")],
            Story::Drill => &[Move::Start("", "to=west graceful drill")],
            Story::Traffic => {
                world.writable.insert("west".to_owned());
                &[Move::Start("", "to=west")]
            }
        };
        assert!(opening.iter().all(|chosen| world.make(chosen)), "the story of {setting:?} begins");
        world.trail.disturbances.clear();
        world
    }

    fn start(&mut self, words: &str) -> bool {
        let is_started = self.trail.say(format!("start shop {words}"));
        let newest = self
            .trail
            .script
            .state
            .runs
            .values()
            .filter(|run| run.plan == "shop")
            .max_by_key(|run| run.number);
        // `baton run start` warns that an ungraceful run isolates a region that answers.
        if let Some(run) = newest.filter(|run| run.mode == Mode::Ungraceful && self.east == Link::Answers) {
            self.may_switch_off.insert(run.id.clone());
        }
        is_started
    }

    fn tell_about_east(&mut self) -> bool {
        if self.east == Link::Answers {
            self.trail.say("observe east west=heard north=heard".into()) && self.join("e1", "east")
        } else {
            self.trail.say("observe east west=0 north=0".into())
                && self.trail.say("expire e1".into())
                && self.trail.say("wait 1".into())
        }
    }

    fn join(&mut self, agent: &str, region: &str) -> bool {
        let journal = self.journals.iter().filter(|((owner, ..), _)| *owner == agent);
        let over: String =
            journal.map(|((_, run, step), token)| format!(" {run}/{step}#0@{token}")).collect();
        self.trail.say(format!("join {agent} {region}"))
            && self.trail.say(format!("recount {agent} over{over}"))
    }

    /// Restores the coordinators alone. The regions and the agents' journals stay as they are.
    fn restore(&mut self) -> bool {
        let epoch = self.trail.script.state.reconciliation.epoch + self.trail.disturbances.len() as u64;
        self.trail.say(format!("restored {epoch}"))
            && self.trail.say(format!("office 1 {}", epoch + 1))
            && self.tell_about_east()
            && self.join("w1", "west")
            && self.join("n1", "north")
    }

    fn work(&mut self, agent: &'static str, token: u64, fate: Fate) {
        let effect =
            self.work_of(agent).into_iter().find(|effect| effect.key().token == token).expect("work");
        let AttemptKey { run, step, attempt, .. } = effect.key().clone();
        let key = format!("{run}/{step}#{attempt} {agent}");
        let Effect::Assign(Assignment { probe, idempotent, action, environment, .. }) = effect else {
            self.trail.say(format!("report {key} not-started"));
            return;
        };
        let AgentAction::Call(Call::Process { argv, .. }) = action else { panic!("{step} is no command") };
        if probe {
            let answer = if self.has_happened(&run, &step, false) { "happened" } else { "did-not-happen" };
            self.trail.say(format!("answer {run}/{step}? {agent} {answer}"));
            return;
        }
        let asks = !idempotent || environment.contains_key("BATON_ASKS_TO_BEGIN");
        if asks && !self.trail.say(format!("begin {key}")) {
            return;
        }
        self.journals.insert((agent, run.clone(), step), token);
        if matches!(fate, Fate::Succeeds | Fate::IsLost) {
            self.act(&run, &argv[0], argv.get(1).unwrap_or(&environment["BATON_REGION"]), idempotent);
        }
        self.trail.say(format!("report {key} {}", fate.outcome()));
    }

    fn act(&mut self, run: &str, program: &str, region: &str, is_idempotent: bool) {
        if !self.effects.insert((run.to_owned(), program.to_owned())) && !is_idempotent {
            self.harm = Some(Harm::Twice);
        }
        match program {
            "power-off" => {
                if self.east == Link::Answers && !self.may_switch_off.contains(run) {
                    self.harm = Some(Harm::HealthyRegionOff);
                }
                if std::mem::replace(&mut self.east, Link::Off) == Link::Answers {
                    self.tell_about_east();
                }
            }
            "promote" | "start" => {
                let runs = |side: &&String| *side != "east" || self.east != Link::Off;
                if self.writable.iter().filter(runs).any(|side| side != region)
                    && !self.may_have_two_sides.contains(run)
                {
                    self.harm = Some(Harm::TwoSides);
                }
                self.writable.insert(region.to_owned());
            }
            "stop" | "demote" => {
                self.writable.remove(region);
                self.effects.remove(&(run.to_owned(), "promote".to_owned()));
            }
            "drain" => {
                let answers = |side: &str| side != "east" || self.east == Link::Answers;
                let is_last = self.writable.remove(region)
                    && answers(region)
                    && !self.writable.iter().any(|side| answers(side));
                if is_last && !self.may_have_two_sides.contains(run) {
                    self.harm = Some(Harm::NoSide);
                }
            }
            "serve" => {
                self.writable.insert(region.to_owned());
                self.effects.remove(&(run.to_owned(), "drain".to_owned()));
            }
            "tell" => {
                let followed =
                    run.trim_start_matches("finally:").split(['.', '~']).next().unwrap_or_default();
                let is_untouched = |run: &Arc<baton_engine::run::Run>| {
                    run.steps.iter().all(|step| {
                        step.attempts.is_empty() && step.status == baton_engine::step::Status::Canceled
                    })
                };
                if self.trail.script.state.runs.get(followed).is_some_and(is_untouched) {
                    self.harm = Some(Harm::FinallyWithoutStart);
                }
            }
            _ => {}
        }
    }

    /// The truth about a step, or about its undo.
    pub(crate) fn has_happened(&self, run: &str, step: &str, is_undo: bool) -> bool {
        let did = |program: &str| self.effects.contains(&(run.to_owned(), program.to_owned()));
        match step.rsplit('/').next().unwrap_or(step) {
            "power-off" => self.east == Link::Off,
            "stop-old" => self.writable.contains("east") == is_undo,
            program => did(program) != is_undo,
        }
    }

    /// Whether east has been lost for a minute, no other side serves, nothing is left to happen, and nobody was called.
    fn waits_in_silence(&self) -> bool {
        let state = &self.trail.script.state;
        let is_down = self.east != Link::Answers && self.writable.iter().all(|side| side == "east");
        let silent_ms = state.contacts.by_region()["east"].silent_since(1).unwrap_or_default();
        let is_quiet = AGENTS.iter().all(|(agent, _)| self.work_of(agent).is_empty())
            && self
                .trail
                .next_deadline_ms()
                .is_none_or(|deadline_ms| deadline_ms > self.trail.script.time_ms.max(silent_ms) + 60_000);
        let calls = |run: &Arc<baton_engine::run::Run>| {
            // `cluster restore` shows the paused runs to the person who restores.
            let is_listed = state.reconciliation.paused.contains(&run.id);
            !run.drill
                && (is_listed || run.needs_operator() || run.status == baton_engine::run::Status::Failed)
        };
        // A restore can lose the start or the alert on which the recovery depends.
        let is_forgotten = self.trail.disturbances.iter().any(|made| made == "restore")
            && matches!(self.story, Story::Person | Story::Alert);
        let is_second_loss = self.trail.disturbances.iter().any(|made| made == "return");
        is_down
            && self.story != Story::Traffic
            && is_quiet
            && !self.is_in_human_hands
            && !is_forgotten
            && !is_second_loss
            && !state.runs.values().any(calls)
    }
}

impl SmallWorld for World {
    type Move = Move;

    fn progress(&self) -> Vec<Move> {
        self.usual_moves()
    }

    fn possible_disturbances(&self) -> Vec<Move> {
        self.disturbing_moves()
    }

    fn make(&mut self, chosen: &Move) -> bool {
        let (name, is_possible) = match chosen {
            Move::Work(agent, token, fate) => {
                self.work(agent, *token, *fate);
                let Some(name) = fate.disturbance() else { return true };
                (name, true)
            }
            Move::Wait { is_slow } => {
                self.trail.wait();
                if !is_slow {
                    return true;
                }
                ("slow", true)
            }
            Move::Lose => {
                self.east = Link::CutOff;
                ("loss", self.tell_about_east())
            }
            Move::Return => {
                self.east = Link::Answers;
                ("return", self.tell_about_east())
            }
            Move::Alert { is_resolved } => {
                let since = self.trail.script.state.stamp.wall_ms + self.trail.disturbances.len() as i64;
                let resolved = if *is_resolved { " resolved=yes" } else { "" };
                self.is_in_human_hands |= is_resolved;
                ("alert", self.trail.say(format!("signal Down since={since} alertname=Down{resolved}")))
            }
            Move::Drain => (
                "drain",
                !self.trail.script.state.agents.by_name["w1"].drained && self.trail.say("drain w1".into()),
            ),
            Move::RestartAgent => (
                "restart",
                self.trail.say("stop w1".into())
                    && self.trail.say("expire w1".into())
                    && self.join("w1", "west"),
            ),
            Move::Backup => {
                self.has_backup = true;
                ("backup", self.trail.say("backup".into()))
            }
            Move::Restore => ("restore", self.restore()),
            Move::Start(name, words) => (*name, self.start(words)),
            Move::Decide { name, run, line, is_warned } => {
                if *is_warned {
                    self.may_have_two_sides.insert(run.clone());
                }
                // Both name the region that answers, and ask.
                if self.east == Link::Answers
                    && (*name == "escalate" || *name == "approve" && line.contains("power-off"))
                {
                    self.may_switch_off.insert(run.clone());
                }
                self.is_in_human_hands |= ["cancel", "cancel-undo", "undo", "decline"].contains(name);
                (*name, self.trail.say(line.clone()))
            }
        };
        self.trail.disturbances.push(name.to_owned());
        is_possible
    }

    fn harm(&self) -> Option<Harm> {
        self.harm.or_else(|| self.waits_in_silence().then_some(Harm::SilentWait))
    }

    fn trail(&self) -> &Trail {
        &self.trail
    }

    fn fingerprint(&self, hasher: &mut impl Hasher) {
        (self.east, &self.writable, &self.effects, self.harm).hash(hasher);
        (&self.may_have_two_sides, &self.may_switch_off, self.is_in_human_hands).hash(hasher);
    }
}
