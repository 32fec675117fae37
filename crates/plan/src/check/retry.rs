//! Reads `retry`.

use super::field::Field;
use super::open_number::{read_open_duration_or_zero, read_open_integer};
use super::values::read_integer;
use crate::document::Value;
use crate::keys::RETRY;
use crate::open_number::is_open_duration;
use crate::plan::Retry;
use crate::plan::work::SINGLE_ATTEMPT;

pub(super) fn read(field: Field<'_>) -> Option<Retry> {
    if let Value::Number(attempts) = &field.node.value {
        return field.refuse(
            "retry must be a mapping, and this is a number",
            format!("write `retry: {{attempts: {attempts}}}`"),
        );
    }
    let fields = field.fields(&RETRY)?;
    let attempts = fields.get("attempts").and_then(|field| read_open_integer(field, 1, 100));
    let backoff = fields.get("backoff").map(read_open_duration_or_zero);
    let jitter = fields.get("jitter").map(|field| read_integer(field, 0, 100));
    let max = fields.get("maxBackoff").map(read_open_duration_or_zero);
    let backoff_ms = backoff.unwrap_or(Some(SINGLE_ATTEMPT.backoff_ms))?;
    // If only `backoff` is given and longer than the default maximum, it also becomes the maximum.
    let max_backoff_ms = max.unwrap_or(Some(SINGLE_ATTEMPT.max_backoff_ms.max(backoff_ms)))?;
    if max_backoff_ms < backoff_ms && !is_open_duration(backoff_ms) {
        field.report(
            "`maxBackoff` is shorter than `backoff`",
            "make it at least as long: pauses double from `backoff` up to `maxBackoff`",
        );
    }
    let jitter_percent = jitter.unwrap_or(Some(SINGLE_ATTEMPT.jitter_percent))?;
    Some(Retry { attempts: attempts?, backoff_ms, max_backoff_ms, jitter_percent })
}
