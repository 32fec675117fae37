//! Parses lists as people and programs write them: items between commas or line ends, or in brackets as in JSON, YAML
//! and Python. `['s1', 's2']`, `[s1, s2]` and `s1,s2` are the same list.

use crate::fault::shortened;
use crate::since::Rules;
use crate::stored::NEWEST;

/// The items of a list, by the rules of this cluster version.
///
/// # Errors
/// If the text begins like a list in brackets but is not a valid one.
pub fn items(text: &str, version: u32) -> Result<Vec<String>, String> {
    if !Rules::of(version).has_parameter_syntax() {
        return Ok(parse_as_first_release(text));
    }
    match text.trim().strip_prefix('[').map(parse_bracketed) {
        Some(Ok(Some(items))) => Ok(items),
        Some(Err(wrong)) => {
            let start = shortened(text.trim());
            Err(format!("its list `{start}` {wrong}; write `a,b`, or `[\"a\", \"b\"]` as JSON has it"))
        }
        _ => Ok(split_items(text)),
    }
}

/// The items of a text that was accepted before. Unbalanced brackets are a part of the items.
pub(crate) fn parse_lenient(text: &str) -> Vec<String> {
    items(text, NEWEST).unwrap_or_else(|_| parse_as_first_release(text))
}

/// The list with commas, if the first release would read the original text differently.
pub(crate) fn rewrite_for_first_release(text: &str) -> Option<String> {
    let items = parse_lenient(text);
    (items != parse_as_first_release(text)).then(|| items.join(","))
}

/// Parses a list like the first release: it accepted brackets only for JSON, and reformatted numbers in it.
fn parse_as_first_release(text: &str) -> Vec<String> {
    let trimmed = text.trim();
    if trimmed.starts_with('[')
        && let Ok(values) = serde_json::from_str::<Vec<serde_json::Value>>(trimmed)
    {
        let plain = |value: serde_json::Value| match value {
            serde_json::Value::String(text) => text,
            other => other.to_string(),
        };
        return values.into_iter().map(plain).collect();
    }
    split_items(trimmed)
}

