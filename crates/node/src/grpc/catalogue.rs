//! The step templates that `uses` can refer to: registered ones, and those that are built into the binary.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_engine::State;
use baton_engine::access::hosts::Host;
use baton_engine::plans::TemplateVersion;
use baton_plan::StepTemplate;
use baton_plan::template::Catalogue;

/// All templates and hosts at one moment. It shares the templates with the state.
pub(crate) struct TemplateCatalogue {
    registered: BTreeMap<String, Vec<Arc<TemplateVersion>>>,
    hosts: BTreeMap<String, Host>,
    /// The region of each agent.
    agents: BTreeMap<String, String>,
    /// By service and region, the joined hosts that have a side already.
    placed: BTreeMap<(String, String), String>,
}

/// One version of one template.
pub(crate) enum CatalogueEntry {
    Registered(Arc<TemplateVersion>),
    BuiltIn(Box<StepTemplate>),
}

impl TemplateCatalogue {
    pub(crate) fn of(state: &State) -> TemplateCatalogue {
        let (hosts, mut placed) = (state.access.hosts.by_name.clone(), BTreeMap::new());
        for service in state.automations.services() {
            let sides = service
                .managed
                .iter()
                .flat_map(|file| &file.sides)
                .filter(|side| hosts.get(&side.agent).is_some_and(|host| host.region == side.region));
            placed.extend(
                sides.map(|side| ((service.about.name.clone(), side.region.clone()), side.agent.clone())),
            );
        }
        let joined = hosts.iter().map(|(name, host)| (name.clone(), host.region.clone()));
        let agents =
            state.agents.by_name.iter().map(|(name, agent)| (name.clone(), agent.join.region.clone()));
        let agents = joined.chain(agents).collect();
        TemplateCatalogue { registered: state.templates.clone(), hosts, agents, placed }
    }

    /// Finds a version of a template, or the newest. Registered templates take precedence over built-in ones.
    pub(crate) fn get(&self, name: &str, version: Option<u32>) -> Option<CatalogueEntry> {
        let versions = self.registered.get(name);
        let registered = match version {
            None => versions.and_then(|versions| versions.last()),
            Some(number) => versions.and_then(|versions| versions.get((number as usize).checked_sub(1)?)),
        };
        registered.cloned().map(CatalogueEntry::Registered).or_else(|| {
            let (_, template) = baton_plan::builtin().find(name, version)?;
            Some(CatalogueEntry::BuiltIn(Box::new(template)))
        })
    }

    /// The newest version of each template, by name.
    pub(crate) fn all(&self) -> Vec<CatalogueEntry> {
        self.names().iter().filter_map(|name| self.get(name, None)).collect()
    }
}

impl Catalogue for TemplateCatalogue {
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)> {
        let found = self.get(name, version)?;
        Some((found.version(), found.template().clone()))
    }

    fn host(&self, service: &str, region: &str) -> Result<(String, String), String> {
        let placed = self.placed.get(&(service.to_owned(), region.to_owned()));
        let fitting = self
            .hosts
            .iter()
            .filter(|(name, host)| host.region == region && placed.is_none_or(|own| own == *name));
        match Vec::from_iter(fitting)[..] {
            [(name, host)] => Ok((name.clone(), host.address.clone())),
            [] => Err(format!("the side has no `agent`, and no host has joined in {region}")),
            _ => Err(format!("the side has no `agent`, and {region} has several hosts")),
        }
    }

    fn address(&self, host: &str) -> Option<String> {
        Some(self.hosts.get(host)?.address.clone())
    }

    /// An unknown name stays, because its agent may join later.
    fn agent(&self, service: &str, name: &str) -> Result<String, String> {
        let local = self.agents.iter().filter(|(_, region)| *region == name).map(|(agent, _)| agent);
        match Vec::from_iter(local)[..] {
            _ if self.agents.contains_key(name) => Ok(name.to_owned()),
            [] => Ok(name.to_owned()),
            [only] => Ok(only.clone()),
            _ => self
                .placed
                .get(&(service.to_owned(), name.to_owned()))
                .cloned()
                .ok_or_else(|| format!("{name} is a region with several agents")),
        }
    }

    fn names(&self) -> Vec<String> {
        let mut names = baton_plan::builtin().names();
        names.extend(self.registered.keys().cloned());
        names.sort();
        names.dedup();
        names
    }
}

impl CatalogueEntry {
    pub(crate) fn template(&self) -> &StepTemplate {
        match self {
            CatalogueEntry::Registered(version) => &version.template,
            CatalogueEntry::BuiltIn(template) => template,
        }
    }

    /// The version; 0 for a built-in template.
    pub(crate) fn version(&self) -> u32 {
        match self {
            CatalogueEntry::Registered(version) => version.version,
            CatalogueEntry::BuiltIn(_) => 0,
        }
    }

    /// The text as written.
    pub(crate) fn source(&self) -> String {
        match self {
            CatalogueEntry::Registered(version) => version.source.clone(),
            CatalogueEntry::BuiltIn(template) => {
                baton_plan::builtin_source(&template.name).unwrap_or_default().to_owned()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_came_with_the_binary_is_given_back_as_it_was_written() {
        let shelf = TemplateCatalogue::of(&State::default());
        assert!(!shelf.names().is_empty());
        for found in shelf.all() {
            let source = found.source();
            let described = baton_plan::check_document(&source, &shelf);
            let Ok(baton_plan::CheckedDocument::StepTemplate { template, .. }) = described else {
                panic!("{source}");
            };
            assert_eq!((&template, found.version()), (found.template(), 0));
        }
    }
}
