//! The permit: which side may serve, and on which terms.

use baton_plan::stored::since_6;
use serde::{Deserialize, Serialize};

use crate::report::Status;
use crate::sides::{PerSide, Side, Sides, members};

/// No keeper has a journal with this id.
const NO_JOURNAL: &str = "none";

/// One keeper together with its journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeeperId {
    /// The region of its side, or the [name of its member](crate::member_name).
    pub region: String,
    /// The random id of its journal.
    pub journal: String,
    /// The name in its certificate; empty without one.
    pub name: String,
    /// Where the other keepers reach it.
    pub address: String,
}

impl KeeperId {
    /// A keeper with these values.
    pub fn new(region: String, journal: String, name: String, address: String) -> KeeperId {
        KeeperId { region, journal, name, address }
    }

    /// The place of a new side's keeper, which the first one that is heard there takes.
    pub(crate) fn vacant(region: &str) -> KeeperId {
        KeeperId { region: region.to_owned(), journal: NO_JOURNAL.to_owned(), ..KeeperId::default() }
    }

    pub(crate) fn is_vacant(&self) -> bool {
        self.journal == NO_JOURNAL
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

impl Grant {
    pub(crate) fn of(candidates: Sides, lasts_ms: u64) -> Grant {
        if candidates.is_empty() { Grant::Untimed } else { Grant::Timed(lasts_ms) }
    }
}

/// The only answer of the protocol. Giving it to its holder renews it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "StoredPermit", into = "StoredPermit")]
#[non_exhaustive]
pub struct Permit {
    /// Rises with each change.
    pub number: u64,
    /// The side that has it, or had it last.
    pub holder: Side,
    /// Its terms.
    pub grant: Grant,
    /// The copies of the holder, which are open for reading.
    pub followers: Sides,
    /// The sides that could take over. Together they renew the permit. It is timed exactly if there are any.
    pub candidates: Sides,
    /// The keeper of each side.
    pub keepers: PerSide<KeeperId>,
}

/// A permit for two sides has the form of cluster version 5, in which released keepers read and return it.
#[derive(Serialize, Deserialize)]
struct StoredPermit {
    number: u64,
    holder: Side,
    grant: Grant,
    is_followed: bool,
    keepers: [KeeperId; 2],
    /// The further keepers, the followers and the candidates.
    #[serde(default, with = "since_6")]
    more: Option<(Vec<KeeperId>, Sides, Sides)>,
}

impl From<Permit> for StoredPermit {
    fn from(Permit { number, holder, grant, followers, candidates, keepers }: Permit) -> StoredPermit {
        let more = (keepers.len() > 2).then(|| (keepers[2..].to_vec(), followers, candidates));
        let keepers = [keepers[0].clone(), keepers[1].clone()];
        StoredPermit { number, holder, grant, is_followed: !followers.is_empty(), keepers, more }
    }
}

impl From<StoredPermit> for Permit {
    fn from(StoredPermit { number, holder, grant, is_followed, keepers, more }: StoredPermit) -> Permit {
        let other = |condition: bool| (Sides::from_iter(0..2) - holder).filter(|_| condition);
        let (further, followers, candidates) =
            more.unwrap_or((Vec::new(), other(is_followed), other(matches!(grant, Grant::Timed(_)))));
        let keepers = keepers.into_iter().chain(further).collect();
        Permit { number, holder, grant, followers, candidates, keepers }
    }
}

impl Permit {
    /// The permit that ends this one together with its lease.
    #[must_use]
    pub fn released(&self) -> Permit {
        Permit {
            number: self.number.saturating_add(1),
            grant: Grant::Released,
            candidates: Sides::NONE,
            ..self.clone()
        }
    }

    /// The holder, or all of its members.
    pub fn holders(&self) -> Sides {
        members(self.names(), self.holder)
    }

    /// All sides but the holder.
    pub fn others(&self) -> Sides {
        self.keepers.sides() - self.holders()
    }

    /// The name of each side or member.
    pub fn names(&self) -> impl Iterator<Item = &String> + Clone {
        self.keepers.iter().map(|keeper| &keeper.region)
    }

    /// Whether a keeper may get it. One that knows only pairs would overlook the further sides.
    pub(crate) fn suits(&self, status: &Status) -> bool {
        self.keepers.len() == 2 || status.supports_more_sides
    }

    /// The side that is bound to this keeper.
    pub fn side_of(&self, keeper: &KeeperId) -> Option<Side> {
        self.keepers.iter().position(|bound| bound.is_continued_by(keeper))
    }

    /// Whether a side may serve.
    pub fn grants(&self, side: Side) -> bool {
        self.holders().contains(side) && matches!(self.grant, Grant::Untimed | Grant::Timed(_))
    }

    /// Whether a side may serve, or answer as a copy.
    pub fn opens(&self, side: Side) -> bool {
        self.grants(side) || self.followers.contains(side) || self.grant == Grant::Released
    }

    /// Whether it is a promise when it is given to this keeper.
    pub(crate) fn renews(&self, keeper: &KeeperId) -> bool {
        self.side_of(keeper).is_some_and(|side| self.grants(side))
    }
}
