//! Finds the step templates for `uses`: built-in ones, those in files that were named with the plan, and those that are
//! registered in the cluster. The cluster is asked only for missing ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use baton_client::{Client, Error};
use baton_plan::template::Catalogue;
use baton_plan::{
    Automation, CheckedDocument, Problem, StepTemplate, builtin, check_automation_bytes, check_document,
    check_document_bytes,
};

use crate::failure::Failure;

/// A template's name and version. `None` is the newest version.
type TemplateKey = (String, Option<u32>);

/// The templates that are known, and those that were not found.
#[derive(Debug, Default)]
pub(crate) struct Templates {
    /// By name. A template from a file is used for every version.
    from_files: BTreeMap<String, StepTemplate>,
    from_cluster: BTreeMap<TemplateKey, (u32, StepTemplate)>,
    /// The names of all templates in the cluster, for suggestions.
    in_cluster: Vec<String>,
    missed: Mutex<BTreeSet<TemplateKey>>,
}

impl Catalogue for Templates {
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)> {
        if let Some(template) = self.from_files.get(name) {
            return Some((version.unwrap_or_default(), template.clone()));
        }
        let wanted = (name.to_owned(), version);
        let found = self.from_cluster.get(&wanted).cloned().or_else(|| builtin().find(name, version));
        if found.is_none() {
            self.lock_missing().insert(wanted);
        }
        found
    }

    fn names(&self) -> Vec<String> {
        let mut names = builtin().names();
        names.extend(self.from_files.keys().cloned().chain(self.in_cluster.iter().cloned()));
        names.sort();
        names.dedup();
        names
    }
}

impl Templates {
    /// Adds a template from a file.
    pub(crate) fn put(&mut self, template: &StepTemplate) {
        self.from_files.insert(template.name.clone(), template.clone());
    }

    /// Checks a file. If it uses unknown templates, asks the cluster for them and checks again.
    pub(crate) async fn check(
        &mut self,
        bytes: &[u8],
        cluster: Option<&Client>,
    ) -> Result<Result<CheckedDocument, Vec<Problem>>, Failure> {
        self.read(bytes, cluster, |bytes, templates| check_document_bytes(bytes, templates)).await
    }

    /// [`Templates::check`] for a trigger or a notification.
    pub(crate) async fn check_automation(
        &mut self,
        bytes: &[u8],
        cluster: Option<&Client>,
    ) -> Result<Result<Automation, Vec<Problem>>, Failure> {
        self.read(bytes, cluster, |bytes, templates| check_automation_bytes(bytes, templates)).await
    }

    async fn read<T>(
        &mut self,
        bytes: &[u8],
        cluster: Option<&Client>,
        check: fn(&[u8], &Templates) -> Result<T, Vec<Problem>>,
    ) -> Result<Result<T, Vec<Problem>>, Failure> {
        self.lock_missing().clear();
        let described = check(bytes, self);
        let Some(cluster) = cluster.filter(|_| self.hint().is_some()) else { return Ok(described) };
        let missed = std::mem::take(&mut *self.lock_missing());
        for wanted in missed {
            self.fetch(cluster, wanted).await?;
        }
        let listed = cluster.list_templates(false).await?.templates;
        self.in_cluster = listed.into_iter().map(|template| template.template).collect();
        let described = check(bytes, self);
        self.lock_missing().clear();
        Ok(described)
    }

    /// A hint, if the last file used a template that was not found.
    pub(crate) fn hint(&self) -> Option<&'static str> {
        let missed = !self.lock_missing().is_empty();
        missed.then_some("to use a step template that is registered in a cluster, pass --servers")
    }

    fn lock_missing(&self) -> MutexGuard<'_, BTreeSet<TemplateKey>> {
        self.missed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn fetch(&mut self, cluster: &Client, wanted: TemplateKey) -> Result<(), Failure> {
        let found = match cluster.get_template(&wanted.0, wanted.1, false).await {
            Ok(found) => found,
            Err(Error::NotFound(_)) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        // The cluster has checked the template. If this program cannot parse it, it counts as missing.
        if let Ok(CheckedDocument::StepTemplate { template, .. }) = check_document(&found.source, self) {
            self.from_cluster.insert(wanted, (found.summary.template_version, template));
        }
        Ok(())
    }
}
