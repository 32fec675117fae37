//! Returns the output of steps. It is read from the agent that keeps it; otherwise the last lines come from the state.

use std::collections::BTreeSet;
use std::time::Duration;

use baton_api::{self as api, GetOutputRequest, GetOutputResponse, from_agent, to_agent};
use baton_engine::run::Run;
use baton_engine::{State, scope};
use tonic::Status;

use super::runs::require_run;
use super::{Handled, OperatorService};

const MAX_OUTPUT_BYTES: u32 = 256 << 10;
/// An agent that needs longer counts as silent.
const AGENT_TIMEOUT: Duration = Duration::from_secs(2);

/// What the state knows of one attempt.
struct AttemptFacts {
    agent: String,
    token: u64,
    is_live: bool,
    /// Its last lines, as it reported them; none while it is under way.
    tail: Vec<api::OutputLine>,
    answer: GetOutputResponse,
}

impl OperatorService {
    pub(super) async fn handle_get_output(&self, request: GetOutputRequest) -> Handled<GetOutputResponse> {
        let leader_term = self.confirm_leader().await?;
        let machine = self.cluster.machine();
        let known = machine.read_run(&request.run, |state, run| attempt_facts(state, run, &request));
        let known = require_run(machine, &request.run, known)??;
        let AttemptFacts { agent, token, is_live, tail, mut answer } = known;
        let (offset, most) = (request.offset, MAX_OUTPUT_BYTES);
        let read =
            |question| to_agent::Message::ReadOutput(api::ReadOutput { question, token, offset, most });
        let mut asked = leader_term.questions.ask(&BTreeSet::from([agent.clone()]), read);
        let agent_answer = match is_live {
            true => tokio::time::timeout(AGENT_TIMEOUT, asked.answers.recv()).await.ok().flatten(),
            false => None,
        };
        if let Some((_, from_agent::Message::Output(read))) = &agent_answer {
            answer.footprint = read.footprint;
        }
        match agent_answer {
            Some((_, from_agent::Message::Output(read))) if read.is_kept => {
                answer.lines = read.lines.lines().filter_map(parse_line).collect();
                answer.more = !answer.lines.is_empty();
                answer.next = read.next;
            }
            // A short attempt with little output has all of it in its report, and the agent keeps none.
            Some(_) if request.offset == 0 => answer.lines = tail,
            Some(_) => {}
            None if request.offset == 0 => {
                answer.lines = tail;
                answer.missing = format!("{agent} does not answer, so only the last lines are here");
            }
            None => answer.missing = format!("{agent} does not answer"),
        }
        Ok(answer)
    }
}

fn attempt_facts(state: &State, run: &Run, request: &GetOutputRequest) -> Result<AttemptFacts, Status> {
    let step = &request.step;
    let index = scope::find(run, &state.plans, step)
        .ok_or_else(|| Status::not_found(format!("run `{}` has no step `{step}`", run.id)))?;
    let seen = &run.steps[index];
    if !seen.members.is_empty() {
        let members = seen.members.clone().take(3).map(|index| scope::name(run, &state.plans, index));
        return Err(Status::aborted(format!(
            "`{step}` has no output of its own; choose one of its parts: {}, …",
            members.collect::<Vec<_>>().join(", ")
        )));
    }
    let attempt = match request.attempt {
        0 => seen.attempts.last(),
        number => seen.attempts.iter().find(|attempt| attempt.number == number),
    };
    let attempt = attempt.ok_or_else(|| {
        let asked =
            if request.attempt == 0 { "attempt".into() } else { format!("attempt {}", request.attempt) };
        Status::aborted(format!("`{step}` has no {asked}; its status is {}", seen.status.word()))
    })?;
    let agent = attempt.instance.agent.clone();
    let lines = |text: &str, stderr: bool| -> Vec<_> {
        text.lines().map(|line| api::OutputLine { text: line.into(), stderr, after_ms: 0 }).collect()
    };
    Ok(AttemptFacts {
        token: attempt.token,
        is_live: state.agents.by_name.get(&agent).is_some_and(|agent| agent.live),
        tail: [lines(&attempt.stdout, false), lines(&attempt.stderr, true)].concat(),
        answer: GetOutputResponse {
            attempt: attempt.number,
            next: request.offset,
            ended: !attempt.is_under_way(),
            agent: agent.clone(),
            ..Default::default()
        },
        agent,
    })
}

/// Reads a line as agents keep it: the stream, the time, the text.
fn parse_line(stored: &str) -> Option<api::OutputLine> {
    let mut parts = stored.splitn(3, ' ');
    let (stream, after_ms) = (parts.next()?, parts.next()?.parse().ok()?);
    Some(api::OutputLine { text: parts.next()?.to_owned(), stderr: stream == "2", after_ms })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_its_stream_and_its_time() {
        let read = parse_line("2 1500 disk  full").unwrap();
        assert_eq!((&*read.text, read.stderr, read.after_ms), ("disk  full", true, 1500));
        assert_eq!(parse_line("1 7 ").unwrap().text, "");
        assert!(parse_line("nonsense").is_none());
    }
}
