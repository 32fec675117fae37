//! Finds the outages that really happened: in a file, and in the records of the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::view::{Mode, RunKind, StepStatus, Time};
use baton_client::{Client, Search};
use baton_plan::automation::Trigger;
use baton_plan::params::is_region;
use baton_plan::{Automation, builtin, check_automation};
use indicatif::ProgressBar;
use jiff::{Timestamp, ZonedDateTime};
use serde_json::{Value, json};

use super::score::{Occurrence, Past};
use crate::arguments::point_in_time::{date, parse_past};
use crate::failure::Failure;
use crate::report::inventory::rows;

/// The cluster records a silence after this time. An alert in between is no warning.
const SILENCE_DELAY_MS: i64 = 10_000;
const MAX_LISTED: usize = 10_000;

/// Parses lines of `TIME,REGION`, or a table with headings. Further columns are ignored.
pub(crate) fn parse(text: &str, now: &ZonedDateTime) -> Result<Vec<Occurrence>, String> {
    let rows = rows(text).map_err(|error| error.to_string())?;
    if rows.len() > MAX_LISTED {
        return Err(format!("it has more than {MAX_LISTED} lines"));
    }
    let mut rows = rows.iter().filter(|row| row.iter().any(|cell| !cell.is_empty())).peekable();
    let headings =
        rows.next_if(|row| !row.iter().any(|cell| cell.starts_with(|letter: char| letter.is_ascii_digit())));
    let (time, region) = headings.map_or(Ok((0, Some(1))), find_columns)?;
    let outage = |row: &csv::StringRecord| {
        let wrong = |cell: &str, what| format!("`{}` is not {what}", cell.escape_debug());
        let time = row.get(time).unwrap_or_default();
        let at = parse_time(time, now).ok_or_else(|| wrong(time, "a date with a time"))?;
        match region
            .and_then(|column| row.get(column))
            .filter(|region| !region.is_empty())
            .map(str::to_lowercase)
        {
            Some(region) if !is_region(&region) => Err(wrong(&region, "a region")),
            region => Ok(Occurrence::new(at.as_millisecond(), region)),
        }
    };
    rows.map(outage).collect()
}

/// The columns of the time and the region. A heading that is one of the known words wins over one that only contains it.
fn find_columns(headings: &csv::StringRecord) -> Result<(usize, Option<usize>), String> {
    let headings = Vec::from_iter(headings.iter().map(str::to_lowercase));
    let find = |words: &[&str]| {
        let has = |heading: &str, word: &str| {
            heading.split(|letter: char| !letter.is_alphabetic()).any(|part| part == word)
        };
        let whole = words.iter().find_map(|word| headings.iter().position(|heading| heading == word));
        whole.or_else(|| words.iter().find_map(|word| headings.iter().position(|heading| has(heading, word))))
    };
    let time = find(&["start", "started", "began", "time", "timestamp", "date", "when"]);
    let region = find(&["region", "site", "location", "datacenter", "dc", "where"]);
    let is_one_column = headings[1..].iter().all(String::is_empty);
    if region.is_none() && !(is_one_column && time.is_some()) {
        return Err(
            "its first line is no outage, and has no heading `region`; add that column, even if it is empty"
                .into(),
        );
    }
    Ok((time.unwrap_or(usize::from(region == Some(0))), region))
}

fn parse_time(text: &str, now: &ZonedDateTime) -> Option<Timestamp> {
    if let (10, Ok(seconds)) = (text.len(), text.parse()) {
        return Timestamp::from_second(seconds).ok();
    }
    date(text.split_once([' ', 'T', 't'])?.0)?;
    Some(parse_past(text, now).ok()?.timestamp())
}

/// The times of the recorded signals that meet the condition of a trigger.
pub(crate) async fn signal_times(client: &Client, when: Value, since: Duration) -> Result<Vec<i64>, Failure> {
    let spec = json!({"when": when, "then": {"plan": "any"}});
    let file =
        json!({"apiVersion": "baton/v1", "kind": "Trigger", "metadata": {"name": "score"}, "spec": spec});
    let firings = client.test_trigger(&file.to_string(), since).await?.firings;
    Ok(firings.iter().filter_map(|firing| firing.at.map(Time::as_ms)).collect())
}

