//! Looks up the hosts of the sides that name no agent, and those of the poolers, before the file is checked.

use std::collections::BTreeMap;

use crate::document::Node;
use crate::template::Catalogue;

/// Each result has the reason if the cluster has no single host.
pub(super) struct UsedHosts {
    /// By region: the agent and the address.
    pub(super) of_sides: BTreeMap<String, Result<(String, String), String>>,
    /// By agent: the address of a member.
    pub(super) of_members: BTreeMap<String, String>,
    /// By the name in the file: the agent.
    pub(super) of_poolers: BTreeMap<String, Result<String, String>>,
}

pub(super) fn look_up(document: &Node, catalogue: &dyn Catalogue) -> UsedHosts {
    let service = document
        .child_node("metadata")
        .and_then(|metadata| metadata.child_node("name")?.text())
        .unwrap_or_default();
    let items = |key: &str| {
        document.child_node("spec").and_then(|spec| spec.child_node(key)).into_iter().flat_map(Node::items)
    };
    let regions = items("sides")
        .filter(|side| side.child_node("agent").is_none())
        .filter_map(|side| side.child_node("region").unwrap_or(side).text());
    let members = items("sides")
        .filter_map(|side| side.child_node("agents"))
        .flat_map(Node::items)
        .filter_map(|one| one.child_node("agent").unwrap_or(one).text());
    let poolers = items("poolers")
        .filter_map(|one| one.child_node("agent").or(one.child_node("region")).unwrap_or(one).text());
    UsedHosts {
        of_sides: regions.map(|region| (region.to_owned(), catalogue.host(service, region))).collect(),
        of_members: members.filter_map(|name| Some((name.to_owned(), catalogue.address(name)?))).collect(),
        of_poolers: poolers.map(|name| (name.to_owned(), catalogue.agent(service, name))).collect(),
    }
}
