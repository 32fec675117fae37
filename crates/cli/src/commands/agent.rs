//! `baton agent` runs an agent, and `baton agent list` lists them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use baton_client::view::AgentStatus;
use baton_client::{Client, check_address, view};
use baton_identity::folder::Folder;
use baton_identity::invitation::Invitation;
use baton_identity::name::Name;
use baton_identity::renewal::enroll;
use baton_plan::native::FAULTS;
use clap::Subcommand;
use tokio::time::{sleep, timeout};

use crate::arguments::address::{parse_host_and_port, parse_listen_address};
use crate::arguments::connection::{duration, split_list};
use crate::arguments::region_name;
use crate::commands::access::create_invitation;
use crate::commands::cert::parse_identity_name;
use crate::commands::flags::{ChangeArgs, QueryArgs};
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure, io};
use crate::output;
use crate::output::terminal::is_terminal_control;
use crate::process::logging::{self, LogFormat};
use crate::render::{AgentChange, AgentChanged, AgentList, Invited};

/// Flags of `baton agent`.
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct AgentArgs {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    agent: Option<StartArgs>,
}

/// Subcommands of `baton agent`.
#[derive(Debug, Subcommand)]
enum Command {
    /// List the agents of a cluster
    List(QueryArgs),
    /// Invite a new agent, and print the command that starts it on its host
    Invite {
        /// The agent's name, unique in the cluster
        #[arg(long, value_name = "A", value_parser = parse_identity_name)]
        name: String,
        /// The region in which the agent runs steps
        #[arg(long, value_name = "R", value_parser = region_name::new)]
        region: String,
        /// How long the invitation is valid
        #[arg(long, value_name = "DURATION", default_value = "15m", value_parser = duration)]
        ttl: Duration,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Stop giving steps to an agent, so that its host can be shut down; running steps continue
    ///
    /// The agent takes steps again after a restart or after `baton agent resume`. If all agents of a region are
    /// drained, the steps for that region wait.
    Drain(DrainArgs),
    /// Give a drained agent steps again
    Resume {
        /// The agent's name
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove an agent that will never return
    ///
    /// Stop it first. In a cluster with certificates, also revoke its certificate: `baton cert revoke
    /// agent/REGION/NAME`.
    Remove {
        /// The agent's name
        name: String,
        /// How you know that nothing on its host can act any more; required if the agent still had steps
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        reason: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

/// Flags of `baton agent drain`.
#[derive(Debug, clap::Args)]
struct DrainArgs {
    /// The agent's name
    name: String,
    /// Wait until its running steps have ended
    #[arg(long)]
    wait: bool,
    /// Stop waiting after this time and exit with 10; the agent stays drained
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "wait")]
    wait_timeout: Option<Duration>,
    /// Reason, recorded in the audit log
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    reason: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Flags for running an agent.
#[derive(Debug, clap::Args)]
struct StartArgs {
    /// The agent's name, unique in the cluster
    #[arg(long, value_name = "A", value_parser = parse_agent_name, required_unless_present = "invite")]
    name: Option<String>,
    /// The region in which the agent runs steps
    #[arg(long, value_name = "R", value_parser = region_name::new, required_unless_present = "invite")]
    region: Option<String>,
    /// An invitation from `baton agent invite`, which provides the name, region, coordinators and a certificate
    ///
    /// The invitation is used once. Later starts with the same command use the stored certificate.
    #[arg(long, value_name = "WORD", conflicts_with_all = ["name", "region"])]
    invite: Option<String>,
    /// Certificate directory, in a cluster with certificates [default with --invite: DATA_DIR/certs]
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// Addresses of the coordinators [env: BATON_SERVERS]
    // Not clap's `env`: if the variable is set, clap would take `baton agent list` for the start of an agent, and ask
    // for the other flags.
    #[arg(long, value_name = "HOST:PORT,…")]
    servers: Option<String>,
    /// Data directory for the journal and the attempts; must not be shared with another process
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Maximum number of steps that run at the same time [default: 32]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=MAX_SLOTS))]
    slots: Option<u32>,
    /// Labels that describe this agent; steps can select agents by them
    #[arg(long, value_name = "K=V,…", value_parser = parse_labels)]
    labels: Option<BTreeMap<String, String>>,
    /// Environment variables that are passed only to steps that declare them as secrets; a variable that any step
    /// declares is added
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    secrets: Vec<String>,
    /// Faults that drills may inject on this host [default: none]
    #[arg(long, value_name = "KIND,…", value_delimiter = ',', value_parser = clap::builder::PossibleValuesParser::new(FAULTS))]
    faults: Option<Vec<String>>,
    /// A TOML file with `slots`, the lists `secrets` and `faults`, and a table `labels`; flags override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Serve /metrics, /livez, /readyz and /services on this address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    observe: Option<SocketAddr>,
    /// Answer HAProxy's agent-check on this address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    agent_check: Option<SocketAddr>,
    /// Answer the clients of Redis Sentinel on this address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    sentinel: Option<SocketAddr>,
    /// The address at which these clients reach this agent, for the other agents to name [default: that of --sentinel,
    /// or the one from which this host reaches the coordinators]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_host_and_port, requires = "sentinel")]
    sentinel_announce: Option<(String, u16)>,
    /// Where the password of these clients is [default: they need none]
    #[arg(long, value_name = "env:NAME|file:PATH", requires = "sentinel")]
    sentinel_password: Option<String>,
    /// A PEM file with a certificate; these clients must then use TLS
    #[arg(long, value_name = "FILE", requires = "sentinel")]
    sentinel_cert: Option<PathBuf>,
    /// A PEM file with its key [default: the same file]
    #[arg(long, value_name = "FILE", requires = "sentinel_cert")]
    sentinel_key: Option<PathBuf>,
    /// The names under which these clients know services, if those are others
    #[arg(long, value_name = "NAME=SERVICE,…", value_parser = parse_labels, requires = "sentinel")]
    sentinel_names: Option<BTreeMap<String, String>>,
    /// On shutdown, take no new steps and wait up to this long for the running ones
    ///
    /// Use this in containers, where stopping the container also kills its steps. Elsewhere, steps keep running without
    /// their agent.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    drain: Option<Duration>,
    /// Format of the log on stderr
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    log_format: LogFormat,
}

