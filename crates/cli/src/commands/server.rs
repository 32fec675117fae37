//! `baton server`: runs one coordinator.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;

use baton_client::Client;
use baton_console::Console;
use baton_node::{Config, Profile};
use clap::ValueEnum;
use tokio::sync::oneshot;

use crate::arguments::address::{parse_address, parse_listen_address, parse_peers};
use crate::arguments::region_name;
use crate::commands::console::open_console;
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure, io};
use crate::output::stderr;
use crate::process::logging::{self, LogFormat};

/// The nice value of the console's thread, which gives the coordinator's other threads priority.
const CONSOLE_NICENESS: i32 = 10;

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
    /// Serve the console on this address, to anyone who can reach it; with certificates, use `baton console` instead
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address, conflicts_with = "certs")]
    console: Option<SocketAddr>,
    /// Format of the log on stderr
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    log_format: LogFormat,
}

/// Values of `--distance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Distance {
    /// Round trips of up to 25 ms; a silent leader is given up after 425 ms
    Lan,
    /// One continent, round trips of up to 100 ms; a silent leader is given up after 825 ms
    Regional,
    /// Worldwide, round trips of up to 250 ms; a silent leader is given up after 1.8 s
    Wan,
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
    config.apply_profile(match distance {
        Distance::Lan => Profile::Lan,
        Distance::Regional => Profile::Regional,
        Distance::Wan => Profile::Wan,
    });
    if let Some(file) = &file {
        config.read(file).map_err(|error| Failure::usage(error.to_string()))?;
    }
    config.check().map_err(|error| Failure::usage(error.to_string()))?;
    logging::start(log_format, observe.is_some());
    if let Some(address) = console {
        config.console = Some(console_url(address, &config.advertise));
        spawn_console(address, &config).await?;
    }
    baton_node::run(config, shutdown_signal()).await?;
    Ok(Exit::Done)
}

/// The console's address for people. If it listens on all interfaces, the host is the coordinator's advertised one.
fn console_url(console: SocketAddr, advertised: &str) -> String {
    match advertised.rsplit_once(':') {
        Some((host, _)) if console.ip().is_unspecified() => format!("{host}:{}", console.port()),
        _ => console.to_string(),
    }
}

/// Serves the console in the background, as a client of this coordinator and its peers. The console has its own thread
/// with low priority, because a slow page must not delay heartbeats.
async fn spawn_console(address: SocketAddr, config: &Config) -> Result<(), Failure> {
    let listener = TcpListener::bind(address).map_err(io(format!("cannot listen on {address}")))?;
    listener.set_nonblocking(true).map_err(io(format!("cannot listen on {address}")))?;
    let servers = [&config.advertise].into_iter().chain(config.peers.values()).chain(&config.join);
    let mut servers: Vec<_> = servers.cloned().collect();
    // After a move, the addresses in an old --peers may all be gone.
    servers.extend(Some(config.listen.to_string()).filter(|own| *own != config.advertise));
    let (begins, began) = oneshot::channel();
    let work = move || {
        // On Linux, this affects only this thread and those that it starts. If it fails, the console keeps the normal
        // priority.
        let _ = rustix::process::setpriority_process(None, CONSOLE_NICENESS);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = match runtime.map_err(io("cannot start the console's runtime")) {
            Ok(runtime) => runtime,
            Err(failure) => return drop(begins.send(Err(failure))),
        };
        runtime.block_on(async {
            match build_console(listener, &servers) {
                Ok((listener, console)) => {
                    let _ = begins.send(Ok(()));
                    let _ = baton_console::serve(listener, console).await;
                }
                Err(failure) => drop(begins.send(Err(failure))),
            }
        });
    };
    let thread = std::thread::Builder::new().name("console".into());
    thread.spawn(work).map_err(io("cannot start the console's thread"))?;
    began.await.map_err(|_| Failure::internal("the console has not started"))?
}

/// Creates the console and its listener. Their connections belong to the runtime in which this is called.
fn build_console(
    listener: TcpListener,
    servers: &[String],
) -> Result<(tokio::net::TcpListener, Console), Failure> {
    let listener = tokio::net::TcpListener::from_std(listener).map_err(io("the console has no port"))?;
    let client = Client::connect(servers)?;
    Ok((listener, open_console(client, 1)))
}
