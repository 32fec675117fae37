//! Random numbers by purpose: each depends on the seed and on what it is drawn for, never on what was drawn before. If
//! a part of a script is removed, everything else stays the same, so scripts can be shortened.

use std::hash::Hash;

use baton_engine::chain::digest;
use fastrand::Rng;

/// The random numbers of one schedule.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Chance {
    seed: u64,
}

impl Chance {
    /// The random numbers of this seed.
    pub(crate) fn new(seed: u64) -> Chance {
        Chance { seed }
    }

    /// A generator for one purpose.
    pub(crate) fn rng_for(&self, what: impl Hash) -> Rng {
        let mut rng = Rng::with_seed(digest(&(self.seed, digest(&what))));
        // Similar inputs have similar FNV hashes, so mix the result once more.
        Rng::with_seed(rng.u64(..) ^ rng.u64(..).rotate_left(32))
    }

    /// True with this probability in percent.
    pub(crate) fn percent(&self, percent: u32, what: impl Hash) -> bool {
        percent > 0 && self.rng_for(what).u32(..100) < percent
    }
}
