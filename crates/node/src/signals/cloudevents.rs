//! CloudEvents 1.0 over HTTP: in the headers (binary mode), as one JSON object, or as a list of them.

use std::collections::BTreeMap;

use baton_api::SendSignalRequest;
use percent_encoding::percent_decode;
use serde::Deserialize;
use serde_json::{Map, Value};
use tonic::codegen::http::HeaderMap;

use super::ParsedSignal;

#[derive(Deserialize)]
struct Event {
    id: String,
    source: String,
    #[serde(rename = "type")]
    kind: String,
    /// The subject, the extensions and the data.
    #[serde(flatten)]
    rest: BTreeMap<String, Value>,
}

/// What the headers of an event begin with in binary mode.
const HEADER: &str = "ce-";

/// A signal for each event. Its labels are the attributes and the texts in its data. Source and id identify an event, so
/// a repeat has the same request id.
pub(super) fn read(headers: &HeaderMap, body: &[u8]) -> Result<Vec<ParsedSignal>, String> {
    let wrong = |error: serde_json::Error| format!("this is not an event of CloudEvents 1.0: {error}");
    let attributes = headers.iter().filter_map(|(name, value)| {
        let name = name.as_str().strip_prefix(HEADER)?;
        Some((name.to_owned(), Value::from(decode_attribute(value.as_bytes()))))
    });
    let mut attributes: Map<_, _> = attributes.collect();
    let events = if attributes.is_empty() {
        match serde_json::from_slice(body).map_err(wrong)? {
            Value::Array(events) => events,
            event => vec![event],
        }
    } else {
        attributes.extend(serde_json::from_slice(body).ok().map(|data: Value| ("data".to_owned(), data)));
        vec![Value::from(attributes)]
    };
    Ok(events.into_iter().map(|event| serde_json::from_value(event).map(signal).map_err(wrong)).collect())
}

/// The value of an attribute in a header: without quotes around it, and percent-decoded.
fn decode_attribute(value: &[u8]) -> String {
    let quoted = value.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\""));
    let plain = quoted.map(|text| {
        let mut letters = text.iter().copied();
        std::iter::from_fn(|| {
            letters.next().and_then(|one| if one == b'\\' { letters.next() } else { Some(one) })
        })
        .collect::<Vec<_>>()
    });
    percent_decode(plain.as_deref().unwrap_or(value)).decode_utf8_lossy().into_owned()
}

fn signal(event: Event) -> SendSignalRequest {
    let Event { id, source, kind, mut rest } = event;
    let data = match rest.remove("data") {
        Some(Value::Object(data)) => data.into_iter().collect(),
        _ => BTreeMap::new(),
    };
    let own = [("type", &kind), ("source", &source)].map(|(name, text)| (name.to_owned(), text.clone()));
    let texts = data.into_iter().chain(rest).filter_map(|(name, value)| Some((name, text(&value)?)));
    SendSignalRequest {
        request_id: format!("cloudevents/{source}/{id}"),
        name: kind,
        labels: texts.chain(own).collect(),
        source,
        resolved: false,
        since_ms: None,
    }
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use tonic::codegen::http::{HeaderName, HeaderValue};

    use super::*;

    const EVENT: &str = r#"{"specversion": "1.0", "id": "7", "source": "/cloud", "type": "region.down",
        "subject": "east", "data": {"region": "east", "zones": [1, 2], "severity": 3}}"#;

    fn headers(attributes: &[(&'static str, &'static str)]) -> HeaderMap {
        attributes
            .iter()
            .map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value)))
            .collect()
    }

    fn only(signals: Vec<ParsedSignal>) -> SendSignalRequest {
        assert_eq!(signals.len(), 1);
        signals.into_iter().next().unwrap().unwrap()
    }

    #[test]
    fn an_event_means_the_same_in_the_headers_and_in_the_body() {
        let none = HeaderMap::new();
        let structured = only(read(&none, EVENT.as_bytes()).unwrap());
        let headers = headers(&[
            ("ce-specversion", "1.0"),
            ("ce-id", "7"),
            ("ce-source", "/cloud"),
            ("ce-type", "region.down"),
            ("ce-subject", "east"),
        ]);
        let binary = only(read(&headers, br#"{"region": "east", "zones": [1, 2], "severity": 3}"#).unwrap());
        assert_eq!(structured, binary);
        assert_eq!(structured.request_id, "cloudevents//cloud/7");
        let labels = &structured.labels;
        assert_eq!((labels["region"].as_str(), labels["severity"].as_str()), ("east", "3"));
        assert!(!labels.contains_key("zones"));
        assert!(read(&none, b"no event").is_err());
    }

    #[test]
    fn a_batch_has_its_good_events_and_says_what_the_others_lack() {
        let batch = read(&HeaderMap::new(), format!(r#"[{EVENT}, {{"id": "8"}}]"#).as_bytes()).unwrap();
        assert_eq!(batch[0].as_ref().unwrap().name, "region.down");
        assert!(batch[1].as_ref().unwrap_err().contains("missing field `source`"), "{batch:?}");
        let unnamed = read(&headers(&[("ce-specversion", "1.0"), ("ce-id", "7")]), b"").unwrap();
        assert!(unnamed[0].as_ref().unwrap_err().contains("missing field `source`"), "{unnamed:?}");
    }

    #[test]
    fn attributes_in_headers_are_decoded() {
        for (sent, meant) in [
            ("east%20one", "east one"),
            ("Euro%20%e2%82%AC%20%F0%9F%98%80", "Euro € 😀"),
            ("50%25", "50%"),
            ("\"east one\"", "east one"),
            (r#""a \"b\" \\ c""#, r#"a "b" \ c"#),
            ("plain", "plain"),
        ] {
            assert_eq!(decode_attribute(sent.as_bytes()), meant, "{sent}");
        }
    }
}
