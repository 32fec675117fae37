//! The tests of this crate share one program, so they are linked once and run side by side.

#[path = "../../counterexamples.rs"]
mod counterexamples;
mod problems;
mod search;
mod shared;

/// The searches spend a quarter of their time in the system's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
