//! Compares a file of the project with what the program generates.

use std::path::{Path, PathBuf};
use std::{env, fs};

pub(crate) fn project() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Fails unless the file has this text. With `UPDATE=1`, writes the file first.
pub(crate) fn assert_current(file: &str, text: &str) {
    let path = project().join(file);
    if env::var_os("UPDATE").is_some() {
        fs::write(&path, text).expect("a file of the project");
    }
    let is_current = fs::read_to_string(&path).is_ok_and(|there| there == text);
    assert!(is_current, "{file} is out of date; run this test again with UPDATE=1");
}
