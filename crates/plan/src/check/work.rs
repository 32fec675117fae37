//! Reads the work of a step, its undo, one of its modes, or a step template: the action, and how its outcome is
//! decided.

use super::action::{self, ActionReader};
use super::field::Field;
use super::fields::Fields;
use super::open_number::read_open_duration;
use super::retry;
use super::texts::condition;
use super::values::{MAX_DURATION_MS, read_flag, read_integer};
use crate::expression::ExpressionScope;
use crate::keys::{PERFORMED, PROBE, UNDO};
use crate::native::NOTHING_HAPPENED;
use crate::plan::work::SINGLE_ATTEMPT;
use crate::plan::{Action, Retry, Work};

/// The parts of the work that the caller has already read.
pub(super) struct WorkSource<'a> {
    /// The name for the owner of the work in messages, such as "the step".
    pub(super) who: &'a str,
    pub(super) action: Option<Action>,
    /// `timeout`, if it is given.
    pub(super) timeout_ms: Option<u64>,
}

/// The defaults for missing fields.
pub(super) struct WorkDefaults<'a> {
    pub(super) timeout_ms: u64,
    /// For an idempotent command.
    pub(super) retry: Option<Retry>,
    /// The work that an override changes.
    pub(super) base: Option<Base<'a>>,
}

/// The step's own work, to which an override is applied.
#[derive(Clone, Copy)]
pub(super) struct Base<'a> {
    pub(super) work: &'a Work,
    /// Whether the step itself sets `retry`.
    pub(super) sets_retry: bool,
    /// Whether the override has its own action, and that is not a command.
    pub(super) replaces_command: bool,
}

/// Reads the work from fields whose action was read before.
pub(super) fn read(fields: &Fields<'_>, given: WorkSource<'_>, defaults: &WorkDefaults<'_>) -> Option<Work> {
    // An invalid field counts as missing.
    let flag = |key| fields.get(key).and_then(read_flag);
    let (idempotent, strict, fenced) = (flag("idempotent"), flag("strict"), flag("fenced"));
    let no_effect = fields.get("noEffect").map(no_effect);
    let probe = fields.get("probe").and_then(|field| action::read_timed_question(field, &PROBE, "the probe"));
    let success = fields.get("success").and_then(|field| condition(field, ExpressionScope::Answer));
    let retry = fields.get("retry").and_then(retry::read);
    let base = defaults.base.filter(|base| !base.replaces_command).map(|base| base.work);
    let idempotent =
        if fields.has("idempotent") { idempotent } else { default_idempotent(fields, given.who, base) };
    let native = given.action.as_ref().is_some_and(Action::is_native);
    let can_detect_effect = native || fields.has("probe") || fields.has("noEffect");
    let can_detect_effect =
        can_detect_effect || base.is_some_and(|base| base.probe.is_some() || !base.no_effect.is_empty());
    let retry = retry.or(default_retry(fields, idempotent, can_detect_effect, defaults));
    let retry = retry.unwrap_or(SINGLE_ATTEMPT);
    check_retry_is_safe(fields, given.who, retry, idempotent, can_detect_effect);
    let default_probe = given.action.as_ref().and_then(action::default_probe);
    let timeout_ms = given.timeout_ms.or(base.map(|base| base.timeout_ms));
    let of_base = |what: fn(&Work) -> bool| base.is_some_and(what);
    let work = Work {
        action: given.action?,
        idempotent: idempotent?,
        strict: strict.unwrap_or(of_base(|base| base.strict)),
        fenced: fenced.unwrap_or(of_base(|base| base.fenced)),
        no_effect: match native {
            true => vec![NOTHING_HAPPENED],
            false => no_effect.or(base.map(|base| base.no_effect.clone())).unwrap_or_default(),
        },
        probe: probe.or(default_probe).or(base.and_then(|base| base.probe.clone())),
        success: success.or(base.and_then(|base| base.success.clone())),
        timeout_ms: timeout_ms.unwrap_or(defaults.timeout_ms),
        retry,
    };
    Some(drop_unused_fields(work, timeout_ms))
}

/// Drops fields that do not apply to the action: only a command can be probed and judged, and only an agent's work is
/// retried.
fn drop_unused_fields(work: Work, written_ms: Option<u64>) -> Work {
    if work.action.is_performed() {
        return work;
    }
    let bare = Work { no_effect: Vec::new(), probe: None, success: None, fenced: false, ..work };
    let timeout_ms = match bare.action {
        Action::Noop | Action::WaitUntil { .. } | Action::WaitStable { .. } => return bare,
        Action::Child(_) => written_ms.unwrap_or(MAX_DURATION_MS),
        _ => bare.timeout_ms,
    };
    Work { timeout_ms, idempotent: true, strict: false, retry: SINGLE_ATTEMPT, ..bare }
}

