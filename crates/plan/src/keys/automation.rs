//! The keys of triggers, drills and notifications.

use super::Shape::{Duration, Exactly, Labels, Name, Region, Text, Texts, Values, Whole, Word, Words};
use super::file::{API_VERSION, WITNESSES};
use super::native::HTTP_KEY;
use super::work::{COMMAND, RETRY_KEY, TIMEOUT};
use super::{Key, METADATA, Object, Shape, UNTIL, key, required};

const ABOUT: Key = required("metadata", Shape::Object(&METADATA), "Its name, owner and labels.");

pub(crate) static TRIGGER: Object = Object {
    name: "a trigger file",
    doc: "A trigger: starts a plan when something happens.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Trigger"), "What the file describes."),
        ABOUT,
        required("spec", Shape::Object(&TRIGGER_SPEC), "Which plan it starts, and when."),
    ],
};

pub(crate) static TRIGGER_SPEC: Object = Object {
    name: "a trigger",
    doc: "Which plan it starts, and when.",
    keys: &[
        required(
            "when",
            Shape::Object(&WHEN),
            "What must happen: a region is unreachable or has returned, a side of a service is down or has returned, a signal arrives, or a probe holds.",
        ),
        required("then", Shape::Object(&THEN), "The plan that it starts."),
        key(
            "hold",
            Shape::Object(&HOLD),
            "Limits on automatic starts. They do not apply to runs that people start.",
        ),
    ],
};

pub(crate) static WHEN: Object = Object {
    name: "when",
    doc: "What must happen: a region is unreachable or has returned, a signal arrives, or a probe holds.",
    keys: &[
        key("region", Region, "The region that must be unreachable, or have returned."),
        key("silent", Duration, "How long the region must have been unreachable. Default: 10s."),
        key(
            "returned",
            Duration,
            "How long the region must have been reachable again after it was isolated or declared lost. The runs that isolated it must have ended. With `service`: how long a side must have answered again that Baton left without stopping it on its host.",
        ),
        key(
            "service",
            Name,
            "The service whose side must be down, or have returned. `${signal.region}` is that side.",
        ),
        key("down", Duration, "How long the check of the service must have denied a side that was active."),
        key(
            "agree",
            Whole(1, 100),
            "In how many other regions the coordinators must have tried and failed to reach it. For a probe: in how many regions it must hold. Default: 2.",
        ),
        WITNESSES,
        key(
            "signal",
            Labels,
            "The labels that a signal must have, such as `{alertname: EastDown}`; it may have others. Values are compared literally.",
        ),
        key(
            "matchers",
            Texts,
            "Conditions on the labels of a signal, as in Alertmanager: `=`, `!=`, `=~` or `!~`, such as `severity=~\"critical|page\"`. All must hold. A regular expression must match the whole value, and a missing label is empty.",
        ),
        key(
            "probe",
            Shape::Object(&UNTIL),
            "A check that holds when something is wrong; for a command, that is exit code 0. Agents in several regions run it.",
        ),
        key("from", Texts, "The regions whose agents run the probe. Default: all that have agents."),
        key("for", Duration, "How long the probe must hold without a break. Default: 5s."),
    ],
};

pub(crate) static THEN: Object = Object {
    name: "then",
    doc: "The plan that it starts.",
    keys: &[
        required("plan", Name, "The name under which the plan is registered; its newest version is started."),
        key(
            "params",
            Values,
            "Values of its parameters. `${signal.region}` is the signal's label `region`. The signal for an unreachable region has `region` and `since` (the start of the silence, in Unix seconds). The signal for a returned region has `region`.",
        ),
        key(
            "mode",
            Word(&["graceful", "ungraceful"]),
            "`graceful` if the old side still answers, otherwise `ungraceful`. Default: ungraceful.",
        ),
        key(
            "start",
            Word(&["watch", "ask", "run"]),
            "`run` starts the plan immediately, `ask` waits for a person's approval, and `watch` only records that it would have started. Default: ask.",
        ),
    ],
};

