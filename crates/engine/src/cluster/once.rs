//! Carries out each request once (rule R8).

use std::hash::Hash;

use serde::Serialize;

use crate::cluster::requests::Receipt;
use crate::log::chain;
use crate::log::{Moment, Rejection, Reply, Request};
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
        let id = &request.id;
        if id.is_empty() {
            return Err(Rejection::Invalid(
                "the request has no id; choose one that is new for each thing to be done".into(),
            ));
        }
        let digest = if self.rules().digests_json() { chain::json_digest(body) } else { chain::digest(body) };
        match self.requests.receipt(id) {
            // A receipt can be older than the cluster version.
            Some(receipt) if receipt.digest == digest || receipt.digest == chain::digest(body) => {
                Ok(receipt.answer)
            }
            Some(_) => Err(Rejection::RequestReused(format!(
                "request id `{id}` was used before for something else; nothing was done: send it under an id of its own"
            ))),
            None => {
                let answer = act(self)?;
                self.requests.keep(id, Receipt { digest, answer: answer.clone() }, at.stamp.time_ms);
                Ok(answer)
            }
        }
    }
}
