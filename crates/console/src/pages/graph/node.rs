//! One box of a graph.

use maud::{Html, html};

use crate::format::shorten;

/// Boxes grow with the longest name in the graph, between these numbers of characters per line.
const MIN_LINE_CHARS: usize = 15;
const MAX_LINE_CHARS: usize = 24;
const MAX_LINES: usize = 4;
const LINE_HEIGHT: usize = 16;
/// The caption has a smaller font, so this much fits into the narrowest box.
pub(super) const CAPTION_CHARS: usize = 18;

/// A step, or several that are folded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Node {
    pub(crate) id: String,
    pub(crate) name: String,
    /// The target of its link.
    pub(crate) address: String,
    /// Classes of the stylesheet.
    pub(crate) class: String,
    pub(crate) glyph: &'static str,
    /// The line below the name.
    pub(crate) caption: String,
    /// The positions of the nodes that it depends on.
    pub(crate) needs: Vec<usize>,
    pub(crate) critical: bool,
    pub(crate) progress: Option<Progress>,
}

/// How many members of a fan-out or a child plan are done.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Progress {
    pub(crate) done: usize,
    pub(crate) total: usize,
}

/// The width and the height of the boxes in a graph.
pub(super) fn box_size(nodes: &[Node]) -> (usize, usize) {
    let names: Vec<_> = nodes.iter().map(|node| wrap(&node.name)).collect();
    let chars = names.iter().flatten().map(|line| line.chars().count()).fold(MIN_LINE_CHARS, usize::max);
    let lines = names.iter().map(Vec::len).fold(1, usize::max);
    (34 + chars * 8, 28 + lines * LINE_HEIGHT)
}

/// Breaks a name into lines, at its separators where possible. A very long name loses its middle, because names mostly
/// differ at the end.
fn wrap(name: &str) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in name.split_inclusive(['-', '_', '/', ' ']) {
        let chars: Vec<_> = word.chars().collect();
        for piece in chars.chunks(MAX_LINE_CHARS) {
            match lines.last_mut().filter(|line| line.chars().count() + piece.len() <= MAX_LINE_CHARS) {
                Some(line) => line.extend(piece),
                None => lines.push(piece.iter().collect()),
            }
        }
    }
    if lines.len() > MAX_LINES {
        lines.splice(1..lines.len() - (MAX_LINES - 2), ["…".to_owned()]);
    }
    lines
}

impl Node {
    pub(super) fn render(&self, (x, y): (usize, usize), (width, height): (usize, usize)) -> Html {
        let path = if self.critical { " path" } else { "" };
        let caption = match self.progress {
            Some(progress) => format!("{} of {} done", progress.done, progress.total),
            None => shorten(&self.caption, CAPTION_CHARS),
        };
        html! {
            a id=(self.id) href=(self.address) class={ "node " (self.class) (path) } transform={ "translate(" (x) " " (y) ")" } {
                title { (self.name) ": " (self.caption) }
                @if self.progress.is_some() { rect x="4" y="4" width=(width) height=(height) rx="4" {} }
                rect class="box" width=(width) height=(height) rx="4" {}
                svg class="g" x="8" y="6" width="16" height="16" aria-hidden="true" { use href={ "#g-" (self.glyph) } {} }
                @for (at, line) in wrap(&self.name).iter().enumerate() { text x="29" y=(18 + at * LINE_HEIGHT) { (line) } }
                text class="sub" x="29" y=(height - 10) { (caption) }
                @if let Some(progress) = self.progress {
                    rect class="progress" x="4" y=(height - 5) width=((width - 8) * progress.done / progress.total) height="3" {}
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_is_broken_at_its_separators() {
        let name = "promote-the-standby-of-the-payments-database-in-eu-central-1";
        assert_eq!(wrap(name), ["promote-the-standby-of-", "the-payments-database-", "in-eu-central-1"]);
        assert_eq!(wrap("promote"), ["promote"]);
    }

    #[test]
    fn a_very_long_name_keeps_its_end() {
        let lines = wrap(&format!("{}[7]", "ž".repeat(200)));
        assert!(lines.len() == MAX_LINES && lines[1] == "…" && lines[3].ends_with("[7]"), "{lines:?}");
    }
}
