//! The hosts of a cluster, and the results of the commands that set them up.

use baton_client::view::HostList;
use serde::Serialize;

use super::{Table, join_or_dash, or_dash};
use crate::output::Data;

impl Data for HostList {
    fn table(&self) -> String {
        Table::of(&self.hosts)
            .column("HOST", |host| &host.name)
            .column("REGION", |host| &host.region)
            .column("ADDRESS", |host| or_dash(host.address.as_ref()))
            .column("COORDINATOR", |host| or_dash(host.coordinator.as_ref()))
            .column("AGENT", |host| if host.live { "live" } else { "unreachable" })
            .column("SERVICES", |host| join_or_dash(&Vec::from_iter(host.services.keys().cloned()), ","))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.hosts.iter().map(|host| host.name.clone()).collect()
    }
}

/// What `baton init` and `baton join` print.
#[derive(Debug, Serialize)]
pub(crate) struct Joined {
    pub(crate) host: String,
    pub(crate) cluster: String,
    /// The commands that start its processes, on a host without the units.
    pub(crate) start: Vec<String>,
    /// For the coordinators that the cluster still lacks.
    pub(crate) invitations: Vec<String>,
    #[serde(skip)]
    pub(crate) secrets: Vec<String>,
}

pub(crate) fn join_command(invitation: &str, region: Option<&str>, secrets: &[String]) -> String {
    let secrets = String::from_iter(secrets.iter().map(|name| format!(" --secret {name}")));
    format!("baton join {invitation}{secrets} --region {}", region.unwrap_or("REGION"))
}

impl Data for Joined {
    fn table(&self) -> String {
        let mut text = format!("{} is a host of the cluster {}\n", self.host, self.cluster);
        if !self.start.is_empty() {
            text += &format!(
                "\nNo systemd starts its processes. Start them now, and at each boot before the databases:\n\n  {}\n",
                self.start.join("\n  ")
            );
        }
        for invitation in &self.invitations {
            text += &format!(
                "\nWithin an hour, run this on a host in a further region:\n\n  {}\n",
                join_command(invitation, None, &self.secrets)
            );
        }
        text + "\nOnce three hosts have joined, `baton discover` finds their databases.\n"
    }

    fn names(&self) -> Vec<String> {
        vec![self.host.clone()]
    }
}

/// What `baton leave` and `baton host retire` print.
#[derive(Debug, Serialize)]
pub(crate) struct Removed {
    pub(crate) host: String,
    pub(crate) changes: Vec<String>,
}

impl Data for Removed {
    fn table(&self) -> String {
        format!("{} belongs to no cluster now\n", self.host)
    }

    fn names(&self) -> Vec<String> {
        vec![self.host.clone()]
    }
}
