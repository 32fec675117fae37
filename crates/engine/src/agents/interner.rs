//! Lets attempts share the names of agents. A million attempts can name a few agents, and each name is in memory once.
//!
//! Derived: neither stored nor compared.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::log::AgentInstance;

/// An agent's name and journal, and its host.
type Interned = (Arc<AgentInstance>, Arc<str>);

/// The newest copy of each agent, by its name.
#[derive(Debug, Clone, Default)]
pub(crate) struct AgentInterner(BTreeMap<String, Interned>);

impl AgentInterner {
    /// The shared copy of an agent, created if there is none.
    pub(crate) fn intern(&mut self, instance: &AgentInstance, host: &str) -> Interned {
        match self.0.get(&instance.agent) {
            Some(known) if *known.0 == *instance && *known.1 == *host => known.clone(),
            _ => {
                let interned: Interned = (Arc::new(instance.clone()), host.into());
                self.0.insert(instance.agent.clone(), interned.clone());
                interned
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_instance_is_interned_until_it_changes() {
        let instance =
            |incarnation: &str| AgentInstance { agent: "a".into(), incarnation: incarnation.into() };
        let mut interner = AgentInterner::default();
        let first = interner.intern(&instance("1"), "h");
        let second = interner.intern(&instance("1"), "h");
        assert!(Arc::ptr_eq(&first.0, &second.0) && Arc::ptr_eq(&first.1, &second.1));
        assert_eq!(*interner.intern(&instance("2"), "h").0, instance("2"));
        assert_eq!(&*interner.intern(&instance("2"), "elsewhere").1, "elsewhere");
    }
}
