//! Alerts that start a plan. They are repeated by several senders, some are resolved, and others last.

use fastrand::Rng;

use super::{At, Entry, Op, PlanSketch, ScriptAction, Setting, StepSketch};

/// The plan that the trigger starts, and everything that happens to it.
pub(super) fn generate(rng: &mut Rng, world: &Setting, regions: &[String]) -> (PlanSketch, Vec<Entry>) {
    let region = &regions[rng.usize(..regions.len())];
    let class = ["i", "n"][rng.usize(..2)];
    let body =
        format!("region: {region}, idempotent: {}, command: [act, {class}], timeout: 4s", class == "i");
    let restart = StepSketch::new("restart", &[], body);
    let params = "params: {alert: {type: string}, service: {type: string}}".to_owned();
    let plan = PlanSketch { name: "restart".into(), head: vec![params], steps: vec![restart] };
    let start = if rng.u32(..4) == 0 { "ask" } else { "run" };
    let file = format!(
        "{{apiVersion: baton/v1, kind: Trigger, metadata: {{name: down}}, spec: {{when: {{signal: {{alertname: Down}}}}, \
         then: {{plan: restart, params: {{alert: \"${{signal.alert}}\", service: \"${{signal.service}}\"}}, start: {start}}}, \
         hold: {{after: {}s, perDay: 100, atOnce: {}, per: [service]}}}}}}",
        rng.u32(1..20),
        rng.u32(1..4)
    );
    let mut entries = vec![Entry::operator(1500, Op::Automate { file })];
    for number in 0..rng.usize(1..5) {
        let (name, service) = (format!("a{number}"), ["web", "mail"][rng.usize(..2)]);
        let since_ms = rng.u64(1500..world.faults_ms);
        let mut add_alert = |at_ms: u64, since_ms: u64, resolved: bool| {
            let act = ScriptAction::Alert { name: name.clone(), service: service.into(), since_ms, resolved };
            entries.push(Entry { at: At::Ms(at_ms), act });
        };
        // Senders do not agree on when it began, and one may be late.
        for _ in 0..rng.u32(1..5) {
            add_alert(since_ms + rng.u64(500..9000), since_ms + rng.u64(..500), false);
        }
        if number > 0 && rng.bool() {
            let over_ms = since_ms + rng.u64(1000..8000);
            add_alert(over_ms, over_ms, true);
        }
    }
    (plan, entries)
}
