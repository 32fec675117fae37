//! Handles coordinators of an older release, which do not know every request. A rolling upgrade mixes them with new
//! ones.

use baton_api::LEADER_METADATA;
use tonic::{Code, Status};

use super::{Answer, CallResult};
use crate::Client;

impl Client {
    /// An older coordinator answers an unknown request only with "unimplemented". This replaces that answer: if another
    /// coordinator is the leader, with a referral to it, as for any request that the coordinator knows.
    pub(super) async fn explain_unimplemented(
        &self,
        address: &str,
        result: CallResult<Answer>,
    ) -> CallResult<Answer> {
        match result {
            CallResult::Failed(status) if status.code() == Code::Unimplemented => {
                CallResult::Failed(Box::new(self.status_for_unknown_request(address).await))
            }
            result => result,
        }
    }

    async fn status_for_unknown_request(&self, address: &str) -> Status {
        let Ok(cluster) = self.ask_status(address).await else {
            return Status::failed_precondition("it runs an older Baton and does not know this request");
        };
        let Some(leader) = cluster.leader else {
            return Status::failed_precondition("there is no leader at the moment");
        };
        if leader == cluster.answered_by {
            return Status::unimplemented(format!(
                "the leader, coordinator {leader}, runs an older Baton that does not know this request: upgrade it, and try again"
            ));
        }
        let mut status = Status::failed_precondition(format!("coordinator {leader} leads"));
        let leading = cluster.members.iter().find(|member| member.id == leader);
        if let Some(address) = leading.and_then(|member| member.address.parse().ok()) {
            status.metadata_mut().insert(LEADER_METADATA, address);
        }
        status
    }
}
