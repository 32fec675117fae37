//! Arbitrary answers of HAProxy give commands or a refusal.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| baton_agent::fuzzing::receive_from_balancer(text));
