//! The effects that reached the targets of steps, in append-only files that are synced after every line. The suite owns
//! them and no fault touches them, so the evidence of an effect never comes from Baton.

pub(crate) mod acting;

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::Path;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};

use crate::edn;

/// One line of a target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WitnessLine {
    /// On the machine's monotonic clock; in `witness.edn`, since the beginning of the test.
    pub(crate) time: u64,
    /// `began`, `applied`, `ended`, or `refused` by a target that knows a newer token.
    pub(crate) what: String,
    pub(crate) run: String,
    pub(crate) step: String,
    pub(crate) attempt: u64,
    pub(crate) token: u64,
    pub(crate) direction: String,
    /// The same for all attempts at this step.
    pub(crate) request: String,
    /// The name of the lock, resource or fenced target. Empty for the step's own file.
    pub(crate) subject: String,
    /// The step's repeat class: `I` idempotent, `P` not idempotent with a probe, `N` without one.
    pub(crate) class: String,
    pub(crate) pid: u32,
}

/// Identifies an effect: run, step and direction.
pub(crate) type Key = (String, String, String);

impl WitnessLine {
    pub(crate) fn key(&self) -> Key {
        (self.run.clone(), self.step.clone(), self.direction.clone())
    }

    /// Appends it, durably, in a single write: lines of different processes never mix.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) fn append(&self, path: &Path) -> anyhow::Result<()> {
        let line = serde_json::to_string(self)? + "\n";
        let mut file = fs::File::options().create(true).append(true).open(path)?;
        file.write_all(line.as_bytes())?;
        Ok(file.sync_data()?)
    }
}

/// Reads the lines of one target. A last line that was cut short by the death of its writer is ignored.
///
/// # Errors
/// If it cannot be read, or a line cannot be parsed.
pub(crate) fn read_target(path: &Path) -> anyhow::Result<Vec<WitnessLine>> {
    let text = match fs::read_to_string(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        text => text.with_context(|| format!("cannot read {}", path.display()))?,
    };
    let whole = text.rfind('\n').map_or("", |end| &text[..end]);
    let line = |line| serde_json::from_str(line).with_context(|| format!("{}: {line}", path.display()));
    whole.lines().map(line).collect()
}

/// Reads the lines of all targets, each in its own order, with times relative to `origin_ns`.
///
/// # Errors
/// As [`read_target`].
pub(crate) fn gather(folder: &Path, origin_ns: u64) -> anyhow::Result<Vec<WitnessLine>> {
    let mut targets: Vec<_> =
        fs::read_dir(folder)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>()?;
    targets.sort();
    let mut seen = Vec::new();
    for path in targets.iter().filter(|path| path.extension().is_some_and(|ending| ending == "jsonl")) {
        seen.extend(read_target(path)?);
    }
    for line in &mut seen {
        line.time = line.time.saturating_sub(origin_ns);
    }
    Ok(seen)
}

/// Reads `witness.edn`.
///
/// # Errors
/// If it is not EDN, or lacks what a line must have.
pub(crate) fn read(text: &str) -> anyhow::Result<Vec<WitnessLine>> {
    let line = |value| serde_json::from_value(value).context("a line of the witness is not understood");
    edn::read_all(text)?.into_iter().map(line).collect()
}

/// Groups the lines of the steps' own files by effect. Lines about locks and other subjects are left out.
pub(crate) fn by_effect<'a>(seen: &'a [WitnessLine], what: &str) -> BTreeMap<Key, Vec<&'a WitnessLine>> {
    let mut effects: BTreeMap<Key, Vec<&WitnessLine>> = BTreeMap::new();
    for line in seen.iter().filter(|line| line.what == what && line.subject.is_empty()) {
        effects.entry(line.key()).or_default().push(line);
    }
    effects
}
