//! The parameters of the action `postgres`.

use baton_drivers::net::tls::Tls;
use serde::Deserialize;

/// The parameters in the plan.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(in crate::actions) struct Postgres {
    pub(super) host: String,
    #[serde(default = "default_port")]
    pub(super) port: String,
    pub(super) database: Option<String>,
    pub(super) user: String,
    pub(super) password: Option<String>,
    pub(super) sql: String,
    #[serde(default)]
    pub(super) args: Vec<String>,
    #[serde(default)]
    pub(super) already: Vec<String>,
    #[serde(default)]
    pub(super) no_effect: Vec<String>,
    pub(super) expect: Option<String>,
    #[serde(default = "default_connect_timeout")]
    pub(super) connect_timeout: u64,
    #[serde(default = "default_timeout")]
    pub(super) timeout: u64,
    pub(super) tls: Option<Tls>,
}

fn default_port() -> String {
    "5432".to_owned()
}

fn default_connect_timeout() -> u64 {
    10_000
}

fn default_timeout() -> u64 {
    60_000
}

impl Postgres {
    /// Names the server in messages.
    pub(super) fn server_label(&self) -> String {
        format!("PostgreSQL at {}:{}", self.host, self.port)
    }
}
