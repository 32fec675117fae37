//! Draws a plan's graph: as text, for Mermaid, or for Graphviz. Marks the critical path and, for a run, the status of
//! each step.

mod label;
mod look;
mod text;

use std::collections::BTreeMap;
use std::fmt::Write;

use label::label;
use look::{dot_shape, mermaid_shape, status_class};

use crate::graph::Graph;
use crate::plan::{Plan, StepIndex};

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// A terminal.
    Text,
    /// Mermaid, as code forges show it.
    Mermaid,
    /// Graphviz.
    Dot,
}

/// Draws the graph. The text ends with a newline.
pub fn draw(plan: &Plan, format: Format) -> String {
    draw_with_status(plan, format, &|_| None)
}

/// [`draw`] with the status of each step in a run. `status` gets the step's name. Its result must begin with a status
/// word such as `running`, which decides the colour.
pub fn draw_with_status(plan: &Plan, format: Format, status: &dyn Fn(&str) -> Option<String>) -> String {
    draw_run(plan, format, status, None)
}

/// [`draw_with_status`] with the names of the steps that an ended run has really waited for, in order.
pub fn draw_run(
    plan: &Plan,
    format: Format,
    status: &dyn Fn(&str) -> Option<String>,
    actual_path: Option<&[String]>,
) -> String {
    let graph = Graph::of(plan);
    let path = match actual_path {
        Some(names) => {
            let by_name: BTreeMap<_, _> = plan.steps.iter().map(|step| &step.name).zip(0..).collect();
            names.iter().filter_map(|name| by_name.get(name).copied()).collect()
        }
        None => graph.critical_path(),
    };
    let path_positions = path.iter().copied().zip(0..).collect();
    let status = plan.steps.iter().map(|step| status(&step.name)).collect();
    let is_path_estimated = actual_path.is_none();
    let drawing = Drawing { plan, graph, path, is_path_estimated, path_positions, status };
    match format {
        Format::Text => drawing.text(),
        Format::Mermaid => drawing.mermaid(),
        Format::Dot => drawing.dot(),
    }
}

struct Drawing<'a> {
    plan: &'a Plan,
    graph: Graph,
    /// The critical path.
    path: Vec<StepIndex>,
    /// The path is the longest by the estimates, and not the one that a run has taken.
    is_path_estimated: bool,
    /// The position of each step on the critical path.
    path_positions: BTreeMap<StepIndex, usize>,
    /// The status of each step, if there is a run.
    status: Vec<Option<String>>,
}

impl Drawing<'_> {
    fn mermaid(&self) -> String {
        let mut text = "flowchart LR\n".to_owned();
        let mut classes: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
        for (index, step) in self.plan.steps.iter().enumerate() {
            let mark = if self.is_critical(index) { ":::critical" } else { "" };
            let lines: Vec<_> = self.label_lines(index).iter().map(|line| mermaid_text(line)).collect();
            let label = lines.join("<br/>");
            let (open, close) = mermaid_shape(&step.work.action);
            // Writing to a string cannot fail.
            let _ = writeln!(text, "  s{index}{open}\"{label}\"{close}{mark}");
            if let Some(class) = self.status[index].as_deref().and_then(status_class) {
                classes.entry(class).or_default().push(format!("s{index}"));
            }
        }
        for (from, to) in self.edges() {
            let arrow = if self.is_critical_edge(from, to) { "==>" } else { "-->" };
            let _ = writeln!(text, "  s{from} {arrow} s{to}");
        }
        for ((status, colour), steps) in classes {
            let _ = writeln!(text, "  classDef {status} fill:{colour}\n  class {} {status}", steps.join(","));
        }
        text + "  classDef critical stroke-width:3px\n"
    }

    fn dot(&self) -> String {
        let name = |index: StepIndex| quoted(&self.plan.steps[index].name);
        let mut text =
            format!("digraph {} {{\n  rankdir=LR;\n  node [shape=box];\n", quoted(&self.plan.name));
        for (index, step) in self.plan.steps.iter().enumerate() {
            let shape =
                dot_shape(&step.work.action).map(|shape| format!(", shape={shape}")).unwrap_or_default();
            let mark = self.is_critical(index).then_some("bold");
            let colour = self.status[index].as_deref().and_then(status_class).map(|(_, colour)| colour);
            let styles: Vec<_> = mark.into_iter().chain(colour.map(|_| "filled")).collect();
            let style = match styles.as_slice() {
                [] => String::new(),
                [one] => format!(", style={one}"),
                all => format!(", style=\"{}\"", all.join(",")),
            };
            let fill = colour.map(|colour| format!(", fillcolor=\"{colour}\"")).unwrap_or_default();
            let label = quoted(&self.label_lines(index).join("\n"));
            let _ = writeln!(text, "  {} [label={label}{shape}{style}{fill}];", name(index));
        }
        for (from, to) in self.edges() {
            let mark = if self.is_critical_edge(from, to) { " [style=bold]" } else { "" };
            let _ = writeln!(text, "  {} -> {}{mark};", name(from), name(to));
        }
        text + "}\n"
    }

    /// The lines of a step's node, with its status last.
    fn label_lines(&self, index: StepIndex) -> Vec<String> {
        let mut lines = label(&self.plan.steps[index], self.plan);
        lines.extend(self.status[index].clone());
        lines
    }

    fn edges(&self) -> impl Iterator<Item = (StepIndex, StepIndex)> {
        let steps = self.plan.steps.iter().enumerate();
        steps.flat_map(|(index, step)| step.needs.iter().map(move |need| (*need, index)))
    }

    fn is_critical(&self, index: StepIndex) -> bool {
        self.path_positions.contains_key(&index)
    }

    fn is_critical_edge(&self, from: StepIndex, to: StepIndex) -> bool {
        self.path_positions.get(&from).is_some_and(|at| self.path.get(at + 1) == Some(&to))
    }
}

/// Escapes text for Mermaid, which would otherwise read it as HTML, an entity or the end of the label.
fn mermaid_text(text: &str) -> String {
    let shown = |letter: char| match letter {
        '"' | '#' | '&' | '<' | '>' | '\\' | '`' => format!("#{};", u32::from(letter)),
        _ => letter.to_string(),
    };
    text.chars().map(shown).collect()
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

#[cfg(test)]
mod tests;
