//! Services. They are registered and deleted as automations of the kind `service`.

use baton_api as api;

use crate::view::{ChangeResult, ServiceDetails, ServiceList};
use crate::{Client, Error, Origin, convert};

const KIND: &str = "service";
/// The coordinator waits a few seconds in each round.
const PAUSE_ROUNDS: usize = 8;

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

    /// Lets Baton start nothing for a managed service. Returns once its servers and keepers may be stopped.
    ///
    /// # Errors
    /// [`Error::Refused`] if a run or a keeper holds that up; the pause then counts. Else as for [`Client::resume_service`].
    pub async fn pause_service(
        &self,
        name: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let mut pending = String::new();
        for _ in 0..PAUSE_ROUNDS {
            let answer = self.steer_service(name, "pause", "", reason, origin).await?;
            if answer.pending.is_empty() {
                return Ok(ChangeResult { name: name.to_owned(), revision: answer.revision });
            }
            pending = answer.pending;
        }
        Err(Error::Refused(format!(
            "{name} is paused, but do not stop its servers or keepers before this command succeeds: {pending}"
        )))
    }

    /// Ends the pause of a managed service.
    ///
    /// # Errors
    /// [`Error::NotFound`] for the service; [`Error::Refused`] if it is not managed; else as for every write.
    pub async fn resume_service(
        &self,
        name: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        self.change_service(name, "resume", "", reason, origin).await
    }

    /// Begins to restart the sides of a managed service in turn, or continues a restart that has stopped.
    /// With `maintain`, each side runs the file's command of that name. [`Client::get_service`] shows the progress.
    ///
    /// # Errors
    /// [`Error::Refused`] if the service cannot be restarted in this way; else as for [`Client::resume_service`].
    pub async fn restart_service(
        &self,
        name: &str,
        maintain: bool,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        self.change_service(name, if maintain { "maintain" } else { "restart" }, "", reason, origin).await
    }

    /// Lets a restart take no further side. A command that has begun goes on.
    ///
    /// # Errors
    /// [`Error::Refused`] if there is no restart; else as for [`Client::resume_service`].
    pub async fn cancel_restart(
        &self,
        name: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        self.change_service(name, "cancel_restart", "", reason, origin).await
    }

    /// Lets a side of a managed service discard the commits that the primary lacks, so that it can follow.
    ///
    /// # Errors
    /// [`Error::Refused`] for the primary, or for a side that follows; else as for [`Client::resume_service`].
    pub async fn discard_commits(
        &self,
        name: &str,
        region: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        self.change_service(name, "discard", region, reason, origin).await
    }

    async fn change_service(
        &self,
        name: &str,
        wish: &str,
        region: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<ChangeResult, Error> {
        let answer = self.steer_service(name, wish, region, reason, origin).await?;
        Ok(ChangeResult { name: name.to_owned(), revision: answer.revision })
    }

    pub(super) async fn steer_service(
        &self,
        name: &str,
        wish: &str,
        region: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<api::SteerServiceResponse, Error> {
        let [name, wish, region, reason] = [name, wish, region, reason].map(str::to_owned);
        let (request_id, operator) = (origin.request_id.clone(), origin.operator.clone());
        let request = api::SteerServiceRequest { request_id, operator, name, wish, region, reason };
        self.with_whole_deadline().ask(Some(&origin.request_id), request, rpc!(steer_service)).await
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
