//! Triggers and notifications: what they did, and how to turn them off.

use std::cmp::Reverse;

use baton_client::view::{Automation, AutomationList, Firing, FiringResult};
use baton_client::{Client, Error};
use maud::{Markup, html};

use super::form::{Form, FormOptions, Offer};
use super::layout::Card;
use super::page_clock::date_time;
use super::runs::run_link;
use super::table::Column::{Short, Text};
use super::table::table;
use crate::address;
use crate::badge::Badge;
use crate::rendered_page::{Part, RenderedPage};
use crate::rights::{ALL_PLANS, Rights};

const MAX_FIRINGS: usize = 50;

#[derive(Debug, Clone)]
pub(crate) struct Data {
    triggers: AutomationList,
    notifications: AutomationList,
}

impl Data {
    pub(super) async fn fetch(client: &Client) -> Result<Data, Error> {
        let list = |kind| client.list_automations(kind, None, true);
        let (triggers, notifications) = tokio::try_join!(list("trigger"), list("notification"))?;
        Ok(Data { triggers, notifications })
    }

    pub(super) fn revision(&self) -> u64 {
        self.triggers.revision.min(self.notifications.revision)
    }

    pub(super) fn render(&self, forms: &FormOptions) -> RenderedPage {
        let triggers = render_list("trigger", &self.triggers.automations, forms);
        let notifications = render_list("notification", &self.notifications.automations, forms);
        let parts = vec![
            self.render_firings(),
            self.render_switch(forms),
            Card::new("triggers", "Triggers").render(triggers),
            Card::new("notifications", "Notifications").render(notifications),
        ];
        RenderedPage::new("Automation", parts)
    }

    fn render_firings(&self) -> Part {
        let triggers = self.triggers.automations.iter();
        let mut firings: Vec<(&str, &Firing)> = triggers
            .flat_map(|trigger| trigger.firings.iter().map(|firing| (trigger.name.as_str(), firing)))
            .collect();
        firings.sort_by_key(|(_, firing)| Reverse(firing.at));
        let row = |(trigger, firing): &(&str, &Firing)| {
            [
                date_time(firing.at),
                html! { b { (trigger) } },
                html! { (firing.cause) },
                html! { (firing_badge(firing)) @if let Some(why) = &firing.reason { br; small { (why) } } },
                html! { @if let Some(run) = &firing.run { (run_link(run, false)) br; a href={ (address::run(run)) "#course-form" } { "Cancel or undo…" } } },
            ]
        };
        let columns = [Short("Time"), Text("Trigger"), Text("Cause"), Text("Action"), Text("Run")];
        Card::new("firings", "Automatic actions").first().render(html! {
            @if firings.is_empty() { p { "No trigger has fired yet." } }
            @else { (table(columns, firings.iter().take(MAX_FIRINGS).map(row))) }
        })
    }

    fn render_switch(&self, forms: &FormOptions) -> Part {
        let (note, offer) = match &self.triggers.off {
            Some(off) => (
                html! { (Badge::new("you", "asks", "off")) span { "since " (date_time(off.at)) ", by " (off.operator) @if let Some(reason) = &off.reason { ": " (reason) } } },
                Offer::new("on", "Turn automation on", "Triggers and scheduled drills start runs again."),
            ),
            None => (
                html! { (Badge::new("done", "done", "on")) },
                Offer::new(
                    "off",
                    "Turn automation off",
                    "No trigger or scheduled drill starts a run. Active runs continue.",
                ),
            ),
        };
        let form = Form::new("switch-form", "/automation", vec![offer]);
        Card::new("switch", "Main switch")
            .note(note)
            .render(html! { @if forms.rights.has_role("operator", ALL_PLANS) { (form.render(forms)) } })
    }
}

fn render_list(kind: &str, automations: &[Automation], forms: &FormOptions) -> Markup {
    let form = |automation: &Automation| {
        let offer = match automation.disabled {
            Some(_) => Offer::new("enable", "Enable", "It acts again the next time its condition is met."),
            None => Offer::new("disable", "Disable", "It stays registered, but does nothing."),
        };
        let summary = html! { (offer.label) "…" };
        let mut form = Form::new(format!("{kind}-{}", automation.name), "/automation", vec![offer]);
        form.hidden = vec![("kind", kind), ("name", &automation.name)];
        form.render_collapsed(forms, summary)
    };
    html! {
        @if automations.is_empty() { p { "There are no " (kind) "s. Add one with " code { "baton " (kind) " register FILE" } "." } }
        ul class="rows" {
            @for automation in automations {
                li {
                    b { (automation.name) }
                    dl class="pairs" { dt { "When" } dd { (automation.when) } dt { "Then" } dd { (automation.then) } }
                    p {
                        small {
                            "Registered by " (automation.operator) @if let Some(owner) = &automation.owner { ", owned by " (owner) }
                            @if let Some(disabled) = &automation.disabled { ". Disabled by " (disabled.operator) @if let Some(reason) = &disabled.reason { ": " (reason) } }
                        }
                    }
                    @if can_change(automation, &forms.rights) { (form(automation)) }
                }
            }
        }
    }
}

/// Changing an automation takes an author of all its plans.
fn can_change(automation: &Automation, rights: &Rights) -> bool {
    use baton_plan::Automation::{Drill, Notification, Trigger};
    let is_author = |plan: &String| rights.has_role("author", Some(plan));
    rights.has_role("author", ALL_PLANS)
        || rights.has_role("author", None)
            && match baton_plan::check_automation(&automation.source, baton_plan::builtin()) {
                Ok(Trigger(trigger)) => is_author(&trigger.then.plan),
                Ok(Drill(drill)) => is_author(&drill.target),
                Ok(Notification(one)) => !one.plans.is_empty() && one.plans.iter().all(is_author),
                _ => true,
            }
}

fn firing_badge(firing: &Firing) -> Badge {
    match firing.result() {
        FiringResult::Started => Badge::new("work", "running", "started a run"),
        FiringResult::Asked => Badge::new("you", "asks", "asked for approval"),
        FiringResult::Watched => Badge::new("rest", "skip", "only recorded"),
        FiringResult::Held => Badge::new("rest", "skip", "held back"),
        _ => Badge::new("rest", "skip", &firing.result),
    }
}

#[cfg(test)]
impl super::PageData {
    /// The page without any automation, read at this log index.
    pub(crate) fn empty_automation(revision: u64) -> Self {
        let list =
            |kind: &str| AutomationList { kind: kind.into(), automations: Vec::new(), off: None, revision };
        Self::Automation(Data { triggers: list("trigger"), notifications: list("notification") }.into())
    }
}
