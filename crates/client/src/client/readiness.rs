//! Whether plans would work now.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api as api;

use crate::view::ReadinessList;
use crate::{Client, Error, convert, legacy};

/// How long the checks of one request may take. Each unreachable target costs its timeout.
const CHECK_TIMEOUT: Duration = Duration::from_secs(600);

impl Client {
    /// Checks one plan, or all that have an objective or `spec.ready`. `params` and `if_lost` replace what the plans
    /// assume. With `stale`, nothing is checked, and any coordinator answers with the recorded results.
    /// If no plan has the name `plan`, the service of that name is checked.
    ///
    /// # Errors
    /// [`Error::NotFound`] for an unknown plan, [`Error::Usage`] for an invalid value, [`Error::Refused`] for `params`
    /// without the role `operator`; else as for every read.
    pub async fn get_readiness(
        &self,
        plan: Option<&str>,
        params: BTreeMap<String, String>,
        if_lost: Option<&str>,
        stale: bool,
    ) -> Result<ReadinessList, Error> {
        let is_list = plan.is_none();
        let [plan, if_lost] = [plan, if_lost].map(|name| name.unwrap_or_default().to_owned());
        let request = api::GetReadinessRequest { plan, params, if_lost, stale };
        let mut client = self.clone();
        if !stale {
            // A cluster without a leader is reported within the usual deadline.
            self.list_plans(false).await?;
            client = client.with_attempt(CHECK_TIMEOUT).with_deadline(CHECK_TIMEOUT.max(self.deadline));
        }
        let mut list = client.ask(None, request, rpc!(get_readiness)).await?;
        if is_list {
            list.plans.retain(|one| !legacy::is_internal_plan(&one.plan));
        }
        Ok(convert::view(list))
    }
}
