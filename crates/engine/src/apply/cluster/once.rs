//! Carries out each request once (rule R8).

use std::hash::Hash;

use serde::Serialize;

use crate::access::covers;
use crate::cluster::requests::{ALL_PLANS, Receipt};
use crate::log::{Moment, Rejection, Reply, Request, chain};
use crate::state::State;

impl State {
    /// Carries out a request once. The same id with the same body gets the same answer again; with another body it is
    /// an error. Rejections are not kept, so a rejected request can be sent again.
    pub(crate) fn apply_once(
        &mut self,
        at: Moment,
        request: &Request,
        body: &(impl Hash + Serialize),
        act: impl FnOnce(&mut State) -> Reply,
    ) -> Reply {
        self.apply_once_for(ALL_PLANS, at, request, body, act)
    }

    /// The same for the team with these plans. Another team may have used the id for something else.
    pub(crate) fn apply_once_for(
        &mut self,
        team: &str,
        at: Moment,
        request: &Request,
        body: &(impl Hash + Serialize),
        act: impl FnOnce(&mut State) -> Reply,
    ) -> Reply {
        let id = &request.id;
        if id.is_empty() {
            return Err(Rejection::Invalid(
                "the request has no id; choose one that is new for each thing to be done".into(),
            ));
        }
        let digest = if self.rules().digests_json() { chain::json_digest(body) } else { chain::digest(body) };
        let mut is_taken = false;
        for (plans, receipt) in self
            .requests
            .receipts(id)
            .filter(|(plans, _)| *plans == ALL_PLANS || self.rules().separates_requests())
        {
            // A receipt can be older than the cluster version, and than the roles that define its team.
            if receipt.digest == digest || receipt.digest == chain::digest(body) {
                return Ok(receipt.answer);
            }
            is_taken |= covers(plans, team) || covers(team, plans);
        }
        if is_taken {
            return Err(Rejection::RequestReused(format!(
                "request id `{id}` was used before for something else; nothing was done: send it under an id of its own"
            )));
        }
        let answer = act(self)?;
        self.requests.keep_for(team, id, Receipt { digest, answer: answer.clone() }, at.stamp.time_ms);
        Ok(answer)
    }
}
