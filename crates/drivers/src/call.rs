//! The values that a verb gets, and the outputs that it gives.

use std::collections::BTreeMap;
use std::env;
use std::fs::File;
use std::io::Write;

use anyhow::{Context, Result};

pub(crate) type Outputs = Vec<(&'static str, String)>;

/// The environment of a verb.
pub(crate) struct Values(pub(crate) BTreeMap<String, String>);

impl Values {
    /// A missing variable is empty.
    pub(crate) fn variable(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// A value of the side. Steps leave out those that have their default.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.variable(&format!("BATON_PARAM_{}", name.to_uppercase().replace('-', "_")))
    }

    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.get(name).split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
    }
}

pub(crate) fn perform(verb: impl FnOnce(Values) -> Result<Outputs>) -> Result<()> {
    let variables =
        env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let values = Values(variables.collect());
    // The verb gives up the right to open this file.
    let file = File::options().create(true).append(true).open(values.variable("BATON_OUTPUT"));
    let mut file = file.context("cannot open the file that BATON_OUTPUT names")?;
    env::set_current_dir("/")?;
    let lines = verb(values)?.into_iter().map(|(name, value)| {
        if value.contains('\n') {
            format!("{name}<<END\n{value}\nEND\n")
        } else {
            format!("{name}={value}\n")
        }
    });
    file.write_all(String::from_iter(lines).as_bytes()).context("cannot write the outputs")
}
