//! Step templates: how to do, probe and undo one thing, for use in plans.

use serde::{Deserialize, Serialize};

use crate::plan::{Param, Work};
use crate::ready::ReadyCheck;
use crate::reference::Template;
use crate::stored::Since;

/// A checked step template. In its references and conditions, `params` means its own parameters. Its undo can refer to
/// its own outputs, under the template's name.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StepTemplate {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.owner`.
    pub owner: Option<String>,
    /// `metadata.description`.
    pub description: Option<String>,
    /// The parameters for `with`, in the order of the file.
    pub params: Vec<Param>,
    /// The names of its outputs, with their descriptions.
    pub outputs: Vec<(String, String)>,
    /// Its region, if the step that uses it has none.
    pub region: Option<Template>,
    /// What it does.
    pub work: Work,
    /// How to undo it.
    pub undo: Option<Work>,
    /// The usual duration of one attempt, in milliseconds.
    pub estimate_ms: Option<u64>,
    /// The check of readiness for the steps that use it. Plans do not store a copy.
    pub ready: Since<3, Option<ReadyCheck>>,
}

/// Provides the step templates for `uses`.
pub trait Catalogue {
    /// Finds a template and its version: the given version, or the newest. Version 0 is built in.
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)>;

    /// All names, for suggestions.
    fn names(&self) -> Vec<String>;

    /// The agent and the address for a side that names only its region. Without a cluster, both are placeholders.
    ///
    /// # Errors
    /// Why the cluster has no single host for it.
    fn host(&self, _service: &str, region: &str) -> Result<(String, String), String> {
        Ok((format!("{region}-1"), format!("{region}.invalid")))
    }

    /// The address of a host that has joined. Without a cluster, it is a placeholder.
    fn address(&self, host: &str) -> Option<String> {
        Some(format!("{host}.invalid"))
    }

    /// The agent of a pooler that has the name of an agent or of a region.
    ///
    /// # Errors
    /// Why the cluster has no single agent for it.
    fn agent(&self, _service: &str, name: &str) -> Result<String, String> {
        Ok(name.to_owned())
    }
}
