//! Regions, locks and resources, which runs share.

use baton_api as api;

use crate::view::{ChangeResult, LockList, RegionList, ResourceList};
use crate::{Client, Error, Origin, convert};

impl Client {
    /// All regions, with their members and agents, and whether they were declared lost.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_regions(&self, stale: bool) -> Result<RegionList, Error> {
        self.ask(None, api::ListRegionsRequest { stale }, rpc!(list_regions)).await.map(convert::view)
    }

    /// Declares that a region is permanently gone: nothing that ran there can act any more.
    ///
    /// # Errors
    /// [`Error::Refused`] if it is declared lost already; else as for every write.
    pub async fn declare_lost(
        &self,
        region: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let request = region_request(region, reason, origin);
        let answer = self.ask(Some(&origin.request_id), request, rpc!(declare_lost)).await?;
        Ok(ChangeResult { name: region.to_owned(), revision: answer.revision })
    }

    /// Lets a region that was declared lost take part again.
    ///
    /// # Errors
    /// [`Error::Refused`] if it is not declared lost; else as for every write.
    pub async fn restore_region(
        &self,
        region: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let request = region_request(region, reason, origin);
        let answer = self.ask(Some(&origin.request_id), request, rpc!(restore_region)).await?;
        Ok(ChangeResult { name: region.to_owned(), revision: answer.revision })
    }

    /// Drains an agent (`drain`), lets it take steps again (`resume`), or forgets it for good (`remove`). Returns the revision.
    ///
    /// # Errors
    /// [`Error::NotFound`] if there is no such agent; [`Error::Refused`] if its state does not allow the change; else as for
    /// every write.
    pub async fn change_agent(
        &self,
        agent: &str,
        change: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<u64, Error> {
        let request = api::ChangeAgentRequest {
            request_id: origin.request_id.clone(),
            agent: agent.to_owned(),
            change: change.to_owned(),
            reason: reason.to_owned(),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
        };
        Ok(self.ask(Some(&origin.request_id), request, rpc!(change_agent)).await?.revision)
    }

    /// All locks that are held, with the runs that wait for them.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_locks(&self, stale: bool) -> Result<LockList, Error> {
        self.ask(None, api::ListLocksRequest { stale }, rpc!(list_locks)).await.map(convert::view)
    }

    /// All resources, with the steps that use them.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_resources(&self, stale: bool) -> Result<ResourceList, Error> {
        let request = api::ListResourcesRequest { stale };
        self.ask(None, request, rpc!(list_resources)).await.map(convert::view)
    }

    /// Sets a resource's capacity for the whole cluster. `None` returns to the capacity in the plans.
    ///
    /// # Errors
    /// As for every write.
    pub async fn set_capacity(
        &self,
        resource: &str,
        capacity: Option<u32>,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let request = api::SetCapacityRequest {
            request_id: origin.request_id.clone(),
            resource: resource.to_owned(),
            capacity,
            reason: reason.to_owned(),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(set_capacity)).await?;
        Ok(ChangeResult { name: resource.to_owned(), revision: answer.revision })
    }
}

fn region_request(region: &str, reason: &str, origin: &Origin) -> api::RegionRequest {
    api::RegionRequest {
        request_id: origin.request_id.clone(),
        region: region.to_owned(),
        reason: reason.to_owned(),
        operator: origin.operator.clone(),
        roles: origin.roles.clone(),
    }
}