pub(crate) static HOLD: Object = Object {
    name: "hold",
    doc: "Limits on automatic starts. They do not apply to runs that people start.",
    keys: &[
        key("after", Duration, "The minimum time between the starts of two of its runs. Default: 1h."),
        key(
            "per",
            Texts,
            "`after` applies only between runs with the same values for these parameters; `[]` applies it to all runs. Default: the parameters that come from labels of a signal.",
        ),
        key("perDay", Whole(1, 1000), "How many runs it may start in 24 hours. Default: 3."),
        key("atOnce", Whole(1, 100), "How many of its runs may be active at the same time. Default: 1."),
        key(
            "unlessSilent",
            Text,
            "It starts nothing while more than this share of the regions is unreachable, because the observers themselves may be cut off. Default: 50%.",
        ),
    ],
};

pub(crate) static DRILL: Object = Object {
    name: "a drill file",
    doc: "A drill: runs a plan as an exercise, and reports whether it passed.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Drill"), "What the file describes."),
        ABOUT,
        required("spec", Shape::Object(&DRILL_SPEC), "What is drilled, when, and how it is judged."),
    ],
};

const EXCEPT: Key = key(
    "except",
    Texts,
    "Dates on which the schedule starts nothing, such as `[2027-12-24]`, in the drill's time zone.",
);

pub(crate) static DRILL_SPEC: Object = Object {
    name: "a drill",
    doc: "What is drilled, when, and how it is judged.",
    keys: &[
        required("plan", Name, "The name under which the plan is registered."),
        key(
            "params",
            Shape::ByName(&Shape::Or(&Shape::Value, &ONE_OF)),
            "Values of its parameters. With `{oneOf: [cart, search]}`, the runs take these values in turn.",
        ),
        key("mode", Word(&["graceful", "ungraceful"]), "As in a run. Default: graceful."),
        key(
            "schedule",
            Shape::Object(&SCHEDULE),
            "When the drill starts automatically. Without a schedule, a person starts it.",
        ),
        key(
            "between",
            Texts,
            "The hours in which the drill may start, such as `[\"10:00\", \"15:00\"]`. A scheduled drill that cannot start is tried again until they end.",
        ),
        key(
            "timeZone",
            Text,
            "The time zone of `schedule` and `between`, such as Europe/Berlin. Default: UTC.",
        ),
        EXCEPT,
        key(
            "afterwards",
            Word(&["keep", "undo"]),
            "`undo` undoes the steps of the plan when the drill has passed or failed. Default: keep.",
        ),
        key(
            "shuffle",
            Word(&["reverse", "random"]),
            "Executes one step at a time in this order, to find hidden dependencies. The objective is not judged.",
        ),
        key(
            "expect",
            Shape::Object(&EXPECT),
            "The recovery that a trigger must start during the drill. It is a real run, and it must succeed.",
        ),
        key(
            "steady",
            Shape::Object(&STEADY),
            "A check that the system is healthy; it runs before and after the drill.",
        ),
        key(
            "canary",
            Shape::Object(&super::DRILL_CANARY),
            "Requests that show what clients see during the drill.",
        ),
        key("stopWhen", Shape::Object(&STOP_WHEN), "What stops the drill early. Its steps are then undone."),
        key("objectives", Shape::Object(&DRILL_OBJECTIVES), "What the drill must achieve to pass."),
    ],
};

