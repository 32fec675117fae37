//! The releases of members and agents, and what the next cluster version waits for.

use std::fmt::Write;

use baton_client::view::Upgrade;
use owo_colors::OwoColorize;

use super::{Table, or_dash, printable};
use crate::output::Data;

impl Data for Upgrade {
    fn table(&self) -> String {
        let mut page = format!("the cluster has version {}\n\n", self.cluster_version.bold());
        let members = Table::of(&self.members)
            .column("COORDINATOR", |member| member.id)
            .column("REGION", |member| &member.region)
            .column("RELEASE", |member| or_dash(member.release.as_ref()))
            .column("SUPPORTS VERSION", |member| or_dash(member.newest_version));
        page += &members.text();
        if !self.agents.is_empty() {
            let agents = Table::of(&self.agents)
                .column("AGENT", |agent| &agent.name)
                .column("REGION", |agent| &agent.region)
                .column("RELEASE", |agent| or_dash(agent.release.as_ref()));
            let _ = write!(page, "\n{}", agents.text());
        }
        page.push('\n');
        let next = self.cluster_version + 1;
        match (self.cluster_version == self.newest_version, self.waits_for.as_slice()) {
            (true, _) => page += "the upgrade is finalized\n",
            (false, []) => {
                let goal =
                    self.members.iter().filter_map(|member| member.newest_version).min().unwrap_or(next);
                let _ = writeln!(page, "version {goal} can be finalized: baton cluster upgrade finalize");
                page += "until then you can roll back any coordinator to the previous release\n";
            }
            (false, waits_for) => {
                let _ = writeln!(page, "version {next} cannot be finalized yet:");
                waits_for.iter().for_each(|why| _ = writeln!(page, "  {}", printable(why)));
            }
        }
        let releases = Vec::from_iter(self.members.iter().map(|member| &member.release));
        let others =
            self.agents.iter().filter(|agent| agent.release.is_some() && !releases.contains(&&agent.release));
        let others = Vec::from_iter(others.map(|agent| agent.name.as_str())).join(", ");
        if !others.is_empty() {
            let _ = writeln!(
                page,
                "these agents do not have the release of the coordinators yet: {}",
                printable(&others)
            );
        }
        if !self.dangers.is_empty() {
            let _ = writeln!(page, "\nuntil version {next} is finalized:");
            self.dangers.iter().for_each(|danger| _ = writeln!(page, "  {}", printable(danger)));
        }
        page
    }

    fn names(&self) -> Vec<String> {
        vec![self.cluster_version.to_string()]
    }
}
