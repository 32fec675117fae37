//! Reads a request: an array of strings, or an inline command. Pure.

const MAX_REQUEST_BYTES: usize = 16 << 10;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    /// More bytes may complete it.
    Partial,
    Invalid,
}

/// The words of the first request, and its length in bytes.
pub(super) fn parse(input: &[u8]) -> Result<(Vec<String>, usize), Unreadable> {
    let allowed = &input[..input.len().min(MAX_REQUEST_BYTES)];
    let mut rest = allowed;
    let words = if rest.starts_with(b"*") {
        take_array(&mut rest)
    } else {
        take_line(&mut rest).and_then(|line| split(&line).ok_or(Unreadable::Invalid))
    };
    match words {
        Err(_) if allowed.len() == MAX_REQUEST_BYTES => Err(Unreadable::Invalid),
        words => Ok((words?, allowed.len() - rest.len())),
    }
}

fn take_line(rest: &mut &[u8]) -> Result<String, Unreadable> {
    let end = rest.iter().position(|byte| *byte == b'\n').ok_or(Unreadable::Partial)?;
    let line = String::from_utf8_lossy(&rest[..end]).trim_end_matches('\r').to_owned();
    *rest = &rest[end + 1..];
    Ok(line)
}

fn take_length(rest: &mut &[u8], sign: char) -> Result<usize, Unreadable> {
    let length = take_line(rest)?.strip_prefix(sign).and_then(|digits| digits.parse().ok());
    length.filter(|length| *length < MAX_REQUEST_BYTES).ok_or(Unreadable::Invalid)
}

fn take_array(rest: &mut &[u8]) -> Result<Vec<String>, Unreadable> {
    let words = (0..take_length(rest, '*')?).map(|_| {
        let length = take_length(rest, '$')?;
        let word = rest.split_off(..length + 2).ok_or(Unreadable::Partial)?;
        Ok(String::from_utf8_lossy(word.strip_suffix(b"\r\n").ok_or(Unreadable::Invalid)?).into_owned())
    });
    words.collect()
}

/// `None` if a quote stays open.
fn split(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut letters = line.chars().peekable();
    while let Some(letter) = letters.next() {
        let letter = match (quote, letter) {
            (None, ' ' | '\t') => {
                words.extend(word.take());
                continue;
            }
            (None, '"' | '\'') | (Some('"'), '"') | (Some('\''), '\'') => {
                quote = quote.xor(Some(letter));
                word.get_or_insert_default();
                continue;
            }
            (Some('\''), '\\') => letters.next_if_eq(&'\'').unwrap_or(letter),
            (Some(_), '\\') => match letters.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'x' => u8::from_str_radix(&String::from_iter(letters.by_ref().take(2)), 16).ok()?.into(),
                other => other,
            },
            _ => letter,
        };
        word.get_or_insert_default().push(letter);
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_read_in_both_forms_once_it_is_whole() {
        let table: [(&str, &[&str]); 6] = [
            ("*2\r\n$4\r\nAUTH\r\n$4\r\na\r\nb\r\n", &["AUTH", "a\r\nb"]),
            ("SENTINEL  master\tcache \r\n", &["SENTINEL", "master", "cache"]),
            ("PING\n", &["PING"]),
            ("AUTH \"a \\\"b\\x41\" 'c\\'\\d' \"\"\r\n", &["AUTH", "a \"bA", "c'\\d", ""]),
            ("\r\n", &[]),
            ("*0\r\n", &[]),
        ];
        for (request, words) in table {
            let (read, length) = parse(format!("{request}PING\r\n").as_bytes()).unwrap();
            assert_eq!(read, words);
            assert_eq!(length, request.len());
            for end in 0..request.len() {
                assert_eq!(parse(&request.as_bytes()[..end]), Err(Unreadable::Partial), "{request} to {end}");
            }
        }
    }

    #[test]
    fn a_request_that_is_broken_or_too_long_is_invalid() {
        let long = "a".repeat(MAX_REQUEST_BYTES) + "\n";
        for request in
            ["PING \"a\r\n", "*x\r\n", "*1\r\n:1\r\n", "*1\r\n$1\r\nabc", "*1\r\n$99999\r\n", &long]
        {
            assert_eq!(parse(request.as_bytes()), Err(Unreadable::Invalid), "{request}");
        }
    }
}
