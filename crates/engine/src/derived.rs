//! Data that is derived from the state. It makes the engine fast and changes no result.

use std::ops::{Deref, DerefMut};

/// A value that is neither stored nor compared.
#[derive(Debug, Clone, Default)]
pub struct Derived<T>(pub(crate) T);

impl<T> PartialEq for Derived<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Derived<T> {}

impl<T> Deref for Derived<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for Derived<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}
