//! The timeline in a report, which anybody can check later without the cluster. The digest of each record covers all
//! earlier ones, so nothing can be changed or left out unless every later digest changes as well.

use std::collections::BTreeMap;

use baton_client::view::{EventKind, StepStatus, Time};
use baton_engine::event::{Event, TimelineEntry};
use baton_engine::stamp::Moment;
use baton_report::ReportEvent;
use serde::Deserialize;
use serde_json::{Value, json};

/// A timeline without a gap, and the digest of its last record.
#[derive(Debug)]
pub(crate) struct Timeline(Vec<TimelineEntry>, String);

/// A record as the cluster writes it.
#[derive(Deserialize)]
struct Line {
    sequence: u64,
    at: Moment,
    event: Event,
    digest: Digest,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Digest {
    /// Under cluster versions 1 and 2.
    Link(u64),
    Hash(String),
}

impl Timeline {
    /// Reads the records, and checks the chain.
    ///
    /// # Errors
    /// Which record was changed, or is missing.
    pub(crate) fn read(lines: &[String]) -> Result<Timeline, String> {
        let mut records: Vec<TimelineEntry> = Vec::with_capacity(lines.len());
        let mut before = String::new();
        for (line, number) in lines.iter().zip(1..) {
            let Line { sequence, at, event, digest } = serde_json::from_str(line).map_err(|error| {
                format!("event {number} cannot be read, perhaps because a newer Baton wrote it: {error}")
            })?;
            if sequence != number {
                return Err(format!("event {number} is missing: event {sequence} is in its place"));
            }
            let link = records.last().map_or(0, |last: &TimelineEntry| last.digest);
            let (link, written) = match digest {
                Digest::Link(link_written) => {
                    (TimelineEntry::link(link, sequence, &at, &event), format!("{link_written:016x}"))
                }
                Digest::Hash(hash) => (0, hash),
            };
            let record = TimelineEntry { sequence, at, event, digest: link };
            before = record.hash(&before, &serde_json::to_string(&record.event).unwrap_or_default());
            if before != written {
                return Err(format!("event {number} was changed: `{}`", record.event.text()));
            }
            records.push(record);
        }
        match records.first() {
            Some(TimelineEntry { event: Event::RunStarted { .. }, .. }) => Ok(Timeline(records, before)),
            _ => Err("the timeline does not begin with the start of a run".into()),
        }
    }

    /// The number of events, and the digest of the last one, which covers all earlier ones.
    pub(crate) fn summary(&self) -> (usize, String) {
        (self.0.len(), self.1.clone())
    }

    /// Compares what the report says with the timeline.
    ///
    /// # Errors
    /// What differs.
    pub(crate) fn check_report(&self, report: &Value) -> Result<(), String> {
        let ends = self.0.iter().rev().find_map(|record| match &record.event {
            Event::RunEnded { status, .. } => Some(status.word()),
            _ => None,
        });
        if !report["ended_at"].is_null() && report["status"].as_str() != ends {
            let ends = ends.map_or_else(|| "has no end".to_owned(), |ends| format!("ends as {ends}"));
            let status = &report["status"];
            return Err(format!("the report says that the run ended as {status}, and the timeline {ends}"));
        }
        for (name, value) in self.facts(!report["ended_at"].is_null()) {
            if let Some(said) = report.get(name).filter(|said| **said != value) {
                return Err(format!(
                    "the report says that `{name}` is {said}, and the timeline says {value}"
                ));
            }
        }
        self.check_steps(report)?;
        let notes = self.events_matching(|event| matches!(event, Event::NoteAdded { .. }));
        if json!(notes) != *report.get("notes").unwrap_or(&json!([])) {
            return Err("the notes in the report differ from the timeline".into());
        }
        for (name, is_meant) in [("decisions", is_decision as fn(&Event) -> bool), ("troubles", is_trouble)] {
            let said = self.events_matching(is_meant);
            if serde_json::to_value(&said).ok().as_ref() != Some(&report[name]) {
                return Err(format!("the {name} in the report differ from the timeline"));
            }
        }
        Ok(())
    }

    /// What the report and the timeline both say of the run.
    fn facts(&self, has_ended: bool) -> Vec<(&'static str, Value)> {
        let at = |record: &TimelineEntry| json!(Time::from_ms(record.at.stamp.wall_ms));
        let mut facts = Vec::new();
        if let Some(first @ TimelineEntry { event: Event::RunStarted { plan, version, operator }, .. }) =
            self.0.first()
        {
            facts.extend([
                ("plan", json!(plan)),
                ("plan_version", json!(version)),
                ("operator", json!(operator)),
                ("started_at", at(first)),
            ]);
        }
        let takeovers = self.0.iter().filter(|record| matches!(record.event, Event::RunTakenOver { .. }));
        facts.push(("takeovers", json!(takeovers.count())));
        let ended = self.0.iter().rfind(|record| matches!(record.event, Event::RunEnded { .. }));
        facts.extend(ended.filter(|_| has_ended).map(|ended| ("ended_at", at(ended))));
        facts
    }

