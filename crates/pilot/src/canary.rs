//! What the recorded results of a service's canary mean.

use baton_engine::State;
use baton_engine::clients::{CanaryFailure, CanaryResult, Clients};
use baton_engine::managed::Next;
use baton_plan::canary::Canary;

use crate::concern::{Concern, PATIENCE_MS, concern};

/// For how long an unannounced loss is a problem.
const LOSS_NOTICE_MS: u64 = 600_000;

/// The results for the sides that should serve.
pub(crate) struct Results<'a> {
    name: &'a str,
    file: Option<&'a Canary>,
    record: &'a Clients,
    all: Vec<&'a CanaryResult>,
    /// The present leader has recorded them.
    is_current: bool,
}

impl<'a> Results<'a> {
    pub(crate) fn of(state: &'a State, name: &str) -> Option<Results<'a>> {
        let (service, record) = state.service(name)?;
        let (clients, sides) = (record.clients(), record.canary_sides());
        Some(Results {
            name: &service.about.name,
            file: service.canary.as_deref(),
            record: clients,
            all: clients.results.iter().filter(|result| sides.contains(&result.side.as_str())).collect(),
            is_current: clients.recorded.1 == state.leader.term,
        })
    }

    pub(crate) fn has_success(&self) -> bool {
        self.all.iter().any(|result| result.failure.is_none())
    }

    /// Whether the server refuses a sender, and serves none.
    pub(crate) fn is_refused(&self) -> bool {
        !self.has_success() && self.failures().any(|(_, failure)| failure.is_refusal)
    }

    /// The results for some of the sides.
    pub(crate) fn on(&self, is_kept: impl Fn(&str) -> bool) -> Results<'a> {
        Results { all: self.all.iter().copied().filter(|result| is_kept(&result.side)).collect(), ..*self }
    }

    pub(crate) fn succeeds_on(&self, region: &str) -> bool {
        self.on(|side| side == region).has_success()
    }

    /// Why a side serves no sender.
    pub(crate) fn failure_on(&self, region: &str) -> Option<&'a str> {
        self.on(|side| side == region).unserved().first().map(|(_, failure)| failure.message.as_str())
    }

    fn failures(&self) -> impl Iterator<Item = (&'a CanaryResult, &'a CanaryFailure)> {
        self.all.iter().filter_map(|result| Some((*result, result.failure.as_ref()?)))
    }

    /// The failures of senders that have succeeded before, if none succeeds and no server refuses them.
    fn unserved(&self) -> Vec<(&'a CanaryResult, &'a CanaryFailure)> {
        let proven = Vec::from_iter(
            self.failures().filter(|(result, _)| self.record.worked.contains_key(&result.sender)),
        );
        if self.has_success() || proven.iter().any(|(_, failure)| failure.is_refusal) {
            Vec::new()
        } else {
            proven
        }
    }

    /// Why no client is served, if the canary shows that.
    pub(crate) fn outage(&self) -> Option<String> {
        let unserved = self.unserved();
        let (_, failure) = unserved.first()?;
        let senders = Vec::from_iter(unserved.iter().map(|(result, _)| result.sender.as_str())).join(" and ");
        Some(format!("its canary fails in {senders}: {}", failure.message))
    }

    /// The failures that speak for a move. Their senders have succeeded on this very side, so a move that has not helped causes no other.
    pub(crate) fn witnesses(&self) -> impl Iterator<Item = &'a CanaryFailure> {
        let counts = |result: &CanaryResult| {
            self.is_current && self.record.worked.get(&result.sender) == Some(&result.side)
        };
        self.unserved().into_iter().filter(move |(result, _)| counts(result)).map(|(_, failure)| failure)
    }

    /// One problem for each sender that fails. One that has never succeeded calls a person only if all fail.
    /// A failure counts only from `from_ms` on, because a side that has just come back could not have answered earlier.
    pub(crate) fn concerns(&self, from_ms: u64, now_ms: u64) -> Vec<Concern> {
        let name = self.name;
        let of_failure = |(CanaryResult { sender, side, .. }, failure): (&CanaryResult, &CanaryFailure)| {
            let has_worked = self.record.worked.contains_key(sender);
            let text = match has_worked {
                true => format!("the canary of {name} in {sender} fails on {side}: {}", failure.message),
                false => format!(
                    "the canary of {name} in {sender} has never succeeded: {}. Correct that, or name other regions in `canary.from`",
                    failure.message
                ),
            };
            let needs_person =
                (has_worked || !self.has_success()) && now_ms >= failure.since_ms.max(from_ms) + PATIENCE_MS;
            concern(needs_person, text, Next::Show(name))
        };
        let relapses = self.record.keeps_relapsing(now_ms).then(|| {
            let text =
                format!("{name} was down three times in two minutes, and came back by itself each time");
            concern(true, text, Next::Show(name))
        });
        self.failures().map(of_failure).chain(relapses).collect()
    }

    /// The problem of writes that are missing after recent outages, although no run has announced a loss. A server has broken its promise.
    pub(crate) fn unannounced_loss(&self, now_ms: u64) -> Option<Concern> {
        let outages = self.record.outages.iter().filter(|outage| {
            matches!(outage.announced_ms, None | Some(Some(0)))
                && outage.ended.is_some_and(|ended| now_ms < ended.time_ms + LOSS_NOTICE_MS)
        });
        let receipts = outages.flat_map(|outage| &outage.receipts);
        let missing = receipts.filter_map(|receipt| receipt.missing).fold(0, u64::saturating_add);
        (missing > 0).then(|| {
            let name = self.name;
            let text = format!(
                "{name} lacks {missing} of the writes that it had confirmed to its canary, although Baton expected no loss. A server has not kept them on its disk, has got older data, or has been replaced by a member that lacked them"
            );
            concern(true, text, Next::Show(name))
        })
    }

    /// The problem of a canary that a region of `from` does not send.
    pub(crate) fn absence(&self, state: &State) -> Option<Concern> {
        let has_agent = |region: &&String| state.agents.has_live_in(region);
        let absent = self.file?.from.iter().find(|region| !has_agent(region))?;
        let text = format!("{absent} has no agent that could send the canary of {}", self.name);
        Some(concern(false, text, Next::ListAgents))
    }
}
