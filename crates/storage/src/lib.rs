//! Durable storage. Only this crate uses sled and bincode.
//!
//! | question | where it is answered |
//! |---|---|
//! | How does a record get its magic number, version, length and checksum? | [`codec`] |
//! | When is a file durable? | [`mod@file`], [`sync`]; for sled, [`db`] |
//! | When is a log entry acknowledged? | `log/flusher`: after `log/journal` is synced; sled follows in the background |
//! | Where is the log synced, and in which format? | `log/journal`; the entries and their checksum chain are in `log/records` |
//! | How do entries get from the journal into sled after a crash? | `log/replay` |
//! | When is the space of purged entries freed? | `log/sweeper` |
//! | Which data is refused at a start, because it is damaged or went back in time? | `log/recover`, `log/fault`; `check_tree` in [`db`] |
//! | What happens when a disk hangs or fills up? | `log/watchdog`, [`ballast`] |
//! | Where are the vote and what a member knows of its peers? | [`hard_state`], [`peer_memory`], each in two [`slots`] |
//! | Where are records that are written once and rarely read? | [`archive`] |
//! | How are keys and large values laid out in sled? | [`layout`], [`table`] |
//! | Which bugs can be planted for the fault suite? | [`sabotage`] |

pub mod advice;
pub mod archive;
pub mod ballast;
pub mod codec;
pub mod db;
pub mod file;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod hard_state;
pub mod layout;
pub mod log;
pub mod peer_memory;
pub mod position;
pub mod sabotage;
pub mod slots;
pub mod sync;
pub mod table;
