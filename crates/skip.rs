//! What a test does if this machine cannot run it. The tests of several crates include this file.

use std::io::Write;

/// Fails in CI. Elsewhere, it says that the test is skipped, and the caller returns.
pub(crate) fn skip(why: &str) {
    let advice = "`.ci/install` installs all programs on Debian";
    assert!(!std::env::var("CI").is_ok_and(|ci| ci == "true"), "CI skips no test, but {why}; {advice}");
    let line = format!("skipped {}: {why}; {advice}\n", std::thread::current().name().unwrap_or("a test"));
    // The harness would hide the output of `eprintln!`.
    std::io::stderr().write_all(line.as_bytes()).expect("standard error is open");
}
