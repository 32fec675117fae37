//! Triggers, notifications and signals.

use baton_client::view::{
    Automation, AutomationChange, AutomationChanged, AutomationKind, AutomationList, DisabledBy, Firing,
    SignalSent, TriggerTest,
};
use baton_plan::duration::describe;
use owo_colors::Style;
use serde::Serialize;

use super::{Cell, Table, or_dash, printable, reason_suffix};
use crate::output::Data;
use crate::prediction::score::Score;

const DAY_MS: u64 = 86_400_000;

/// Whether automation is on.
#[derive(Debug, Serialize)]
pub(crate) struct AutomationSwitch {
    on: bool,
    off: Option<DisabledBy>,
    revision: u64,
}

/// One trigger or notification in full.
#[derive(Debug, Serialize)]
pub(crate) struct AutomationDetails {
    pub(crate) kind: String,
    #[serde(flatten)]
    pub(crate) automation: Automation,
    pub(crate) revision: u64,
}

impl AutomationSwitch {
    pub(crate) fn of(list: AutomationList) -> AutomationSwitch {
        AutomationSwitch { on: list.off.is_none(), off: list.off, revision: list.revision }
    }
}

/// Who disabled something, when and why.
fn describe_author(word: &DisabledBy) -> String {
    let since = word.at.map(|at| format!(" since {at}")).unwrap_or_default();
    let reason = reason_suffix(word.reason.as_deref());
    format!("{since} by {}{reason}", printable(&word.operator))
}

fn off(off: Option<&DisabledBy>) -> String {
    off.map(|off| format!("automation is off{}; nothing starts automatically\n", describe_author(off)))
        .unwrap_or_default()
}

impl Data for AutomationSwitch {
    fn table(&self) -> String {
        match &self.off {
            Some(_) => off(self.off.as_ref()),
            None => "automation is on\n".into(),
        }
    }

    fn names(&self) -> Vec<String> {
        vec![if self.on { "on" } else { "off" }.into()]
    }
}

impl Data for AutomationList {
    fn table(&self) -> String {
        if self.automations.is_empty() {
            let (kind, off) = (&self.kind, off(self.off.as_ref()));
            return format!("{off}there is no {kind}; `baton apply FILE` adds one\n");
        }
        let is_trigger = self.kind() == AutomationKind::Trigger;
        let header: &[&str] = if is_trigger {
            &["TRIGGER", "STATUS", "WHEN", "THEN", "LAST"]
        } else {
            &["NOTIFICATION", "STATUS", "ON", "DOES"]
        };
        let mut table = Table::new(header);
        for one in &self.automations {
            let status = if one.disabled.is_some() { "disabled" } else { "enabled" };
            let style = if one.disabled.is_some() { Style::new().dimmed() } else { Style::new() };
            let last = is_trigger.then(|| or_dash(one.firings.first().map(line)));
            let cells = [one.name.as_str(), status, &one.when, &one.then].into_iter().chain(last.as_deref());
            table.row(cells.map(|text| Cell::new(text, style)));
        }
        off(self.off.as_ref()) + &table.text()
    }

    fn names(&self) -> Vec<String> {
        self.automations.iter().map(|one| one.name.clone()).collect()
    }
}

/// What a trigger did, in one line.
fn line(firing: &Firing) -> String {
    let at = firing.at.map(|at| format!("{at} ")).unwrap_or_default();
    let what = match (firing.run.as_deref(), firing.reason.as_deref()) {
        (Some(run), _) => {
            let status = firing.run_status.as_ref().map(|status| format!(": {status}")).unwrap_or_default();
            format!("{} {run}{status}", firing.result)
        }
        (None, Some(reason)) => format!("{}: {}", firing.result, printable(reason)),
        (None, None) => firing.result.clone(),
    };
    format!("{at}{what}")
}

impl Data for AutomationDetails {
    fn table(&self) -> String {
        let one = &self.automation;
        let mut text = format!("{} {}\n", self.kind, one.name);
        let mut put = |name: &str, value: Option<String>| {
            text.extend(value.map(|value| format!("{:<13}{}\n", format!("{name}:"), printable(&value))));
        };
        put("owner", one.owner.clone());
        put("description", one.description.clone());
        put("disabled", one.disabled.as_ref().map(|word| describe_author(word).trim().to_owned()));
        put("when", Some(one.when.clone()));
        put("then", Some(one.then.clone()));
        let since = one.registered_at.map(|at| format!(" at {at}")).unwrap_or_default();
        put("registered", Some(format!("by {}{since}", one.operator)));
        for firing in &one.firings {
            text.push_str(&format!("  {} ({})\n", line(firing), printable(&firing.cause)));
        }
        format!("{text}\n{}\n", one.source.trim_end())
    }

