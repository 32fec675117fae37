//! The simulated target of all steps. It records every effect with its token, in order.

use std::collections::{BTreeMap, BTreeSet};

use baton_agent::attempt::{Action, Assignment, Call, Outcome};
use baton_engine::State;
use baton_plan::native::NOTHING_HAPPENED;

use super::World;
use crate::laws::needless_isolation;
use crate::marks::Mark;
use crate::sabotage::Sabotage;
use crate::script::Trigger;

/// The exit code of a native action whose result is unknown.
pub(super) const EXIT_OUTCOME_UNKNOWN: i32 = 3;

/// What one execution of an action will do.
#[derive(Debug, Clone)]
pub(crate) struct PlannedExecution {
    pub(crate) acts_after_ms: Option<u64>,
    pub(crate) lasts_ms: u64,
    /// The exit code; `None` if a signal kills it.
    pub(crate) exit: Option<i32>,
}

/// One effect.
#[derive(Debug, Clone)]
pub(crate) struct Effect {
    pub(crate) run: String,
    /// For a step of `finally`: the run that it follows.
    follows: Option<String>,
    pub(crate) step: String,
    pub(crate) undo: bool,
    pub(crate) token: u64,
    /// The region of the agent that caused it.
    pub(crate) region: String,
    pub(crate) idempotent: bool,
    /// Its process was frozen or orphaned, so it may have acted late. No check can prevent that.
    pub(crate) may_act_late: bool,
    pub(crate) fenced: bool,
}

/// What the target has seen.
#[derive(Debug, Default)]
pub(crate) struct Target {
    pub(crate) effects: Vec<Effect>,
    /// By step: the newest token that it has seen, for steps that are fenced.
    fences: BTreeMap<(String, String), u64>,
    /// By step: the last answer to its probe.
    probe_answers: BTreeMap<(String, String, bool), Outcome>,
    /// By region and run: the targets of the run accept nothing from the region that has a smaller token.
    cut_off: BTreeMap<(String, String), u64>,
    /// By run and step: isolations that were in force when somebody asked.
    confirmed: BTreeSet<(String, String)>,
}

impl Target {
    /// Forgets the runs that this state does not know. Others may get their names. What `finally` did for a known
    /// run is kept, because its run begins again with the same id.
    pub(crate) fn forget_runs(&mut self, state: &State) {
        let is_known = |run: &String| state.runs.contains_key(run);
        self.effects.retain(|effect| is_known(effect.follows.as_ref().unwrap_or(&effect.run)));
        self.fences.retain(|(run, _), _| is_known(run));
        self.probe_answers.retain(|(run, ..), _| is_known(run));
        self.cut_off.retain(|(_, run), _| is_known(run));
        self.confirmed.retain(|(run, _)| is_known(run));
    }

    /// How often an effect happened.
    pub(crate) fn count(&self, run: &str, step: &str, undo: bool) -> usize {
        let same = |effect: &&Effect| effect.run == run && effect.step == step && effect.undo == undo;
        self.effects.iter().filter(same).count()
    }

    /// Whether an effect happened, or was found to be in force already.
    pub(crate) fn has_seen(&self, run: &str, step: &str, undo: bool) -> bool {
        self.count(run, step, undo) > 0 || self.confirmed.contains(&(run.to_owned(), step.to_owned()))
    }

    /// Whether the step's latest effect has this direction.
    pub(crate) fn is_latest_effect(&self, run: &str, step: &str, undo: bool) -> bool {
        let last = self.effects.iter().rev().find(|effect| effect.run == run && effect.step == step);
        last.is_some_and(|effect| effect.undo == undo)
    }

    /// Whether a fenced target accepts this token: it refuses any that is older than one it has seen.
    fn admits(&mut self, run: &str, step: &str, token: u64) -> bool {
        let newest = self.fences.entry((run.to_owned(), step.to_owned())).or_default();
        *newest = (*newest).max(token);
        *newest == token
    }
}

/// For a run of `finally`: the id of the run that it follows.
fn followed_run<'a>(state: &'a State, id: &str) -> Option<&'a String> {
    state.runs.get(id)?.follows.get("id")
}

