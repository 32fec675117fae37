//! The `baton` program: runs the coordinators and agents of a cluster, and has all commands for operators.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which commands are there, and which flags do they have? | `arguments`; `commands` has one file for each command or group, and the shared flags in `flags` |
//! | What does `baton status` say? | `render::summary` |
//! | Which exit code does an error have? Which does a run have? | `failure`; `follow::exit` |
//! | Is the output a table, JSON or YAML? | `output::format`; `output` prints data, and `output::stderr` messages |
//! | What does a table look like? | `render`, which has no side effects; `render::status` has the glyph and colour of each status |
//! | How is a run shown while it changes? | `follow` |
//! | How is text from elsewhere kept from controlling the terminal? | `output::terminal` |
//! | Which cluster is asked, and in whose name? | `arguments::connection`, `arguments::operator`; `contexts` keeps the logins |
//! | Is an argument a file or a registered plan? Where do its step templates come from? | `plans::plan_file`, `plans::templates` |
//! | What do reports and runbooks say? | the crate `report` |
//! | How are reviews read? How long did steps take before? | `report`, `plans::history` |
//! | How does a machine become a host, and how does it leave? | `host` |
//! | How does a cluster run on this machine? | `local`, for `baton dev` and `demo` |
//! | What do the agents of a practice answer, and what counts as harm? | `practice::script`, `practice::world` |
//! | How is a trigger scored against outages? | `prediction::score`; `prediction::rules` finds past alerts |
//! | What does `baton drill leader` do? | `drills::leader` |
//! | What does the report of a drill say? | `drills::verdict`; the client decides the verdict |
//! | Which decisions ask for confirmation? Which runs does a filter select? | `commands::run::decide`, `commands::run::selection`; `output::prompt` asks |
//! | How do flags become the configuration of a coordinator or an agent? | `commands::server`, `commands::agent` |
//! | Where do the console's forecasts come from? | `commands::plan::forecaster` |
//! | Which certificates does a new cluster get? | `local::certs` |
//! | Which forms of time do `--at` and `--since` accept? | `arguments::point_in_time` |
//! | What do coordinators and agents log? | `process::logging` |
//! | Where does the manual's reference come from? | the tests in `reference` |
//! | What is in a support bundle? | `commands::support` |
//! | Which commands are missing from the help? | `arguments::help`, `commands::internal` |
//! | Where is `cluster.json` written? | `local::manifest` |

mod arguments;
mod commands;
mod contexts;
mod demo;
mod drills;
mod failure;
mod follow;
mod host;
mod local;
mod output;
mod plans;
mod practice;
mod prediction;
mod process;
#[cfg(test)]
mod reference;
mod render;
mod report;

use std::process::ExitCode;

use arguments::{Arguments, Command};
use clap::FromArgMatches;
use failure::{Exit, Failure};
use output::format::Format;

fn main() -> ExitCode {
    process::allocator::disable_purge_delay();
    if let Some(exit) = commands::internal::run() {
        return exit;
    }
    let parsed = arguments::help::command()
        .try_get_matches()
        .and_then(|matches| Ok((Arguments::from_arg_matches(&matches)?, matches)));
    let (arguments, matches) = match parsed {
        Ok(parsed) => parsed,
        Err(error) => return failure::usage(&error),
    };
    let format = Format::requested(&matches);
    let exit = run(arguments.command).map_or_else(|failure| failure.print(format), ExitCode::from);
    if format == Format::Table
        && let Some(name) = output::suggestions::missing_context()
    {
        let text =
            format!("warning: add `--context {name}` to the commands above, or they go to another cluster");
        output::stderr::notice(&text, format);
    }
    exit
}

/// Runs the command on the main thread. Child processes are killed when the thread that started them ends, and the main
/// thread lives as long as the process.
fn run(mut command: Command) -> Result<Exit, Failure> {
    if let Command::Demo(arguments) = &mut command {
        arguments.enter_network()?;
    }
    let mut builder = match command {
        // An agent mostly waits for processes and disks. With a second thread, each of their messages would cost a
        // wake-up.
        Command::Agent(_) | Command::Keeper(_) => tokio::runtime::Builder::new_current_thread(),
        _ => tokio::runtime::Builder::new_multi_thread(),
    };
    let runtime = baton_node::build_runtime(&mut builder)
        .map_err(|error| Failure::internal(format!("cannot start the runtime: {error}")))?;
    let is_coordinator = matches!(command, Command::Server(_));
    let ended = runtime.block_on(arguments::run(command));
    if is_coordinator {
        // Its other threads use the timers of this runtime until the process ends.
        std::mem::forget(runtime);
    } else {
        // Do not wait for tasks that are still blocked, such as a read from the terminal.
        runtime.shutdown_background();
    }
    ended
}
