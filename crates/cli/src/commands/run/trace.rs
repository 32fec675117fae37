//! `baton run trace`: a run as a trace, for Jaeger, Tempo and whatever else reads OpenTelemetry.

use baton_client::view::{AttemptView, Outcome, RunStatus, RunView, StepStatus, StepView, Time};
use baton_engine::trace::span_id;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::output;

/// Flags of `baton run trace`.
#[derive(Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The run's id
    run: String,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) async fn run(arguments: TraceArgs) -> Result<Exit, Failure> {
    let run = arguments.connection.client()?.get_run(&arguments.run, false).await?;
    let Some(trace) = run.trace_id.clone() else {
        let why = format!("{} has no trace: it was started before the cluster supported traces", run.run);
        return Err(Failure::refused(why));
    };
    output::write_json(&Traces::of(&run, &trace))?;
    Ok(Exit::Done)
}

/// The run in OTLP/JSON. Its spans are made while they are written, because there can be very many.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Traces<'a> {
    resource_spans: [ResourceSpans<'a>; 1],
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ResourceSpans<'a> {
    resource: Value,
    scope_spans: [ScopeSpans<'a>; 1],
}

#[derive(Serialize)]
struct ScopeSpans<'a> {
    scope: Value,
    spans: Spans<'a>,
}

struct Spans<'a> {
    run: &'a RunView,
    trace: &'a str,
}

impl<'a> Traces<'a> {
    fn of(run: &'a RunView, trace: &'a str) -> Self {
        let scope = ScopeSpans { scope: json!({"name": "baton"}), spans: Spans { run, trace } };
        let resource = json!({"attributes": [attribute("service.name", &json!("baton"))]});
        Traces { resource_spans: [ResourceSpans { resource, scope_spans: [scope] }] }
    }
}

impl Serialize for Spans<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(spans(self.run, self.trace))
    }
}

// The status codes of spans.
const UNSET: u8 = 0;
const OK: u8 = 1;
const ERROR: u8 = 2;

/// When something started, and when it ended.
type Times = (Option<Time>, Option<Time>);

/// A span for the run, one for each step below it, and one for each attempt below its step.
fn spans<'a>(run: &'a RunView, trace: &'a str) -> impl Iterator<Item = Value> {
    let whole = span_id(trace, "run");
    let now = Time::from_ms(run.started_at.map_or(0, Time::as_ms).saturating_add_unsigned(run.elapsed_ms));
    let span =
        move |id: &str, parent: &str, name: &str, times: Times, (state, code): (&str, u8), more: Value| {
            let nanos = |time: Time| format!("{}000000", time.as_ms());
            let mut attributes = vec![attribute("baton.status", &json!(state))];
            let more = more.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
            attributes.extend(more.map(|(key, value)| attribute(&format!("baton.{key}"), value)));
            json!({
                "traceId": trace, "spanId": id, "parentSpanId": parent, "name": name, "kind": 1,
                "startTimeUnixNano": times.0.map(nanos), "endTimeUnixNano": nanos(times.1.unwrap_or(now)),
                "attributes": attributes, "status": {"code": code},
            })
        };
    let about = json!({"run": run.run, "mode": run.mode, "drill": run.drill, "takeovers": run.takeovers, "reason": run.reason});
    let code = match run.status() {
        RunStatus::Succeeded | RunStatus::Undone => OK,
        RunStatus::Failed => ERROR,
        _ => UNSET,
    };
    let first = span(&whole, "", &run.plan, (run.started_at, run.ended_at), (&run.status, code), about);
    let begun = run.steps.iter().filter(|step| step.started_at.is_some());
    let of_step = move |step: &StepView| {
        let id = span_id(trace, &step.step);
        let parent = step.parent.as_deref().map_or_else(|| whole.clone(), |parent| span_id(trace, parent));
        let about =
            json!({"step": step.step, "kind": step.kind, "region": step.region, "reason": step.reason});
        let code = match step.status() {
            StepStatus::Succeeded | StepStatus::Skipped | StepStatus::Undone => OK,
            _ if step.is_in_trouble() => ERROR,
            _ => UNSET,
        };
        let own =
            span(&id, &parent, &step.step, (step.started_at, step.ended_at), (&step.status, code), about);
        let of_attempt = |attempt: &AttemptView| {
            let name = format!("{} attempt {}", step.step, attempt.attempt);
            let state = attempt.outcome.as_deref().unwrap_or("running");
            let about = json!({
                "agent": attempt.agent, "token": attempt.token, "direction": attempt.direction,
                "exit_code": attempt.exit_code, "reason": attempt.reason,
            });
            let code = attempt
                .outcome()
                .map_or(UNSET, |outcome| if outcome == Outcome::Succeeded { OK } else { ERROR });
            let own = span_id(trace, &attempt.token.to_string());
            span(&own, &id, &name, (attempt.started_at, attempt.ended_at), (state, code), about)
        };
        [own].into_iter().chain(step.attempts.iter().map(of_attempt)).collect::<Vec<_>>()
    };
    [first].into_iter().chain(begun.flat_map(of_step))
}

fn attribute(key: &str, value: &Value) -> Value {
    let value = match value {
        Value::String(text) => json!({"stringValue": text}),
        Value::Bool(holds) => json!({"boolValue": holds}),
        // 64-bit numbers are texts in this format.
        other => json!({"intValue": other.to_string()}),
    };
    json!({"key": key, "value": value})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::samples;

    #[test]
    fn every_span_has_its_parent_in_the_trace_and_an_attempt_the_id_that_its_processes_get() {
        let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
        let run = samples::in_doubt();
        let written = serde_json::to_value(Traces::of(&run, trace)).expect("JSON");
        let spans = written["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().expect("spans");
        let ids: Vec<_> = spans.iter().map(|span| span["spanId"].as_str().expect("an id")).collect();
        assert!(ids.iter().all(|id| id.len() == 16));
        for span in &spans[1..] {
            assert!(ids.contains(&span["parentSpanId"].as_str().expect("a parent")), "{span:#}");
        }
        let attempt = run.steps.iter().flat_map(|step| &step.attempts).next().expect("an attempt");
        assert!(ids.contains(&span_id(trace, &attempt.token.to_string()).as_str()));
        assert_eq!(spans[0]["name"], run.plan);
    }
}
