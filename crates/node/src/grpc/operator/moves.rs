//! Moves of services.

use std::time::{Duration, Instant};

use baton_api::{DecisionRequest, ListMovesRequest, MoveList, MoveServicesRequest, MoveView};
use baton_engine::command::{MoveRequest, MoveResult, ServiceMove};
use baton_engine::{Answer, Batch, Command, State};
use baton_identity::accept::Caller;
use baton_plan::params::tidy_site;
use baton_plan::since;
use baton_storage::log::random_id;
use tonic::Status;

use super::{Handled, OperatorService, unexpected, without_roles};
use crate::blocking::in_place;
use crate::grpc::convert;
use crate::grpc::view::moves as view;
use crate::leader::forecasts::compute_forecast;

/// A person waits for a dry run, perhaps during an outage. Moves get no forecast after this time.
const FORECAST_TIMEOUT: Duration = Duration::from_secs(2);
/// A forecast cannot be interrupted, so even the only one gets a small share of the usual effort.
const MIN_SHARES: usize = 200;
const MAX_RUNS: usize = 20_000;

impl OperatorService {
    pub(super) async fn handle_move_services(
        &self,
        request: MoveServicesRequest,
        caller: &Caller,
    ) -> Handled<MoveList> {
        self.require_leader()?;
        self.require_version(
            since::MOVES,
            "moving services needs cluster version 5; run `baton cluster upgrade finalize`",
        )?;
        let MoveServicesRequest { request_id, operator, services, from, to, home, mode, dry_run } = request;
        let [from, to, mode] =
            [from, to, mode].map(|text| (!text.is_empty()).then(|| text.trim().to_lowercase()));
        let from = from.as_deref().map(tidy_site);
        let mode = mode.as_deref().map(convert::mode).transpose().map_err(Status::invalid_argument)?;
        let wanted = MoveRequest { services, from, to, is_home: home, mode };
        let is_allowed = |plan: Option<&str>| self.require_role(caller, "operator", plan).is_ok();
        let allowed_plans = (!is_allowed(None)).then(|| {
            let plans = self.cluster.read(|state| {
                Vec::from_iter(state.automations.services().flat_map(|one| one.plans()).cloned())
            });
            plans.into_iter().filter(|plan| is_allowed(Some(plan))).collect()
        });
        let salt = random_id().map_err(|error| Status::internal(error.to_string()))?;
        let request = without_roles(if dry_run { salt.clone() } else { request_id }, operator.clone());
        let command = Command::MoveServices { request, wanted: wanted.clone(), allowed_plans, salt };
        if dry_run {
            command.check_size().map_err(convert::rejected)?;
            self.linearize().await?;
            return in_place(|| self.preview(&wanted, command));
        }
        for one in self.cluster.read(|state| state.moves_back(&wanted)) {
            let MoveResult::Run(run) = one.result else { continue };
            let undo = DecisionRequest {
                request_id: random_id().map_err(|error| Status::internal(error.to_string()))?,
                run,
                decision: "undo".into(),
                reason: "the move back was requested".into(),
                operator: operator.clone(),
                ..DecisionRequest::default()
            };
            // If the undo is refused, so is the move, and its refusal names the undo.
            let _ = self.handle_decide(undo, caller).await;
        }
        match self.propose(command).await? {
            (revision, Answer::Moves(moves)) => in_place(|| {
                let warnings = self.cluster.read(|state| view::warnings(state, &moves));
                Ok(MoveList {
                    warnings,
                    ..self.move_list(moves.iter().map(|one| self.view_move(one)), revision)?
                })
            }),
            (_, other) => Err(unexpected(&other)),
        }
    }

    pub(super) async fn handle_list_moves(
        &self,
        ListMovesRequest { runs, stale }: ListMovesRequest,
    ) -> Handled<MoveList> {
        if runs.len() > MAX_RUNS {
            return Err(Status::invalid_argument(format!(
                "the request names more than {MAX_RUNS} runs; split it"
            )));
        }
        let revision = self.revision(stale).await?;
        in_place(|| {
            if !runs.is_empty() {
                return self.move_list(
                    runs.iter().filter_map(|run| self.view_run_as_move(run).transpose()),
                    revision,
                );
            }
            let moves = self.cluster.read(|state| state.list_moves(&state.gone_regions()));
            self.move_list(moves.iter().map(|one| self.view_move(one)), revision)
        })
    }

    /// Applies the command to a copy of the state.
    fn preview(&self, wanted: &MoveRequest, command: Command) -> Handled<MoveList> {
        let (revision, before) = self.cluster.machine().copy();
        let (planned, mut after) = (before.plan_moves(wanted).map_err(convert::rejected)?, before.clone());
        let batch = Batch { stamp: before.stamp, term: before.leader.term, commands: vec![command] };
        let Some(Ok(Answer::Moves(started))) = after.apply(revision + 1, &batch).pop() else {
            return Err(Status::internal("the engine returned no moves"));
        };
        let began = Instant::now();
        let forecast_ms = |one: &ServiceMove| {
            let (alone, run) =
                (began.elapsed() < FORECAST_TIMEOUT).then(|| before.with_only_move(one, revision + 1))??;
            Some(
                compute_forecast(planned.len().max(MIN_SHARES), self.cluster.machine(), &alone, &run)
                    .ok()??
                    .takes
                    .p50_ms,
            )
        };
        let back = before.moves_back(wanted);
        let views = planned.iter().zip(&started).map(|(one, started)| match (&one.result, &started.result) {
            _ if let Some(back @ ServiceMove { result: MoveResult::Run(run), .. }) =
                back.iter().find(|back| back.service == one.service) =>
            {
                let planned =
                    view::planned(&before, &ServiceMove { result: MoveResult::Planned, ..back.clone() });
                Ok(MoveView { reason: format!("it undoes {run}, which has ended halfway"), ..planned })
            }
            (MoveResult::Planned, MoveResult::Run(run)) => {
                let reason = view::warning(&after, &after.runs[run]).unwrap_or_default();
                Ok(MoveView { reason, forecast_ms: forecast_ms(one), ..view::planned(&before, one) })
            }
            _ => self.view_move(started),
        });
        Ok(MoveList { warnings: view::warnings(&before, &started), ..self.move_list(views, revision)? })
    }

    pub(super) fn view_move(&self, one: &ServiceMove) -> Handled<MoveView> {
        let of_run = if let MoveResult::Run(run) = &one.result { self.view_run_as_move(run)? } else { None };
        Ok(of_run.unwrap_or_else(|| self.cluster.read(|state| view::planned(state, one))))
    }

    fn view_run_as_move(&self, run: &str) -> Handled<Option<MoveView>> {
        let found =
            self.cluster.machine().read_run(run, |state, run| view::of_run(state, run, self.now_ms(state)));
        found
            .map(Option::flatten)
            .map_err(|error| Status::internal(format!("cannot read run `{run}`: {error}")))
    }

    pub(super) fn move_list(
        &self,
        views: impl Iterator<Item = Handled<MoveView>>,
        revision: u64,
    ) -> Handled<MoveList> {
        let mut moves = views.collect::<Handled<Vec<_>>>()?;
        Ok(self.cluster.read(|state: &State| {
            let (tiers, lost_regions) = (state.service_tiers(), state.gone_regions());
            moves.iter_mut().for_each(|one| one.tier = tiers.get(&*one.service).copied().unwrap_or(1));
            moves.sort_by_key(|one| one.tier);
            let offers = state.offers_to_leave(&lost_regions);
            MoveList { moves, offers, lost_regions, revision, warnings: Vec::new() }
        }))
    }
}
