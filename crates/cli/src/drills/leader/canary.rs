//! The canary plan: in every region a chain of short steps, each of which must happen exactly once and leaves one mark.

use std::collections::BTreeSet;
use std::fmt::Write;

use baton_client::view::{RunView, StepStatus};

/// Its runs are called `drill-leader-1`, `drill-leader-2`, …, so that nobody takes them for recoveries.
pub(crate) const NAME: &str = "drill-leader";

/// Long enough that steps are still to come when the next leader takes over.
const STEPS: u32 = 20;

const HEAD: &str = "\
# Registered by `baton drill leader`. It changes nothing but files in `drills/` of the agents' data directories.
apiVersion: baton/v1
kind: Plan
metadata:
  name: drill-leader
  owner: baton
  description: The canary of leader drills. Each step leaves one mark at its agent.
spec:
  locks: [drill-leader]
  timeout: 5m
  defaults: {timeout: 1m}
  steps:
";

/// Appends a line, so that a second effect is another line.
const COMMAND: &str =
    r#"D=$BATON_AGENT_HOME/drills; mkdir -p "$D" && echo "$BATON_STEP" >> "$D/$BATON_RUN" && sleep 0.05"#;

pub(crate) fn plan(regions: &BTreeSet<&str>) -> String {
    let mut text = HEAD.to_owned();
    for region in regions {
        for number in 1..=STEPS {
            let needs =
                if number == 1 { String::new() } else { format!("needs: [{region}-{}], ", number - 1) };
            let _ = writeln!(
                text,
                "    - {{name: {region}-{number}, {needs}region: {region}, idempotent: false, command: '{COMMAND}'}}"
            );
        }
    }
    text
}

/// In how many regions a step has succeeded and another runs.
pub(crate) fn regions_at_work(run: &RunView) -> usize {
    let done = run.steps.iter().filter(|step| step.status() == StepStatus::Succeeded);
    done.filter_map(|step| step.region.as_deref()).collect::<BTreeSet<_>>().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_in_every_region() {
        let text = plan(&["east", "west"].into());
        let checked = baton_plan::check(&text).expect("a plan");
        let plan = checked.plan;
        assert_eq!(plan.steps.len() as u32, 2 * STEPS);
        assert!(plan.steps.iter().all(|step| !step.work.idempotent));
    }
}
