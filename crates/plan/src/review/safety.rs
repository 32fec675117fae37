//! Finds dangerous plans: promotions without a fence, doubts that nothing can resolve, and runs without a lock.

use super::codes::{DOUBTFUL, UNFENCED, UNKNOWN_PROMOTION, UNLOCKED};
use super::{Reviewer, Subject, is_by_agent};
use crate::catalogue::Effect;
use crate::native::FieldValue;
use crate::plan::{Action, Command, Role, Step, StepIndex, StepPart, Work};

/// Words in the name or program of a step that makes another system the primary.
const PROMOTION_WORDS: [&str; 8] =
    ["promote", "promotion", "failover", "fail-over", "switchover", "switch-over", "takeover", "rotate"];
/// Words in the name or program of a step that stops the old primary.
const FENCE_WORDS: [&str; 13] = [
    "fence",
    "fencing",
    "isolate",
    "stonith",
    "demote",
    "drain",
    "quiesce",
    "shutdown",
    "shut-down",
    "poweroff",
    "power-off",
    "stop",
    "readonly",
];

/// Whether a part of the step's name begins with one of some words.
pub(super) fn name_has_prefix(step: &Step, words: &[&str]) -> bool {
    let name = step.name.as_str();
    let starts = name.match_indices('-').map(|(dash, _)| dash + 1).chain([0]);
    starts.map(|start| &name[start..]).any(|rest| words.iter().any(|word| rest.starts_with(word)))
}

/// Whether the command runs a program with one of these words in its name. A shell string is searched as a whole.
fn work_contains_word(work: &Work, words: &[&str]) -> bool {
    let Action::Command(command) = &work.action else { return false };
    command_contains_word(command, words)
}

fn command_contains_word(command: &Command, words: &[&str]) -> bool {
    match command {
        Command::Secretive { run, .. } | Command::Placed { run, .. } => command_contains_word(run, words),
        Command::Native(native) => match native.get("sql") {
            Some(FieldValue::Text(sql)) => words.iter().any(|word| sql.to_string().contains(word)),
            _ => false,
        },
        Command::Shell(text) => words.iter().any(|word| text.contains(word)),
        Command::Argv(arguments) => {
            let mut literals = arguments.iter().filter_map(|argument| argument.as_literal()).take(2);
            literals.any(|literal| words.iter().any(|word| literal.contains(word)))
        }
    }
}

pub(super) fn review_promotions_without_fence(reviewer: &mut Reviewer<'_>) {
    let is_fence =
        |step: &Step| name_has_prefix(step, &FENCE_WORDS) && !name_has_prefix(step, &PROMOTION_WORDS);
    let fenced = reviewer.has_upstream(is_fence);
    let is_after_fence =
        matches!(reviewer.subject, Subject::Finally(plan) if plan.steps.iter().any(is_fence));
    // An undo that makes the old side the primary again comes after the undo of the new one.
    let promotes = |part: StepPart<'_>| {
        let says_so =
            name_has_prefix(part.step, &PROMOTION_WORDS) || work_contains_word(part.work, &PROMOTION_WORDS);
        part.role != Role::Undo && says_so && !part.work.idempotent
    };
    for (index, step) in reviewer.steps() {
        if step.parts().any(promotes) && !fenced[index] && !is_after_fence {
            let message =
                format!("`{}` makes a new primary, and no step before it stops the old one", step.name);
            let help = "let it need a step such as `fence-old-primary` that stops, isolates or demotes the old one; two \
                        primaries that both accept writes cannot be merged again";
            reviewer.add_finding(UNFENCED, Some(index), message, help);
        }
    }
}

/// The step that promotes a copy of `data`, which is one of the plan's `datasets`. `None` unless one step stands out.
pub(crate) fn promoting_step(steps: &[Step], data: &str, datasets: &[&str]) -> Option<StepIndex> {
    let is_own = |step: &Step| name_has_prefix(step, &[data]);
    let only = |promotes: fn(&Step) -> bool| {
        let candidates = steps.iter().enumerate().filter(|(_, step)| promotes(step));
        let mut candidates: Vec<_> =
            candidates.filter(|(_, step)| is_own(step) || !name_has_prefix(step, datasets)).collect();
        if candidates.iter().any(|(_, step)| is_own(step)) {
            candidates.retain(|(_, step)| is_own(step));
        }
        if let [only] = candidates[..] { Some(only) } else { None }
    };
    let certain = only(uses_promoting_template)
        .or_else(|| only(activates))
        .or_else(|| only(|step| step.name == "promote"));
    certain
        .or_else(|| only(sounds_like_promotion).filter(|(_, step)| !step.work.idempotent))
        .map(|(index, _)| index)
}

fn activates(step: &Step) -> bool {
    step.service_changes.0.iter().any(|change| change.activates)
}

