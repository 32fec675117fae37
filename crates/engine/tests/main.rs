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

/// The number for `cargo test`, or the one for `scripts/soak`.
fn scaled<T>(short: T, long: T) -> T {
    if std::env::var_os("BATON_SOAK").is_some() { long } else { short }
}
