//! Starts runs and shows them.

use std::collections::BTreeSet;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use baton_api::{
    self as api, AnsweringRegions, GetEventsRequest, GetEventsResponse, GetRunRequest, ListRunsRequest,
    ListRunsResponse, StartRunRequest, StartRunResponse,
};
use baton_engine::command::{Mode, Request as By};
use baton_engine::plans::{PlanKind, check_start};
use baton_engine::run::Run;
use baton_engine::stamp::utc;
use baton_engine::{Answer, Batch, Command, Rejection, State};
use baton_identity::accept::Caller;
use baton_plan::params::is_region;
use baton_plan::plan::{ParamKind, Setting};
use baton_plan::{since, size};
use baton_storage::log::random_id;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::list_runs::{check_filter, list};
use super::{Handled, OperatorService, format_regions, known_regions, unexpected};
use crate::blocking::{in_place, run_blocking_io};
use crate::budget::count_within;
use crate::grpc::{convert, view};
use crate::leader::term;
use crate::leader::term::LeaderTerm;
use crate::raft::{Machine, Watch, WatchKey};
use crate::tasks::spawn;

/// Events in one page of a timeline, if the caller sets no limit.
const DEFAULT_PAGE_SIZE: usize = 1000;
/// A page takes no further event once it has so many bytes.
const MAX_PAGE_BYTES: usize = 16 << 20;

/// The pause between two updates of a watched run, for each of its steps.
const UPDATE_INTERVAL_PER_STEP: Duration = Duration::from_micros(20);
const MIN_UPDATE_INTERVAL: Duration = Duration::from_millis(100);
const MAX_UPDATE_INTERVAL: Duration = Duration::from_millis(500);

/// The view of a run with more steps is built in `in_place`, so that it does not delay other tasks.
const MAX_INLINE_STEPS: usize = 200;

/// How often a watch without updates checks that a quorum still follows this leader.
const QUORUM_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A start looks for a delayed run among this many, so that it stays fast in a busy cluster.
const MAX_SEARCHED_RUNS: usize = 100;

/// The updates of a watched run.
pub(super) type Views = Pin<Box<dyn Stream<Item = Result<api::RunView, Status>> + Send>>;

impl OperatorService {
    pub(super) async fn handle_start_run(
        &self,
        mut request: StartRunRequest,
        caller: &Caller,
    ) -> Handled<StartRunResponse> {
        let plan = self.plan_behind(&request.plan);
        // The loss of the leader affects all teams.
        self.require_role(caller, "operator", plan.as_deref().filter(|_| request.lose_leader.is_empty()))?;
        if let Some(proven) = self.proven_claims(caller, plan.as_deref()) {
            request.operator = proven.operator;
            request.roles = proven.roles;
        }
        let name = request.plan.clone();
        let (request_id, not_before_ms) = (request.request_id.clone(), request.not_before_ms);
        let command = self.start_command(request)?;
        match self.propose(command).await? {
            (revision, Answer::Started { run }) => {
                let mut warnings = Vec::from_iter(self.check_start_time(&run, &request_id, not_before_ms)?);
                warnings.extend(self.service_warnings(&run));
                warnings.extend(self.region_warnings(&run));
                warnings.extend(self.real_steps_warning(&run));
                warnings.extend(self.isolation_warning(&run));
                warnings.extend(self.delayed_run_warning(&name, &run));
                Ok(StartRunResponse { run, revision, warnings })
            }
            (_, other) => Err(unexpected(&other)),
        }
    }

