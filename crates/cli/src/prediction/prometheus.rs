//! Evaluates alerting rules over the past, with the range queries of Prometheus.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use baton_client::view::Time;
use baton_identity::oidc::http::{Limits, post_within};
use indicatif::ProgressBar;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::rules::{Labels, Rule};
use crate::failure::{Exit, Failure};

/// Prometheus refuses more than 11,000 points for a series, and also limits the samples of a whole query.
const POINTS_PER_QUERY: i64 = 2000;
const MAX_POINTS: i64 = 3_000_000;
const LIMITS: Limits =
    Limits { timeout: Duration::from_secs(60), answer_bytes: 256 << 20, requires_https: false };

#[derive(Debug, Clone)]
pub(crate) struct Prometheus {
    url: String,
    tenant: Option<String>,
}

/// The alerts that rules would have given.
pub(crate) struct PastAlerts {
    /// When each began to fire, oldest first.
    pub(crate) alerts: Vec<(i64, Labels)>,
    /// The first and the last time with data.
    pub(crate) data_ms: RangeInclusive<i64>,
}

#[derive(Deserialize)]
struct Answer {
    data: Option<Matrix>,
    error: Option<String>,
    warnings: Option<Vec<String>>,
    /// VictoriaMetrics sends this instead of a warning.
    #[serde(default, rename = "isPartial")]
    is_partial: bool,
}

impl Answer {
    /// Warnings that begin with `PromQL` only comment on the query.
    fn lacks_data(&self) -> bool {
        self.is_partial || self.warnings.iter().flatten().any(|warning| !warning.starts_with("PromQL "))
    }
}

#[derive(Deserialize)]
struct Matrix {
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    metric: Labels,
    values: Vec<(f64, IgnoredAny)>,
}

impl Series {
    #[expect(clippy::cast_possible_truncation, reason = "milliseconds since 1970")]
    fn times_ms(&self) -> impl Iterator<Item = i64> {
        self.values.iter().map(|(seconds, _)| (seconds * 1000.0).round() as i64)
    }
}

impl Prometheus {
    pub(crate) fn parse(url: &str, tenant: Option<String>) -> Result<Prometheus, Failure> {
        let url = url.trim().trim_end_matches('/');
        if !matches!(url.split_once("://"), Some(("http" | "https", _))) || url.contains(['@', '?', '#']) {
            return Err(Failure::usage(
                "--prometheus needs a URL such as http://prometheus:9090, without a password or a query",
            ));
        }
        if tenant
            .as_ref()
            .is_some_and(|name| name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_graphic()))
        {
            return Err(Failure::usage("--tenant needs a name such as shop, in ASCII and without spaces"));
        }
        Ok(Prometheus { url: url.to_owned(), tenant })
    }

    pub(crate) async fn past_alerts(
        &self,
        rules: &[Rule],
        window_ms: RangeInclusive<i64>,
        bar: &ProgressBar,
    ) -> Result<PastAlerts, Failure> {
        let pieces = rules.iter().map(|rule| split(rule, &window_ms)).collect::<Result<Vec<_>, _>>()?;
        bar.inc_length(pieces.iter().flatten().count() as u64);
        let (mut alerts, mut first_ms, mut last_ms) = (Vec::new(), i64::MAX, i64::MIN);
        for (rule, pieces) in rules.iter().zip(pieces) {
            let mut results: BTreeMap<Labels, Vec<i64>> = BTreeMap::new();
            for piece in pieces {
                let found = self.query(rule, &rule.expression, piece).await?;
                let data = self.query(rule, &rule.data_query(), piece).await?;
                for at_ms in found.iter().chain(&data).flat_map(Series::times_ms) {
                    (first_ms, last_ms) = (first_ms.min(at_ms), last_ms.max(at_ms));
                }
                for series in found {
                    results.entry(rule.alert_labels(&series.metric)).or_default().extend(series.times_ms());
                }
                bar.inc(1);
            }
            for (labels, mut times_ms) in results {
                times_ms.sort_unstable();
                alerts.extend(rule.firing_times(&times_ms).into_iter().map(|at_ms| (at_ms, labels.clone())));
            }
        }
        if first_ms > last_ms {
            let since = Time::from_ms(*window_ms.start());
            return Err(Failure::new(
                Exit::NotFound,
                format!("{} has no data for the metrics of the rules since {since}", self.url),
            )
            .hint("check the names of the metrics, or look further back with --since"));
        }
        alerts.sort();
        Ok(PastAlerts { alerts, data_ms: first_ms..=last_ms })
    }

    async fn query(&self, rule: &Rule, query: &str, piece_ms: [i64; 2]) -> Result<Vec<Series>, Failure> {
        let [start, end, step] =
            [piece_ms[0], piece_ms[1], rule.interval_ms].map(|ms| format!("{}.{:03}", ms / 1000, ms % 1000));
        let form = [("query", query), ("start", &start), ("end", &end), ("step", &step)];
        let failed = |why: String| {
            Failure::internal(why).hint("check that --prometheus is the address of a running Prometheus")
        };
        let headers = self.tenant.as_deref().map(|tenant| ("X-Scope-OrgID", tenant));
        let answer =
            post_within(&format!("{}/api/v1/query_range", self.url), headers.as_slice(), &form, LIMITS).await;
        let answer = answer.map_err(|error| failed(error.0))?;
        match answer.json::<Answer>() {
            Some(Answer { error: Some(error), .. }) => {
                Err(Failure::internal(format!("Prometheus cannot evaluate the rule {}: {error}", rule.name)))
            }
            Some(answer) if answer.lacks_data() => Err(Failure::internal(format!(
                "{} gave a partial answer for the rule {}",
                self.url, rule.name
            ))
            .hint("try again when all of its stores answer")),
            Some(Answer { data: Some(data), .. }) => Ok(data.result),
            _ => Err(failed(answer.describe_unexpected(&self.url))),
        }
    }
}

