//! Unplanned failovers with a second problem: a concurrent manual change, an unreachable load balancer, or a full
//! archive.

use crate::lab::{Frozen, Lab};
use crate::support::marks::attempts;

/// A manual change of the DNS record.
const MOVE_RECORD: &str = r#"printf '%s\n' "server $DNS $DNS_PORT" "zone shop.test" "update del app.shop.test. A" \
    "update add app.shop.test. 2 A $3" send | knsupdate -t 3 -k "$LAB/dns/key""#;

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn a_second_operator_moves_the_record_in_the_middle() {
    let Some(lab) = Lab::set_up() else { return };
    lab.lose_database("east", "0.5");
    let balancer = lab.wait_for_process(&format!("haproxy -db -f {}/west", lab.folder()));
    let balancer = Frozen::freeze(balancer);
    let run = lab.start_failover(&[]);
    lab.cluster.wait_for_step(&run, "balancer-up", "running");
    let (net, page) = (lab.net(), format!("{}.9.9", lab.net()));
    lab.run_shell(MOVE_RECORD, &[&page]);
    drop(balancer);

    // Compare and set: no retry overwrites the manual change.
    let refused = lab.cluster.wait_for_step(&run, "move-dns", "failed");
    assert!(attempts(&refused) > 1, "{refused:#}");
    let why = format!("app.shop.test is {page}, where {net}.1.30 was expected; nothing was changed");
    assert!(refused.to_string().contains(&why), "{refused:#}");
    assert_eq!(lab.run_shell("zone", &[]), page);
    assert_eq!(lab.cluster.show(&run)["status"], "paused");

    // The record is restored, and the run continues.
    lab.run_shell(MOVE_RECORD, &[&format!("{net}.1.30")]);
    lab.cluster.baton(&["run", "retry", &run, "move-dns"]).success();
    lab.wait_for_success(&run);
    lab.assert_failed_over_with(&run, 3);
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_lost_load_balancer_cannot_be_spoken_to() {
    let Some(lab) = Lab::set_up() else { return };
    std::fs::remove_file(lab.path("east/haproxy.sock")).expect("its socket");
    lab.lose_database("east", "0.5");
    let run = lab.start_failover(&[]);
    lab.assert_failed_over(&run);
    let shown = lab.cluster.show(&run);
    assert_eq!(shown["exceptions"], 1, "{shown:#}");
    let fence = lab.cluster.step(&run, "fence-balancer");
    assert_eq!(fence["status"], "failed", "{fence:#}");
    assert!(fence.to_string().contains("No such file or directory"), "{fence:#}");
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_archive_is_full_and_customers_are_served_all_the_same() {
    let Some(lab) = Lab::set_up_with_repository("64m") else { return };
    lab.run_shell("as_owner dd if=/dev/zero of=\"$LAB/repo/ballast\" bs=64k 2> /dev/null", &[]);
    lab.lose_database("east", "0.5");
    let (often, once) =
        ("retry: {attempts: 5, backoff: 2s, maxBackoff: 10s}", "retry: {attempts: 2, backoff: 500ms}");
    let run = lab.start_failover_with(often, once);
    lab.cluster.wait_for_step(&run, "verify-order", "succeeded");
    let failed = lab.cluster.wait_for_step(&run, "backup", "failed");
    assert_eq!(attempts(&failed), 2, "{failed:#}");
    assert_eq!(lab.cluster.show(&run)["status"], "paused");
    lab.assert_sole_primary("west", &run);

    // After space is freed, only the backup is repeated.
    std::fs::remove_file(lab.path("repo/ballast")).expect("the ballast");
    lab.cluster.baton(&["run", "retry", &run, "backup"]).success();
    lab.assert_failed_over(&run);
}
