//! An agent that begins a verb in one tick, acts in the next, and reports in the third.

use std::collections::BTreeMap;

use baton_engine::command::{AgentInstance, AttemptKey, AttemptResult, Join};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::managed::ProgressReport;
use baton_engine::step::Outcome;
use baton_engine::{Command, Effect};

use crate::faults::Fault;
use crate::world::{REGIONS, World};

const LEASE_MS: u64 = 5000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Phase {
    Begun,
    /// It waits for a host that has lost power, and only a kill ends it.
    Hanging,
    /// `None`: it has not begun.
    Ended(Option<Outcome>, Option<i32>),
}

#[derive(Clone)]
pub(crate) struct Attempt {
    key: AttemptKey,
    pub(crate) verb: String,
    pub(crate) environment: BTreeMap<String, String>,
    is_idempotent: bool,
    pub(crate) phase: Phase,
}

#[derive(Clone, Default)]
pub(crate) struct Agent {
    pub(crate) is_dead: bool,
    /// Its verbs make no progress.
    pub(crate) is_stalled: bool,
    pub(crate) is_joined: bool,
    pub(crate) boots: u64,
    /// It rises with each new host.
    pub(crate) journal: u64,
    pub(crate) heard_ms: u64,
    pub(crate) attempts: Vec<Attempt>,
    /// Its journal of reported attempts.
    over: Vec<AttemptKey>,
}

impl Attempt {
    fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::Ended(..))
    }
}

impl Agent {
    /// Ends the attempts that `is_killed` selects, and forgets their results.
    pub(crate) fn kill_attempts(&mut self, is_killed: impl Fn(&Attempt) -> bool) {
        let killed = self.attempts.iter_mut().filter(|attempt| is_killed(attempt));
        killed.for_each(|attempt| attempt.phase = Phase::Ended(Some(Outcome::Unknown), None));
    }
}

impl World {
    pub(crate) fn run_agent(&mut self, side: usize) {
        let instance = AgentInstance {
            agent: format!("{}-1", REGIONS[side]),
            incarnation: self.hosts[side].agent.journal.to_string(),
        };
        let is_heard = self.reaches_leader(side) && !self.hosts[side].agent.is_dead;
        let is_live = self.state.agents.by_name.get(&instance.agent).is_some_and(|agent| agent.live);
        if is_heard {
            self.hosts[side].agent.heard_ms = self.now_ms;
            if !(is_live && self.hosts[side].agent.is_joined) {
                self.join(side, &instance);
            }
            self.report(side, &instance);
        } else if self.now_ms >= self.hosts[side].agent.heard_ms + LEASE_MS {
            self.hosts[side]
                .agent
                .kill_attempts(|attempt| attempt.is_idempotent && attempt.phase == Phase::Begun);
            if is_live && self.has_quorum && self.now_ms >= self.term_began_ms + LEASE_MS {
                self.propose(Command::ExpireAgent { instance: instance.clone() });
            }
        }
        for index in 0..self.hosts[side].agent.attempts.len() {
            let agent = &self.hosts[side].agent;
            let is_running = agent.attempts[index].phase == Phase::Begun && !agent.is_stalled;
            if is_running
                && agent.attempts[index].verb == "promote"
                && self.hosts[side].flaw == Some(Fault::StickPromotion(side))
            {
                let (token, report) = (
                    agent.attempts[index].key.token,
                    ProgressReport::parse("progress: 7 it waits for its archive").unwrap(),
                );
                if is_heard && self.state.rules().records_progress() {
                    self.propose(Command::RecordProgress { service: "shop".into(), token, report });
                }
            } else if is_running {
                let Attempt { verb, environment, .. } = agent.attempts[index].clone();
                let code = self.perform(side, &verb, &environment).err().unwrap_or(0);
                let outcome = if code == 0 { Outcome::Succeeded } else { Outcome::Failed };
                self.hosts[side].agent.attempts[index].phase = Phase::Ended(Some(outcome), Some(code));
            }
        }
        for effect in self.state.effects_for(&instance.agent, |_, _| !is_heard) {
            self.take(side, &instance, effect);
        }
    }

    fn join(&mut self, side: usize, instance: &AgentInstance) {
        let agent = &mut self.hosts[side].agent;
        agent.is_joined = true;
        let (held, over) =
            (agent.attempts.iter().map(|attempt| attempt.key.clone()).collect(), agent.over.clone());
        let (region, boot) = (REGIONS[side].to_owned(), agent.boots.to_string());
        let join = Join {
            instance: instance.clone(),
            host: region.clone(),
            region,
            boot,
            slots: 4,
            labels: BTreeMap::new(),
        };
        self.propose(Command::JoinAgent(join));
        self.propose(Command::Recount {
            instance: instance.clone(),
            held,
            over,
            directions: BTreeMap::new(),
        });
    }

    fn report(&mut self, side: usize, instance: &AgentInstance) {
        let ended = self.hosts[side].agent.attempts.extract_if(.., |attempt| attempt.has_ended());
        for Attempt { key, phase, .. } in Vec::from_iter(ended) {
            let Phase::Ended(outcome, exit_code) = phase else { continue };
            let ending = AttemptResult { outcome, exit_code, ..AttemptResult::default() };
            self.hosts[side].agent.over.push(key.clone());
            self.propose(Command::Report { instance: instance.clone(), key, ending });
        }
    }

    fn take(&mut self, side: usize, instance: &AgentInstance, effect: Effect) {
        let key = effect.key().clone();
        let agent = &mut self.hosts[side].agent;
        let is_known = agent.attempts.iter().any(|attempt| attempt.key == key);
        match effect {
            Effect::Stop { .. } if is_known => {
                agent.kill_attempts(|attempt| attempt.key == key && !attempt.has_ended())
            }
            Effect::Stop { .. } => {
                self.propose(Command::Report {
                    instance: instance.clone(),
                    key,
                    ending: AttemptResult::default(),
                });
            }
            Effect::Assign(_) if is_known => {}
            Effect::Assign(Assignment { action, mut environment, idempotent, .. }) => {
                let AgentAction::Call(Call::Process { argv, .. }) = action else {
                    panic!("{key:?} is no command")
                };
                let variables = argv.iter().filter_map(|word| word.split_once('='));
                environment.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
                let may_begin = self.propose(Command::Begin { instance: instance.clone(), key: key.clone() });
                let phase = if may_begin { Phase::Begun } else { Phase::Ended(None, None) };
                let attempt = Attempt {
                    key,
                    verb: argv[argv.len() - 1].clone(),
                    environment,
                    is_idempotent: idempotent,
                    phase,
                };
                self.hosts[side].agent.attempts.push(attempt);
            }
        }
    }
}
