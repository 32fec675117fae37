//! The keys of a step that change the graph: fan-out, barriers, child plans, modes.

use super::Shape::{Condition, Flag, Name, OpenDuration, OpenWhole, Share, Values, Word};
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY};
use super::people::{APPROVAL_KEY, MANUAL_KEY};
use super::work::{
    COMMAND, FENCED, IDEMPOTENT, NO_EFFECT, PROBE_KEY, RETRY_KEY, STRICT, SUCCESS, TIMEOUT, WAIT_KEY,
};
use super::{Key, Object, Shape, key, required};

pub(super) const GATE: Key = key(
    "gate",
    Condition,
    "A CEL condition that must hold, such as `double(steps.lag.outputs.seconds) <= objectives.rpo`. Where it does not, the step waits for a named override by an operator.",
);

pub(crate) static BARRIER: Object = Object {
    name: "a barrier",
    doc: "Continues when enough of the steps that it needs are done.",
    keys: &[
        key(
            "atLeast",
            Share(10_000),
            "How many of them, or which share of them, such as `75%`. Default: all.",
        ),
        key(
            "timeout",
            OpenDuration,
            "How long to wait for them, from the moment the first of them could start.",
        ),
        key(
            "onTimeout",
            Word(&["proceed", "fail"]),
            "What happens at the timeout: continue with the steps that are done, or fail. Default: fail.",
        ),
    ],
};

pub(crate) static CHILD: Object = Object {
    name: "a child plan",
    doc: "A child plan, which runs as part of this run.",
    keys: &[
        required("name", Name, "The name of a registered plan; its newest version is used."),
        key("params", Values, "Values of its parameters; references are filled in."),
    ],
};

pub(crate) static FOR_EACH: Object = Object {
    name: "forEach",
    doc: "Runs the step once for each item of a list. The item is in `${item}` and BATON_ITEM.",
    keys: &[
        required(
            "items",
            Shape::Value,
            "A literal list, a parameter such as ${params.shards}, or an output such as ${steps.list.outputs.shards} (a JSON array, or items separated by commas or line breaks).",
        ),
        key(
            "when",
            Condition,
            "A CEL condition for each item, such as `item != params.primary`. Items for which it is false are left out.",
        ),
        key("parallel", OpenWhole(1, 1000), "How many items may run at the same time. Default: all."),
        key(
            "atLeast",
            Share(10_000),
            "How many must succeed, or which share of them, such as `75%`; a share is rounded up. Default: all.",
        ),
    ],
};

pub(crate) static ON_FAILURE: Object = Object {
    name: "onFailure",
    doc: "What is undone.",
    keys: &[required(
        "undo",
        Word(&["branch"]),
        "`branch`: undoes what was done only for the failed step. The other steps continue, and the run then fails.",
    )],
};

const OVERRIDE: Shape = Shape::Object(&VARIANT);

pub(crate) static IN_MODE: Object = Object {
    name: "inMode",
    doc: "What the step does differently in a mode or in a drill. `drill` takes precedence over the mode.",
    keys: &[
        key("graceful", OVERRIDE, "In a graceful run: both sides answer."),
        key("ungraceful", OVERRIDE, "In an ungraceful run: the old side may be gone."),
        key("drill", OVERRIDE, "In a drill, in either mode."),
    ],
};

pub(crate) static VARIANT: Object = Object {
    name: "an override",
    doc: "Fields that are not set here keep the step's values.",
    keys: &[
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        WAIT_KEY,
        key("noop", Shape::Nothing, "Nothing is done in this mode."),
        APPROVAL_KEY,
        MANUAL_KEY,
        GATE,
        IDEMPOTENT,
        STRICT,
        FENCED,
        NO_EFFECT,
        PROBE_KEY,
        SUCCESS,
        TIMEOUT,
        RETRY_KEY,
        key("optional", Flag, "The step may fail or be unreachable in this mode."),
    ],
};
