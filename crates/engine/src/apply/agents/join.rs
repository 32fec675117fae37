//! Admits or refuses an agent, and applies what its join proves about its earlier attempts.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::StepIndex;
use baton_plan::shell::quoted;

use crate::agents::state::{Agent, RefusedAgent};
use crate::log::{AgentInstance, Answer, Event, Join, Moment, Outcome, Rejection, Reply};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::step::Attempt;
use crate::schedule::guard::fence;
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::State;

/// What an agent's join proves about earlier attempts under its name or from its journal.
#[derive(Clone, Copy, PartialEq, Eq)]
enum JoinKind {
    /// The same journal on the same host: its attempts continue.
    Returned,
    /// A new journal on the same host: the attempts of the old one have been ended (rule R5).
    NewJournal,
    /// The name is new, or was used on another host: this proves nothing about earlier attempts.
    New,
    /// The same journal on another host: what it says about its attempts proves nothing.
    Copy,
}

impl State {
    /// Admits an agent, or refuses it.
    pub(crate) fn join_agent(&mut self, at: Moment, join: &Join) -> Reply {
        let name = join.instance.agent.clone();
        if let Some(why) = self.wrong_host(join) {
            return Err(Rejection::Refused(why));
        }
        let kind = match self.agents.by_name.get(&name) {
            None => JoinKind::New,
            Some(known) if known.join.instance == join.instance && known.join.host == join.host => {
                JoinKind::Returned
            }
            Some(known) if known.join.host == join.host => JoinKind::NewJournal,
            Some(known) if known.live => return Err(name_in_use(known, join)),
            Some(_) => JoinKind::New,
        };
        let known_from_elsewhere = match kind {
            JoinKind::New => self.attempts_of_journal(join)?,
            JoinKind::Returned | JoinKind::NewJournal | JoinKind::Copy => Vec::new(),
        };
        let known = self.agents.by_name.get(&name);
        let has_booted = known.is_some_and(|known| known.join.boot != join.boot);
        let has_returned = has_booted || known.is_none_or(|known| !known.live);
        if has_returned && known.is_some() && self.rules().judges_serving() {
            self.expect_checks(at, join);
        }
        if kind == JoinKind::NewJournal || kind == JoinKind::Returned && has_booted {
            self.services.end_late_stops(|_, late| late.instance.agent == name && late.host == join.host);
        }
        if has_returned || kind != JoinKind::Returned {
            self.note_agent_of_sides(at, join, has_booted || kind != JoinKind::Returned);
        }
        self.note_heard(at, &join.region);
        self.note_host(at, &name);
        let (before, held) = self.store_agent(kind, join, at);
        self.note_host(at, &name);
        self.agents.turned_away.remove(&name);
        self.agents.change(&name, |agent| {
            for (run, index, token, kind) in &known_from_elsewhere {
                if *kind == JoinKind::Returned {
                    agent.open.insert(*token, (run.clone(), *index));
                }
            }
        });
        self.agents.touch(&join.instance, at.index);
        self.agents.freed += 1;
        // Apply what the join proves about all steps of a run together, before any of them continues.
        let mut affected: AffectedSteps = BTreeMap::new();
        for (run, index) in held.into_values().collect::<BTreeSet<_>>() {
            affected.entry(run).or_default().push((index, before.clone(), kind));
        }
        for (run, index, _, kind) in known_from_elsewhere {
            affected.entry(run).or_default().push((index, join.instance.clone(), kind));
        }
        for (run, affected) in affected {
            self.transition(at, &run, |transition| {
                for (index, instance, kind) in affected {
                    transition.handle_agent_joined(index, &instance, kind);
                }
            });
        }
        if self.rules().records_contacts() {
            self.contacts.note_join(at, &join.region);
        }
        self.mark_region_alive(at, &join.region);
        if has_returned && self.rules().judges_serving() {
            self.lapse_fences(at, join);
        }
        self.wake_waiting_runs(at, WakeScope::Anything);
        self.recheck_silence(at, &join.region);
        self.review_isolations(at);
        Ok(Answer::Done)
    }

    /// Stores the agent. Returns the name and journal that it had before, and what it held then.
    fn store_agent(&mut self, kind: JoinKind, join: &Join, at: Moment) -> (AgentInstance, HeldTokens) {
        let now_ms = at.stamp.time_ms;
        let known = self.agents.change(&join.instance.agent, |agent| {
            agent.most_slots = agent.most_slots.max(join.slots);
            let held = agent.open.clone();
            let before = std::mem::replace(&mut agent.join, join.clone());
            (agent.live, agent.since_ms, agent.stopped_ms) = (true, now_ms, None);
            if kind != JoinKind::Returned {
                agent.open.clear();
                agent.drained = false;
            }
            if before.instance != join.instance {
                agent.reached = 0;
            }
            (before.instance, held)
        });
        known.unwrap_or_else(|| {
            self.agents.add(Agent::new(join.clone(), at));
            (join.instance.clone(), HeldTokens::default())
        })
    }

