//! The cluster version from which each change applies. Code compares a cluster version only with these names.

// Cluster version 2: plans.

/// Plans can have `rules`, `profiles` and `outputs`.
pub const PLAN_RULES: u32 = 2;
/// `regionLoss`, `finally`, `isolates`, `agents`, and commands with their own environment, folder or user.
pub const PLACEMENT: u32 = 2;
/// Steps can have a `deadline`.
pub const STEP_DEADLINES: u32 = 2;
/// Outputs can have defaults and come from child plans. Expressions can use `stderr` and a fan-out's item.
pub const EXTENDED_REFERENCES: u32 = 2;
/// Numbers can be shares, and come from parameters.
pub const OPEN_NUMBERS: u32 = 2;
/// Defaults can refer to other parameters, lists are parsed strictly, and booleans ignore case.
pub const PARAMETER_SYNTAX: u32 = 2;

// Cluster version 2: runs.

/// Names of people, regions and locks match regardless of case and extra blanks.
pub const NAME_MATCHING: u32 = 2;
/// Idempotency keys contain a salt of their run.
pub const SALTED_KEYS: u32 = 2;
/// A run can start at a later time.
pub const DELAYED_STARTS: u32 = 2;
/// A real run stops the drills that are in its way, and a drill skips steps that are only for real runs.
pub const REAL_RUNS_FIRST: u32 = 2;
/// A failed run can be continued, and a branch repeated.
pub const REOPENING: u32 = 2;
/// A run waits for undos in child plans that have ended. A run with nothing to undo refuses an undo.
pub const COMPLETE_UNDOS: u32 = 2;
/// A barrier's timeout starts again with its plan, and stops while the run is paused.
pub const BARRIER_TIMEOUTS: u32 = 2;
/// A fan-out fails if its list is empty or its outputs are too large.
pub const FAN_OUT_CHECKS: u32 = 2;
/// Missing or ambiguous outputs fail a step, with the cause.
pub const OUTPUT_CHECKS: u32 = 2;
/// A step records how long it has waited for an agent.
pub const AGENT_ABSENCE: u32 = 2;
/// Steps are measured, runs have forecasts, and objectives are judged.
pub const FORECASTS: u32 = 2;

// Cluster version 2: the cluster.

/// Roles, invitations and revocations.
pub const ACCESS_CONTROL: u32 = 2;
/// The audit.
pub const AUDIT: u32 = 2;
/// Triggers, scheduled drills, notifications and signals.
pub const AUTOMATIONS: u32 = 2;
/// The log records which regions the coordinators reach.
pub const REGION_CONTACTS: u32 = 2;
/// An agent's journal names its cluster and its agent, and the log records refused agents.
pub const JOURNAL_OWNERS: u32 = 2;
/// Agents journal that they ask to begin, so an older copy of a journal is detected.
pub const OLD_JOURNAL_DETECTION: u32 = 2;
/// Log entries are acknowledged from the log's journal.
pub const LOG_JOURNAL: u32 = 2;

// Cluster version 3: runs.

/// Lists can have more than 1,000 items.
pub const LONG_LISTS: u32 = 3;
/// A step that waits for something shared has one reason, whatever it lacks. So a release wakes only steps that can begin.
pub const TURNS: u32 = 3;
/// A real run waits for drills of its plan, even if the plan has no locks.
pub const WAITING_FOR_DRILLS: u32 = 3;
/// Drills have monthly schedules, time zones, `between`, `oneOf`, `steady.during` and `expect`.
pub const DRILL_CHECKS: u32 = 3;
/// Attempts keep what they used and waited for.
pub const FOOTPRINTS: u32 = 3;
/// A cancellation lets steps finish that must not be repeated.
pub const GRACEFUL_CANCEL: u32 = 3;
/// An escalation also does the steps that the earlier mode has skipped.
pub const STEPS_FOLLOW_MODE: u32 = 3;
/// A person's "it did not happen" is checked with the probe before another attempt.
pub const PROBED_RESOLUTIONS: u32 = 3;
/// A decision can name the question that it answers, and is refused if that question is out of date.
pub const NUMBERED_QUESTIONS: u32 = 3;
/// A plan can declare that drills do its steps as they are written.
pub const DRILLS_AS_WRITTEN: u32 = 3;
/// A step that only stops something on its own host is skipped in a region that is isolated or lost.
pub const SKIPPED_STOPS: u32 = 3;
/// Long texts that are passed to `finally` are shortened.
pub const SHORTENED_TEXTS: u32 = 3;
/// Timelines are covered by SHA-256.
pub const HASHED_TIMELINES: u32 = 3;
/// An isolation holds only for its own run, unless every machine of the region is off.
pub const OWN_ISOLATIONS: u32 = 3;
/// Steps can have `lasts`, and drills can inject faults.
pub const LASTING_STEPS: u32 = 3;
/// `finally` can refer to the ended run in `isolates`, in its choice of agents, and in the conditions of undos and modes.
pub const COMPLETE_FINALLY: u32 = 3;
/// A run of `finally` is named after the run that it follows, and a restore does not repeat its steps.
pub const RECONCILED_FINALLY: u32 = 3;
/// An attempt that timed out without effect counts against `retry.attempts`, and not among the lost ones.
pub const COUNTED_TIMEOUTS: u32 = 3;
/// Only a person who could give an approval can let a run go on without it.
pub const GUARDED_APPROVALS: u32 = 3;
/// A run of `finally` has no recovery time objective.
pub const UNJUDGED_FINALLY: u32 = 3;

// Cluster version 3: the cluster.

/// People are known by their accounts at the identity provider.
pub const ACCOUNTS: u32 = 3;
/// The audit names the run that was started, the user of an invitation, and what signals and schedules started.
pub const AUDITED_RESULTS: u32 = 3;
/// An alert fires until it is resolved, and a start that was held back is tried again.
pub const LASTING_CONDITIONS: u32 = 3;
/// A signal starts only the plans that its sender may start, instead of being refused.
pub const SPARED_PLANS: u32 = 3;
/// Stopped processes and the failure of a single machine do not count as the loss of a region.
pub const DOUBTED_SILENCE: u32 = 3;
/// The log records times without a leader. Recoveries and their objectives include them, a delayed run counts from
/// the time at which it was to begin, and old data needs a confirmation.
pub const OUTAGES: u32 = 3;
/// The leader hands over to a member that reaches a region that it does not reach.
pub const HANDOVER_FOR_CONTACT: u32 = 3;
/// Agents can be drained and removed.
pub const DRAINING: u32 = 3;
/// Datasets, and plans that recover them.
pub const DATASETS: u32 = 3;
/// A refusal does not repeat a secret that was given in place of its source.
pub const HIDDEN_SECRET_VALUES: u32 = 3;
/// Old runs are deleted.
pub const RETENTION: u32 = 3;
/// Plans are checked for readiness, and can say how.
pub const READINESS: u32 = 3;

// Cluster version 4: runs.

/// Steps and runs have the limits of [`crate::size`]. A large run keeps no printed text, and long reasons are cut.
pub const SIZE_LIMITS: u32 = 4;
/// Retention keeps the child plans and the `finally` of a run, even if the run has not reached them.
pub const KEPT_VERSIONS: u32 = 4;
/// After a restore, an undo that must not happen twice is in doubt if its step had an attempt in the lost time.
pub const RECONCILED_UNDOS: u32 = 4;
/// A condition is stored with the paths that it reads.
pub const PARSED_CONDITIONS: u32 = 4;
/// A report says whether its attempt timed out.
pub const TYPED_CAUSES: u32 = 4;
