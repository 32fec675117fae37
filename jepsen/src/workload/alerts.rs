//! Sends alerts as several Alertmanagers do. Each alert is repeated while it fires, goes to several coordinators, and
//! is resolved later. Sometimes one sender is late.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use baton_client::{Client, Error};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::{Session, WorkloadContext};

const TRIGGER: &str = "teams-alert";
const REGIONS: [&str; 4] = ["east", "west", "north", "south"];
const SERVICES: [&str; 3] = ["web", "mail", "search"];
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(40);
const FOR_EVER: Duration = Duration::from_secs(86_400);
/// Senders of one alert do not agree on when it began.
const MAX_START_SKEW_MS: i64 = 1500;

/// One restart, which must not be repeated.
pub(super) fn plan(world: &WorkloadContext) -> String {
    let restart = world.command("effect", "N", 200, &[]);
    super::plan(
        "teams-restart",
        "  params: {region: {type: region}, service: {type: string}, alert: {type: string}}\n  onFailure: continue\n",
        &[format!(
            "{{name: restart, region: \"${{params.region}}\", idempotent: false, command: {restart}}}"
        )],
    )
}

pub(super) fn trigger() -> String {
    super::trigger(
        TRIGGER,
        "{signal: {team: platform}}",
        "{plan: teams-restart, start: run, params: {region: \"${signal.region}\", service: \"${signal.service}\", alert: \
         \"${signal.alertname}\"}}",
        "{after: 3s, perDay: 1000, atOnce: 4, per: [service]}",
    )
}

struct Alert {
    name: String,
    labels: BTreeMap<&'static str, String>,
    began: Timestamp,
    lasts: Duration,
    stop: Arc<AtomicBool>,
}

pub(super) async fn send(mut session: Session) {
    let mut count = 0;
    while !session.is_over() {
        count += 1;
        let mut random = session.random.fork();
        let name = format!("Down-{}-{count}", session.number);
        let mut draw = |all: &[&str]| all[random.usize(..all.len())].to_owned();
        let (region, service) = (draw(&REGIONS), draw(&SERVICES));
        let team = "platform".into();
        let labels = [("alertname", name.clone()), ("team", team), ("region", region), ("service", service)];
        // Sometimes the alert is never resolved.
        let lasts = match random.u8(..40) {
            0 => FOR_EVER,
            _ => Duration::from_millis(random.u64(1500..9000)),
        };
        let stop = Arc::clone(&session.world.stop);
        let alert = Alert { name, labels: labels.into(), began: Timestamp::now(), lasts, stop };
        let client = session.client();
        let asked = json!({"alert": alert.name});
        session.record_call("alert", asked, alert.fire_and_resolve(&client, &mut random), Value::clone).await;
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

impl Alert {
    /// Fires, repeats and resolves an alert. Returns the actions that the trigger reported while the alert was firing.
    async fn fire_and_resolve(&self, client: &Client, random: &mut fastrand::Rng) -> Result<Value, Error> {
        let since = Instant::now();
        let mut taken = 0;
        while taken == 0 || since.elapsed() < self.lasts && !self.stop.load(Ordering::Relaxed) {
            for server in random.choose_multiple(client.servers(), 2) {
                let apart = SignedDuration::from_millis(random.i64(0..MAX_START_SKEW_MS));
                taken += u64::from(post(server, &self.body(self.began + apart, None)).await);
            }
            if taken == 0 && since.elapsed() > ACCEPT_TIMEOUT {
                return Err(Error::Other("no coordinator took the alert".into()));
            }
            tokio::time::sleep(Duration::from_millis(random.u64(200..1200))).await;
        }
        let did = self.effects(client).await;
        let (over, asked) = (Timestamp::now(), Instant::now());
        let (servers, resolved) = (client.servers(), self.body(self.began, Some(over)));
        while !post(&servers[random.usize(..servers.len())], &resolved).await {
            if asked.elapsed() > ACCEPT_TIMEOUT {
                return Err(Error::Other("no coordinator took the end of the alert".into()));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        // Another sender has not noticed yet.
        if random.bool() {
            post(&client.servers()[0], &self.body(self.began, None)).await;
        }
        Ok(json!({"taken": taken, "did": did?}))
    }

    async fn effects(&self, client: &Client) -> Result<Vec<Value>, Error> {
        let list = client.list_automations("trigger", Some(TRIGGER), false).await?;
        let firings = list.automations.into_iter().flat_map(|trigger| trigger.firings);
        let own = firings.filter(|firing| firing.cause.split(' ').any(|word| word == self.name));
        Ok(own
            .map(|firing| json!({"result": firing.result, "run": firing.run, "reason": firing.reason}))
            .collect())
    }

    fn body(&self, began: Timestamp, over: Option<Timestamp>) -> String {
        let status = if over.is_some() { "resolved" } else { "firing" };
        let over = over.map_or("0001-01-01T00:00:00Z".into(), |over| over.to_string());
        json!({"version": "4", "status": status, "alerts": [
            {"status": status, "labels": self.labels, "startsAt": began.to_string(), "endsAt": over}
        ]})
        .to_string()
    }
}

/// Posts an alert over plain HTTP. Returns whether it was accepted.
async fn post(server: &str, body: &str) -> bool {
    let exchange = async {
        let mut stream = TcpStream::connect(server).await?;
        let head = format!(
            "POST /signals/alertmanager HTTP/1.1\r\nHost: {server}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\nConnection: close\r\n\r\n",
            body.len()
        );
        stream.write_all((head + body).as_bytes()).await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        std::io::Result::Ok(answer.starts_with("HTTP/1.1 200"))
    };
    matches!(tokio::time::timeout(RESPONSE_TIMEOUT, exchange).await, Ok(Ok(true)))
}
