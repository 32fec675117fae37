//! The replicated state machine: command in, new state and events out.
//!
//! Everything that may happen to a run is decided here, by pure functions of the state and the command. There is no I/O,
//! no clock, no randomness and no logging: time arrives with each batch as a [`Stamp`], identity with each command, and
//! all members that apply the same log hold the same state.
//!
//! `apply` hands each command to the folder of its feature. That folder has the feature's part of the [`State`] and its
//! rules. The lifecycle of runs calls a feature at a few named places, and knows nothing else of it.
//!
//! | folder | decides or holds |
//! |---|---|
//! | [`log`] | the vocabulary of the log and the timeline: commands, events, rejections |
//! | [`run`] | the lifecycle of runs and steps: starts, reports, decisions, scheduling, views |
//! | `guard` | whether a step, a trigger or a late run may begin now |
//! | [`agents`] | agents, their sessions and leases, and the choice of an agent |
//! | [`plans`] | registered plans, limits of size, retention |
//! | [`regions`] | silence, isolation and the loss of regions |
//! | `drills` | drills, their faults and checks, and their schedule |
//! | `triggers` | alerts, triggers and notifications |
//! | [`automations`] | the register of triggers, drills, datasets and receivers |
//! | [`services`] | the regions in which each service is active |
//! | [`data`] | datasets, their copies and their loss |
//! | [`readiness`] | whether a plan would work now |
//! | [`restore`] | epochs, and the reconciliation with agents after a restore |
//! | [`access`] | roles, accounts and the audit |
//! | [`cluster`] | terms, the cluster version, and requests that are applied once |
//! | [`effect`] | the present work of agents and the leader, derived from the state |
//! | [`legacy`] | sentences that older cluster versions stored, and the values that they mean |
//!
//! | question | where it is answered |
//! |---|---|
//! | Which commands exist, with which cluster version, size and team? | `log/command`; `log/command_properties` |
//! | From which cluster version does a rule apply? | [`baton_plan::since`] |
//! | Which changes can a run make, and when? | `run/schedule/transition`; `settle` applies them after every command |
//! | When are a step's `needs` met? | `mark_done` in `run/schedule/transition` |
//! | May a step begin whose needs are met? | `run/schedule/grant`, `availability`; `guard/verdict` |
//! | Which agent gets a step? | `choose` in `agents/state`, among those that `agents/wanted` allows |
//! | What if no agent is there? | `run/schedule/absence`; `agents/missing` |
//! | Why is a step waiting, skipped or stopped? | `run/reason` |
//! | How do fan-outs, child plans, barriers and approvals work? | `run/schedule/fan_out`, `child_plan`, `barrier`, `approvals` |
//! | How is a run named, and when is a start refused? | `run/start` |
//! | How large may a command, a step and a run be? | `log/command_size`, `plans/size_limits`; `run/size`, `run/schedule/size` |
//! | Who gets a lock? | `run/locks`; for a run `run/start`, for a queued run or a step `run/schedule/limits` |
//! | Which waiting run gets a free slot? | `run/schedule/wake` |
//! | Where is a fencing token made? | `next_token` in `run/schedule/transition`; its upper bits in `restore/epoch` |
//! | Which environment variables does a step get? | `effect/environment` |
//! | What follows when an attempt ends, or a step fails? | `run/reports/end`, `run/schedule/failure` |
//! | What becomes of an attempt without an answer? | `run/schedule/doubt` |
//! | In which order are steps undone or repeated? When does a run end? | `run/schedule/unwind`, `repeat`, `conclude` |
//! | What does a person's decision do? | `run/decide`, one file for each |
//! | Which decisions is a person offered? Does a run need a person? | `run/view/choices`; `run/view/summary` |
//! | What does a pause or a cancellation take back? | `run/schedule/cancel` |
//! | When do the steps of `finally` start, and under which id? | `run/finally`; `run/finally_id` |
//! | Who may approve a step, or let a run go on without an approval? | `run/decide/approve`, `bypass` |
//! | When is a step attempted again, and when does it time out? | `run/schedule/retry`, `timeout`, `deadline` |
//! | How long did a recovery take, and is its objective met? | `run/view/recovery`, `run/clock`; `run/schedule/objective` |
//! | When does a step with `lasts` end? What ends a fault? | `run/schedule/lasting`; `drills/faults` |
//! | What does a step mean in its plan, item and direction? | `run/scope` |
//! | Which runs leave the state, and which are deleted? | `run/archivable`; `plans/retention` |
//! | Why is a repeated request done only once? | `cluster/once`, `cluster/requests` |
//! | What happens when an agent joins, or its lease has expired? | `agents/join`, `agents/expire` |
//! | When does a lease expire? | `agents/leases` |
//! | When does a region count as silent, and when is it isolated without a person? | `regions/contacts`, `guard/isolation` |
//! | Why is a region not isolated yet? | `regions/objection`, `regions/caveat` |
//! | What follows when a person declares a region lost? | `regions/declare_lost` |
//! | What fires a trigger? Why does a repeated alert fire only once? | `triggers/alerts`; `silence` and `watch` beside it |
//! | When does a trigger start a run, ask, or hold back? | `triggers/fire`, `held` |
//! | When is a notification sent? | `triggers/notify` |
//! | How are roles kept and changed? What is in the audit? | `access/state`, `access/change`; `access/audit` |
//! | What must be checked to know that a plan would work, and what do the answers mean? | `readiness/stage`, `obstacles`, `checks`; `readiness/judge` |
//! | What would a copy of a dataset lose? When does its home move? | `data/copies`; `data/record` |
//! | When does a drill start, and what does it check while it runs? | `drills/schedule`, `drills/checks` |
//! | What does a drill do when a real run starts? | `drills/real_runs`, `drills/give_way` |
//! | How much did a drill execute, and when does it prove nothing? | `drills/evidence` |
//! | Which version of a plan has succeeded? | `plans/proof` |
//! | In which order does a shuffled drill go? When does a drill lose the leader? | `drills/shuffle`; `drills/leader` |
//! | How does a drill restore what it moved? | `drills/afterwards` |
//! | What does a restored cluster ask its agents, and what follows from the answers? | `restore/state`; `restore/reconcile` |
//! | What must hold in every state? | [`invariants`]; `tests/laws` has the laws, and `tests/interactions` examples as scripts |

pub mod access;
pub mod agents;
mod apply;
pub mod automations;
pub mod cluster;
pub mod data;
mod derived;
mod drills;
pub mod effect;
mod guard;
pub mod invariants;
pub mod legacy;
pub mod log;
pub mod plans;
pub mod readiness;
pub mod regions;
pub mod restore;
pub mod run;
pub mod sabotage;
pub mod services;
pub mod state;
mod triggers;
mod wording;

pub use access::{audit, name_matching};
pub use cluster::requests;
pub use effect::{Effect, Evaluation};
pub use guard::recent_work::RecentWork;
pub use log::command::{Answer, Batch, Command, Reply};
pub use log::rejection::Rejection;
pub use log::stamp::Stamp;
pub use log::{chain, command, event, stamp};
pub use plans::retention;
pub use restore::epoch;
pub use run::view::{choices, summary, trace};
pub use run::{forecast, locks, resources, scope, step};
pub use state::State;
