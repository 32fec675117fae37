//! Converts what steps have written and used.

use baton_api as api;

use super::{non_empty, non_zero};
use crate::view::{Footprint, OutputLine, OutputPiece};

/// A piece of an attempt's output.
pub(crate) fn output(answer: api::GetOutputResponse) -> OutputPiece {
    let line =
        |line: api::OutputLine| OutputLine { text: line.text, stderr: line.stderr, after_ms: line.after_ms };
    OutputPiece {
        attempt: answer.attempt,
        agent: answer.agent,
        lines: answer.lines.into_iter().map(line).collect(),
        next: answer.next,
        more: answer.more,
        ended: answer.ended,
        missing: non_empty(answer.missing),
    }
}

/// What an attempt has used.
pub(crate) fn footprint(wire: api::Footprint) -> Footprint {
    Footprint {
        cpu_ms: wire.cpu_ms,
        peak_memory_bytes: wire.peak_memory_bytes,
        read_bytes: wire.read_bytes,
        written_bytes: wire.written_bytes,
        cpu_wait_ms: wire.waits.map(|waits| waits.cpu_ms),
        memory_wait_ms: wire.waits.map(|waits| waits.memory_ms),
        disk_wait_ms: wire.waits.map(|waits| waits.disk_ms),
        cpus: (wire.cpus > 0).then_some(wire.cpus),
        memory_limit_bytes: non_zero(wire.memory_limit_bytes),
        timeout_ms: non_zero(wire.timeout_ms),
    }
}
