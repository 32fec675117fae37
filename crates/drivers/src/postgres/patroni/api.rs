//! Patroni's REST API. Its status codes show only what a member intends, so the driver asks the server for its role.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::call::{Address, Values};
use crate::exit::one_line;
use crate::host::files;
use crate::net::connect_tcp;
use crate::net::tls::{Tls, handshake};
use crate::postgres::side::Side;
use crate::runtime::block_on;

const READ_TIMEOUT: Duration = Duration::from_millis(1200);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
const ACTION_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_ANSWER_BYTES: usize = 1 << 20;
const MAX_CONFLICTS: usize = 5;
/// Patroni reads this as true, and `patronictl` never writes it. So Baton knows its own pause, and any `resume` ends that.
pub(super) const HOLD: &str = "yes";
/// The key under which a hold keeps the settings that it has removed.
pub(super) const SAVED: &str = "baton_hold";

/// The API of one member.
pub(super) struct Api<'a> {
    values: &'a Values,
    address: Address,
}

/// What a member says about itself.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Own {
    pub(super) state: String,
    pub(super) pause: bool,
    /// In Unix seconds.
    pub(super) dcs_last_seen: u64,
    pub(super) xlog: Positions,
    #[serde(skip)]
    pub(super) has_lock: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Positions {
    received_location: Option<u64>,
    replayed_location: Option<u64>,
}

/// The settings that all members of a cluster share. People write their values in many forms.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Config(Value);

#[derive(Debug, Deserialize)]
pub(super) struct Cluster {
    pub(super) members: Vec<Member>,
    pub(super) scheduled_switchover: Option<Value>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Member {
    pub(super) name: String,
    role: String,
    state: String,
    api_url: String,
    tags: Value,
    pub(super) host: String,
    pub(super) port: u16,
}

impl Positions {
    pub(super) fn highest(&self) -> u64 {
        self.received_location.max(self.replayed_location).unwrap_or(0)
    }
}

impl Config {
    /// The copy that Patroni keeps in the data directory.
    pub(super) fn stored(side: &Side) -> Result<Config> {
        let text = files::read(&side.file("patroni.dynamic.json"))?;
        serde_json::from_str(&text.with_context(|| format!("Patroni has never run in {side}"))?)
            .context("patroni.dynamic.json is damaged")
    }

    /// A value as a text, which is empty if it is missing. `path` is such as `/standby_cluster/host`.
    pub(super) fn text(&self, path: &str) -> String {
        match self.0.pointer(path) {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        }
    }

    pub(super) fn is_on(&self, path: &str) -> bool {
        ["true", "on", "yes", "1", "quorum"].contains(&self.text(path).to_lowercase().as_str())
    }

    pub(super) fn seconds(&self, name: &str) -> Option<u64> {
        self.text(&format!("/{name}")).parse().ok()
    }

    pub(super) fn is_standby(&self) -> bool {
        ["host", "port", "restore_command"]
            .iter()
            .any(|key| !self.text(&format!("/standby_cluster/{key}")).is_empty())
    }

    pub(super) fn has_saved(&self) -> bool {
        self.0[SAVED].is_object()
    }

    /// That of a standby cluster, also during a hold.
    pub(super) fn standby_section(&self) -> Option<&Value> {
        self.0[SAVED].get("standby_cluster").or(self.0.get("standby_cluster").filter(|_| self.is_standby()))
    }

    /// The value outside of a hold.
    pub(super) fn use_pg_rewind(&self) -> &Value {
        &self.0[if self.has_saved() { SAVED } else { "postgresql" }]["use_pg_rewind"]
    }

    pub(super) fn is_held(&self) -> bool {
        self.text("/pause") == HOLD
    }

    pub(super) fn is_paused_by_person(&self) -> bool {
        self.is_on("/pause") && !self.is_held()
    }

    /// The slot from which a standby cluster reads.
    pub(super) fn slot(&self) -> String {
        self.standby_section()
            .and_then(|section| section["primary_slot_name"].as_str())
            .unwrap_or_default()
            .to_owned()
    }

