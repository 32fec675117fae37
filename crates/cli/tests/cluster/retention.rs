//! Runs that were deleted because of their age stay in lists, and break no reader.

use std::path::PathBuf;
use std::process::Command;

use crate::console::page_status;
use crate::support::Cluster;

fn find_faketime() -> Option<PathBuf> {
    let folders = std::fs::read_dir("/usr/lib").ok()?.flatten();
    folders.map(|folder| folder.path().join("faketime/libfaketimeMT.so.1")).find(|library| library.exists())
}

#[test]
fn readers_of_old_runs_leave_out_the_deleted_ones() {
    let Some(library) = find_faketime() else { return crate::skip::skip("libfaketime is not installed") };
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    let clock = cluster.write("clock", "+0d");
    for id in 1..=3 {
        let mut env = Command::new("env");
        env.arg(format!("LD_PRELOAD={}", library.display())).env("FAKETIME_TIMESTAMP_FILE", &clock);
        env.env("FAKETIME_CACHE_DURATION", "1").env("FAKETIME_DONT_FAKE_MONOTONIC", "0");
        cluster.stop_server(id);
        cluster.start_server_via(id, env);
    }
    let shop = |step: &str| {
        let spec = format!(
            "  objectives: {{rto: 5m}}\n  drills: as-written\n  steps: [{{name: {step}, wait: 1ms}}]\n"
        );
        cluster.plan("shop", &spec)
    };
    let baton = |line: &str| cluster.baton(&line.split(' ').collect::<Vec<_>>());
    let old = cluster.run(&shop("first"));
    cluster.wait_for_run(&old, "succeeded");
    let drill =
        "apiVersion: baton/v1\nkind: Drill\nmetadata: {name: yearly, owner: sre}\nspec: {plan: shop}\n";
    cluster.register("drill", "yearly", drill);
    baton("drill run yearly --yes");
    cluster.wait_for_run(&cluster.run_with("shop", &["--drill"]), "succeeded");
    baton("cluster retention --days 30 --reason test").success();
    shop("second");

    let mut checks = 0;
    cluster.wait_until("the runs to be deleted", || {
        // The clocks do not jump at the same moment. The days are lost if the next leader gets an entry in between.
        if checks % 20 == 0 {
            let days = 40 * (1 + checks / 20);
            std::fs::rename(cluster.write("later", &format!("+{days}d")), &clock).expect("the clock");
        }
        checks += 1;
        baton("cluster retention --days 30 --reason test");
        baton(&format!("run show {old}")).stderr.contains("was deleted")
    });
    // This deletes the first version, while the records of its runs are still on the disks.
    shop("third");
    let report = cluster.json(&["report", "objectives"])["plans"].clone();
    let report =
        report.as_array().and_then(|plans| plans.iter().find(|plan| plan["plan"] == "shop")).expect("shop");
    assert!(report["runs"] == 0 && report["last_run"].is_string(), "{report}");
    assert!(cluster.json(&["ready", "shop"]).to_string().contains("shop"));
    let new = cluster.run("shop");
    cluster.wait_for_run(&new, "succeeded");

    let history = baton("plan history shop --csv").success().stdout;
    assert!(history.contains(&new) && !history.contains(&old), "{history}");
    assert!(baton("drill list").success().stdout.contains("yearly"));
    assert!(baton("run list").success().stdout.contains(&old));
    baton("plan simulate shop").success();
    std::fs::create_dir(cluster.path("reviews")).expect("a folder");
    baton(&format!("report reviews {} --since 2400h", cluster.file("reviews"))).success();
    baton(&format!("run undo {old} --reason test")).fails_with(4, "was deleted");
    for page in ["/", "/runs", "/plans/shop", "/drills", &format!("/search?q=shop&run={old}")] {
        assert_eq!(page_status(&console, page, ""), 200, "{page}");
    }
    assert!((1..=3).all(|id| !cluster.log(&format!("server-{id}")).contains("panicked")));
}
