//! Adds a service to a script, and lets steps of its plans change it.

use fastrand::Rng;

use super::{Entry, Op, PlanSketch};

/// The name of the service.
pub(crate) const SERVICE: &str = "shop";
/// No agent is in these regions, so none of them is ever silent or lost.
const SIDES: [&str; 3] = ["one", "two", "three"];

/// Changes the plans, and returns the registration of the service.
pub(super) fn generate(rng: &mut Rng, plans: &mut [PlanSketch]) -> Entry {
    for step in plans.iter_mut().flat_map(|plan| &mut plan.steps) {
        let is_plain = !["forEach", "lasts"].iter().any(|key| step.body.contains(key));
        if step.name.starts_with('s') && is_plain && step.body.contains("command: [act") && rng.u32(..3) > 0 {
            let key = if rng.bool() { "activates" } else { "deactivates" };
            step.body +=
                &format!(", {key}: {{service: {SERVICE}, region: {}}}", SIDES[rng.usize(..SIDES.len())]);
        }
    }
    let limits =
        ["active: [one], limits: {atMost: 1}", "active: [one, two], limits: {atLeast: 1, atMost: 2}"];
    let file = format!(
        "{{apiVersion: baton/v1, kind: Service, metadata: {{name: {SERVICE}}}, spec: {{regions: [{}], {}}}}}\n",
        SIDES.join(", "),
        limits[rng.usize(..limits.len())]
    );
    Entry::operator(1, Op::Automate { file })
}
