//! One person moves a service back and forth, with its lease as the only fence. The other clients connect to both sides.

use std::time::Duration;

use baton_client::Decision;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{Session, WorkloadContext, plan};
use crate::last::{self, Run};

pub(crate) const SERVICE: &str = "leased";
pub(crate) const MOVE: &str = "lease-move";
pub(crate) const REJOIN: &str = "lease-rejoin";
/// The region and the address of each side.
pub(crate) const HOSTS: [(&str, &str); 2] = [("east", "10.77.0.201"), ("west", "10.77.0.202")];
pub(crate) const PORT: u16 = 6379;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

pub(crate) fn service() -> String {
    format!(
        "apiVersion: baton/v1\nkind: Service\nmetadata: {{name: {SERVICE}}}\n\
         spec: {{regions: [east, west], active: [east], limits: {{atMost: 1}}, lease: {{lasts: 3s}}}}\n"
    )
}

pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let (late, probe) = (world.command("late", "P", 50, &[]), world.command("probe", "P", 0, &[]));
    let work = format!(
        "region: \"${{params.to}}\", idempotent: false, command: {late}, probe: {{command: {probe}, timeout: 5s}}"
    );
    let side = |name: &str| format!("{{type: region, default: \"${{services.{SERVICE}.{name}}}\"}}");
    let spec = format!("  params: {{from: {}, to: {}}}\n", side("active"), side("standby"));
    let steps = [
        format!("{{name: revoke, revoke: {{service: {SERVICE}, region: \"${{params.from}}\"}}}}"),
        format!("{{name: promote, needs: [revoke], activates: {SERVICE}, {work}}}"),
    ];
    vec![
        plan(MOVE, &spec, &steps),
        plan(REJOIN, &spec, &[format!("{{name: follow, follows: {SERVICE}, {work}}}")]),
    ]
}

pub(crate) async fn client(mut session: Session) {
    while !session.is_over() {
        match session.number {
            0 => operate(&mut session).await,
            number => connect(&mut session, HOSTS[number % 2]).await,
        }
    }
}

/// Never answers for a keeper, because that would end the guarantee.
async fn operate(session: &mut Session) {
    session.pause(500..2000).await;
    let Ok(views) = last::runs(&session.client()).await else { return };
    let runs =
        views.iter().filter_map(|run| Run::of(run).ok()).filter(|run| [MOVE, REJOIN].contains(&&*run.plan));
    let runs = Vec::from_iter(runs);
    session.resolve_doubts(&runs).await;
    for run in runs.iter().filter(|run| run.status == "paused") {
        session.decide(&run.run, &Decision::Cancel { undo: false }, "cancel").await;
    }
    let details = session.client().get_service(SERVICE, false).await;
    if let Some(lease) = details.ok().and_then(|details| details.service.lease) {
        session.start_plan(if lease.lasts_ms.is_some() { MOVE } else { REJOIN }).await;
    }
}

async fn connect(session: &mut Session, (region, host): (&str, &str)) {
    let sent = session.world.recorder.now();
    if let Ok(Ok(_)) = timeout(CONNECT_TIMEOUT, TcpStream::connect((host, PORT))).await {
        session.world.recorder.note("answered", json!({"region": region, "sent": sent}));
    }
    session.pause(20..100).await;
}
