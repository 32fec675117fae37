//! Compares the memory that overlapping steps have needed with the memory that their agents have now.

use std::collections::BTreeMap;

use baton_plan::plan::Command;
use baton_plan::reference::Template;
use baton_plan::size;

use crate::effect::query::{Purpose, Query, QueryAnswer, Unanswered};
use crate::state::State;

const QUERY_TIMEOUT_MS: u64 = 15_000;

/// Reports the memory of the host, and the lowest limit of the cgroups around the process.
const SCRIPT: &str = r#"
read -r _ host _ </proc/meminfo
own=$((host * 1024))
while IFS=: read -r _ kind group; do
  while :; do
    for file in memory.max memory.limit_in_bytes; do
      read -r limit <"/sys/fs/cgroup/$kind$group/$file" && [ "$limit" -lt "$own" ] && own=$limit
    done 2>/dev/null
    [ -n "$group" ] || break
    group=${group%/*}
  done
done </proc/self/cgroup
printf 'host=%s\nown=%s\n' "$((host * 1024))" "$own" >>"$BATON_OUTPUT""#;

/// The most memory that a recovery needs at one time in a region.
#[derive(Debug, Clone)]
pub(super) struct MemoryNeed {
    region: String,
    bytes: usize,
    /// The available agents of the region, each with the id of its host's boot.
    agents: Vec<(String, String)>,
    query: Query,
}

impl MemoryNeed {
    pub(super) fn new(state: &State, region: &str, bytes: usize) -> MemoryNeed {
        let available = state.agents.in_region(region).filter(|agent| agent.live && !agent.is_drained());
        let agents =
            available.map(|agent| (agent.join.instance.agent.clone(), agent.join.boot.clone())).collect();
        let command = Command::Argv(["/bin/sh", "-c", SCRIPT].map(Template::literal).into());
        let text = |word: &Template| Ok::<_, !>(word.as_literal().unwrap_or_default().to_owned());
        let Ok(query) = Query::new(&command, Purpose::Perform, QUERY_TIMEOUT_MS, text);
        MemoryNeed { region: region.to_owned(), bytes, agents, query }
    }

    pub(super) fn queries(&self) -> impl Iterator<Item = (&str, &Query)> {
        self.agents.iter().map(|(agent, _)| (agent.as_str(), &self.query))
    }

    /// A warning if all agents have answered, and have too little. Agents on one host share its memory.
    pub(super) fn shortage(
        &self,
        answer: impl Fn(&str, &Query) -> Result<QueryAnswer, Unanswered>,
    ) -> Option<String> {
        let mut by_host = BTreeMap::<&str, usize>::new();
        for (agent, boot) in &self.agents {
            let outputs = answer(agent, &self.query).ok()?.outputs;
            let [host, own] = ["host", "own"].map(|name| outputs.get(name)?.parse::<usize>().ok());
            let bytes = by_host.entry(boot).or_default();
            *bytes = bytes.saturating_add(own?).min(host?);
        }
        let available =
            by_host.into_values().reduce(usize::saturating_add).filter(|bytes| *bytes < self.bytes)?;
        Some(format!(
            "its steps need up to {} of memory at once in {}, and the agents there have {}",
            size::format(self.bytes),
            self.region,
            size::format(available)
        ))
    }
}