pub(crate) static SCHEDULE: Object = Object {
    name: "a schedule",
    doc: "When the drill starts automatically.",
    keys: &[
        key("every", Word(&["week", "month", "quarter"]), "How often the drill starts. Default: week."),
        key("month", Word(&["first", "second", "third"]), "The month of each quarter. Default: first."),
        key(
            "week",
            Word(&["first", "second", "third", "fourth", "last"]),
            "The week of the month: `first` is the days 1 to 7, and `last` is the last seven days. Default: first.",
        ),
        key(
            "days",
            Words(&["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]),
            "Days of the week. A monthly or quarterly drill starts only on the earliest of them in its `week`. Default: every day.",
        ),
        key("at", Text, "The time of day, such as \"03:00\". Default: the start of `between`."),
        EXCEPT,
    ],
};

pub(crate) static STEADY: Object = Object {
    name: "a steady state",
    doc: "A check that succeeds while the system is healthy.",
    keys: &[
        required("region", Region, "The region whose agents run the check."),
        COMMAND,
        HTTP_KEY,
        TIMEOUT,
        RETRY_KEY,
        key(
            "during",
            Shape::Or(&Shape::Flag, &DURING),
            "`true` repeats the check during the drill, and a mapping changes it for that. If it fails, the drill stops, is undone and has failed.",
        ),
    ],
};

pub(crate) static DURING: Object = Object {
    name: "during",
    doc: "The check that is repeated during the drill. Missing keys come from `steady`.",
    keys: &[
        key("every", Duration, "The pause between two checks. Default: 10s."),
        key("region", Region, "The region whose agents run the check."),
        COMMAND,
        HTTP_KEY,
        key("timeout", Duration, "How long one check may take. Default: the timeout of `steady`, or 30s."),
        RETRY_KEY,
    ],
};

pub(crate) static EXPECT: Object = Object {
    name: "expect",
    doc: "The recovery that a trigger must start during the drill.",
    keys: &[
        required("run", Name, "The name under which the recovery's plan is registered."),
        required(
            "within",
            Duration,
            "The time from the start of the drilled plan to the start of the recovery.",
        ),
    ],
};

pub(crate) static ONE_OF: Object = Object {
    name: "a choice of values",
    doc: "Values that the runs of the drill take in turn.",
    keys: &[required("oneOf", Texts, "The values, such as `[cart, search]`.")],
};

pub(crate) static STOP_WHEN: Object = Object {
    name: "stopWhen",
    doc: "What stops the drill.",
    keys: &[required(
        "signal",
        Labels,
        "The labels that a signal must have, such as `{alertname: ErrorBudgetBurns}`.",
    )],
};

pub(crate) static DRILL_OBJECTIVES: Object = Object {
    name: "the objectives of a drill",
    doc: "What the drill must achieve to pass.",
    keys: &[
        key("rto", Duration, "How long the plan may take. Default: the plan's own objective."),
        key("gap", Duration, "The longest time in which the canary succeeds on no target."),
        key("lostWrites", Whole(0, u32::MAX), "How many acknowledged writes of the canary may be missing."),
        key("overlap", Duration, "For how long the canary may succeed on several targets together."),
    ],
};

pub(crate) static NOTIFICATION: Object = Object {
    name: "a notification file",
    doc: "A notification: informs people about events in runs.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Notification"), "What the file describes."),
        ABOUT,
        required("spec", Shape::Object(&NOTIFICATION_SPEC), "Which events it reports, and how."),
    ],
};

pub(crate) static NOTIFICATION_SPEC: Object = Object {
    name: "a notification",
    doc: "Which events it reports, and how. It never delays a run. Its parameters are params.event, params.id, params.run, params.plan, params.step, params.region, params.reason, params.link (its page in the console) and params.next (the command that shows the event or decides about it).",
    keys: &[
        required(
            "on",
            Words(&[
                "needs_person",
                "in_doubt",
                "failed",
                "succeeded",
                "undone",
                "takeover",
                "region_silent",
                "held",
                "watched",
                "objective_at_risk",
                "objective_missed",
                "not_ready",
                "copy_behind",
                "region_returned",
                "service_drift",
                "services_recovered",
            ]),
            "The events that it reports.",
        ),
        key(
            "plans",
            Texts,
            "Only for these plans; `shop-*` matches all names with that prefix. Default: all.",
        ),
        key("region", Region, "The preferred region of the agent that sends it. Default: any region."),
        key("uses", Name, "A step template that sends it, such as one that you registered for your chat."),
        key("with", Values, "The values of the step template's parameters; references are filled in."),
        COMMAND,
        HTTP_KEY,
        TIMEOUT,
        RETRY_KEY,
    ],
};
