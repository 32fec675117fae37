//! Shell syntax: quotes names for commands that people copy, and finds errors in scripts.

mod programs;

pub use programs::{Needs, programs};

use crate::document::odd_space;

/// Quotes a text as one shell word, if necessary.
pub fn quoted(text: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_/.:,@%+=".contains(letter);
    match !text.is_empty() && text.chars().all(plain) {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// The first word that contains a character which only looks like a space, and that character's name. Ignores quotes,
/// comments and here-documents.
pub(crate) fn joined_by_odd_space(script: &str) -> Option<(&str, &'static str)> {
    if script.is_ascii() {
        return None;
    }
    let (mut quote, mut is_comment, mut start) = (None, false, 0);
    for (at, letter) in script.char_indices() {
        match (quote, letter) {
            (_, '\n') if is_comment => is_comment = false,
            _ if is_comment => continue,
            (Some(end), _) if letter == end => quote = None,
            (Some(_), _) => {}
            (None, '\'' | '"') => quote = Some(letter),
            (None, '#') if start == at => is_comment = true,
            (None, '<') if script[..at].ends_with('<') => return None,
            (None, _) if !letter.is_ascii() => {
                if let Some((_, name)) = odd_space(&script[at..at + letter.len_utf8()]) {
                    let word = script[start..].split([' ', '\t', '\n']).next()?;
                    return Some((word, name));
                }
            }
            _ => {}
        }
        if letter.is_ascii_whitespace() {
            start = at + 1;
        }
    }
    None
}

/// The places of each `${` that a shell replaces. It leaves those alone that are in single quotes, in a comment, in a quoted
/// here-document or after a backslash.
pub(crate) fn expansions(script: &str) -> Vec<usize> {
    let bytes = script.as_bytes();
    // A `<<` without an end marker is not a here-document, as in `$((1 << 2))`. Looking for the ends takes time.
    const MAX_WITHOUT_END: usize = 10;
    let (mut found, mut at, mut open) = (Vec::new(), 0, Vec::new());
    let (mut documents, mut without_end) = (Vec::new(), 0);
    while at < bytes.len() {
        let is_quoted = open.last() == Some(&b'"');
        let rest = &bytes[at..];
        let starts_word = at == 0 || b" \t\n;&|(".contains(&bytes[at - 1]);
        at += match rest[0] {
            b'\\' => 2,
            b'$' if rest.starts_with(b"$$") => 2,
            b'$' if rest.starts_with(b"${") => {
                found.push(at);
                2
            }
            b'$' if rest.starts_with(b"$(") => {
                open.push(b')');
                2
            }
            b'"' | b')' if open.last() == Some(&rest[0]) => {
                open.pop();
                1
            }
            b'"' => {
                open.push(b'"');
                1
            }
            b'(' if open.last() == Some(&b')') => {
                open.push(b')');
                1
            }
            b'\'' if !is_quoted => 2 + length_until(&rest[1..], b'\''),
            b'#' if !is_quoted && starts_word => length_until(rest, b'\n'),
            b'<' if !is_quoted && rest.starts_with(b"<<<") => 3,
            b'<' if !is_quoted && rest.starts_with(b"<<") => {
                documents.extend(HereDocument::after(&script[at + 2..]));
                2
            }
            b'\n' if !documents.is_empty() => {
                let mut length = 1;
                for document in documents.drain(..).take(MAX_WITHOUT_END - without_end) {
                    let own = document.read(&script[at + length..], at + length, &mut found);
                    without_end += usize::from(own == 0);
                    length += own;
                }
                length
            }
            _ => 1,
        };
    }
    found
}

fn length_until(bytes: &[u8], end: u8) -> usize {
    bytes.iter().position(|byte| *byte == end).unwrap_or(bytes.len())
}

/// A here-document (`<<END`) in a script.
struct HereDocument {
    end: String,
    is_quoted: bool,
}

impl HereDocument {
    fn after(text: &str) -> Option<Self> {
        let word = text.trim_start_matches(['-', ' ', '\t']);
        let word = word.split([' ', '\t', '\n', ';', '&', '|', ')', '<', '>']).next()?;
        let end = word.replace(['\'', '"', '\\'], "");
        (!end.is_empty()).then(|| Self { is_quoted: end != word, end })
    }

    /// Its length, if it has an end. Adds the places that a shell replaces in it.
    fn read(&self, text: &str, start: usize, found: &mut Vec<usize>) -> usize {
        let mut length = 0;
        for line in text.split_inclusive('\n') {
            if line.trim() == self.end {
                let body = &text[..length];
                let places = body.match_indices("${").map(|(place, _)| place);
                let replaced = places.filter(|place| !self.is_quoted && !body[..*place].ends_with('\\'));
                found.extend(replaced.map(|place| start + place));
                return length + line.len();
            }
            length += line.len();
        }
        0
    }
}

/// Whether no shell accepts what follows a `${`: a variable's name has neither a dot nor a brace in it.
pub(crate) fn is_bad_substitution(after: &str) -> bool {
    let rest = after.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_');
    after.starts_with('{') || rest.len() < after.len() && rest.starts_with('.')
}

#[cfg(test)]
mod tests {
    use super::{expansions, joined_by_odd_space, quoted};

    /// `dash` and `bash` both complain of the first ones, and take the others.
    #[test]
    fn a_shell_replaces_what_it_does_not_quote() {
        for replaced in [
            "echo ${a.b}",
            "echo \"it's ${a.b}\"",
            "echo 'a' ${a.b}",
            "echo a#b ${a.b}",
            "cat <<E\nit's ${a.b}\nE\n",
            "echo \"$(echo ${a.b})\"",
            "echo $((1<<2)) ${a.b}",
        ] {
            assert_eq!(expansions(replaced), [replaced.find("${").unwrap()], "{replaced}");
        }
        for kept in [
            "echo '${a.b}'",
            "echo \\${a.b}",
            "echo \"\\${a.b}\"",
            "true # ${a.b}",
            "cat <<'E'\n${a.b}\nE\n",
            "echo \"$(echo '${a.b}')\"",
            "echo $${a.b}",
        ] {
            assert_eq!(expansions(kept), [0; 0], "{kept}");
        }
        assert_eq!(expansions("cat <<'E'\n${a.b}\nE\necho ${c.d}"), [24]);
    }

    #[test]
    fn a_space_that_is_none_joins_words() {
        let name = "a no-break space";
        assert_eq!(joined_by_odd_space("cd /srv && ls\u{a0}-la x"), Some(("ls\u{a0}-la", name)));
        assert_eq!(joined_by_odd_space("# it's\n\u{a0}true"), Some(("\u{a0}true", name)));
        for fine in
            ["echo ü", "echo '10\u{a0}km'", "echo \"10\u{a0}km\"", "a # 10\u{a0}km", "cat <<E\n10\u{a0}km\nE"]
        {
            assert_eq!(joined_by_odd_space(fine), None, "{fine}");
        }
    }

    #[test]
    fn what_a_shell_would_change_is_quoted() {
        for plain in ["promote", "move-db/promote", "10.0.0.1:7001", "a_b"] {
            assert_eq!(quoted(plain), plain);
        }
        assert_eq!(quoted("restore[shard 1]"), "'restore[shard 1]'");
        assert_eq!(quoted("Ann's"), r"'Ann'\''s'");
        assert_eq!((quoted(""), quoted("$HOME")), ("''".into(), "'$HOME'".into()));
    }
}
