//! The keys of `ready`, in a plan and in a step.

use super::Shape::{Duration, Name, OpenDuration, Or, Values, Word};
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY};
use super::work::CHECK_COMMAND;
use super::{Key, Object, Shape, key};

const OFF: Shape = Word(&["off"]);

pub(super) const READY_SETTINGS_KEY: Key = key(
    "ready",
    Or(&OFF, &READY_SETTINGS),
    "How the leader checks regularly that the plan would work; `off` disables that. Default: every 30m, if the plan has `objectives.rto` and all parameters have defaults.",
);

pub(super) const READY_CHECK_KEY: Key = key(
    "ready",
    Or(&OFF, &READY_CHECK),
    "A read-only check of whether the step could start now, in addition to the built-in check of its action. `off` disables both.",
);

pub(crate) static READY_SETTINGS: Object = Object {
    name: "ready",
    doc: "The regular check of the plan's readiness.",
    keys: &[
        key("every", Duration, "The time between two checks. Default: 30m."),
        key("params", Values, "The values of parameters for the check. Default: their defaults."),
        key(
            "ifLost",
            Name,
            "The region that the check assumes to be lost, or `none`. Default: the region that a step isolates, else the parameter `from`, else the home of the plan's data.",
        ),
    ],
};

pub(crate) static READY_CHECK: Object = Object {
    name: "a check of readiness",
    doc: "Each agent that could get the step runs it. A command says with exit code 0 that the step could start now.",
    keys: &[
        CHECK_COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        key(
            "timeout",
            OpenDuration,
            "How long the check may take; after that, the step is not ready. Default: 30s.",
        ),
    ],
};
