//! A database under Patroni, moved by `cluster/scenarios/patroni` and judged by what its client finds afterwards.

use std::path::Path;
use std::process::{Command, Stdio};

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn a_database_under_patroni_leaves_a_lost_region_and_returns() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster/scenarios/patroni");
    let mut play = Command::new(folder.join("play"));
    play.args(["--kill-leader", "loss", "failback"]).env("BATON", env!("CARGO_BIN_EXE_baton"));
    // Slow elections: databases and tests share the disk, and a slow sync must not cause a change of leader.
    play.env("PROFILE", "wan");
    let output = play.stdin(Stdio::null()).output().expect("the script runs");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    let (reply, complaints) = (text(output.stdout), text(output.stderr));
    if complaints.contains("not installed") {
        crate::skip::skip(complaints.trim());
        return;
    }
    assert!(output.status.success(), "{reply}{complaints}");
    assert_eq!(reply.matches(r#""lost": 0, "doubled": 0"#).count(), 2, "{reply}{complaints}");
}
