//! `baton trigger test`: replays past alerts through a trigger, and scores it against outages.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use baton_client::Client;
use baton_client::view::{Firing, Time, TriggerTest};
use baton_engine::Stamp;
use baton_engine::automations::{FiringResult, ReceivedSignal, would_fire};
use baton_engine::command::Signal;
use baton_engine::stamp::Moment;
use baton_plan::Automation;
use baton_plan::automation::{Trigger, When};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use jiff::ZonedDateTime;
use serde_json::json;

use crate::arguments::connection::duration;
use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output;
use crate::plans::plan_file::{invalid, read, read_text};
use crate::plans::templates::Templates;
use crate::prediction::outages;
use crate::prediction::prometheus::{PastAlerts, Prometheus};
use crate::prediction::rules::{self, Labels};
use crate::prediction::score::{Occurrence, Past, Score};
use crate::render::ScoredTest;

/// Flags of `baton trigger test`.
#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// A trigger file; - is stdin
    #[arg(value_parser = file_name::parser())]
    file: String,
    /// How far to look back
    #[arg(long, value_name = "DURATION", default_value = "720h", value_parser = duration)]
    since: Duration,
    /// Evaluate --rules on the data of this Prometheus, instead of using the recorded signals
    #[arg(long, value_name = "URL", requires = "rules")]
    prometheus: Option<String>,
    /// Send this tenant in the header X-Scope-OrgID, for Mimir and Cortex
    #[arg(long, value_name = "NAME", requires = "prometheus")]
    tenant: Option<String>,
    /// A Prometheus rule file with the alert of the trigger
    #[arg(long, value_name = "FILE", value_parser = file_name::parser(), requires = "prometheus")]
    rules: Option<String>,
    /// More outages, one per line as TIME,REGION
    #[arg(long, value_name = "FILE", value_parser = file_name::parser())]
    outages: Option<String>,
    /// Count only --outages, even if a cluster is configured
    #[arg(long, requires = "prometheus")]
    no_cluster: bool,
    /// An alert is a false alarm unless an outage follows within this time
    #[arg(long, value_name = "DURATION", default_value = "2h", value_parser = duration)]
    ahead: Duration,
    /// Exit with 3 after a missed outage or a false alarm, or if the data has no outage
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    query: QueryArgs,
}

/// What a trigger would have done in a span of time.
struct Replay {
    test: TriggerTest,
    warnings: Vec<Occurrence>,
    data_ms: RangeInclusive<i64>,
}

pub(super) async fn run(arguments: TestArgs) -> Result<Exit, Failure> {
    let TestArgs { file, since, strict, query: QueryArgs { connection, output }, .. } = arguments;
    let cluster = if arguments.no_cluster { None } else { connection.client_if_named()? };
    let (now, bytes) = (ZonedDateTime::now(), read(&file)?);
    let source = String::from_utf8_lossy(&bytes);
    let checked = Templates::default().check_automation(&bytes, cluster.as_ref()).await?;
    let automation = checked.map_err(|problems| invalid(&source, &file, &problems))?;
    let Automation::Trigger(trigger @ Trigger { when: When::Signal { labels, matchers }, .. }) = &automation
    else {
        if strict || arguments.rules.is_some() || arguments.outages.is_some() {
            return Err(Failure::usage(format!(
                "{file} cannot be scored, because it is not a trigger with `when.signal`"
            )));
        }
        return output::print(&connection.client()?.test_trigger(&source, since).await?, output);
    };
    let listed = arguments.outages.map(|file| read_outages(&file, &now)).transpose()?.unwrap_or_default();
    let window_ms =
        now.saturating_sub(since).timestamp().as_millisecond().max(0)..=now.timestamp().as_millisecond();
    let style = ProgressStyle::with_template("{bar:30} {pos} of {len} queries, {elapsed}");
    let bar = ProgressBar::new(0)
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
        .with_finish(ProgressFinish::AndClear);
    let past =
        match &cluster {
            Some(client) => outages::fetch(client, trigger, since, &bar).await.map_err(|failure| {
                match arguments.prometheus {
                    Some(_) => failure
                        .hint("to score without the outages that the cluster has recorded, add --no-cluster"),
                    None => failure,
                }
            })?,
            None => Past::default(),
        };
    let mut past = Past { listed, ..past };
    let is_watched = |region: &String| {
        let own = Labels::from([("region".to_owned(), region.clone())]);
        labels.get("region").is_none_or(|only| only.eq_ignore_ascii_case(region))
            && matchers.0.iter().all(|matcher| matcher.label() != "region" || matcher.matches(&own))
    };
    for outages in [&mut past.listed, &mut past.recorded] {
        outages.retain(|outage| outage.region.as_ref().is_none_or(is_watched));
    }
    let Replay { test, warnings, data_ms } = match arguments.prometheus.zip(arguments.rules) {
        Some((url, file)) => {
            let rules = rules::parse(&String::from_utf8_lossy(&read(&file)?), labels);
            let rules =
                rules.map_err(|why| Failure::usage(format!("cannot use the rule file {file}: {why}")))?;
            replay_alerts(
                trigger,
                Prometheus::parse(&url, arguments.tenant)?.past_alerts(&rules, window_ms, &bar).await?,
            )
        }
        None => {
            let client = connection.client()?;
            let test = client.test_trigger(&source, since).await?;
            let records = past.recorded.iter().map(|outage| outage.at_ms).chain(test.from.map(Time::as_ms));
            let from_ms = records.min().unwrap_or(i64::MAX).clamp(*window_ms.start(), *window_ms.end());
            let warnings = locate_warnings(&client, &test, labels, &past, since).await?;
            Replay { test, warnings, data_ms: from_ms..=*window_ms.end() }
        }
    };
    drop(bar);
    let ahead_ms = u64::try_from(arguments.ahead.as_millis()).unwrap_or(u64::MAX);
    let score = Score::new(warnings, past, data_ms, ahead_ms);
    let flaw = score.flaw().filter(|_| strict);
    output::print(&ScoredTest { test, score }, output)?;
    flaw.map_or(Ok(Exit::Done), |flaw| Err(Failure::new(Exit::InvalidPlan, flaw)))
}

