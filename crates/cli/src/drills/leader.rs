//! `baton drill leader`: takes the leader away while steps run that must not be repeated.
//!
//! A *round* is one run of the canary plan and one leader taken away. `canary` is that plan, `gap` reads off a run's timeline
//! how long nothing was granted, `effects` compares what the agents saw with what the runs say, and `report` is the result.

mod canary;
mod effects;
mod gap;
mod report;

use std::collections::BTreeSet;
use std::mem::take;
use std::time::Duration;

use baton_client::view::{AgentStatus, ClusterStatus, RunView, StepStatus};
use baton_client::{Choice, Client, Decision, Error, Origin, Resolution, Start, WatchEvent};
use tokio::time::{Instant, sleep, timeout};

use crate::failure::Failure;
use crate::output::stderr;
use effects::EffectCounts;
pub(crate) use report::Report;
use report::{Coordinator, Round};

/// How long a coordinator may take to come back, and an agent to find the next leader, before the drill goes on without it.
const RETURN_TIMEOUT: Duration = Duration::from_secs(30);
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(4);
/// How long a canary run may wait for free agents, and how long it may take after the leader is gone.
const RUN_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit for canceling a canary run and cleaning up.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How many rounds may be repeated because the leader was not taken away.
const MAX_REPEATED_ROUNDS: u32 = 3;
/// More than the number of events that a canary run has.
const MAX_EVENTS: u32 = 100_000;
/// Each run keeps the findings, which can name many steps.
const MAX_REASON_BYTES: usize = 2 << 10;

/// Values of `--how`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum How {
    /// The leader hands over, as before a restart
    Transfer,
    /// The leader stops for a few seconds, like an overloaded machine, and then continues
    Freeze,
    /// The leader dies as with `kill -9`; your service manager must restart it
    Kill,
    /// The leader is cut off from the other coordinators for a few seconds; clients and agents still reach it
    Partition,
}

impl How {
    pub(crate) fn word(self) -> &'static str {
        match self {
            How::Transfer => "transfer",
            How::Freeze => "freeze",
            How::Kill => "kill",
            How::Partition => "partition",
        }
    }
}

