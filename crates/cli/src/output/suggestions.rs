//! Notes whether a command has suggested further commands. They name no cluster, so they would go to the usual one.

use std::sync::atomic::{AtomicBool, Ordering};

static HAS_SUGGESTED: AtomicBool = AtomicBool::new(false);

pub(super) fn note(printed: &str) {
    HAS_SUGGESTED.fetch_or(printed.contains("baton "), Ordering::Relaxed);
}

pub(crate) fn has_suggested() -> bool {
    HAS_SUGGESTED.load(Ordering::Relaxed)
}
