//! Triggers and notifications for people and programs.

use baton_api as api;
use baton_engine::State;
use baton_engine::automations::{DisabledBy, Firing, FiringResult, Registered};
use baton_engine::stamp::utc;
use baton_plan::Automation;
use baton_plan::automation::{Drill, Kind, ServiceEvent, When};
use baton_plan::duration::format;

use super::datasets::dataset;
use super::services::service;
use crate::clock::wall_ms;

/// All of one kind, or the one of this name.
pub(crate) fn automations(
    state: &State,
    kind: Kind,
    name: Option<&str>,
    revision: u64,
) -> api::ListAutomationsResponse {
    let all = state.automations.by_name().iter().filter(|((of, _), _)| *of == kind);
    let wanted = all.filter(|((_, found), _)| name.is_none_or(|name| name == found));
    api::ListAutomationsResponse {
        automations: wanted.map(|(_, one)| automation(state, one, name.is_none())).collect(),
        off: state.automations.off().map(disabled_by),
        revision,
    }
}

/// What each trigger did at this entry of the log.
pub(crate) fn effects(state: &State, revision: u64) -> Vec<api::SignalEffect> {
    let triggers = state.automations.by_name().iter();
    let effect = |((_, name), one): (&(Kind, String), &std::sync::Arc<Registered>)| {
        let firing = one.state.firings().iter().rfind(|firing| firing.at.index == revision)?;
        Some(api::SignalEffect { trigger: name.clone(), firing: Some(self::firing(firing)) })
    };
    triggers.filter_map(effect).collect()
}

pub(crate) fn firing(firing: &Firing) -> api::FiringView {
    let reason = match &firing.result {
        FiringResult::Held(reason) => reason.clone(),
        _ => String::new(),
    };
    api::FiringView {
        at_ms: firing.at.stamp.wall_ms,
        cause: firing.cause.clone(),
        result: firing.result.word().into(),
        run: firing.result.run().unwrap_or_default().to_owned(),
        reason,
        run_status: String::new(),
    }
}

fn disabled_by(word: &DisabledBy) -> api::AutomationWord {
    let DisabledBy { operator, reason, at } = word.clone();
    api::AutomationWord { operator, reason, at_ms: at.stamp.wall_ms }
}

fn automation(state: &State, one: &Registered, is_listed: bool) -> api::AutomationView {
    let (kind, about) = (one.automation.kind(), one.automation.about().clone());
    let (mut when, then) = describe_automation(&one.automation);
    if let Automation::Drill(Drill { schedule: Some(_), .. }) = &one.automation
        && one.disabled.is_none()
    {
        when = format!("{when}; next: {}", utc(one.state.due_wall_ms()));
    }
    api::AutomationView {
        dataset: if kind == Kind::Dataset { dataset(state, &about.name, wall_ms()) } else { None },
        service: if kind == Kind::Service { service(state, &about.name, is_listed) } else { None },
        kind: kind.word().into(),
        name: about.name,
        owner: about.owner.unwrap_or_default(),
        description: about.description.unwrap_or_default(),
        operator: one.operator.clone(),
        registered_at_ms: one.at.stamp.wall_ms,
        disabled: one.disabled.as_ref().map(disabled_by),
        when,
        then,
        firings: one.state.firings().iter().rev().map(firing).collect(),
        source: one.source.clone(),
    }
}

/// The automation's condition and its action.
fn describe_automation(automation: &Automation) -> (String, String) {
    match automation {
        Automation::Trigger(trigger) => {
            let when = match &trigger.when {
                When::Region { region, silent_ms, agree, .. } => {
                    format!(
                        "region {region} is unreachable for {}, as seen from {agree} other regions",
                        format(*silent_ms)
                    )
                }
                When::Returned { region, after_ms } => {
                    format!("region {region} has returned for {}", format(*after_ms))
                }
                When::Service(condition) => {
                    let fact = if condition.event == ServiceEvent::Down { "is down" } else { "has returned" };
                    format!("a side of {} {fact} for {}", condition.service, format(condition.after_ms))
                }
                When::Probe { from, agree, .. } => {
                    let from = if from.is_empty() { "all regions".to_owned() } else { from.join(", ") };
                    format!("its probe holds in {agree} of {from}")
                }
                When::Signal { labels, matchers } => {
                    let labels: Vec<_> = labels
                        .iter()
                        .map(|(label, value)| format!("{label}={value}"))
                        .chain(matchers.0.iter().map(ToString::to_string))
                        .collect();
                    format!("signal {}", labels.join(", "))
                }
            };
            (when, format!("{} {}", trigger.then.start.word(), trigger.then.plan))
        }
        Automation::Dataset(_) => ("regularly".to_owned(), "measure its copies".to_owned()),
        Automation::Service(_) => ("always".to_owned(), "keep its limits".to_owned()),
        Automation::Drill(drill) => (drill.format_start(), drill.target.clone()),
        Automation::Notification(notification) => {
            let on: Vec<_> = notification.on.iter().map(|occasion| occasion.word()).collect();
            let plans = &notification.plans;
            let plans = if plans.is_empty() { "all plans".to_owned() } else { plans.join(", ") };
            (on.join(", "), format!("tell about {plans}"))
        }
    }
}
