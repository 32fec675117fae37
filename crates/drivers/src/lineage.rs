//! The lineage of a server that has none of its own: `DATABASE/PROMOTION`. Both parts are random.

/// The lineage of data that has never been on a managed primary.
pub(crate) const NONE: &str = "none";
/// The copy of the lineage in the data directory. It exists once Baton has taken the server over.
pub(crate) const FILE: &str = "baton.lineage";

pub(crate) fn new_id() -> String {
    format!("{:012x}", fastrand::u64(..1 << 48))
}

pub(crate) fn database(lineage: &str) -> Option<&str> {
    lineage.rsplit_once('/').map(|(database, _)| database)
}
