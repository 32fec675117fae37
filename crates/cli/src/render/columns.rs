//! Tables without borders. In a terminal, long cells are wrapped, and columns that do not fit move below their row.
//! Nothing is cut, and no word is split, so names can be copied.

use std::fmt::Display;

use owo_colors::{OwoColorize, Style};

use super::printable;
use crate::output::terminal;

/// The blanks between two columns.
const GAP: usize = 2;
/// A cell of this width or less is never wrapped.
const MIN_WRAP_WIDTH: usize = 22;
/// The blanks before a column that was moved below its row.
const INDENT: &str = "    ";

/// A text with its style. Only the text counts for the width.
#[derive(Debug, Clone)]
pub(crate) struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    pub(crate) fn new(text: impl AsRef<str>, style: Style) -> Self {
        Self { text: printable(text.as_ref()), style }
    }
}

impl<T: AsRef<str>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::new(text, Style::new())
    }
}

/// The joined texts, or a dash if there are none.
pub(crate) fn join_or_dash(texts: &[String], separator: &str) -> String {
    if texts.is_empty() { "-".to_owned() } else { texts.join(separator) }
}

/// Rows below a heading.
#[derive(Debug)]
pub(crate) struct Table {
    rows: Vec<Vec<Cell>>,
}

/// A table that is built column by column, with one row for each item.
pub(crate) struct Columns<'a, T> {
    items: &'a [T],
    table: Table,
}

