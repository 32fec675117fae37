//! A black-box suite that tries to break every promise of Baton, with real processes and real faults. It uses only the
//! binary and the client, and Jepsen's terminology. See `README.md` in this folder, and `--help`.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which commands and flags are there? | `cli`, `profile::args`; `profile` implements them |
//! | What are the phases of one test? | `test` |
//! | Which tests does CI run, and how many faults must they reach? | `profile::ci` |
//! | What do clients request, and what do steps do? | `workload`, one file for each workload; `target` |
//! | Which faults are there, and when do they fire? | `nemesis`, one file for each nemesis; `nemesis::trigger` |
//! | Which faults does a seed choose? | `generator` |
//! | How are nodes, networks and disks set up? | `cluster`, `sandbox`, `secured` |
//! | What is recorded, and where? | `recorder`, `history`, `witness`, `last`; `store` lists the files |
//! | What must always hold? | `checker`, one file for each law |
//! | How is a failing test shortened? | `profile::shrink` |
//! | Would the checkers notice a bug? | `profile::sabotage` |
//! | How is the report rendered? | `report`; `summary` counts |

mod checker;
mod cli;
mod cluster;
mod edn;
mod generator;
mod history;
mod last;
mod nemesis;
mod profile;
mod recorder;
mod report;
mod sandbox;
mod secured;
mod store;
mod summary;
mod target;
mod test;
mod witness;
mod workload;

use std::process::ExitCode;

use clap::Parser as _;

use cli::{Arguments, Command};
use profile::Profile;

fn main() -> ExitCode {
    run().unwrap_or_else(|error| {
        eprintln!("the suite failed: {error:#}");
        ExitCode::from(2)
    })
}

fn run() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    if sandbox::is_init() {
        return sandbox::run_init();
    }
    match arguments.command {
        Command::Tally(flags) => profile::tally(&flags),
        Command::Target { target } => target::run(&target).map(ExitCode::from),
        Command::Sabotage(flags) => profile::sabotage(&flags),
        Command::Check { history } => profile::check(&history),
        Command::Shrink(flags) => profile::shrink(&flags),
        Command::Replay { folder, place } => profile::replay(&folder, &place),
        Command::Test(test) if test.profile == Profile::Ci => profile::ci(&test),
        Command::Test(test) if test.profile == Profile::Regions => profile::regions(&test),
        Command::Test(test) => profile::run_one(&test),
    }
}
