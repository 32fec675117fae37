//! Runs: start, list, read and decide.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use baton_api as api;

use crate::view::{
    Danger, DecisionResult, EventList, Footprint, OutputPiece, RunContext, RunList, RunView, StartedRun,
};
use crate::{Client, DecisionKind, Error, Origin, convert};

/// The parameters for starting a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Start {
    /// The name of a registered plan.
    pub plan: String,
    /// The expected version of the plan. The request is refused unless it is the newest. `None` means the newest.
    pub version: Option<u32>,
    /// Values of the plan's parameters.
    pub params: BTreeMap<String, String>,
    /// `graceful` or `ungraceful`.
    pub mode: String,
    /// Whether the run is an exercise.
    pub drill: bool,
    /// Wait for locks that another run holds, instead of being refused.
    pub queue: bool,
}

/// Selects the runs to list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    /// The maximum number of runs; 0 leaves it to the cluster.
    pub limit: u32,
    /// Only runs that are older than this one.
    pub after: Option<String>,
    /// Only runs of this plan.
    pub plan: Option<String>,
    /// Only runs with this status.
    pub status: Option<String>,
}

/// A [`Filter`] with further conditions.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Search {
    /// The usual filter.
    pub filter: Filter,
    /// Only runs with one of these statuses.
    pub statuses: Vec<String>,
    /// Only runs in which nothing moves until a person decides.
    pub needs_person: bool,
    /// With `needs_person`: also runs in which one step waits for a person and others continue.
    pub or_question: bool,
    /// Only runs that began at most this long ago.
    pub since: Option<Duration>,
    /// Only runs that began at least this long ago.
    pub until: Option<Duration>,
}

/// Selects the events to read.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct EventFilter {
    /// Only events after the one with this sequence number.
    pub after: u64,
    /// The maximum number of events; 0 leaves it to the cluster.
    pub limit: u32,
    /// Also return each event as it is stored, in [`Event::record`](crate::view::Event::record).
    pub records: bool,
}

/// Options for starting a run.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct StartOptions {
    /// Refuse a parameter that names a region that never had a coordinator or an agent.
    pub known_regions: bool,
    /// A profile of the plan: values for the parameters that are not given.
    pub profile: Option<String>,
    /// Nothing begins before this time.
    pub not_before: Option<SystemTime>,
    /// For a drill: executes one step at a time, in the order `reverse`, `random` or that of a seed. Coordinators before
    /// 0.4.0 ignore this option and the next.
    pub shuffle: Option<String>,
    /// For a drill: the step during which the leader is removed, and how, as for [`Client::drill_terms`].
    pub lose_leader: Option<(String, String)>,
}

impl Client {
    /// Starts a run. Repeated requests with the same request ID start it only once.
    ///
    /// # Errors
    /// [`Error::NotFound`] for the plan, [`Error::Usage`] for its parameters, [`Error::Refused`] for a version that
    /// is not the newest or a lock that is held; else as for every write.
    pub async fn start_run_with(
        &self,
        start: &Start,
        options: &StartOptions,
        origin: &Origin,
    ) -> Result<StartedRun, Error> {
        let request = start_request(start, options, origin);
        let answer = self.ask(Some(&origin.request_id), request, rpc!(start_run)).await?;
        Ok(StartedRun { run: answer.run, revision: answer.revision, warnings: answer.warnings })
    }

    /// The regions that the run would isolate although they answer. Starts nothing.
    ///
    /// # Errors
    /// As for every read. Also fails if the coordinator is too old for this request.
    pub async fn answering_regions(
        &self,
        start: &Start,
        options: &StartOptions,
        origin: &Origin,
    ) -> Result<Vec<String>, Error> {
        let request = start_request(start, options, origin);
        Ok(self.ask(None, request, rpc!(get_answering_regions)).await?.regions)
    }

    /// Lists runs, newest first, also deleted ones. Read them with [`Client::get_kept_run`].
    ///
    /// # Errors
    /// As for every read.
    pub async fn find_runs(&self, search: &Search, stale: bool) -> Result<RunList, Error> {
        let Search { filter, statuses, needs_person, or_question, since, until } = search.clone();
        let request = api::ListRunsRequest {
            statuses,
            needs_person,
            or_question,
            since_ms: since.map_or(0, convert::to_ms),
            until_ms: until.map_or(0, convert::to_ms),
            limit: filter.limit,
            after: filter.after.unwrap_or_default(),
            plan: filter.plan.unwrap_or_default(),
            status: filter.status.unwrap_or_default(),
            stale,
        };
        self.ask(None, request, rpc!(list_runs)).await.map(convert::view)
    }