/// Reads silent regions and real recoveries, and the runs that this trigger or one with the same condition has started.
pub(crate) async fn fetch(
    client: &Client,
    trigger: &Trigger,
    since: Duration,
    bar: &ProgressBar,
) -> Result<Past, Failure> {
    let (mut past, regions) = (Past::default(), client.list_regions(false).await?.regions);
    for region in regions.iter().map(|one| &one.region) {
        let silences = signal_times(client, json!({"region": region, "silent": "10s"}), since).await?;
        past.recorded.extend(
            silences.into_iter().map(|at_ms| Occurrence::new(at_ms - SILENCE_DELAY_MS, Some(region.clone()))),
        );
    }
    let triggers = client.list_automations("trigger", None, false).await?.automations;
    let mut fired = BTreeMap::new();
    for one in triggers {
        let is_alike = matches!(check_automation(&one.source, builtin()), Ok(Automation::Trigger(other)) if other.when == trigger.when);
        if is_alike || one.name == trigger.about.name {
            let shown = client.list_automations("trigger", Some(&one.name), false).await?.automations;
            fired.extend(
                shown.into_iter().flat_map(|one| one.firings).filter_map(|firing| firing.run.zip(firing.at)),
            );
        }
    }
    let mut search = Search::default();
    search.since = Some(since);
    loop {
        let page = client.find_runs(&search, false).await?;
        bar.inc_length(page.runs.len() as u64);
        for listed in page.runs.iter().inspect(|_| bar.inc(1)).filter(|run| !run.drill) {
            let run = client.get_kept_run(&listed.run, false).await?;
            // A run that nobody let begin has neither recovered nor prevented anything.
            let Some(run) = run.filter(|run| {
                run.steps
                    .iter()
                    .any(|step| step.started_at.is_some() || step.status() == StepStatus::Succeeded)
            }) else {
                continue;
            };
            let region = ["from", "region"].iter().find_map(|name| run.params.get(*name)).cloned();
            if let Some(at) = fired.get(&run.run) {
                past.started.push(Occurrence::new(at.as_ms(), region));
            } else if let (RunKind::Plan, Mode::Ungraceful, Some(at)) = (run.kind, run.mode(), run.started_at)
            {
                let unnoticed_ms =
                    run.recovery.since_outage_ms.unwrap_or(0).saturating_sub(run.recovery.elapsed_ms);
                let at_ms = at.as_ms().saturating_sub_unsigned(unnoticed_ms);
                past.recorded.push(Occurrence { at_ms, region, run: Some(run.run) });
            }
        }
        match page.runs.last().filter(|_| page.more) {
            Some(last) => search.filter.after = Some(last.run.clone()),
            None => return Ok(past),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outages_are_read_as_people_save_them() {
        let now = "2027-01-01T00:00[UTC]".parse().unwrap();
        let expected = Ok(vec![Occurrence::new(1_700_000_040_000, Some("east".into()))]);
        for text in [
            "2023-11-14T22:14:00Z,east",
            "Time;Region\r\n\r\n14.11.2023 22:14; East;disk\r\n;\r\n",
            "# all\n1700000040,east",
            "time,severity,region\n1700000040,high,east",
            "Failover region,Region,End time,Start time (UTC+0)\nwest,east,1700000099,1700000040",
        ] {
            assert_eq!(parse(text, &now), expected, "{text}");
        }
        assert!(parse("time,severity\n1700000040,high", &now).unwrap_err().contains("no heading `region`"));
        for text in
            ["22:14,east", "2023-11-14,east", "east,2023-11-14T22:14:00Z", "time,region\nyesterday,east"]
        {
            assert!(parse(text, &now).unwrap_err().contains("not a date with a time"), "{text}");
        }
    }
}
