//! The record of where each service is active.
//!
//! Stored in the snapshot since cluster version 4: append only.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_lease::{Lease, Ports};
use baton_plan::plan::StepIndex;
use baton_plan::stored::{since_5, since_6};
use serde::{Deserialize, Serialize};

use crate::clients::Clients;
use crate::derived::Derived;
use crate::log::{AgentInstance, Direction, Moment, Stamp};
use crate::managed::{ManagedState, Watch};
use crate::services::moves::NewestMove;

/// The records of all services.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Services {
    pub(super) by_name: BTreeMap<String, Arc<ServiceState>>,
    /// By lost region: the services that have not served since its loss.
    #[serde(with = "since_5")]
    pub(super) stranded: BTreeMap<String, BTreeSet<String>>,
    /// Where each service was active when it was pruned, until its name is registered again.
    #[serde(with = "since_6")]
    pub(super) pruned: BTreeMap<String, BTreeSet<String>>,
    /// The service that was last asked to run `maintain`. No other one does.
    #[serde(with = "baton_plan::stored::since_7")]
    pub(super) maintained: Option<String>,
    /// The activations of the entry under way, which datasets have not followed yet.
    #[serde(skip)]
    pub(super) activations: Derived<Vec<Activation>>,
    /// The services whose facts have changed since their runs and triggers were last judged.
    #[serde(skip)]
    pub(super) changed: Derived<BTreeSet<String>>,
    /// The facts with which all sides were last compared, and the services that have changed since.
    #[serde(skip)]
    pub(super) compared: Derived<Option<(IsolationFacts, BTreeSet<String>)>>,
}

/// The facts outside of a service on which the isolation of its sides depends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct IsolationFacts {
    /// Each lost region, its log entry, and whether it is still declared lost.
    pub(super) lost: Vec<(String, u64, bool)>,
    /// The number of isolations of single runs. A new one calls `compare_all_again`.
    pub(super) isolations: usize,
    pub(super) restored: u64,
}

impl Services {
    pub(crate) fn by_name(&self) -> &BTreeMap<String, Arc<ServiceState>> {
        &self.by_name
    }

    pub(crate) fn active_when_pruned(&self, name: &str) -> Option<&BTreeSet<String>> {
        self.pruned.get(name)
    }

    pub(crate) fn side(&self, service: &str, region: &str) -> Option<&Side> {
        self.by_name.get(service)?.sides.get(region)
    }
}

/// A service has become active in a region.
#[derive(Debug, Clone)]
pub(crate) struct Activation {
    pub(crate) service: String,
    pub(crate) region: String,
    /// The run and its step; `None` if a person or a check said so.
    pub(crate) by: Option<(String, StepIndex)>,
}

/// The record of one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServiceState {
    /// By region.
    pub(crate) sides: BTreeMap<String, Side>,
    /// The regions that are active or, while none is, those that were active last.
    pub(crate) last_active: BTreeSet<String>,
    /// Rises with every change. A check that began before a change does not count.
    pub generation: u64,
    /// The run or the person that changed it last, and the wall time.
    pub changed_by: Option<(String, i64)>,
    /// The last run that completed a change.
    pub(crate) last_move: Option<Move>,
    #[serde(with = "since_5")]
    pub(crate) outage: Option<Outage>,
    #[serde(with = "since_5")]
    pub(super) lease: Option<Box<Lease>>,
    #[serde(with = "since_5")]
    pub(super) newest_move: Option<Box<NewestMove>>,
    /// With it, the activity of the sides only repeats who the primary is.
    #[serde(with = "since_6")]
    pub(super) managed: Option<Box<ManagedState>>,
    #[serde(with = "since_6")]
    pub(super) clients: Arc<Clients>,
    #[serde(with = "baton_plan::stored::since_8")]
    pub(super) watch: Option<Arc<Watch>>,
}

