//! Marks which rows of the failure matrix (crates/engine/matrix.md) a schedule covered. This is not a law.

use std::collections::{BTreeMap, BTreeSet};

use baton_agent::journal::{Fact, Open};
use baton_agent::ledger::AttemptFiles;
use baton_engine::event::Event;
use baton_engine::regions::CaveatCause;
use baton_engine::run::Run;
use baton_engine::{Batch, Command, Reply, State};

use super::LawState;
use crate::marks::{Mark, Marks};
use crate::world::World;

/// How far each attempt has come and in which term, by token. Also the length of each timeline that was read.
#[derive(Default)]
pub(crate) struct CoverageState {
    granted_in: BTreeMap<u64, u64>,
    sent_in: BTreeMap<u64, u64>,
    delivered: BTreeSet<u64>,
    begun_in: BTreeMap<u64, u64>,
    reported_in: BTreeMap<u64, u64>,
    recorded: BTreeSet<u64>,
    lengths: BTreeMap<String, usize>,
}

impl LawState {
    /// Records that a leader sent an assignment.
    pub(crate) fn record_assignment_sent(&mut self, marks: &mut Marks, token: u64, term: u64) {
        let coverage = &mut self.coverage;
        let granted = coverage.granted_in.get(&token).copied().unwrap_or(term);
        match coverage.sent_in.insert(token, term) {
            None if granted < term => marks.hit(Mark::M03),
            Some(before) if before < term && coverage.delivered.contains(&token) => marks.hit(Mark::M04),
            _ => {}
        }
    }

    /// Records that an agent journaled the end of an attempt, which it will report to the leader of this term.
    pub(crate) fn record_finished(&mut self, facts: &[Fact], term: u64) {
        for fact in facts {
            if let Fact::Finished(report) = fact {
                self.coverage.reported_in.entry(report.key.token).or_insert(term);
            }
        }
    }

    pub(crate) fn record_delivered(&mut self, token: u64) {
        self.coverage.delivered.insert(token);
    }

    /// Records that a report arrived at a leader.
    pub(crate) fn record_report_arrived(&mut self, marks: &mut Marks, token: u64, term: u64) {
        let before = self.coverage.reported_in.insert(token, term);
        let recorded = self.coverage.recorded.contains(&token);
        match before {
            Some(before) if before < term && !recorded => marks.hit(Mark::M06),
            Some(_) if recorded => marks.hit(Mark::M07),
            _ => {}
        }
    }
}

pub(super) fn after_apply(world: &mut World, batch: &Batch) {
    let replies: Vec<Reply> = world.applied_log.replies.last().cloned().unwrap_or_default();
    for (command, reply) in batch.commands.iter().zip(&replies) {
        match command {
            Command::Begin { key, .. } if reply.is_ok() => {
                let first_term = *world.law_state.coverage.begun_in.entry(key.token).or_insert(batch.term);
                if first_term < batch.term {
                    world.hit(Mark::M05);
                }
            }
            Command::Report { key, .. } if reply.is_ok() => {
                mark_recorded_report(world, key.token, batch.term)
            }
            Command::ExpireAgent { instance } if reply.is_ok() => mark_expired_lease(world, &instance.agent),
            _ => {}
        }
    }
    if acts_in_isolated_region(&world.applied_log.state) {
        world.hit(Mark::Shared);
    }
    let mut contacts =
        world.applied_log.state.contacts.by_region().values().filter(|one| one.heard_by.is_empty());
    if contacts.any(|one| {
        one.caveat
            .as_ref()
            .is_some_and(|caveat| !caveat.is_about_number && !caveat.reason.is(&CaveatCause::NoAgents))
    }) {
        world.hit(Mark::Alone);
    }
    let runs: Vec<_> = world.applied_log.state.runs.values().cloned().collect();
    for run in runs {
        let before =
            world.law_state.coverage.lengths.insert(run.id.clone(), run.timeline.len()).unwrap_or_default();
        for record in &run.timeline[before..] {
            match &record.event {
                Event::StepGranted { token, .. } => {
                    world.law_state.coverage.granted_in.insert(*token, batch.term);
                }
                Event::AttemptLost { .. } => world.hit(Mark::G02),
                Event::RegionLost { answering, .. } if !answering.is_empty() => world.hit(Mark::Answering),
                Event::StepFailed { reason, .. } if reason.starts_with("region ") => world.hit(Mark::Bound),
                Event::RunCanceling { reason, .. } if reason.starts_with("a real run of") => {
                    world.hit(Mark::Drill)
                }
                Event::AttemptWithdrawn { reason, .. } if reason.contains("declared lost") => {
                    world.hit(Mark::G01)
                }
                _ => {}
            }
        }
    }
}

