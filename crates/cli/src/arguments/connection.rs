//! The flags for connecting to a cluster.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use baton_client::{Client, check_address};
use clap::parser::ValueSource;
use clap::{ArgMatches, FromArgMatches};

use crate::contexts::{Context, Contexts, identity};
use crate::failure::Failure;
use crate::host::layout::Layout;
use crate::output::{prompt, suggestions};

/// The default of `--timeout`.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

const SERVERS_HINT: &str = "run `baton login`, give --servers HOST:PORT,… or set BATON_SERVERS; `baton dev` starts a cluster on this machine";

/// How to reach the cluster.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Connection {
    // This must come first, because clap removes each value that it reads.
    #[command(flatten)]
    flags: GivenFlags,
    /// The cluster, by its name in `baton context list`
    #[arg(long, env = "BATON_CONTEXT", value_name = "NAME", hide_env_values = true)]
    context: Option<String>,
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

/// Which values come from the command line, and not from the environment.
#[derive(Debug, Clone)]
struct GivenFlags {
    has_context: bool,
    has_servers_or_certs: bool,
}

impl FromArgMatches for GivenFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_given = |id| matches.value_source(id) == Some(ValueSource::CommandLine);
        Ok(GivenFlags {
            has_context: is_given("context"),
            has_servers_or_certs: is_given("servers") || is_given("certs"),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|flags| *self = flags)
    }
}

impl clap::Args for GivenFlags {
    fn augment_args(command: clap::Command) -> clap::Command {
        command
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        command
    }
}

impl Connection {
    fn context_name(&self) -> Option<&str> {
        self.context.as_deref().map(unquoted).filter(|name| !name.is_empty())
    }

    /// The cluster that `--servers` or `--certs` names. An empty variable counts as not set.
    fn given_target(&self) -> Option<Target> {
        let plain =
            |certs: &OsString| certs.to_str().map_or_else(|| certs.clone(), |text| unquoted(text).into());
        let certs = self.certs.as_ref().map(plain).filter(|certs| !certs.is_empty()).map(PathBuf::from);
        let servers = split_list(self.servers.as_deref().unwrap_or_default());
        (certs.is_some() || !servers.is_empty()).then_some(Target { context: None, servers, certs })
    }

    /// Flags come before variables, and two of the same rank are refused. Contexts and addresses are never mixed, because
    /// they may belong to different clusters.
    pub(crate) fn target(&self) -> Result<Target, Failure> {
        let GivenFlags { has_context, has_servers_or_certs } = self.flags;
        match (self.context_name(), self.given_target()) {
            (None, _) if has_context => {
                return Err(Failure::usage("--context is empty").hint("`baton context list` shows the names"));
            }
            (Some(name), Some(given)) if has_context == has_servers_or_certs => {
                let hint = match has_context {
                    true => "give either --context, or --servers and --certs",
                    false => {
                        "give --context, or unset either BATON_CONTEXT, or BATON_SERVERS and BATON_CERTS"
                    }
                };
                let message = format!("the command names both context `{name}` and {}", given.describe());
                return Err(Failure::usage(message).hint(hint));
            }
            (_, Some(given)) if !has_context => return Ok(given),
            _ => {}
        }
        let missing = || Failure::usage("no coordinator address was given").hint(SERVERS_HINT);
        let contexts = read_contexts().ok();
        let chosen = contexts.as_ref().map(|all| all.select(self.context_name())).transpose()?.flatten();
        let of_host = || self.context_name().is_none().then(|| Layout::default().login())?.ok();
        chosen.map(Target::of).or_else(of_host).ok_or_else(missing)
    }

    /// The folder of the caller's certificate.
    pub(crate) fn certs(&self) -> Option<PathBuf> {
        self.target().ok()?.certs
    }

    /// A client if a cluster is configured, for commands that usually need none.
    pub(crate) fn client_if_named(&self) -> Result<Option<Client>, Failure> {
        (self.flags.has_context || self.context_name().is_some() || self.target().is_ok())
            .then(|| self.client())
            .transpose()
    }

    /// Whether `--timeout` was given.
    pub(crate) fn has_timeout(&self) -> bool {
        self.timeout.is_some()
    }

    /// Creates a client, which connects at the first request.
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        let target = self.target()?;
        prompt::set_heading(|| target.describe());
        if let Some(name) = target.context.as_ref().filter(|name| self.needs_context_flag(name)) {
            suggestions::need_context(name);
        }
        Ok(target.connect()?.with_deadline(self.timeout()))
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Whether a command without the given `--context` would go to another cluster than this one.
    fn needs_context_flag(&self, name: &str) -> bool {
        let usual = || Connection {
            flags: GivenFlags { has_context: false, has_servers_or_certs: false },
            context: variable("BATON_CONTEXT").and_then(|name| name.into_string().ok()),
            ..self.clone()
        };
        self.flags.has_context
            && usual().target().ok().and_then(|usual| usual.context).as_deref() != Some(name)
    }
}

/// The cluster that a command asks.
#[derive(Debug)]
pub(crate) struct Target {
    pub(crate) context: Option<String>,
    pub(crate) servers: Vec<String>,
    pub(crate) certs: Option<PathBuf>,
}

impl Target {
    pub(crate) fn of(context: &Context) -> Target {
        Target { context: Some(context.name.clone()), servers: context.servers(), certs: context.certs() }
    }

    pub(crate) fn connect(&self) -> Result<Client, Failure> {
        let client = match &self.certs {
            Some(certs) => Client::connect_as(certs, &self.servers)?,
            None => Client::connect(&self.servers)?,
        };
        Ok(match &self.context {
            Some(name) => client.with_cluster_name(name),
            None => client,
        })
    }

    pub(crate) fn name(&self) -> Option<String> {
        self.context.clone().or_else(|| Some(identity(self.certs.as_ref()?)?.cluster))
    }

    pub(crate) fn user(&self) -> Option<String> {
        Some(identity(self.certs.as_ref()?)?.name.to_string())
    }

    /// Such as "cluster staging, as person/ana".
    pub(crate) fn describe(&self) -> String {
        let name = self.name().unwrap_or_else(|| format!("at {}", self.servers.join(",")));
        let user = self.user().map_or("without a login".to_owned(), |user| format!("as {user}"));
        format!("cluster {name}, {user}")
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

/// The contexts in the user's configuration directory.
pub(crate) fn read_contexts() -> Result<Contexts, Failure> {
    let home = || Some(PathBuf::from(variable("HOME")?).join(".config"));
    let config = variable("XDG_CONFIG_HOME").map(PathBuf::from).or_else(home);
    let missing =
        || Failure::usage("there is no home directory").hint("set HOME, or name a directory with --certs");
    Ok(Contexts::read(&config.ok_or_else(missing)?.join("baton")))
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
