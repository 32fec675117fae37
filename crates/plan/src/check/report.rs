//! Collects problems and references, and builds the paths of fields.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt;

use super::reference_use::ReferenceUse;
use crate::document::Position;
use crate::fault::{Fault, sanitize, shortened};
use crate::plan::Param;
use crate::problem::Problem;

/// The largest number of reported problems. It limits the cost of checking a file that is wrong throughout.
const MAX_LISTED: usize = 100;

/// The path from the top of the file to a value. It becomes text only if a problem needs it.
#[derive(Clone, Copy)]
pub(super) enum Path<'a> {
    Top,
    Key(&'a Path<'a>, &'a str),
    Item(&'a Path<'a>, usize),
}

impl Path<'_> {
    pub(super) fn key<'a>(&'a self, name: &'a str) -> Path<'a> {
        Path::Key(self, name)
    }

    pub(super) fn item(&self, index: usize) -> Path<'_> {
        Path::Item(self, index)
    }
}

impl fmt::Display for Path<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Path::Top => Ok(()),
            Path::Key(Path::Top, name) => f.write_str(&shortened(name)),
            Path::Key(above, name) => write!(f, "{above}.{}", shortened(name)),
            Path::Item(above, index) => write!(f, "{above}[{index}]"),
        }
    }
}

/// The problems, warnings and references found so far. All fields of a file share it, and report to it.
#[derive(Default)]
pub(super) struct Diagnostics {
    problems: RefCell<Vec<Problem>>,
    unlisted: Cell<usize>,
    warnings: RefCell<Vec<Problem>>,
    pub(super) references: RefCell<Vec<ReferenceUse>>,
    pub(super) in_undo: Cell<bool>,
    /// The fields belong to steps that follow the end of the run.
    pub(super) in_finally: bool,
    /// In `finally`: the names of the steps of the run that has ended.
    pub(super) ended: BTreeSet<String>,
    /// The parameters from which numbers can come. `None` outside of a plan, because only a run fills them in.
    pub(super) params: RefCell<Option<Vec<Param>>>,
    /// The fields whose numbers come from parameters, each with its allowed range.
    pub(super) open_numbers: RefCell<Vec<OpenNumber>>,
    /// The newest cluster version that a value needs.
    pub(super) needed_version: Cell<u32>,
    /// The size of the steps that were read.
    pub(super) plan_bytes: Cell<usize>,
}

/// A number that comes from a parameter.
pub(super) struct OpenNumber {
    /// The position of the parameter.
    pub(super) param: usize,
    /// The least and the greatest value that the field takes.
    pub(super) range: (i64, i64),
    pub(super) path: String,
    pub(super) at: Position,
}

impl Diagnostics {
    /// The diagnostics for the `finally` of this plan.
    pub(super) fn for_finally(&self, ended: BTreeSet<String>) -> Self {
        Self { in_finally: true, ended, plan_bytes: self.plan_bytes.clone(), ..Self::default() }
    }

    pub(super) fn add(&self, path: &Path<'_>, at: Position, fault: Fault) {
        match self.is_full() {
            true => self.count(),
            false => self.problems.borrow_mut().push(problem(&path.to_string(), at, fault)),
        }
    }

    /// [`Self::add`] for the field of a reference.
    pub(super) fn add_at_reference(&self, usage: &ReferenceUse, fault: Fault) {
        match self.is_full() {
            true => self.count(),
            false => self.problems.borrow_mut().push(problem(&usage.path, usage.at, fault)),
        }
    }

    /// Takes the references that were collected since the last call.
    pub(super) fn take_references(&self) -> Vec<ReferenceUse> {
        self.references.take()
    }

    /// Runs `read` for fields that belong to an `undo`.
    pub(super) fn within_undo<T>(&self, read: impl FnOnce() -> T) -> T {
        self.in_undo.set(true);
        let read = read();
        self.in_undo.set(false);
        read
    }

    /// Records that the plan needs at least this cluster version.
    pub(super) fn needs_version(&self, version: u32) {
        self.needed_version.update(|needed| needed.max(version));
    }

    /// [`Self::add`] for a number that comes from a parameter.
    pub(super) fn add_at_number(&self, number: &OpenNumber, fault: Fault) {
        self.problems.borrow_mut().push(problem(&number.path, number.at, fault));
    }

    /// Counts a problem that is not listed.
    pub(super) fn count(&self) {
        self.unlisted.update(|count| count + 1);
    }

    pub(super) fn warn(&self, path: &Path<'_>, at: Position, fault: Fault) {
        let mut warnings = self.warnings.borrow_mut();
        if warnings.len() < MAX_LISTED {
            warnings.push(problem(&path.to_string(), at, fault));
        }
    }

    /// Whether further problems are only counted. Then callers should not spend time on explaining them.
    pub(super) fn is_full(&self) -> bool {
        self.problems.borrow().len() >= MAX_LISTED
    }

    /// Returns the problems or, if there are none, the warnings, in the order of the file.
    pub(super) fn finish(self) -> Result<Vec<Problem>, Vec<Problem>> {
        let (mut problems, mut warnings) = (self.problems.into_inner(), self.warnings.into_inner());
        problems.sort();
        let Some(&Problem { line, column, .. }) = problems.last() else {
            warnings.sort();
            return Ok(warnings);
        };
        if self.unlisted.get() > 0 {
            let message = format!("{} further problems are not listed", self.unlisted.get());
            let fault = Fault::new(message, "fix the ones above and check again");
            problems.push(problem("", Position { line, column }, fault));
        }
        Err(problems)
    }
}

pub(super) fn problem(path: &str, at: Position, fault: Fault) -> Problem {
    Problem {
        line: at.line,
        column: at.column,
        path: sanitize(path),
        code: None,
        message: sanitize(&fault.message),
        help: sanitize(&fault.help),
    }
}
