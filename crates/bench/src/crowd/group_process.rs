//! The benchmark's handle on one process with simulated agents.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;

use anyhow::Context as _;
use rustix::process::{Pid, setpriority_process};

use super::agent_group::AgentGroup;
use super::count::{Count, LiveAgents};
use crate::process::Process;

/// The lowest priority.
const NICE: i32 = 19;

/// The process; it ends when this is dropped.
pub(super) struct GroupProcess {
    process: Process,
    live: Arc<LiveAgents>,
}

impl GroupProcess {
    /// Starts the process.
    pub(super) fn start(agent_group: &AgentGroup) -> anyhow::Result<GroupProcess> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("--crowd").arg(serde_json::to_string(agent_group)?);
        let process = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        // If this fails, the agents take more processor time from the coordinators, which the figures show.
        let _ = setpriority_process(Some(Pid::from_child(&process.0)), NICE);
        Ok(GroupProcess { process, live: Arc::default() })
    }

    /// Waits until the agents are ready to connect, and follows their count from then on.
    pub(super) fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        let stdout = self.process.0.stdout.take().context("its agents were started before")?;
        let (mut lines, live) = (BufReader::new(stdout).lines(), Arc::clone(&self.live));
        lines.next().context("the agents' process has ended")??;
        thread::spawn(move || {
            for now in lines.map_while(Result::ok).flat_map(|line| serde_json::from_str(&line)) {
                live.with_count(|count| *count = now);
            }
        });
        Ok(())
    }

    /// Tells the agents to connect.
    pub(super) fn connect(&self) -> anyhow::Result<()> {
        Ok(writeln!(self.process.0.stdin.as_ref().context("its agents were started before")?)?)
    }

    /// The last count that the process reported.
    pub(super) fn count(&self) -> Count {
        self.live.with_count(|count| count.clone())
    }
}