    /// Compares the time that a request asks for with that of its run, which differs only if the request id was used before.
    /// The receipt does not cover the time, because a client that repeats "in 10 minutes" computes another one. So another
    /// time gets a warning, and only a request to start a delayed run at once is refused.
    fn check_start_time(&self, run: &str, request_id: &str, asked_ms: i64) -> Result<Option<String>, Status> {
        let times = self
            .cluster
            .machine()
            .read_run(run, |_, run| (run.started.stamp.wall_ms, run.not_before_wall_ms));
        let Ok(Some((started_ms, delayed_ms))) = times else { return Ok(None) };
        let due_ms = delayed_ms.max(started_ms);
        if asked_ms.max(started_ms) == due_ms {
            return Ok(None);
        }
        let text = format!("request id `{request_id}` was used before to start {run} at {}", utc(due_ms));
        if asked_ms == 0 {
            let text = format!("{text}; nothing was done: to start a run now, use another id");
            return Err(convert::rejected(Rejection::RequestReused(text)));
        }
        Ok(Some(format!("{text}; that time still applies")))
    }

    /// Starts the run in a copy of the state, and returns the regions that it would isolate although they answer.
    pub(super) async fn handle_get_answering_regions(
        &self,
        request: StartRunRequest,
    ) -> Handled<AnsweringRegions> {
        if request.drill || request.mode == "graceful" {
            return Ok(AnsweringRegions::default());
        }
        let command = self.start_command(request)?;
        let (index, mut state) = self.cluster.machine().copy();
        let batch = Batch { stamp: state.stamp, term: state.leader.term, commands: vec![command] };
        let replies = in_place(|| state.apply(index + 1, &batch));
        let Some(Ok(Answer::Started { run })) = replies.first() else {
            return Ok(AnsweringRegions::default());
        };
        let regions = state.run(run).map(|run| state.answering(run).into_iter().collect());
        Ok(AnsweringRegions { regions: regions.unwrap_or_default() })
    }

    /// Names the direction that a run has taken from its service, and says if the run asks before it begins.
    fn service_warnings(&self, run: &str) -> Vec<String> {
        let warnings = self.cluster.machine().read_run(run, |state, run| {
            let direction = state
                .direction_of(run)
                .map(|direction| format!("the run takes {direction} from its service"));
            let question = run.reason.as_ref().filter(|_| state.is_open_question(&run.id));
            let question = question.map(|question| {
                format!("{question}; answer with `baton run resume {0}` or `baton run cancel {0}`", run.id)
            });
            Vec::from_iter(direction.into_iter().chain(question))
        });
        warnings.ok().flatten().unwrap_or_default()
    }

    /// Warns of another run of the plan that waits for its time.
    fn delayed_run_warning(&self, plan: &str, started: &str) -> Option<String> {
        self.cluster.read(|state| {
            let ids = state.active.range(format!("{plan}-")..).take(MAX_SEARCHED_RUNS);
            let mut runs = ids.filter(|id| *id != started).filter_map(|id| state.runs.get(id));
            let run = runs
                .find(|run| run.plan == plan && run.queued && run.not_before_wall_ms > state.stamp.wall_ms)?;
            let (id, due) = (&run.id, utc(run.not_before_wall_ms));
            Some(format!(
                "run {id} of this plan is due at {due}; if it is no longer needed: `baton run cancel {id}`"
            ))
        })
    }

    /// Warns of a run that isolates regions although they answer.
    fn isolation_warning(&self, run: &str) -> Option<String> {
        let answering = self.cluster.machine().read_run(run, State::answering).ok().flatten()?;
        let regions = Vec::from_iter(answering).join(", ");
        (!regions.is_empty()).then(|| {
            format!(
                "{regions} answers, and this run can isolate it, because its mode is ungraceful; for a planned move, use \
                 `--mode graceful`"
            )
        })
    }