/// The key and the value of an action with an answer.
fn command_field<'a>(fields: &Fields<'a>) -> Option<(&'static str, Field<'a>)> {
    PERFORMED.iter().find_map(|key| Some((*key, fields.get(key)?)))
}

/// The `idempotent` of work that does not set it. A command must set it: any default could be dangerous.
fn default_idempotent(fields: &Fields<'_>, who: &str, base: Option<&Work>) -> Option<bool> {
    // The effect of a process with `lasts` ends with the process, and Baton never repeats a lost one.
    let Some((key, field)) = command_field(fields).filter(|_| !fields.has("lasts")) else {
        return Some(base.is_none_or(|base| base.idempotent));
    };
    let message = format!("{who} does not say whether its {key} can safely be repeated");
    let help = "add `idempotent: true` if doing it twice is the same as doing it once: a lost attempt is then simply repeated; \
                add `idempotent: false` if not: it is then never attempted twice unless the first attempt is known not to have happened";
    fields.report_at(field.key_at, message, help);
    None
}

/// The `retry` of work that does not set it.
fn default_retry(
    fields: &Fields<'_>,
    idempotent: Option<bool>,
    can_detect_effect: bool,
    defaults: &WorkDefaults<'_>,
) -> Option<Retry> {
    match defaults.base {
        Some(base) => {
            // The plan's default retry is for idempotent steps, so an override that is not idempotent does not inherit
            // it.
            let holds = base.sets_retry || can_detect_effect || idempotent == Some(true);
            (holds && !base.replaces_command).then_some(base.work.retry)
        }
        None => defaults.retry.filter(|_| idempotent == Some(true) && command_field(fields).is_some()),
    }
}

/// Checks that a retry is safe. A failed step that is not idempotent may have had a partial effect, so the plan must
/// say how to find out.
pub(super) fn check_retry_is_safe(
    fields: &Fields<'_>,
    who: &str,
    retry: Retry,
    idempotent: Option<bool>,
    can_detect_effect: bool,
) {
    if retry.attempts == 1 || idempotent != Some(false) || can_detect_effect {
        return;
    }
    let what = who.trim_start_matches("the ");
    let article = if what.starts_with(['o', 'u']) { "an" } else { "a" };
    let message = format!(
        "{article} {what} that is not idempotent cannot be retried, because a failed attempt may have had an effect"
    );
    let help = "add a `probe` that tells whether it happened (it is asked before every attempt), or name in `noEffect` the exit codes \
                that say that nothing happened, or";
    match fields.get("retry") {
        Some(field) => field.report_at_key(message, format!("{help} remove `retry`")),
        None => {
            let help =
                format!("{help} write `retry: {{attempts: 1}}` here, or the step's own `retry` applies");
            fields.report(message, help);
        }
    }
}

fn no_effect(field: Field<'_>) -> Vec<i32> {
    let codes = field.read_items("write exit codes such as `noEffect: [75]`");
    codes.into_iter().filter_map(|code| read_integer(code, 1, 255)).map(u32::cast_signed).collect()
}

/// Reads `undo`.
pub(super) fn undo(field: Field<'_>, timeout_ms: u64) -> Option<Work> {
    field.diagnostics.within_undo(|| {
        let fields = field.fields(&UNDO)?;
        let action =
            ActionReader { who: "the undo", plan: None, needs: 0, timeout_ms: None }.require(&fields);
        if let (Some(Action::WaitFor(_)), Some(field)) = (&action, fields.get("wait")) {
            let help = "write `wait: {until: {command: …}}`, or `noop: {}` if there is nothing to revert";
            field.report("an undo that only waits reverts nothing", help);
        }
        warn_about_unused_keys(&fields, action.as_ref());
        let written_ms = fields.get("timeout").and_then(read_open_duration);
        let given = WorkSource { who: "the undo", action, timeout_ms: written_ms };
        read(&fields, given, &WorkDefaults { timeout_ms, retry: None, base: None })
    })
}

/// Warns of keys that apply only to commands.
pub(super) fn warn_about_unused_keys(fields: &Fields<'_>, action: Option<&Action>) {
    if let Some(field) = fields.get("noEffect").filter(|_| action.is_some_and(Action::is_native)) {
        let message = "`noEffect` names exit codes, and the agent itself knows when nothing happened";
        field.warn_at_key(message, "remove it");
    }
    if action.is_none_or(Action::is_performed) {
        return;
    }
    for key in ["probe", "noEffect", "fenced", "strict", "retry", "success"] {
        if let Some(field) = fields.get(key) {
            field.warn_at_key(format!("`{key}` has no effect on a step without a `command`"), "remove it");
        }
    }
}
