//! Counts the rows of the matrix (crates/engine/matrix.md) and other situations that schedules produced.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A row of the matrix, or a situation in which Baton decides without a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names are those of the matrix")]
#[rustfmt::skip]
pub enum Mark {
    M01, M02, M03, M04, M05, M06, M07,
    A01, A02, A03, A04, A05, A06, A07, A08, A09, A11,
    P01, P02, P03, P04,
    Z01, Z02, Z03, Z04, Z05,
    G01, G02, G03, G05,
    U01, T01,
    /// A run has begun something in a region that another run has cut off.
    Shared,
    /// The only agents of a region were stopped, and a run could isolate it.
    Alone,
    /// A region was declared lost whose agents answer.
    Answering,
    /// An alert came more than once.
    Repeated,
    /// An alert was over.
    Resolved,
    /// An alert started its plan only some time later.
    Held,
    /// A run does what its earlier mode has left out.
    NewMode,
    /// A step may not leave its region, and that is lost.
    Bound,
    /// A real run stops a drill of its plan.
    Drill,
    /// All machines were put back to older copies at once.
    OldData,
}

impl Mark {
    /// All rows that this simulation can produce. Row A10, a pid that another process has taken over, needs real
    /// processes: `agent/src/orphans.rs` tests it.
    pub const ALL: [Mark; 42] = {
        use Mark::*;
        [
            M01, M02, M03, M04, M05, M06, M07, A01, A02, A03, A04, A05, A06, A07, A08, A09, A11, P01, P02,
            P03, P04, Z01, Z02, Z03, Z04, Z05, G01, G02, G03, G05, U01, T01, Shared, Alone, Answering,
            Repeated, Resolved, Held, NewMode, Bound, Drill, OldData,
        ]
    };
}

/// How often each row was produced.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks(BTreeMap<Mark, u64>);

impl Marks {
    pub(crate) fn hit(&mut self, mark: Mark) {
        *self.0.entry(mark).or_default() += 1;
    }

    /// Adds the counts of another schedule.
    pub fn add(&mut self, other: &Marks) {
        other.0.iter().for_each(|(mark, count)| *self.0.entry(*mark).or_default() += count);
    }

    /// Rows that were never produced.
    pub fn missing(&self) -> Vec<Mark> {
        Mark::ALL.into_iter().filter(|mark| !self.has(*mark)).collect()
    }

    /// Whether this row was produced.
    pub fn has(&self, mark: Mark) -> bool {
        self.0.contains_key(&mark)
    }
}

impl fmt::Display for Marks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for row in Mark::ALL.chunks(6) {
            for mark in row {
                let name = format!("{mark:?}");
                write!(f, "{name} {:<8}", self.0.get(mark).copied().unwrap_or_default())?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
