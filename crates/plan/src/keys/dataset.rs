//! The keys of datasets.

use super::Shape::{Duration, Exactly, Flag, Map, Name, Region, Text, Values, Word};
use super::file::API_VERSION;
use super::native::POSTGRES_KEY;
use super::work::COMMAND;
use super::{METADATA, Object, Shape, key, required};

pub(crate) static DATASET: Object = Object {
    name: "a dataset file",
    doc: "A dataset: data with one home, and copies whose lag Baton measures.",
    keys: &[
        API_VERSION,
        required("kind", Exactly("Dataset"), "What the file describes."),
        required("metadata", Shape::Object(&METADATA), "Its name, owner and labels."),
        required("spec", Shape::Object(&DATASET_SPEC), "Where the data is written, and which copies it has."),
    ],
};

pub(crate) static DATASET_SPEC: Object = Object {
    name: "a dataset",
    doc: "Where the data is written, and which copies it has.",
    keys: &[
        required("home", Region, "The region that takes the writes. It changes when a run promotes a copy."),
        key("objectives", Shape::Object(&DATASET_OBJECTIVES), "How much data may be lost."),
        required(
            "copies",
            Map(&COPY),
            "The copies, by region. An entry for the home is used once the home has moved.",
        ),
    ],
};

pub(crate) static DATASET_OBJECTIVES: Object = Object {
    name: "the objectives of a dataset",
    doc: "How much data may be lost.",
    keys: &[key("rpo", Duration, "Recovery point objective: how much of the latest data may be lost.")],
};

pub(crate) static COPY: Object = Object {
    name: "a copy",
    doc: "One copy of the data. Baton measures it, but does not make it.",
    keys: &[
        required(
            "by",
            Word(&["full", "snapshot", "log", "keys", "transactions", "merge", "both-ways"]),
            "How the data is copied.",
        ),
        key(
            "sync",
            Flag,
            "Whether the home should wait for this copy before it acknowledges a write. Baton checks that it does. Default: false.",
        ),
        key(
            "every",
            Duration,
            "How often the copy is made; for `keys`, how often it is compared with the home. Required for `full`, `snapshot` and `keys`.",
        ),
        key("behind", Shape::Object(&BEHIND), "How the lag is measured. Without it, the loss is unknown."),
    ],
};

pub(crate) static BEHIND: Object = Object {
    name: "a lag probe",
    doc: "An action that changes nothing, and writes the lag as the output `behind_ms` or `seconds`.",
    keys: &[
        key("uses", Name, "A step template, such as `postgres-lag` or `backup-age`."),
        key("with", Values, "The values of the step template's parameters."),
        COMMAND,
        POSTGRES_KEY,
        key("region", Region, "The region whose agents run it. Default: the region of the copy."),
        key("agent", Text, "The only agent that may run it."),
        key("timeout", Duration, "How long one measurement may take. Default: that of the template, or 30s."),
    ],
};

pub(crate) static RECOVERED_DATA: Object = Object {
    name: "recovered data",
    doc: "A dataset that the plan recovers, with the step that promotes its copy.",
    keys: &[
        required("name", Name, "The name of the dataset."),
        key(
            "step",
            Name,
            "The step that promotes the copy. Default: the only step whose template promotes, or that activates a service, or the step `promote`. `baton plan show` prints the choice.",
        ),
    ],
};