/// Whether the assignment has a keyword that tells the target how to behave. A native action has it in its SQL.
fn has_keyword(assignment: &Assignment, keyword: &str) -> bool {
    match &assignment.action {
        Action::Command(argv)
        | Action::Call(Call::Process { argv, .. })
        | Action::Lasting { call: Call::Process { argv, .. }, .. } => argv.iter().any(|one| one == keyword),
        Action::Call(Call::Native { asked, .. }) => {
            let asked: serde_json::Value = serde_json::from_str(asked).unwrap_or_default();
            asked["sql"].as_str().is_some_and(|sql| sql.split(' ').any(|one| one == keyword))
        }
        Action::Wait { .. } | Action::Noop | Action::Until { .. } | Action::Lasting { .. } => false,
    }
}

/// The region of the command `KEYWORD REGION`, which isolates it, or asks as a probe whether it is isolated.
fn isolated_region(assignment: &Assignment, keyword: &str) -> Option<String> {
    match &assignment.action {
        Action::Command(argv) if argv.first()? == keyword => argv.get(1).cloned(),
        _ => None,
    }
}

/// The region that an action cuts off from the targets of its run, or of which a probe asks whether it is; and the run.
fn cut_off_key(assignment: &Assignment) -> Option<(String, String)> {
    Some((isolated_region(assignment, "cut-off")?, assignment.key.run.clone()))
}

/// Whether the assignment can take effect. Probes, waits and no-ops cannot.
fn can_take_effect(assignment: &Assignment) -> bool {
    !assignment.probe
        && matches!(assignment.action, Action::Command(_) | Action::Call(_) | Action::Lasting { .. })
}

fn is_undo(assignment: &Assignment) -> bool {
    assignment.environment.get("BATON_DIRECTION").is_some_and(|direction| direction == "undo")
}

impl World {
    /// Decides what an execution will do, from its keywords and at random.
    pub(super) fn plan_execution(&self, assignment: &Assignment) -> PlannedExecution {
        let key = &assignment.key;
        let mut rng = self.chance.rng_for(("deed", &key.run, &key.step, key.attempt, assignment.probe));
        let lasts_ms = match rng.u32(..12) {
            _ if has_keyword(assignment, "slow") => rng.u64(15_000..24_000),
            _ if has_keyword(assignment, "long") => rng.u64(6000..14_000),
            0 => rng.u64(2000..9000),
            _ => rng.u64(10..1200),
        };
        let is_long = ["long", "slow"].iter().any(|keyword| has_keyword(assignment, keyword));
        let earliest = if is_long { lasts_ms / 2 } else { 1 };
        let at = rng.u64(earliest..=lasts_ms.max(2) - 1);
        if !can_take_effect(assignment) {
            return PlannedExecution { acts_after_ms: None, lasts_ms: lasts_ms.min(2500), exit: Some(0) };
        }
        let failures = self.script.world.failures;
        let is_native = matches!(assignment.action, Action::Call(_));
        let (acts, exit) = match rng.u32(..100) {
            // Two results that only native actions have: unknown, and provably nothing happened.
            roll if roll < failures && is_native && roll % 2 == 0 => match rng.bool() {
                true => (rng.bool(), Some(EXIT_OUTCOME_UNKNOWN)),
                false => (false, Some(NOTHING_HAPPENED)),
            },
            roll if roll < failures && has_keyword(assignment, "clean") => (false, Some(NOTHING_HAPPENED)),
            // A step that can neither be repeated nor probed fails only if nothing happened. Others can fail after an
            // effect.
            roll if roll < failures => (!has_keyword(assignment, "n") && rng.u32(..3) == 0, Some(1)),
            roll if roll < failures + failures / 6 => (rng.bool(), None),
            roll if has_keyword(assignment, "three") && roll % 2 == 0 => (true, Some(3)),
            _ => (true, Some(0)),
        };
        PlannedExecution { acts_after_ms: acts.then_some(at), lasts_ms, exit }
    }

