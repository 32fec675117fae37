//! What is answered without a cluster. `cli/tests/cluster/http.rs` has the rest.

use baton_client::{Client, Error, NoQuorum};
use http::Request;
use http_body::Frame;
use http_body_util::StreamBody;
use serde_json::{Value, json};

use crate::{Problem, Session, handle, handle_until_deposed};

const JSON: (&str, &str) = ("content-type", "application/json");
const START: &str = r#"{"plan": "shop"}"#;
const DECIDE: &str = "POST /api/v1/runs/a/decisions";
/// The status of a request that has passed all checks, because the session below redirects it.
const PASSED: u16 = 307;

fn follower() -> Result<Session, Problem> {
    let client = Client::connect(&["follower.invalid:7001"]).unwrap();
    Ok(Session { client, operator: None, redirect: Some("https://leader.invalid:7001".into()) })
}

async fn send(line: &str, headers: &[(&str, &str)], body: &str) -> (u16, Value) {
    let (method, path) = line.split_once(' ').unwrap();
    let request = Request::builder().method(method).uri(path);
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let response = handle(request.body(body.to_owned()).unwrap(), follower()).await;
    (response.status().as_u16(), serde_json::from_str(response.body()).unwrap())
}

#[tokio::test]
async fn malformed_requests_are_refused_with_the_cause() {
    let too_large = format!(r#"{{"plan": "{}"}}"#, "a".repeat(1 << 20));
    for (line, body, status, cause) in [
        ("GET /api/v2/runs", "", 404, "openapi.json"),
        ("GET /api/v1/runs/a/b", "", 404, "/api/v1/runs/a/b"),
        ("DELETE /api/v1/runs", "", 405, "GET, POST"),
        ("GET /api/v1/runs?plans=shop", "", 400, "unknown field `plans`"),
        ("GET /api/v1/runs?status=done", "", 400, "`succeeded`"),
        ("POST /api/v1/runs", "", 400, "missing field `plan`"),
        ("POST /api/v1/runs", r#"["shop"]"#, 400, "JSON object"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "dril": true}"#, 400, "unknown field `dril`"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "plan_version": 1.5}"#, 400, "whole number"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "plan_version": 2.0}"#, PASSED, "leader.invalid"),
        ("POST /api/v1/runs?drill=true", START, 400, "JSON body"),
        ("POST /api/v1/runs?idempotency_key=1f&drill=true", START, 400, "JSON body"),
        (
            "POST /api/v1/runs",
            r#"{"plan": "shop", "params": {"to": "a", "to": "b"}}"#,
            400,
            "`to` is given twice",
        ),
        ("POST /api/v1/runs", r#"{"plan": "shop", "params": {"width": 4}}"#, 400, "params.width"),
        ("GET /api/v1/runs?stale=True", "", 400, "stale"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "operator": "a\nb"}"#, 400, "printable"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "operator": " "}"#, 400, "`operator`"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "operator": "a\u202eb"}"#, 400, "`operator`"),
        ("POST /api/v1/runs", r#"{"plan": "shop", "roles": ["d\u200bba"]}"#, 400, "`roles`"),
        ("GET /api/v1/runs/a/logs", "", 400, "missing field `step`"),
        ("GET /api/v1/runs?limit=0", "", 400, "limit"),
        ("GET /api/v1/runs?plan=a&plan=b", "", 400, "`plan`"),
        (DECIDE, r#"{"decision": "approve"}"#, 422, "needs the field `step`"),
        (DECIDE, r#"{"decision": "pause", "step": "a"}"#, 422, "not take the field `step`"),
        (DECIDE, r#"{"decision": "skip", "step": "a", "reason": " "}"#, 422, "`reason`"),
        (DECIDE, r#"{"decision": "cancel", "question": 3}"#, 422, "`question`"),
        (DECIDE, r#"{"decision": "undo", "step": "", "question": 3}"#, PASSED, "leader.invalid"),
        ("POST /api/v1/runs", &too_large, 413, "1 MiB"),
        (DECIDE, r#"{"decision": "dance"}"#, 400, "`approve`"),
    ] {
        let (found, problem) = send(line, &[JSON], body).await;
        assert_eq!((found, &problem["status"]), (status, &json!(status)), "{line}: {problem}");
        assert!(problem["detail"].as_str().unwrap().contains(cause), "{line}: {problem}");
    }
    for keys in [&[""][..], &["\" \""], &["a", "b"]] {
        let headers: Vec<_> = keys.iter().map(|key| ("idempotency-key", *key)).chain([JSON]).collect();
        assert_eq!(send("POST /api/v1/runs", &headers, START).await.0, 400, "{keys:?}");
    }
    assert_eq!(send("POST /api/v1/runs", &[JSON], &format!("\u{feff}{START}\r\n")).await.0, PASSED);
}

#[tokio::test]
async fn a_write_keeps_its_key_through_every_redirect() {
    let redirect = async |method: &str, target: &str, session| {
        let request = Request::builder().method(method).uri(target).header(JSON.0, JSON.1);
        let leader = async { "https://leader.invalid:7001".to_owned() };
        let response = handle_until_deposed(request.body(START.to_owned()).unwrap(), session, leader).await;
        assert_eq!(response.status(), 307);
        response.headers()["location"].to_str().unwrap().replace("https://leader.invalid:7001", "")
    };
    let deposed = || {
        let client = Client::connect(&["127.0.0.1:1"]).unwrap();
        Ok(Session { client, operator: None, redirect: None })
    };
    assert_eq!(redirect("GET", "/api/v1/runs?plan=shop", deposed()).await, "/api/v1/runs?plan=shop");
    let first = redirect("POST", "/api/v1/runs", deposed()).await;
    assert!(first.starts_with("/api/v1/runs?idempotency_key="), "{first}");
    assert_eq!(redirect("POST", &first, deposed()).await, first);
    assert_eq!(redirect("POST", &first, follower()).await, first);
    assert_ne!(redirect("POST", "/api/v1/runs", deposed()).await, first);
}

#[tokio::test]
async fn pages_of_other_sites_cannot_write() {
    for (host, origin, status) in [
        ("127.0.0.1:7001", "http://other.example", 403),
        ("127.0.0.1:7001", "http://127.0.0.1:8000", 403),
        ("127.0.0.1:7001", "null", 403),
        ("rebound.example:7001", "http://rebound.example:7001", 403),
        ("127.0.0.1:7001", "http://127.0.0.1:7001", PASSED),
        ("[::1]:7001", "https://[::1]:7001", PASSED),
    ] {
        let headers = [JSON, ("host", host), ("origin", origin)];
        assert_eq!(send("POST /api/v1/runs", &headers, START).await.0, status, "{origin}");
    }
    for headers in [&[("content-type", "text/plain; application/json")][..], &[]] {
        assert_eq!(send("POST /api/v1/runs", headers, START).await.0, 415);
    }
}

#[tokio::test(start_paused = true)]
async fn a_body_that_never_ends_is_given_up() {
    let body = StreamBody::new(futures::stream::pending::<Result<Frame<&[u8]>, !>>());
    assert_eq!(handle(Request::post("/api/v1/runs").body(body).unwrap(), follower()).await.status(), 408);
}

#[test]
fn a_write_with_an_unknown_outcome_names_its_key() {
    let key = |may_be_written| {
        let (servers, reasons, request_id) = (Vec::new(), Vec::new(), Some("k-1".into()));
        let failure =
            NoQuorum { servers, waited: Default::default(), last: None, request_id, may_be_written, reasons };
        let response = Problem::from(Error::NoQuorum(failure)).into_response();
        assert!(response.status() == 503 && response.headers().contains_key("retry-after"));
        serde_json::from_str::<Value>(response.body()).unwrap()["idempotency_key"].clone()
    };
    assert_eq!((key(true), key(false)), (json!("k-1"), Value::Null));
}

#[tokio::test]
async fn the_document_defines_every_type_that_it_names() {
    let (status, document) = send("GET /api/v1/openapi.json", &[], "").await;
    assert_eq!(status, 200);
    let text = document.to_string();
    for reference in text.split(r##""$ref":"#"##).skip(1) {
        let pointer = reference.split('"').next().unwrap();
        assert!(document.pointer(pointer).is_some(), "{pointer}");
    }
    let run = &document["components"]["schemas"]["RunView"];
    assert!(run["required"].as_array().unwrap().contains(&json!("ended_at")), "null is never left out");
    let parameters = document["paths"]["/api/v1/runs"]["get"]["parameters"].to_string();
    assert!(parameters.contains("needs_person") && !parameters.contains("null"), "{parameters}");
}

#[tokio::test]
async fn the_document_lists_the_values_of_statuses() {
    let (_, document) = send("GET /api/v1/openapi.json", &[], "").await;
    let field = |name: &str, field: &str| &document["components"]["schemas"][name]["properties"][field];
    let values = |field: &Value| &document.pointer(&field["$ref"].as_str().unwrap()[1..]).unwrap()["enum"];
    assert_eq!(*values(field("Member", "role")), json!(["leader", "follower", "learner"]));
    let outcome = &field("AttemptView", "outcome")["anyOf"];
    assert_eq!(*values(&outcome[0]), json!(["succeeded", "failed", "unknown"]));
    assert_eq!(outcome[1]["type"], "null");
    assert_eq!(field("StartRequest", "mode")["default"], "ungraceful");
    assert_eq!(values(field("DecisionRequest", "decision"))[0], "pause");
    for name in ["RunView", "RunSummary", "DecisionResult", "StepView", "Agent", "Region", "Report"] {
        assert!(!values(field(name, "status")).as_array().expect(name).contains(&json!("other")), "{name}");
    }
    assert!(!document.to_string().contains("oneOf"), "client generators make no enum of it");
}