impl<'a, T> Columns<'a, T> {
    pub(crate) fn column<D: Display>(self, heading: &str, value: fn(&'a T) -> D) -> Self {
        self.add(heading, &|item| Cell::from(value(item).to_string()))
    }

    pub(crate) fn styled(self, heading: &str, cell: fn(&'a T) -> Cell) -> Self {
        self.add(heading, &cell)
    }

    fn add(mut self, heading: &str, cell: &dyn Fn(&'a T) -> Cell) -> Self {
        self.table.rows[0].push(Cell::new(heading, Style::new().dimmed()));
        for (row, item) in self.table.rows[1..].iter_mut().zip(self.items) {
            row.push(cell(item));
        }
        self
    }

    pub(crate) fn text(&self) -> String {
        self.table.text()
    }
}

impl Table {
    /// A table without columns yet.
    pub(crate) fn of<T>(items: &[T]) -> Columns<'_, T> {
        Columns { items, table: Table { rows: vec![Vec::new(); items.len() + 1] } }
    }

    pub(crate) fn new(headings: &[&str]) -> Self {
        let heading = Style::new().dimmed();
        Self { rows: vec![headings.iter().map(|text| Cell::new(text, heading)).collect()] }
    }

    pub(crate) fn row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// The table for stdout. Unless that is a terminal, each row is one line.
    pub(crate) fn text(&self) -> String {
        self.render(terminal::width().unwrap_or(usize::MAX))
    }

    fn render(&self, max_width: usize) -> String {
        let widths = self.widths(max_width);
        let mut text = String::new();
        for (number, row) in self.rows.iter().enumerate() {
            text += &lines(row, &widths);
            let moved = self.rows[0].iter().zip(row).skip(widths.len());
            for (heading, cell) in
                moved.filter(|(_, cell)| number > 0 && !matches!(cell.text.trim(), "" | "-"))
            {
                let labelled = format!("{}: {}", heading.text.to_lowercase(), cell.text);
                for line in wrap(&labelled, max_width.saturating_sub(INDENT.len())) {
                    text += &format!("{INDENT}{}\n", line.style(cell.style));
                }
            }
        }
        text
    }

    /// The widths of the first columns, as many as fit.
    fn widths(&self, max_width: usize) -> Vec<usize> {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or(0);
        let widths_at = |wrap_width: usize| -> Vec<usize> {
            let width = |column: usize| {
                let cells = self.rows.iter().filter_map(|row| row.get(column));
                cells.flat_map(|cell| wrap(&cell.text, wrap_width)).map(|line| line.chars().count()).max()
            };
            (0..columns).map(|column| width(column).unwrap_or(0)).collect()
        };
        let total = |widths: &[usize]| widths.iter().sum::<usize>() + GAP * widths.len().saturating_sub(1);
        let mut widths = widths_at(usize::MAX);
        if total(&widths) <= max_width {
            return widths;
        }
        let least = widths_at(MIN_WRAP_WIDTH);
        // The first column with a heading names the row, so it stays.
        let kept = self.rows[0].iter().position(|heading| !heading.text.is_empty()).unwrap_or(0) + 1;
        widths.truncate((kept..=columns).rfind(|count| total(&least[..*count]) <= max_width).unwrap_or(kept));
        widths.iter_mut().zip(&least).for_each(|(width, least)| *width = (*width).min(max_width).max(*least));
        while total(&widths) > max_width {
            let can_shrink = widths.iter_mut().zip(&least).filter(|(width, least)| **width > **least);
            let Some(widest) = can_shrink.map(|(width, _)| width).max() else { break };
            *widest -= 1;
        }
        widths
    }
}

/// The lines of one row. The last cell of a line is not padded.
fn lines(row: &[Cell], widths: &[usize]) -> String {
    let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| wrap(&cell.text, *width)).collect();
    let mut text = String::new();
    for number in 0..cells.iter().map(Vec::len).max().unwrap_or(1) {
        let parts: Vec<_> =
            cells.iter().map(|lines| lines.get(number).copied().unwrap_or_default()).collect();
        let count = parts.iter().rposition(|part| !part.is_empty()).map_or(0, |last| last + 1);
        for (column, part) in parts.iter().enumerate().take(count) {
            text += &part.style(row[column].style).to_string();
            if column + 1 < count {
                text += &" ".repeat(widths[column].saturating_sub(part.chars().count()) + GAP);
            }
        }
        text.push('\n');
    }
    text
}

/// Breaks a text at blanks. A word that is longer than `width` gets a line of its own.
fn wrap(text: &str, width: usize) -> Vec<&str> {
    let (mut lines, mut rest) = (Vec::new(), text);
    while let Some((limit, _)) = rest.char_indices().nth(width) {
        let indent = rest.len() - rest.trim_start().len();
        let mut blanks = rest.match_indices(' ').map(|(at, _)| at).filter(|at| *at > indent);
        let Some(at) = blanks.clone().take_while(|at| *at <= limit).last().or_else(|| blanks.next()) else {
            break;
        };
        lines.push(rest[..at].trim_end());
        rest = rest[at..].trim_start();
    }
    lines.push(rest);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(width: usize) -> String {
        let mut table = Table::new(&["STEP", "STATUS", "REASON"]);
        table.row(
            ["promote-the-standby", "✗ failed", "the server closed the connection before it answered"]
                .map(Cell::from),
        );
        table.row(["  dns[ü]", "waiting", "-"].map(Cell::from));
        anstream::adapter::strip_str(&table.render(width)).to_string()
    }

    #[test]
    fn a_table_fits_its_width_and_loses_nothing() {
        assert_eq!(render(usize::MAX).lines().count(), 3);
        let wrapped = "\
STEP                 STATUS    REASON
promote-the-standby  ✗ failed  the server closed the
                               connection before it answered
  dns[ü]             waiting   -
";
        assert_eq!(render(60), wrapped);
        let moved = "\
STEP                 STATUS
promote-the-standby  ✗ failed
    reason: the server closed the
    connection before it answered
  dns[ü]             waiting
";
        assert_eq!(render(40), moved);
        for width in 19..90 {
            let text = render(width);
            assert!(text.lines().all(|line| line.chars().count() <= width), "{width}:\n{text}");
        }
        assert!(render(0).contains("promote-the-standby"));
    }
}
