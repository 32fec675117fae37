//! Reads `onFailure`, of a plan or of a step.

use super::fields::Fields;
use super::values::read_keyword;
use crate::keys::ON_FAILURE;
use crate::plan::OnFailure;

const ON_FAILURE_WORDS: [(&str, OnFailure); 4] = [
    ("stop", OnFailure::Stop),
    ("pause", OnFailure::Pause),
    ("continue", OnFailure::Continue),
    ("undo", OnFailure::Undo),
];

/// Reads `onFailure` of a plan or a step.
pub(super) fn read(fields: &Fields<'_>) -> Option<OnFailure> {
    let field = fields.get("onFailure")?;
    if !field.is_mapping() {
        return read_keyword(field, &ON_FAILURE_WORDS);
    }
    let fields = field.fields(&ON_FAILURE)?;
    fields.get("undo").and_then(|field| read_keyword(field, &[("branch", OnFailure::UndoBranch)]))
}
