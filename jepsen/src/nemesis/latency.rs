//! Delays every packet between regions for a while.

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::latency::Distance;
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger) -> Fault {
    Fault { name, nemesis: Nemesis::Latency, when, hold_ms: (1500, 3000), rows: &["P05"] }
}

pub(crate) const CARDS: &[Fault] = &[
    card("latency/20ms", Trigger::Starting),
    card("latency/80ms", Trigger::Starting),
    card("latency/200ms", Trigger::Attempt(Stage::Executing)),
    card("latency/jitter", Trigger::Attempt(Stage::Granted)),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let (round_trip_ms, jitter_ms) = match card.name {
        "latency/20ms" => (20, 0),
        "latency/80ms" => (80, 0),
        "latency/200ms" => (200, 0),
        _ => (20, 160),
    };
    if let Some(why) = context.cluster.set_distance(Distance { round_trip_ms, jitter_ms })? {
        return Ok(Outcome::Skipped(why));
    }
    context.repairs.push(Repair::Connect);
    Ok(Outcome::Installed(format!("{round_trip_ms} to {} ms", round_trip_ms + jitter_ms)))
}
