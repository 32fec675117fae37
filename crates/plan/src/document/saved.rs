//! Handles what editors, Windows and templating tools add to a plan's text.

use std::borrow::Cow;

/// Converts UTF-16 to UTF-8. Windows calls that encoding "Unicode". Returns all other bytes unchanged.
pub fn decoded(bytes: &[u8]) -> Cow<'_, [u8]> {
    let text = match bytes {
        [0xFF, 0xFE, ..] | [1..=255, 0, 1..=255, 0, ..] => String::from_utf16le(bytes),
        [0xFE, 0xFF, ..] | [0, 1..=255, 0, 1..=255, ..] => String::from_utf16be(bytes),
        _ => return bytes.into(),
    };
    text.map_or(bytes.into(), |text| text.into_bytes().into())
}

/// Removes empty documents before and after the real one, as templating tools leave them. All lines keep their numbers.
pub(super) fn without_empty_documents(source: &str) -> Cow<'_, str> {
    let mut markers = Vec::new();
    let mut at = 0;
    for line in source.split_inclusive('\n') {
        if line.trim_end() == "---" {
            markers.push((at, at + line.len()));
        }
        at += line.len();
    }
    let mut text = source;
    while let Some((start, after)) = markers.pop() {
        if !holds_nothing(&text[after..]) {
            markers.push((start, after));
            break;
        }
        text = &text[..start];
    }
    // The first `---` only starts the file. Each further one ends an empty document.
    let empty = markers.iter().take_while(|(start, _)| holds_nothing(&text[..*start])).count();
    if empty < 2 {
        return text.into();
    }
    let (before, rest) = text.split_at(markers[empty - 1].1);
    Cow::Owned("\n".repeat(before.matches('\n').count()) + rest)
}

/// Whether the text has only comments, blank lines and document markers.
pub(super) fn holds_nothing(text: &str) -> bool {
    let says_nothing = |line: &str| {
        let line = line.trim_start_matches('\u{feff}').trim();
        line.is_empty() || line.starts_with('#') || line == "---" || line == "..."
    };
    text.lines().all(says_nothing)
}

/// The first character that looks like a space or is invisible, but is not a space for YAML: its position and its name.
pub(crate) fn odd_space(line: &str) -> Option<(usize, &'static str)> {
    line.chars().enumerate().find_map(|(at, letter)| Some((at, space_name(letter)?)))
}

/// The number of characters that are checked in a line.
const MAX_CHECKED_CHARS: usize = 400;

/// [`odd_space`], but only where a space matters: before a line's text, or beside a `:` or a `-`.
pub(crate) fn odd_space_between(line: &str) -> Option<(usize, &'static str)> {
    if line.is_ascii() {
        return None;
    }
    let letters: Vec<char> = line.trim_start_matches('\u{feff}').chars().take(MAX_CHECKED_CHARS).collect();
    let is_text = |letter: &&char| !letter.is_whitespace() && space_name(**letter).is_none();
    let is_between = |at: usize| {
        let before = letters[..at].iter().rev().find(is_text);
        matches!(before, None | Some(':' | '-')) || letters[at..].iter().find(is_text) == Some(&':')
    };
    let odd = |at: usize| Some((at, space_name(letters[at])?));
    (0..letters.len()).filter_map(odd).find(|(at, _)| is_between(*at))
}

fn space_name(letter: char) -> Option<&'static str> {
    Some(match letter {
        '\u{a0}' | '\u{202f}' | '\u{2007}' => "a no-break space",
        '\u{2000}'..='\u{200a}' | '\u{205f}' => "a space of another width",
        '\u{3000}' => "a full-width space",
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{ad}' | '\u{feff}' => "an invisible character",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_orders_of_utf_16_are_read_with_and_without_their_mark() {
        let text = "a: ü\n";
        for (mark, order) in [
            ("\u{feff}", u16::to_le_bytes as fn(u16) -> [u8; 2]),
            ("\u{feff}", u16::to_be_bytes),
            ("", u16::to_le_bytes),
            ("", u16::to_be_bytes),
        ] {
            let marked = format!("{mark}{text}");
            let bytes: Vec<u8> = marked.encode_utf16().flat_map(order).collect();
            assert_eq!(decoded(&bytes), marked.as_bytes());
        }
        assert_eq!(decoded(b"a: b\n"), &b"a: b\n"[..]);
    }

    #[test]
    fn empty_documents_around_one_are_left_out() {
        for source in [
            "a: 1\n",
            "---\na: 1\n",
            "%YAML 1.2\n---\na: 1\n",
            "a: 1\n---\nb: 2\n",
            "---\na: 1\n---\nb: 2\n",
            "a: |\n  ---\n",
        ] {
            assert_eq!(without_empty_documents(source), source);
        }
        assert_eq!(without_empty_documents("a: 1\n---\n"), "a: 1\n");
        assert_eq!(without_empty_documents("a: 1\r\n---\r\n# end\r\n...\r\n---"), "a: 1\r\n");
        assert_eq!(without_empty_documents("---\n# Source: x\n---\na: 1\n---\n"), "\n\n\na: 1\n");
        assert_eq!(without_empty_documents("---\n"), "");
    }

    #[test]
    fn a_space_counts_where_it_separates() {
        assert_eq!(odd_space_between("kind:\u{a0}Plan"), Some((5, "a no-break space")));
        assert_eq!(odd_space_between("\u{a0}\u{a0}name: a"), Some((0, "a no-break space")));
        assert_eq!(odd_space_between("about: 10\u{a0}km"), None);
        assert_eq!(odd_space("about: 10\u{a0}km"), Some((9, "a no-break space")));
    }
}
