//! The keys of canaries.

use super::Shape::{Duration, ListOf, Region, Text, Texts, Values};
use super::native::{HTTP_KEY, POSTGRES_KEY};
use super::work::COMMAND;
use super::{Key, Object, key, required};

const USES: Key = key("uses", Text, "A step template whose action is the request.");
const WITH: Key = key("with", Values, "The values of that step template.");
const TIMEOUT: Key = key("timeout", Duration, "How long a request may take, from 3s to 10s. Default: 10s.");

pub(crate) static SERVICE_CANARY: Object = Object {
    name: "the canary of a service",
    doc: "A client's request, which agents send each second to the side that should serve. It can use `${side.region}`, `${side.host}`, the values of `with` as `${side.NAME}`, and the sender's `${canary.region}`. A write should have the output `count`, which each request of a region raises by one.",
    keys: &[
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        USES,
        WITH,
        TIMEOUT,
        key(
            "from",
            ListOf(&Region),
            "Up to three regions whose agents send it. Default: those of the service, and then others.",
        ),
    ],
};

pub(crate) static DRILL_CANARY: Object = Object {
    name: "the canary of a drill",
    doc: "A client's request, which agents send before, during and just after its plan. It can use `${canary.target}` and the sender's `${canary.region}`. A write should have the output `count`, which each request of a region raises by one.",
    keys: &[
        COMMAND,
        HTTP_KEY,
        POSTGRES_KEY,
        USES,
        WITH,
        TIMEOUT,
        required("from", ListOf(&Region), "Up to three regions whose agents send it."),
        key(
            "targets",
            Texts,
            "Up to nine servers. Each gets the request, with its name as `${canary.target}`.",
        ),
        key(
            "every",
            Duration,
            "The time between two requests to a target, from 100ms to 10s. Default: 100ms.",
        ),
    ],
};
