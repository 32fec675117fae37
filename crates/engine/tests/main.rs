//! The tests of this crate share one program, so they are linked once and run side by side.

mod datasets;
mod interactions;
mod large_runs;
mod laws;
mod recorded;
mod retention;
mod script;
mod search;
mod sizes;
