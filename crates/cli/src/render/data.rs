//! Datasets and their copies.

use std::fmt::Write;

use baton_client::view::{DataCopy, Dataset, DatasetList};
use baton_plan::duration::describe;
use owo_colors::Style;
use serde::Serialize;

use super::{Cell, Table, or_dash, printable};
use crate::output::Data;

/// The headings of [`row`].
const HEADINGS: [&str; 9] =
    ["DATA", "HOME", "COPY", "BY", "BEHIND", "WORST (24H)", "OBJECTIVE", "WOULD LOSE", "MEASURED"];

/// One dataset in full.
#[derive(Debug, Serialize)]
pub(crate) struct DatasetDetails {
    #[serde(flatten)]
    pub(crate) dataset: Dataset,
    pub(crate) revision: u64,
}

impl Data for DatasetList {
    fn table(&self) -> String {
        match self.datasets.is_empty() {
            true => "there is no dataset; `baton apply FILE` adds one\n".to_owned(),
            false => render_copies(&self.datasets),
        }
    }

    fn names(&self) -> Vec<String> {
        self.datasets.iter().map(|dataset| dataset.name.clone()).collect()
    }
}

impl Data for DatasetDetails {
    fn table(&self) -> String {
        let dataset = &self.dataset;
        let moved = dataset.moved_by.as_ref().map(|run| format!(", since run {run}")).unwrap_or_default();
        let fields = [
            ("owner:", dataset.owner.clone()),
            ("description:", dataset.description.clone()),
            ("home:", Some(format!("{}{moved}", dataset.home))),
            ("plans:", (!dataset.plans.is_empty()).then(|| dataset.plans.join(", "))),
        ];
        let mut text = format!("dataset {}\n", dataset.name);
        for (name, value) in fields {
            text.extend(value.map(|value| format!("{name:<13}{}\n", printable(&value))));
        }
        let source: Vec<_> = dataset.source.trim_end().lines().map(printable).collect();
        format!("{text}\n{}\n{}\n", render_copies(std::slice::from_ref(dataset)), source.join("\n"))
    }

    fn names(&self) -> Vec<String> {
        vec![self.dataset.name.clone()]
    }
}

/// A row for each copy, and the problems below the table.
fn render_copies(datasets: &[Dataset]) -> String {
    let mut table = Table::new(&HEADINGS);
    let mut notes = String::new();
    for dataset in datasets {
        if let Some(at) = dataset.home_lost_at {
            let (name, home) = (&dataset.name, &dataset.home);
            let _ = writeln!(
                notes,
                "{home} was last heard at {at}; later writes to {name} there are not counted"
            );
        }
        if dataset.copies.is_empty() {
            let _ = writeln!(notes, "{} has no copy outside of its home {}", dataset.name, dataset.home);
        }
        for copy in &dataset.copies {
            let style = if copy.problems.is_empty() { Style::new() } else { Style::new().red() };
            table.row(row(dataset, copy).map(|text| Cell::new(text, style)));
            if let Some(ms) = copy.loss_if_writing_ms.filter(|ms| Some(*ms) > copy.loss_ms) {
                let _ = writeln!(
                    notes,
                    "if {} kept writing, {} would lose up to {} of {}",
                    dataset.home,
                    copy.copy,
                    describe(ms),
                    dataset.name
                );
            }
            for problem in &copy.problems {
                let _ = writeln!(notes, "{}", printable(&problem.what));
                if problem.next != format!("baton data show {}", dataset.name) {
                    let _ = writeln!(notes, "  {}", printable(&problem.next));
                }
            }
        }
    }
    table.text() + if notes.is_empty() { "" } else { "\n" } + &notes
}

fn row(dataset: &Dataset, copy: &DataCopy) -> [String; 9] {
    let source = if copy.reported { ", reported by the probe" } else { "" };
    let measured =
        copy.age_ms.map(|ms| format!("{} ago{}{source}", describe(ms), if copy.old { " (old)" } else { "" }));
    [
        dataset.name.clone(),
        dataset.home.clone(),
        copy.copy.clone(),
        if copy.sync == Some(true) { format!("{}, sync", copy.by) } else { copy.by.clone() },
        or_dash(copy.behind_ms.map(describe)),
        or_dash(copy.worst_ms.map(describe)),
        or_dash(dataset.objective_ms.map(describe)),
        format_loss(copy.loss_ms),
        measured.unwrap_or_else(|| "never".to_owned()),
    ]
}

fn format_loss(loss_ms: Option<u64>) -> String {
    match loss_ms {
        None => "unknown".to_owned(),
        Some(0) => "nothing".to_owned(),
        Some(ms) => describe(ms),
    }
}
