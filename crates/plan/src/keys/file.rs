//! The keys at the top of a file: a plan or a step template, its metadata, and settings for the whole file.

use super::Shape::{
    Bound, ByName, Condition, Counts, Duration, Exactly, Labels, List, ListOf, Map, Name, OpenDuration,
    OpenWhole, Or, Region, Text, Texts, Value, Values, Whole, Word,
};
use super::native::{DNS_KEY, FAULT_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY};
use super::people::{APPROVAL_KEY, MANUAL_KEY};
use super::ready::{READY_CHECK_KEY, READY_SETTINGS_KEY};
use super::work::{
    COMMAND, ESTIMATE, FENCED, IDEMPOTENT, NO_EFFECT, NOOP, PROBE_KEY, RETRY_KEY, STRICT, SUCCESS, TIMEOUT,
    UNDO_KEY, WAIT_KEY,
};
use super::{Key, ON_FAILURE, Object, RETRY, STEP, Shape, key, required};

pub(super) const API_VERSION: Key = required("apiVersion", Exactly("baton/v1"), "The format of the file.");

pub(crate) static PLAN: Object = Object {
    name: "a plan file",
    doc: "A Baton recovery plan.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Plan"), "What the file describes."),
        required("metadata", Shape::Object(&METADATA), "The plan's name, owner and labels."),
        required("spec", Shape::Object(&SPEC), "What the plan does."),
    ],
};

pub(crate) static STEP_TEMPLATE: Object = Object {
    name: "a step template file",
    doc: "A step template: a reusable action with its probe and undo. Plans refer to it by name.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("StepTemplate"), "What the file describes."),
        required("metadata", Shape::Object(&METADATA), "The step template's name, owner and labels."),
        required("spec", Shape::Object(&TEMPLATE_SPEC), "What a step that uses it does."),
    ],
};

pub(crate) static METADATA: Object = Object {
    name: "metadata",
    doc: "Its name, owner and labels.",
    keys: &[
        required("name", Name, "The name by which it is registered: lower-case letters, digits and dashes."),
        key("owner", Text, "The team that is responsible for it."),
        key("description", Text, "What it is for."),
        key("labels", Labels, "Your own key-value pairs, to find it by."),
    ],
};

/// The values of `onFailure`, of a plan and of a step.
pub(super) static FAILURE: Shape = Word(&["stop", "pause", "continue", "undo"]);

pub(crate) static SPEC: Object = Object {
    name: "spec",
    doc: "What the plan does.",
    keys: &[
        key(
            "pattern",
            Word(&["backup-restore", "pilot-light", "warm-standby", "active-active"]),
            "The recovery pattern that the plan follows. Only shown to people and in reports.",
        ),
        key("objectives", Shape::Object(&OBJECTIVES), "How fast and how complete the recovery must be."),
        key("params", Map(&PARAM), "Values that are given when a run starts."),
        key(
            "rules",
            ListOf(&Or(&Condition, &RULE)),
            "Conditions on combinations of parameters, such as `params.from != params.to`. A run that breaks a rule is refused. Rules cannot be overridden.",
        ),
        key(
            "profiles",
            ByName(&Values),
            "Named sets of parameter values for `run start --profile`, such as `constrained: {width: 2}`.",
        ),
        READY_SETTINGS_KEY,
        key("limits", Shape::Object(&LIMITS), "How many steps may run at the same time."),
        key(
            "resources",
            Counts,
            "Named capacities that steps use, such as `restore-io: 2`. All runs in the cluster share the resource of one name.",
        ),
        key(
            "locks",
            Texts,
            "Locks that the run holds from start to end. No other run can hold a lock of the same name meanwhile. References to `params` and `run` are filled in.",
        ),
        key(
            "data",
            Shape::ListOf(&Or(&Shape::Name, &super::RECOVERED_DATA)),
            "The datasets that the plan recovers. Conditions can read their copies, as in `data.orders.west.behind_ms`.",
        ),
        key("timeout", OpenDuration, "How long a run may take. After that, `onFailure` applies."),
        key("defaults", Shape::Object(&DEFAULTS), "Defaults for all steps."),
        key(
            "onFailure",
            Or(&FAILURE, &ON_FAILURE),
            "What happens when a step fails: `stop` starts no new steps and fails the run; `pause` waits for a person; `continue` runs all steps that do not need the failed one; `undo` undoes the completed steps; `{undo: branch}` undoes what was done only for that step. Default: stop.",
        ),
        required(
            "steps",
            List(&STEP),
            "The steps. Their order is defined by `needs`, not by their position in the list.",
        ),
        key(
            "finally",
            List(&STEP),
            "Steps that run after the run has ended, whatever its result. They can read the result in `run.status`, `run.reason` and `run.failed`, but cannot change it.",
        ),
        key(
            "outputs",
            Values,
            "Values that this plan returns to its parent plan, such as `address: ${steps.promote.outputs.address}`.",
        ),
        key(
            "drills",
            Word(&["as-written"]),
            "Declares that the plan is made for drills: a drill does its steps as they are written, without a warning.",
        ),
        key(
            "regionLoss",
            Shape::Object(&REGION_LOSS),
            "When a region is considered unreachable, so that the run may isolate it without asking a person.",
        ),
        key(
            "clock",
            Shape::Object(&CLOCK),
            "Where the recovery time starts and ends. Default: at the start and the end of the run.",
        ),
    ],
};

