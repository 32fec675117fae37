//! The part of each search that `cargo test` plays. `scripts/soak simulations` plays all of it.

/// The number for `cargo test`, or the one for the soak.
pub(crate) fn scaled<T>(short: T, long: T) -> T {
    if std::env::var_os("BATON_SOAK").is_some() { long } else { short }
}

/// The faults that follow the one with the number `first`: one in `step`. Each fault follows some of the others.
pub(crate) fn second_faults<T>(all: impl IntoIterator<Item = T>, first: usize, step: usize) -> Vec<T> {
    let step = scaled(step, 1);
    all.into_iter().skip(first % step).step_by(step).collect()
}

/// The cluster version of the searches. `BATON_SEARCH_VERSION` names an older one.
pub(crate) fn version() -> u32 {
    std::env::var("BATON_SEARCH_VERSION").map_or(baton_plan::stored::NEWEST, |text| text.parse().unwrap())
}