/// Among registered templates, one called `failover` may as well move traffic or send a message.
fn uses_promoting_template(step: &Step) -> bool {
    step.uses.as_ref().is_some_and(|uses| {
        if let Some(builtin) = uses.builtin() {
            return builtin.effect == Effect::Promotes;
        }
        let is_local_failover = uses.version == 0 && uses.name.ends_with("-failover");
        uses.name.split('-').any(|word| word == "promote")
            || is_local_failover && !uses.name.contains("-test-")
    })
}

fn sounds_like_promotion(step: &Step) -> bool {
    let template = step.uses.as_ref().map_or("", |uses| &uses.name);
    let is_named =
        name_has_prefix(step, &PROMOTION_WORDS) || PROMOTION_WORDS.iter().any(|word| template.contains(word));
    let acts = matches!(step.work.action, Action::Command(_) | Action::Manual(_));
    acts && !is_read_only(step)
        && (is_named || !step.work.idempotent && work_contains_word(&step.work, &PROMOTION_WORDS))
}

pub(super) fn review_unknown_promotions(reviewer: &mut Reviewer<'_>) {
    let plan = reviewer.plan;
    for name in plan.data.0.iter().filter(|data| data.step.is_none()).map(|data| &data.name) {
        let message = format!(
            "it is not clear which step promotes a copy of `{name}`, so its home moves only when the whole plan succeeds"
        );
        let help = format!("name the step: `data: [{{name: {name}, step: STEP}}]`");
        reviewer.add_finding(UNKNOWN_PROMOTION, None, message, &help);
    }
}

/// A step that activates a service is left out, because the service moves its datasets.
pub(super) fn review_promotions_in_finally(reviewer: &mut Reviewer<'_>) {
    let has_data = !reviewer.whole_plan().data.0.is_empty();
    for (index, step) in reviewer.steps().filter(|(_, step)| has_data && !activates(step)) {
        if uses_promoting_template(step) || step.name == "promote" {
            let message =
                format!("`{}` promotes a copy in `finally`, where Baton moves no dataset's home", step.name);
            let help = "move the step to `steps`, or to a child plan that has `data`";
            reviewer.add_finding(UNKNOWN_PROMOTION, Some(index), message, help);
        }
    }
}

/// Whether the step only reads, judged by its name.
pub(super) fn is_read_only(step: &Step) -> bool {
    const READ_ONLY_WORDS: [&str; 12] = [
        "check", "verify", "lag", "probe", "read", "list", "measure", "inspect", "health", "status", "is",
        "test",
    ];
    let is_word = |part: &str| {
        READ_ONLY_WORDS.contains(&part)
            || part.strip_suffix('s').is_some_and(|part| READ_ONLY_WORDS.contains(&part))
    };
    step.work.idempotent && step.name.split('-').any(is_word)
}

pub(super) fn review_doubts(reviewer: &mut Reviewer<'_>) {
    let approved = reviewer.has_upstream(|step| matches!(step.work.action, Action::Approval(_)));
    for (index, step) in reviewer.steps() {
        // A lost attempt of a step with `lasts` fails it.
        let may_be_lost = |role| role == Role::Undo || step.lasts_ms.0.is_none();
        for part in step.parts().filter(|part| is_doubtful(part.work) && may_be_lost(part.role)) {
            let name = part.name();
            let is_said = matches!(part.role, Role::InMode(_)) && is_doubtful(&step.work);
            let (message, help) = match part.role {
                Role::Undo => (
                    format!("when an attempt at {name} is lost, the run may be stuck until a person decides"),
                    "add `probe: {command: …}` to the `undo`, or make it idempotent",
                ),
                _ if approved[index] || is_said => continue,
                _ => (
                    format!("if an attempt at {name} is lost, only a person can tell whether it happened"),
                    "add `probe: {command: …}`, which exits with 0 when it happened and with 1 when it did not; or put an \
                     `approval` before it, so that a person is present; or make it idempotent",
                ),
            };
            reviewer.add_finding(DOUBTFUL, Some(index), message, help);
        }
    }
}

fn is_doubtful(work: &Work) -> bool {
    matches!(work.action, Action::Command(_)) && !work.idempotent && work.probe.is_none()
}

pub(super) fn review_locks(reviewer: &mut Reviewer<'_>) {
    if !reviewer.plan.locks.is_empty() {
        return;
    }
    let is_once = |step: &Step| step.forward_works().any(|work| !work.idempotent);
    let open =
        |step: &Step| is_by_agent(step) && is_once(step) && step.locks.is_empty() && !step.work.is_fault();
    let Some((_, first)) = reviewer.steps().find(|(_, step)| open(step)) else { return };
    let message = format!(
        "two runs of this plan at once would both do `{}`, which is not idempotent, and no lock keeps them apart",
        first.name
    );
    let help = format!(
        "add `locks: [{}]` under `spec`, with a name that every plan for the same service uses",
        reviewer.plan.name
    );
    reviewer.add_finding(UNLOCKED, None, message, &help);
}
