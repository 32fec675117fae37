//! Notes in the timeline of a run.

use crate::support::Cluster;
use crate::support::chromium::Chromium;

#[test]
fn notes_reach_the_page_and_the_report_also_after_the_end() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    let run = cluster.run_plan("shop", "  steps: [{name: ok, approval: {message: Go on?}}]\n");
    browser.navigate(&format!("http://{console}/runs/{run}"));
    let note =
        ["run", "note", &run, "<b>ben</b>\r\ntakes over\u{1b}[2J", "--operator", "ana", "--request-id", "n"];
    cluster.baton(&note).success();
    cluster.baton(&note).success();
    browser.wait_for_text("ana noted: <b>ben</b> takes over");
    assert!(!cluster.baton(&["run", "events", &run]).success().stdout.contains('\u{1b}'));
    cluster.baton(&["run", "note", &run, &"x".repeat(4097)]).fails_with(2, "4096 bytes");

    cluster.baton(&["run", "cancel", &run]).success();
    browser.wait_for_text("Download the report");
    browser.click("#notes summary", "Add a note");
    for (field, text) in [("operator", "ben"), ("note", "a false alarm")] {
        browser.click(&format!("#notes [name={field}]"), "");
        browser.type_text(text);
    }
    browser.press("Enter");
    browser.wait_for_text("ben noted: a false alarm");

    let report = cluster.baton(&["run", "report", &run, "--format", "json"]).success();
    assert_eq!(report.json()["notes"].as_array().unwrap().len(), 2);
    let verify =
        |text: &str| cluster.baton(&["run", "verify", "--file", &cluster.write("report.json", text)]);
    verify(&report.stdout).success();
    assert_ne!(verify(&report.stdout.replace("ben noted", "kim noted")).code, 0);
}