/// What the file given with `--config` may set.
#[derive(Debug, Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Settings {
    slots: Option<u32>,
    secrets: Vec<String>,
    faults: Vec<String>,
    labels: BTreeMap<String, String>,
}

/// How often to check whether a drained agent still has steps.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const DEFAULT_SLOTS: u32 = 32;
const MAX_SLOTS: i64 = 1024;

pub(crate) async fn run(arguments: AgentArgs) -> Result<Exit, Failure> {
    match (arguments.command, arguments.agent) {
        (Some(command), _) => manage(command).await,
        (None, Some(agent)) => agent.run().await,
        (None, None) => Err(Failure::usage("an agent needs --name, --region, --servers and --data-dir")),
    }
}

async fn manage(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::List(QueryArgs { connection, output }) => {
            output::print(&AgentList::from(connection.client()?.cluster_status().await?), output)
        }
        Command::Invite { name, region, ttl, change: ChangeArgs { request, connection, output } } => {
            let (origin, client) = (request.origin()?, connection.client()?);
            let guest = Name::Agent { region, name };
            let word = create_invitation(&client, &connection, &guest, ttl, &origin).await?;
            let command = format!("baton agent --data-dir /var/lib/baton-agent/data --invite {word}");
            output::print(&Invited { name: guest.to_string(), invitation: word, command }, output)
        }
        Command::Drain(drain) => drain.run().await,
        Command::Resume { name, change } => change_agent(name, AgentChange::Resume, "", change).await,
        Command::Remove { name, reason, change } => {
            change_agent(name, AgentChange::Remove, &reason, change).await
        }
    }
}

impl DrainArgs {
    async fn run(self) -> Result<Exit, Failure> {
        let Self { name, wait, wait_timeout, reason, change } = self;
        let (client, origin) = (change.connection.client()?, change.request.origin()?);
        let revision = client.change_agent(&name, AgentChange::Drain.as_str(), &reason, &origin).await?;
        let timed_out = |_| {
            let text = format!("timed out waiting for agent {name}, which still has steps; it stays drained");
            Failure::new(Exit::WaitTimedOut, text).hint("`baton agent list` shows how many")
        };
        match wait_timeout {
            _ if !wait => {}
            None => wait_until_idle(&client, &name).await?,
            Some(limit) => timeout(limit, wait_until_idle(&client, &name)).await.map_err(timed_out)??,
        }
        output::print(&AgentChanged { agent: name, change: AgentChange::Drain, revision }, change.output)
    }
}