    fn start_command(&self, mut request: StartRunRequest) -> Result<Command, Status> {
        let kind = PlanKind::of(&request.plan);
        if kind.is_internal() || kind == PlanKind::Drill && !request.drill {
            return Err(Status::invalid_argument(format!(
                "`{}` is not a plan that can be started; `baton plan list` shows those, and `baton drill run NAME` starts a drill",
                request.plan
            )));
        }
        if !request.profile.is_empty() {
            self.apply_profile(&mut request)?;
        }
        if request.known_regions {
            self.check_regions(&request)?;
        }
        self.check_size(&request)?;
        self.check_child_params(&request)?;
        if request.not_before_ms != 0 {
            let refusal = "this cluster cannot start runs later yet: upgrade all members, then run `baton cluster upgrade finalize`";
            self.require_version(since::DELAYED_STARTS, refusal)?;
        }
        Ok(Command::StartRun {
            disturbances: self.disturbances(&request)?,
            mode: convert::mode(&request.mode).map_err(Status::invalid_argument)?,
            request: By { id: request.request_id, operator: request.operator, roles: request.roles },
            plan: request.plan,
            version: (request.plan_version != 0).then_some(request.plan_version),
            params: request.params,
            drill: request.drill,
            queue: request.queue,
            salt: random_id().map_err(|error| Status::internal(error.to_string()))?,
            not_before_wall_ms: request.not_before_ms,
        })
    }

    /// Refuses a run that would be too large. Before cluster version 4 the engine accepts it, and members with an older
    /// program would not survive that. Other problems are left to the engine.
    fn check_size(&self, request: &StartRunRequest) -> Result<(), Status> {
        let newest = self.cluster.read(|state| state.plans.get(&request.plan)?.version(None).cloned());
        let Some(newest) = newest else { return Ok(()) };
        let Ok(params) = newest.plan.resolve_params(&request.params, self.cluster.version()) else {
            return Ok(());
        };
        check_start(&newest.plan, &params).map_err(Status::invalid_argument)
    }

    /// Refuses a run that would fail halfway, at a child plan. Only the leader knows the newest versions.
    fn check_child_params(&self, request: &StartRunRequest) -> Result<(), Status> {
        let mode = if request.mode == "graceful" { Setting::Graceful } else { Setting::Ungraceful };
        let wrong = self.cluster.read(|state| state.wrong_param_in_run(&request.plan, mode, request.drill));
        let Some(conflict) = wrong.filter(|_| !self.has_answered(&request.request_id)) else { return Ok(()) };
        self.require_leader()?;
        Err(Status::invalid_argument(format!(
            "{conflict}\nnothing was started: correct the file, and run `baton apply FILE`"
        )))
    }

    /// Fills in the parameters that a profile of the plan gives, and keeps the run to the version that was read.
    fn apply_profile(&self, request: &mut StartRunRequest) -> Result<(), Status> {
        self.cluster.read(|state| {
            let plan = &request.plan;
            let Some(newest) = state.plans.get(plan).and_then(|history| history.version(None)) else {
                let text = format!("there is no plan `{plan}`; register it with `baton apply FILE`");
                return Err(Status::not_found(text));
            };
            let given = std::mem::take(&mut request.params).into_iter().collect();
            let params =
                newest.plan.with_profile(&request.profile, given).map_err(Status::invalid_argument)?;
            request.params = params.into_iter().collect();
            if request.plan_version == 0 {
                request.plan_version = newest.version;
            }
            Ok(())
        })
    }

    /// Refuses a parameter that names a region which has never had a coordinator or an agent.
    fn check_regions(&self, request: &StartRunRequest) -> Result<(), Status> {
        let members = self.cluster.member_regions();
        self.cluster.read(|state| {
            let newest = state.plans.get(&request.plan).and_then(|history| history.version(None));
            let params = newest.iter().flat_map(|version| &version.plan.params);
            for param in params.filter(|param| param.kind == ParamKind::Region) {
                let region = request.params.get(&param.name).map(|region| region.trim().to_lowercase());
                if let Some(region) = region.filter(|region| is_region(region) && is_new(state, &members, region)) {
                    return Err(Status::aborted(format!(
                        "parameter `{}` names region {region}, which has neither a coordinator nor an agent; the regions are {}. If \
                         the plan starts them there, add `--new-regions`",
                        param.name,
                        format_regions(&known_regions(state, &members))
                    )));
                }
            }
            Ok(())
        })
    }

