//! Plays a simulation that has hosts and laws of its own, instead of the world of `baton-sim`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;

use crate::{driver, play};

pub(crate) struct Scenario {
    /// The flag that selects it.
    pub(crate) flag: &'static str,
    /// Seeds in which this never happens prove nothing.
    pub(crate) required: &'static str,
    /// Plays a seed. The folder is for the files of the coordinators.
    pub(crate) play: fn(u64, PathBuf, &Tally) -> turmoil::Result,
}

/// How often each thing happened.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tally(Rc<RefCell<BTreeMap<String, u64>>>);

impl Tally {
    pub(crate) fn count(&self, what: &str) {
        *self.0.borrow_mut().entry(what.to_owned()).or_default() += 1;
    }
}

impl Scenario {
    /// Plays a seed in this process. The last line has the counts.
    pub(crate) fn play_and_print(&self, seed: u64, traced: bool) -> anyhow::Result<ExitCode> {
        if traced {
            let format = tracing_subscriber::fmt().with_env_filter(play::LOG_FILTER);
            format.without_time().with_ansi(false).init();
        }
        let folder = std::env::temp_dir().join(format!("baton-whole-{}", std::process::id()));
        let tally = Tally::default();
        let played = (self.play)(seed, folder.clone(), &tally);
        let _ = std::fs::remove_dir_all(&folder);
        if let Err(broken) = &played {
            println!("BROKEN {broken}");
        }
        println!("{}", serde_json::to_string(&*tally.0.borrow())?);
        Ok(if played.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    /// Plays each of these seeds in a process of its own, and adds up the counts.
    pub(crate) fn play_seeds(&self, seeds: &str, jobs: usize) -> anyhow::Result<ExitCode> {
        let (seeds, mut sum, mut passed) = (driver::parse_seeds(seeds)?, BTreeMap::<String, u64>::new(), 0);
        driver::for_each_seed(seeds.clone(), &[self.flag], jobs, |seed, output| {
            let text = String::from_utf8_lossy(&output.stdout);
            if !output.status.success() {
                let broken = text.lines().find(|line| line.starts_with("BROKEN"));
                println!("seed {seed} {}", broken.unwrap_or(&String::from_utf8_lossy(&output.stderr)));
            }
            passed += u64::from(output.status.success());
            let counts =
                serde_json::from_str::<BTreeMap<String, u64>>(text.lines().last().unwrap_or_default());
            counts.into_iter().flatten().for_each(|(what, count)| *sum.entry(what).or_default() += count);
        });
        sum.iter().for_each(|(what, count)| println!("{count:6} {what}"));
        let is_pass = passed == seeds.end - seeds.start && sum.contains_key(self.required);
        Ok(if is_pass { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}
