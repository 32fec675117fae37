//! Lets stored types get new fields while members of two releases run in the same cluster.
//!
//! bincode stores no field names, so a new field in a struct would make older bytes unreadable. A field of the type
//! [`Since`] is stored only in records of its version and later ones. In older records it gets its default value. The
//! *cluster version* decides which version is written. It is a number in the replicated state that only
//! `baton cluster upgrade finalize` raises.

use std::cell::Cell;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::since::Rules;

/// The cluster version of the first release (commit dbfd70a).
pub const FIRST: u32 = 1;

/// The newest cluster version that this Baton can write and apply.
pub const NEWEST: u32 = 8;

thread_local! {
    static VERSION: Cell<u32> = const { Cell::new(NEWEST) };
}

/// Reads and writes stored values in this cluster version while `act` runs.
pub fn in_version<T>(version: u32, act: impl FnOnce() -> T) -> T {
    struct Restore(u32);
    impl Drop for Restore {
        fn drop(&mut self) {
            VERSION.set(self.0);
        }
    }
    let _restore = Restore(VERSION.replace(version));
    act()
}

/// A field that exists in stored values from cluster version `V` on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Since<const V: u32, T>(pub T);

impl<const V: u32, T: Serialize> Serialize for Since<V, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match VERSION.get() >= V {
            true => self.0.serialize(serializer),
            false => serializer.serialize_unit(),
        }
    }
}

impl<'de, const V: u32, T: Default + Deserialize<'de>> Deserialize<'de> for Since<V, T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match VERSION.get() >= V {
            true => T::deserialize(deserializer).map(Since),
            false => <()>::deserialize(deserializer).map(|()| Since(T::default())),
        }
    }
}

/// The rules of the version in which values are being read or written.
pub fn rules() -> Rules {
    Rules::of(VERSION.get())
}

macro_rules! attributes {
    ($($module:ident = $version:literal),*) => {$(
        /// For `#[serde(with = "…")]`: stores a field of a plain type like a [`Since`] of this version.
        pub mod $module {
            use super::{Deserialize, Deserializer, Serialize, Serializer, Since};

            /// Writes the field, if the version has it.
            pub fn serialize<T: Serialize, S: Serializer>(value: &T, to: S) -> Result<S::Ok, S::Error> {
                Since::<$version, _>(value).serialize(to)
            }

            /// Reads the field, or returns its default.
            pub fn deserialize<'de, T: Default + Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
                Since::<$version, T>::deserialize(from).map(|field| field.0)
            }
        }
    )*};
}

attributes!(since_2 = 2, since_3 = 3, since_4 = 4, since_5 = 5, since_6 = 6, since_7 = 7, since_8 = 8);

/// The cluster version in which the surrounding value was written. It takes no bytes, because the record's envelope has
/// the version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FormatVersion(pub u32);

impl Default for FormatVersion {
    fn default() -> Self {
        FormatVersion(FIRST)
    }
}

impl Serialize for FormatVersion {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_unit()
    }
}

impl<'de> Deserialize<'de> for FormatVersion {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <()>::deserialize(deserializer).map(|()| FormatVersion(VERSION.get()))
    }
}

#[doc(hidden)]
pub use FormatVersion as Written;

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    struct Berth {
        ship: String,
        pilot: Since<2, Option<String>>,
        written: FormatVersion,
    }

    #[test]
    fn a_new_field_is_written_in_its_version_only() {
        let berth = Berth { ship: "a".into(), pilot: Since(Some("b".into())), written: FormatVersion(2) };
        let json = |version| in_version(version, || serde_json::to_string(&berth)).unwrap();
        assert_eq!(json(1), r#"{"ship":"a","pilot":null,"written":null}"#);
        assert_eq!(json(2), r#"{"ship":"a","pilot":"b","written":null}"#);
        let read = |version| in_version(version, || serde_json::from_str::<Berth>(&json(version))).unwrap();
        assert_eq!(read(2), berth);
        assert_eq!(read(1), Berth { ship: "a".into(), ..Berth::default() });
    }

    #[test]
    fn the_version_before_holds_again_afterwards() {
        let seen = in_version(1, || {
            let within = in_version(2, || VERSION.get());
            (within, VERSION.get())
        });
        assert_eq!((seen, VERSION.get()), ((2, 1), NEWEST));
    }
}