    /// Warns of steps that a drill does as in a real run, because the plan does not say otherwise.
    fn real_steps_warning(&self, run: &str) -> Option<String> {
        let acts = self.cluster.machine().read_run(run, |state, run| {
            if !run.drill {
                return Vec::new();
            }
            // The plan of a registered drill only has its checks, and the drilled plan as a child.
            let own = state.version_of(run);
            let child = own.plan.children().next().filter(|_| run.kind() == PlanKind::Drill);
            let drilled = child.and_then(|name| state.plans.get(name)?.version(Some(*run.pins.get(name)?)));
            let mode = if run.mode == Mode::Graceful { Setting::Graceful } else { Setting::Ungraceful };
            state.real_steps_in_drill(drilled.map_or(&own.plan, |version| &version.plan), mode)
        });
        let acts = acts.ok().flatten().filter(|acts| !acts.is_empty())?;
        Some(format!(
            "this drill does these steps as in a real run: {}; `inMode: {{drill: …}}` says what a drill does instead",
            acts.join(", ")
        ))
    }

    /// Warns of regions where no member or agent ever was. They are usually typing errors, and the run would wait there
    /// forever.
    fn region_warnings(&self, run: &str) -> Vec<String> {
        let members = self.cluster.member_regions();
        let warnings = self.cluster.machine().read_run(run, |state, run| {
            let warning = |region| {
                format!(
                    "region {region} has never had a coordinator or an agent, and run {} needs it: its steps there wait for an agent; \
                     the regions are {}",
                    run.id,
                    format_regions(&known_regions(state, &members))
                )
            };
            state.asked_for(run).into_iter().filter(|region| is_new(state, &members, region)).map(warning).collect()
        });
        // The run has started, even if it cannot be read now.
        warnings.ok().flatten().unwrap_or_default()
    }

    pub(super) async fn handle_list_runs(&self, request: ListRunsRequest) -> Handled<ListRunsResponse> {
        let revision = self.revision(request.stale).await?;
        let machine = Arc::clone(self.cluster.machine());
        machine.read(|state| check_filter(state, machine.archive(), &request))?;
        run_blocking_io(move || list(&machine, &request, revision)).await.map_err(unreadable)
    }

    pub(super) async fn handle_get_run(&self, request: GetRunRequest) -> Handled<api::RunView> {
        let revision = self.revision(request.stale).await?;
        let machine = self.cluster.machine();
        let run = require_run(machine, &request.run, machine.run(&request.run))?;
        let view = view_of(machine, &run, 0, self.clock_ms(), revision);
        let remaining = view::remaining(machine, &request.run, view.now_ms).await;
        Ok(api::RunView { remaining, ..view })
    }

    pub(super) async fn handle_watch_run(&self, request: GetRunRequest) -> Handled<Views> {
        let id = request.run;
        self.linearize().await?;
        let leader_term = self.require_leader()?;
        let machine = self.cluster.machine();
        require_run(machine, &id, machine.read_run(&id, |_, _| ()))?;
        let (views, stream) = mpsc::channel(16);
        spawn(stream_run(leader_term, id, views));
        Ok(Box::pin(ReceiverStream::new(stream)))
    }

    pub(super) async fn handle_get_events(&self, request: GetEventsRequest) -> Handled<GetEventsResponse> {
        let GetEventsRequest { run, after, limit, stale, records } = request;
        let limit = if limit == 0 { DEFAULT_PAGE_SIZE } else { limit as usize };
        let revision = self.revision(stale).await?;
        let machine = self.cluster.machine();
        let run = require_run(machine, &run, machine.run(&run))?;
        let after = after as usize;
        let sizes = run.timeline.iter().skip(after).take(limit).map(|entry| size::of(&entry.event));
        let limit = count_within(MAX_PAGE_BYTES, sizes);
        let more = run.timeline.len() > after.saturating_add(limit);
        let events = in_place(|| view::events(&run, after, limit, records));
        Ok(GetEventsResponse { events, more, revision })
    }

