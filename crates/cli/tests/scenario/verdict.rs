//! Assertions about the targets: the clients' log, the databases, the zone and the backups.

use serde_json::Value;

use crate::lab::{Lab, run_script};

impl Lab {
    /// The JSON that `verdict.py` prints.
    pub(crate) fn verdict(&self, primary: &str, run: &str) -> Value {
        let output =
            run_script("verdict.py", &[self.folder(), primary, run]).unwrap_or_else(|why| panic!("{why}"));
        serde_json::from_str(&output).expect("JSON")
    }

    /// Asserts that there were never two primaries, that only this region is writable and in the zone, and that orders
    /// succeed.
    #[track_caller]
    pub(crate) fn assert_sole_primary(&self, region: &str, run: &str) -> Value {
        self.wait_for_orders(5);
        let verdict = self.verdict(region, run);
        assert_eq!(verdict["watch"]["both_primary"], 0, "{verdict:#}");
        assert_eq!(verdict["writable"], serde_json::json!([region]), "{verdict:#}");
        assert_eq!(verdict["zone"], serde_json::json!([region]), "{verdict:#}");
        verdict
    }

    /// Asserts that the failover to west succeeded with one promotion and one backup, and lost no more acknowledged
    /// orders than the RPO gate measured.
    #[track_caller]
    pub(crate) fn assert_failed_over(&self, run: &str) -> Value {
        self.wait_for_success(run);
        self.assert_failed_over_with(run, 1)
    }

    /// The checks of [`Self::assert_failed_over`], with the expected number of changes to the zone.
    #[track_caller]
    pub(crate) fn assert_failed_over_with(&self, run: &str, zone_changes: u64) -> Value {
        let verdict = self.assert_sole_primary("west", run);
        assert_eq!(verdict["timelines"]["timeline"], 2, "{verdict:#}");
        assert_eq!(verdict["timelines"]["histories"], 1, "{verdict:#}");
        assert_eq!(verdict["zone_changes"], zone_changes, "{verdict:#}");
        assert_eq!(verdict["backups"]["of_run"], 1, "{verdict:#}");
        let number = self.rpo_seconds(run);
        let missing = verdict["orders"]["missing_before_loss_s"].as_f64().expect("seconds");
        assert!(missing <= number, "the gate said {number}: {verdict:#}");
        assert_eq!(verdict["backups"]["all"], 2, "{verdict:#}");
        let shown = self.cluster.state(run);
        let recovery = &shown["recovery"];
        assert!(recovery["over"] == true && recovery["stop"] == "verify-order", "{shown:#}");
        let (recovery_ms, run_ms) = (recovery["elapsed_ms"].as_u64(), shown["elapsed_ms"].as_u64());
        assert!(recovery_ms < run_ms, "a backup came after: {shown:#}");
        verdict
    }

    /// Waits until a run has succeeded.
    #[track_caller]
    pub(crate) fn wait_for_success(&self, run: &str) {
        let mut shown = Value::Null;
        for _ in 0..3 {
            let ended = self.cluster.poll(|| {
                shown = self.cluster.state(run);
                (shown["status"] != "running").then_some(())
            });
            if ended.is_some() {
                break;
            }
        }
        assert_eq!(shown["status"], "succeeded", "{shown:#}");
    }

    /// The data loss that the RPO gate measured, in seconds.
    pub(crate) fn rpo_seconds(&self, run: &str) -> f64 {
        let rpo = self.cluster.step(run, "rpo");
        let seconds = rpo["outputs"]["seconds"].as_str().and_then(|text| text.parse().ok());
        seconds.unwrap_or_else(|| panic!("no number: {rpo:#}"))
    }
}
