//! Reads `finally`: steps that follow the end of a run. They are a plan of their own, with the parameters of the plan and
//! the outcome of the run.

use std::collections::BTreeSet;

use super::nodes::Nodes;
use crate::document::{Node, Value};

/// How long these steps may take together.
const TIMEOUT: &str = "10m";

/// The plan of these steps, if the file has some. Its values keep their positions, so problems point there.
pub(super) fn as_plan(document: &Node) -> Option<Node> {
    let nodes = Nodes::of(document)?;
    let steps = nodes.child_node("finally")?.clone();
    if !matches!(steps.value, Value::List(_)) {
        return Some(nodes.plan(vec![nodes.entry("steps", steps)]));
    }
    let mut spec = nodes.copy_entries(&["params", "defaults", "objectives"], None);
    // A step that fails must not keep the others from running.
    spec.push(nodes.text_entry("onFailure", "continue"));
    spec.push(nodes.text_entry("timeout", TIMEOUT));
    spec.push(nodes.entry("steps", steps));
    Some(nodes.plan(spec))
}

/// The names of the main steps, to which the steps of `finally` can refer.
pub(super) fn ended_steps(document: &Node) -> BTreeSet<String> {
    let steps = document.child_node("spec").and_then(|spec| spec.child_node("steps"));
    let names =
        steps.into_iter().flat_map(Node::items).filter_map(|step| match &step.child_node("name")?.value {
            Value::Text(name) | Value::Number(name) => Some(name.trim().to_owned()),
            _ => None,
        });
    names.collect()
}

/// Maps the path of a problem in the generated plan to the path in the file. `None` if the main plan has the same problem.
pub(super) fn source_path(path: &str) -> Option<String> {
    path.strip_prefix("spec.steps").map(|rest| format!("spec.finally{rest}"))
}
