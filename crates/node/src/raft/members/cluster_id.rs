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

/// The id of a cluster that is restored from the cluster `from`: `ORIGIN.EPOCH.RANDOM`. The origin is the id with which
/// the line of restores began. The random part separates restores of the same second.
pub(crate) fn derive(from: &str, epoch: u64) -> io::Result<String> {
    let origin = parse_restored(from).map_or(from, |(origin, _)| origin);
    Ok(format!("{origin}.{epoch}.{}", &random_id()?[..8]))
}

/// The origin of a restored cluster, and the epoch that its restore began. `None` if the cluster was not restored, or
/// by an older release.
pub(crate) fn parse_restored(id: &str) -> Option<(&str, u64)> {
    let mut parts = id.split('.');
    Some((parts.next()?, parts.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cluster_that_this_release_founded_has_a_first_version() {
        assert_eq!(first_version(&create(3).unwrap()), Some(3));
        assert_eq!(first_version(&random_id().unwrap()), None);
    }

    #[test]
    fn every_restore_keeps_the_origin() {
        let origin = create(3).unwrap();
        let first = derive(&origin, 7).unwrap();
        let second = derive(&first, 9).unwrap();
        assert_eq!(parse_restored(&origin), None);
        assert_eq!(parse_restored(&first), Some((origin.as_str(), 7)));
        assert_eq!(parse_restored(&second), Some((origin.as_str(), 9)));
        assert_ne!(derive(&origin, 7).unwrap(), first);
    }
}
