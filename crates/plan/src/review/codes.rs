//! The codes of all findings. A code never changes its meaning, and is not reused after its removal.

use schemars::JsonSchema;
use serde::Serialize;

use Risk::{Damage, Delay, Unclear};

/// The description of a code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Code {
    /// Such as `B101`. B1 is about safety, B2 about what a reader needs to know, B3 about the plan's shape.
    pub code: &'static str,
    /// What the review looks for.
    pub about: &'static str,
    /// The possible consequence.
    pub risk: Risk,
}

/// The possible consequence of ignoring a finding, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Risk {
    /// Data is lost, or something is done twice or only in part.
    Damage,
    /// A run stops or waits, so the outage lasts longer.
    Delay,
    /// Somebody has to find out something that the plan could have said.
    Unclear,
}

const fn code(code: &'static str, risk: Risk, about: &'static str) -> Code {
    Code { code, about, risk }
}

pub(super) const UNFENCED: &str = "B101";
pub(super) const DOUBTFUL: &str = "B102";
pub(super) const SHARED: &str = "B103";
pub(super) const UNLOCKED: &str = "B104";
pub(crate) const UNFILLED: &str = "B105";
pub(super) const MAYBE_MISSING: &str = "B106";
pub(super) const PLACE: &str = "B107";
pub(super) const HIDDEN_SECRET: &str = "B108";
pub(super) const UNSYNCHRONIZED: &str = "B109";
pub(super) const SLOW_COPY: &str = "B110";
pub(super) const UNKNOWN_PROMOTION: &str = "B111";
pub(super) const UNUSABLE_VALUE: &str = "B112";
pub(super) const PARTLY_SYNCHRONOUS: &str = "B113";
pub(super) const TIMEOUT: &str = "B201";
pub(super) const ESTIMATE: &str = "B202";
pub(super) const OWNER: &str = "B203";
pub(super) const UNDO: &str = "B204";
pub(super) const ONE_REGION: &str = "B301";
pub(super) const UNREACHABLE: &str = "B302";
pub(super) const SLOW_JOIN: &str = "B303";
pub(super) const NEVER_DRAWN: &str = "B304";
pub(super) const UNSEEN_FAULT: &str = "B305";
pub(super) const LITERAL_WILDCARD: &str = "B306";

const CODES: [Code; 23] = [
    code(
        UNFENCED,
        Damage,
        "a step that makes something the new primary, with no step before it that stops the old one",
    ),
    code(
        DOUBTFUL,
        Delay,
        "a step or undo that is not idempotent, with neither a probe nor an approval before it",
    ),
    code(
        SHARED,
        Damage,
        "the undo of a branch touches a resource or lock that a step outside of the branch holds as well",
    ),
    code(UNLOCKED, Damage, "a plan that must not be carried out twice at once, and holds no lock"),
    code(UNFILLED, Damage, "a reference in a text that Baton passes on unchanged, such as a shell script"),
    code(
        MAYBE_MISSING,
        Delay,
        "a step that asks for an output of a step that can be skipped, or fail while the run goes on",
    ),
    code(
        PLACE,
        Damage,
        "a command without `elsewhere`: if its region is lost, an agent of another region runs it",
    ),
    code(HIDDEN_SECRET, Delay, "a shell text that reads a variable which only other steps get, as a secret"),
    code(UNSYNCHRONIZED, Damage, "a recovery point objective of 0 without a synchronous copy"),
    code(SLOW_COPY, Damage, "a plan that can lose more than the objective of its data allows"),
    code(UNKNOWN_PROMOTION, Damage, "a plan that does not say which step promotes the copy of a dataset"),
    code(UNUSABLE_VALUE, Delay, "a side of a service with a host or a password that is unlikely to work"),
    code(PARTLY_SYNCHRONOUS, Damage, "a service that is synchronous on only some of its sides"),
    code(TIMEOUT, Unclear, "a step without an explicit timeout"),
    code(ESTIMATE, Unclear, "a step without an estimate"),
    code(OWNER, Unclear, "steps without an owner"),
    code(UNDO, Unclear, "a step that changes something, without an undo"),
    code(ONE_REGION, Delay, "a plan whose steps all run in one region"),
    code(UNREACHABLE, Delay, "a step that can never be done, or never succeed"),
    code(SLOW_JOIN, Delay, "a step that makes others wait for more than they may need"),
    code(NEVER_DRAWN, Unclear, "a resource that no step draws on"),
    code(UNSEEN_FAULT, Unclear, "a fault that can end before the checks that follow it begin"),
    code(LITERAL_WILDCARD, Delay, "a label's value that looks like a wildcard or a choice, and is none"),
];

/// The risk of a code.
pub(super) fn risk(code: &str) -> Risk {
    CODES.iter().find(|known| known.code == code).map_or(Unclear, |known| known.risk)
}

/// All codes with their descriptions.
pub fn codes() -> &'static [Code] {
    &CODES
}