    fn names(&self) -> Vec<String> {
        vec![self.automation.name.clone()]
    }
}

impl Data for AutomationChanged {
    fn table(&self) -> String {
        let mut text = match &self.name {
            Some(name) if self.status() == AutomationChange::Unchanged => {
                format!("{} {name} was registered already\n", self.kind)
            }
            Some(name) => format!("{} {name} is {}\n", self.kind, self.status),
            None => format!("{} is {}\n", self.kind, self.status),
        };
        for warning in &self.warnings {
            text.push_str(&format!("warning: {}\n", printable(warning)));
        }
        text
    }

    fn names(&self) -> Vec<String> {
        vec![self.name.clone().unwrap_or_else(|| self.status.clone())]
    }
}

impl Data for SignalSent {
    fn table(&self) -> String {
        if self.effects.is_empty() {
            return format!("signal {} was recorded; no trigger matches it\n", printable(&self.signal));
        }
        Table::of(&self.effects)
            .column("TRIGGER", |effect| &effect.trigger)
            .column("RESULT", |effect| line(&Firing { at: None, ..effect.firing.clone() }))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.effects.iter().filter_map(|effect| effect.firing.run.clone()).collect()
    }
}

impl Data for TriggerTest {
    fn table(&self) -> String {
        let from = self.from.map(|from| format!(", kept since {from}")).unwrap_or_default();
        let looked = format!("looked at {} signals{from}\n", self.signals);
        if self.firings.is_empty() {
            return format!("{looked}the trigger would not have fired\n");
        }
        let table = Table::of(&self.firings)
            .column("AT", |firing| or_dash(firing.at))
            .column("CAUSE", |firing| &firing.cause)
            .column("RESULT", |firing| match &firing.reason {
                None => "would have fired".to_owned(),
                Some(reason) => format!("held: {}", printable(reason)),
            });
        looked + &table.text()
    }

    fn names(&self) -> Vec<String> {
        self.firings.iter().filter_map(|firing| Some(firing.at?.to_string())).collect()
    }
}

/// When a trigger would have fired, and how well that fits the outages.
#[derive(Debug, Serialize)]
pub(crate) struct ScoredTest {
    #[serde(flatten)]
    pub(crate) test: TriggerTest,
    pub(crate) score: Score,
}

impl Data for ScoredTest {
    fn table(&self) -> String {
        let (score, mut text) = (&self.score, self.test.table());
        if !score.outages.is_empty() {
            let table = Table::of(&score.outages)
                .column("OUTAGE", |outage| outage.at)
                .column("REGION", |outage| or_dash(outage.region.as_ref()))
                .column("RUN", |outage| or_dash(outage.run.as_ref()))
                .column("WARNED", |outage| {
                    outage.warned_ms.map_or("no".to_owned(), |ms| describe(ms) + " ahead")
                });
            text += &format!("\n{}", table.text());
        }
        text += &format!("\n{}\nthe data is from {} until {}\n", headline(score), score.from, score.until);
        let notes = [
            (score.recent_false_alarms, "false alarm", "may still come true"),
            (score.alerts_with_runs, "alert", "really started a run, which counts neither way"),
            (score.outages_without_data, "outage", "outside of that time did not count"),
        ];
        for (number, noun, rest) in notes.into_iter().filter(|(number, ..)| *number > 0) {
            text += &format!("{} {rest}\n", count(number as u64, noun));
        }
        text
    }

    fn names(&self) -> Vec<String> {
        self.test.names()
    }
}

fn headline(score: &Score) -> String {
    let data_ms = score.until.as_ms().abs_diff(score.from.as_ms());
    let data =
        if data_ms < 2 * DAY_MS { describe(data_ms) } else { count((data_ms + DAY_MS / 2) / DAY_MS, "day") };
    let leads = score.outages.iter().filter_map(|outage| outage.warned_ms);
    let ahead = leads.clone().min().zip(leads.clone().max()).map(|(least, most)| {
        let (unit_ms, unit) = if least < 60_000 { (1000, "second") } else { (60_000, "minute") };
        let from =
            if least / unit_ms < most / unit_ms { format!("{} to ", least / unit_ms) } else { String::new() };
        format!(", {from}{} ahead", count(most / unit_ms, unit))
    });
    let (outages, alarms) =
        (count(score.outages.len() as u64, "outage"), count(score.false_alarms as u64, "false alarm"));
    format!("{data} of data: warned of {} of {outages}{}; {alarms}", leads.count(), ahead.unwrap_or_default())
}

fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
