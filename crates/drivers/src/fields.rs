//! Texts by name: the settings of a server, or one row of its answer.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Deserialize)]
pub(crate) struct Fields(pub(crate) BTreeMap<String, String>);

impl Fields {
    /// A field that this version lacks is empty.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    pub(crate) fn require(&self, name: &str) -> Result<&str> {
        self.0.get(name).map(String::as_str).with_context(|| format!("the server's answer has no {name}"))
    }

    pub(crate) fn number(&self, name: &str) -> Result<u64> {
        self.get(name).parse().with_context(|| format!("the server's {name} is no number"))
    }

    /// The three numbers at the beginning of a text such as `8.0.36-log`.
    pub(crate) fn version(&self, name: &str) -> Result<[u16; 3]> {
        let numbers = self.get(name).split(['.', '-']).map_while(|part| part.parse().ok()).take(3);
        Vec::from_iter(numbers).try_into().ok().with_context(|| format!("the server's {name} is no version"))
    }

    /// The same with changes of the form `NAME=VALUE; …`.
    #[cfg(test)]
    pub(crate) fn with(mut self, changes: &str) -> Fields {
        let changes = changes.split("; ").filter_map(|change| change.split_once('='));
        self.0.extend(changes.map(|(name, value)| (name.into(), value.into())));
        self
    }
}
