//! File names that are not UTF-8, as in old archives. They are encoded as text for the argument parser, and decoded
//! when the file is opened.

use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, TypedValueParser};

/// An invalid byte becomes the character with this code plus the byte. The range is in Unicode's private use area.
const ESCAPE_BASE: u32 = 0xf700;

/// Parses an argument that may name a file.
pub(crate) fn parser() -> impl TypedValueParser<Value = String> {
    OsStringValueParser::new().map(|name| text(&name))
}

/// Encodes a file name as the text of an argument.
pub(crate) fn text(name: &OsString) -> String {
    let mut text = String::new();
    for chunk in name.as_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().filter_map(|byte| char::from_u32(ESCAPE_BASE + u32::from(*byte))));
    }
    text
}

/// Decodes the path of a file from an argument.
pub(crate) fn path(text: &str) -> PathBuf {
    let as_written = PathBuf::from(text);
    let byte = |letter: char| {
        u8::try_from(u32::from(letter).checked_sub(ESCAPE_BASE)?).ok().filter(|byte| *byte > 127)
    };
    if as_written.exists() || !text.chars().any(|letter| byte(letter).is_some()) {
        return as_written;
    }
    let mut bytes = Vec::new();
    for letter in text.chars() {
        match byte(letter) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend(letter.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_comes_back() {
        for name in [&b"plan.yaml"[..], b"gr\xfcn.yaml", "grün.yaml".as_bytes(), b"\xff\xc3/\x80"] {
            let name = OsString::from_vec(name.to_vec());
            assert_eq!(path(&text(&name)), PathBuf::from(&name));
        }
    }
}
