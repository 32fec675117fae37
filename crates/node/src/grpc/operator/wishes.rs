//! What people ask of managed services: a pause, its end, a restart, a discard, or a move whatever it loses.

use std::time::Duration;

use baton_api::{SteerServiceRequest, SteerServiceResponse};
use baton_engine::command::MoveResult;
use baton_engine::managed::Wish;
use baton_engine::{Answer, Batch, Command, State};
use baton_identity::accept::Caller;
use baton_lease::{Grant, Ports};
use baton_plan::since;
use baton_storage::log::random_id;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{Handled, OperatorService, without_roles};
use crate::blocking::in_place;
use crate::grpc::convert;
use crate::leader::keepers;
use crate::leader::term::LeaderTerm;

/// How long a pause waits for its keeper and its runs.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(4);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

impl OperatorService {
    pub(super) async fn handle_steer_service(
        &self,
        request: SteerServiceRequest,
        caller: &Caller,
    ) -> Handled<SteerServiceResponse> {
        let term = self.require_leader()?;
        let refusal = "this cluster manages no services yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(since::MANAGED_SERVICES, refusal)?;
        let SteerServiceRequest { request_id, operator, name, wish, region, reason } = request;
        let region = region.trim().to_lowercase();
        let is_preview = wish == "preview_loss";
        let wish = match wish.as_str() {
            "pause" => Wish::Pause,
            "resume" => Wish::Resume,
            "restart" => Wish::Restart { maintains: false },
            "maintain" => Wish::Restart { maintains: true },
            "cancel_restart" => Wish::CancelRestart,
            "discard" if reason.trim().is_empty() => {
                return Err(Status::invalid_argument("a decision needs a reason; give it with `--reason`"));
            }
            "discard" => Wish::Discard(region),
            "accept_loss" | "preview_loss" => Wish::AcceptLoss(region),
            _ => {
                return Err(Status::invalid_argument(
                    "the wish must be `pause`, `resume`, `restart`, `maintain`, `cancel_restart`, `discard`, `accept_loss` or `preview_loss`",
                ));
            }
        };
        self.require_version(wish.version(), "this cluster restarts no services yet: upgrade all members, then run `baton cluster upgrade finalize`")?;
        self.require_role(caller, "operator", Some(&self.cluster.read(|state| state.move_plan_of(&name))))?;
        let salt = random_id().map_err(|error| Status::internal(error.to_string()))?;
        let request_id = if is_preview { salt.clone() } else { request_id };
        let (request, is_pause) = (without_roles(request_id, operator), wish == Wish::Pause);
        if is_pause {
            self.require_holder(&term, &name, "paused").await?;
        }
        let command = Command::Wish { request, service: name.clone(), wish, reason, salt };
        let (revision, answer) =
            if is_preview { self.preview_wish(command).await? } else { self.propose(command).await? };
        let mut response = SteerServiceResponse { revision, ..SteerServiceResponse::default() };
        if let Answer::Moves(moves) = answer {
            response.moves = Some(self.move_list(moves.iter().map(|one| self.view_move(one)), revision)?);
        }
        let deadline = Instant::now() + PAUSE_TIMEOUT;
        while is_pause && let Some(why) = self.cluster.read(|state| pending_pause(state, &name)) {
            if Instant::now() >= deadline {
                response.pending = why;
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(response)
    }

    /// Applies the command to a copy of the state.
    async fn preview_wish(&self, command: Command) -> Handled<(u64, Answer)> {
        command.check_size().map_err(convert::rejected)?;
        self.linearize().await?;
        let (revision, mut state) = self.cluster.machine().copy();
        let batch = Batch { stamp: state.stamp, term: state.leader.term, commands: vec![command] };
        match in_place(|| state.apply(revision + 1, &batch).pop()).transpose().map_err(convert::rejected)? {
            Some(Answer::Moves(mut moves)) => {
                for one in moves.iter_mut().filter(|one| matches!(one.result, MoveResult::Run(_))) {
                    one.result = MoveResult::Planned;
                }
                Ok((revision, Answer::Moves(moves)))
            }
            _ => Err(Status::internal("the engine returned no moves")),
        }
    }

    /// A keeper that has just died cannot learn of a pause or a deletion. Its lease would run out, and nothing would fail over.
    pub(super) async fn require_holder(
        &self,
        term: &LeaderTerm,
        name: &str,
        change: &str,
    ) -> Result<(), Status> {
        let heard =
            keepers::await_reports(term, name, |state| Vec::from_iter(timed_holder(state, name))).await;
        heard.map_err(|holder| Status::aborted(format!(
"{name} was not {change}, because the keeper of its primary in {holder} does not answer, and its lease is about to expire; see `baton status`, and try again"
)))
    }
}

/// The region whose lease can still run out, if the service is not paused.
fn timed_holder(state: &State, name: &str) -> Option<String> {
    let lease = state.managed(name, state.stamp).filter(|service| service.record.pause.is_none())?.lease?;
    let holder = lease.permit().filter(|permit| matches!(permit.grant, Grant::Timed(_)))?.holder;
    (lease.health(holder) != Ports::RunOut).then(|| lease.region(holder).to_owned())
}

/// Why the servers and keepers of a paused service cannot be stopped yet.
fn pending_pause(state: &State, name: &str) -> Option<String> {
    let service = state.managed(name, state.stamp)?;
    if let Some(run) = service.record.tasks.keys().next() {
        return Some(format!("{run} has not ended; wait for it, or run `baton run cancel {run}`"));
    }
    let (lease, permit) = service.lease.and_then(|lease| Some((lease, lease.permit()?)))?;
    let is_safe = permit.grant == Grant::Revoked
        || permit.grant == Grant::Untimed && lease.has_confirmed(permit.holder);
    let holder = lease.region(permit.holder);
    (!is_safe).then(|| format!("the keeper in {holder} has not confirmed that its lease no longer expires"))
}
