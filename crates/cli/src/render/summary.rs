//! The answer of `baton status`.

use std::fmt::Write as _;

use baton_client::view::{
    AgentStatus, ClusterStatus, Health, MoveList, MoveStatus, Region, RunSummary, Service, Time,
};
use baton_plan::duration::describe;
use baton_report::services::{headline, is_urgent, sort, worst};
use owo_colors::OwoColorize;
use serde::Serialize;

use super::printable;
use super::services::{health_style, join_paragraphs, render_list};
use crate::output::Data;

/// More services and runs are only counted, so that the first screen has the headline and the action.
const MAX_DESCRIBED: usize = 5;
const MAX_ROWS: usize = 12;

/// The services, the worst first, and all that waits for a person.
#[derive(Debug, Serialize)]
pub(crate) struct Summary {
    headline: String,
    /// The command with which a person should begin, if one is needed.
    next: Option<String>,
    pub(crate) services: Vec<Service>,
    /// The runs that wait for a person.
    runs: Vec<RunSummary>,
    cluster: ClusterStatus,
    /// A lost region and the services that wait for one command to leave it.
    #[serde(skip)]
    stranded: Option<(String, Vec<String>)>,
    #[serde(skip)]
    silent_since: Option<Time>,
}

impl Summary {
    pub(crate) fn new(
        cluster: ClusterStatus,
        mut services: Vec<Service>,
        mut runs: Vec<RunSummary>,
        moves: &MoveList,
        regions: &[Region],
    ) -> Summary {
        sort(&mut services);
        let waiting_in = |region: &String| {
            let planned = moves
                .moves
                .iter()
                .filter(|one| one.status() == MoveStatus::Planned && one.from.as_ref() == Some(region));
            let names = Vec::from_iter(planned.map(|one| one.service.clone()));
            let is_asked = services.iter().any(|one| one.needs_person && names.contains(&one.name));
            (is_asked && names.len() > 1).then(|| (region.clone(), names))
        };
        let stranded = moves.lost_regions.iter().find_map(waiting_in);
        let silent_since = stranded
            .as_ref()
            .and_then(|(name, _)| regions.iter().find(|one| one.region == *name)?.silent_since);
        runs.retain(|run| run.ended_at.is_none() && !moves.offers.contains(&run.run));
        let asking = services.iter().filter(|one| one.needs_person).find_map(|one| one.problems.first());
        let (headline, next) = match cluster.leader {
            None => (
                "Baton has no leader, so it recovers nothing, and cannot tell how the services are"
                    .to_owned(),
                Some("baton cluster status".to_owned()),
            ),
            Some(_) => (
                headline(&services)
                    .unwrap_or_else(|| "There is no service; `baton apply FILE` adds one".to_owned()),
                (stranded.as_ref().map(|(region, _)| format!("baton service move --from {region}")))
                    .or_else(|| Some(asking?.next.clone()))
                    .or_else(|| Some(format!("baton run show {}", runs.first()?.run))),
            ),
        };
        Summary { headline, next, services, runs, cluster, stranded, silent_since }
    }

    fn render_services(&self) -> String {
        let is_stranded = |name: &String| self.stranded.iter().any(|(_, names)| names.contains(name));
        // Lesser problems would hide an outage. The table still shows their services.
        let has_urgent = self.services.iter().any(is_urgent);
        let troubled = self.services.iter().filter(|one| {
            !one.problems.is_empty() && is_urgent(one) == has_urgent && !is_stranded(&one.name)
        });
        let mut texts = Vec::from_iter(self.stranded.iter().map(|(region, names)| {
            let (count, next) = (names.len(), self.next.as_deref().unwrap_or_default());
            let since = self.silent_since.map(|since| format!("  since: {since}\n")).unwrap_or_default();
            format!("{region} does not answer, and {count} services could leave it\n{since}  next: {next}\n")
        }));
        texts.extend(troubled.clone().take(MAX_DESCRIBED).map(render_service));
        if let more @ 1.. = troubled.count().saturating_sub(MAX_DESCRIBED) {
            texts.push(format!("and {more} more; `baton service list` has the problems of all\n"));
        }
        texts.join("\n")
    }

