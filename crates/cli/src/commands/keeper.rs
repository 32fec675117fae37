//! `baton keeper` runs a keeper. Its subcommands act on the same host, and need no coordinator.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use baton_agent::keeper;
use baton_client::check_address;
use baton_identity::invitation::Invitation;
use clap::Subcommand;
use tokio::signal::unix::{SignalKind, signal};

use crate::arguments::address::parse_listen_address;
use crate::arguments::region_name;
use crate::commands::agent::{accept_invitation, find_servers, invited_name_and_region};
use crate::commands::flags::parse_non_blank;
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure};
use crate::output::format::Format;
use crate::output::stderr;
use crate::process::logging::{self, LogFormat};

/// The data directory of the packaged unit.
const DATA_DIR: &str = "/var/lib/baton-keeper";
const MAX_PORTS: usize = 32;
const MAX_NAME_BYTES: usize = 200;

/// Flags of `baton keeper`.
#[derive(Debug, clap::Args)]
// The package's unit has `--data-dir`, and so has the command that people copy into its flags.
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true, args_override_self = true)]
pub(crate) struct KeeperArgs {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    keeper: Option<StartArgs>,
}

/// Subcommands of `baton keeper`.
#[derive(Debug, Subcommand)]
enum Command {
    /// Fail unless an enrolled keeper protects a service on this host; for `ExecStartPre` of the service's unit
    Check(ServiceArgs),
    /// Print the services and ports that the keeper of this host protects
    List {
        /// The keeper's data directory
        #[arg(long, value_name = "DIR", default_value = DATA_DIR)]
        data_dir: PathBuf,
    },
    /// Open a service on this host without a lease, until the leader or the other keeper answers
    ///
    /// If the other side serves too, there are two primaries. The audit gets an entry once the leader hears this keeper.
    Open {
        #[command(flatten)]
        service: ServiceArgs,
        /// How you know that the other side does not serve
        #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
        reason: String,
    },
}

/// A service of the keeper on this host.
#[derive(Debug, clap::Args)]
struct ServiceArgs {
    /// The name of the service
    #[arg(value_parser = parse_service)]
    service: String,
    /// The keeper's data directory
    #[arg(long, value_name = "DIR", default_value = DATA_DIR)]
    data_dir: PathBuf,
}

/// Flags for running a keeper.
#[derive(Debug, clap::Args)]
struct StartArgs {
    /// The region of this host
    #[arg(long, value_name = "R", value_parser = region_name::new, required_unless_present = "invite")]
    region: Option<String>,
    /// A TCP port of a service; repeat it for more. Without an address, it means all addresses of this host
    #[arg(long, value_name = "SERVICE=[ADDRESS:]PORT", value_parser = parse_protected, num_args = 1.., value_delimiter = ',')]
    protect: Vec<(String, SocketAddr)>,
    /// Also protect the sides of managed services on this host; that is the default without --protect
    #[arg(long)]
    learn: bool,
    /// Stop protecting a port
    #[arg(long, value_name = "SERVICE=[ADDRESS:]PORT", value_parser = parse_protected)]
    forget: Vec<(String, SocketAddr)>,
    /// The address on which the other keeper's requests arrive
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    listen: SocketAddr,
    /// The address at which the other keeper reaches this one [default: --listen]
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// Addresses of the coordinators [env: BATON_SERVERS]
    #[arg(long, value_name = "HOST:PORT,…")]
    servers: Option<String>,
    /// The directory for its journal, which must survive a boot
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// An invitation of its own from `baton agent invite`, which provides the region, coordinators and a certificate
    #[arg(long, value_name = "WORD", conflicts_with = "region")]
    invite: Option<String>,
    /// Certificate directory, in a cluster with certificates [default with --invite: DATA_DIR/certs]
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// Serve /metrics, /livez and /readyz on this address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    observe: Option<SocketAddr>,
    /// Format of the log on stderr
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    log_format: LogFormat,
}

