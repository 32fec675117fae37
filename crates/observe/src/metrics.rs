//! Metrics, and how Prometheus reads them.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

/// The type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A value that can rise and fall.
    Gauge,
    /// A value that only rises until the process restarts. Its name gets the suffix `_total` when it is encoded.
    Counter,
}

/// One value, with its labels.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    /// Names and values.
    pub labels: Vec<(&'static str, String)>,
    /// The value.
    pub value: f64,
}

/// A metric with all of its values.
#[derive(Debug, Clone, PartialEq)]
pub struct Metric {
    /// Its name without the prefix `baton_`.
    pub name: &'static str,
    /// Its help text, without a full stop.
    pub help: &'static str,
    /// Its type.
    pub kind: Kind,
    /// Its values.
    pub samples: Vec<Sample>,
}

impl Metric {
    /// A gauge with one value.
    pub fn gauge(name: &'static str, help: &'static str, value: f64) -> Metric {
        Metric { name, help, kind: Kind::Gauge, samples: vec![Sample { labels: Vec::new(), value }] }
    }

    /// A counter with one value.
    pub fn counter(name: &'static str, help: &'static str, value: f64) -> Metric {
        Metric { kind: Kind::Counter, ..Metric::gauge(name, help, value) }
    }

    /// When the certificate of a coordinator or an agent expires.
    #[expect(clippy::cast_precision_loss, reason = "Prometheus keeps numbers as floating-point numbers")]
    pub fn certificate_expiry(unix_s: i64) -> Metric {
        let help = "When the certificate of this process, its issuer or the root expires, Unix seconds";
        Metric::gauge("certificate_expiry_timestamp_seconds", help, unix_s as f64)
    }

    /// A gauge with a value for each set of labels.
    pub fn gauges(name: &'static str, help: &'static str, samples: Vec<Sample>) -> Metric {
        Metric { name, help, kind: Kind::Gauge, samples }
    }
}

/// The metrics of one moment, in the form in which the library that encodes them collects them.
#[derive(Debug)]
struct Snapshot(Vec<Metric>);

impl Collector for Snapshot {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for metric in &self.0 {
            let kind = match metric.kind {
                Kind::Gauge => MetricType::Gauge,
                Kind::Counter => MetricType::Counter,
            };
            let mut family = encoder.encode_descriptor(metric.name, metric.help, None, kind)?;
            for Sample { labels, value } in &metric.samples {
                let one = family.encode_family(labels)?;
                match metric.kind {
                    Kind::Gauge => ConstGauge::new(*value).encode(one)?,
                    Kind::Counter => ConstCounter::new(*value).encode(one)?,
                }
            }
        }
        Ok(())
    }
}

/// The text that Prometheus reads, in the OpenMetrics format.
pub(crate) fn encode_openmetrics(metrics: Vec<Metric>) -> Result<String, fmt::Error> {
    let mut registry = Registry::with_prefix("baton");
    registry.register_collector(Box::new(Snapshot(metrics)));
    crate::durations::register(&mut registry);
    let mut text = String::new();
    text::encode(&mut text, &registry)?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_written_as_prometheus_reads_them() {
        let live = |region: &str, value| Sample { labels: vec![("region", region.to_owned())], value };
        let metrics = vec![
            Metric::gauge("has_leader", "Whether a leader is known", 1.0),
            Metric::counter("leader_changes", "How often the leader changed", 3.0),
            Metric::gauges("agents", "Agents", vec![live("west", 2.0), live("a\"b\\c\nd", 0.5)]),
        ];
        let expected = "# HELP baton_has_leader Whether a leader is known\n\
                        # TYPE baton_has_leader gauge\n\
                        baton_has_leader 1.0\n\
                        # HELP baton_leader_changes How often the leader changed\n\
                        # TYPE baton_leader_changes counter\n\
                        baton_leader_changes_total 3.0\n\
                        # HELP baton_agents Agents\n\
                        # TYPE baton_agents gauge\n\
                        baton_agents{region=\"west\"} 2.0\n\
                        baton_agents{region=\"a\\\"b\\\\c\\nd\"} 0.5\n\
                        # EOF\n";
        let text = encode_openmetrics(metrics).expect("a text");
        assert!(text.contains(expected), "{text}");
    }
}
