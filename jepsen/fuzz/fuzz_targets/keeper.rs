//! Arbitrary reports of keepers reach the leader and the other keeper. The number of the permit never falls.
#![no_main]

use baton_lease::{Gate, Keeper, KeeperId, Leader, Lease, Report};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let (mut lease, mut leader) = (Lease::new(&["east".into(), "west".into()], 6000, 0), Leader::new(0));
    let mut keeper =
        Keeper::start(KeeperId::new("west".into(), "j".into(), String::new(), String::new()), None, 0);
    for (now_ms, line) in (0..).step_by(700).zip(text.lines()) {
        let number = lease.number();
        match serde_json::from_str::<Report>(line) {
            Ok(report) => {
                keeper.answer(&report, now_ms);
                leader.hear(&lease, report.clone(), now_ms);
                for permit in [report.status.permit.clone(), leader.answer(&lease, &report.status, now_ms)]
                    .into_iter()
                    .flatten()
                {
                    if keeper.judge(&permit, keeper.timer_ms(), Gate::Open).is_some() {
                        keeper.adopt(permit);
                    }
                }
            }
            Err(_) => lease.claim(line.len() % 2, now_ms),
        }
        let (seen, closed_for_ms) = leader.observe(&lease, |_| true, now_ms);
        lease.observe(seen, closed_for_ms, now_ms);
        lease.enroll(0, now_ms);
        assert!(lease.number() >= number);
    }
});
