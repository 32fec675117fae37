//! An arbitrary file of a service, a trigger, a notification, a drill or a dataset is accepted, or gives diagnostics with positions.
#![no_main]

use baton_plan::problem::render;
use baton_plan::{builtin, check_automation_bytes, review_automation};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let source = String::from_utf8_lossy(bytes);
    match check_automation_bytes(bytes, builtin()) {
        Ok(automation) => drop(review_automation(&automation, &source)),
        Err(problems) => {
            assert!(problems.iter().all(|problem| problem.line > 0 && problem.column > 0), "{problems:?}");
            assert!(!render(&source, "service.yaml", &problems).is_empty());
        }
    }
});