pub(crate) async fn run(arguments: KeeperArgs) -> Result<Exit, Failure> {
    let refused = |error: anyhow::Error| Failure::refused(format!("{error:#}"));
    match (arguments.command, arguments.keeper) {
        (Some(Command::Check(ServiceArgs { service, data_dir })), _) => {
            keeper::check(&data_dir, &service).map_err(refused)?
        }
        (Some(Command::Open { service: ServiceArgs { service, data_dir }, reason }), _) => {
            let user = ["SUDO_USER", "USER"].into_iter().find_map(|name| std::env::var(name).ok());
            keeper::open(&data_dir, &service, user.unwrap_or_else(|| "root".to_owned()), reason)
                .await
                .map_err(refused)?;
            let warning = format!(
                "warning: {service} is open here until the leader or the other keeper answers; the lease does not guarantee a single primary meanwhile"
            );
            stderr::notice(&warning, Format::default());
        }
        (Some(Command::List { data_dir }), _) => {
            for one in keeper::list(&data_dir).map_err(refused)? {
                one.ports.iter().try_for_each(|port| {
                    crate::output::write(&format!("{}={}\n", one.service, port.port()))
                })?;
            }
        }
        (None, Some(keeper)) => keeper.run().await?,
        (None, None) => {
            return Err(Failure::usage("a keeper needs --region, --listen, --servers and --data-dir"));
        }
    }
    Ok(Exit::Done)
}

impl StartArgs {
    async fn run(self) -> Result<(), Failure> {
        self.check_addresses()?;
        let invited = self.invite.as_deref().map(Invitation::decode).transpose()?;
        let region = invited.as_ref().map(invited_name_and_region).transpose()?.map(|(_, region)| region);
        let certs = self.certs.or_else(|| invited.as_ref().map(|_| self.data_dir.join("certs")));
        let mut config =
            keeper::Config::new(region.or(self.region).unwrap_or_default(), self.listen, self.data_dir);
        config.servers = find_servers(self.servers, invited.as_ref(), certs.as_deref())?;
        (config.advertise, config.observe, config.certs) = (self.advertise, self.observe, certs);
        config.learns = self.learn || self.protect.is_empty();
        for (service, address) in self.protect {
            config.protected.entry(service).or_default().push(address);
        }
        for (service, address) in self.forget {
            config.forgotten.entry(service).or_default().push(address);
        }
        // A keeper that waits for its log would renew nothing.
        let _log = logging::start_lossy(self.log_format);
        accept_invitation(invited, config.certs.as_deref(), &config.servers).await?;
        Ok(keeper::run(config, Box::pin(stop_signal())).await?)
    }

    fn check_addresses(&self) -> Result<(), Failure> {
        match &self.advertise {
            Some(address) => check_address(address).map_err(Failure::usage)?,
            None if self.listen.ip().is_unspecified() => {
                let text = format!("the other keeper cannot connect to {}", self.listen);
                return Err(Failure::usage(text).hint("give this host's address with --advertise HOST:PORT"));
            }
            None => {}
        }
        if self.protect.len() > MAX_PORTS {
            return Err(Failure::usage(format!("a keeper protects at most {MAX_PORTS} ports")));
        }
        if let Some((service, port)) = self.forget.iter().find(|port| self.protect.contains(port)) {
            let text = format!("port {} of {service} is named in both --protect and --forget", port.port());
            return Err(Failure::usage(text).hint("remove it from one of them"));
        }
        let mut taken = Vec::from_iter(self.observe.into_iter().chain([self.listen]));
        for (service, own) in &self.protect {
            let overlaps = |other: &SocketAddr| {
                other.port() == own.port()
                    && (other.ip() == own.ip() || other.ip().is_unspecified() || own.ip().is_unspecified())
            };
            if taken.iter().any(overlaps) {
                let text = format!(
                    "port {} of {service} is named twice in --protect, --listen and --observe",
                    own.port()
                );
                return Err(Failure::usage(text).hint("give each its own port"));
            }
            taken.push(*own);
        }
        Ok(())
    }
}

/// The unit sends SIGHUP for a restart.
async fn stop_signal() -> keeper::Stop {
    let restart = async { signal(SignalKind::hangup()).ok()?.recv().await };
    tokio::select! {
        () = shutdown_signal() => keeper::Stop::Indefinite,
        Some(()) = restart => keeper::Stop::Restart,
    }
}

pub(super) fn parse_service(text: &str) -> Result<String, &'static str> {
    let is_allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    match (1..=MAX_NAME_BYTES).contains(&text.len()) && text.chars().all(is_allowed) {
        true => Ok(text.to_owned()),
        false => Err("the name of a service has lower-case letters, digits and dashes"),
    }
}

fn parse_protected(text: &str) -> Result<(String, SocketAddr), &'static str> {
    const HELP: &str = "write it like shop=5432, shop=10.0.1.7:5432 or shop=[fd00::7]:5432";
    let (service, place) = text.split_once('=').ok_or(HELP)?;
    let any = place.trim().parse().map(|port| SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)));
    let address =
        any.or_else(|_| place.trim().parse()).ok().filter(|address| address.port() != 0).ok_or(HELP)?;
    Ok((parse_service(service.trim())?, address))
}
