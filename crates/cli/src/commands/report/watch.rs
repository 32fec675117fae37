//! `baton report watch`: would Baton have hurt, would it have helped, and what must be fixed first?

use std::collections::BTreeMap;

use baton_client::view::{Episode, WatchReport, WatchedOutage};
use baton_plan::duration::describe;
use baton_report::watch::{coverage, happened, harm, help, would, would_in};
use owo_colors::OwoColorize;
use serde::Serialize;

use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};
use crate::render::printable;

/// Flags of `baton report watch`.
#[derive(Debug, clap::Args)]
pub(crate) struct WatchArgs {
    /// Only this service [default: all that Baton has watched]
    service: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
}

#[derive(Debug, Serialize)]
struct Reports {
    /// By name.
    services: BTreeMap<String, WatchReport>,
}

pub(super) async fn run(WatchArgs { service, read }: WatchArgs) -> Result<Exit, Failure> {
    let (client, mut services) = (read.connection.client()?, BTreeMap::new());
    let names = match &service {
        Some(name) => vec![name.clone()],
        None => {
            let listed = client.list_services(read.stale).await?.services;
            listed.into_iter().filter(|one| one.watch.is_some()).map(|one| one.name).collect()
        }
    };
    for name in names {
        let report = client.get_service(&name, read.stale).await?.service.watch;
        services.extend(report.map(|report| (name, report)));
    }
    if services.is_empty() {
        let text = service.map_or("Baton has watched no service".to_owned(), |name| {
            format!("Baton has never watched {name}")
        });
        return Err(Failure::new(Exit::NotFound, text).hint("apply a file with `failover: watch`"));
    }
    output::print(&Reports { services }, read.output)
}

impl Data for Reports {
    fn table(&self) -> String {
        Vec::from_iter(self.services.iter().map(|(name, report)| render(name, report))).join("\n")
    }

    fn names(&self) -> Vec<String> {
        self.services.keys().cloned().collect()
    }
}

fn render(name: &str, report: &WatchReport) -> String {
    let until = report.until.map(|until| format!(" until {until}")).unwrap_or_default();
    let needless = report.episodes.iter().filter(|one| one.is_needless).flat_map(describe_episode);
    let outages = report.outages.iter().flat_map(describe_outage);
    let dropped = (report.dropped_episodes > 0)
        .then(|| format!("{} earlier ones are not kept.", report.dropped_episodes));
    let to_fix = if report.to_fix.is_empty() {
        vec!["Baton has found nothing.".to_owned()]
    } else {
        report.to_fix.clone()
    };
    let sections: [(&str, Vec<String>); 6] = [
        ("Would Baton have hurt?", [harm(report).join(" ")].into_iter().chain(needless).collect()),
        ("Would it have helped?", [help(report).join(" ")].into_iter().chain(outages).collect()),
        ("What must be fixed first?", to_fix),
        ("Not examined", report.not_examined.clone()),
        ("Blind time", vec![coverage(report)]),
        ("All episodes", report.episodes.iter().flat_map(describe_episode).chain(dropped).collect()),
    ];
    let mut text = format!("{name}, watched since {}{until}\n", report.since);
    for (title, lines) in sections.iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &format!("\n{}\n", title.bold());
        text.extend(lines.iter().map(|line| format!("  {}\n", printable(line))));
    }
    text
}

fn describe_episode(episode: &Episode) -> [String; 3] {
    [
        format!("{}: {}", episode.began_at, episode.cause),
        format!("  Baton would have: {}", would(episode)),
        format!("  What happened:    {}", happened(episode)),
    ]
}

fn describe_outage(outage: &WatchedOutage) -> Vec<String> {
    let so_far = if outage.ended_at.is_none() { " so far" } else { "" };
    let lines = [
        format!("{}, down for {}{so_far}: {}", outage.began_at, describe(outage.lasted_ms), outage.cause),
        format!("  Baton would have: {}", would_in(outage)),
    ];
    lines
        .into_iter()
        .chain(outage.episode.iter().map(|one| format!("  What happened:    {}", happened(one))))
        .collect()
}
