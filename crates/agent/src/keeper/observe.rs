//! The keeper's metrics and health check.

use baton_identity::credentials::Credentials;
use baton_observe::{Check, Metric, Observed, Sample};

use super::Shared;
use super::side::{Side, Source};

fn count_sources(side: &Side) -> u8 {
    u8::from(side.hears(Source::Leader)) + u8::from(side.hears(Source::Peers))
}

impl Observed for Shared {
    fn metrics(&self) -> Vec<Metric> {
        let gauges = |name, help, value: fn(&Side) -> Option<f64>| {
            let sample = |(service, side): (&String, &Side)| {
                Some(Sample { labels: vec![("service", service.clone())], value: value(side)? })
            };
            Metric::gauges(
                name,
                help,
                Vec::from_iter(self.sides().iter().filter(|(_, side)| side.is_enforced()).filter_map(sample)),
            )
        };
        let mut metrics = vec![
            gauges("keeper_open", "Whether clients can reach the ports of a service on this host", |side| {
                Some(side.is_open().into())
            }),
            gauges(
                "keeper_sources",
                "How many of its two sources answer: the leader, and the other keepers",
                |side| Some(count_sources(side).into()),
            ),
            gauges(
                "keeper_lease_seconds",
                "The time until the side is fenced; absent if they have no timer",
                |side| Some(side.left_ms()? as f64 / 1000.0),
            ),
        ];
        metrics
            .extend(self.credentials.as_ref().and_then(Credentials::ends_s).map(Metric::certificate_expiry));
        metrics
    }

    fn checks(&self) -> Vec<Check> {
        let sides = self.sides();
        let alone = sides.iter().find(|(_, side)| side.is_enforced() && count_sources(side) == 0);
        vec![Check::new(
            "sources",
            alone.map(|(service, _)| {
                format!("neither the leader nor the other keepers have sent a lease of {service} lately")
            }),
        )]
    }
}
