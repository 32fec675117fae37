//! The cluster version from which each change applies. Logic asks [`Rules`], and never compares numbers.

/// The changes that apply in one cluster version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules(u32);

impl Rules {
    /// The rules of a cluster version.
    pub const fn of(version: u32) -> Rules {
        Rules(version)
    }

    /// The cluster version.
    pub const fn version(self) -> u32 {
        self.0
    }
}

/// Defines a constant with the version of each change and, after `=>`, a method of [`Rules`].
macro_rules! changes {
    ($(#[doc = $doc:literal] $name:ident = $version:literal $(=> $applies:ident)?;)*) => {$(
        #[doc = $doc]
        pub const $name: u32 = $version;

        $(impl Rules {
            #[doc = concat!("Whether [`", stringify!($name), "`] applies.")]
            pub const fn $applies(self) -> bool {
                self.0 >= $name
            }
        })?
    )*};
}

changes! {
    // Cluster version 2: plans.

    /// Plans can have `rules`, `profiles` and `outputs`.
    PLAN_RULES = 2;
    /// `regionLoss`, `finally`, `isolates`, `agents`, and commands with their own environment, folder or user.
    PLACEMENT = 2 => has_placement;
    /// Steps can have a `deadline`.
    STEP_DEADLINES = 2;
    /// Outputs can have defaults and come from child plans. Expressions can use `stderr` and a fan-out's item.
    EXTENDED_REFERENCES = 2;
    /// Numbers can be shares, and come from parameters.
    OPEN_NUMBERS = 2;
    /// Defaults can refer to other parameters, lists are parsed strictly, and booleans ignore case.
    PARAMETER_SYNTAX = 2 => has_parameter_syntax;

    // Cluster version 2: runs.

    /// Names of people, regions and locks match regardless of case and extra blanks.
    NAME_MATCHING = 2 => matches_names;
    /// Idempotency keys contain a salt of their run.
    SALTED_KEYS = 2 => salts_keys;
    /// A run can start at a later time.
    DELAYED_STARTS = 2 => delays_starts;
    /// A real run stops the drills that are in its way, and a drill skips steps that are only for real runs.
    REAL_RUNS_FIRST = 2 => puts_real_runs_first;
    /// A failed run can be continued, and a branch repeated.
    REOPENING = 2 => reopens_runs;
    /// A run waits for undos in child plans that have ended. A run with nothing to undo refuses an undo.
    COMPLETE_UNDOS = 2 => completes_undos;
    /// A barrier's timeout starts again with its plan, and stops while the run is paused.
    BARRIER_TIMEOUTS = 2 => restarts_barrier_timeouts;
    /// A fan-out fails if its list is empty or its outputs are too large.
    FAN_OUT_CHECKS = 2 => checks_fan_outs;
    /// Missing or ambiguous outputs fail a step, with the cause.
    OUTPUT_CHECKS = 2 => checks_outputs;
    /// A step records how long it has waited for an agent.
    AGENT_ABSENCE = 2 => records_absence;
    /// Steps are measured, runs have forecasts, and objectives are judged.
    FORECASTS = 2 => has_forecasts;

    // Cluster version 2: the cluster.

    /// Roles, invitations and revocations.
    ACCESS_CONTROL = 2;
    /// The audit.
    AUDIT = 2 => has_audit;
    /// Triggers, scheduled drills, notifications and signals.
    AUTOMATIONS = 2 => has_automations;
    /// The log records which regions the coordinators reach.
    REGION_CONTACTS = 2 => records_contacts;
    /// An agent's journal names its cluster and its agent, and the log records refused agents.
    JOURNAL_OWNERS = 2 => names_journal_owners;
    /// Agents journal that they ask to begin, so an older copy of a journal is detected.
    OLD_JOURNAL_DETECTION = 2 => detects_old_journals;
    /// Log entries are acknowledged from the log's journal.
    LOG_JOURNAL = 2 => has_log_journal;

    // Cluster version 3: runs.

    /// Lists can have more than 1,000 items.
    LONG_LISTS = 3 => allows_long_lists;
    /// A step that waits for something shared has one reason, whatever it lacks. So a release wakes only steps that can begin.
    TURNS = 3 => takes_turns;
    /// A real run waits for drills of its plan, even if the plan has no locks.
    WAITING_FOR_DRILLS = 3 => waits_for_drills;
    /// Drills have monthly schedules, time zones, `between`, `oneOf`, `steady.during` and `expect`.
    DRILL_CHECKS = 3;
    /// Attempts keep what they used and waited for.
    FOOTPRINTS = 3 => keeps_footprints;
    /// A cancellation lets steps finish that must not be repeated.
    GRACEFUL_CANCEL = 3 => cancels_gracefully;
    /// An escalation also does the steps that the earlier mode has skipped.
    STEPS_FOLLOW_MODE = 3 => follows_mode;
    /// A person's "it did not happen" is checked with the probe before another attempt.
    PROBED_RESOLUTIONS = 3 => probes_resolutions;
    /// A decision can name the question that it answers, and is refused if that question is out of date.
    NUMBERED_QUESTIONS = 3 => numbers_questions;
    /// A plan can declare that drills do its steps as they are written.
    DRILLS_AS_WRITTEN = 3;
    /// A step that only stops something on its own host is skipped in a region that is isolated or lost.
    SKIPPED_STOPS = 3 => skips_stops;
    /// Long texts that are passed to `finally` are shortened.
    SHORTENED_TEXTS = 3 => shortens_texts;
    /// Timelines are covered by SHA-256.
    HASHED_TIMELINES = 3 => hashes_timelines;
    /// An isolation holds only for its own run, unless every machine of the region is off.
    OWN_ISOLATIONS = 3 => scopes_isolations;
    /// Steps can have `lasts`, and drills can inject faults.
    LASTING_STEPS = 3 => has_lasting_steps;
    /// `finally` can refer to the ended run in `isolates`, in its choice of agents, and in the conditions of undos and modes.
    COMPLETE_FINALLY = 3 => has_complete_finally;
    /// A run of `finally` is named after the run that it follows, and a restore does not repeat its steps.
    RECONCILED_FINALLY = 3 => reconciles_finally;
    /// An attempt that timed out without effect counts against `retry.attempts`, and not among the lost ones.
    COUNTED_TIMEOUTS = 3 => counts_timeouts;
    /// Only a person who could give an approval can let a run go on without it.
    GUARDED_APPROVALS = 3 => guards_approvals;
    /// A run of `finally` has no recovery time objective.
    UNJUDGED_FINALLY = 3 => exempts_finally;

    // Cluster version 3: the cluster.

    /// People are known by their accounts at the identity provider.
    ACCOUNTS = 3 => has_accounts;
    /// The audit names the run that was started, the user of an invitation, and what signals and schedules started.
    AUDITED_RESULTS = 3 => audits_results;
    /// An alert fires until it is resolved, and a start that was held back is tried again.
    LASTING_CONDITIONS = 3 => has_lasting_conditions;
    /// A signal starts only the plans that its sender may start, instead of being refused.
    SPARED_PLANS = 3 => spares_plans;
    /// Stopped processes and the failure of a single machine do not count as the loss of a region.
    DOUBTED_SILENCE = 3 => doubts_silence;
    /// Times without a leader count in recoveries, a delayed run counts from its due time, and old data needs a confirmation.
    OUTAGES = 3 => records_outages;
    /// The leader hands over to a member that reaches a region that it does not reach.
    HANDOVER_FOR_CONTACT = 3 => hands_over_for_contact;
    /// Agents can be drained and removed.
    DRAINING = 3;
    /// Datasets, and plans that recover them.
    DATASETS = 3;
    /// A refusal does not repeat a secret that was given in place of its source.
    HIDDEN_SECRET_VALUES = 3 => hides_secret_values;
    /// Old runs are deleted.
    RETENTION = 3 => has_retention;
    /// Plans are checked for readiness, and can say how.
    READINESS = 3 => checks_readiness;

    // Cluster version 4: runs.

    /// Steps and runs have the limits of [`crate::size`]. A large run keeps no printed text, and long reasons are cut.
    SIZE_LIMITS = 4 => limits_sizes;
    /// Retention keeps the child plans and the `finally` of a run, even if the run has not reached them.
    KEPT_VERSIONS = 4 => keeps_versions;
    /// After a restore, an attempt of the lost time may have been an undo. It is in doubt in its region, or pauses its run.
    RECONCILED_UNDOS = 4 => reconciles_undos;
    /// A condition is stored with the paths that it reads.
    PARSED_CONDITIONS = 4 => parses_conditions;
    /// Steps and attempts keep typed reasons, runs name the trigger that started them, and some sentences are reworded.
    TYPED_CAUSES = 4 => types_causes;
    /// An attempt can say that its failure is final, and what `success` was before secrets were masked.
    RESERVED_OUTPUTS = 4 => reads_reserved_outputs;
    /// The digest of a request covers its JSON.
    JSON_DIGESTS = 4 => digests_json;
    /// The `regionLoss` and the `finally` of a child plan apply, and it is undone like a run.
    WHOLE_CHILD_PLANS = 4 => runs_whole_child_plans;
    /// A registered drill has the objective of its plan, and counts for that plan. An undo cannot miss an objective.
    CREDITED_DRILLS = 4 => credits_drills;
    /// A plan that was escalated while it failed does the steps of the new mode when it is retried.
    ESCALATED_RETRIES = 4 => escalates_retries;
    /// The guard judges every step when it is about to begin. Triggers and late starts ask if their work may be done.
    GUARDS = 4 => guards_steps;
    /// A fan-out that cannot succeed any more starts no further item.
    HALTED_FAN_OUTS = 4 => halts_fan_outs;
    /// Services, and the steps, defaults and conditions that name them.
    SERVICES = 4;
    /// A default can choose a parameter by the value of another one.
    CHOSEN_DEFAULTS = 4 => chooses_defaults;
    /// An ungraceful run does not wait for the absent agent of an optional step that only stops something.
    ABANDONED_STOPS = 4 => abandons_stops;
    /// The loss of a copy follows from positions. A promotion measures it again, and states a second bound up to the fence.
    POSITIONS = 4 => compares_positions;
    /// Drills have `afterwards` and `except`.
    RESTORING_DRILLS = 4;
    /// A drill can be shuffled, or lose the leader.
    DISTURBANCES = 4 => disturbs_drills;
    /// `twoPerson` also counts whoever sent the signal for a trigger's run, or resumed that run.
    INITIATORS = 4 => counts_initiators;
    /// An idempotent step fails if its `success` cannot be evaluated.
    UNANSWERED_SUCCESS = 4 => fails_unanswered_success;
    /// Verdicts of drills need evidence, and a success belongs to the plan version that had it.
    FOUNDED_VERDICTS = 4 => founds_verdicts;
    /// The question of a gate has the values that its condition read.
    EXPLAINED_GATES = 4 => explains_gates;
    /// The time of a step includes the wait for its probe, and a readiness result says what it covers.
    PLAYED_READINESS = 4 => plays_readiness;

    // Cluster version 4: the cluster.

    /// Triggers and drills are checked again when they fire or their plans change, and their times follow a corrected clock.
    RECHECKED_AUTOMATIONS = 4 => rechecks_automations;
    /// People are notified when a region returns.
    RETURN_NOTIFICATIONS = 4 => notifies_returns;
    /// Each team has its own request ids.
    TEAM_REQUESTS = 4 => separates_requests;
    /// Triggers can have matchers.
    MATCHERS = 4;
    /// Plans can be deleted, and the plan of a drill is deleted with the drill.
    PLAN_DELETION = 4 => deletes_plans;

    // Cluster version 5.

    /// Steps, starts and triggers are judged by whether their service serves, and triggers can watch a service.
    SERVING = 5 => judges_serving;
    /// Services can have a lease, and steps `revoke` and `follows`.
    LEASES = 5;
    /// Services have `move`, `join` and `needs`, one command moves many, and they share their notifications.
    MOVES = 5 => moves_services;
    /// A paused or failed run can continue with other parameters, or another version of a plan.
    CORRECTIONS = 5;
    /// Runs have notes, notifications link to the console, and people log in there with links.
    SHARED_CONSOLE = 5 => shares_console;
    /// Time that a restarted leader could not count is added to a loss, and no longer makes it unknown.
    GAPS_IN_LOSSES = 5 => adds_gaps_to_losses;
    /// Conditions can read `loss_if_writing_ms`.
    SECOND_BOUND = 5;
    /// Many documents can be registered and deleted at once, and belong to sets.
    CHANGE_SETS = 5;
    /// A drill that executed only stand-ins does not prove its plan.
    UNPROVEN_STAND_INS = 5 => discounts_stand_ins;
    /// The time for which a home was found dead before its stop is no loss.
    DEAD_HOMES = 5 => discounts_downtime;
    /// A question notifies people whatever else runs, and each cause notifies once.
    PROMPT_QUESTIONS = 5 => notifies_each_question;
    /// `copy_behind` and `not_ready` do not repeat that a region is silent.
    SINGLE_SILENCES = 5 => notifies_silence_once;
    /// A restore pauses the runs that change a service, isolate or promote, and journals say which attempts were undos.
    PAUSING_RESTORES = 5 => pauses_restored_runs;
    /// The next attempt of a notification waits as long as its receiver has asked.
    RETRY_AFTER = 5 => honours_retry_after;
    /// `finally` is guarded and limited like other steps.
    GUARDED_FINALLY = 5 => guards_finally;
    /// An alert with a later start is a new alert, and a held alert that was not sent again asks.
    RESTARTED_ALERTS = 5 => restarts_alerts;
    /// A step's `inMode.drill` is accepted in a scheduled drill even if it equals the real action.
    EXPLICIT_DRILL_STEPS = 5 => trusts_drill_variants;
    /// The length of an item is counted in characters, as at the start of its run.
    ITEM_CHARACTERS = 5 => counts_item_characters;
    /// A drill does not execute the undo of a step that had a stand-in.
    STAND_IN_UNDOS = 5 => skips_undos_of_stand_ins;
    /// A retry repeats the undone steps of child plans too, and all that depended on an undone step.
    UNDONE_WORK = 5 => repeats_undone_work;

    // Cluster version 6: data and services.

    /// The guard asks before a loss beyond the objective, and moves choose the copy that loses least.
    GUARDED_LOSSES = 6 => guards_losses;
    /// A gate that asks about a dataset is judged again after each measurement.
    REJUDGED_GATES = 6 => rejudges_gates;
    /// A side without the permit is closed when its check finds it active.
    CLOSED_WRITERS = 6 => closes_second_writers;
    /// A `down` trigger fires again after a run that has failed without a lasting effect.
    REPEATED_FAILOVERS = 6 => repeats_failovers;
    /// A held alert waits for the run of its own service, also among others, and if that ends in the alert's entry.
    AWAITED_OWN_RUN = 6 => awaits_own_run;

    /// Services can have `sides`, and Baton keeps them serving.
    MANAGED_SERVICES = 6 => manages_services;

    // Cluster version 6: clients.

    /// Services and drills can have a canary, and outages and pages are recorded.
    CANARIES = 6 => watches_clients;
    /// A drill claims only what it has shown, in its reasons and as a proof.
    SHOWN_EVIDENCE = 6 => limits_claims;

    // Cluster version 6: keepers.

    /// Keepers report why they cannot close a side or journal a permit, and the lease does not rely on them then.
    KEEPER_PROBLEMS = 6 => heeds_keeper_problems;

    /// A permit passes to a side only after its keeper has confirmed the revocation.
    CONFIRMED_REVOCATION = 6 => awaits_confirmed_revocation;

    /// A timed permit can end by waiting while its holder has not confirmed another `lasts`.
    LONGER_TIMER = 6 => keeps_longer_timer;

    // Cluster version 6: administration.

    /// A prune keeps a service that is away from home or in doubt, and a pruned trigger stays disabled.
    SAFE_PRUNING = 6 => prunes_safely;
    /// A correction cannot take `finally` past an approval.
    APPROVED_FINALLY = 6 => approves_finally;
    /// The audit records the answer to each request, and each login.
    AUDITED_ANSWERS = 6 => audits_answers;
    /// Naming a plan as `move` or `join`, and entering a set, need the role `author` there.
    OWNED_MOVES = 6 => guards_ownership;

    // Cluster version 7.

    /// A promotion that fails or stays open lowers no later loss, and a receipt covers all moves of its outage.
    WHOLE_LOSSES = 7 => keeps_whole_losses;
    /// A side that has the data from before a promotion can replace a new primary that has no copy yet.
    FALLBACKS = 7 => has_fallbacks;
    /// The writes of the canary check a claim of synchronous commit.
    CHECKED_CLAIMS = 7 => checks_claims;
    /// The time in which a primary serves no canary adds up across restarts.
    KEPT_EVIDENCE = 7 => keeps_evidence;
    /// A failover gives way to an old primary that is back with all data.
    RETURNING_PRIMARY = 7 => yields_to_primary;
    /// A server belongs to one managed service.
    OWNED_SERVERS = 7 => owns_servers;
    /// The agent of a side with data cannot return to a host that was replaced.
    ONE_HOST = 7 => binds_hosts;
    /// The time in which Baton cannot tell whether a service serves is recorded.
    UNMEASURED_TIME = 7 => records_unmeasured_time;
    /// Stored sentences have durations in the format for people.
    DESCRIBED_DURATIONS = 7 => describes_durations;
    /// The reason for a side without an agent says whether that agent is silent.
    SILENT_AGENTS = 7 => names_silent_agents;
    /// A child plan that is being undone ends as undone, also if its run is canceled meanwhile.
    KEPT_CHILD_UNDOS = 7 => keeps_child_undos;
    /// Managed services can have `examine`.
    FINDINGS = 7 => records_findings;
    /// Hosts can join and leave as a whole, and a service releases its servers before it is deleted.
    HOSTS = 7 => has_hosts;
    /// A planned move holds the poolers of its service.
    POOLERS = 7 => holds_poolers;
    /// Baton restarts and maintains the sides of a service in turn.
    RESTARTS = 7 => restarts_services;
    /// A free slot does not wake a run of a managed service that could not use it.
    OWN_SLOTS = 7 => wakes_for_own_slots;
    /// A drain that has overloaded the other sides is remembered.
    OVERLOADS = 7 => remembers_overloads;
    /// The verdict of a drill names each target that has never succeeded.
    IDLE_TARGETS = 7 => names_idle_targets;
    /// A drill that has replaced or left out any step does not prove its plan.
    WHOLE_PROOFS = 7 => needs_whole_proofs;
    /// The record of a page says what it is about.
    PAGE_SUBJECTS = 7 => records_page_subjects;
    /// Verbs can report their progress, and a promotion that stands still can be ended.
    PROGRESS = 7 => records_progress;
    /// A pause returns if the primary has another database afterwards.
    REPLACED_DATABASES = 7 => notices_other_database;
    /// A failover first gives the successor the log that only the old primary has.
    RESCUE = 7 => rescues_logs;
    /// A side that was started against the record pages again when it fails again.
    RELAPSES = 7 => pages_relapses;
    /// A `returned` trigger asks after its last run was undone.
    UNDONE_RETURNS = 7 => doubts_undone_returns;
    /// A stop that was granted after an override waits for no activation.
    GRANTED_STOPS = 7 => keeps_granted_stops;

    // Cluster version 8.

    /// A managed service stores its driver, and only the capabilities of that decide whether a lower position means lost data.
    STORED_DRIVERS = 8 => stores_drivers;
    /// A finding about a way around the keeper is a gap in the fence. A move waits until `status` shows that such a side takes no writes.
    FOUND_GAPS = 8 => finds_gaps;
    /// The record of a side says since when it has had writes that it has not applied.
    UNAPPLIED_WRITES = 8 => times_unapplied_writes;
    /// After the fence, the pilot chooses the next primary, and the guard only checks. A failover outlasts a pause, and its promotion proves its announcement.
    SUCCESSION = 8 => has_succession;
    /// A primary that was starting, and then shows files without its data, may have taken writes in between.
    UNSEEN_STARTS = 8 => doubts_unseen_starts;
    /// The log records that a keeper has seen its replica become a primary.
    REPORTED_PROMOTIONS = 8 => hears_promotions;
    /// A side that gets another host is another server. No commit that the earlier one could confirm counts for it.
    NUMBERED_SERVERS = 8 => numbers_servers;
    /// A primary whose log differs from the one that it has shown has lost data, whatever its position is.
    LOG_CHECKSUMS = 8 => compares_logs;
    /// The pilot decides whether a drain has overloaded the other sides.
    WEIGHED_OVERLOADS = 8 => weighs_overloads;
    /// The requests of a drained side count for as long as any balancer sends it some.
    PARTIAL_DRAINS = 8 => counts_partial_drains;
    /// The record of a service with a canary has the last time without a quorum.
    LOST_QUORUMS = 8 => notes_lost_quorums;
    /// The `agent` and the `host` of a side with data cannot name two hosts that have joined.
    MATCHING_HOSTS = 8 => matches_hosts;
    /// A file cannot remove the only copy that could take over, unless it adds another or the service is paused.
    KEPT_COPIES = 8 => keeps_last_copy;
    /// A side that is added during a restart gets its turn.
    ADDED_TURNS = 8 => restarts_added_sides;
    /// The record of a service has the longest gaps between the renewals of its lease.
    RENEWAL_GAPS = 8 => records_renewal_gaps;
    /// A fallback gets the log of the primary that it replaces, and its loss then counts from its position there.
    RESCUED_FALLBACKS = 8 => rescues_fallbacks;
    /// A replica that is closed after a promotion in place stays a candidate of the lease.
    CLOSED_CANDIDATES = 8 => keeps_closed_candidates;
    /// A fallback stays one through a further promotion in place.
    KEPT_FALLBACKS = 8 => keeps_fallbacks;
    /// The run of a restart says that its exception is `maintain`.
    NAMED_MAINTENANCE = 8 => names_failed_maintenance;
    /// The record of a service says where each of its entry points leads.
    ENTRY_POINTS = 8 => records_entry_points;
    /// A service can have `failover: watch`.
    WATCHING = 8 => watches_services;
    /// Stored sentences about a service say replica, fenced, unreachable and RPO.
    USUAL_TERMS = 8 => uses_usual_terms;
    /// Registering a managed service leaves the old versions of deleted plans alone.
    MANY_SERVICES = 8 => has_many_services;
}
