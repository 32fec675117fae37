//! Reads `kind: Trigger`.

use std::collections::BTreeMap;

use crate::automation::{About, ServiceCondition, ServiceEvent, Start, Then, Trigger, TriggerLimits, When};
use crate::check::field::{Field, all_valid};
use crate::check::fields::Fields;
use crate::check::isolation::witnesses;
use crate::check::nodes::Nodes;
use crate::check::values::{read_duration, read_integer, read_keyword, read_name, read_scalar};
use crate::check::{header, lists, texts};
use crate::document::Node;
use crate::fault::shortened;
use crate::keys::{HOLD, THEN, TRIGGER_SPEC, WHEN};
use crate::matcher::{self, Matcher};
use crate::plan::Plan;
use crate::signal_value::SignalValue;
use crate::stored::Since;

/// The labels of the signal for a silent region.
const SILENCE_LABELS: [&str; 2] = ["region", "since"];
/// The default of `when.silent`.
const DEFAULT_SILENT_MS: u64 = 10_000;
const MAX_MATCHERS: usize = 16;
const MAX_MATCHER_BYTES: usize = 1024;
const DEFAULT_AGREE: u32 = 2;
/// The default of `when.for`: how long a probe must stay true.
const DEFAULT_STABLE_FOR: &str = "5s";

pub(super) fn read(spec: Field<'_>, about: Option<About>, plan: Option<Plan>) -> Option<Trigger> {
    let fields = spec.fields(&TRIGGER_SPEC)?;
    let when = fields.get("when").and_then(|field| read_when(field, plan));
    let then = fields.get("then").and_then(|field| read_then(field, when.as_ref()));
    let hold = fields.get("hold").map(|field| read_hold(field, then.as_ref()));
    let (mut hold, per) = hold.unwrap_or_else(|| Some((TriggerLimits::default(), None)))?;
    let (when, then) = (when?, then?);
    hold.per.0 = per.unwrap_or_else(|| params_from_labels(&when, &then));
    Some(Trigger { about: about?, when, then, hold })
}

/// The parameters that distinguish failures. Labels of a silent region are left out, because `since` always differs.
fn params_from_labels(when: &When, then: &Then) -> Vec<String> {
    let is_signal = matches!(when, When::Signal { .. } | When::Service(_));
    let params = then.params.iter().filter(|(_, value)| is_signal && value.asks());
    params.map(|(name, _)| name.clone()).collect()
}

fn read_when(field: Field<'_>, plan: Option<Plan>) -> Option<When> {
    let fields = field.fields(&WHEN)?;
    if fields.has("service") || fields.has("down") {
        return read_service_condition(field, &fields);
    }
    let region = fields.get("region").map(region);
    let silent_ms = fields.get("silent").map(read_duration);
    let returned_ms = fields.get("returned").map(read_duration);
    let agree = fields.get("agree").map_or(Some(DEFAULT_AGREE), |field| read_integer(field, 1, 100));
    let witnesses = witnesses(&fields);
    let signal = fields.get("signal").or(fields.get("matchers")).map(|first| read_signal(&fields, first));
    // `from: otherRegions` is the same as no `from`: a region that is down has no agent that answers.
    let from = fields.get("from").filter(|field| field.node.text() != Some("otherRegions"));
    let from = from.map(|field| lists::texts(field, "the region", "write `from: [west]`"));
    let (is_probe, held) = (fields.has("probe"), fields.get("for").and_then(read_duration));
    let of_probe = from.is_some() || held.is_some();
    match (region, signal, is_probe) {
        (Some(region), None, false)
            if returned_ms.is_some() && silent_ms.is_none() && !of_probe && !fields.has("agree") =>
        {
            Some(When::Returned { region: region?, after_ms: returned_ms?? })
        }
        (None, ..) if fields.has("witnesses") => {
            field.refuse("`witnesses` needs a region", "write `{region: east, silent: 10s, witnesses: 1}`")
        }
        _ if returned_ms.is_some() => {
            let help = "write `{region: east, returned: 30s}`";
            field.refuse("`returned` needs a region, and nothing else", help)
        }
        (Some(region), None, false) if !of_probe => Some(When::Region {
            region: region?,
            silent_ms: silent_ms.unwrap_or(Some(DEFAULT_SILENT_MS))?,
            agree: agree?,
            witnesses: witnesses?,
        }),
        (None, Some(signal), false) if !of_probe && silent_ms.is_none() && !fields.has("agree") => signal,
        (None, None, true) if silent_ms.is_none() => {
            Some(When::Probe { from: from.unwrap_or_default(), agree: agree?, plan: Box::new(plan?) })
        }
        _ => {
            let message = "a trigger waits for one thing: a region that is unreachable or has returned, a signal, or a probe";
            let help = "write `{region: east, silent: 10s}`, `{region: east, returned: 30s}`, `{signal: {alertname: EastDown}}` or `{probe: {command: …}, \
                        from: [west, north], for: 5s}`";
            field.refuse(message, help)
        }
    }
}

