//! The replicated state machine: command in, new state and events out.
//!
//! Everything that may happen to a run is decided here, by pure functions of the state and the command. There is no I/O,
//! no clock, no randomness and no logging: time arrives with each batch as a [`Stamp`], identity with each command, and
//! all members that apply the same log hold the same state.
//!
//! The README draws the layers of the folders.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which commands exist, with which cluster version, size and team? | `command`; `command/properties` |
//! | From which cluster version does a rule apply? | [`baton_plan::since`] |
//! | Which changes can a run make, and when? | `schedule/transition`; `settle` applies them after every command |
//! | When are a step's `needs` met? | `mark_done` in `schedule/transition` |
//! | May a step begin whose needs are met? | `schedule/grant`, `availability`; `schedule/guard/verdict` |
//! | Which agent gets a step? | `choose` in `agents/state`, among those that `agents/wanted` allows |
//! | What if no agent is there? | `schedule/absence`; `agents/missing` |
//! | Why is a step waiting, skipped or stopped? | `run/reason` |
//! | How do fan-outs, child plans, barriers and approvals work? | `schedule/fan_out`, `child_plan`, `barrier`, `approvals` |
//! | How is a run named, and when is a start refused? | `apply/start` |
//! | How large may a command, a step and a run be? | `command/size`, `plans/size_limits`; `run/size`, `schedule/size` |
//! | Who gets a lock? | `locks`; for a run `apply/start`, for a queued run or a step `schedule/limits` |
//! | Which waiting run gets a free slot? | `schedule/wake` |
//! | Where is a fencing token made? | `next_token` in `schedule/transition`; its upper bits in `restore/epoch` |
//! | Which environment variables does a step get? | `effect/environment` |
//! | What follows when an attempt ends, or a step fails? | `apply/reports/end`, `schedule/failure` |
//! | What becomes of an attempt without an answer? | `schedule/doubt` |
//! | In which order are steps undone or repeated? When does a run end? | `schedule/unwind`, `repeat`, `conclude` |
//! | What does a person's decision do? | `apply/decide`, one file for each |
//! | Which decisions is a person offered? Does a run need a person? | `query/choices`; `run/view/summary` |
//! | What does a pause or a cancellation take back? | `schedule/cancel` |
//! | When do the steps of `finally` start, and under which id? | `apply/finally`; `run/finally_id` |
//! | Who may approve a step, or let a run go on without an approval? | `apply/decide/approve`, `bypass` |
//! | When is a step attempted again, and when does it time out? | `schedule/retry`, `timeout`, `deadline` |
//! | How long did a recovery take, and is its objective met? | `run/view/recovery`, `run/clock`; `schedule/objective` |
//! | When does a step with `lasts` end? What ends a fault? | `schedule/lasting`; `schedule/drills/faults` |
//! | What does a step mean in its plan, item and direction? | `run/scope` |
//! | Which runs leave the state, and which are deleted? | `query/archivable`; `plans/retention` |
//! | Why is a repeated request done only once? | `apply/cluster/once`, `cluster/requests` |
//! | What happens when an agent joins, or its lease has expired? | `apply/agents/join`, `apply/agents/expire` |
//! | When does a lease expire? | `leader/leases` |
//! | When does a region count as silent, and when is it isolated without a person? | `leader/contacts`, `schedule/guard/isolation` |
//! | Why is a region not isolated yet? | `regions/objection`, `regions/caveat` |
//! | What follows when a person declares a region lost? | `apply/regions/declare_lost` |
//! | What fires a trigger? Why does a repeated alert fire only once? | `triggers/alerts`; `apply/triggers/signal`, `silence`, `watch`, `service` |
//! | When does a trigger start a run, ask, or hold back? | `apply/triggers/fire`, `held`; after a failed run, `repeat` |
//! | Does a side serve? May it be stopped? When does an outage call a person? | `services/standing`; `guard/successor`; `apply/services/outage` |
//! | Who is the primary of a managed service? What would its copy lose? Which of its steps are refused? | `managed`; `services/managed`; `schedule/guard/managed` |
//! | When did an outage begin, and which runs belong to it? What is a gap of a canary? | `clients`; `apply/services/clients` |
//! | Which services move where, and in which order? Which questions do they share? | `services/selection`, `moves`; `run/view/moving`, `apply/triggers/shared_questions` |
//! | Which corrections of a run are allowed? | `apply/decide/correct`, `differences`, `corrected_approvals` |
//! | Which side should a load balancer use? | `query/routes` |
//! | When is a notification sent? | `apply/triggers/notify` |
//! | How are roles kept and changed? What is in the audit? | `access/state`, `apply/access/change`; `access/audit`, `apply/access/audited`, `answers` |
//! | What does `baton apply` refuse to discard? | `apply/documents/prune`, `records` |
//! | What must be checked to know that a plan would work, and what do the answers mean? | `readiness/stage`, `obstacles`, `checks`; `readiness/judge` |
//! | What would a copy of a dataset lose? When does its home move? | `data/copies`; `apply/data/record` |
//! | When does a loss need a person? Which side loses least? | `schedule/guard/loss`; `services/losses` |
//! | When does a drill start, and what does it check while it runs? | `apply/drills/schedule`, `schedule/drills/checks`; for its canary, `drills/canary` |
//! | What does a drill do when a real run starts? | `apply/drills/real_runs`, `schedule/drills/give_way` |
//! | How much did a drill execute, and when does it prove nothing? | `query/evidence` |
//! | Which documents name which others? When is an apply refused? | `plans/references`; `apply/documents` |
//! | Which version of a plan has succeeded? | `apply/plans/proof` |
//! | In which order does a shuffled drill go? When does a drill lose the leader? | `schedule/drills/shuffle`; `apply/drills/leader` |
//! | How does a drill restore what it moved? | `schedule/drills/afterwards` |
//! | What does a restored cluster ask its agents, and what follows from the answers? | `restore/state`; `schedule/reconcile` |
//! | What must hold in every state? | [`invariants`]; `tests/laws` has the laws, and `tests/interactions` examples as scripts |

pub mod access;
pub mod agents;
mod apply;
pub mod automations;
pub mod clients;
pub mod cluster;
pub mod command;
pub mod data;
mod derived;
mod drills;
pub mod effect;
mod guard;
pub mod invariants;
pub mod leader;
pub mod legacy;
pub mod locks;
pub mod log;
pub mod managed;
pub mod plans;
mod query;
pub mod readiness;
mod readiness_results;
pub mod regions;
pub mod restore;
pub mod run;
pub mod sabotage;
mod schedule;
pub mod services;
pub mod state;
mod triggers;
mod wording;

pub use access::{audit, name_matching};
pub use cluster::requests;
pub use command::{Answer, Batch, Command, Reply};
pub use drills::canary::DrillCanary;
pub use effect::{Effect, Evaluation};
pub use log::rejection::Rejection;
pub use log::stamp::Stamp;
pub use log::{chain, event, stamp};
pub use plans::retention;
pub use query::choices;
pub use query::moves::MoveQuestion;
pub use query::routes::Route;
pub use query::services::{RegionStatus, ServiceStatus};
pub use restore::epoch;
pub use run::view::{summary, trace};
pub use run::{forecast, resources, scope, step};
pub use state::State;
