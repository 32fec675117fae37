//! `baton dev`: runs a cluster on this machine for experiments.

use std::path::PathBuf;
use std::time::Duration;

use baton_console::{Console, new_key};
use baton_plan::shell::quoted;
use owo_colors::OwoColorize;
use tokio::net::TcpListener;
use tokio::time::{MissedTickBehavior, interval, sleep};

use crate::arguments::connection::read_contexts;
use crate::arguments::region_name;
use crate::commands::console::open_console;
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure, io};
use crate::local::{Cluster, Layout, Process, Role, describe_exit};
use crate::output::{self, stderr};

/// How often to check whether a process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How often to look for services that need keepers.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// Flags of `baton dev`.
#[derive(Debug, clap::Args)]
pub(crate) struct DevArgs {
    /// Keep data, logs and cluster.json in this directory [default: a temporary directory]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The regions; each gets one coordinator
    #[arg(long, value_name = "A,B,C", value_delimiter = ',', default_value = "east,west,north", value_parser = region_name::new)]
    regions: Vec<String>,
    /// Number of agents in each region
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=9))]
    agents_per_region: u8,
    /// Use certificates, as in production
    #[arg(long)]
    secure: bool,
    /// Use the timeouts of `--distance lan`, for benchmarks
    #[arg(long, hide = true)]
    lan: bool,
}

pub(crate) async fn run(arguments: DevArgs) -> Result<Exit, Failure> {
    let folder = Folder::open(arguments.dir)?;
    let layout = Layout {
        dir: folder.path.clone(),
        regions: require_distinct(arguments.regions)?,
        agents_per_region: usize::from(arguments.agents_per_region),
        secure: arguments.secure,
        is_lan: arguments.lan,
    };
    let end = shutdown_signal();
    tokio::pin!(end);
    let mut cluster = tokio::select! {
        cluster = Cluster::start(layout) => cluster?,
        () = &mut end => return Ok(Exit::Done),
    };
    let offer =
        read_contexts().ok().and_then(|all| all.offer("dev", cluster.servers(), cluster.certs().as_deref()));
    let context = offer.as_ref().map(|(name, _lock)| name.as_str());
    cluster.set_name(context.unwrap_or("dev"));
    let console = spawn_console(&mut cluster).await?;
    output::write(&format_instructions(&cluster, &folder, &console, context))?;
    let mut looks = interval(POLL_INTERVAL);
    let mut searches = interval(SEARCH_INTERVAL);
    searches.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut ended = Vec::new();
    loop {
        tokio::select! {
            () = &mut end => break,
            _ = looks.tick() => {}
            // It would disturb a benchmark.
            _ = searches.tick(), if !arguments.lan => {
                cluster.start_keepers().await?.iter().for_each(|title| stderr::print_line(format!("{title} starts")));
            }
        }
        if let Some(process) = cluster.processes().iter_mut().find_map(killed_by_drill) {
            let title = process.member().role.title();
            // Otherwise it could win the election, and nobody would see a takeover.
            sleep(RESTART_DELAY).await;
            process.restart().map_err(io(format!("{title} cannot be started again")))?;
            stderr::print_line(format!("{title} was killed by a drill, and is running again"));
            cluster.write_manifest()?;
        }
        cluster.processes().iter_mut().for_each(|process| report_exit_once(process, &mut ended));
    }
    stderr::print_line("stopping the cluster …");
    cluster.stop().await;
    Ok(Exit::Done)
}

/// Serves the console in the background, and returns its address.
pub(super) async fn spawn_console(cluster: &mut Cluster) -> Result<String, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0").await.map_err(io("no port is free for the console"))?;
    let address = listener.local_addr().map_err(io("cannot read the address of the listening socket"))?;
    // The console uses the administrator's certificate, so visitors need a key.
    let key = cluster.certs().map(|_| new_key());
    // The coordinators need the other processors of this machine.
    let console = open_console(cluster.client().clone(), 1);
    let console = Console { has_certificate: key.is_some(), key: key.clone(), ..console };
    tokio::spawn(baton_console::serve(listener, console));
    let key = key.map(|key| format!("/?key={key}")).unwrap_or_default();
    let address = format!("http://{address}{key}");
    cluster.set_console(&address)?;
    Ok(address)
}