    /// Lets the effect happen, unless a fenced target refuses it.
    pub(super) fn apply_effect(&mut self, place: usize, token: u64) {
        let region = self.places[place].region.clone();
        let Some(child) = self.places[place].children.get_mut(&token) else { return };
        let (assignment, may_act_late) = (child.assignment.clone(), child.may_act_late);
        let (run, step) = (assignment.key.run.clone(), assignment.key.step.clone());
        let fenced = has_keyword(&assignment, "fenced");
        if fenced && !self.target.admits(&run, &step, token) {
            child.execution.exit = Some(1);
            return self.note(|| format!("the target refuses token {token} for {run}/{step}"));
        }
        if self.target.cut_off.get(&(region.clone(), run.clone())).is_some_and(|newest| token < *newest) {
            child.execution.exit = None;
            return self.note(|| format!("the target accepts nothing from there: {run}/{step}"));
        }
        let undo = is_undo(&assignment);
        if !assignment.idempotent && self.target.count(&run, &step, undo) > 0 {
            self.totals.once_repeated += 1;
        }
        let (switched, cut_off) = (isolated_region(&assignment, "switch"), cut_off_key(&assignment));
        let isolates = switched.is_some() || cut_off.is_some();
        if isolates {
            needless_isolation::check(self, &run);
        }
        if isolates && self.chance.percent(25, ("switch", token)) {
            return self.note(|| format!("the switch accepts the request and does nothing: {run}/{step}"));
        }
        if let Some(region) = switched {
            self.switch_off(&region);
        }
        if let Some(cut_off) = cut_off {
            self.target.cut_off.insert(cut_off, token);
        }
        let idempotent = assignment.idempotent;
        let follows = followed_run(&self.applied_log.state, &run).cloned();
        let effect = Effect { run, follows, step, undo, token, region, idempotent, may_act_late, fenced };
        self.note(|| format!("EFFECT {effect:?}"));
        self.target.effects.push(effect.clone());
        crate::laws::on_effect(self, &effect);
        self.fire_trigger(Trigger::Acted, Some(place));
    }

    /// Answers a probe with what the target has seen, or that it cannot tell.
    pub(super) fn answer_probe(&mut self, assignment: &Assignment) -> Outcome {
        let key = &assignment.key;
        let is_isolated = isolated_region(assignment, "switch").map(|region| self.is_off(&region));
        let is_isolated =
            is_isolated.or_else(|| Some(self.target.cut_off.contains_key(&cut_off_key(assignment)?)));
        match is_isolated {
            Some(true) => {
                self.target.confirmed.insert((key.run.clone(), key.step.clone()));
                return Outcome::Succeeded;
            }
            Some(false) => return Outcome::Failed,
            None => {}
        }
        let undo = is_undo(assignment);
        self.fire_trigger(Trigger::Asked, None);
        // A fenced target also remembers the tokens of probes.
        self.target.admits(&key.run, &key.step, key.token);
        let of = (key.run.clone(), key.step.clone(), undo);
        if self.is_sabotaged(Sabotage::RememberProbes)
            && let Some(remembered) = self.target.probe_answers.get(&of)
        {
            return *remembered;
        }
        let cannot_tell = if self.is_calm() { 0 } else { self.script.world.cannot_tell };
        let happened = self.target.is_latest_effect(&key.run, &key.step, undo);
        let answer = match happened {
            _ if self.chance.percent(cannot_tell, ("cannot tell", key.token)) => Outcome::Unknown,
            true => Outcome::Succeeded,
            false => Outcome::Failed,
        };
        self.target.probe_answers.insert(of, answer);
        self.note(|| format!("the target answers the probe of {key}: {answer:?}"));
        answer
    }

    /// Notes a step that ended while its agent was cut off from all members.
    pub(super) fn mark_finished_while_cut(&mut self, place: usize) {
        let cut = (0..self.members.len()).all(|member| {
            !self.links.is_uplink_open(place, member) && !self.links.is_downlink_open(place, member)
        });
        if cut {
            self.hit(Mark::P03);
        }
    }
}