/// Waits until the agent has no steps.
async fn wait_until_idle(client: &Client, name: &str) -> Result<(), Failure> {
    loop {
        let Some(status) = client.leader_status().await? else {
            sleep(POLL_INTERVAL).await;
            continue;
        };
        match status.agents.iter().find(|agent| agent.name == name) {
            Some(agent @ view::Agent { running: running @ 1.., .. })
                if agent.status() != AgentStatus::Live =>
            {
                let text =
                    format!("agent {name} stopped answering, and {running} of its steps have not ended");
                return Err(Failure::new(Exit::NeedsOperator, text)
                    .hint("start it again, or find the runs that need a decision with `baton run list --needs-person`"));
            }
            Some(agent) if agent.status() == AgentStatus::Live && !agent.drained => {
                let text = format!("agent {name} accepts steps again: it was resumed or restarted");
                return Err(Failure::refused(text));
            }
            Some(agent) if agent.running > 0 => sleep(POLL_INTERVAL).await,
            _ => return Ok(()),
        }
    }
}

async fn change_agent(
    name: String,
    what: AgentChange,
    reason: &str,
    change: ChangeArgs,
) -> Result<Exit, Failure> {
    let ChangeArgs { request, connection, output } = change;
    let revision =
        connection.client()?.change_agent(&name, what.as_str(), reason, &request.origin()?).await?;
    output::print(&AgentChanged { agent: name, change: what, revision }, output)
}

pub(super) fn invited_name_and_region(invited: &Invitation) -> Result<(String, String), Failure> {
    match &invited.name {
        Name::Agent { region, name } => Ok((name.clone(), region.clone())),
        other if *other == baton_identity::joining::any_host() => {
            Err(Failure::usage("this invitation is for a whole host").hint("use it with `baton join`"))
        }
        other => Err(Failure::usage(format!("this invitation is for {other}, not for an agent"))
            .hint("people and programs use their invitation with `baton login`")),
    }
}

impl StartArgs {
    async fn run(self) -> Result<Exit, Failure> {
        let (format, drain) = (self.log_format, self.drain.unwrap_or_default());
        let invited = self.invite.as_deref().map(Invitation::decode).transpose()?;
        let config = self.config(invited.as_ref())?;
        logging::start(format, config.observe.is_some());
        accept_invitation(invited, config.certs.as_deref(), &config.servers).await?;
        baton_agent::run_and_drain(config, Box::pin(shutdown_signal()), drain).await?;
        Ok(Exit::Done)
    }

    fn config(self, invited: Option<&Invitation>) -> Result<baton_agent::Config, Failure> {
        let settings = self.config.as_deref().map(read_settings).transpose()?.unwrap_or_default();
        let (name, region) = match invited {
            Some(invited) => invited_name_and_region(invited)?,
            None => (self.name.unwrap_or_default(), self.region.unwrap_or_default()),
        };
        let certs = self.certs.or_else(|| invited.map(|_| self.data_dir.join("certs")));
        let servers = find_servers(self.servers, invited, certs.as_deref())?;
        if self
            .sentinel_password
            .as_ref()
            .is_some_and(|place| !place.starts_with("env:") && !place.starts_with("file:"))
        {
            return Err(Failure::usage("--sentinel-password takes the place of the password")
                .hint("write env:NAME or file:PATH"));
        }
        let mut labels = settings.labels;
        labels.extend(self.labels.unwrap_or_default());
        Ok(baton_agent::Config {
            name,
            region,
            servers,
            data_dir: self.data_dir,
            slots: self.slots.or(settings.slots).unwrap_or(DEFAULT_SLOTS),
            labels,
            secrets: settings
                .secrets
                .iter()
                .chain(&self.secrets)
                .chain(self.sentinel_password.iter().filter(|place| place.starts_with("env:")))
                .map(|entry| secret_name(entry))
                .collect::<Result<_, _>>()?,
            faults: self.faults.unwrap_or(settings.faults),
            // This is the running program, even after an upgrade has replaced or removed its file.
            supervisor: vec!["/proc/self/exe".into(), "supervise".into()],
            observe: self.observe,
            agent_check: self.agent_check,
            sentinel: self.sentinel.map(|listen| baton_drivers::sentinel::Settings {
                listen,
                announce: self.sentinel_announce,
                password: self.sentinel_password,
                tls: self.sentinel_cert.map(|cert| (cert.clone(), self.sentinel_key.unwrap_or(cert))),
                aliases: self.sentinel_names.unwrap_or_default(),
            }),
            certs,
        })
    }
}

