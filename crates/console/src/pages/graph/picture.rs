//! Renders a graph as SVG.

use baton_client::view::RunView;
use maud::{Html, html};

use super::layout::lay_out;
use super::node::{Node, box_size};
use super::run::run_nodes;
use crate::pages::layout::Card;
use crate::pages::svg;
use crate::rendered_page::{Part, rows_slot};

const COLUMN_GAP: usize = 24;
const ROW_GAP: usize = 14;
/// A wide graph shrinks to fit its card, but only this far. A wider one scrolls.
const MIN_SCALE_PERCENT: usize = 85;
/// On a large screen, a graph wider than the first can be shrunk further. Up to the second, it is at first.
const MIN_ZOOM_WIDTH: usize = 1200;
const MAX_FITTED_WIDTH: usize = 2400;

struct Picture {
    /// The edges, and a slot for the boxes.
    markup: Html,
    /// The id and the markup of each box.
    boxes: Vec<(String, String)>,
    width: usize,
}

pub(crate) fn render_card(nodes: &[Node], note: Html) -> Part {
    let Picture { markup, boxes, width } = render(nodes);
    let content = html! {
        @if width > MIN_ZOOM_WIDTH {
            form id="graph-zoom" {
                fieldset class="filters" {
                    legend class="hide" { "Size of the graph" }
                    label { input type="radio" name="zoom" value="fit" checked[width <= MAX_FITTED_WIDTH]; "Whole graph" }
                    label { input type="radio" name="zoom" value="large" checked[width > MAX_FITTED_WIDTH]; "Large" }
                }
            }
        }
        div class="scroll" id="graph-scroll" tabindex="0" role="region" aria-label="Graph" {
            // The page allows no inline styles, so an empty picture sets the smallest width.
            svg width=(width * MIN_SCALE_PERCENT / 100) height="0" aria-hidden="true" {}
            (markup)
        }
    };
    Card::new("graph", "Dependencies").note(note).render(content).with_rows(boxes)
}

pub(crate) fn render_file(run: &RunView) -> String {
    let Picture { markup, boxes, .. } = render(&run_nodes(run));
    svg::render_standalone(&Part::new("", markup).with_rows(boxes).markup().into_string())
}

fn render(nodes: &[Node]) -> Picture {
    let needs: Vec<_> = nodes.iter().map(|node| node.needs.clone()).collect();
    let critical: Vec<_> = nodes.iter().map(|node| node.critical).collect();
    let layout = lay_out(&needs, &critical);
    let (box_width, box_height) = box_size(nodes);
    let x = |column: usize| 2 + column * (box_width + COLUMN_GAP);
    let y = |row: usize| 2 + row * (box_height + ROW_GAP);
    let (width, height) = (x(layout.columns).saturating_sub(COLUMN_GAP) + 6, y(layout.rows));
    let edge = |&(from, to, crossing_row): &(usize, usize, Option<usize>)| {
        let ((from_column, from_row), (to_column, to_row)) = (layout.nodes[from], layout.nodes[to]);
        let (start, end) = (x(from_column) + box_width, x(to_column));
        let (leaves, arrives) = (start + COLUMN_GAP / 2, end.saturating_sub(COLUMN_GAP / 2));
        let [first, middle, last] =
            [from_row, crossing_row.unwrap_or(from_row), to_row].map(|row| y(row) + box_height / 2);
        let detour = if middle == first { String::new() } else { format!("H{leaves}V{middle}") };
        // An edge that skips a part of the critical path is not on it.
        let previous =
            needs[to].iter().filter(|need| critical[**need]).map(|need| layout.nodes[*need].0).max();
        let is_critical = critical[from] && critical[to] && previous == Some(from_column);
        (is_critical, format!("M{start} {first}{detour}H{arrives}V{last}H{end}"))
    };
    // The critical path comes last, so that no thin line is drawn over it.
    let mut edges: Vec<_> = layout.edges.iter().map(edge).collect();
    edges.sort_by_key(|(is_critical, _)| *is_critical);
    let markup = html! {
        svg class="graph" width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="group" aria-label="Steps; the critical path is at the top" {
            @for (is_critical, line) in &edges { path class=(if *is_critical { "edge path" } else { "edge" }) d=(line) {} }
            (rows_slot())
        }
    };
    let boxes = nodes.iter().zip(&layout.nodes).map(|(node, (column, row))| {
        (node.id.clone(), node.render((x(*column), y(*row)), (box_width, box_height)).into_string())
    });
    Picture { markup, boxes: boxes.collect(), width }
}
