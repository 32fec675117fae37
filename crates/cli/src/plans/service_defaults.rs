//! Finds the regions that `${services.NAME.active}` and `${services.NAME.standby}` stand for now.

use std::collections::BTreeSet;

use baton_client::{Client, Error};
use baton_plan::Plan;
use baton_plan::service::ServiceDefaults;

use crate::arguments::connection::Connection;
use crate::failure::Failure;

/// The cluster that knows the services of a plan. A registered plan has a `version`; a file may have no cluster.
pub(crate) fn cluster_of(connection: &Connection, version: Option<u32>) -> Result<Option<Client>, Failure> {
    if version.is_some() { connection.client().map(Some) } else { connection.client_if_named() }
}

/// The values for these plans, as far as their services are registered.
pub(crate) async fn service_defaults(
    plans: Vec<&Plan>,
    cluster: Option<&Client>,
) -> Result<ServiceDefaults, Failure> {
    let mut values = ServiceDefaults::new();
    let Some(client) = cluster else { return Ok(values) };
    let names: BTreeSet<_> = plans.into_iter().flat_map(Plan::services_in_defaults).collect();
    for name in names {
        match client.get_service(name, false).await {
            Ok(details) => drop(values.insert(name.to_owned(), details.service.defaults)),
            Err(Error::NotFound(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(values)
}