    fn render_runs(&self) -> String {
        let is_named = |run: &&RunSummary| {
            let command = format!("baton run show {}", run.run);
            let mut described =
                self.services.iter().take(MAX_DESCRIBED).filter_map(|one| one.problems.first());
            described.any(|problem| problem.next == command)
        };
        let runs = Vec::from_iter(self.runs.iter().filter(|run| !is_named(run)));
        let mut text = String::new();
        for RunSummary { run, reason, .. } in runs.iter().take(MAX_DESCRIBED) {
            let reason = reason.as_deref().map(|why| format!(": {}", printable(why))).unwrap_or_default();
            let _ = writeln!(text, "run {run} waits for a person{reason}\n  next: baton run show {run}");
        }
        if let more @ 1.. = runs.len().saturating_sub(MAX_DESCRIBED) {
            let _ = writeln!(text, "and {more} more; `baton run list --needs-person` lists all");
        }
        text
    }

    fn render_table(&self) -> String {
        let (shown, more) = self.services.split_at(self.services.len().min(MAX_ROWS));
        match more.len() {
            _ if shown.is_empty() => String::new(),
            0 => render_list(shown),
            count => format!("{}and {count} more; `baton service list` lists all\n", render_list(shown)),
        }
    }

    fn render_cluster(&self) -> String {
        let ClusterStatus { members, agents, warnings, .. } = &self.cluster;
        let reachable = members.iter().filter(|member| member.reachable).count();
        let live = agents.iter().filter(|agent| agent.status() == AgentStatus::Live).count();
        let coordinators = format!("{reachable} of {} coordinators", members.len());
        // Only a leader notices that an agent is gone.
        let counts = match self.cluster.leader {
            Some(_) => format!("{coordinators} and {live} of {} agents answer\n", agents.len()),
            None => format!("{coordinators} answer\n"),
        };
        let warnings =
            warnings.iter().map(|warning| format!("{}: {}\n", "warning".yellow(), printable(warning)));
        counts + &String::from_iter(warnings)
    }
}

/// The first problem of a service, the runs that work on it, and the action.
fn render_service(service: &Service) -> String {
    let mut text = String::new();
    let Some(problem) = service.problems.first() else { return text };
    let _ = writeln!(text, "{}", printable(&problem.what));
    if let Some(since) = service.down_since {
        let open = service.outages.first().filter(|outage| outage.ended_at.is_none());
        let length = open.map(|outage| format!(", for {}", describe(outage.lasted_ms))).unwrap_or_default();
        let _ = writeln!(text, "  since: {since}{length}");
    }
    for work in &service.work {
        let _ = writeln!(text, "  now: {} {}", work.run, work.purpose);
    }
    let _ = match service.is_handled {
        true => writeln!(text, "  next: wait; Baton calls a person if this lasts"),
        false => writeln!(text, "  next: {}", printable(&problem.next)),
    };
    // A question that stays for minutes must not hide that clients fail.
    for one in service
        .entry_points
        .iter()
        .filter(|one| service.needs_person && service.down_since.is_none() && !one.is_in_line)
    {
        let line = format!("{} {}", one.name, one.summary);
        if !problem.what.contains(&line) {
            let _ = writeln!(text, "  also: {}", printable(&line));
        }
    }
    text
}

impl Data for Summary {
    fn table(&self) -> String {
        let health = if self.cluster.leader.is_none() {
            Health::Down
        } else {
            worst(&self.services).map_or(Health::Paused, Service::health)
        };
        let headline = format!("{}\n", self.headline.style(health_style(health).bold()));
        if self.cluster.leader.is_none() {
            let next = format!("  next: {}\n", self.next.as_deref().unwrap_or_default());
            return join_paragraphs([headline + &next, self.render_cluster()]);
        }
        join_paragraphs([
            headline,
            self.render_services(),
            self.render_runs(),
            self.render_table(),
            self.render_cluster(),
        ])
    }

    fn names(&self) -> Vec<String> {
        let troubled = self.services.iter().filter(|service| service.health() != Health::Serving);
        troubled.map(|service| service.name.clone()).collect()
    }
}