/// Whether a run executes a step in a region that another run has isolated.
fn acts_in_isolated_region(state: &State) -> bool {
    let acts = |run: &Run, region: &String| {
        let mut there = run.open.iter().map(|index| &run.steps[*index]);
        there.any(|step| {
            let begun =
                step.attempt().is_some_and(|attempt| attempt.is_under_way() && attempt.begun.is_some());
            begun && step.region.as_ref() == Some(region)
        })
    };
    let mut isolated = state.contacts.isolated().keys();
    isolated.any(|(region, by)| state.active.iter().any(|id| id != by && acts(&state.runs[id], region)))
}

/// Marks a committed report that came in a later term than it was offered in, or came twice.
fn mark_recorded_report(world: &mut World, token: u64, term: u64) {
    let offered = world.law_state.coverage.reported_in.get(&token).copied();
    if !world.law_state.coverage.recorded.insert(token) {
        world.hit(Mark::M07);
    } else if offered.is_some_and(|offered| offered < term) {
        world.hit(Mark::M06);
    }
}

/// Marks a lease that expired while only one direction of the agent's connections was cut.
fn mark_expired_lease(world: &mut World, agent: &str) {
    let Some(place) = world.place_of(agent) else { return };
    let members = 0..world.members.len();
    let up = members.clone().any(|member| world.links.is_uplink_open(place, member));
    let down = members.clone().any(|member| world.links.is_downlink_open(place, member));
    match (up, down) {
        (true, false) => world.hit(Mark::P01),
        (false, true) => world.hit(Mark::P02),
        _ => {}
    }
}

impl World {
    /// Marks how far the attempts of an agent were when its process dies.
    pub(crate) fn mark_agent_death(&mut self, place: usize) {
        let facts = self.journal_facts(place);
        let name = &self.places[place].name;
        let state = &self.applied_log.state;
        let Some(agent) = state.agents.by_name.get(name) else { return };
        for (token, (run, index)) in &agent.open {
            let Some(attempt) = state.runs[run].steps[*index].attempt().filter(|one| one.token == *token)
            else {
                continue;
            };
            let files = self.places[place].attempt_files(*token);
            let started = facts.open.get(token).is_some_and(Open::has_started);
            self.marks.hit(match (attempt.begun.is_some(), started) {
                (false, _) => Mark::A01,
                (true, false) if !attempt.idempotent => Mark::A02,
                (true, true) if !files.executing => Mark::A03,
                _ => continue,
            });
        }
    }

    /// Marks and returns what an agent finds when it returns to an attempt that its journal has as started.
    pub(crate) fn inspect_recovered_attempt(&mut self, place: usize, token: u64) -> AttemptFiles {
        let files = self.places[place].attempt_files(token);
        match files {
            AttemptFiles { exit: Some(_), .. } => self.hit(Mark::A06),
            AttemptFiles { locked: true, .. } => self.hit(Mark::A04),
            AttemptFiles { executing: true, .. } => self.hit(Mark::A05),
            _ => {}
        }
        files
    }

    /// Marks attempts that are interrupted by a power cut.
    pub(crate) fn mark_power_cut(&mut self, place: usize) {
        if self.places[place].children.values().any(|child| !child.assignment.probe) {
            self.hit(Mark::A05);
        }
    }
}