/// Refuses a drill that could not remove the leader, with all reasons. The leader of the drill before may still be returning.
pub(crate) async fn require_terms(client: &Client, how: How, despite_runs: bool) -> Result<(), Failure> {
    let deadline = Instant::now() + REFUSAL_TIMEOUT;
    loop {
        match client.drill_terms(how.word(), despite_runs).await?.hindrances {
            none if none.is_empty() => return Ok(()),
            all if Instant::now() > deadline => return Err(Failure::refused(all.join("\n"))),
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}

/// The settings of a leader drill.
#[derive(Debug, Clone)]
pub(crate) struct DrillOptions {
    pub(crate) how: How,
    pub(crate) times: u32,
    pub(crate) max_gap: Duration,
    pub(crate) despite_runs: bool,
    pub(crate) operator: String,
    /// Whether to print each round when it ends.
    pub(crate) print_rounds: bool,
}

/// A drill that is under way.
pub(crate) struct Drill {
    client: Client,
    options: DrillOptions,
    agents: BTreeSet<String>,
    rounds: Vec<Round>,
    runs: Vec<String>,
    /// Runs that have ended, or that were given up.
    finished_runs: Vec<RunView>,
    notes: Vec<String>,
}

impl Drill {
    pub(crate) fn new(client: Client, options: DrillOptions) -> Drill {
        let (agents, rounds, runs) = (BTreeSet::new(), Vec::new(), Vec::new());
        Drill { client, options, agents, rounds, runs, finished_runs: Vec::new(), notes: Vec::new() }
    }

    /// Checks that the drill is allowed, and plays its rounds.
    ///
    /// # Errors
    /// A refusal with every blocker, before anything has happened.
    pub(crate) async fn run_rounds(&mut self) -> Result<(), Failure> {
        require_terms(&self.client, self.options.how, self.options.despite_runs).await?;
        let status = self.client.cluster_status().await?;
        let live = status.agents.iter().filter(|agent| agent.status() == AgentStatus::Live);
        let regions: BTreeSet<_> = live.clone().map(|agent| agent.region.as_str()).collect();
        self.agents = live.map(|agent| agent.name.clone()).collect();
        if regions.is_empty() {
            return Err(Failure::refused("no agent is live, so no step could run during the drill")
                .hint("start one in each region: baton agent --help"));
        }
        let silent = self.client.drill_marks(&[], false).await?.silent;
        if !silent.is_empty() {
            let message = format!("these agents cannot count the effects of steps: {}", silent.join(", "));
            let hint = "upgrade them to this release, as `baton cluster upgrade status` shows, or stop them";
            return Err(Failure::refused(message).hint(hint));
        }
        self.client.register_plan(&canary::plan(&regions), &self.origin()).await?;
        let mut repeated = 0;
        while self.rounds.len() < self.options.times as usize {
            let Some(status) = self.wait_until_ready().await? else { break };
            match self.round(&status, regions.len()).await? {
                Ok(round) => self.report_round(round),
                Err(_) if repeated < MAX_REPEATED_ROUNDS => repeated += 1,
                Err(why) => {
                    self.notes.push(why);
                    break;
                }
            }
        }
        // If a coordinator is missing after the last round, the notes say why.
        self.wait_until_ready().await.map(drop)
    }

    /// Starts a run and takes the leader away. Returns the reason if the leader was not taken away.
    async fn round(
        &mut self,
        status: &ClusterStatus,
        regions: usize,
    ) -> Result<Result<Round, String>, Failure> {
        let Some(from) = status.leader else { return Ok(Err("nobody leads".into())) };
        let clocks =
            self.client.drill_terms(self.options.how.word(), self.options.despite_runs).await?.clocks;
        let start =
            Start { plan: canary::NAME.into(), drill: true, mode: "graceful".into(), ..Start::default() };
        let run = self.client.start_run(&start, &self.origin()).await?.run;
        self.runs.push(run.clone());
        let ready = |view: &RunView| canary::regions_at_work(view) == regions;
        if !self.wait_for_run(&run, &ready).await? {
            self.finish_run(&run).await?;
            let why = format!("the agents of a region were busy for {} s", RUN_TIMEOUT.as_secs());
            return Ok(Err(why));
        }
        let taken = self.client.depose_leader(from, self.options.how.word(), self.options.despite_runs).await;
        self.wait_for_run(&run, &RunView::has_ended).await?;
        let view = self.finish_run(&run).await?;
        let events = self.client.get_events(&run, 0, MAX_EVENTS, false).await?.events;
        self.finished_runs.push(view);
        match taken {
            Err(Error::Refused(why)) => return Ok(Err(why)),
            taken => taken?,
        };
        let Some(gap) = gap::longest(&events, from, &clocks) else {
            return Ok(Err("the leader changed before it was taken away".into()));
        };
        let region =
            |id| status.members.iter().find(|member| member.id == id).map(|member| member.region.clone());
        let member = |id| Coordinator { id, region: region(id).unwrap_or_default() };
        Ok(Ok(Round {
            run,
            how: self.options.how.word(),
            from: member(from),
            to: member(gap.to),
            gap_ms: gap.ms,
        }))
    }

    fn report_round(&mut self, round: Round) {
        if self.options.print_rounds {
            stderr::print_line(format!("{} of {}: {round}", self.rounds.len() + 1, self.options.times));
        }
        self.rounds.push(round);
    }

    /// Waits until the leader can be taken away (again): coordinators return, recoveries end. `None` if that takes too long.
    async fn wait_until_ready(&mut self) -> Result<Option<ClusterStatus>, Failure> {
        let deadline = Instant::now() + RETURN_TIMEOUT;
        loop {
            let hindrances = self.fetch_blockers().await?;
            if hindrances.is_empty() {
                return Ok(Some(self.client.cluster_status().await?));
            }
            if Instant::now() > deadline {
                let taken = self.rounds.last().filter(|_| self.options.how == How::Kill);
                if let Some(Coordinator { id, region }) = taken.map(|round| &round.from) {
                    self.notes.push(format!(
                        "coordinator {id} in {region} was killed and nothing has restarted it within {} s: start it now, and have \
                         a supervisor such as systemd restart it in future (Restart=always)",
                        RETURN_TIMEOUT.as_secs()
                    ));
                }
                self.notes.extend(hindrances);
                return Ok(None);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn fetch_blockers(&self) -> Result<Vec<String>, Failure> {
        Ok(self.client.drill_terms(self.options.how.word(), self.options.despite_runs).await?.hindrances)
    }

    /// Follows a run until the condition holds. Returns false if the run ends first or the wait times out.
    async fn wait_for_run(&self, run: &str, holds: &dyn Fn(&RunView) -> bool) -> Result<bool, Failure> {
        let mut watch = self.client.watch(run);
        let until = async {
            while let Some(news) = watch.next().await? {
                if let WatchEvent::Changed(view) = news
                    && holds(&view)
                {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        timeout(RUN_TIMEOUT, until).await.unwrap_or(Ok(false))
    }

    /// The run's last state. Ends the run if it has not ended by itself, so that it waits for nobody.
    async fn finish_run(&self, run: &str) -> Result<RunView, Failure> {
        let view = self.client.get_run(run, false).await?;
        if !view.has_ended() && timeout(CLEANUP_TIMEOUT, self.clean_run(run)).await.is_err() {
            stderr::print_line(format!("run {run} could not be ended; end it with `baton run cancel {run}`"));
        }
        // The result uses the state from before the cleanup.
        Ok(view)
    }

    async fn cancel_and_resolve(&self, view: &RunView) {
        let reason = "the leader drill is over";
        // Refusals mean that the run or the step has ended meanwhile.
        let _ =
            self.client.decide(&Decision::Cancel { undo: false }, &view.run, reason, &self.origin()).await;
        for step in view.steps.iter().filter(|step| step.status() == StepStatus::InDoubt) {
            let choice = Choice::Resolve(Resolution::Succeeded);
            let decision = Decision::Step { step: step.step.clone(), choice };
            let _ = self.client.decide(&decision, &view.run, reason, &self.origin()).await;
        }
    }

    /// Counts the effects at the agents, decides the verdict, and records it.
    pub(crate) async fn into_report(mut self) -> Result<Report, Failure> {
        let deadline = Instant::now() + RETURN_TIMEOUT;
        let (found, absent) = loop {
            let found = self.client.drill_marks(&self.runs, false).await?;
            let status = self.client.cluster_status().await?;
            let live = status
                .agents
                .into_iter()
                .filter(|agent| agent.status() == AgentStatus::Live)
                .map(|agent| agent.name);
            let live: BTreeSet<_> = live.filter(|name| !found.silent.contains(name)).collect();
            let absent: Vec<_> = self.agents.difference(&live).cloned().collect();
            if absent.is_empty() || Instant::now() > deadline {
                break (found, absent);
            }
            sleep(POLL_INTERVAL).await;
        };
        self.client.drill_marks(&self.runs, true).await?;
        if !absent.is_empty() {
            let note = "these agents do not answer, so their effects are not counted";
            self.notes.push(format!("{note}: {}", absent.join(", ")));
        }
        let counts = EffectCounts::count(&self.finished_runs, &found.marks, &absent);
        let (rounds, notes) = (take(&mut self.rounds), take(&mut self.notes));
        let report = Report::new(rounds, counts, notes, (self.options.times, self.options.max_gap));
        if let Err(error) = self.record(&report).await {
            stderr::print_line(format!("warning: the cluster has not recorded the verdict: {error}"));
        }
        Ok(report)
    }

    async fn record(&self, report: &Report) -> Result<(), Error> {
        let mut reason = report.findings().join("; ");
        baton_plan::size::cut(&mut reason, MAX_REASON_BYTES);
        for run in &self.runs {
            self.client
                .record_leader_drill(run, (report.verdict, &reason), report.gap_ms(run), &self.origin())
                .await?;
        }
        Ok(())
    }

    /// Ends the run that is under way and removes the marks, after an interruption.
    pub(crate) async fn clean(&self) {
        if self.runs.is_empty() {
            return;
        }
        let clean = async {
            if let Some(run) = self.runs.last() {
                self.clean_run(run).await?;
            }
            self.client.drill_marks(&self.runs, true).await?;
            Ok::<_, Failure>(())
        };
        if !matches!(timeout(CLEANUP_TIMEOUT, clean).await, Ok(Ok(()))) {
            stderr::print_line("the canary run could not be canceled; it will end in a few seconds");
        }
    }

    /// Ends a run. This loops, because steps that the cancellation stops appear as in doubt only in a later view.
    async fn clean_run(&self, run: &str) -> Result<(), Failure> {
        loop {
            let view = self.client.get_run(run, false).await?;
            if view.has_ended() {
                return Ok(());
            }
            self.cancel_and_resolve(&view).await;
            sleep(POLL_INTERVAL).await;
        }
    }

    fn origin(&self) -> Origin {
        Origin::new(&self.options.operator)
    }
}
