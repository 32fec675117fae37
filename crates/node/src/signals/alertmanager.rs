//! The webhook of Prometheus Alertmanager, version 4.

use std::collections::BTreeMap;

use baton_api::SendSignalRequest;
use baton_engine::command::ALERTMANAGER;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use tonic::codegen::http::HeaderMap;

use super::ParsedSignal;

#[derive(Deserialize)]
struct Webhook {
    /// Each is read by itself, so that a bad one does not hold up the others.
    alerts: Vec<Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Alert {
    status: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    starts_at: String,
    #[serde(default)]
    ends_at: String,
    /// Of the labels; the same at every Alertmanager.
    #[serde(default)]
    fingerprint: String,
}

/// One signal for each alert. An alert that is sent again, or by another Alertmanager of the same cluster, usually has the
/// same id. If its start was corrected, its labels still tell that it is the same.
pub(super) fn read(_: &HeaderMap, body: &[u8]) -> Result<Vec<ParsedSignal>, String> {
    let webhook: Webhook = serde_json::from_slice(body)
        .map_err(|error| format!("this is not a webhook of Alertmanager, version 4: {error}"))?;
    let signal = |alert: Alert| {
        let Alert { status, labels, starts_at, ends_at, fingerprint } = alert;
        let status = status.trim().to_lowercase();
        if !["firing", "resolved"].contains(&status.as_str()) {
            return Err(format!("the status of an alert is `firing` or `resolved`, and not `{status}`"));
        }
        if labels.is_empty() {
            return Err("an alert needs labels, by which it is recognized".to_owned());
        }
        let about = match fingerprint.is_empty() {
            true => format!("{labels:?}"),
            false => fingerprint,
        };
        let resolved = status == "resolved";
        let since: Result<Timestamp, _> = if resolved { &ends_at } else { &starts_at }.parse();
        Ok(SendSignalRequest {
            request_id: format!("alertmanager/{about}/{starts_at}/{status}"),
            name: labels.get("alertname").cloned().unwrap_or_else(|| "alert".into()),
            labels,
            source: ALERTMANAGER.into(),
            resolved,
            since_ms: Some(since.map_or(0, Timestamp::as_millisecond)),
        })
    };
    let read = |alert| serde_json::from_value(alert).map_err(|error| error.to_string()).and_then(signal);
    Ok(webhook.alerts.into_iter().map(read).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const BODY: &str = r#"{"version": "4", "status": "firing", "groupLabels": {}, "alerts": [
        {"status": "firing", "labels": {"alertname": "EastDown", "region": "east"}, "annotations": {"summary": "x"},
         "startsAt": "2026-01-01T00:00:00Z", "endsAt": "0001-01-01T00:00:00Z", "fingerprint": "c0ffee"},
        {"status": "resolved", "labels": {"alertname": "Slow"}, "startsAt": "2026-01-01T00:00:00Z",
         "endsAt": "2026-01-01T01:00:00.5+01:00"}]}"#;

    #[test]
    fn each_alert_is_a_signal_with_an_id_that_a_repeat_has_too() {
        let signals: Vec<_> =
            read(&HeaderMap::new(), BODY.as_bytes()).unwrap().into_iter().map(Result::unwrap).collect();
        assert_eq!(signals[0].request_id, "alertmanager/c0ffee/2026-01-01T00:00:00Z/firing");
        assert_eq!((signals[0].name.as_str(), signals[0].labels["region"].as_str()), ("EastDown", "east"));
        assert!(!signals[0].resolved && signals[1].resolved);
        let begin_ms = 1_767_225_600_000;
        assert_eq!((signals[0].since_ms, signals[1].since_ms), (Some(begin_ms), Some(begin_ms + 500)));
        assert!(read(&HeaderMap::new(), b"{}").unwrap_err().contains("alerts"));
    }

    #[test]
    fn a_bad_alert_is_refused_alone() {
        let body = BODY.replace(r#"{"alertname": "Slow"}"#, r#"{"alertname": 7}"#);
        let signals = read(&HeaderMap::new(), body.as_bytes()).unwrap();
        assert_eq!(signals[0].as_ref().unwrap().name, "EastDown");
        assert!(signals[1].as_ref().unwrap_err().contains("expected a string"), "{signals:?}");
        let body = BODY
            .replace("\"resolved\"", "\"over\"")
            .replace(r#""status": "firing", "labels""#, r#""status": "Firing", "labels""#);
        let signals = read(&HeaderMap::new(), body.as_bytes()).unwrap();
        assert!(signals[0].is_ok() && signals[1].as_ref().unwrap_err().contains("`over`"), "{signals:?}");
    }
}
