//! Asks the connected agents for the marks that steps of drills left in their data directories, and collects the answers.

use std::collections::BTreeSet;
use std::time::Duration;

use baton_api::{DrillMark, DrillMarks, DrillMarksRequest, FindDrillMarks, StepMark, from_agent, to_agent};

use crate::leader::questions::Questions;

/// Agents that need longer count as silent.
const AGENT_TIMEOUT: Duration = Duration::from_secs(2);

/// Asks all these agents.
pub(crate) async fn find(
    questions: &Questions,
    request: DrillMarksRequest,
    mut silent: BTreeSet<String>,
) -> DrillMarks {
    let mut asked = questions.ask(&silent, |question| {
        let (runs, remove) = (request.runs.clone(), request.remove);
        to_agent::Message::FindDrillMarks(FindDrillMarks { question, runs, remove })
    });
    let mut marks = Vec::new();
    let collect = async {
        while !silent.is_empty()
            && let Some((agent, answer)) = asked.answers.recv().await
        {
            if let from_agent::Message::DrillMarks(found) = answer
                && silent.remove(&agent)
            {
                let mark = |StepMark { run, step }| DrillMark { run, step, agent: agent.clone() };
                marks.extend(found.marks.into_iter().map(mark));
            }
        }
    };
    // The answer lists the agents that have not answered in time.
    let _ = tokio::time::timeout(AGENT_TIMEOUT, collect).await;
    DrillMarks { marks, silent: silent.into_iter().collect() }
}
