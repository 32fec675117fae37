//! Looks up the hosts of the sides that name no agent, before the file is checked.

use std::collections::BTreeMap;

use crate::document::Node;
use crate::template::Catalogue;

/// By region: the agent and the address of its host, or why it has none.
pub(super) type UsedHosts = BTreeMap<String, Result<(String, String), String>>;

pub(super) fn look_up(document: &Node, catalogue: &dyn Catalogue) -> UsedHosts {
    let service = document
        .child_node("metadata")
        .and_then(|metadata| metadata.child_node("name")?.text())
        .unwrap_or_default();
    let sides = document
        .child_node("spec")
        .and_then(|spec| spec.child_node("sides"))
        .into_iter()
        .flat_map(Node::items);
    let regions = sides
        .filter(|side| side.child_node("agent").is_none())
        .filter_map(|side| side.child_node("region").unwrap_or(side).text());
    regions.map(|region| (region.to_owned(), catalogue.host(service, region))).collect()
}
