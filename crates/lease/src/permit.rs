//! The permit: which side may serve, and on which terms.

use serde::{Deserialize, Serialize};

/// One of the two sides: 0 or 1, in the order of their regions' names.
pub type Side = usize;

/// One keeper together with its journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeeperId {
    /// The region of its side.
    pub region: String,
    /// The random id of its journal.
    pub journal: String,
    /// The name in its certificate; empty without one.
    pub name: String,
    /// Where the other keeper reaches it.
    pub address: String,
}

impl KeeperId {
    /// A keeper with these values.
    pub fn new(region: String, journal: String, name: String, address: String) -> KeeperId {
        KeeperId { region, journal, name, address }
    }

    /// Whether the other is this keeper, perhaps with another address or its first certificate.
    pub fn is_continued_by(&self, other: &KeeperId) -> bool {
        self.region == other.region
            && self.journal == other.journal
            && (self.name.is_empty() || self.name == other.name)
    }
}

/// The terms of a permit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Grant {
    /// The holder serves until it learns otherwise.
    Untimed,
    /// The holder serves for this many milliseconds after each request that is answered.
    Timed(u64),
    /// No side may serve.
    Revoked,
    /// The lease was removed, so no port is protected.
    Released,
}

/// The only answer of the protocol. Giving it to its holder renews it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Permit {
    /// Rises with each change.
    pub number: u64,
    /// The side that has it, or had it last.
    pub holder: Side,
    /// Its terms.
    pub grant: Grant,
    /// The other side is a copy of the holder, and is open for reading.
    pub is_followed: bool,
    /// The keeper of each side.
    pub keepers: [KeeperId; 2],
}

impl Permit {
    /// The side that is bound to this keeper.
    pub fn side_of(&self, keeper: &KeeperId) -> Option<Side> {
        self.keepers.iter().position(|bound| bound.is_continued_by(keeper))
    }

    /// Whether a side may serve.
    pub fn grants(&self, side: Side) -> bool {
        side == self.holder && matches!(self.grant, Grant::Untimed | Grant::Timed(_))
    }

    /// Whether a side may serve, or answer as a copy.
    pub fn opens(&self, side: Side) -> bool {
        self.grants(side) || side != self.holder && self.is_followed || self.grant == Grant::Released
    }

    /// Whether it is a promise when it is given to this keeper.
    pub(crate) fn renews(&self, keeper: &KeeperId) -> bool {
        self.side_of(keeper).is_some_and(|side| self.grants(side))
    }
}
