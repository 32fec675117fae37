//! The one name that the Redis client imports.

/// No hash.
pub mod xxh3 {
    /// # Panics
    /// Always. Only `redis::calculate_value_digest` calls it.
    pub fn xxh3_64(_bytes: &[u8]) -> u64 {
        panic!("Baton is built without XXH3; see crates/drivers/xxhash-rust/Cargo.toml")
    }
}
