//! Sets of sides, and lists with one value for each side.

use std::ops::{BitAnd, BitOr, Deref, DerefMut, Sub};

use baton_plan::stored::Since;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A side, counted from 0 in the order of the regions' names. Each member of a side has a number of its own, and any of these stands for the side.
pub type Side = usize;

const MEMBER_MARK: char = '/';

/// The name of a member in a lease. A side without members has the name of its region.
pub fn member_name(region: &str, member: &str) -> String {
    format!("{region}{MEMBER_MARK}{member}")
}

/// The region in such a name.
pub fn region_of(name: &str) -> &str {
    name.split_once(MEMBER_MARK).map_or(name, |(region, _)| region)
}

/// Those of the names that have the same region as the one of this side.
pub(crate) fn members<'a>(names: impl Iterator<Item = &'a String> + Clone, side: Side) -> Sides {
    match names.clone().nth(side).filter(|name| name.contains(MEMBER_MARK)) {
        Some(own) => {
            names.zip(0..).filter(|(name, _)| region_of(name) == region_of(own)).map(|(_, one)| one).collect()
        }
        None => side.into(),
    }
}

/// A set of sides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Sides(u8);

impl Sides {
    /// The empty set.
    pub const NONE: Sides = Sides(0);

    /// Whether it has no side.
    pub fn is_empty(self) -> bool {
        self == Sides::NONE
    }

    /// Whether it has this side.
    pub fn contains(self, side: Side) -> bool {
        !(self & side.into()).is_empty()
    }

    /// Its sides, in order.
    pub fn iter(self) -> impl Iterator<Item = Side> + Clone {
        (0..u8::BITS as Side).filter(move |side| self.contains(*side))
    }

    /// The sides for which the condition holds.
    #[must_use]
    pub fn filter(self, condition: impl Fn(Side) -> bool) -> Sides {
        self.iter().filter(|side| condition(*side)).collect()
    }
}

impl From<Side> for Sides {
    fn from(side: Side) -> Sides {
        Sides(if side < u8::BITS as Side { 1 << side } else { 0 })
    }
}

impl FromIterator<Side> for Sides {
    fn from_iter<I: IntoIterator<Item = Side>>(sides: I) -> Sides {
        Sides(sides.into_iter().fold(0, |bits, side| bits | Sides::from(side).0))
    }
}

impl BitAnd for Sides {
    type Output = Sides;

    fn bitand(self, other: Sides) -> Sides {
        Sides(self.0 & other.0)
    }
}

impl BitOr for Sides {
    type Output = Sides;

    fn bitor(self, other: Sides) -> Sides {
        Sides(self.0 | other.0)
    }
}

impl<T: Into<Sides>> Sub<T> for Sides {
    type Output = Sides;

    fn sub(self, other: T) -> Sides {
        Sides(self.0 & !other.into().0)
    }
}

/// One value for each of at least two sides. Cluster version 5 stores only two.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct PerSide<T>(Vec<T>);

impl<T> PerSide<T> {
    /// All sides.
    pub fn sides(&self) -> Sides {
        (0..self.0.len()).collect()
    }
}

impl<T: Default> Default for PerSide<T> {
    fn default() -> Self {
        PerSide::from_iter([])
    }
}

impl<T: Default> FromIterator<T> for PerSide<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut values = Vec::from_iter(values);
        values.resize_with(values.len().max(2), T::default);
        PerSide(values)
    }
}

impl<T> Deref for PerSide<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> DerefMut for PerSide<T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.0
    }
}

impl<T: Serialize> Serialize for PerSide<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&self[0], &self[1], Since::<6, _>(&self[2..])).serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for PerSide<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (first, second, Since::<6, Vec<T>>(further)) = Deserialize::deserialize(deserializer)?;
        Ok(PerSide([first, second].into_iter().chain(further).collect()))
    }
}
