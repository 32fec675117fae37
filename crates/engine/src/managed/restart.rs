//! A person's wish to restart all sides of a service in turn, and how far that has come.
//!
//! Stored since cluster version 7: append only.

use std::collections::BTreeSet;

use baton_plan::managed::{Managed, Verb};
use serde::{Deserialize, Serialize};

use crate::managed::state::ManagedState;

/// A command that reboots its host returns before that goes down.
const SHUTDOWN_MS: u64 = 10_000;

/// The latest restart of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Restart {
    /// The person.
    pub operator: String,
    /// Each side runs `maintain`.
    pub maintains: bool,
    /// The sides that have not been stopped and maintained yet, in the order of the file.
    pub left: Vec<String>,
    /// The side on which it works, or on which it has ended.
    pub turn: Option<Turn>,
    /// When it last got on.
    pub since_ms: u64,
    /// Why its last run has not done its work.
    pub failure: Option<String>,
    /// `None` while it goes on.
    pub end: Option<RestartEnd>,
}

/// The part of a restart that concerns one side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Turn {
    /// Its region.
    pub side: String,
    /// The names of the findings that it had before.
    pub known: BTreeSet<String>,
    /// How far it has come.
    pub phase: Phase,
}

/// The phases of a turn, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// Commits and traffic leave the side.
    Leaving,
    /// Its run has been started.
    Stopping,
    /// `maintain` may act.
    Maintaining,
    /// `maintain` has ended at this time, and its host has not booted.
    Maintained(u64),
    /// Its host has booted since `maintain` began.
    Booted,
}

/// How a restart has ended.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RestartEnd {
    /// All sides are back.
    Succeeded,
    /// A person has ended it.
    Canceled,
    /// It has changed nothing, for this reason.
    Refused(String),
    /// It has left the other sides alone, for this reason.
    Stopped(String),
}

/// What the pilot does next in a restart.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RestartStep {
    /// Begins the turn of this side. The active-active services on its host drain it.
    Choose(String),
    /// Stops that side, and maintains it.
    Stop,
    /// Ends the turn. The last one ends the restart.
    Pass,
    /// Begins a planned move to this side.
    Move(String),
    /// Ends the restart for this reason.
    GiveUp(String),
}

impl Restart {
    /// Whether a side has been stopped, and maintained if the person wants that.
    pub fn is_done(&self, region: &str) -> bool {
        self.left.iter().all(|left| left != region)
    }

    /// The side whose host nothing may use now. That outlasts the end of the restart.
    pub fn maintained_side(&self, now_ms: u64) -> Option<&str> {
        let Turn { side, phase, .. } = self.turn.as_ref()?;
        match phase {
            Phase::Maintaining => Some(side),
            Phase::Maintained(ended_ms) if now_ms < ended_ms + SHUTDOWN_MS => Some(side),
            _ => None,
        }
    }

    /// The turn whose `maintain` has failed, until a person continues or cancels.
    pub fn failed_turn(&self) -> Option<&Turn> {
        let turn = self.turn.as_ref().filter(|_| matches!(self.end, Some(RestartEnd::Stopped(_))))?;
        (matches!(turn.phase, Phase::Maintained(_)) && !self.is_done(&turn.side)).then_some(turn)
    }

    pub(crate) fn enter(&mut self, phase: Phase) {
        if let Some(turn) = &mut self.turn {
            turn.phase = phase;
        }
    }

    fn phase_of(&self, region: &str) -> Option<Phase> {
        self.turn.as_ref().filter(|turn| turn.side == region).map(|turn| turn.phase)
    }

    pub(super) fn note_verb_ended(&mut self, region: &str, verb: Verb, has_succeeded: bool, now_ms: u64) {
        match (verb, self.phase_of(region)) {
            (Verb::Maintain, Some(Phase::Maintaining)) => self.enter(Phase::Maintained(now_ms)),
            (Verb::Stop, Some(Phase::Stopping)) if !self.maintains => {}
            _ => return,
        }
        self.since_ms = now_ms;
        self.left.retain(|left| !has_succeeded || left != region);
    }

    pub(super) fn note_boot(&mut self, region: &str, now_ms: u64) {
        if matches!(self.phase_of(region), Some(Phase::Maintaining | Phase::Maintained(_))) {
            self.enter(Phase::Booted);
            self.since_ms = now_ms;
            self.left.retain(|left| left != region);
        }
    }
}

impl ManagedState {
    /// The restart that is under way.
    pub fn open_restart(&self) -> Option<&Restart> {
        self.restart.as_ref().filter(|restart| restart.end.is_none())
    }

    /// Whether a restart is about to stop a side, or has not finished its work there.
    pub fn is_leaving(&self, region: &str) -> bool {
        self.open_restart()
            .is_some_and(|restart| restart.phase_of(region).is_some() && !restart.is_done(region))
    }

    /// Gives the sides that a new file adds their turns, if the restart goes on or can be continued.
    pub(crate) fn add_to_restart(&mut self, file: &Managed) {
        if let Some(restart @ Restart { end: None | Some(RestartEnd::Stopped(_)), .. }) = &mut self.restart {
            let regions = file.sides.iter().map(|side| &side.region);
            let left = regions.filter(|region| !restart.is_done(region) || !self.sides.contains_key(*region));
            restart.left = left.cloned().collect();
        }
    }

    pub(crate) fn change_restart(&mut self, change: impl FnOnce(&mut Restart)) {
        if let Some(restart) = &mut self.restart {
            change(restart);
        }
    }
}
