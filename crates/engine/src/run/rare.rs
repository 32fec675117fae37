//! A collection that is empty in most steps. A cluster holds very many steps, so an empty one takes only a pointer.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A collection that is mostly empty. It is serialized like the collection itself.
#[derive(Debug, Clone)]
pub struct MostlyEmpty<T>(Option<Box<T>>);

/// A collection that has a constant empty value.
pub trait Collection: Default + 'static {
    /// The empty collection.
    const EMPTY: &'static Self;

    /// Whether it is empty.
    fn is_empty(&self) -> bool;
}

impl<T: 'static> Collection for Vec<T> {
    const EMPTY: &'static Self = &Vec::new();

    fn is_empty(&self) -> bool {
        self.is_empty()
    }
}

impl<K: 'static, V: 'static> Collection for BTreeMap<K, V> {
    const EMPTY: &'static Self = &BTreeMap::new();

    fn is_empty(&self) -> bool {
        self.is_empty()
    }
}

impl<T> Default for MostlyEmpty<T> {
    fn default() -> Self {
        MostlyEmpty(None)
    }
}

impl<T: Collection> From<T> for MostlyEmpty<T> {
    fn from(whole: T) -> Self {
        MostlyEmpty((!whole.is_empty()).then(|| Box::new(whole)))
    }
}

impl<T: Collection> Deref for MostlyEmpty<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_deref().unwrap_or(T::EMPTY)
    }
}

impl<T: Collection> DerefMut for MostlyEmpty<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.get_or_insert_default()
    }
}

impl<T: Collection + PartialEq> PartialEq for MostlyEmpty<T> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<T: Collection + Eq> Eq for MostlyEmpty<T> {}

impl<T: Collection + Serialize> Serialize for MostlyEmpty<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (**self).serialize(serializer)
    }
}

impl<'de, T: Collection + Deserialize<'de>> Deserialize<'de> for MostlyEmpty<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(MostlyEmpty::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_value_takes_no_memory_and_equals_an_emptied_one() {
        let mut names: MostlyEmpty<Vec<String>> = MostlyEmpty::default();
        assert_eq!(size_of_val(&names), size_of::<usize>());
        names.push("one".into());
        assert_eq!(names.len(), 1);
        names.clear();
        assert_eq!(names, MostlyEmpty::from(Vec::new()));
        assert!(MostlyEmpty::from(Vec::<String>::new()).0.is_none());
    }
}
