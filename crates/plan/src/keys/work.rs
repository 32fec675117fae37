//! The keys that a step, its undo, its modes and a step template share: the action, and how its outcome is decided.

use super::Shape::{Codes, Command, Condition, Duration, Flag, Nothing, OpenDuration, OpenWhole, Or, Whole};
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY, SECRET_COMMAND};
use super::{Key, Object, Shape, key, required};

pub(super) const COMMAND: Key = key(
    "command",
    Or(&Command, &SECRET_COMMAND),
    "Runs a process on an agent in the region. A string runs under `sh -c`, and a list is executed without a shell. `{run: …, secrets: …}` passes secrets.",
);
pub(super) const WAIT_KEY: Key =
    key("wait", Or(&OpenDuration, &WAIT), "Waits for a duration, or until a check succeeds.");
pub(super) const NOOP: Key =
    key("noop", Nothing, "Does nothing. If the step has a region, an agent there must still confirm it.");
pub(super) const IDEMPOTENT: Key = key(
    "idempotent",
    Flag,
    "Whether running it twice has the same effect as running it once. Required for a command. If true, a lost attempt is repeated. If false, it is repeated only if the earlier attempt is known not to have happened.",
);
pub(super) const STRICT: Key = key(
    "strict",
    Flag,
    "Although the step is idempotent, repeat it only when the earlier attempt provably cannot act any more.",
);
pub(super) const FENCED: Key = key(
    "fenced",
    Flag,
    "The target refuses an attempt whose BATON_TOKEN is older than one that it has seen.",
);
pub(super) const NO_EFFECT: Key =
    key("noEffect", Codes, "Exit codes which mean that the command had no effect.");
pub(super) const PROBE_KEY: Key =
    key("probe", Shape::Object(&PROBE), "A read-only check of whether the step's effect has happened.");
pub(super) const SUCCESS: Key = key(
    "success",
    Condition,
    "A CEL condition that decides whether the command succeeded. It can read `exit_code`, `stdout`, `stderr`, `outputs`, `params`, `run` and `steps`. Default: exit code 0 is success.",
);
pub(super) const TIMEOUT: Key = key(
    "timeout",
    OpenDuration,
    "How long one attempt may take. Default: the step template's, else `spec.defaults.timeout`, or 5m. For an approval, a manual step, a gate or a barrier: how long it may wait; by default, there is no limit.",
);
pub(super) const RETRY_KEY: Key = key(
    "retry",
    Shape::Object(&RETRY),
    "How often to try, and how long to wait between attempts. Default: the step template's, else `spec.defaults.retry` if the step is idempotent, or one attempt.",
);
pub(super) const ESTIMATE: Key = key(
    "estimate",
    Duration,
    "How long one attempt usually takes; for the critical path and forecasts. Default: the step template's, or 1s.",
);
pub(super) const UNDO_KEY: Key = key(
    "undo",
    Shape::Object(&UNDO),
    "The action that reverts the step. When a run is undone, its succeeded steps are reverted in reverse order.",
);

pub(crate) static UNDO: Object = Object {
    name: "undo",
    doc: "The action that reverts the step. Like a step, it has attempts with their own tokens, a probe and retries.",
    keys: &[
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        key("wait", Shape::Object(&WAIT), "Repeats a check until it succeeds."),
        key("noop", Nothing, "There is nothing to revert."),
        IDEMPOTENT,
        STRICT,
        FENCED,
        NO_EFFECT,
        PROBE_KEY,
        SUCCESS,
        key(
            "timeout",
            OpenDuration,
            "How long one attempt may take. Default: `spec.defaults.timeout`, or 5m.",
        ),
        key(
            "retry",
            Shape::Object(&RETRY),
            "How often to try, and how long to wait between attempts. Default: one attempt.",
        ),
    ],
};

pub(crate) static PROBE: Object = Object {
    name: "a probe",
    doc: "A command answers with its exit code: 0 if the effect has happened, 1 if it has not, and anything else if that is unknown. For the other actions, see their own descriptions.",
    keys: &[
        CHECK_COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        key(
            "timeout",
            OpenDuration,
            "How long the probe may take; after that, its answer is unknown. Default: 30s.",
        ),
    ],
};

pub(crate) static RETRY: Object = Object {
    name: "retry",
    doc: "How often to try, and how long to wait between.",
    keys: &[
        required(
            "attempts",
            OpenWhole(1, 100),
            "How many attempts may fail or time out, including the first. Lost attempts do not count.",
        ),
        key(
            "backoff",
            OpenDuration,
            "The pause after the first failure; it doubles with each further one. Default: 1s.",
        ),
        key("maxBackoff", OpenDuration, "The longest pause. Default: 1m."),
        key(
            "jitter",
            Whole(0, 100),
            "The random part of a pause, in percent: with 20, it lasts 80 to 100 percent of its length. Default: 20.",
        ),
    ],
};

pub(crate) static WAIT: Object = Object {
    name: "wait",
    doc: "Repeats a check until it succeeds or the timeout expires.",
    keys: &[
        required("until", Shape::Object(&UNTIL), "The check."),
        key("every", OpenDuration, "The pause between two checks. Default: 2s."),
        key(
            "stableFor",
            OpenDuration,
            "How long the check must succeed without interruption. Default: once is enough.",
        ),
    ],
};

pub(crate) static UNTIL: Object = Object {
    name: "until",
    doc: "The check. A command succeeds with exit code 0.",
    keys: &[CHECK_COMMAND, HTTP_KEY, POSTGRES_KEY, DNS_KEY, HAPROXY_KEY],
};

pub(super) const CHECK_COMMAND: Key =
    key("command", Or(&Command, &SECRET_COMMAND), "The command that checks; it must not change anything.");
