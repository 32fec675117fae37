//! Reads `clock`: when the recovery time starts and stops.

use std::collections::BTreeMap;

use super::field::Field;
use super::links::unknown_step;
use super::values::{read_keyword, read_name};
use crate::keys::CLOCK;
use crate::plan::StepIndex;

/// The step whose end completes the recovery.
pub(super) fn stop(field: Field<'_>, by_name: &BTreeMap<String, StepIndex>) -> Option<StepIndex> {
    let fields = field.fields(&CLOCK)?;
    // `declared` is the only value and also the default, so only its spelling is checked.
    let _ = fields.get("start").and_then(|field| read_keyword(field, &[("declared", ())]));
    let field = fields.get("stop")?;
    let stop = read_name(field)?;
    by_name.get(&stop).copied().or_else(|| field.refuse_fault(unknown_step(&stop, by_name.keys())))
}