    /// What a step has written to stdout and stderr, from `offset` on. Ask with [`OutputPiece::next`] for what follows.
    ///
    /// # Errors
    /// [`Error::NotFound`] for the run or the step, [`Error::Refused`] if there is no such attempt; else as for every read.
    pub async fn get_output(
        &self,
        run: &str,
        step: &str,
        attempt: Option<u32>,
        offset: u64,
    ) -> Result<OutputPiece, Error> {
        let attempt = attempt.unwrap_or(0);
        let request = api::GetOutputRequest { run: run.to_owned(), step: step.to_owned(), attempt, offset };
        self.ask(None, request, rpc!(get_output)).await.map(convert::view)
    }

    /// What a running attempt has used so far; `None` if it has ended or its agent cannot tell.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn get_footprint(
        &self,
        run: &str,
        step: &str,
        attempt: u32,
    ) -> Result<Option<Footprint>, Error> {
        // The footprint comes with the output. This offset is after its end, so no lines are sent.
        let request =
            api::GetOutputRequest { run: run.to_owned(), step: step.to_owned(), attempt, offset: 1 << 62 };
        Ok(self.ask(None, request, rpc!(get_output)).await?.footprint.map(convert::view))
    }

    /// The current state of one run.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn get_run(&self, run: &str, stale: bool) -> Result<RunView, Error> {
        let request = api::GetRunRequest { run: run.to_owned(), stale };
        convert::run(self.ask(None, request, rpc!(get_run)).await?)
    }

    /// As [`Client::get_run`], for a run that a list has named. `None` if the cluster no longer keeps it: lists also
    /// have the runs that were deleted because of their age.
    ///
    /// # Errors
    /// As for every read.
    pub async fn get_kept_run(&self, run: &str, stale: bool) -> Result<Option<RunView>, Error> {
        match self.get_run(run, stale).await {
            Err(Error::NotFound(_)) => Ok(None),
            found => found.map(Some),
        }
    }

    /// The events of a run. Prefer a large limit: if the run has ended, the coordinator reads it completely from disk for
    /// each request.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn find_events(&self, run: &str, filter: EventFilter, stale: bool) -> Result<EventList, Error> {
        let EventFilter { after, limit, records } = filter;
        let request = api::GetEventsRequest { run: run.to_owned(), after, limit, stale, records };
        Ok(convert::view(self.with_whole_deadline().ask(None, request, rpc!(get_events)).await?))
    }

    /// The outages, alerts and pages around a run, and the requests of its canary.
    ///
    /// # Errors
    /// [`Error::NotFound`]; [`Error::Other`] if the leader is older than 0.6.0; else as for every read.
    pub async fn get_run_context(&self, run: &str) -> Result<RunContext, Error> {
        let request = api::GetRunContextRequest { run: run.to_owned() };
        Ok(convert::view(self.with_whole_deadline().ask(None, request, rpc!(get_run_context)).await?))
    }

    /// Makes a decision about a run, or about one of its steps. The reason is recorded in the run's timeline. With
    /// the number of a `question`, the decision is refused if that question is out of date.
    ///
    /// # Errors
    /// [`Error::Refused`] if the run's state or the operator's roles do not allow it; else as for every write.
    pub async fn send_decision(
        &self,
        decision: DecisionKind,
        run: &str,
        step: Option<&str>,
        question: Option<u64>,
        reason: &str,
        origin: &Origin,
    ) -> Result<DecisionResult, Error> {
        let request = api::DecisionRequest {
            request_id: origin.request_id.clone(),
            run: run.to_owned(),
            step: step.unwrap_or_default().to_owned(),
            decision: decision.to_string(),
            reason: reason.to_owned(),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
            question,
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(decide)).await?;
        Ok(convert::decision_result(run, step, answer))
    }

    /// The regions that a decision endangers. Empty if the cluster cannot tell: the decision itself then reports why.
    pub async fn find_decision_dangers(
        &self,
        decision: DecisionKind,
        run: &str,
        step: Option<&str>,
        origin: &Origin,
    ) -> Vec<Danger> {
        match (decision, step) {
            (DecisionKind::Skip | DecisionKind::ResolveSucceeded, Some(step)) => {
                let Ok(view) = self.get_run(run, false).await else { return Vec::new() };
                Vec::from_iter(view.step(step).and_then(|step| step.doubt.as_ref()?.danger.clone()))
            }
            (DecisionKind::Retry | DecisionKind::Repeat | DecisionKind::RepeatDespiteEffects, _) => {
                let request = api::GetRunRequest { run: run.to_owned(), stale: false };
                let view = self.ask(None, request, rpc!(get_run)).await.unwrap_or_default();
                let has_ended = view.summary.is_some_and(|summary| summary.ended_at_ms != 0);
                let retried = match step.unwrap_or_default() {
                    step if decision == DecisionKind::Retry => BTreeSet::from([step]),
                    // An ended run continues as a whole.
                    _ if has_ended => BTreeSet::from([""]),
                    step => with_needs(&view.steps, step),
                };
                retry_dangers(&view.steps, &retried)
            }
            (DecisionKind::Escalate, None) => {
                let Ok(RunView { plan, params, drill, .. }) = self.get_run(run, false).await else {
                    return Vec::new();
                };
                let start =
                    Start { plan, version: None, params, mode: "ungraceful".into(), drill, queue: true };
                self.find_start_dangers(&start, &StartOptions::default(), origin).await
            }
            _ => Vec::new(),
        }
    }

    /// The regions that answer, and that this run would isolate. Empty if the cluster cannot tell.
    pub async fn find_start_dangers(
        &self,
        start: &Start,
        options: &StartOptions,
        origin: &Origin,
    ) -> Vec<Danger> {
        let regions = self.answering_regions(start, options, origin).await.unwrap_or_default();
        let danger = |region: String| Danger {
            text: format!("region {region} answers, and an ungraceful run of this plan isolates it"),
            region,
        };
        regions.into_iter().map(danger).collect()
    }
}