fn format_instructions(cluster: &Cluster, folder: &Folder, console: &str, context: Option<&str>) -> String {
    let current = read_contexts().ok().and_then(|all| Some(all.select(None).ok()??.name.clone()));
    let advice = match context {
        Some(name) if context == current.as_deref() => {
            format!("Your commands use it, as the context {name}. Other users need:")
        }
        Some(name) => format!("Your commands do not use it yet. Run `export BATON_CONTEXT={name}`, or:"),
        None => "To use it:".to_owned(),
    };
    let dir = folder.path.display();
    let kept = if folder.temporary.is_some() { " (deleted on exit; use --dir to keep it)" } else { "" };
    let certs = cluster.certs().map(|certs| format!("  export BATON_CERTS={}\n", certs.display()));
    format!(
        "{} {advice}\n\n  export BATON_SERVERS={}\n{}\n  baton cluster status\n  baton run start PLAN.yaml --wait\n\nConsole: {console}\n\
         Process ids: {dir}/pids\nCommand lines: {dir}/cluster.json\nLogs: {dir}/logs{kept}\n\
         You can kill any of these processes; only one that a drill kills is restarted. Ctrl-C stops them all.\n",
        "The cluster is up.".bold(),
        cluster.servers().join(","),
        certs.unwrap_or_default(),
    )
}

fn killed_by_drill(process: &mut Process) -> Option<&mut Process> {
    process.ended()?;
    let pid = std::fs::read_to_string(process.member().data_dir.join(baton_node::KILLED_BY_DRILL)).ok()?;
    (pid == process.pid().to_string()).then_some(process)
}

/// Reports once that a process has exited, and how to start it again.
fn report_exit_once(process: &mut Process, mentioned: &mut Vec<u32>) {
    let Some(status) = process.ended() else { return };
    if mentioned.contains(&process.pid()) {
        return;
    }
    mentioned.push(process.pid());
    let member = process.member();
    let command = member.command.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    let (title, pid, exit) = (member.role.title(), process.pid(), describe_exit(status));
    if matches!(member.role, Role::Keeper { .. }) && status.code().is_some_and(|code| code != 0) {
        let advice = "Without keepers, a service with data cannot fail over. To get the right to change nftables without \
                      root, run `baton dev` and your other commands in the shell of `unshare -rn sh -c 'ip link set lo up; $SHELL'`";
        stderr::print_line(format!("{title}: {}\n{advice}", process.last_line()));
    }
    stderr::print_line(format!("{title} (pid {pid}) {exit}. Start it again with:\n  {command}"));
}

/// The cluster's folder. A temporary one is deleted when the command ends.
#[derive(Debug)]
struct Folder {
    path: PathBuf,
    temporary: Option<tempfile::TempDir>,
}

impl Folder {
    /// Opens the named folder and creates it if necessary. Without a name, creates a temporary folder.
    fn open(named: Option<PathBuf>) -> Result<Self, Failure> {
        let (path, temporary) = match named {
            Some(path) => {
                std::fs::create_dir_all(&path).map_err(io(format!("cannot create {}", path.display())))?;
                (path, None)
            }
            None => {
                let temporary = tempfile::Builder::new().prefix("baton-dev-").tempdir();
                let temporary = temporary.map_err(io("cannot create a temporary directory"))?;
                (temporary.path().to_owned(), Some(temporary))
            }
        };
        let path = path.canonicalize().map_err(io(format!("{} cannot be used", path.display())))?;
        Ok(Self { path, temporary })
    }
}

fn require_distinct(regions: Vec<String>) -> Result<Vec<String>, Failure> {
    let mut seen = std::collections::BTreeSet::new();
    match regions.iter().find(|region| !seen.insert(region.as_str())) {
        Some(twice) => Err(Failure::usage(format!("region {twice} is listed twice"))),
        None => Ok(regions),
    }
}