/// The coordinators that the flag or the variable, the invitation and the certificate directory name.
pub(super) fn find_servers(
    flag: Option<String>,
    invited: Option<&Invitation>,
    certs: Option<&Path>,
) -> Result<Vec<String>, Failure> {
    let from_outside =
        || std::env::var_os("BATON_SERVERS").map(|servers| servers.to_string_lossy().into_owned());
    let mut servers = split_list(&flag.or_else(from_outside).unwrap_or_default());
    servers.extend(invited.iter().flat_map(|invited| invited.servers.clone()));
    // The coordinators may have moved since the command was written.
    if let Some(certs) = certs {
        servers = Folder::at(certs).servers_after(&servers);
    }
    if servers.is_empty() {
        return Err(Failure::usage("no coordinator address was given").hint("give --servers HOST:PORT,…"));
    }
    for address in &servers {
        check_address(address).map_err(Failure::usage)?;
    }
    Ok(servers)
}

pub(super) async fn accept_invitation(
    invited: Option<Invitation>,
    certs: Option<&Path>,
    servers: &[String],
) -> Result<(), Failure> {
    if let (Some(invited), Some(certs)) = (invited, certs) {
        let invited = Invitation { servers: servers.to_vec(), ..invited };
        enroll(&Folder::at(certs), &invited).await.map_err(|error| Failure::refused(error.to_string()))?;
    }
    Ok(())
}

fn read_settings(file: &Path) -> Result<Settings, Failure> {
    let text = std::fs::read_to_string(file).map_err(io(format!("cannot read {}", file.display())))?;
    let wrong =
        |error| Failure::usage(format!("the configuration {} cannot be used: {error}", file.display()));
    let settings: Settings = toml::from_str(&text).map_err(wrong)?;
    let wrong = |what: String| Err(Failure::usage(format!("{}: {what}", file.display())));
    if let Some(slots) = settings.slots.filter(|slots| !(1..=MAX_SLOTS).contains(&i64::from(*slots))) {
        return wrong(format!("slots = {slots} is not between 1 and {MAX_SLOTS}"));
    }
    if let Some(name) =
        settings.labels.keys().find(|name| name.trim().is_empty() || name.contains(['=', ',']))
    {
        return wrong(format!("`{name}` cannot be the name of a label"));
    }
    if let Some(kind) = settings.faults.iter().find(|kind| !FAULTS.contains(&kind.as_str())) {
        return wrong(format!("there is no fault `{kind}`; the faults are {}", FAULTS.join(", ")));
    }
    Ok(settings)
}

/// Accepts only names that people can read and type.
fn parse_agent_name(text: &str) -> Result<String, &'static str> {
    if (1..=200).contains(&text.len()) && text.trim() == text && !text.contains(is_terminal_control) {
        Ok(text.to_owned())
    } else {
        Err("a name must have 1 to 200 printable characters and must not start or end with a space")
    }
}

fn parse_labels(text: &str) -> Result<BTreeMap<String, String>, String> {
    let parts = text.split(',').filter(|part| !part.trim().is_empty());
    let pair = |part: &str| match part.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().into(), value.trim().into())),
        _ => Err(format!("`{part}` is not NAME=VALUE")),
    };
    parts.map(pair).collect()
}

/// The variable that an entry of `secrets` names, with or without the `env:` of plans.
fn secret_name(entry: &str) -> Result<String, Failure> {
    let name = entry.trim().strip_prefix("env:").unwrap_or(entry.trim());
    if name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-.".contains(letter)) {
        return Ok(name.to_owned());
    }
    let failure = Failure::usage(
        "an entry of `secrets` is not the name of an environment variable, so it would protect nothing",
    );
    Err(failure.hint("write one name in each entry, such as DEPLOY_TOKEN or env:DEPLOY_TOKEN"))
}