fn read_service_condition(field: Field<'_>, fields: &Fields<'_>) -> Option<When> {
    let events = [("down", ServiceEvent::Down), ("returned", ServiceEvent::Returned)];
    let event = events.into_iter().find_map(|(key, event)| Some((fields.get(key)?, event)));
    let keys = WHEN.keys.iter().filter(|key| fields.has(key.name)).count();
    let (Some(service), Some((after, event)), 2) = (fields.get("service"), event, keys) else {
        let help = "write `{service: shop, down: 5s}` or `{service: shop, returned: 1s}`";
        return field.refuse(
            "a trigger for a service needs `service`, either `down` or `returned`, and nothing else",
            help,
        );
    };
    let (service, after_ms) = (read_name(service), read_duration(after));
    Some(When::Service(ServiceCondition { service: service?, event, after_ms: after_ms? }))
}

/// The plan that asks a probe: one step waits in each region until it holds.
pub(super) fn as_plan(document: &Node) -> Option<Node> {
    let nodes = Nodes::of(document)?;
    let when = nodes.child_node("when")?;
    let probe = when.child_node("probe")?.clone();
    let held = when.child_node("for").cloned().unwrap_or_else(|| nodes.text(DEFAULT_STABLE_FOR));
    let wait = vec![nodes.entry("until", probe), nodes.entry("stableFor", held)];
    let step = vec![
        nodes.text_entry("name", "watch"),
        nodes.text_entry("forEach", "${params.regions}"),
        nodes.text_entry("region", "${item}"),
        nodes.entry("wait", nodes.map(wait)),
        nodes.text_entry("timeout", "8760h"),
    ];
    let regions = nodes.map(vec![nodes.text_entry("type", "list")]);
    let params = nodes.map(vec![nodes.entry("regions", regions)]);
    let steps = nodes.list(vec![nodes.map(step)]);
    Some(nodes.plan(vec![nodes.entry("params", params), nodes.entry("steps", steps)]))
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(super) fn source_path(path: &str) -> String {
    match path.strip_prefix("spec.steps[0].wait.") {
        Some(rest) => {
            format!("spec.when.{}", rest.replacen("until", "probe", 1).replacen("stableFor", "for", 1))
        }
        None => path.to_owned(),
    }
}

/// A region without references: a trigger has no parameters.
fn region(field: Field<'_>) -> Option<String> {
    let region = texts::region(field)?;
    let literal = region.as_literal().map(str::to_owned);
    if literal.is_none() {
        field.report("a trigger has no parameters", "write the name of the region");
    }
    field.diagnostics.take_references();
    literal
}

/// Reads `signal` and `matchers`. `first` is one of the two.
fn read_signal(fields: &Fields<'_>, first: Field<'_>) -> Option<When> {
    let labels = fields.get("signal").map(header::labels).unwrap_or_default();
    let matchers = fields.get("matchers").map_or(Some(Vec::new()), read_matchers)?;
    let needs_no_label = fields.get("signal").is_none_or(|field| field.is_empty_mapping())
        && matchers.iter().all(|matcher| matcher.matches(&BTreeMap::new()));
    match (needs_no_label, matchers.is_empty()) {
        (false, _) => Some(When::Signal { labels, matchers: Since(matchers) }),
        (true, true) => first.refuse(
            "this would start the plan for every signal",
            "name at least one label, such as `{alertname: EastDown}`",
        ),
        (true, false) => first.refuse(
            "these matchers also accept every signal that lacks their labels",
            "require at least one label, such as `alertname=~\"East.+\"`",
        ),
    }
}

fn read_matchers(field: Field<'_>) -> Option<Vec<Matcher>> {
    if !field.is_list() {
        return field.refuse_type("a list", matcher::EXAMPLE);
    }
    if field.node.items().len() > MAX_MATCHERS {
        return field
            .refuse(format!("a trigger has at most {MAX_MATCHERS} matchers"), "join values with `|`");
    }
    all_valid(field.items().into_iter().map(|item| {
        let text = read_scalar(item)?;
        if text.len() > MAX_MATCHER_BYTES {
            return item.refuse(format!("a matcher has at most {MAX_MATCHER_BYTES} bytes"), "shorten it");
        }
        item.accept(Matcher::parse(&text))
    }))
}

fn read_then(field: Field<'_>, when: Option<&When>) -> Option<Then> {
    let fields = field.fields(&THEN)?;
    let plan = fields.get("plan").and_then(read_name);
    let params = fields.get("params").map(|field| params(field, when)).unwrap_or_default();
    let modes = [("graceful", true), ("ungraceful", false)];
    let graceful = fields.get("mode").map_or(Some(false), |field| read_keyword(field, &modes));
    let start = fields.get("start").map_or(Some(Start::Ask), |field| read_keyword(field, &Start::WORDS));
    Some(Then { plan: plan?, params, graceful: graceful?, start: start? })
}

fn params(field: Field<'_>, when: Option<&When>) -> BTreeMap<String, SignalValue> {
    let entries =
        field.read_entries("write `params: {from: east, to: west}`").unwrap_or_default().into_iter();
    entries.filter_map(|(name, entry)| Some((name.to_owned(), signal_value(entry, when)?))).collect()
}

/// Reads a text, or a list of texts, which is joined with commas. It may use only labels that the signal has.
fn signal_value(field: Field<'_>, when: Option<&When>) -> Option<SignalValue> {
    let text = if field.is_list() { texts::join_list(field.items()) } else { read_scalar(field) }?;
    let value = field.accept(SignalValue::parse(&text))?;
    match (when, value.lacks(&SILENCE_LABELS), value.lacks(&["region"])) {
        (Some(When::Probe { .. }), ..) if value.asks() => {
            field.refuse("a probe has no labels", "write the value")
        }
        (Some(When::Region { .. }), Some(label), _) => {
            let help = "there are `region` and `since`, the seconds since 1970 at which the silence began";
            field.refuse(format!("an unreachable region has no label `{label}`"), help)
        }
        (Some(When::Returned { .. }), _, Some(label)) => {
            field.refuse(format!("the return of a region has no label `{label}`"), "there is `region`")
        }
        (Some(When::Service(_)), _, Some(label)) => {
            field.refuse(format!("a side of a service has no label `{label}`"), "there is `region`")
        }
        _ => Some(value),
    }
}

/// Reads the limits. Returns `per` separately, if the file sets it.
fn read_hold(field: Field<'_>, then: Option<&Then>) -> Option<(TriggerLimits, Option<Vec<String>>)> {
    let usual = TriggerLimits::default();
    let fields = field.fields(&HOLD)?;
    let after_ms = fields.get("after").map(read_duration);
    let per_day = fields.get("perDay").map(|field| read_integer(field, 1, 1000));
    let at_once = fields.get("atOnce").map(|field| read_integer(field, 1, 100));
    let percent = fields.get("unlessSilent").map(percent);
    let per = fields.get("per").map(|field| read_per(field, then));
    let hold = TriggerLimits {
        after_ms: after_ms.unwrap_or(Some(usual.after_ms))?,
        per_day: per_day.unwrap_or(Some(usual.per_day))?,
        at_once: at_once.unwrap_or(Some(usual.at_once))?,
        unless_silent_percent: percent.unwrap_or(Some(usual.unless_silent_percent))?,
        per: Since::default(),
    };
    Some((hold, per))
}

fn read_per(field: Field<'_>, then: Option<&Then>) -> Vec<String> {
    let names = lists::texts(field, "the parameter", "write `per: [service]`");
    let given = |name: &&String| then.is_none_or(|then| then.params.contains_key(*name));
    if let Some(name) = names.iter().find(|name| !given(name)) {
        let message = format!("the trigger gives its plan no parameter `{}`", shortened(name));
        field.report(message, "write names from `then.params`");
    }
    names
}

fn percent(field: Field<'_>) -> Option<u32> {
    let text = read_scalar(field)?;
    let percent = text.trim().strip_suffix('%').and_then(|number| number.trim().parse().ok());
    let percent = percent.filter(|percent| (1..=100).contains(percent));
    percent.or_else(|| field.refuse("this is not a share of the regions", "write a percentage such as `50%`"))
}
