//! The replicated state machine: command in, new state and events out.
//!
//! Everything that may happen to a run is decided here, by pure functions of the state and the command. There is no I/O,
//! no clock, no randomness and no logging: time arrives with each batch as a [`Stamp`], identity with each command, and
//! all members that apply the same log hold the same state.
//!
//! | folder | decides or holds |
//! |---|---|
//! | [`log`] | what the log and the timeline can say: commands, events, rejections |
//! | [`state`] | what every coordinator holds: runs, steps, agents, locks, plans |
//! | [`index`] | derived data that makes the state fast; neither stored nor compared |
//! | [`apply`] | what each command checks and changes, one file per command |
//! | [`schedule`] | what happens next in a run: grants, retries, doubts, undos, ends |
//! | [`effect`] | what agents and the leader should be doing now, read off the state |
//! | [`leader`] | the leader's rules beside the state: leases, sessions, contacts between regions, outages |
//! | [`view`] | what people are shown: summaries, choices, durations |
//!
//! | question | where it is answered |
//! |---|---|
//! | Which commands exist, and from which cluster version? | `log/command`; their parts and answers in the folder of that name |
//! | Which changes can a run make, and when? | `schedule/transition`; `settle` applies them after every command |
//! | When are a step's `needs` met? | `mark_done` in `schedule/transition` |
//! | May a step begin whose needs are met? | `schedule/grant`, `availability` |
//! | Which agent gets a step? | `choose` in `state/agents`, among those that `schedule/wanted_agents` allows |
//! | What if no agent is there? | `schedule/absence` |
//! | How do fan-outs, child plans, barriers and approvals work? | `schedule/fan_out`, `child_plan`, `barrier`, `approvals` |
//! | How is a run named, and when is a start refused? | `apply/start_run` |
//! | How large may a command, a step and a run be? | `log/command/size`, `state/size`; `schedule/size`, `index/run_size` |
//! | Who gets a lock? | `state/locks`; for a run `apply/start_run`, for a queued run or a step `schedule/limits` |
//! | Which waiting run gets a free slot? | `schedule/wake` |
//! | Where is a fencing token made? | `next_token` in `schedule/transition`; its upper bits in `state/epoch` |
//! | Which environment variables does a step get? | `effect/environment` |
//! | What follows when an attempt ends, or a step fails? | `apply/report`, `schedule/failure` |
//! | What becomes of an attempt without an answer? | `schedule/doubt` |
//! | In which order are steps undone or repeated? When does a run end? | `schedule/unwind`, `repeat`, `conclude` |
//! | What does a person's decision do? | `apply/decide`, one file for each |
//! | Which decisions is a person offered? Does a run need a person? | `view/choices`; `view/summary` |
//! | What does a pause or a cancellation take back? | `schedule/cancel` |
//! | When do the steps of `finally` start? | `apply/finally` |
//! | Who may approve a step, or let a run go on without an approval? | `apply/decide/approve`; `state/bypass` |
//! | When is a step attempted again, and when does it time out? | `schedule/retry`, `timeout`, `deadline` |
//! | How long did a recovery take, and is its objective met? | `view/recovery`, `state/run_clock`; `schedule/objective` |
//! | When does a step with `lasts` end? What ends a fault? | `schedule/lasting`, `apply/faults` |
//! | Why is a repeated request done only once? | `apply_once` in `apply`, `state/requests` |
//! | What happens when an agent joins, or its lease has expired? | `apply/join_agent`, `expire_agent` |
//! | When does a lease expire? | `leader/leases` |
//! | When does a region count as silent, and when is it isolated without a person? | `state/contacts`, `schedule/isolation` |
//! | What follows when a person declares a region lost? | `apply/declare_lost` |
//! | What fires a trigger? Why does a repeated alert fire only once? | `apply/automation/alert`; `silence` and `watch` beside it |
//! | When does a trigger start a run, ask, or hold back? | `apply/automation/fire`, `held` |
//! | When is a notification sent? | `apply/automation/notify` |
//! | How are roles kept and changed? What is in the audit? | `state/access`, `apply/change_access`; `apply/audit` |
//! | What must be checked to know that a plan would work, and what do the answers mean? | [`effect::readiness`] |
//! | What would a copy of a dataset lose? When does its home move? | `view/data`, `state/datasets`, `apply/automation/dataset` |
//! | When does a drill start, and what does it check while it runs? | `apply/automation/drill`, `schedule/drill_checks` |
//! | When does a drill that succeeded not count? | `view/missed_fault` |
//! | What does a step mean in its plan, item and direction? | `state/scope` |
//! | What does a restored cluster ask its agents, and what follows from the answers? | `state/reconciliation`; `schedule/reconcile` |
//! | Which runs leave the state, and which are deleted? | `state/archivable`, `retention` |
//! | From which cluster version does a rule apply? | [`baton_plan::since`] |
//! | What must hold in every state? | [`invariants`]; `tests/interactions/*.txt` has examples as scripts |

pub mod access;
pub mod agents;
mod apply;
pub mod automations;
pub mod cluster;
pub mod data;
mod derived;
mod drills;
pub mod effect;
pub mod invariants;
pub mod legacy;
pub mod log;
pub mod plans;
pub mod readiness;
pub mod regions;
pub mod restore;
pub mod run;
pub mod sabotage;
pub mod state;
mod triggers;
mod wording;

pub use access::{audit, name_matching};
pub use cluster::requests;
pub use effect::{Effect, Evaluation};
pub use log::command::{Answer, Batch, Command, Reply};
pub use log::rejection::Rejection;
pub use log::stamp::Stamp;
pub use log::{chain, command, event, stamp};
pub use plans::retention;
pub use restore::epoch;
pub use run::view::{choices, summary, trace};
pub use run::{forecast, locks, resources, scope, step};
pub use state::State;
