//! Finds the line for a problem that shows only after a file has been checked, such as a name that no other file has.

use crate::document::{self, Node, Position, Value};
use crate::problem::Problem;
use crate::stack::with_large_stack;

impl Problem {
    /// A problem at the last of these names that the `spec` of a file has in this order. If it has none of them, the
    /// problem is at the file's own name.
    pub fn at_names(source: &str, names: &[String], message: String, help: String) -> Problem {
        let found = with_large_stack(|| find(&document::parse(source).ok()?, names));
        let Position { line, column } = found.ok().flatten().unwrap_or(Position::START);
        Problem { line, column, path: String::new(), code: None, message, help }
    }
}

fn find(file: &Node, names: &[String]) -> Option<Position> {
    let mut texts = Vec::new();
    collect_texts(file.child_node("spec")?, &mut texts);
    let (mut rest, mut found) = (texts.as_slice(), file.child_node("metadata")?.child_node("name")?.at);
    for name in names {
        let in_path = format!(".{name}");
        let exact = rest.iter().position(|(text, _)| text == name);
        if let Some(index) = exact.or_else(|| rest.iter().position(|(text, _)| text.contains(&in_path))) {
            (found, rest) = (rest[index].1, &rest[index + 1..]);
        }
    }
    Some(found)
}

/// Keys and values, in the order of the file. Recursive, but the nesting is limited.
fn collect_texts<'a>(node: &'a Node, texts: &mut Vec<(&'a str, Position)>) {
    texts.extend(node.text().map(|text| (text, node.at)));
    node.items().iter().for_each(|item| collect_texts(item, texts));
    if let Value::Map(entries) = &node.value {
        for (key, value) in entries.iter().filter(|(key, _)| key.name != "locks") {
            texts.push((&key.name, key.at));
            collect_texts(value, texts);
        }
    }
}
