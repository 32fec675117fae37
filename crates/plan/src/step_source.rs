//! Where a step is in its file, and which of its defaults the file sets.

use crate::document::Position;
use crate::plan::Role;

/// Facts about a step in the file that the plan does not keep.
#[derive(Clone, Copy)]
pub(crate) struct StepSource {
    /// The position of its name.
    pub(crate) at: Position,
    /// Whether the file sets its timeout.
    pub(crate) sets_timeout: bool,
    /// Whether the file sets the timeout of its undo.
    pub(crate) sets_undo_timeout: bool,
    /// For each [`Setting`](crate::plan::Setting), whether the file sets the timeout of that variant.
    pub(crate) sets_variant_timeout: [bool; 3],
    /// Whether the file says if other regions may do it.
    pub(crate) sets_elsewhere: bool,
}

impl StepSource {
    /// Whether the file sets the timeout of this part of the step.
    pub(crate) fn sets_timeout_of(&self, role: Role) -> bool {
        match role {
            Role::Own => self.sets_timeout,
            Role::Undo => self.sets_undo_timeout,
            Role::InMode(setting) => self.sets_timeout || self.sets_variant_timeout[setting as usize],
        }
    }
}
