//! What steps used and waited for.

use crate::support::Cluster;

#[test]
fn the_footprint_of_a_process_is_in_the_run_its_report_and_the_history() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let plan = cluster.plan(
        "shop",
        "  steps:
    - {name: copy, region: west, idempotent: true, timeout: 7m, command: [dd, if=/dev/zero, of=/dev/null, bs=64M, count=1]}
    - {name: nothing, region: west, noop: {}}
",
    );
    let run = cluster.run(&plan);
    cluster.wait_for_run(&run, "succeeded");

    let copy = cluster.step(&run, "copy");
    let footprint = &copy["attempts"][0]["footprint"];
    assert!(footprint["peak_memory_bytes"].as_u64() >= Some(64 << 20), "{copy}");
    assert_eq!((&footprint["timeout_ms"], &copy["outputs"]), (&420_000.into(), &serde_json::json!({})));
    assert!(cluster.step(&run, "nothing")["attempts"][0]["footprint"].is_null());
    for command in [["run", "show", &run], ["run", "report", &run], ["plan", "history", "shop"]] {
        let page = cluster.baton(&command).success().stdout;
        assert!(page.contains("of 7 min"), "{page}");
    }
}
