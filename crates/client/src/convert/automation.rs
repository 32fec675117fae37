//! Converts triggers, notifications and signals.

use baton_api as api;

use super::non_empty;
use crate::view::{
    Automation, AutomationList, DisabledBy, Firing, SignalEffect, SignalSent, Time, TriggerTest,
};

pub(crate) fn automation_list(kind: &str, answer: api::ListAutomationsResponse) -> AutomationList {
    AutomationList {
        kind: kind.to_owned(),
        automations: answer.automations.into_iter().map(automation).collect(),
        off: answer.off.map(disabled_by),
        revision: answer.revision,
    }
}

fn automation(one: api::AutomationView) -> Automation {
    Automation {
        name: one.name,
        owner: non_empty(one.owner),
        description: non_empty(one.description),
        operator: one.operator,
        registered_at: Time::unless_zero(one.registered_at_ms),
        disabled: one.disabled.map(disabled_by),
        when: one.when,
        then: one.then,
        firings: one.firings.into_iter().map(firing).collect(),
        source: one.source,
    }
}

fn disabled_by(word: api::AutomationWord) -> DisabledBy {
    DisabledBy { operator: word.operator, reason: non_empty(word.reason), at: Time::unless_zero(word.at_ms) }
}

fn firing(firing: api::FiringView) -> Firing {
    Firing {
        at: Time::unless_zero(firing.at_ms),
        cause: firing.cause,
        result: firing.result,
        run: non_empty(firing.run),
        run_status: non_empty(firing.run_status),
        reason: non_empty(firing.reason),
    }
}

pub(crate) fn signal_sent(signal: &str, answer: api::SendSignalResponse) -> SignalSent {
    let effect = |effect: api::SignalEffect| SignalEffect {
        trigger: effect.trigger,
        firing: firing(effect.firing.unwrap_or_default()),
    };
    let effects = answer.effects.into_iter().map(effect).collect();
    SignalSent { signal: signal.to_owned(), effects, revision: answer.revision }
}

pub(crate) fn trigger_test(answer: api::TestTriggerResponse) -> TriggerTest {
    TriggerTest {
        firings: answer.firings.into_iter().map(firing).collect(),
        signals: answer.signals,
        from: Time::unless_zero(answer.from_ms),
        revision: answer.revision,
    }
}