fn read_outages(file: &str, now: &ZonedDateTime) -> Result<Vec<Occurrence>, Failure> {
    outages::parse(&read_text(file)?, now).map_err(|why| {
        Failure::usage(format!("{file} is not a list of outages: {why}"))
            .hint("write one outage per line, such as 2026-12-20T03:15:00Z,east")
    })
}

/// Lets the engine decide about the alerts, as it does about recorded signals.
fn replay_alerts(trigger: &Trigger, PastAlerts { alerts, data_ms }: PastAlerts) -> Replay {
    let mut signals = Vec::new();
    for ((at_ms, labels), index) in alerts.iter().zip(0..) {
        let at = Moment { index, stamp: Stamp { time_ms: at_ms.unsigned_abs(), wall_ms: *at_ms } };
        let name = labels.get("alertname").cloned().unwrap_or_default();
        let signal = Signal { name, labels: labels.clone(), source: "prometheus".into(), resolved: false };
        signals.push(Arc::new(ReceivedSignal { at, signal }));
    }
    let (mut firings, mut warnings) = (Vec::new(), Vec::new());
    for firing in would_fire(&signals, trigger, 0) {
        let (at_ms, labels) = &alerts[firing.at.index as usize];
        let (result, region) = (firing.result.word().to_owned(), labels.get("region"));
        let reason = if let FiringResult::Held(reason) = firing.result { Some(reason) } else { None };
        warnings.extend(reason.is_none().then(|| Occurrence::new(*at_ms, region.cloned())));
        let cause = firing.cause + &region.map(|region| format!(" for {region}")).unwrap_or_default();
        firings.push(Firing {
            at: Some(Time::from_ms(*at_ms)),
            cause,
            result,
            run: None,
            run_status: None,
            reason,
        });
    }
    let from = Some(Time::from_ms(*data_ms.start()));
    Replay {
        test: TriggerTest { firings, signals: alerts.len() as u64, from, revision: 0 },
        warnings,
        data_ms,
    }
}

/// The firings that were not held, with their regions. A firing has no labels, so this asks for the signals of each region.
async fn locate_warnings(
    client: &Client,
    test: &TriggerTest,
    labels: &Labels,
    past: &Past,
    since: Duration,
) -> Result<Vec<Occurrence>, Failure> {
    let fired = test.firings.iter().filter(|firing| firing.reason.is_none()).filter_map(|firing| firing.at);
    let mut warnings =
        Vec::from_iter(fired.map(|at| Occurrence::new(at.as_ms(), labels.get("region").cloned())));
    let mut locate = |times_ms: Vec<i64>, region: &str| {
        for at_ms in times_ms {
            if let Some(warning) = warnings.iter_mut().find(|one| one.at_ms == at_ms && one.region.is_none())
            {
                warning.region = Some(region.to_owned());
            }
        }
    };
    let known = client.list_regions(false).await?.regions.into_iter().map(|one| one.region);
    let named =
        past.listed.iter().chain(&past.recorded).chain(&past.started).filter_map(|one| one.region.clone());
    for region in BTreeSet::from_iter(known.chain(named)) {
        let mut when = json!({"signal": labels});
        when["signal"]["region"] = json!(region);
        locate(outages::signal_times(client, when, since).await?, &region);
    }
    // Older coordinators have no matchers, so an unknown region counts as none there.
    let others = outages::signal_times(client, json!({"matchers": ["region=~\".+\""]}), since).await;
    locate(others.unwrap_or_default(), "another region");
    Ok(warnings)
}
