//! The ids of a run in traces, by W3C Trace Context. They are derived from the run, so all coordinators agree on them
//! and nothing is stored.

use sha2::{Digest as _, Sha256};

use crate::run::state::Run;

/// The trace of a run, in hexadecimal. Runs of the first release have none, because their ids are not unique everywhere.
pub fn trace_id(run: &Run) -> Option<String> {
    (!run.salt.is_empty()).then(|| digits(&format!("trace/{}/{}", run.id, run.salt), 16))
}

/// The span of something in a trace, in hexadecimal: of an attempt by its fencing token, and of a step by its name.
pub fn span_id(trace: &str, what: &str) -> String {
    digits(&format!("span/{trace}/{what}"), 8)
}

/// The value of `TRACEPARENT` for the processes of an attempt.
pub fn trace_parent(trace: &str, token: u64) -> String {
    format!("00-{trace}-{}-01", span_id(trace, &token.to_string()))
}

fn digits(text: &str, bytes: usize) -> String {
    let hash = Sha256::digest(text);
    let digit = |half: u8| char::from(b"0123456789abcdef"[usize::from(half)]);
    hash.iter().take(bytes).flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]).collect()
}
