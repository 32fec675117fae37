//! `baton server`: runs one coordinator.

mod console;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use baton_node::{Config, Profile};
use clap::ValueEnum;

use crate::arguments::address::{parse_address, parse_listen_address, parse_peers};
use crate::arguments::region_name;
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure};
use crate::output::stderr;
use crate::process::logging::{self, LogFormat};

/// Flags of `baton server`.
#[derive(Debug, clap::Args)]
pub(crate) struct ServerArgs {
    /// This coordinator's id; never reuse it with another data directory
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,
    /// This coordinator's region
    #[arg(long, value_name = "R")]
    region: String,
    /// The address to listen on
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    listen: SocketAddr,
    /// The address at which the others reach it [default: its own in --peers, or --listen]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address)]
    advertise: Option<String>,
    /// Data directory; must not be shared with another process
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// The id and address of every coordinator of a new cluster, including this one
    ///
    /// Used only at the first start. After that, the members are stored in the cluster's log, and you change them with
    /// `baton cluster add`, `promote` and `remove`.
    #[arg(long, value_name = "1=HOST:PORT,…", value_parser = parse_peers, conflicts_with = "join")]
    peers: Option<BTreeMap<u64, String>>,
    /// Join an existing cluster through the coordinator at this address
    ///
    /// This coordinator waits until you add it with `baton cluster add`. Like --peers, the flag is used only at the
    /// first start.
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address)]
    join: Option<String>,
    /// The distance between the coordinators, which sets their timeouts; must be the same on all of them
    #[arg(long, alias = "profile", value_enum, default_value_t = Distance::Lan)]
    distance: Distance,
    /// A TOML file with timeouts and limits; it overrides --distance
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// As `drills = true` in the configuration, for `baton dev`
    #[arg(long, hide = true)]
    drills: bool,
    /// Serve /metrics, /livez and /readyz on this address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    observe: Option<SocketAddr>,
    /// Certificate directory from `baton cert init`; without it, every caller has full access
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// `accept` also allows connections without TLS, while you roll out certificates
    #[arg(long, value_enum, value_name = "accept", requires = "certs", hide_possible_values = true)]
    plain: Option<Plain>,
    #[command(flatten)]
    console: console::SharedConsoleArgs,
    /// Format of the log on stderr
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    log_format: LogFormat,
}

/// Values of `--distance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Distance {
    /// Round trips of up to 25 ms; an unreachable leader is given up after 425 ms
    Lan,
    /// One continent, round trips of up to 100 ms; an unreachable leader is given up after 825 ms
    Regional,
    /// Worldwide, round trips of up to 250 ms; an unreachable leader is given up after 1.8 s
    Wan,
}

impl Distance {
    fn profile(self) -> Profile {
        match self {
            Distance::Lan => Profile::Lan,
            Distance::Regional => Profile::Regional,
            Distance::Wan => Profile::Wan,
        }
    }

    /// The shortest one that has enough patience for a leader with this heartbeat.
    pub(crate) fn for_heartbeat(heartbeat_ms: u64) -> Distance {
        [Distance::Lan, Distance::Regional]
            .into_iter()
            .find(|one| one.profile().heartbeat_ms() >= heartbeat_ms)
            .unwrap_or(Distance::Wan)
    }

    pub(crate) fn word(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }
}

/// Values of `--plain`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Plain {
    Accept,
}

pub(crate) async fn run(arguments: ServerArgs) -> Result<Exit, Failure> {
    let ServerArgs { id, region, listen, data_dir, peers, join, distance, config: file, .. } = arguments;
    let ServerArgs { observe, certs, plain, console, log_format, .. } = arguments;
    if let Err(why) = region_name::new(&region) {
        // An existing coordinator may start, because its region is already in the cluster's log.
        if !std::fs::read_dir(&data_dir).is_ok_and(|mut files| files.next().is_some()) {
            return Err(Failure::usage(why));
        }
        stderr::print_line(format!("warning: {why}. No plan can name the region of this coordinator"));
    }
    let mut config = Config::new(id, region, listen, data_dir, peers.unwrap_or_default());
    (config.join, config.drills) = (join, arguments.drills);
    (config.observe, config.certs, config.plain) = (observe, certs, plain.is_some());
    config.advertise = arguments.advertise.unwrap_or(config.advertise);
    config.apply_profile(distance.profile());
    if let Some(file) = &file {
        config.read(file).map_err(|error| Failure::usage(error.to_string()))?;
    }
    config.check().map_err(|error| Failure::usage(error.to_string()))?;
    logging::start(log_format, observe.is_some());
    console.start(&mut config)?;
    baton_node::run(config, shutdown_signal()).await?;
    Ok(Exit::Done)
}
