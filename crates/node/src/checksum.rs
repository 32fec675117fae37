//! A checksum for values that are stored or compared between members. It does not use [`std::hash::Hash`], whose bytes may
//! change with the compiler.

use std::hash::Hasher as _;

use baton_engine::chain::Fnv;

/// FNV-1a over the values in the order in which they are added.
#[derive(Default)]
pub(crate) struct Checksum(Fnv);

impl Checksum {
    /// Adds eight bytes for each number, in little-endian order.
    pub(crate) fn numbers(mut self, numbers: &[u64]) -> Self {
        for number in numbers {
            self.0.write(&number.to_le_bytes());
        }
        self
    }

    /// Adds the text, and a byte that UTF-8 never contains.
    pub(crate) fn text(mut self, text: &str) -> Self {
        self.0.write(text.as_bytes());
        self.0.write(&[0xff]);
        self
    }

    pub(crate) fn finish(self) -> u64 {
        self.0.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_is_that_of_earlier_releases() {
        assert_eq!(Checksum::default().numbers(&[1, 2]).text("salt").finish(), 0xa770cf7e5e546b37);
    }
}
