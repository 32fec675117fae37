//! The small world: the engine, three regions, and a target that counts what really happens.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use baton_engine::Effect;
use baton_engine::command::{AttemptKey, Mode};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_plan::automation::Kind;

use super::moves::{Fate, Move};
use super::setting::{Setting, Story};
use crate::script::Script;

pub(crate) const AGENTS: [(&str, &str); 3] = [("e1", "east"), ("w1", "west"), ("n1", "north")];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum East {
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
    /// East is lost, nothing recovers, and no person is called.
    SilentWait,
    /// The `finally` of a run acted, although the run was canceled before any step began.
    FinallyWithoutStart,
    /// A step drained the last region that served, and nobody had overridden that.
    NoSide,
}

/// The lines that led to a world, newest first.
struct History(String, Option<Arc<History>>);

#[derive(Clone)]
pub(crate) struct World {
    pub(crate) script: Script,
    pub(crate) story: Story,
    pub(crate) has_service: bool,
    pub(crate) east: East,
    /// The regions whose database accepts writes when it runs.
    pub(crate) writable: BTreeSet<String>,
    pub(crate) disturbances: Vec<String>,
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
    history: Option<Arc<History>>,
}

impl World {
    pub(crate) fn new(setting: Setting) -> World {
        let mut world = World {
            script: Script::new(),
            story: setting.story,
            has_service: setting.has_service,
            east: East::Answers,
            writable: BTreeSet::from(["east".to_owned()]),
            disturbances: Vec::new(),
            has_backup: false,
            effects: BTreeSet::new(),
            journals: BTreeMap::new(),
            may_have_two_sides: BTreeSet::new(),
            may_switch_off: BTreeSet::new(),
            is_in_human_hands: false,
            harm: None,
            history: None,
        };
        let preparation = setting.preparation();
        world.script.replay(&preparation);
        world.history = Some(Arc::new(History(preparation[2..].trim_end().to_owned(), None)));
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
        world.disturbances.clear();
        world
    }

    /// The lines that led here, with the engine's answers.
    pub(crate) fn script_text(&self) -> String {
        let history = std::iter::successors(self.history.as_deref(), |line| line.1.as_deref());
        let mut lines: Vec<_> = history.map(|line| format!("> {}\n", line.0)).collect();
        lines.reverse();
        Script::new().replay(&lines.concat())
    }

    /// Sends one line to the engine. False if it is refused.
    fn say(&mut self, line: String) -> bool {
        let answer = self.script.replay(&format!("> {line}"));
        self.history = Some(Arc::new(History(line, self.history.take())));
        !["refused: ", "not current: ", "not found: ", "invalid: "]
            .iter()
            .any(|kind| answer.contains(&format!("\n  {kind}")))
    }

    /// Makes a move. False if it is not possible.
    pub(crate) fn make(&mut self, chosen: &Move) -> bool {
        let (name, is_possible) = match chosen {
            Move::Work(agent, token, fate) => {
                self.work(agent, *token, *fate);
                match fate {
                    Fate::Succeeds => return true,
                    Fate::Fails => ("fail", true),
                    Fate::IsLost => ("lost result", true),
                    Fate::HasNoEffect => ("no effect", true),
                }
            }
            Move::Wait { is_slow } => {
                let deadline_ms = self.next_deadline_ms().expect("a deadline");
                self.say(format!("wait {}", deadline_ms.saturating_sub(self.script.time_ms).max(1)));
                if !is_slow {
                    return true;
                }
                ("slow", true)
            }
            Move::Lose => {
                self.east = East::CutOff;
                ("loss", self.tell_about_east())
            }
            Move::Return => {
                self.east = East::Answers;
                ("return", self.tell_about_east())
            }
            Move::Alert { is_resolved } => {
                let since = self.script.state.stamp.wall_ms + self.disturbances.len() as i64;
                let resolved = if *is_resolved { " resolved=yes" } else { "" };
                self.is_in_human_hands |= is_resolved;
                ("alert", self.say(format!("signal Down since={since} alertname=Down{resolved}")))
            }
            Move::Drain => {
                ("drain", !self.script.state.agents.by_name["w1"].drained && self.say("drain w1".into()))
            }
            Move::RestartAgent => (
                "restart",
                self.say("stop w1".into()) && self.say("expire w1".into()) && self.join("w1", "west"),
            ),
            Move::Backup => {
                self.has_backup = true;
                ("backup", self.say("backup".into()))
            }
            Move::Restore => ("restore", self.restore()),
            Move::Start(name, words) => (*name, self.start(words)),
            Move::Decide { name, run, line, is_warned } => {
                if *is_warned {
                    self.may_have_two_sides.insert(run.clone());
                }
                // Both name the region that answers, and ask.
                if self.east == East::Answers
                    && (*name == "escalate" || *name == "approve" && line.contains("power-off"))
                {
                    self.may_switch_off.insert(run.clone());
                }
                self.is_in_human_hands |= ["cancel", "cancel-undo", "undo", "decline"].contains(name);
                (*name, self.say(line.clone()))
            }
        };
        self.disturbances.push(name.to_owned());
        is_possible
    }

