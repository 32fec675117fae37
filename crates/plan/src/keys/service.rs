//! The keys of services.

use super::Shape::{Duration, Exactly, ListOf, Name, Region, Template, Values, Whole, Word};
use super::file::API_VERSION;
use super::managed::{COMMANDS, MANAGED_OBJECTIVES, SIDE};
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY};
use super::work::CHECK_COMMAND;
use super::{METADATA, Object, Shape, key, required};

pub(crate) static SERVICE: Object = Object {
    name: "a service file",
    doc: "A service: Baton keeps track of the regions in which it is active, and holds steps that would break its limits.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Service"), "What the file describes."),
        required("metadata", Shape::Object(&METADATA), "Its name, owner and labels."),
        required("spec", Shape::Object(&SERVICE_SPEC), "Where it can be active, and in how many regions."),
    ],
};

pub(crate) static SERVICE_SPEC: Object = Object {
    name: "a service",
    doc: "Where it can be active, and in how many regions.",
    keys: &[
        key(
            "sides",
            Shape::ListOf(&Shape::Or(&Shape::Region, &SIDE)),
            "Its servers, in order of preference. With them, Baton keeps the service serving, and derives `regions`, `active`, `limits`, `move`, `data` and `check`.",
        ),
        key(
            "uses",
            Word(&["postgres", "patroni", "redis", "mysql", "haproxy", "systemd", "kubernetes"]),
            "With `sides`: the driver that operates the servers.",
        ),
        key(
            "commands",
            Shape::Object(&COMMANDS),
            "With `sides`: your own commands that operate the servers. Beside `uses`, only those that the driver lacks, such as `route`.",
        ),
        key(
            "with",
            Values,
            "With `sides`: the values of the driver, or of your commands. A service with data needs `port`.",
        ),
        key(
            "failover",
            Word(&["automatic", "ask", "watch"]),
            "With `sides`: whether Baton moves the service by itself, proposes each move, or changes nothing and reports what it would have done. Default: ask.",
        ),
        key("objectives", Shape::Object(&MANAGED_OBJECTIVES), "With `sides`: how much a failover may lose."),
        key(
            "poolers",
            Shape::ListOf(&Shape::Or(&Shape::Text, &super::POOLER)),
            "With `sides`: the PgBouncers in front of it. A switchover holds their clients, so that no transaction fails.",
        ),
        key("dns", Shape::Object(&super::MANAGED_NAME), "With `sides`: the name by which clients find it."),
        key(
            "spare",
            Word(&["stopped", "running"]),
            "With `sides` and without data: whether the sides other than the primary run too. Default: stopped.",
        ),
        key("beside", Name, "With `sides` and without data: the service in whose region it runs."),
        key(
            "every",
            Duration,
            "With `sides`: the pause between two calls of `status`, from 1s to 1m. Default: 2s.",
        ),
        key(
            "rescue",
            Duration,
            "With `sides`: how long a failover waits for the last writes of a primary whose host lives, from 1s to 1m. `0s` turns the rescue off. Default: 5s.",
        ),
        key(
            "canary",
            Shape::Or(&Shape::Flag, &super::SERVICE_CANARY),
            "A client's request, which shows whether the service works. The driver of a database brings one, and `false` turns that off.",
        ),
        key("regions", ListOf(&Region), "The regions in which it can be active, 64 at most."),
        key(
            "active",
            ListOf(&Region),
            "Its home: the regions in which it is active at the first registration, and after `service move --home`.",
        ),
        key("limits", Shape::Object(&SERVICE_LIMITS), "In how many regions it may and must be active."),
        key("move", Name, "The plan that takes it out of a region. It gets `from` and `to`, if it has them."),
        key("join", Name, "For active-active: the plan that adds the region `to`."),
        key("needs", ListOf(&Name), "The services whose moves come before its own."),
        key("data", ListOf(&Name), "The datasets whose home follows the service."),
        key("check", Shape::Object(&SERVICE_CHECK), "Finds changes that no run has made."),
        key(
            "lease",
            Shape::Object(&SERVICE_LEASE),
            "Lets keepers fence the ports of the side that may not serve. It needs two regions and `atMost: 1`.",
        ),
    ],
};

pub(crate) static SERVICE_LIMITS: Object = Object {
    name: "the limits of a service",
    doc: "A step that would break a limit waits until a person overrides it.",
    keys: &[
        key(
            "atMost",
            Whole(1, 64),
            "The most regions that may be active or unknown. One writer is `atMost: 1`.",
        ),
        key("atLeast", Whole(1, 64), "The fewest regions that must be active and reachable."),
    ],
};

pub(crate) static SERVICE_CHECK: Object = Object {
    name: "the check of a service",
    doc: "A probe that an agent of each region runs: exit code 0 if the service is active there, 1 if not, and anything else if that is unknown. The region is `BATON_REGION` and `${params.region}`.",
    keys: &[
        CHECK_COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        key("agent", Template, "The only agent that may run it, such as `${params.region}-1`."),
        key("timeout", Duration, "How long it may take. Default: 30s."),
        key("every", Duration, "The pause between two checks. Default: 10s."),
    ],
};

pub(crate) static SERVICE_CHANGE: Object = Object {
    name: "a change of a service",
    doc: "A service, and the region in which the step changes it.",
    keys: &[
        required("service", Name, "The name of the service."),
        key("region", Region, "The region. Default: the region of the step."),
    ],
};

pub(crate) static SERVICE_LEASE: Object = Object {
    name: "the lease of a service",
    doc: "The active side serves only while the leader or the other side renews its lease.",
    keys: &[required("lasts", Duration, "How long one renewal lasts, from 3s to 20s.")],
};