pub(crate) static TEMPLATE_SPEC: Object = Object {
    name: "the spec of a step template",
    doc: "What a step that uses the template does. References and conditions can read the template's own `params` and `run`. In `undo`, they can also read its outputs, under the template's name.",
    keys: &[
        key("params", Map(&PARAM), "Parameters, which a step sets under `with`."),
        key("outputs", Labels, "Its outputs, each with a description."),
        key("region", Region, "The region in which it runs, unless the step sets one."),
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        FAULT_KEY,
        WAIT_KEY,
        NOOP,
        APPROVAL_KEY,
        MANUAL_KEY,
        IDEMPOTENT,
        STRICT,
        FENCED,
        NO_EFFECT,
        PROBE_KEY,
        READY_CHECK_KEY,
        SUCCESS,
        UNDO_KEY,
        TIMEOUT,
        RETRY_KEY,
        ESTIMATE,
    ],
};

pub(crate) static OBJECTIVES: Object = Object {
    name: "objectives",
    doc: "How fast and how complete the recovery must be.",
    keys: &[
        key("rto", Duration, "Recovery time objective: how long the recovery may take."),
        key("rpo", Duration, "Recovery point objective: how much of the latest data may be lost."),
    ],
};

pub(super) const WITNESSES: Key = key(
    "witnesses",
    Whole(1, 100),
    "How many machines in the region must be unreachable. By default, one coordinator or the agents of two machines must be. With fewer, Baton asks a person, because a single machine can fail on its own.",
);

pub(crate) static REGION_LOSS: Object = Object {
    name: "regionLoss",
    doc: "When a region is considered unreachable. That does not prove that nothing there can act any more; only a step with `isolates` does.",
    keys: &[
        required("after", Duration, "How long the region must have been unreachable."),
        key(
            "agree",
            Whole(1, 100),
            "In how many other regions the coordinators must have tried and failed to reach it. Default: 2.",
        ),
        WITNESSES,
    ],
};

pub(crate) static ISOLATES: Object = Object {
    name: "isolates",
    doc: "What can no longer act after the step has succeeded.",
    keys: &[
        required("region", Region, "The region."),
        key(
            "scope",
            Word(&["run", "machines"]),
            "`run`: nothing in the region can affect what this plan touches. `machines`: all of its machines are off, so every run continues without them. Default: run.",
        ),
    ],
};

pub(crate) static CLOCK: Object = Object {
    name: "a clock",
    doc: "The part of the run that is measured as recovery time. Use it to exclude later work, such as rebuilding the old side.",
    keys: &[
        key("start", Word(&["declared"]), "`declared`: at the start of the run. Default: declared."),
        required("stop", Name, "The step that completes the recovery."),
    ],
};

pub(crate) static PARAM: Object = Object {
    name: "a parameter",
    doc: "A value that the caller provides.",
    keys: &[
        required(
            "type",
            Word(&["string", "region", "integer", "boolean", "duration", "list"]),
            "The type of its values. A `list` is separated by commas; `forEach` creates a step for each item.",
        ),
        key("default", Value, "Used if no value is given. Without a default, the parameter is required."),
        key("description", Text, "What the value is for."),
        key("enum", Texts, "The allowed values; for a list, the allowed items."),
        key("pattern", Text, "A regular expression that must match the whole value; for a list, each item."),
        key("min", Bound, "The minimum of an integer or a duration."),
        key("max", Bound, "The maximum of an integer or a duration."),
    ],
};

pub(crate) static RULE: Object = Object {
    name: "a rule",
    doc: "A condition on a combination of parameters.",
    keys: &[
        required(
            "that",
            Condition,
            "Comparisons of parameters with `==`, `!=`, `<`, `<=`, `>`, `>=` and `in`, joined with `&&` and `||`.",
        ),
        key("message", Text, "The error message for a run that breaks the rule."),
    ],
};

pub(crate) static LIMITS: Object = Object {
    name: "limits",
    doc: "How many of a run's steps may run at the same time.",
    keys: &[
        key("parallel", OpenWhole(1, 10_000), "In the whole run."),
        key("perRegion", OpenWhole(1, 10_000), "In any one region."),
    ],
};

pub(crate) static DEFAULTS: Object = Object {
    name: "defaults",
    doc: "Defaults for all steps.",
    keys: &[
        key("timeout", OpenDuration, "How long one attempt may take. Default: 5m."),
        key("region", Region, "The region of steps that run on an agent."),
        key("retry", Shape::Object(&RETRY), "How often an idempotent step is tried."),
    ],
};
