//! Keeps the clients of clouds away from real services. A client may ignore the endpoint of a mock.

use std::process::{Command, Stdio};

const INSIDE: &str = "BATON_TEST_OFFLINE";

/// Runs the calling test again in a network namespace that has only loopback. Returns `false` in that namespace.
pub(crate) fn rerun_offline() -> bool {
    if std::env::var_os(INSIDE).is_some() {
        return false;
    }
    if !in_namespace().arg("true").output().is_ok_and(|output| output.status.success()) {
        crate::skip::skip("`unshare` or `ip` is not installed, or may make no network namespace");
        return true;
    }
    let mut test = in_namespace();
    test.arg(std::env::current_exe().unwrap()).arg("--include-ignored");
    test.args(["--exact", std::thread::current().name().unwrap()]);
    let output = test.env(INSIDE, "1").stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains(" 1 passed"), "{text}");
    true
}

fn in_namespace() -> Command {
    let mut command = Command::new("unshare");
    command.args((!rustix::process::geteuid().is_root()).then_some("--map-root-user"));
    command.args(["--net", "sh", "-c", r#"PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@""#, "sh"]);
    command
}
