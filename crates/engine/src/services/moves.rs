//! The runs of a service's `move` and `join`, and their order.
//!
//! Stored in the snapshot since cluster version 5: append only.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use baton_plan::service::Service;
use baton_plan::stored::since_6;
use serde::{Deserialize, Serialize};

use crate::log::{Mode, Moment, MoveCause, MoveResult, Rejection, RunStatus, ServiceMove};
use crate::services::standing::Records;
use crate::services::state::{Services, Side};

/// What makes a run the move of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MoveState {
    pub(crate) service: String,
    pub(crate) from: Option<String>,
    pub(crate) to: Option<String>,
    pub(crate) cause: MoveCause,
    /// Why it does not begin.
    pub(crate) wait: Option<Wait>,
    /// A person lets it begin without its needs.
    pub(crate) is_overridden: bool,
    /// It had ended halfway, and since this entry its undo is the move back.
    #[serde(with = "since_6")]
    pub(crate) reversed: Option<u64>,
}

/// Why a move does not begin. Each variant names a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Wait {
    Moving {
        need: String,
        run: String,
    },
    Unfinished {
        need: String,
        run: String,
    },
    Down(String),
    /// Its own service serves, so the move may no longer be wanted.
    Serves(String),
}

/// The newest move of a service that a person or a trigger has decided.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewestMove {
    pub(crate) run: String,
    pub(crate) plan: String,
    pub(crate) from: Option<String>,
    pub(crate) to: Option<String>,
    pub(crate) mode: Mode,
    /// The entry that started the run.
    pub(crate) requested: u64,
    /// How it has ended, and when.
    pub(crate) end: Option<(RunStatus, Moment)>,
}

impl NewestMove {
    pub(crate) fn of(&self, service: &str) -> ServiceMove {
        let NewestMove { run, plan, from, to, mode, .. } = self.clone();
        ServiceMove { service: service.to_owned(), plan, from, to, mode, result: MoveResult::Run(run) }
    }
}

impl Wait {
    /// The service whose change can end the wait.
    pub(crate) fn service(&self) -> &str {
        let (Wait::Moving { need: name, .. }
        | Wait::Unfinished { need: name, .. }
        | Wait::Down(name)
        | Wait::Serves(name)) = self;
        name
    }

    pub(crate) fn needs_person(&self) -> bool {
        !matches!(self, Wait::Moving { .. })
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::Moving { need, run } => write!(f, "it waits until {run} has moved {need}"),
            Wait::Unfinished { need, run } => {
                write!(f, "it needs {need}, whose move {run} has not succeeded")
            }
            Wait::Down(need) => write!(f, "it needs {need}, which does not serve and is not being moved"),
            Wait::Serves(own) => {
                write!(f, "it has waited, and {own} serves now, so the move may not be needed")
            }
        }
    }
}

impl Services {
    pub(crate) fn newest_move(&self, name: &str) -> Option<&NewestMove> {
        self.by_name.get(name)?.newest_move.as_deref()
    }

    pub(crate) fn set_newest_move(&mut self, name: &str, newest: NewestMove) {
        if self.newest_move(name) != Some(&newest)
            && let Some(record) = self.get_mut(name)
        {
            record.newest_move = Some(Box::new(newest));
        }
    }
}

impl<'a> Records<'a> {
    /// The newest move of a service, if it has ended after it left its region, and before it had entered the next one.
    pub(crate) fn halfway_move(&self, name: &str) -> Option<&'a NewestMove> {
        let newest = self.services.newest_move(name).filter(|newest| newest.to.is_some())?;
        let sides = &self.find(name)?.1.sides;
        let is_halfway = match &newest.from {
            Some(from) => !self.regions.is_gone(from) && !sides.values().any(Side::may_be_active),
            None => newest.to.iter().all(|to| {
                !self.regions.is_gone(to) && sides.get(to).is_some_and(|side| !side.may_be_active())
            }),
        };
        let has_ended = matches!(newest.end, Some((RunStatus::Canceled | RunStatus::Failed, _)));
        (has_ended && is_halfway && self.rules.manages_services() && !self.services.is_managed(name))
            .then_some(newest)
    }

    /// The registered services that one needs.
    pub(crate) fn needs(&self, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let services = self.services;
        let needs = self.find(name).into_iter().flat_map(|(service, _)| &service.needs);
        needs.map(String::as_str).filter(move |need| services.by_name.contains_key(*need))
    }

    /// These services, and all that they need directly or through others.
    pub(crate) fn with_needs(&self, names: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        let (mut open, mut found) = (Vec::from_iter(names), BTreeSet::new());
        while let Some(name) = open.pop() {
            if found.insert(name) {
                open.extend(self.needs(name));
            }
        }
        found
    }

    /// The tier of each service: 1 without needs, and otherwise one more than its highest need.
    pub(crate) fn tiers(&self) -> BTreeMap<&'a str, u32> {
        let mut tiers = BTreeMap::new();
        let mut open = Vec::from_iter(self.services.by_name.keys().map(String::as_str));
        while let Some(name) = open.pop() {
            match self.needs(name).find(|need| !tiers.contains_key(need)) {
                Some(need) => open.extend([name, need]),
                None => {
                    _ = tiers.insert(name, self.needs(name).map(|need| tiers[need]).max().unwrap_or(0) + 1)
                }
            }
        }
        tiers
    }

    /// Why a move that was requested in the entry `requested` cannot begin. A question comes before a wait.
    pub(crate) fn judge_needs(&self, name: &str, requested: u64) -> Option<Wait> {
        let waits = self.needs(name).filter_map(|need| match self.services.newest_move(need) {
            Some(NewestMove { run, end: None, .. }) => {
                Some(Wait::Moving { need: need.to_owned(), run: run.clone() })
            }
            Some(NewestMove { run, end: Some((status, at)), .. })
                if *status != RunStatus::Succeeded && at.index >= requested =>
            {
                Some(Wait::Unfinished { need: need.to_owned(), run: run.clone() })
            }
            _ => self.serving(need).next().is_none().then(|| Wait::Down(need.to_owned())),
        });
        // A need that stays where it is depends on its own needs.
        waits.min_by_key(|wait| !wait.needs_person()).or_else(|| {
            self.with_needs(self.needs(name)).into_iter().find_map(|need| {
                let newest = self.services.newest_move(need).filter(|newest| newest.end.is_none())?;
                Some(Wait::Moving { need: need.to_owned(), run: newest.run.clone() })
            })
        })
    }

    /// Refuses a file with which moves would wait for each other.
    pub(crate) fn check_order(&self, service: &'a Service) -> Result<(), Rejection> {
        let name = &service.about.name;
        let file = |other: &str| Some(self.find(other).filter(|_| other != name)?.0);
        let mut needed =
            self.with_needs(service.needs.iter().map(String::as_str)).into_iter().filter_map(file);
        if let Some(other) = needed.find(|other| other.needs.contains(name)) {
            return Err(Rejection::Refused(format!(
                "`needs` would form a circle: service `{name}` depends on `{}`, which needs `{name}`; remove one of the needs",
                other.about.name
            )));
        }
        for plan in service.plans() {
            if let Some(other) = self
                .automations
                .services()
                .find(|other| other.about.name != *name && other.plans().any(|own| own == plan))
            {
                return Err(Rejection::Refused(format!(
                    "plan `{plan}` moves service `{}` already; give `{name}` a plan of its own",
                    other.about.name
                )));
            }
        }
        Ok(())
    }
}
