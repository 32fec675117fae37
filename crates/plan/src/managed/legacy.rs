//! A service that was stored before cluster version 8 does not name its driver. It has all of the driver's values.

use super::{Capability, Managed};

const OF_POSTGRES: &[&str] = &["keep-log", "lose-slots"];
const OF_REDIS_AND_MYSQL: &[&str] = &["config", "socket", "bin", "user", "password"];
const OF_REDIS: &[&str] = &["config", "socket", "tls-cert", "client-user"];

pub(super) fn had_capability(file: &Managed, capability: Capability) -> bool {
    let has_values = |names: &[&str]| {
        file.sides.iter().all(|side| names.iter().all(|name| side.values.contains_key(*name)))
    };
    match capability {
        Capability::Sentinel => has_values(OF_REDIS),
        Capability::ReadOnlyStart => has_values(OF_REDIS_AND_MYSQL),
        // Only the drivers of release 0.6 lack these, and they had no `examine`.
        Capability::ExactPosition | Capability::Restart => {
            file.examine.is_some() || !has_values(OF_POSTGRES) && !has_values(OF_REDIS_AND_MYSQL)
        }
    }
}
