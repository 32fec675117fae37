//! Reads and checks plans. Pure: text goes in, and a checked [`Plan`] or a list of [`Problem`]s comes out.
//!
//! | question | where it is answered |
//! |---|---|
//! | What is in the YAML, and on which line? | `document` |
//! | Which keys can a file have? | `keys`, the one table for `check`, [`schema()`] and [`explain()`] |
//! | What does a checked plan hold? | [`plan`]; `plan/step`, `plan/work`, `plan/action`, `plan/command`, `plan/param` |
//! | How is everything in a plan visited, with undos, variants, `finally` and child plans? | `plan/parts` |
//! | Is a file valid, and what are its defaults? | `check`, which alone makes a [`Plan`] |
//! | How does a reader of a key report a problem? | `check/field` |
//! | What does `plan check -o json` print? | [`CheckReport`] |
//! | How large may a file or an expression be? | `document`, `expression/bounds`, `expression/memory` |
//! | How large may a step or a run be, once its references are replaced? | [`size`] |
//! | What is allowed, but can do harm? | [`review()`] |
//! | What does `--strict` find? | `review/codes` lists the findings; the rules are in `review/safety` and its siblings |
//! | How does a file accept a finding? | `review/accepted` |
//! | How are triggers, drills, notifications, datasets and services read? | `check/automation` |
//! | How is a problem printed, and where does "did you mean" come from? | [`problem`]; `nearest`, `keys/synonyms` |
//! | What does the log store, and since which cluster version? | [`plan`], [`automation`], [`stored`], [`since`] |
//! | Which copy of a dataset does a plan promote, and how often is it measured? | [`dataset`] |
//! | What is a service, and which defaults does it supply? | [`service`] |
//! | What is a managed service? Which plans are generated from its verbs? | [`managed`]; `check/automation/managed`, and the folder `drivers` |
//! | What is a canary? | [`canary`]; `check/automation/canary` |
//! | Which labels does a matcher of a trigger accept? | [`matcher`] |
//! | When does a drill start, in its time zone? | [`schedule`] |
//! | Which parameters may a run have? | [`params`]; [`rule`] for rules between them, [`open_number`] for numbers that come from them |
//! | What do conditions and `${…}` mean? | [`expression`] (CEL with limits), [`mod@reference`] |
//! | In which order can steps run, and which path is the longest? | [`graph`] |
//! | Which steps act on the host of their agent? Which need a region? | `reach`, `regions` |
//! | Is a plan checked for readiness, and how often? Which programs does a script need? | [`ready`], `shell/programs` |
//! | Which step templates, patterns and kits are built in? | `catalogue` (see [`template`]), `patterns`, `kits` |
//! | What does an agent do without a program? | [`native`] |
//! | Which outputs does Baton read itself? | [`reserved`] |
//! | How are plans shown and compared? | [`draw()`], [`entries()`], [`diff()`] |
//! | When does `--strict` fail? | `verdict` in the command line's `commands/plan/check` |

pub mod automation;
pub mod canary;
mod catalogue;
mod check;
mod check_report;
pub mod dataset;
mod diff;
mod document;
mod draw;
pub mod duration;
mod entries;
mod explain;
pub mod expression;
mod fault;
pub mod finding;
pub mod graph;
mod keys;
mod kits;
mod locate;
pub mod managed;
pub mod matcher;
pub mod native;
mod nearest;
pub mod open_number;
pub mod params;
mod patterns;
pub mod plan;
pub mod problem;
mod reach;
pub mod ready;
pub mod reference;
mod regions;
pub mod reserved;
mod review;
pub mod rule;
pub mod schedule;
mod schema;
pub mod service;
pub mod shell;
pub mod signal_value;
pub mod since;
pub mod size;
mod stack;
mod step_references;
mod step_source;
pub mod stored;
pub mod template;

pub use automation::Automation;
pub use catalogue::{builtin, builtin_source};
pub use check::{
    Checked, CheckedDocument, check, check_automation, check_automation_bytes, check_bytes, check_document,
    check_document_bytes, is_automation, managed_service_name,
};
pub use check_report::{CheckReport, CheckedFile, InFile};
pub use diff::{Change, diff};
pub use document::{FilePart, MAX_BYTES, decoded, parse_yaml, split_documents};
pub use draw::{Format, draw, draw_run, draw_with_status};
pub use entries::{PlanField, entries};
pub use explain::{explain, key_paths};
pub use fault::Fault;
pub use kits::{FilledKit, KITS, Kit, KitFile};
pub use patterns::{PATTERNS, PlanPattern};
pub use plan::Plan;
pub use problem::Problem;
pub use regions::{RegionNeed, region_needs};
pub use review::{Code, Finding, Risk, codes, review, review_automation, review_dataset, review_promotions};
pub use schema::schema;
pub use template::StepTemplate;

#[doc(hidden)]
#[deprecated(note = "use `CheckedDocument`")]
pub type Described = CheckedDocument;
#[doc(hidden)]
#[deprecated(note = "use `PlanField`")]
pub type Entry = PlanField;