/// A step and all steps before it, which include its branch.
fn with_needs<'a>(steps: &'a [api::StepView], last: &'a str) -> BTreeSet<&'a str> {
    let by_name: BTreeMap<&str, &api::StepView> = steps.iter().map(|step| (&*step.step, step)).collect();
    let (mut found, mut open) = (BTreeSet::new(), vec![last]);
    while let Some(name) = open.pop() {
        if found.insert(name)
            && let Some(&step) = by_name.get(name)
        {
            open.extend(step.needs.iter().map(String::as_str));
        }
    }
    found
}

/// For each region: the effects that may happen twice if these steps or groups are retried. An empty name means the whole run.
fn retry_dangers(steps: &[api::StepView], retried: &BTreeSet<&str>) -> Vec<Danger> {
    let parents: BTreeMap<&str, &str> = steps.iter().map(|step| (&*step.step, &*step.parent)).collect();
    let mut by_region: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for step in steps.iter().filter(|step| step.retry_may_repeat) {
        if successors(Some(&*step.step), |name| parents.get(name).copied()).any(|name| retried.contains(name))
        {
            let prefix = if step.direction == "undo" { "the undo of " } else { "" };
            by_region.entry(&step.region).or_default().push(format!("{prefix}{}", step.step));
        }
    }
    let danger = |(region, names): (&str, Vec<String>)| Danger {
        region: region.to_owned(),
        text: format!(
            "{} must not happen twice, and may have acted in {region} already. Without a probe, a retry repeats it",
            names.join(", ")
        ),
    };
    by_region.into_iter().map(danger).collect()
}

fn start_request(start: &Start, options: &StartOptions, origin: &Origin) -> api::StartRunRequest {
    let not_before = options.not_before.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let (lose_leader, how) = options.lose_leader.clone().unwrap_or_default();
    api::StartRunRequest {
        shuffle: options.shuffle.clone().unwrap_or_default(),
        lose_leader,
        how,
        request_id: origin.request_id.clone(),
        plan: start.plan.clone(),
        plan_version: start.version.unwrap_or(0),
        params: start.params.clone(),
        mode: start.mode.clone(),
        drill: start.drill,
        operator: origin.operator.clone(),
        roles: origin.roles.clone(),
        queue: start.queue,
        known_regions: options.known_regions,
        profile: options.profile.clone().unwrap_or_default(),
        not_before_ms: not_before.map_or(0, |time| i64::try_from(time.as_millis()).unwrap_or(i64::MAX)),
    }
}
