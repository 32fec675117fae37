//! Carries out each request once (rule R8).

use std::hash::Hash;

use crate::cluster::requests::Receipt;
use crate::log::chain;
use crate::log::{Moment, Rejection, Reply, Request};
use crate::state::State;

impl State {
    /// Carries out a request once. The same id with the same body gets the same answer again; with another body it is
    /// an error (rule R8). Rejections are not kept, so a rejected request can be sent again.
    pub(crate) fn apply_once(
        &mut self,
        at: Moment,
        request: &Request,
        body: &impl Hash,
        act: impl FnOnce(&mut State) -> Reply,
    ) -> Reply {
        let digest = chain::digest(body);
        if let Some(reply) = self.reply_without_acting(&request.id, digest) {
            return reply;
        }
        let answer = act(self)?;
        self.requests.keep(&request.id, Receipt { digest, answer: answer.clone() }, at.stamp.time_ms);
        Ok(answer)
    }

    /// The reply to a request whose id is missing or was used before.
    fn reply_without_acting(&self, id: &str, digest: u64) -> Option<Reply> {
        if id.is_empty() {
            let why = "the request has no id; choose one that is new for each thing to be done";
            return Some(Err(Rejection::Invalid(why.into())));
        }
        Some(match self.requests.receipt(id)? {
            receipt if receipt.digest == digest => Ok(receipt.answer),
            _ => Err(Rejection::RequestReused(format!(
                "request id `{id}` was used before for something else; nothing was done: send it under an id of its own"
            ))),
        })
    }
}
