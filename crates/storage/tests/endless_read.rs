//! A database in which sled's reads never end is refused. The thread that loops ends only with the process, so this test
//! is alone in its program.

mod support;

use std::fs::{self, File};

/// The file `log/db` after a power cut in `power_cut.rs`, on a device that skipped syncs and kept only some sectors.
const TORN: &[u8] = include_bytes!("endless_read.zst");

#[test]
fn a_database_whose_pages_form_no_tree_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("log")).unwrap();
    let mut torn = ruzstd::decoding::StreamingDecoder::new(TORN).unwrap();
    std::io::copy(&mut torn, &mut File::create(folder.path().join("log/db")).unwrap()).unwrap();

    let refusal = support::open(folder.path()).err().expect("it is refused").to_string();
    assert!(refusal.contains("the database is damaged, and a read of it does not end"), "{refusal}");
    assert!(refusal.contains("this member must not vote"), "{refusal}");
}