    pub(super) async fn handle_get_run_context(
        &self,
        request: api::GetRunContextRequest,
    ) -> Handled<api::RunContext> {
        self.revision(false).await?;
        let machine = self.cluster.machine();
        let run = require_run(machine, &request.run, machine.run(&request.run))?;
        Ok(machine.read(|state| view::clients::run_context(state, &run, crate::clock::wall_ms())))
    }
}

/// Whether a region has never had a coordinator or an agent.
fn is_new(state: &State, of_members: &BTreeSet<String>, region: &str) -> bool {
    !of_members.contains(region) && !state.served().any(|served| served == region)
}

/// Sends a run whenever it has changed, until it has ended, the term is over, or the client is gone. Also stops if the
/// leader has no quorum, because a newer leader may have changes that this one never gets.
async fn stream_run(
    leader_term: Arc<LeaderTerm>,
    id: String,
    views: mpsc::Sender<Result<api::RunView, Status>>,
) {
    let machine = leader_term.cluster.machine();
    let mut watch = machine.watch(WatchKey::Run(id.clone()));
    let mut over = leader_term.over();
    let mut since = 0;
    loop {
        let revision = machine.revision();
        let update = match machine.run(&id) {
            Ok(run) => run.filter(|run| run.changed > since || since == 0).map(|run| {
                let now_ms = leader_term.clock.now().time_ms;
                let view = view_of(machine, &run, since, now_ms, revision);
                (run.status.has_ended(), Ok(view))
            }),
            Err(error) => Some((true, Err(unreadable(error)))),
        };
        if let Some((ended, update)) = update {
            since = revision;
            let steps = update.as_ref().map_or(0, |view| view.summary.as_ref().map_or(0, |line| line.steps));
            if views.send(update).await.is_err() || ended {
                return;
            }
            pause_after(steps, machine, &id, &mut watch).await;
            continue;
        }
        tokio::select! {
            () = watch.changed() => {}
            () = term::wait_until_set(&mut over) => return,
            () = views.closed() => return,
            () = sleep(QUORUM_CHECK_INTERVAL) => if !leader_term.is_followed() {
                // This fails only if the client is gone.
                let _ = views.send(Err(Status::unavailable("it has lost its quorum"))).await;
                return;
            },
        }
    }
}

/// A run, with the steps that changed after log index `since`. A run can have very many.
fn view_of(machine: &Machine, run: &Run, since: u64, now_ms: u64, revision: u64) -> api::RunView {
    let read = |look: &mut dyn FnMut(&State)| machine.read(|state| look(state));
    let view = || view::run(read, run, since, now_ms, revision);
    if run.steps.len() > MAX_INLINE_STEPS { in_place(view) } else { view() }
}

/// Waits after an update, longer for a run with more steps, because each update reads all of them and the client merges
/// them. People still see the run move, and watchers of a busy run do not take most of the leader's time. The end of
/// the run is sent at once.
async fn pause_after(steps: u32, machine: &Machine, id: &str, watch: &mut Watch) {
    let mut over =
        pin!(sleep((UPDATE_INTERVAL_PER_STEP * steps).clamp(MIN_UPDATE_INTERVAL, MAX_UPDATE_INTERVAL)));
    let has_ended = |state: &State| state.runs.get(id).is_none_or(|run| run.status.has_ended());
    loop {
        tokio::select! {
            () = over.as_mut() => return,
            () = watch.changed() => if machine.read(has_ended) { return },
        }
    }
}

pub(super) fn require_run<T>(machine: &Machine, id: &str, seen: io::Result<Option<T>>) -> Result<T, Status> {
    seen.map_err(unreadable)?.ok_or_else(|| match machine.archive().find(id) {
        Some(_) => Status::not_found(format!(
            "run `{id}` was deleted, because it is older than the ended runs that the cluster keeps; `baton cluster retention` shows how long"
        )),
        None => convert::rejected(State::no_run(id)),
    })
}

fn unreadable(error: impl std::fmt::Display) -> Status {
    Status::data_loss(error.to_string())
}
