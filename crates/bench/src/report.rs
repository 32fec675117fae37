//! The results as a table, as JSON, and as a picture.

use std::fmt::Write as _;
use std::path::Path;

use serde::Serialize;

use crate::plot::{self, Curve};

/// One measured figure.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Row {
    what: String,
    unit: &'static str,
    baton: f64,
    beside: Vec<(&'static str, f64)>,
    target: Option<Target>,
    note: String,
}

/// The goal for a figure: a share of a baseline from the same run, or an absolute value.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Target {
    /// At least this share of the named baseline.
    AtLeast(f64, &'static str),
    /// At most this share of the named baseline.
    AtMost(f64, &'static str),
    /// At most this value.
    Within(f64),
}

impl Row {
    /// A size in MiB.
    pub(crate) fn size(what: impl Into<String>, bytes: f64) -> Row {
        Row::new(what, "MiB", bytes / 1_048_576.0)
    }

    pub(crate) fn new(what: impl Into<String>, unit: &'static str, baton: f64) -> Row {
        Row { what: what.into(), unit, baton, beside: Vec::new(), target: None, note: String::new() }
    }

    pub(crate) fn baseline(self, name: &'static str, value: f64) -> Row {
        self.baselines([(name, value)])
    }

    pub(crate) fn baselines(mut self, others: impl IntoIterator<Item = (&'static str, f64)>) -> Row {
        self.beside.extend(others);
        self
    }

    pub(crate) fn target(self, target: Target) -> Row {
        Row { target: Some(target), ..self }
    }

    pub(crate) fn note(self, note: impl Into<String>) -> Row {
        Row { note: note.into(), ..self }
    }

    fn ratio(&self, of: &str) -> Option<f64> {
        let (_, other) = self.beside.iter().find(|(name, _)| *name == of)?;
        (*other > 0.0).then(|| self.baton / other)
    }

    /// The target as text, and whether it was met; `None` if its baseline is missing.
    fn verdict(&self) -> (String, Option<bool>) {
        match self.target {
            None => (String::new(), None),
            Some(Target::AtLeast(share, of)) => {
                (format!("≥ {share} × {of}"), self.ratio(of).map(|ratio| ratio >= share))
            }
            Some(Target::AtMost(share, of)) => {
                (format!("≤ {share} × {of}"), self.ratio(of).map(|ratio| ratio <= share))
            }
            Some(Target::Within(most)) => (format!("≤ {}", format_figure(most)), Some(self.baton <= most)),
        }
    }
}

/// All rows, and what they were measured on.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    machine: String,
    rows: Vec<Row>,
    #[serde(skip)]
    curves: Vec<Curve>,
}

impl Report {
    pub(crate) fn new(machine: String) -> Report {
        Report { machine, rows: Vec::new(), curves: Vec::new() }
    }

    /// Adds a row, and prints it at once because the benchmark takes minutes.
    pub(crate) fn add(&mut self, row: Row) {
        eprintln!("{}", line(&row).join("  "));
        self.rows.push(row);
    }

    pub(crate) fn add_curve(&mut self, curve: Curve) {
        self.curves.push(curve);
    }

    /// Renders the rows as a table.
    pub(crate) fn table(&self) -> String {
        let head = ["what", "unit", "baton", "beside it", "target", "met", ""].map(str::to_owned);
        let lines: Vec<_> = std::iter::once(head).chain(self.rows.iter().map(line)).collect();
        let mut text = format!("{}\n\n", self.machine);
        let wide = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
        let widths: [usize; 7] = std::array::from_fn(wide);
        for line in &lines {
            let cells = line.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}"));
            // Writing to a string cannot fail.
            let _ = writeln!(text, "{}", cells.collect::<Vec<_>>().join("  ").trim_end());
        }
        text
    }

    /// Writes `bench.json` and `bench.svg`.
    pub(crate) fn write(&self, dir: &Path) -> anyhow::Result<()> {
        std::fs::write(dir.join("bench.json"), serde_json::to_string_pretty(self)? + "\n")?;
        if !self.curves.is_empty() {
            std::fs::write(dir.join("bench.svg"), plot::render(&self.machine, &self.curves))?;
        }
        Ok(())
    }
}

fn line(row: &Row) -> [String; 7] {
    let beside = row.beside.iter().map(|(name, value)| {
        let ratio = row.ratio(name).map(|ratio| format!(" ({ratio:.2}×)")).unwrap_or_default();
        format!("{name} {}{ratio}", format_figure(*value))
    });
    let (target, met) = row.verdict();
    let met = met.map_or("", |met| if met { "yes" } else { "no" });
    [
        row.what.clone(),
        row.unit.to_owned(),
        format_figure(row.baton),
        beside.collect::<Vec<_>>().join(", "),
        target,
        met.to_owned(),
        row.note.clone(),
    ]
}

/// `1 client`, `64 clients`.
pub(crate) fn format_count(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

/// Formats a value with three significant digits.
fn format_figure(value: f64) -> String {
    match value {
        value if value >= 100.0 => format!("{value:.0}"),
        value if value >= 10.0 => format!("{value:.1}"),
        value => format!("{value:.2}"),
    }
}
