//! How long things take in this process, as histograms.

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use tracing::Subscriber;
use tracing::span::{Attributes, Id};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// The target of the spans that are measured.
pub const STAGE: &str = "stage";
/// The stage in which the log becomes durable. It has a metric of its own.
const SYNC_STAGE: &str = "fsync";

/// Creates a histogram with buckets from a tenth of a millisecond to half a minute.
fn histogram() -> Histogram {
    Histogram::new(exponential_buckets(0.0001, 2.0, 19))
}

type Stages = Family<Vec<(String, String)>, Histogram>;
static STAGES: LazyLock<Stages> = LazyLock::new(|| Family::new_with_constructor(histogram));
static SYNCS: LazyLock<Histogram> = LazyLock::new(histogram);
static TAKEOVERS: LazyLock<Histogram> = LazyLock::new(histogram);

/// Records a takeover: the time from the last message of the previous leader until this process became the leader.
pub fn record_takeover(time: Duration) {
    TAKEOVERS.observe(time.as_secs_f64());
}

/// Adds the histograms to the registry.
pub(crate) fn register(registry: &mut Registry) {
    let help = "From the last word of one leader until this coordinator led";
    registry.register("takeover_duration_seconds", help, TAKEOVERS.clone());
    let help = "How long the disk takes to make the log durable";
    registry.register("log_sync_duration_seconds", help, SYNCS.clone());
    let help = "How long the stages of a step take in this process";
    registry.register("stage_duration_seconds", help, STAGES.clone());
}

/// Measures the spans whose target is [`STAGE`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Stopwatch;

struct SpanStart(Instant);

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Stopwatch {
    fn on_new_span(&self, _: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        if let Some(span) = context.span(id) {
            span.extensions_mut().insert(SpanStart(Instant::now()));
        }
    }

    fn on_close(&self, id: Id, context: Context<'_, S>) {
        let Some(span) = context.span(&id) else { return };
        let Some(seconds) = span.extensions().get::<SpanStart>().map(|began| began.0.elapsed().as_secs_f64())
        else {
            return;
        };
        match span.name() {
            SYNC_STAGE => SYNCS.observe(seconds),
            stage => STAGES.get_or_create(&vec![("stage".to_owned(), stage.to_owned())]).observe(seconds),
        }
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn stages_are_counted_by_name() {
        let subscriber = tracing_subscriber::registry().with(Stopwatch);
        tracing::subscriber::with_default(subscriber, || {
            for _ in 0..2 {
                drop(tracing::debug_span!(target: STAGE, "tested"));
            }
        });
        let text = crate::metrics::encode_openmetrics(Vec::new()).expect("a text");
        assert!(text.contains("baton_stage_duration_seconds_count{stage=\"tested\"} 2\n"), "{text}");
    }
}
