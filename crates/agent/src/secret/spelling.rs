//! Finds a secret in text, however its characters are escaped, and across wrapped lines.

/// Replaces a secret in text.
pub(super) const MASK: &str = "***";

/// Bytes. A shorter secret is masked only as a word of its own, because the gaps in other words would spell it.
pub(super) const MIN_MASKED_IN_WORDS: usize = 4;

/// Replaces the secrets, of which the first that matches counts.
pub fn mask(text: &[u8], secrets: &[String]) -> Vec<u8> {
    let mut may_begin = [false; 256];
    for first in secrets.iter().filter_map(|secret| secret.chars().next()) {
        let escapes: &[u8] = if first.is_ascii_alphanumeric() { b"" } else { b"%\\+&'" };
        for byte in escapes.iter().chain(first.to_string().as_bytes().first()) {
            may_begin[usize::from(*byte)] = true;
        }
    }
    let (mut masked, mut rest) = (Vec::with_capacity(text.len()), text);
    while let Some(at) = rest.iter().position(|byte| may_begin[usize::from(*byte)]) {
        masked.extend_from_slice(&rest[..at]);
        let before = &text[..text.len() - rest.len() + at];
        let is_word =
            |after: &&[u8]| !before.last().into_iter().chain(after.first()).any(u8::is_ascii_alphanumeric);
        let find = |secret: &String| {
            after_secret(&rest[at..], secret)
                .filter(|after| secret.len() >= MIN_MASKED_IN_WORDS || is_word(after))
        };
        rest = match secrets.iter().find_map(find) {
            Some(after) => {
                masked.extend_from_slice(MASK.as_bytes());
                after
            }
            None => {
                masked.push(rest[at]);
                &rest[at + 1..]
            }
        };
    }
    masked.extend_from_slice(rest);
    masked
}

/// The rest of a text that begins with the secret.
fn after_secret<'a>(text: &'a [u8], secret: &str) -> Option<&'a [u8]> {
    // An escape can begin like the character itself, as `%25` does, so both readings are tried.
    [true, false].into_iter().find_map(|unescapes| {
        secret.chars().enumerate().try_fold(text, |text, (at, letter)| {
            let after = |text: &'a [u8]| {
                let escaped =
                    (unescapes && !letter.is_ascii_alphanumeric()).then(|| after_escape(text, letter));
                escaped.flatten().or_else(|| text.strip_prefix(letter.encode_utf8(&mut [0; 4]).as_bytes()))
            };
            after(text).or_else(|| {
                after_line_end(text).filter(|_| at > 0).and_then(|(line, said)| after(said).or(after(line)))
            })
        })
    })
}

/// The rest of a text that begins with an escape of this character: for a URL, JSON, a shell or HTML.
fn after_escape(text: &[u8], letter: char) -> Option<&[u8]> {
    if !text.first().is_some_and(|byte| b"%\\+&'".contains(byte)) {
        return None;
    }
    let named: &[&str] = match letter {
        ' ' => &["+"],
        '\n' => &["\\n"],
        '\r' => &["\\r"],
        '\t' => &["\\t"],
        '\'' => &["'\\''", "'\"'\"'", "&#39;", "&#x27;"],
        '"' => &["&quot;", "&#34;"],
        '&' => &["&amp;"],
        '<' => &["&lt;"],
        '>' => &["&gt;"],
        _ => &[],
    };
    let percent: String = letter.to_string().bytes().map(|byte| format!("%{byte:02x}")).collect();
    let unicode: String =
        letter.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect();
    let escapes = [percent, unicode, format!("\\{letter}")];
    named.iter().copied().chain(escapes.iter().map(String::as_str)).find_map(|escape| {
        let (start, rest) = text.split_at_checked(escape.len())?;
        start.eq_ignore_ascii_case(escape.as_bytes()).then_some(rest)
    })
}

/// The next line, if the text begins with a line end: whole, and without the stream and the time that stored output has.
fn after_line_end(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let line = text.strip_prefix(b"\r").unwrap_or(text).strip_prefix(b"\n")?;
    let said = match line {
        [b'1' | b'2', b' ', rest @ ..] => {
            rest.iter().position(|byte| !byte.is_ascii_digit()).and_then(|at| rest[at..].strip_prefix(b" "))
        }
        _ => None,
    };
    Some((line, said.unwrap_or(line)))
}