    fn start(&mut self, words: &str) -> bool {
        let is_started = self.say(format!("start shop {words}"));
        let newest =
            self.script.state.runs.values().filter(|run| run.plan == "shop").max_by_key(|run| run.number);
        // `baton run start` warns that an ungraceful run isolates a region that answers.
        if let Some(run) = newest.filter(|run| run.mode == Mode::Ungraceful && self.east == East::Answers) {
            self.may_switch_off.insert(run.id.clone());
        }
        is_started
    }

    fn tell_about_east(&mut self) -> bool {
        if self.east == East::Answers {
            self.say("observe east west=heard north=heard".into()) && self.join("e1", "east")
        } else {
            self.say("observe east west=0 north=0".into())
                && self.say("expire e1".into())
                && self.say("wait 1".into())
        }
    }

    fn join(&mut self, agent: &str, region: &str) -> bool {
        let journal = self.journals.iter().filter(|((owner, ..), _)| *owner == agent);
        let over: String =
            journal.map(|((_, run, step), token)| format!(" {run}/{step}#0@{token}")).collect();
        self.say(format!("join {agent} {region}")) && self.say(format!("recount {agent} over{over}"))
    }

    /// Restores the coordinators alone. The regions and the agents' journals stay as they are.
    fn restore(&mut self) -> bool {
        let epoch = self.script.state.reconciliation.epoch + self.disturbances.len() as u64;
        self.say(format!("restored {epoch}"))
            && self.say(format!("office 1 {}", epoch + 1))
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
            self.say(format!("report {key} not-started"));
            return;
        };
        let AgentAction::Call(Call::Process { argv, .. }) = action else { panic!("{step} is no command") };
        if probe {
            let answer = if self.has_happened(&run, &step, false) { "happened" } else { "did-not-happen" };
            self.say(format!("answer {run}/{step}? {agent} {answer}"));
            return;
        }
        let asks = !idempotent || environment.contains_key("BATON_ASKS_TO_BEGIN");
        if asks && !self.say(format!("begin {key}")) {
            return;
        }
        self.journals.insert((agent, run.clone(), step), token);
        if matches!(fate, Fate::Succeeds | Fate::IsLost) {
            self.act(&run, &argv[0], argv.get(1).unwrap_or(&environment["BATON_REGION"]), idempotent);
        }
        let outcome = match fate {
            Fate::Succeeds | Fate::HasNoEffect => "succeeded",
            Fate::Fails => "failed 1",
            Fate::IsLost => "unknown",
        };
        self.say(format!("report {key} {outcome}"));
    }

    fn act(&mut self, run: &str, program: &str, region: &str, is_idempotent: bool) {
        if !self.effects.insert((run.to_owned(), program.to_owned())) && !is_idempotent {
            self.harm = Some(Harm::Twice);
        }
        match program {
            "power-off" => {
                if self.east == East::Answers && !self.may_switch_off.contains(run) {
                    self.harm = Some(Harm::HealthyRegionOff);
                }
                if std::mem::replace(&mut self.east, East::Off) == East::Answers {
                    self.tell_about_east();
                }
            }
            "promote" | "start" => {
                let runs = |side: &&String| *side != "east" || self.east != East::Off;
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
                let answers = |side: &str| side != "east" || self.east == East::Answers;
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
                if self.script.state.runs.get(followed).is_some_and(is_untouched) {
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
            "power-off" => self.east == East::Off,
            "stop-old" => self.writable.contains("east") == is_undo,
            program => did(program) != is_undo,
        }
    }

    pub(crate) fn harm(&self) -> Option<Harm> {
        self.harm.or_else(|| self.waits_in_silence().then_some(Harm::SilentWait))
    }

    /// Whether east has been lost for a minute, no other side serves, nothing is left to happen, and nobody was called.
    fn waits_in_silence(&self) -> bool {
        let state = &self.script.state;
        let is_down = self.east != East::Answers && self.writable.iter().all(|side| side == "east");
        let silent_ms = state.contacts.by_region["east"].silent_since(1).unwrap_or_default();
        let is_quiet = AGENTS.iter().all(|(agent, _)| self.work_of(agent).is_empty())
            && self
                .next_deadline_ms()
                .is_none_or(|deadline_ms| deadline_ms > self.script.time_ms.max(silent_ms) + 60_000);
        let calls = |run: &Arc<baton_engine::run::Run>| {
            !run.drill && (run.needs_operator() || run.status == baton_engine::run::Status::Failed)
        };
        // A restore can lose the start or the alert on which the recovery depends.
        let is_forgotten = self.disturbances.iter().any(|made| made == "restore")
            && matches!(self.story, Story::Person | Story::Alert);
        let is_second_loss = self.disturbances.iter().any(|made| made == "return");
        is_down
            && self.story != Story::Traffic
            && is_quiet
            && !self.is_in_human_hands
            && !is_forgotten
            && !is_second_loss
            && !state.runs.values().any(calls)
    }

    /// Everything that can influence what happens next, without timelines, tokens and log indexes. The order of the
    /// disturbances stands for the order of the indexes that the guard compares.
    pub(crate) fn fingerprint(&self, hasher: &mut impl Hasher) {
        (self.east, &self.writable, &self.effects, &self.disturbances, self.harm, self.script.time_ms)
            .hash(hasher);
        (&self.may_have_two_sides, &self.may_switch_off, self.is_in_human_hands).hash(hasher);
        for state in [Some(&self.script.state), self.script.backup.as_ref()].into_iter().flatten() {
            for run in state.runs.values() {
                (
                    &run.id,
                    run.status,
                    run.queued,
                    run.mode,
                    run.unattended,
                    run.confirmed_at.is_some(),
                    &run.reason,
                )
                    .hash(hasher);
                run.frames
                    .iter()
                    .for_each(|frame| (&frame.params, frame.heading as u8, frame.ended).hash(hasher));
                for step in &run.steps {
                    (
                        step.status,
                        step.reason_text(),
                        step.direction,
                        step.approvals.len(),
                        step.not_before_ms,
                    )
                        .hash(hasher);
                    step.probing.as_ref().map(|asked| asked.answer).hash(hasher);
                    step.attempts
                        .iter()
                        .for_each(|attempt| (attempt.outcome, attempt.lapsed, attempt.gone).hash(hasher));
                }
            }
            (state.next_deadline_ms(), state.contacts.by_region["east"].silent_since(1)).hash(hasher);
            state.contacts.isolated.keys().for_each(|key| key.hash(hasher));
            state.service_facts("shop").hash(hasher);
            state.automations.enabled(Kind::Trigger).for_each(|(_, one)| one.firings.len().hash(hasher));
        }
    }
}