/// The first and last time of each query. They are multiples of the interval, so that a repeated test gives the same result.
fn split(rule: &Rule, window_ms: &RangeInclusive<i64>) -> Result<Vec<[i64; 2]>, Failure> {
    let (first, last) = (window_ms.start() / rule.interval_ms + 1, window_ms.end() / rule.interval_ms);
    if last - first > MAX_POINTS {
        return Err(Failure::usage(format!(
            "the rule {} would be evaluated more than {MAX_POINTS} times",
            rule.name
        ))
        .hint("look less far back with --since"));
    }
    let piece =
        |start: i64| [start, last.min(start + POINTS_PER_QUERY - 1)].map(|point| point * rule.interval_ms);
    Ok((first..=last).step_by(POINTS_PER_QUERY as usize).map(piece).collect())
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};

    #[tokio::test]
    async fn a_query_names_the_tenant() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let head = std::thread::spawn(move || {
            let lines = BufReader::new(listener.accept().unwrap().0).lines().map(Result::unwrap);
            Vec::from_iter(lines.take_while(|line| !line.is_empty()))
        });
        let rules =
            crate::prediction::rules::parse("groups: [{rules: [{alert: A, expr: up}]}]", &[].into()).unwrap();
        let prometheus = |tenant: &str| super::Prometheus::parse(&url, Some(tenant.into()));
        assert!(prometheus("a\r\nb").is_err());
        let _ = prometheus("shop").unwrap().query(&rules[0], "up", [0, 0]).await;
        assert!(head.join().unwrap().contains(&"x-scope-orgid: shop".into()));
    }

    #[test]
    fn a_comment_on_the_query_makes_no_answer_partial() {
        let lacks_data = |json| serde_json::from_str::<super::Answer>(json).unwrap().lacks_data();
        assert!(
            lacks_data(r#"{"warnings": ["remote_read: refused"]}"#) && lacks_data(r#"{"isPartial": true}"#)
        );
        assert!(!lacks_data(r#"{"warnings": ["PromQL info: no counter"]}"#) && !lacks_data("{}"));
    }

    #[test]
    fn the_pieces_have_each_evaluation_once() {
        let rules = crate::prediction::rules::parse(
            "groups: [{interval: 1s, rules: [{alert: A, expr: up}]}]",
            &[].into(),
        )
        .unwrap();
        assert_eq!(
            super::split(&rules[0], &(500..=2_001_900)).unwrap(),
            [[1000, 2_000_000], [2_001_000, 2_001_000]]
        );
        assert!(super::split(&rules[0], &(0..=i64::MAX)).is_err());
    }
}
