//! Regions, locks and resources, which runs share.

use baton_client::view::{LockList, Region, RegionList, ResourceList};
use baton_plan::duration::describe;
use baton_report::services::usual_word;
use owo_colors::Style;

use super::{Cell, Table, join_or_dash, or_dash, printable};
use crate::output::Data;

impl Data for RegionList {
    fn table(&self) -> String {
        Table::of(&self.regions)
            .styled("REGION", |region| Cell::new(&region.region, style(region)))
            .styled("STATUS", |region| Cell::new(usual_word(&region.status), style(region)))
            .column("COORDINATORS", |region| {
                join_or_dash(&region.members.iter().map(u64::to_string).collect::<Vec<_>>(), ",")
            })
            .column("LEADS", |region| if region.leads { "yes" } else { "" })
            .column("AGENTS LIVE", |region| {
                format!("{} of {}", region.agents_live, region.agents_live + region.agents_silent)
            })
            .column("RUNNING", |region| region.running)
            .column("SLOTS", |region| region.slots)
            .styled("SINCE", |region| Cell::new(since(region), style(region)))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.regions.iter().map(|region| region.region.clone()).collect()
    }
}

fn style(region: &Region) -> Style {
    if region.lost.is_none() && region.silent_since.is_none() { Style::new() } else { Style::new().red() }
}

/// Since when the region is silent or lost, and who reported that.
fn since(region: &Region) -> String {
    let Some(lost) = &region.lost else {
        let since = region.silent_since.map(|since| since.to_string()).unwrap_or_default();
        return match region.unheard_by.is_empty() {
            true if region.single_machine && since.is_empty() => "on one machine only".into(),
            true => since,
            false => format!("{since} not heard by {}", region.unheard_by.join(", ")).trim_start().to_owned(),
        };
    };
    let since = lost.since.map(|since| format!("since {since} ")).unwrap_or_default();
    format!("{since}by {}: {}", printable(&lost.operator), printable(&lost.reason))
}

impl Data for LockList {
    fn table(&self) -> String {
        if self.locks.is_empty() {
            return "no lock is held\n".into();
        }
        Table::of(&self.locks)
            .column("LOCK", |lock| &lock.lock)
            .column("RUN", |lock| &lock.run)
            .column("STEP", |lock| or_dash(lock.step.as_ref()))
            .column("HELD FOR", |lock| describe(lock.held_ms))
            .column("SINCE", |lock| or_dash(lock.since))
            .column("STARTED BY", |lock| &lock.operator)
            .column("WAITING", |lock| join_or_dash(&lock.waiting, ", "))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.locks.iter().map(|lock| lock.lock.clone()).collect()
    }
}

impl Data for ResourceList {
    fn table(&self) -> String {
        if self.resources.is_empty() {
            return "no resources: no plan declares one, and no operator set a capacity\n".into();
        }
        Table::of(&self.resources)
            .column("RESOURCE", |resource| &resource.resource)
            .column("CAPACITY", |resource| resource.capacity)
            .column("SET BY", |resource| if resource.set_by_operator { "an operator" } else { "the plans" })
            .column("IN USE", |resource| resource.drawn)
            .column("HOLDERS", |resource| {
                let holders =
                    resource.holders.iter().map(|one| format!("{} {}: {}", one.run, one.step, one.units));
                join_or_dash(&holders.collect::<Vec<_>>(), ", ")
            })
            .column("PLANS", |resource| join_or_dash(&resource.plans, ", "))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.resources.iter().map(|resource| resource.resource.clone()).collect()
    }
}
