//! Native actions against real targets: servers of the test's own, and the real PostgreSQL, Knot, BIND and HAProxy where
//! their packages are installed.

pub(crate) mod aws;
mod causes;
mod deaths;
pub(crate) mod dns;
pub(crate) mod haproxy;
mod holding_proxy;
pub(crate) mod http;
pub(crate) mod kubernetes;
mod pooler;
pub(crate) mod postgres;
pub(crate) mod server;

use serde_json::Value;

/// The parameters of an action, with some of them added or replaced.
fn merge_params(mut params: Value, changes: Value) -> Value {
    params.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    params
}
