//! The service for people and programs. Reads are linearizable unless the request allows stale data.
//!
//! `rpcs` lists the requests, and each other module handles those about one subject. This file has their shared code.

mod access;
mod apply;
mod automations;
mod corrections;
mod decisions;
mod discovery;
mod drills;
mod drivers;
mod hosts;
mod list_runs;
mod logins;
mod members;
mod modes;
mod moves;
mod notes;
mod output;
mod plans;
mod readiness;
pub(crate) mod rpcs;
mod runs;
mod shared;
mod tickets;
mod upgrade;
mod wishes;

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_engine::command::{AdminAction, Request as By};
use baton_engine::{Answer, Batch, Command, State};
use baton_identity::accept::Caller;
use baton_identity::credentials::Credentials;
use baton_storage::sabotage::{self, Bug};
use tonic::Status;

pub(crate) use self::logins::Logins;
use crate::access::claims::{self, Claims};
use crate::access::refusals::Refusals;
use crate::config::Config;
use crate::grpc::convert;
use crate::leader::term::{CurrentTerm, LeaderTerm};
use crate::raft::Cluster;
use crate::tasks::spawn;

/// The `Operator` service of one coordinator.
pub(crate) struct OperatorService {
    pub(crate) config: Arc<Config>,
    pub(crate) cluster: Cluster,
    pub(crate) leader_term: CurrentTerm,
    /// In a cluster with certificates.
    pub(crate) credentials: Option<Credentials>,
    pub(crate) logins: Logins,
    pub(crate) refusals: Arc<Refusals>,
}

impl OperatorService {
    /// The current term, if this coordinator leads.
    fn require_leader(&self) -> Result<Arc<LeaderTerm>, Status> {
        self.leader_term.borrow().clone().ok_or_else(|| convert::not_leader(&self.cluster))
    }

    async fn propose(&self, command: Command) -> Result<(u64, Answer), Status> {
        let leader_term = self.require_leader()?;
        if sabotage::planted(Bug::AckBeforeCommit) {
            return self.answer_early(&leader_term, command);
        }
        let bytes = command.check_size().map_err(convert::rejected)?;
        let _reserved =
            leader_term.room.reserve(&self.cluster, &command, bytes).await.map_err(convert::rejected)?;
        let proposed = leader_term.proposer.propose_measured(command, bytes).await;
        proposed.map_err(|error| convert::status(error, &self.cluster))
    }

    /// Proposes a command whose answer does not matter, and returns the index of its entry.
    async fn commit(&self, command: Command) -> Result<u64, Status> {
        Ok(self.propose(command).await?.0)
    }

    /// Answers before any other coordinator has the entry: a planted bug.
    fn answer_early(&self, leader_term: &LeaderTerm, command: Command) -> Result<(u64, Answer), Status> {
        let (mut state, index) =
            self.cluster.read(|state| (state.clone(), self.cluster.machine().revision() + 1));
        let (stamp, term) = (leader_term.clock.now(), leader_term.number);
        let batch = Batch { stamp, term, commands: vec![command.clone()] };
        let replies = state.apply(index, &batch);
        let proposer = leader_term.proposer.clone();
        spawn(async move { _ = proposer.propose(command).await });
        match replies.into_iter().next() {
            Some(Ok(answer)) => Ok((index, answer)),
            Some(Err(rejection)) => Err(convert::rejected(rejection)),
            None => Err(Status::internal("the engine returned no answer")),
        }
    }

    /// Makes the following reads linearizable (P4), unless they may be `stale`. Returns an index that the state includes.
    async fn revision(&self, stale: bool) -> Result<u64, Status> {
        if !stale && !sabotage::planted(Bug::StaleRead) {
            self.linearize().await?;
        }
        Ok(self.cluster.machine().revision())
    }

    async fn linearize(&self) -> Result<u64, Status> {
        self.cluster.linearize().await.map_err(|error| convert::read_status(error, &self.cluster))
    }

    /// The current term, if this coordinator leads and a quorum confirms that.
    async fn confirm_leader(&self) -> Result<Arc<LeaderTerm>, Status> {
        let leader_term = self.require_leader()?;
        self.linearize().await?;
        Ok(leader_term)
    }

    /// Refuses with this text what older members cannot read. Only a leader refuses, because any other member may not
    /// have applied the newest version yet.
    fn require_version(&self, version: u32, refusal: &str) -> Result<(), Status> {
        let leader_term = self.require_leader();
        if self.cluster.version() < version { leader_term.and(Err(Status::aborted(refusal))) } else { Ok(()) }
    }

    /// The caller's verified name, and its roles for this plan or for all plans.
    fn proven_claims(&self, caller: &Caller, plan: Option<&str>) -> Option<Claims> {
        self.cluster.read(|state| Claims::proven_by(caller, &state.access, plan))
    }

    /// Whether the engine knows this request id. A repeated request gets its first answer, whatever has changed since.
    fn has_answered(&self, request_id: &str) -> bool {
        self.cluster.read(|state| state.requests.receipts(request_id).next().is_some())
    }

    /// The plan whose roles apply to starting runs of this plan and deciding about them.
    fn plan_behind(&self, plan: &str) -> Option<String> {
        self.cluster.read(|state| state.automations.plan_behind(plan))
    }

    /// Refuses a caller without this role for the plan, or for all plans.
    fn require_role(&self, caller: &Caller, role: &'static str, plan: Option<&str>) -> Result<(), Status> {
        self.cluster.read(|state| claims::require_role(caller, &state.access, role, plan))
    }

    /// Records an action in the audit. The action is already done, so a failure is only logged.
    async fn audit(&self, caller: &Caller, done: AdminAction) {
        match self.require_leader() {
            Ok(leader_term) => leader_term.audit(claims::caller_name(caller), done).await,
            Err(error) => tracing::warn!(?done, %error, "the action could not be recorded in the audit log"),
        }
    }

    /// Cluster time: from the leader's clock if this coordinator leads, else the newest stamp in the log.
    fn now_ms(&self, state: &State) -> u64 {
        self.clock_ms().max(state.stamp.time_ms)
    }

    /// The leader's clock, if this coordinator leads, and else 0.
    fn clock_ms(&self) -> u64 {
        let leader_term = self.leader_term.borrow();
        leader_term.as_ref().map_or(0, |leader_term| leader_term.clock.now().time_ms)
    }
}

fn unexpected(answer: &Answer) -> Status {
    Status::internal(format!("the engine answered {answer:?}; this is a bug in Baton"))
}

fn no_plan(name: &str) -> Status {
    Status::not_found(format!("there is no plan `{name}`; `baton plan list` shows them"))
}

/// The author of a request for which roles do not count.
fn without_roles(id: String, operator: String) -> By {
    By { id, operator, roles: Vec::new() }
}

/// The regions that have, or have had, a coordinator or an agent.
fn known_regions<'a>(state: &'a State, of_members: &'a BTreeSet<String>) -> BTreeSet<&'a str> {
    of_members.iter().map(String::as_str).chain(state.served()).collect()
}

fn format_regions(regions: &BTreeSet<&str>) -> String {
    Vec::from_iter(regions.iter().copied()).join(", ")
}

type Handled<T> = Result<T, Status>;