    /// The open attempts of this journal, if it turns up on another host than its agent's last one. On the host where
    /// an attempt began, it continues. On any other host the journal is a copy: it would wrongly report the original's
    /// attempts as ended (the matrix's A09). So it is refused while an attempt is open that must not be repeated.
    fn attempts_of_journal(&self, join: &Join) -> Result<Vec<(String, StepIndex, u64, JoinKind)>, Rejection> {
        let mut found = Vec::new();
        for run in self.active_runs() {
            for index in &run.open {
                let attempt = run.steps[*index].attempt().filter(|attempt| attempt.is_under_way());
                let Some(attempt) = attempt.filter(|attempt| *attempt.instance == join.instance) else {
                    continue;
                };
                let work = scope::work(run, &self.plans, *index);
                let kind = if *attempt.host == *join.host {
                    JoinKind::Returned
                } else if work.idempotent
                    && !fence::is_strict(run, &self.plans, *index, &self.automations, self.rules())
                {
                    JoinKind::Copy
                } else {
                    return Err(copied_journal(join, &run.id, &scope::name(run, &self.plans, *index)));
                };
                found.push((run.id.clone(), *index, attempt.token, kind));
            }
        }
        Ok(found)
    }
}

/// Attempts and probes of an agent, by token.
type HeldTokens = BTreeMap<u64, (String, StepIndex)>;

/// By run: the steps concerned, with the agent that had each of them and what its join proves.
type AffectedSteps = BTreeMap<String, Vec<(StepIndex, AgentInstance, JoinKind)>>;

fn copied_journal(join: &Join, run: &str, step: &str) -> Rejection {
    let word = quoted(step);
    Rejection::Refused(format!(
        "the journal of agent `{}` comes from another host than the one that began step `{step}` of run `{run}`, \
         so it proves nothing about that step: start the agent where it was, or decide the step with \
         `baton run resolve {run} {word} --as succeeded --reason \"…\"` or `--as failed`",
        join.instance.agent
    ))
}

fn name_in_use(known: &Agent, join: &Join) -> Rejection {
    Rejection::Refused(format!(
        "an agent named `{}` is live on another host ({}); this one is in {}: give it another name, or stop the other",
        join.instance.agent, known.join.host, join.host
    ))
}

impl Transition<'_> {
    /// Applies to one step what an agent's join proves.
    fn handle_agent_joined(&mut self, index: usize, instance: &AgentInstance, kind: JoinKind) {
        self.forget_probing(index, instance, kind);
        let status = self.run.steps[index].status;
        let Some(attempt) = self.attempt(index) else { return };
        if *attempt.instance != *instance || !attempt.is_under_way() || status.is_settled() {
            return;
        }
        let number = attempt.number;
        let agent = instance.agent.clone();
        match kind {
            JoinKind::New => attempt.lapsed = true,
            JoinKind::Copy => {
                self.end_attempt(index, Outcome::Unknown, Some(Reason::JournalMoved));
            }
            JoinKind::Returned if attempt.lapsed => {
                attempt.lapsed = false;
                self.set_status(index, self.open_status(index), None);
                let step = self.name(index);
                let direction = self.direction(index);
                self.record(Event::AttemptReturned { step, attempt: number, agent, direction });
            }
            JoinKind::Returned => {}
            JoinKind::NewJournal if attempt.begun.is_none() => {
                self.withdraw(index, "its agent came back without its journal");
            }
            JoinKind::NewJournal => {
                attempt.gone = true;
                let reason = "its agent came back without its journal".to_owned();
                self.end_attempt(index, Outcome::Unknown, Some(reason.into()));
                let step = self.name(index);
                let direction = self.direction(index);
                self.record(Event::AttemptGone { step, attempt: number, agent, direction });
            }
        }
    }

    /// Drops a question that was asked through a lost journal, or about an attempt that has returned.
    fn forget_probing(&mut self, index: usize, instance: &AgentInstance, kind: JoinKind) {
        let state = self.state(index);
        let unanswered = state.probing.as_ref().filter(|asked| asked.answer.is_none());
        let of_agent =
            unanswered.is_some_and(|asked| asked.instance == *instance) && kind != JoinKind::Returned;
        let is_own = |attempt: &Attempt| *attempt.instance == *instance && attempt.is_under_way();
        if of_agent || kind == JoinKind::Returned && state.attempt().is_some_and(is_own) {
            self.drop_probing(index);
        }
    }
}

impl State {
    /// Records that an agent was refused, so that steps waiting for one in its region can say so.
    pub(crate) fn refuse_agent(&mut self, at: Moment, agent: &str, region: &str, reason: &str) -> Reply {
        let at_ms = if self.rules().binds_hosts() { at.stamp.time_ms } else { 0 };
        let turned_away = RefusedAgent { region: region.to_owned(), reason: reason.to_owned(), at_ms };
        self.agents.turned_away.insert(agent.to_owned(), turned_away);
        self.wake_waiting_runs(at, WakeScope::Anything);
        Ok(Answer::Done)
    }
}
