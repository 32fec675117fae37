//! The digests of timelines, the audit and requests. FNV-1a finds accidents, and SHA-256 also finds forgery.

use std::fmt::{self, Write as _};
use std::hash::{Hash, Hasher};

use serde::Serialize;
use sha2::{Digest as _, Sha256};

/// A 64-bit FNV-1a hash whose value does not depend on the machine.
#[derive(Debug, Clone)]
pub struct Fnv(u64);

impl Default for Fnv {
    fn default() -> Self {
        Fnv(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        self.0
    }
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
    // The default methods write in the machine's byte order.
    fn write_u8(&mut self, value: u8) {
        self.write(&[value]);
    }
    fn write_u16(&mut self, value: u16) {
        self.write(&value.to_le_bytes());
    }
    fn write_u32(&mut self, value: u32) {
        self.write(&value.to_le_bytes());
    }
    fn write_u64(&mut self, value: u64) {
        self.write(&value.to_le_bytes());
    }
    fn write_usize(&mut self, value: usize) {
        self.write(&(value as u64).to_le_bytes());
    }
    fn write_isize(&mut self, value: isize) {
        self.write(&(value as i64).to_le_bytes());
    }
}

/// The digest of any value that can be hashed. Rust may change it, so nothing new that is stored or sent may use it.
pub fn digest(value: &impl Hash) -> u64 {
    let mut hasher = Fnv::default();
    value.hash(&mut hasher);
    hasher.finish()
}

/// The digest of a value's JSON.
pub(crate) fn json_digest(value: &impl Serialize) -> u64 {
    let mut hasher = Fnv::default();
    // Requests have only texts as keys, so they can always be written.
    hasher.write(&serde_json::to_vec(value).unwrap_or_default());
    hasher.finish()
}

/// A pseudo-random number that every member computes alike from a name and two numbers.
pub(crate) fn chance(name: &str, numbers: [usize; 2]) -> u64 {
    let mut hasher = Fnv::default();
    hasher.write(name.as_bytes());
    hasher.write_u8(0xff);
    numbers.into_iter().for_each(|number| hasher.write_usize(number));
    hasher.finish()
}

impl fmt::Write for Fnv {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.write(text.as_bytes());
        Ok(())
    }
}

/// The next link of the chain: a hash of the previous link and a line of text. The text itself is not stored.
pub(crate) fn fnv_link(before: u64, line: fmt::Arguments<'_>) -> u64 {
    let mut hasher = Fnv::default();
    hasher.write_u64(before);
    // Neither the hasher nor the formatting can fail.
    let _ = fmt::Write::write_fmt(&mut hasher, line);
    hasher.finish()
}

/// SHA-256 over the digest before and these fields. Each field is preceded by its length, so none can pass for another.
pub fn link(before: &str, fields: &[&str]) -> String {
    let mut hash = Sha256::new();
    for field in [before].iter().chain(fields) {
        hash.update((field.len() as u64).to_le_bytes());
        hash.update(field.as_bytes());
    }
    hash.finalize().iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_value_of_fnv_1a() {
        let mut hasher = Fnv::default();
        hasher.write(b"foobar");
        assert_eq!(hasher.finish(), 0x8594_4171_f739_67e8);
    }

    #[test]
    fn a_link_depends_on_everything_before_it() {
        let link = |before, line: &str| fnv_link(before, format_args!("{line}"));
        assert_ne!(link(link(0, "a"), "b"), link(link(0, "b"), "b"));
    }
}
