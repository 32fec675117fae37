//! One client. It sends requests, and records them and their outcomes in the history.

use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use baton_client::view::{DecisionResult, RunView, StartedRun};
use baton_client::{Choice, Client, Decision, Error, Origin, Resolution, Start};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::WorkloadContext;
use crate::history::{Kind, Process};
use crate::last::Run;
use crate::witness;

/// How long a client follows one run before it turns to the next.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(12);
const POLL_INTERVAL: Duration = Duration::from_millis(150);

/// One client.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) world: WorkloadContext,
    /// Seeded by the test. It fixes the client's choices, but not their timing.
    pub(crate) random: fastrand::Rng,
    /// Which of the workload's clients it is: 0, 1, …
    pub(crate) number: usize,
    process: u64,
}

impl Session {
    pub(crate) fn new(world: WorkloadContext, random: fastrand::Rng, number: usize) -> Session {
        let process = world.recorder.new_process();
        Session { world, random, number, process }
    }

    pub(crate) fn client(&self) -> Client {
        self.world.client.clone()
    }

    /// The safety phase is over: begin nothing new.
    pub(crate) fn is_over(&self) -> bool {
        self.world.stop.load(Ordering::Relaxed)
    }

    fn write(&self, kind: Kind, f: &str, value: Value, error: Option<String>) {
        self.world.recorder.write(kind, Process::Client(self.process), f, value, error);
    }

    /// Sends a request, and records it together with the answer as `answer` formats it.
    pub(crate) async fn record_call<T>(
        &mut self,
        f: &str,
        asked: Value,
        call: impl Future<Output = Result<T, Error>>,
        answer: impl FnOnce(&T) -> Value,
    ) -> Option<T> {
        self.write(Kind::Invoke, f, asked.clone(), None);
        match call.await {
            Ok(answered) => {
                self.write(Kind::Ok, f, merged(asked, answer(&answered)), None);
                Some(answered)
            }
            Err(error) => {
                let unknown = match &error {
                    Error::NoQuorum(failure) => failure.may_be_written,
                    Error::Other(_) => true,
                    _ => false,
                };
                let kind = if unknown { Kind::Info } else { Kind::Fail };
                self.write(kind, f, asked, Some(error.to_string()));
                if unknown {
                    // The operation may still be in progress, so the next request gets a new process id.
                    self.process = self.world.recorder.new_process();
                }
                None
            }
        }
    }

    /// Starts a run under this request id.
    pub(crate) async fn start(&mut self, start: &Start, origin: &Origin) -> Option<String> {
        let client = self.client();
        let asked = json!({"plan": start.plan, "request": origin.request_id});
        let answer = |started: &StartedRun| json!({"run": started.run, "revision": started.revision});
        let started = self.record_call("start", asked, client.start_run(start, origin), answer).await?;
        Some(started.run)
    }

    /// Starts a run of a plan.
    pub(crate) async fn start_plan(&mut self, plan: &str) -> Option<String> {
        let origin = self.origin();
        self.start(&graceful_start(plan), &origin).await
    }

    /// The operator, with a request id that is derived from the seed.
    pub(crate) fn origin(&mut self) -> Origin {
        let request_id = format!("{:032x}", self.random.u128(..));
        Origin { request_id, operator: format!("p{}", self.process), roles: Vec::new() }
    }

    /// Reads a run.
    pub(crate) async fn read(&mut self, run: &str) -> Option<RunView> {
        let client = self.client();
        let answer = |seen: &RunView| json!({"status": seen.status, "needs_operator": seen.needs_operator, "ended": seen.has_ended(), "revision": seen.revision});
        self.record_call("read", json!({"run": run}), client.get_run(run, false), answer).await
    }

    /// Decides about a run.
    pub(crate) async fn decide(&mut self, run: &str, decision: &Decision, word: &str) {
        let step = if let Decision::Step { step, .. } = decision { Some(step) } else { None };
        let (client, origin) = (self.client(), self.origin());
        let asked = json!({"run": run, "step": step, "decision": word, "operator": origin.operator, "request": origin.request_id});
        let call = client.decide(decision, run, "jepsen", &origin);
        let answer =
            |decided: &DecisionResult| json!({"status": decided.status, "revision": decided.revision});
        self.record_call("decide", asked, call, answer).await;
    }

    /// Does what a person would: checks the target, and resolves a step in doubt. Returns whether there was one.
    pub(crate) async fn resolve_doubts(&mut self, runs: &[Run]) -> bool {
        let mut any = false;
        for run in runs {
            for step in run.steps.iter().filter(|step| step.status == "in_doubt") {
                any = true;
                let target = self.world.witness.join(format!("run-{}.jsonl", run.run));
                let happened = witness::read_target(&target).unwrap_or_default().iter().any(|line| {
                    line.step == step.step && line.direction == step.direction && line.what == "applied"
                });
                let (resolution, word) = match happened {
                    true => (Resolution::Succeeded, "resolve_succeeded"),
                    false => (Resolution::Failed, "resolve_failed"),
                };
                let decision =
                    Decision::Step { step: step.step.clone(), choice: Choice::Resolve(resolution) };
                self.decide(&run.run, &decision, word).await;
            }
        }
        any
    }

    /// Polls a run until it has ended or needs a person, or until the timeout.
    pub(crate) async fn follow(&mut self, run: &str) {
        let began = Instant::now();
        while began.elapsed() < FOLLOW_TIMEOUT && !self.is_over() {
            sleep(POLL_INTERVAL).await;
            if let Some(seen) = self.read(run).await
                && (seen.has_ended() || seen.needs_operator)
            {
                return;
            }
        }
    }

    /// Starts a run and follows it. Pauses if the start fails.
    pub(crate) async fn start_and_follow(&mut self, start: &Start) {
        let origin = self.origin();
        match self.start(start, &origin).await {
            Some(run) => self.follow(&run).await,
            None => sleep(POLL_INTERVAL).await,
        }
    }

    /// Pauses for a random number of milliseconds.
    pub(crate) async fn pause(&mut self, ms: Range<u64>) {
        sleep(Duration::from_millis(self.random.u64(ms))).await;
    }

    /// Starts runs of a plan, one after the other.
    pub(crate) async fn run_plans(mut self, plans: &[&str]) {
        while !self.is_over() {
            let plan = plans[self.random.usize(..plans.len())];
            self.start_and_follow(&graceful_start(plan)).await;
        }
    }
}

/// A request to start a plan in graceful mode, with default options.
pub(crate) fn graceful_start(plan: &str) -> Start {
    Start { plan: plan.to_owned(), mode: "graceful".into(), ..Start::default() }
}

fn merged(mut asked: Value, answer: Value) -> Value {
    if let (Some(asked), Value::Object(answer)) = (asked.as_object_mut(), answer) {
        asked.extend(answer);
    }
    asked
}
