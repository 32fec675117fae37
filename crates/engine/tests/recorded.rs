//! Applies logs that the released engines have applied, and compares every reply, event and state with theirs. A member
//! that computes anything else diverges from the members of that release. `recorded/README.md` describes the logs.

mod log;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::Read;
use std::mem::discriminant;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use baton_engine::event::Event;
use baton_engine::{Batch, Reply, State};
use baton_storage::codec;

use self::log::{Bytes, Entry, Log, Stored, decode, encode, new_events};

/// How many differences are shown in full.
const MAX_SHOWN: usize = 5;

#[test]
fn cluster_version_1_is_applied_as_by_its_release() {
    check_release("dbfd70a");
}

#[test]
fn cluster_version_2_is_applied_as_by_its_release() {
    check_release("f299269");
}

#[test]
fn cluster_version_3_is_applied_as_by_its_release() {
    check_release("3662e67");
}

#[test]
fn cluster_version_4_is_applied_as_by_its_release() {
    check_release("9ead692");
}

#[test]
fn cluster_version_5_is_applied_as_by_its_release() {
    check_release("79f45e1");
}

#[test]
fn cluster_version_6_is_applied_as_by_its_release() {
    check_release("cc7d60e");
}

#[test]
fn cluster_version_7_is_applied_as_by_its_release() {
    check_release("4034e90");
}

fn read(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded").join(name)).unwrap()
}

/// The lines of a list, without its comments.
fn read_list(name: &str) -> Vec<String> {
    let text = String::from_utf8(read(name)).unwrap();
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned).collect()
}

fn check_release(commit: &str) {
    let compressed = read(&format!("{commit}.zst"));
    let mut bytes = Vec::new();
    ruzstd::decoding::StreamingDecoder::new(&compressed[..]).unwrap().read_to_end(&mut bytes).unwrap();
    let logs: Vec<Log> = codec::decode_body(&bytes).unwrap();
    assert!(!logs.is_empty());

    let reworded = read_list("reworded.txt");
    let mut known = read_list("differences.txt");
    known.retain(|line| line.starts_with(commit));
    let mut unknown = Vec::new();
    for log in &logs {
        let Some(Difference { index, text }) = replay(log, &reworded) else { continue };
        let line = format!("{commit} {} {index}", log.name);
        if let Some(position) = known.iter().position(|known| *known == line) {
            known.remove(position);
        } else if unknown.len() < MAX_SHOWN {
            unknown.push(format!("{line}\n{text}\n"));
        } else {
            unknown.push(line);
        }
    }
    assert!(unknown.is_empty(), "{} of {} logs differ:\n\n{}", unknown.len(), logs.len(), unknown.join("\n"));
    assert!(known.is_empty(), "these differences are gone; remove them from differences.txt: {known:?}");
}

/// How a replay differs from the release's.
struct Difference {
    /// The first entry with another reply, event or state.
    index: u64,
    text: String,
}

fn replay(log: &Log, reworded: &[String]) -> Option<Difference> {
    let mut state = Stored(State::new(log.first_version));
    let mut seen = BTreeMap::new();
    let mut bytes = Bytes::default();
    let mut first = None;
    let mut text = String::new();
    for entry in &log.entries {
        let batch: Batch = decode(entry.batch_version, &entry.batch);
        let place =
            || format!("index {}, version {}: {:.600}", entry.index, entry.version, format!("{batch:?}"));
        let compared = catch_unwind(AssertUnwindSafe(|| {
            let replies = state.0.apply(entry.index, &batch);
            compare_replies(entry, replies, reworded)?;
            compare_events(entry, new_events(&state.0, &mut seen))
        }));
        if let Err(what) = compared.unwrap_or_else(|_| Err("  the engine panics".into())) {
            return Some(Difference {
                index: first.unwrap_or(entry.index),
                text: format!("{text}{}\n{what}", place()),
            });
        }
        bytes = encode(entry.version, &state);
        if first.is_none() && crc32fast::hash(&bytes.0).to_le_bytes() != entry.state_checksum {
            // The replay continues, because a later event or the final state may show what differs.
            first = Some(entry.index);
            text = format!("{}\n  the state differs first after this entry\n", place());
        }
    }
    if bytes != log.final_state {
        first = first.or(log.entries.last().map(|entry| entry.index));
        text += &format_final_states(&log.final_state.0, &bytes.0);
    }
    first.map(|index| Difference { index, text })
}

/// If a rejection's text has one of the `reworded` parts, only its kind is compared.
fn compare_replies(entry: &Entry, mut actual: Vec<Reply>, reworded: &[String]) -> Result<(), String> {
    let expected: Vec<Reply> = entry.replies.iter().map(|reply| decode(entry.version, reply)).collect();
    for pair in expected.iter().zip(&mut actual) {
        if let (Err(expected), Err(actual)) = pair
            && discriminant(expected) == discriminant(actual)
            && reworded.iter().any(|part| expected.to_string().contains(part))
        {
            actual.clone_from(expected);
        }
    }
    compare_lists("reply", &expected, &actual)
}

fn compare_events(entry: &Entry, actual: Vec<(String, Event)>) -> Result<(), String> {
    let read = |run: &String, bytes: &Bytes| (run.clone(), decode::<Event>(entry.version, bytes));
    let expected: Vec<_> = entry.events.iter().map(|(run, bytes)| read(run, bytes)).collect();
    // Written and read again, because members can differ only in the fields that the version stores.
    let actual = actual.into_iter().map(|(run, event)| read(&run, &encode(entry.version, &Stored(event))));
    compare_lists("event", &expected, &actual.collect::<Vec<_>>())
}

fn compare_lists<T: PartialEq + Debug>(kind: &str, expected: &[T], actual: &[T]) -> Result<(), String> {
    if expected == actual {
        return Ok(());
    }
    let same = count_equal(expected, actual);
    Err(format!("  expected {kind}: {:?}\n  actual {kind}:   {:?}", expected.get(same), actual.get(same)))
}

/// Shows the bytes around the first difference. The names and texts among them tell which part of the state it is.
fn format_final_states(expected: &[u8], actual: &[u8]) -> String {
    let same = count_equal(expected, actual);
    let after = |bytes: &[u8]| bytes[same..bytes.len().min(same + 100)].escape_ascii().to_string();
    let before = expected[same.saturating_sub(100)..same].escape_ascii();
    format!(
        "the final state differs from byte {same} on\n  after:    {before}\n  expected: {}\n  actual:   {}",
        after(expected),
        after(actual)
    )
}

fn count_equal<T: PartialEq>(left: &[T], right: &[T]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left == right).count()
}