    pub(super) fn physical_slots(&self) -> Vec<String> {
        let slots = BTreeMap::<String, Value>::deserialize(&self.0["slots"]).unwrap_or_default();
        slots.into_iter().filter(|(_, slot)| slot["database"].is_null()).map(|(name, _)| name).collect()
    }
}

impl Cluster {
    pub(super) fn leader(&self) -> Option<&Member> {
        self.members.iter().find(|member| ["leader", "standby_leader"].contains(&member.role.as_str()))
    }
}

impl Member {
    pub(super) fn runs(&self) -> bool {
        ["running", "streaming", "in archive recovery"].contains(&self.state.as_str())
    }

    pub(super) fn may_lead(&self) -> bool {
        self.tags["nofailover"] != true
    }

    pub(super) fn server(&self) -> Address {
        Address { host: self.host.clone(), port: self.port }
    }
}

impl<'a> Api<'a> {
    pub(super) fn local(side: &'a Side) -> Result<Api<'a>> {
        Api::on(side, side.values.get("host"))
    }

    /// That on another host, with the port of this member's.
    pub(super) fn on(side: &'a Side, host: &str) -> Result<Api<'a>> {
        let port = side.values.get("api-port").parse().context("the value api-port is no port")?;
        Ok(Api { values: &side.values, address: Address { host: host.to_owned(), port } })
    }

    pub(super) fn of(side: &'a Side, member: &Member) -> Result<Api<'a>> {
        let url: Uri = member.api_url.parse().with_context(|| format!("{} has no API", member.name))?;
        let mut api = Api::on(side, url.host().unwrap_or(&member.host).trim_matches(['[', ']']))?;
        api.address.port = url.port_u16().unwrap_or(api.address.port);
        Ok(api)
    }

    pub(super) fn own(&self) -> Result<Own> {
        let (status, body) = self.send(Method::GET, "/leader", None, READ_TIMEOUT)?;
        Ok(Own { has_lock: status == StatusCode::OK, ..self.parse(status, &body)? })
    }

    pub(super) fn config(&self) -> Result<Config> {
        self.get("/config")
    }

    pub(super) fn cluster(&self) -> Result<Cluster> {
        self.get("/cluster")
    }

    /// Merges a change into the configuration, and returns the result. Only this member acts on it at once.
    pub(super) fn patch(&self, change: &Value) -> Result<Config> {
        let send = || self.send(Method::PATCH, "/config", Some(change), WRITE_TIMEOUT);
        let mut answer = send()?;
        for _ in 0..MAX_CONFLICTS {
            if answer.0 == StatusCode::CONFLICT {
                answer = send()?;
            }
        }
        self.require_success(answer)
    }

    /// Changes nothing. It makes the member act now, and returns the configuration as etcd has it.
    pub(super) fn wake(&self) -> Result<Config> {
        self.require_success(self.send(
            Method::PATCH,
            "/config",
            Some(&json!({"baton": null})),
            READ_TIMEOUT,
        )?)
    }

    pub(super) fn switch_over(&self, leader: &str, candidate: &str) -> Result<()> {
        self.post("/switchover", &json!({"leader": leader, "candidate": candidate}))
    }

    /// Gives a cluster without a leader this one, however far it is behind.
    pub(super) fn appoint(&self, candidate: &str) -> Result<()> {
        self.post("/failover", &json!({"candidate": candidate}))
    }

    pub(super) fn restart(&self) -> Result<()> {
        self.post("/restart", &json!({}))
    }

    fn post(&self, path: &str, order: &Value) -> Result<()> {
        match self.send(Method::POST, path, Some(order), ACTION_TIMEOUT)? {
            (status, _) if status.is_success() => Ok(()),
            (status, body) => Err(self.refusal(status, &body)),
        }
    }

    fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        self.require_success(self.send(Method::GET, path, None, READ_TIMEOUT)?)
    }

    fn require_success<T: DeserializeOwned>(&self, (status, body): (StatusCode, Bytes)) -> Result<T> {
        if status.is_success() { self.parse(status, &body) } else { Err(self.refusal(status, &body)) }
    }

    fn parse<T: DeserializeOwned>(&self, status: StatusCode, body: &[u8]) -> Result<T> {
        serde_json::from_slice(body).map_err(|_| self.refusal(status, body))
    }

    fn refusal(&self, status: StatusCode, body: &[u8]) -> anyhow::Error {
        let cause = match status {
            StatusCode::UNAUTHORIZED => "correct `api-user` and `api-password` under `with`".to_owned(),
            StatusCode::FORBIDDEN => "check its allowlist, and `api-cert` under `with`".to_owned(),
            StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE => "check its etcd".to_owned(),
            _ => one_line(&String::from_utf8_lossy(body)).chars().take(100).collect(),
        };
        anyhow!("Patroni at {} answers {status}; {cause}", self.address)
    }

    fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> Result<(StatusCode, Bytes)> {
        let mut request = Request::builder().method(method).uri(path).header(HOST, self.address.to_string());
        if body.is_some() {
            let login = format!("{}:{}", self.values.get("api-user"), self.values.variable("API_PASSWORD"));
            request = request
                .header(AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(login)))
                .header(CONTENT_TYPE, "application/json");
        }
        let request = request.body(Full::new(Bytes::from(body.map(Value::to_string).unwrap_or_default())))?;
        let Ok(answer) = block_on(async { timeout(limit, self.exchange(request)).await })? else {
            bail!("Patroni at {} does not answer in time; check it and its etcd", self.address)
        };
        answer.map_err(|error| {
            anyhow!(
                "Patroni at {} gives no answer: {error}; check it, and `api-port` and `api-tls` under `with`",
                self.address
            )
        })
    }

    async fn exchange(&self, request: Request<Full<Bytes>>) -> Result<(StatusCode, Bytes)> {
        let (Address { host, port }, authority) = (&self.address, self.values.get("api-tls"));
        let mut stream = connect_tcp(host, *port).await?;
        if !authority.is_empty() {
            let tls = Tls::trusting(authority).presenting(self.values.get("api-cert"), "");
            stream = handshake(&tls, host, stream).await?;
        }
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let (head, body) = sender.send_request(request).await?.into_parts();
        let (mut body, mut bytes) = (Limited::new(body, MAX_ANSWER_BYTES), Vec::new());
        // Patroni ends an answer by closing the connection, without the last message of TLS.
        while let Some(Ok(frame)) = body.frame().await {
            bytes.extend(frame.into_data().unwrap_or_default());
        }
        Ok((head.status, bytes.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_of_a_person_is_never_taken_for_a_hold() {
        for (pause, expected) in [
            (json!(null), [false, false]),
            (json!(true), [false, true]),
            (json!("on"), [false, true]),
            (json!(HOLD), [true, false]),
        ] {
            let config = Config(json!({"pause": pause}));
            assert_eq!([config.is_held(), config.is_paused_by_person()], expected, "{config:?}");
        }
    }

    #[test]
    fn a_cluster_that_was_promoted_by_hand_before_its_rewind_was_restored_is_no_standby() {
        let held = Config(json!({SAVED: {"standby_cluster": {"host": "peer"}}}));
        let promoted = Config(json!({SAVED: {"use_pg_rewind": true}}));
        assert_eq!([held, promoted].map(|config| config.standby_section().is_some()), [true, false]);
    }

    #[test]
    fn a_section_without_a_source_makes_no_standby_cluster() {
        let is_standby = |section| Config(json!({"standby_cluster": section})).is_standby();
        let sections =
            [json!({"primary_slot_name": "a"}), json!({"port": 5432}), json!({"restore_command": "cp"})];
        assert_eq!(sections.map(is_standby), [false, true, true]);
    }
}
