//! Which agents are connected, and with which journal.

use std::collections::BTreeMap;

use baton_engine::command::AgentInstance;
use tokio::sync::watch;

#[derive(Debug)]
struct ConnectedAgent {
    instance: AgentInstance,
    host: String,
    release: String,
    replaced: watch::Sender<bool>,
}

/// The sessions of one leader term.
#[derive(Debug, Default)]
pub(crate) struct Sessions(BTreeMap<String, ConnectedAgent>);

impl Sessions {
    /// Opens a session. It replaces an earlier one of the same agent with the same journal on the same host. The
    /// receiver becomes true when a later session replaces this one.
    ///
    /// # Errors
    /// A message for the agent, if another one with its name is connected (the matrix's A09).
    pub(crate) fn open(
        &mut self,
        instance: &AgentInstance,
        host: &str,
        release: &str,
    ) -> Result<watch::Receiver<bool>, String> {
        if let Some(earlier) = self.0.get(&instance.agent) {
            let same = earlier.instance == *instance && earlier.host == host;
            // A session that has ended has dropped its receiver.
            if !same && earlier.replaced.receiver_count() > 0 {
                return Err(format!(
                    "an agent named `{}` is already connected, with another journal or from another location; \
                     give one of them another name",
                    instance.agent
                ));
            }
            earlier.replaced.send_replace(true);
        }
        let (replaced, watching) = watch::channel(false);
        let (host, release) = (host.to_owned(), release.to_owned());
        let connected = ConnectedAgent { instance: instance.clone(), host, release, replaced };
        self.0.insert(instance.agent.clone(), connected);
        Ok(watching)
    }

    /// The release of an agent that has connected to this leader; empty if it did not report one.
    pub(crate) fn release(&self, agent: &str) -> String {
        self.0.get(agent).map(|connected| connected.release.clone()).unwrap_or_default()
    }

    /// The agents that have connected to this leader with a release before 0.7, which lacks the drivers in Rust.
    pub(crate) fn agents_without_drivers(&self) -> Vec<String> {
        self.agents_before([0, 7])
    }

    /// The agents that have connected to this leader with an earlier release than this one.
    pub(crate) fn agents_before(&self, first: [u32; 2]) -> Vec<String> {
        let is_old = |release: &str| release.split('.').map_while(|part| part.parse::<u32>().ok()).lt(first);
        self.0
            .iter()
            .filter(|(_, connected)| is_old(&connected.release))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Whether an agent has connected to this leader with a release before 0.3, which says nothing when it is stopped.
    pub(crate) fn cannot_announce_stop(&self, agent: &str) -> bool {
        self.0
            .get(agent)
            .is_some_and(|connected| connected.release.is_empty() || connected.release.starts_with("0.2."))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(incarnation: &str) -> AgentInstance {
        AgentInstance { agent: "a".into(), incarnation: incarnation.into() }
    }

    #[test]
    fn an_agent_replaces_its_earlier_session() {
        let mut sessions = Sessions::default();
        let first = sessions.open(&instance("1"), "here", "").expect("open");
        let second = sessions.open(&instance("1"), "here", "").expect("open");
        assert_eq!((*first.borrow(), *second.borrow()), (true, false));
    }

    #[test]
    fn another_journal_or_host_waits_until_the_first_session_ends() {
        let mut sessions = Sessions::default();
        let first = sessions.open(&instance("1"), "here", "").expect("open");
        assert!(sessions.open(&instance("2"), "here", "").is_err());
        assert!(sessions.open(&instance("1"), "there", "").is_err());
        drop(first);
        assert!(sessions.open(&instance("2"), "here", "").is_ok());
    }
}