/// A time in which a service is not known to serve as it should.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Outage {
    pub(crate) since_ms: u64,
    pub(crate) kind: OutageKind,
    /// A person was notified.
    pub(crate) is_reported: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum OutageKind {
    NoSide,
    /// A side serves by the record, but its check gives no answer.
    Unchecked,
    /// More sides are active than `atMost` allows, by the record or by their checks.
    TooMany,
}

/// A service in one region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Side {
    pub(crate) activity: Activity,
    /// The last run that has isolated the region in order to activate the service elsewhere.
    pub(crate) isolated_by: Option<String>,
    /// The region was isolated or lost after the last command.
    pub(crate) is_isolated: bool,
    /// The log entry in which it was last activated. An earlier isolation or loss says nothing about it.
    pub(crate) activated: u64,
    #[serde(with = "since_5")]
    pub(crate) history: History,
}

/// How a side got its activity.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    /// When a run or a person made it active, unless it was stopped since.
    pub(crate) activation: Option<Activated>,
    /// The run that has stopped it, until that plan has finished. Later stages may still have to drain it.
    pub(crate) unfinished_stop: Option<String>,
    /// When its check last began to deny it while it was active, in cluster time.
    pub(crate) denied_ms: Option<u64>,
    /// When its isolation or its manual fence lapsed, unless it was stopped or activated since.
    pub(super) returned_ms: Option<u64>,
    /// Only a manual step has stopped it.
    pub(crate) is_fenced_by_hand: bool,
    /// A person has stopped it without activating another side.
    pub(super) is_stopped_on_purpose: bool,
    /// When its agent returned while it was active, unless its check has run since.
    pub(crate) check_due_ms: Option<u64>,
    /// Why its check gives no answer.
    pub(crate) check_failure: Option<String>,
    /// The stops that Baton has given up and that may still act, by token.
    pub(crate) late_stops: BTreeMap<u64, LateStop>,
    /// What the service's lease shows about its clients, and since when.
    pub(crate) health: Ports,
    pub(crate) health_since_ms: u64,
    /// The last opening without a permit that the audit has.
    pub(super) opened_wall_ms: Option<i64>,
    /// Since when the record or the lease shows that it takes no writes.
    #[serde(with = "since_6")]
    pub(super) stopped: Option<Stamp>,
    /// It was closed because it was active without the permit, so it may have writes that no other side has.
    #[serde(with = "since_6")]
    pub(crate) has_own_writes: bool,
    /// Its check has found it active against the record, and no longer does.
    #[serde(with = "baton_plan::stored::since_7")]
    pub(crate) has_relapsed: bool,
}

/// The place of a stop that may still act. An agent with the same name on another host knows nothing about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LateStop {
    pub(crate) instance: AgentInstance,
    pub(crate) host: String,
}

/// The activation of a side that was not active before.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Activated {
    pub(crate) at: Moment,
    /// `None` if a person said so.
    pub(crate) run: Option<String>,
    /// That run has failed or was canceled, and no other has finished its move.
    pub(crate) is_unfinished: bool,
}

impl History {
    /// Notes that a run or a person has activated or stopped the side.
    pub(super) fn note_change(&mut self, at: Moment, run: Option<&str>, before: &Activity, is_active: bool) {
        (self.returned_ms, self.is_fenced_by_hand) = (None, false);
        self.unfinished_stop = if is_active { None } else { run.map(str::to_owned) };
        if is_active {
            // The check and the keeper have yet to see the new server.
            (self.denied_ms, self.health_since_ms) = (None, at.stamp.time_ms);
        }
        if !is_active || *before != Activity::Active {
            self.activation =
                is_active.then(|| Activated { at, run: run.map(str::to_owned), is_unfinished: false });
        }
    }
}

/// What steps, people and checks have said about a service in a region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Activity {
    Active,
    Inactive,
    Unknown(Doubt),
}

