//! Which agents answer the clients of Redis Sentinel. Each of them names the others to its clients.

use std::collections::BTreeMap;

use baton_api as api;

use super::term::LeaderTerm;

/// By agent. `None` for one that is known not to answer.
#[derive(Default)]
pub(crate) struct Sentinels(BTreeMap<String, Option<api::Sentinel>>);

impl Sentinels {
    /// An agent's word about itself wins. What it remembers of others keeps the list whole after a change of leaders.
    /// Returns whether the list has changed.
    fn hear(&mut self, agent: &str, own: Option<api::Sentinel>, others: Option<api::Sentinels>) -> bool {
        let mut has_changed = self.0.insert(agent.to_owned(), own.clone()).flatten() != own;
        for (name, other) in others.unwrap_or_default().agents {
            has_changed |= !self.0.contains_key(&name);
            self.0.entry(name).or_insert(Some(other));
        }
        has_changed
    }

    /// `is_live` has no answer for an agent that was removed. Returns whether the list has changed.
    fn observe(&mut self, is_live: impl Fn(&str) -> Option<bool>) -> bool {
        let mut has_changed = false;
        for (name, known) in &mut self.0 {
            let newest =
                known.clone().and_then(|known| Some(api::Sentinel { is_down: !is_live(name)?, ..known }));
            has_changed |= newest != *known;
            *known = newest;
        }
        has_changed
    }

    /// The message for an agent.
    pub(crate) fn encode(&self, agent: &str) -> api::Sentinels {
        let others = self.0.iter().filter(|(name, _)| *name != agent);
        api::Sentinels {
            agents: others.filter_map(|(name, one)| Some((name.clone(), one.clone()?))).collect(),
        }
    }
}

impl LeaderTerm {
    /// Takes what an agent has said in its Hello.
    pub(crate) fn hear_sentinel(
        &self,
        agent: &str,
        own: Option<api::Sentinel>,
        others: Option<api::Sentinels>,
    ) {
        self.sentinels.send_if_modified(|all| {
            let has_changed = all.hear(agent, own, others);
            if has_changed {
                self.observe(all);
            }
            has_changed
        });
    }

    pub(super) fn refresh_sentinels(&self) {
        self.sentinels.send_if_modified(|all| self.observe(all));
    }

    fn observe(&self, all: &mut Sentinels) -> bool {
        self.cluster.read(|state| all.observe(|name| Some(state.agents.by_name.get(name)?.live)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(host: &str) -> api::Sentinel {
        api::Sentinel { host: host.into(), port: 26379, ..api::Sentinel::default() }
    }

    fn list(agents: &[(&str, api::Sentinel)]) -> api::Sentinels {
        api::Sentinels {
            agents: agents.iter().map(|(name, one)| ((*name).to_owned(), one.clone())).collect(),
        }
    }

    #[test]
    fn a_new_leader_believes_a_memory_until_that_agent_speaks_or_is_removed() {
        let remembered = list(&[("b", at("old")), ("c", at("c")), ("d", at("d")), ("e", at("e"))]);
        let mut all = Sentinels::default();
        assert!(all.hear("a", Some(at("a")), Some(remembered.clone())));
        assert_eq!(all.encode("a"), remembered);

        assert!(all.hear("b", Some(at("new")), None));
        assert!(all.hear("c", None, None));
        assert!(all.observe(|name| (name != "d").then_some(name != "e")));
        assert!(!all.hear("a", Some(at("a")), Some(remembered)));
        assert!(!all.hear("f", None, None));
        let down = api::Sentinel { is_down: true, ..at("e") };
        assert_eq!(all.encode("a"), list(&[("b", at("new")), ("e", down)]));
    }
}
