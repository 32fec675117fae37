//! The lineage of a server that has none of its own: `DATABASE/PROMOTION`. Each part is a time and a random number.

/// The lineage of data that has never been on a managed primary.
pub(crate) const NONE: &str = "none";
/// The copy of the lineage in the data directory. It exists once Baton has taken the server over.
pub(crate) const FILE: &str = "baton.lineage";

pub(crate) fn new_id() -> String {
    format!("{:012x}{:08x}", crate::late::now_ms(), fastrand::u32(..))
}

/// When its promotion was, by the clock of the promoted server. The shorter ids of release 0.7 have no time.
pub(crate) fn promoted_ms(lineage: &str) -> Option<u64> {
    let (_, id) = lineage.rsplit_once('/').filter(|(_, id)| id.len() == 20)?;
    u64::from_str_radix(id.get(..12)?, 16).ok()
}

pub(crate) fn database(lineage: &str) -> Option<&str> {
    lineage.rsplit_once('/').map(|(database, _)| database)
}
