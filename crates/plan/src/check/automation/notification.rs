//! Reads `kind: Notification`. What it does is a plan of one step, so a leader's death, a retry and a template work as in
//! every other plan.

use crate::automation::{About, Notification, NotificationEvent};
use crate::check::field::Field;
use crate::check::lists;
use crate::check::nodes::Nodes;
use crate::check::values::read_keyword;
use crate::document::Node;
use crate::keys::NOTIFICATION_SPEC;
use crate::plan::work::SINGLE_ATTEMPT;
use crate::plan::{Action, Command, Plan, Retry, Work};

const STEP_NAME: &str = "tell";
/// The default number of attempts to deliver a notification.
const DEFAULT_ATTEMPTS: u32 = 5;
const DEFAULT_BACKOFF_MS: u64 = 5000;
/// The parameters that the step can use.
const PARAMS: [&str; 9] = ["event", "id", "run", "plan", "step", "region", "reason", "next", "link"];
/// The keys of the file that the step has too.
const STEP_KEYS: [&str; 6] = ["uses", "with", "command", "http", "timeout", "retry"];

/// Reads a notification. `plan` is the generated plan that sends it.
pub(super) fn read(spec: Field<'_>, about: Option<About>, plan: Option<Plan>) -> Option<Notification> {
    let fields = spec.fields(&NOTIFICATION_SPEC)?;
    let on = fields.get("on").map(|field| {
        let items = lists::read_limited_list(&field, "write `on: [needs_person, failed]`");
        let words = Vec::from_iter(NotificationEvent::keywords());
        items.into_iter().filter_map(|item| read_keyword(item, &words)).collect()
    });
    let plans = fields.get("plans");
    let plans = plans.map(|field| lists::texts(field, "the plan", "write `plans: [shop-*]`"));
    if !["uses", "command", "http"].iter().any(|key| fields.has(key)) {
        let help = "add `command: …`, `http: {url: …}` or `uses: STEP-TEMPLATE`";
        spec.report("the notification has no action", help);
    }
    let mut plan = plan?;
    for step in plan.steps.iter_mut().filter(|step| step.uses.is_some()) {
        insist_on_delivery(&mut step.work, fields.has("retry"));
    }
    Some(Notification { about: about?, on: on?, plans: plans.unwrap_or_default(), plan: Box::new(plan) })
}

/// In a plan, a template lets the run go on after a lost message. A notification has no other work, so it fails and tries again.
fn insist_on_delivery(work: &mut Work, has_own_retry: bool) {
    if let Action::Command(Command::Native(native)) = &mut work.action {
        native.fields.retain(|(key, _)| key != "mayFail");
    }
    if work.idempotent && !has_own_retry && work.retry == SINGLE_ATTEMPT {
        work.retry = Retry { attempts: DEFAULT_ATTEMPTS, backoff_ms: DEFAULT_BACKOFF_MS, ..SINGLE_ATTEMPT };
    }
}

/// The plan that sends the notification. Its values keep their positions in the file, so problems point there.
pub(super) fn as_plan(document: &Node) -> Node {
    let Some(nodes) = Nodes::of(document) else { return document.clone() };
    let default = |value: Node| nodes.entry("default", value);
    let text = || nodes.text_entry("type", "string");
    let param = |name: &&str| nodes.entry(name, nodes.map(vec![text(), default(nodes.text(""))]));
    let mut params: Vec<_> = PARAMS.iter().map(param).collect();
    let home = nodes.child_node("region").cloned().unwrap_or_else(|| nodes.text("any"));
    let home = vec![nodes.text_entry("type", "region"), default(home)];
    params.push(nodes.entry("home", nodes.map(home)));
    let mut step = vec![nodes.text_entry("name", STEP_NAME), nodes.text_entry("region", "${params.home}")];
    if nodes.child_node("uses").is_none() {
        // Receivers recognise a repeat by `params.id`.
        step.push(nodes.idempotent());
        if nodes.child_node("retry").is_none() {
            let attempts = nodes.entry("attempts", nodes.number(DEFAULT_ATTEMPTS));
            let backoff = nodes.text_entry("backoff", &crate::duration::format(DEFAULT_BACKOFF_MS));
            step.push(nodes.entry("retry", nodes.map(vec![attempts, backoff])));
        }
    }
    step.extend(nodes.copy_entries(&STEP_KEYS, None));
    let steps = nodes.list(vec![nodes.map(step)]);
    nodes.plan(vec![nodes.entry("params", nodes.map(params)), nodes.entry("steps", steps)])
}

/// Maps the path of a problem in the generated step to the path in the file.
pub(super) fn source_path(path: &str) -> String {
    match path.strip_prefix("spec.steps[0]") {
        Some(rest) => format!("spec{rest}"),
        None => path.to_owned(),
    }
}
