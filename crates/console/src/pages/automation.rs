//! Triggers, scheduled drills and notifications: what they did, and how to turn them off.

use baton_client::view::{Automation, AutomationList};
use baton_client::{Client, Error};
use maud::{Html, html};

use super::firings::Firings;
use super::form::{Form, FormOptions, Offer};
use super::layout::Card;
use super::page_clock::{date_time, system_time_ms};
use crate::badge::Badge;
use crate::rendered_page::{Part, RenderedPage};
use crate::rights::{ALL_PLANS, Rights};

#[derive(Debug, Clone)]
pub(crate) struct Data {
    triggers: AutomationList,
    drills: AutomationList,
    notifications: AutomationList,
    firings: Firings,
}

impl Data {
    pub(super) async fn fetch(client: &Client, before: Option<&Data>) -> Result<Data, Error> {
        let list = |kind| client.list_automations(kind, None, true);
        let (triggers, drills, notifications) =
            tokio::try_join!(list("trigger"), list("drill"), list("notification"))?;
        let mut firings = Firings::newest(&[&triggers, &drills]);
        firings.fetch_runs(client, before.map(|before| &before.firings)).await?;
        Ok(Data { triggers, drills, notifications, firings })
    }

    pub(super) fn revision(&self) -> u64 {
        self.triggers.revision.min(self.drills.revision).min(self.notifications.revision)
    }

    pub(super) fn render(&self, forms: &FormOptions) -> RenderedPage {
        let card = |id, title, list: &AutomationList| {
            Card::new(id, title).render(render_list(&list.kind, &list.automations, forms))
        };
        let parts = vec![
            self.render_switch(forms),
            self.firings.render(system_time_ms(), &forms.rights),
            card("triggers", "Triggers", &self.triggers),
            card("scheduled", "Scheduled drills", &self.drills),
            card("notifications", "Notifications", &self.notifications),
        ];
        RenderedPage::new("Automation", parts)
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
        let summary = html! { (offer.label) "…" };
        let form = Form::new("switch-form", "/automation", vec![offer]);
        Card::new("switch", "Automation").first()
            .note(note)
            .render(html! { @if forms.rights.has_role("operator", ALL_PLANS) { (form.render_collapsed(forms, summary)) } })
    }
}

fn render_list(kind: &str, automations: &[Automation], forms: &FormOptions) -> Html {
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
        @if automations.is_empty() { p { "There are no " (kind) "s. Add one with " code { "baton apply FILE" } "." } }
        ul class="rows tiles" {
            @for automation in automations {
                li {
                    b { (automation.name) } @if automation.disabled.is_some() { " " (Badge::new("you", "asks", "disabled")) }
                    dl class="pairs" { dt { "When" } dd { (automation.when) } dt { (if kind == "drill" { "Plan" } else { "Then" }) } dd { (automation.then) } }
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

#[cfg(test)]
impl super::PageData {
    /// The page without any automation, read at this log index.
    pub(crate) fn empty_automation(revision: u64) -> Self {
        let list =
            |kind: &str| AutomationList { kind: kind.into(), automations: Vec::new(), off: None, revision };
        Self::Automation(
            Data {
                triggers: list("trigger"),
                drills: list("drill"),
                firings: Firings::default(),
                notifications: list("notification"),
            }
            .into(),
        )
    }
}
