//! Services. They are registered and deleted as automations of the kind `service`.

use baton_api as api;

use crate::view::{ChangeResult, ServiceDetails, ServiceList};
use crate::{Client, Error, Origin, convert};

const KIND: &str = "service";

impl Client {
    /// All services, with their state in each region.
    ///
    /// # Errors
    /// [`Error::Other`] if the coordinator is too old for services; else as for every read.
    pub async fn list_services(&self, stale: bool) -> Result<ServiceList, Error> {
        self.find_services("", stale).await
    }

    /// One service.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for [`Client::list_services`].
    pub async fn get_service(&self, name: &str, stale: bool) -> Result<ServiceDetails, Error> {
        let ServiceList { services, revision } = self.find_services(name, stale).await?;
        let service = services.into_iter().find(|service| service.name == name);
        let missing = || Error::NotFound(format!("there is no service `{name}`"));
        Ok(ServiceDetails { service: service.ok_or_else(missing)?, revision })
    }

    /// Records that a service is active or inactive in a region, after a change by hand. No limit refuses it.
    ///
    /// # Errors
    /// [`Error::NotFound`] for the service; else as for every write.
    pub async fn set_service(
        &self,
        name: &str,
        region: &str,
        active: bool,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let request = api::SetServiceRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            name: name.to_owned(),
            region: region.to_owned(),
            active,
            reason: reason.to_owned(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(set_service)).await?;
        Ok(ChangeResult { name: name.to_owned(), revision: answer.revision })
    }

    /// An older coordinator calls every request about a service invalid. This replaces that error with its cause.
    pub(super) async fn explain_unknown_kind<T>(
        &self,
        kind: &str,
        answer: Result<T, Error>,
    ) -> Result<T, Error> {
        if kind == KIND
            && matches!(answer, Err(Error::Usage(_)))
            && let Err(too_old @ Error::Other(_)) = self.list_services(false).await
        {
            return Err(too_old);
        }
        answer
    }

    /// The service of this name, or all if it is empty.
    async fn find_services(&self, name: &str, stale: bool) -> Result<ServiceList, Error> {
        let request = api::ListAutomationsRequest { kind: KIND.to_owned(), name: name.to_owned(), stale };
        match self.with_whole_deadline().ask(None, request, rpc!(list_automations)).await {
            // Only the kind can be invalid.
            Err(Error::Usage(_)) => Err(Error::Other(
                "the coordinator runs an older Baton that has no services: upgrade all members, and try again".into(),
            )),
            answer => answer.map(convert::service_list),
        }
    }
}
