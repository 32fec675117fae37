//! What a cluster's id says. Every member stores the id before it votes, so every leader can read it. Older releases
//! made ids that are only random, and they only compare ids.

use std::io;

use baton_storage::log::random_id;

/// The id of a new cluster whose members all know this cluster version: `RANDOM-vVERSION`.
pub(crate) fn create(version: u32) -> io::Result<String> {
    Ok(format!("{}-v{version}", random_id()?))
}

/// The version that a new cluster begins with; `None` if an older release founded it.
pub(crate) fn first_version(id: &str) -> Option<u32> {
    id.split_once("-v")?.1.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cluster_that_this_release_founded_has_a_first_version() {
        assert_eq!(first_version(&create(3).unwrap()), Some(3));
        assert_eq!(first_version(&random_id().unwrap()), None);
    }
}
