//! Notes whether a command has suggested further commands. They name no cluster, so they would go to the usual one.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

static HAS_SUGGESTED: AtomicBool = AtomicBool::new(false);
static NEEDED_CONTEXT: OnceLock<String> = OnceLock::new();

pub(super) fn note(printed: &str) {
    HAS_SUGGESTED.fetch_or(printed.contains("baton "), Ordering::Relaxed);
}

pub(crate) fn need_context(name: &str) {
    NEEDED_CONTEXT.get_or_init(|| name.to_owned());
}

/// The context that the suggested commands lack.
pub(crate) fn missing_context() -> Option<&'static String> {
    NEEDED_CONTEXT.get().filter(|_| HAS_SUGGESTED.load(Ordering::Relaxed))
}
