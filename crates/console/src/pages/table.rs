//! Tables. On a phone, the stylesheet turns each row into a block of labelled values.

use maud::{Html, html};

/// The heading of a column, and how its cells behave.
#[derive(Debug, Clone, Copy)]
pub(super) enum Column {
    /// Names and sentences, which may wrap.
    Text(&'static str),
    /// Values that stay on one line.
    Short(&'static str),
}

impl Column {
    fn heading_and_class(self) -> (&'static str, &'static str) {
        match self {
            Column::Text(heading) => (heading, "text"),
            Column::Short(heading) => (heading, "short"),
        }
    }
}

pub(super) fn table<const N: usize>(columns: [Column; N], rows: impl Iterator<Item = [Html; N]>) -> Html {
    render(&columns.map(Column::heading_and_class), rows.collect::<Vec<_>>().as_flattened())
}

/// Not generic, so that it is compiled only once.
fn render(columns: &[(&str, &str)], cells: &[Html]) -> Html {
    html! {
        table {
            thead { tr { @for (heading, class) in columns { th class=(class) { (heading) } } } }
            tbody {
                @for row in cells.chunks(columns.len()) {
                    tr { @for ((heading, class), cell) in columns.iter().zip(row) { td class={ (class) @if cell.clone().into_string() == "–" { " blank" } } data-label=(heading) { (cell) } } }
                }
            }
        }
    }
}
