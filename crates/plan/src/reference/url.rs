//! Encodes a value for its place in a URL.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// `:` and `,` mean nothing after the host, and servers expect them unchanged in times and lists.
const SPECIAL: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b':').remove(b',');

/// The value as one segment of a path, or as one value of a query.
pub(super) fn encode(value: &str) -> String {
    match value {
        "." | ".." => value.replace('.', "%2E"),
        // A printed runbook marks its shell variables with this code point, which is no character.
        _ => {
            Vec::from_iter(value.split('\u{fdd0}').map(|part| utf8_percent_encode(part, SPECIAL).to_string()))
                .join("\u{fdd0}")
        }
    }
}