/// Why it is unknown whether a service is active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Doubt {
    /// A step has begun to change it, and has not succeeded.
    Attempt { run: String, step: StepIndex, may_act: bool },
    /// The isolation of the region or a manual fence has ended, and nothing had deactivated the service there.
    Returned,
    /// The check has contradicted the record.
    Drift { found_active: bool },
    /// The cluster was restored. The backup may have known the value.
    Restored { was_active: Option<bool> },
}

/// A run that has changed a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Move {
    pub(crate) run: String,
    pub(crate) number: u64,
    /// The log entry of its last change.
    pub(crate) index: u64,
    /// The run has succeeded.
    pub(crate) is_complete: bool,
}

/// How much of a step's work the records of services reflect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The direction in which the step has succeeded.
    pub(crate) done: Option<Direction>,
    /// How many attempts it had made at its last success.
    pub(crate) attempts: usize,
    /// While it keeps records unknown: its direction at the start, and the earlier value for each of its changes.
    pub(crate) before: Option<(Direction, Vec<Option<Activity>>)>,
}

impl Activity {
    pub(crate) fn of(is_active: bool) -> Activity {
        if is_active { Activity::Active } else { Activity::Inactive }
    }

    /// The value as people and programs see it.
    pub(crate) fn word(&self) -> &'static str {
        match self {
            Activity::Active => "active",
            Activity::Inactive => "inactive",
            Activity::Unknown(_) => "unknown",
        }
    }

    /// Whether it is unknown because of this step.
    pub(crate) fn awaits(&self, own_run: &str, own_step: StepIndex) -> bool {
        matches!(self, Activity::Unknown(Doubt::Attempt { run, step, .. }) if run == own_run && *step == own_step)
    }
}

impl Side {
    pub(crate) fn new(is_active: bool) -> Side {
        Side {
            activity: Activity::of(is_active),
            isolated_by: None,
            is_isolated: false,
            activated: 0,
            history: History::default(),
        }
    }

    /// Whether nothing has stopped it for good.
    pub(crate) fn may_be_active(&self) -> bool {
        self.activity != Activity::Inactive
    }

    /// Whether its check has found it active against the record.
    pub(crate) fn is_found_active(&self) -> bool {
        self.activity == Activity::Unknown(Doubt::Drift { found_active: true })
    }

    pub(super) fn is_only_fenced(&self) -> bool {
        self.history.is_fenced_by_hand && !self.may_be_active()
    }

    pub(crate) fn is_activated_by(&self, run: &str) -> bool {
        self.history.activation.as_ref().is_some_and(|activation| activation.run.as_deref() == Some(run))
    }

    /// Notes that something activates it now.
    pub(super) fn activate(&mut self, at: Moment) {
        (self.activated, self.isolated_by, self.is_isolated) = (at.index, None, false);
        (self.history.returned_ms, self.history.check_due_ms, self.history.stopped) = (None, None, None);
    }
}

impl ServiceState {
    /// Changes one region. `by` is the run or the person that is responsible.
    pub(super) fn change(
        &mut self,
        at: Moment,
        region: &str,
        by: Option<&str>,
        change: impl FnOnce(&mut Side),
    ) {
        let Some(side) = self.sides.get_mut(region) else { return };
        change(side);
        side.history.has_relapsed &= side.is_found_active();
        self.generation += 1;
        if let Some(by) = by {
            self.changed_by = Some((by.to_owned(), at.stamp.wall_ms));
        }
        let active =
            self.sides.iter().filter(|(_, side)| side.activity == Activity::Active && !side.is_isolated);
        let active: BTreeSet<String> = active.map(|(region, _)| region.clone()).collect();
        if !active.is_empty() {
            self.last_active = active;
        }
    }

    /// Whether an attempt that changes the service can still act (rule R5).
    pub fn is_changing(&self) -> bool {
        let may_act =
            |side: &Side| matches!(side.activity, Activity::Unknown(Doubt::Attempt { may_act: true, .. }));
        self.sides.values().any(may_act)
    }
}