    /// Compares how steps have ended, where the timeline says that an agent did them.
    fn check_steps(&self, report: &Value) -> Result<(), String> {
        let mut ends: BTreeMap<&str, Option<StepStatus>> = BTreeMap::new();
        for record in &self.0 {
            match &record.event {
                Event::StepGranted { step, .. } => drop(ends.insert(step, None)),
                Event::StepSucceeded { step, .. } if ends.contains_key(step.as_str()) => {
                    ends.insert(step, Some(StepStatus::Succeeded));
                }
                Event::StepFailed { step, .. } if ends.contains_key(step.as_str()) => {
                    ends.insert(step, Some(StepStatus::Failed));
                }
                Event::StepUndone { step, .. } => drop(ends.remove(step.as_str())),
                _ => {}
            }
        }
        let Some(lines) = report["steps"].as_array() else { return Ok(()) };
        let said = lines.iter().filter_map(|line| line["step"].as_str().zip(line["status"].as_str()));
        let said: BTreeMap<_, _> = said.collect();
        for (step, end) in ends {
            let missing = || format!("step {step} is in the timeline, but not in the report");
            let said = StepStatus::from_name(said.get(step).ok_or_else(missing)?);
            if let (StepStatus::Succeeded | StepStatus::Failed, Some(end)) = (said, end)
                && said != end
            {
                return Err(format!(
                    "the report says that step {step} {said}, and the timeline says that it {end}"
                ));
            }
        }
        Ok(())
    }

    fn events_matching(&self, is_meant: fn(&Event) -> bool) -> Vec<ReportEvent> {
        let start_ms = self.0.first().map_or(0, |first| first.at.stamp.time_ms);
        let meant = self.0.iter().filter(|record| is_meant(&record.event));
        let said = meant.map(|record| ReportEvent {
            after_ms: record.at.stamp.time_ms.saturating_sub(start_ms),
            text: record.event.text(),
            reason: record.event.fields().remove("reason").filter(|reason| !reason.is_empty()),
        });
        said.collect()
    }
}

fn is_decision(event: &Event) -> bool {
    event.fields().contains_key("operator")
}

fn is_trouble(event: &Event) -> bool {
    baton_report::is_trouble(EventKind::from_name(event.kind()))
}

/// The lines of the timeline in a report that was written as JSON.
///
/// # Errors
/// Why it is no report.
pub(crate) fn lines(report: &Value) -> Result<Vec<String>, String> {
    let missing = "it has no timeline; write it with `baton run report RUN --format json`";
    let lines = report["timeline"].as_array().ok_or(missing)?;
    let texts: Option<_> = lines.iter().map(|line| line.as_str().map(str::to_owned)).collect();
    texts.ok_or_else(|| "its timeline is not a list of strings".into())
}

#[cfg(test)]
mod tests {
    use baton_engine::run::Status;
    use baton_engine::stamp::Stamp;

    use super::*;

    /// A timeline as cluster version 2 wrote it.
    fn linked_lines() -> Vec<String> {
        let mut before = 0;
        let record = |(event, sequence): (Event, u64)| {
            let at = at(sequence);
            before = TimelineEntry::link(before, sequence, &at, &event);
            serde_json::to_string(&TimelineEntry { sequence, at, event, digest: before }).expect("a line")
        };
        events().into_iter().zip(1..).map(record).collect()
    }

    fn at(sequence: u64) -> Moment {
        Moment { index: sequence, stamp: Stamp { time_ms: sequence * 1000, wall_ms: 5 } }
    }

    fn events() -> [Event; 3] {
        [
            Event::RunStarted { plan: "shop".into(), version: 1, operator: "ana".into() },
            Event::RunPaused { reason: "lunch".into() },
            Event::RunEnded { status: Status::Succeeded, reason: None },
        ]
    }

    fn lines() -> Vec<String> {
        let mut digest = String::new();
        let line = |(event, sequence): (Event, u64)| {
            let record = TimelineEntry { sequence, at: at(sequence), event, digest: 0 };
            digest = record.hash(&digest, &serde_json::to_string(&record.event).expect("an event"));
            json!({"sequence": sequence, "at": record.at, "event": record.event, "digest": digest})
                .to_string()
        };
        events().into_iter().zip(1..).map(line).collect()
    }

    #[test]
    fn a_changed_or_missing_event_is_named() {
        for whole in [lines(), linked_lines()] {
            assert_eq!(Timeline::read(&whole).expect("it is whole").summary().0, 3);
            let mut changed = whole.clone();
            changed[1] = changed[1].replace("lunch", "a fire");
            assert!(Timeline::read(&changed).unwrap_err().starts_with("event 2 was changed"));
            let shorter = [whole[0].clone(), whole[2].clone()];
            assert!(Timeline::read(&shorter).unwrap_err().starts_with("event 2 is missing"));
            assert!(Timeline::read(&whole[1..]).is_err() && Timeline::read(&[]).is_err());
        }
    }

    #[test]
    fn a_report_cannot_say_something_else() {
        let timeline = Timeline::read(&lines()).expect("it is whole");
        let started = json!({"after_ms": 0, "text": "ana started the run of shop version 1", "reason": null});
        let troubles = json!([{"after_ms": 1000, "text": "the run is paused: lunch", "reason": null}]);
        let report = |status: &str, troubles: &Value| json!({"ended_at": "1970-01-01T00:00:00.005Z", "status": status, "decisions": [started], "troubles": troubles});
        assert_eq!(timeline.check_report(&report("succeeded", &troubles)), Ok(()));
        assert!(
            timeline.check_report(&report("failed", &troubles)).unwrap_err().contains("ends as succeeded")
        );
        assert!(timeline.check_report(&report("succeeded", &json!([]))).unwrap_err().contains("troubles"));
        let mut other = report("succeeded", &troubles);
        other["operator"] = json!("kim");
        assert!(timeline.check_report(&other).unwrap_err().contains("`operator` is \"kim\""));
    }
}
