//! What people are shown: summaries, possible decisions, and recovery times.

mod answering;
pub mod choices;
pub mod data;
pub mod missed_fault;
pub mod recovery;
pub mod summary;
pub mod trace;
pub mod trigger_test;
