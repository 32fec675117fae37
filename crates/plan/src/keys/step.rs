//! The keys of a step, in the order of the reference page.

use super::Shape::{
    Condition, Counts, Flag, Name, Names, OpenDuration, Or, Region, Template, Text, Texts, Values, Words,
};
use super::file::FAILURE;
use super::kinds::GATE;
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY};
use super::people::{APPROVAL_KEY, MANUAL_KEY};
use super::ready::READY_CHECK_KEY;
use super::work::{
    COMMAND, ESTIMATE, FENCED, IDEMPOTENT, NO_EFFECT, NOOP, PROBE_KEY, RETRY_KEY, STRICT, SUCCESS, TIMEOUT,
    UNDO_KEY, WAIT_KEY,
};
use super::{
    BARRIER, CHILD, FOR_EACH, IN_MODE, ISOLATES, ON_FAILURE, Object, SERVICE_CHANGE, Shape, key, required,
};

pub(crate) static STEP: Object = Object {
    name: "a step",
    doc: "One node of the graph. It has a name, and exactly one action: command, http, postgres, dns, haproxy, wait, noop, approval, manual, revoke, gate, barrier, plan, or uses.",
    keys: &[
        required("name", Name, "Its name, unique in the plan: lower-case letters, digits and dashes."),
        key("description", Text, "What the step is for."),
        key("owner", Text, "Who is responsible for the step. Default: the plan's owner."),
        key("needs", Names, "The steps that must be done before it starts."),
        key("region", Region, "Where it runs: a region's name, or a reference such as ${params.to}."),
        key(
            "agents",
            Values,
            "Run only on agents of the region that have these labels, such as `{role: db}`. References are filled in.",
        ),
        key("agent", Template, "Run only on the agent with this name."),
        key(
            "elsewhere",
            Flag,
            "Whether agents in other regions may run the step after its region was declared lost. BATON_REGION still names the original region. Default: true, but false for a step that is `optional` or acts on the host of its agent.",
        ),
        key(
            "isolates",
            Or(&Region, &ISOLATES),
            "After the step has succeeded, this region can no longer affect anything that the plan touches. The step's probe must confirm that from another region. A plain string is the region.",
        ),
        key(
            "activates",
            Or(&Name, &SERVICE_CHANGE),
            "The service that is active in the step's region afterwards. The step begins only within the service's limits.",
        ),
        key(
            "deactivates",
            Or(&Name, &SERVICE_CHANGE),
            "The service that is inactive in the step's region afterwards, and cannot start there by itself.",
        ),
        key(
            "follows",
            Or(&Name, &SERVICE_CHANGE),
            "The service whose side in the step's region is a replica of the active one afterwards. Its keeper then opens it for reading.",
        ),
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        WAIT_KEY,
        NOOP,
        APPROVAL_KEY,
        MANUAL_KEY,
        key(
            "revoke",
            Shape::Object(&SERVICE_CHANGE),
            "Deactivates a side by ending its lease, without an agent. If waiting cannot end the lease, it asks a person.",
        ),
        GATE,
        key(
            "barrier",
            Shape::Object(&BARRIER),
            "Continues when enough of the steps that it needs are done: `{atLeast: 2}`.",
        ),
        key(
            "plan",
            Or(&Name, &CHILD),
            "A child plan, which runs as part of this run. A plain string is its name.",
        ),
        key(
            "uses",
            Text,
            "A step template from the catalogue, as `NAME` or `NAME@VERSION`. It provides the action, the probe and the undo.",
        ),
        key("with", Values, "The values of the step template's parameters; references are filled in."),
        IDEMPOTENT,
        STRICT,
        FENCED,
        NO_EFFECT,
        PROBE_KEY,
        READY_CHECK_KEY,
        SUCCESS,
        UNDO_KEY,
        key("when", Condition, "A CEL condition. If it is false, the step is skipped and treated as done."),
        TIMEOUT,
        key(
            "lasts",
            OpenDuration,
            "Keeps the step's process running for at most this long. Other steps can start once it has written `ready=true` to BATON_OUTPUT. It is ended when the steps that need it have ended. `idempotent` defaults to true.",
        ),
        key(
            "deadline",
            OpenDuration,
            "How long all attempts may take together, from the start of the first and including the pauses.",
        ),
        RETRY_KEY,
        key(
            "optional",
            Flag,
            "The run continues even if the step fails or is unreachable, and lists it as an exception.",
        ),
        ESTIMATE,
        key(
            "onFailure",
            Or(&FAILURE, &ON_FAILURE),
            "What happens when this step fails: `stop`, `pause`, `continue`, `undo` or `{undo: branch}`. Default: the plan's `onFailure`.",
        ),
        key(
            "draws",
            Counts,
            "Units of the plan's `resources` that the step uses while it runs, such as `restore-io: 1`.",
        ),
        key(
            "locks",
            Texts,
            "Locks that the step holds from start to end. No other step or run can hold a lock of the same name meanwhile. References are filled in.",
        ),
        key(
            "forEach",
            Or(&Shape::Value, &FOR_EACH),
            "Runs the step once for each item of a list. A plain list or string provides the items.",
        ),
        key(
            "modes",
            Words(&["graceful", "ungraceful", "drill"]),
            "The modes in which the step runs; it is skipped in the others. Default: all.",
        ),
        key("inMode", Shape::Object(&IN_MODE), "What the step does differently in a mode or in a drill."),
    ],
};
