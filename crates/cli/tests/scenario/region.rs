//! A whole region is lost, its coordinator and its agent included, and nobody does anything.

use rustix::process::Signal;

use crate::lab::Lab;

/// Registers the plan and the trigger, and tells the power switch what runs in east.
fn prepare(lab: &Lab) {
    let machines = ["1", "east-1"].map(|name| lab.cluster.data_dir(name).display().to_string()).join("\n");
    std::fs::write(lab.path("east/machines"), machines + "\n").expect("the machines");
    let file = lab.write_failover(None);
    lab.cluster.baton(&["plan", "register", file.to_str().expect("UTF-8")]).success();
    let trigger = lab.path("trigger.yaml");
    std::fs::write(&trigger, lab.run_lab("trigger", &["east"])).expect("the trigger");
    lab.cluster.baton(&["trigger", "register", trigger.to_str().expect("UTF-8")]).success();
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_shop_moves_automatically_and_customers_have_one_primary_at_any_time() {
    let Some(lab) = Lab::set_up() else { return };
    prepare(&lab);
    lab.cluster.wait_until("east to lead", || {
        lab.cluster.baton(&["cluster", "transfer-leader", "--to", "1"]);
        lab.cluster.leader() == 1
    });
    lab.run_lab("lose-region", &["east"]);
    let run = "shop-failover-1";
    lab.cluster.wait_until("the failover to begin", || lab.cluster.try_show(run).is_some());
    lab.assert_failed_over(run);
    let power = lab.cluster.step(run, "power-off");
    assert_eq!(power["status"], "succeeded", "{power:#}");
    assert_eq!(lab.cluster.show(run)["operator"], "trigger east-lost");
}

#[test]
fn a_region_that_is_cut_off_and_lives_is_turned_off_before_another_is_promoted() {
    let Some(lab) = Lab::set_up() else { return };
    prepare(&lab);
    // Its coordinator and its agent stand still. Its database goes on, and takes orders.
    lab.cluster.signal_server(1, Signal::STOP);
    lab.cluster.signal_agent("east-1", Signal::STOP);
    let run = "shop-failover-1";
    lab.cluster.wait_until("the failover to begin", || lab.cluster.try_show(run).is_some());
    lab.assert_failed_over(run);
    assert_eq!(lab.run_lab("status", &[]).lines().next(), Some("east down"));
}
