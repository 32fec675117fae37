//! The flags for connecting to a cluster.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use baton_client::{Client, check_address};
use baton_identity::folder::Folder;

use crate::failure::Failure;

/// The default of `--timeout`.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

const SERVERS_HINT: &str =
    "give --servers HOST:PORT,… or set BATON_SERVERS; `baton dev` starts a cluster and prints its own";

/// How to reach the cluster.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Connection {
    /// Addresses of the coordinators; one is enough to find the leader
    #[arg(long, env = "BATON_SERVERS", value_name = "HOST:PORT,…", hide_env_values = true)]
    servers: Option<String>,
    /// Your certificate directory, in a cluster with certificates; `baton login` creates it
    #[arg(long, env = "BATON_CERTS", value_name = "DIR", hide_env_values = true)]
    certs: Option<OsString>,
    /// How long to wait for a leader to answer [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    timeout: Option<Duration>,
}

impl Connection {
    /// The value that names the coordinators. An empty variable counts as not set.
    fn server_list(&self) -> Option<&str> {
        self.servers.as_deref().filter(|servers| !split_list(servers).is_empty())
    }

    /// The folder of the caller's certificate. The folder of `baton login` is used only if no coordinators are named,
    /// because they may belong to a cluster without certificates.
    pub(crate) fn certs(&self) -> Option<PathBuf> {
        // An empty variable counts as not set.
        let plain =
            |certs: &OsString| certs.to_str().map_or_else(|| certs.clone(), |text| unquoted(text).into());
        let given = self.certs.as_ref().map(plain).filter(|certs| !certs.is_empty()).map(PathBuf::from);
        let own =
            || default_certs_dir().filter(|own| self.server_list().is_none() && Folder::at(own).is_filled());
        given.or_else(own)
    }

    /// A client if coordinators are named, for commands that usually need none.
    pub(crate) fn client_if_named(&self) -> Result<Option<Client>, Failure> {
        (self.server_list().is_some() || self.certs().is_some()).then(|| self.client()).transpose()
    }

    /// Whether `--timeout` was given.
    pub(crate) fn has_timeout(&self) -> bool {
        self.timeout.is_some()
    }

    /// Creates a client, which connects at the first request.
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        let servers = split_list(self.server_list().unwrap_or_default());
        let client = match self.certs() {
            Some(certs) => Client::connect_as(&certs, &servers)?,
            None if servers.is_empty() => {
                return Err(Failure::usage("no coordinator address was given").hint(SERVERS_HINT));
            }
            None => Client::connect(&servers)?,
        };
        Ok(client.with_deadline(self.timeout.unwrap_or(DEFAULT_TIMEOUT)))
    }
}

/// Where to ask for a certificate.
#[derive(Debug, clap::Args)]
pub(crate) struct IssuerArgs {
    /// Addresses of coordinators to ask before those that the certificate directory or the invitation has
    #[arg(long, env = "BATON_SERVERS", value_name = "HOST:PORT,…", hide_env_values = true)]
    servers: Option<String>,
}

impl IssuerArgs {
    pub(crate) fn servers(&self) -> Result<Vec<String>, Failure> {
        let servers = split_list(self.servers.as_deref().unwrap_or_default());
        servers.iter().try_for_each(|server| check_address(server)).map_err(Failure::usage)?;
        Ok(servers)
    }
}

/// Where `baton login` keeps its certificate.
pub(crate) fn default_certs_dir() -> Option<PathBuf> {
    let home = || Some(PathBuf::from(variable("HOME")?).join(".config"));
    Some(variable("XDG_CONFIG_HOME").map(PathBuf::from).or_else(home)?.join("baton"))
}

/// The value of an environment variable. An empty one counts as not set.
pub(crate) fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// Splits a comma-separated list, such as one of addresses.
pub(crate) fn split_list(list: &str) -> Vec<String> {
    list.split(',').map(unquoted).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

/// A value without the quotes around it, which `docker run --env-file` leaves there.
pub(crate) fn unquoted(value: &str) -> &str {
    value.trim().trim_matches(['"', '\'']).trim()
}

/// Parses a duration with a unit, as in plans.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    let ms =
        baton_plan::duration::parse(text).map_err(|fault| format!("{}; {}", fault.message, fault.help))?;
    Ok(Duration::from_millis(ms))
}
