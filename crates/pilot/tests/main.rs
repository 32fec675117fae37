//! Runs the real cores of the pilot, the engine and the lease together, against modelled servers.

mod agent;
mod canary;
#[path = "../../counterexamples.rs"]
mod counterexamples;
mod entry_points;
mod faults;
mod files;
mod findings;
mod hints;
mod keeper;
mod laws;
mod outages;
mod rescue;
mod restart;
mod rules;
mod sample;
mod search;
mod server;
mod stories;
mod traffic;
mod world;

/// The searches spend a quarter of their time in the system's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
