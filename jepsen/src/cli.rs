//! The command line, which is also the manual.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use crate::profile::{PathArgs, SabotageArgs, ShrinkArgs, TallyArgs, TestArgs};
use crate::target::Target;

/// Tries to break every promise of Baton
///
/// Starts five coordinators and four agents in three regions as real processes, lets clients work while faults happen,
/// heals everything, and judges what clients were told, what targets saw, and what the cluster says at the end.
///
/// As root, with `ip`, `nft`, `unshare` and `mkfs.ext4` there, everything happens in namespaces that vanish with the suite, each
/// node with a network and a disk of its own. Otherwise it happens on the loopback device, and what needs
/// more is told as skipped.
#[derive(Debug, Parser)]
#[command(name = "baton-jepsen", after_long_help = AFTER_HELP, max_term_width = 110)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
}

const AFTER_HELP: &str = "\
EXIT CODES
  0  every law holds
  1  a law was broken: store/<test>/<time>/index.html says which, and how
  2  not known: a search was given up, a fault did nothing, the cluster could not be asked, or the suite failed

EXAMPLES
  cargo run --release -p baton-jepsen -- test --workload all --nemesis all --time-limit 60s --seed 7
  cargo run --release -p baton-jepsen -- test --workload effects,probed --nemesis leader,power
  cargo run --release -p baton-jepsen -- test --profile ci
  cargo run --release -p baton-jepsen -- check store/one/2026-11-25T12-00-00Z/history.edn
  cargo run --release -p baton-jepsen -- replay store/one/2026-11-25T12-00-00Z

A seed gives the plan of the faults and what clients choose; the processes are real, so the same seed is the same trouble,
not the same run. Checkers and faults are told in jepsen/README.md.";

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Runs tests
    Test(TestArgs),
    /// Judges an old history again, or one of somebody else
    ///
    /// What stands beside it (witness.edn, last.edn, test.edn, logs/) is judged as well. A foreign history of registers may hold
    /// `read`, `write` and `cas` with a value, or with `[key value]`.
    Check {
        /// The history
        #[arg(value_name = "HISTORY.edn")]
        history: PathBuf,
    },
    /// Runs a test again, with the same plan of faults
    Replay {
        /// Its folder in the store
        #[arg(value_name = "STORE_DIR")]
        folder: PathBuf,
        #[command(flatten)]
        place: PathArgs,
    },
    /// Makes a test that broke a law small: fewer faults, then fewer workloads, then less time
    ///
    /// Processes are real, so each candidate is tried several times, and kept if it breaks one of the same laws once.
    Shrink(ShrinkArgs),
    /// Tests the suite: plants known bugs in the binary, one at a time, and sees whether a checker finds them
    ///
    /// The exit code is 0 only if each was caught. Bugs are planted by the feature `sabotage` of baton-cli, which no release has.
    Sabotage(SabotageArgs),
    /// Adds the numbers of a soak to the table
    #[command(hide = true)]
    Tally(TallyArgs),
    /// What the steps of the workloads do
    #[command(hide = true)]
    Target {
        #[command(subcommand)]
        target: Target,
    },
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::nemesis::{self, Nemesis};
    use crate::workload::Workload;

    #[test]
    fn every_command_can_be_read() {
        use clap::CommandFactory as _;
        Arguments::command().debug_assert();
    }

    #[test]
    fn flags_are_read() {
        let read = |flags: &str| Arguments::try_parse_from(format!("baton-jepsen test {flags}").split(' '));
        let test_args = |flags| match read(flags).unwrap().command {
            Command::Test(test) => test,
            other => panic!("a test was asked for, not {other:?}"),
        };
        let test = test_args("--workload storm,effects --nemesis all --time-limit 2m --wan 80ms");
        assert_eq!(test.workloads(), [Workload::Effects, Workload::Storm]);
        assert_eq!(test.cards(), (nemesis::cards_of(&Nemesis::all()), false));
        assert_eq!((test.time_limit, test.wan), (Duration::from_secs(120), Duration::from_millis(80)));
        let test = test_args("--nemesis power/agent,pause/all");
        let names: Vec<_> = test.cards().0.iter().map(|card| card.name).collect();
        assert!(names.contains(&"power/agent/granted") && names.contains(&"pause/all"), "{names:?}");
        let is_selected = |name: &&str| name.starts_with("power/agent/") || *name == "pause/all";
        assert!(names.iter().all(is_selected), "{names:?}");
        let error = read("--nemesis killl").unwrap_err().to_string();
        assert!(error.contains("there is no `killl`: all, leader, kill"), "{error}");
        assert!(read("--time-limit 60").unwrap_err().to_string().contains("45s"));
    }
}