fn split_items(text: &str) -> Vec<String> {
    text.split([',', '\n']).map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

/// The items after an opening bracket. `None` if text follows the closing one: then the brackets are a part of the
/// items, as in `[::1]:80,[::2]:80`.
fn parse_bracketed(inner: &str) -> Result<Option<Vec<String>>, String> {
    let (mut items, mut rest) = (Vec::new(), inner.trim_start());
    loop {
        let item = match rest.chars().next() {
            None => return Err("has no `]` at its end".to_owned()),
            Some(']') => break,
            Some(',') => None,
            Some(quote @ ('"' | '\'')) => {
                let (item, after) = parse_quoted(rest, quote)?;
                rest = after.trim_start();
                if !rest.starts_with([',', ']']) && !rest.is_empty() {
                    return Err(format!("has no comma after the item `{}`", shortened(&item)));
                }
                Some(item)
            }
            Some(_) => {
                let end = bare_end(rest);
                let item = &rest[..end];
                rest = &rest[end..];
                Some(if item.starts_with(['{', '[']) {
                    compact_json(item)
                } else {
                    item.trim_end().to_owned()
                })
            }
        };
        items.extend(item);
        rest = rest.strip_prefix([',', '\n']).unwrap_or(rest).trim_start();
    }
    let is_address = matches!(items.as_slice(), [only] if only.parse::<std::net::Ipv6Addr>().is_ok());
    Ok((rest[1..].trim().is_empty() && !is_address).then_some(items))
}

/// The quoted text at the beginning, and the rest.
fn parse_quoted(text: &str, quote: char) -> Result<(String, &str), String> {
    let unclosed = || format!("has a {quote} that is not closed");
    let end = string_end(text, quote).ok_or_else(unclosed)?;
    let (written, rest) = text.split_at(end);
    let inner = &written[1..written.len() - 1];
    let item = match quote {
        '"' => serde_json::from_str(written).unwrap_or_else(|_| inner.to_owned()),
        // Python's escapes.
        _ => inner.replace("\\'", "'").replace("\\\\", "\\"),
    };
    Ok((item, rest))
}

/// The end of the quoted text at the beginning.
fn string_end(text: &str, quote: char) -> Option<usize> {
    let mut escaped = false;
    text.char_indices().skip(1).find_map(|(at, letter)| {
        let ends = letter == quote && !escaped;
        escaped = letter == '\\' && !escaped;
        ends.then_some(at + 1)
    })
}

/// The end of an unquoted item: a comma, a line end or a closing bracket that is not part of the item.
fn bare_end(text: &str) -> usize {
    let (mut open, mut at) = (0usize, 0);
    while let Some(letter) = text[at..].chars().next() {
        match letter {
            ',' | '\n' | ']' if open == 0 => return at,
            '"' if open > 0 => {
                let end = string_end(&text[at..], '"');
                at += end.unwrap_or(1);
                continue;
            }
            '[' | '{' => open += 1,
            ']' | '}' => open = open.saturating_sub(1),
            _ => {}
        }
        at += letter.len_utf8();
    }
    at
}

/// JSON without whitespace between its tokens.
fn compact_json(json: &str) -> String {
    let (mut packed, mut rest) = (String::new(), json);
    while let Some(letter) = rest.chars().next() {
        let end = match letter {
            '"' => string_end(rest, '"').unwrap_or(1),
            _ => letter.len_utf8(),
        };
        packed.extend((!letter.is_whitespace()).then_some(&rest[..end]));
        rest = &rest[end..];
    }
    packed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored::FIRST;

    fn shown(text: &str, version: u32) -> String {
        items(text, version).map_or_else(|wrong| wrong, |items| items.join("|"))
    }

    #[test]
    fn every_tool_s_way_to_write_a_list_is_read() {
        for list in [
            "s1,s2",
            " s1 , s2 ",
            "s1\ns2\n",
            r#"["s1", "s2"]"#,
            "['s1', 's2']",
            "[s1, s2]",
            "[s1,s2,]",
            "[\n  s1,\n  's2'\n]\n",
        ] {
            assert_eq!(shown(list, NEWEST), "s1|s2", "{list}");
        }
        assert_eq!(shown("[]", NEWEST), "");
        assert_eq!(shown("", NEWEST), "");
    }

    #[test]
    fn items_stay_as_they_are_written() {
        let written = "[1.10, 01, 0x10, True, FALSE, no, 12345678901234567890123, 2026-12-18, null]";
        assert_eq!(
            shown(written, NEWEST),
            "1.10|01|0x10|True|FALSE|no|12345678901234567890123|2026-12-18|null"
        );
        assert_eq!(shown("[1.10, 12345678901234567890123]", NEWEST), "1.10|12345678901234567890123");
        assert_eq!(shown(r#"["a\"b", 'it\'s', "it's", it's]"#, NEWEST), "a\"b|it's|it's|it's");
        assert_eq!(
            shown(r#"[{"id": 1, "n": "a, ]b"}, ["x", 2]]"#, NEWEST),
            r#"{"id":1,"n":"a, ]b"}|["x",2]"#
        );
    }

    #[test]
    fn brackets_of_the_items_stay() {
        assert_eq!(shown("[::1]:80,[::2]:80", NEWEST), "[::1]:80|[::2]:80");
        assert_eq!(shown("[::1]", NEWEST), "[::1]");
        assert_eq!(shown("a[0],b[1]", NEWEST), "a[0]|b[1]");
        assert_eq!(shown("[a[0], b]", NEWEST), "a[0]|b");
    }

    #[test]
    fn what_begins_like_a_list_and_is_none_is_refused() {
        let told = ["['s1', 's2'", "['s1 , s2]", "['s1' 's2']", "[s1"].map(|text| shown(text, NEWEST));
        insta::assert_snapshot!(told.join("\n"));
    }

    /// Members of the first release apply the same log entries, and must get the same items.
    #[test]
    fn a_cluster_of_the_first_version_reads_lists_as_it_did() {
        for (text, read) in [
            ("['s1', 's2']", "['s1'|'s2']"),
            ("[s1, s2]", "[s1|s2]"),
            ("[s1", "[s1"),
            (r#"["s1", 1.10, true, null, {"b": 1, "a": 2}]"#, r#"s1|1.1|true|null|{"a":2,"b":1}"#),
            ("s1,,s2\n", "s1|s2"),
        ] {
            assert_eq!(shown(text, FIRST), read);
        }
    }
}
