//! Reads and writes EDN, the data format of Jepsen's tools, as JSON values. Map keys are written as keywords. Types
//! that JSON lacks are converted: a keyword to its text, a set or a list to an array, a tagged value to the value.

use std::fmt::Write as _;

use anyhow::{Context as _, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Number, Value};

/// Encodes a value as one line of EDN.
pub(crate) fn encode(value: &Value) -> String {
    match value {
        Value::Null => "nil".into(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::String(value) => encode_string(value),
        Value::Array(values) => format!("[{}]", values.iter().map(encode).collect::<Vec<_>>().join(" ")),
        Value::Object(map) => {
            let entry = |(key, value): (&String, &Value)| format!("{} {}", encode_key(key), encode(value));
            format!("{{{}}}", map.iter().map(entry).collect::<Vec<_>>().join(", "))
        }
    }
}

/// Encodes each item as one line.
pub(crate) fn encode_lines(items: &[impl Serialize]) -> anyhow::Result<String> {
    items.iter().map(|item| Ok(encode(&serde_json::to_value(item)?) + "\n")).collect()
}

fn encode_string(value: &str) -> String {
    let mut text = String::from('"');
    for letter in value.chars() {
        match letter {
            '"' => text.push_str("\\\""),
            '\\' => text.push_str("\\\\"),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            letter if letter.is_control() => {
                let _ = write!(text, "\\u{:04x}", u32::from(letter));
            }
            letter => text.push(letter),
        }
    }
    text + "\""
}

fn encode_key(key: &str) -> String {
    if is_symbol(key) { format!(":{key}") } else { encode_string(key) }
}

/// Whether a key can be written as a keyword.
fn is_symbol(key: &str) -> bool {
    key.starts_with(|first: char| first.is_ascii_alphabetic())
        && key.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.?!*".contains(letter))
}

/// Every value in a text, one after the other.
///
/// # Errors
/// If the text is not EDN. The error names the line.
pub(crate) fn read_all(text: &str) -> anyhow::Result<Vec<Value>> {
    let mut reader = Reader { text, at: 0 };
    let mut values = Vec::new();
    while reader.skip_blank()?.is_some() {
        values.push(reader.value().with_context(|| format!("not EDN, in line {}", reader.line()))?);
    }
    Ok(values)
}

/// The first value in a text.
///
/// # Errors
/// If the text is not EDN, or the value is of another type.
pub(crate) fn read_first<T: DeserializeOwned>(text: &str) -> anyhow::Result<T> {
    Ok(serde_json::from_value(read_all(text)?.into_iter().next().unwrap_or_default())?)
}

struct Reader<'a> {
    text: &'a str,
    at: usize,
}

impl Reader<'_> {
    fn line(&self) -> usize {
        1 + self.text[..self.at.min(self.text.len())].matches('\n').count()
    }

    fn peek(&self) -> Option<char> {
        self.text[self.at..].chars().next()
    }

    fn next(&mut self) -> anyhow::Result<char> {
        let letter = self.peek().context("the text ends too soon")?;
        self.at += letter.len_utf8();
        Ok(letter)
    }

    /// Skips whitespace, comments and discarded values, and returns the next character.
    fn skip_blank(&mut self) -> anyhow::Result<Option<char>> {
        loop {
            match self.peek() {
                Some(letter) if letter.is_whitespace() || letter == ',' => self.at += letter.len_utf8(),
                Some(';') => {
                    let rest = &self.text[self.at..];
                    self.at += rest.find('\n').unwrap_or(rest.len());
                }
                Some('#') if self.text[self.at..].starts_with("#_") => {
                    self.at += 2;
                    self.value()?;
                }
                other => return Ok(other),
            }
        }
    }

    fn value(&mut self) -> anyhow::Result<Value> {
        match self.skip_blank()?.context("the text ends too soon")? {
            '{' => self.map(),
            '[' => self.sequence(']'),
            '(' => self.sequence(')'),
            '"' => self.string(),
            '#' => self.read_dispatch(),
            ':' => {
                self.at += 1;
                Ok(Value::String(self.token().to_owned()))
            }
            '\\' => {
                self.at += 1;
                let letter = self.next()?;
                let rest = self.token();
                Ok(Value::String(format!("{letter}{rest}")))
            }
            _ => self.atom(),
        }
    }

    fn read_dispatch(&mut self) -> anyhow::Result<Value> {
        self.at += 1;
        if self.peek() == Some('{') {
            return self.sequence('}');
        }
        self.token();
        self.value()
    }

    fn sequence(&mut self, end: char) -> anyhow::Result<Value> {
        self.at += 1;
        let mut values = Vec::new();
        while self.skip_blank()? != Some(end) {
            values.push(self.value()?);
        }
        self.at += 1;
        Ok(Value::Array(values))
    }

    fn map(&mut self) -> anyhow::Result<Value> {
        self.at += 1;
        let mut map = Map::new();
        while self.skip_blank()? != Some('}') {
            let key = match self.value()? {
                Value::String(key) => key,
                other => encode(&other),
            };
            map.insert(key, self.value()?);
        }
        self.at += 1;
        Ok(Value::Object(map))
    }

    fn string(&mut self) -> anyhow::Result<Value> {
        self.at += 1;
        let mut found = String::new();
        loop {
            match self.next()? {
                '"' => return Ok(Value::String(found)),
                '\\' => found.push(self.read_escape()?),
                letter => found.push(letter),
            }
        }
    }

    fn read_escape(&mut self) -> anyhow::Result<char> {
        Ok(match self.next()? {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'u' => {
                let mut code = 0;
                for _ in 0..4 {
                    code = code * 16 + self.next()?.to_digit(16).context("\\u wants four digits")?;
                }
                char::from_u32(code).context("\\u names no letter")?
            }
            other => other,
        })
    }

    fn token(&mut self) -> &str {
        let rest = &self.text[self.at..];
        let end = rest.find(|letter: char| letter.is_whitespace() || ",;()[]{}\"".contains(letter));
        let end = end.unwrap_or(rest.len());
        self.at += end;
        &rest[..end]
    }

    fn atom(&mut self) -> anyhow::Result<Value> {
        let token = self.token();
        Ok(match token {
            "" => bail!("an unexpected letter"),
            "nil" => Value::Null,
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            _ => {
                let digits = token.trim_end_matches(['N', 'M']);
                let whole = digits.parse::<i64>().map(Number::from);
                let number = whole.or_else(|_| digits.parse::<u64>().map(Number::from)).ok();
                let number = number.or_else(|| Number::from_f64(digits.parse().ok()?));
                number.map_or_else(|| token.into(), Value::Number)
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_was_written_is_read_again() {
        let value = json!({"index": 3, "value": ["run-1", null, true, -4, 1.5, "a \"b\"\n"], "odd key": {}});
        assert_eq!(read_all(&encode(&value)).unwrap(), [value]);
    }

    #[test]
    fn histories_of_others_are_read() {
        let text = "; Jepsen\n{:type :ok, :f :read, :value [1 #{2 3}], :time 5N} #jepsen.Op{:process :nemesis} #_ x (1 2)";
        let read = read_all(text).unwrap();
        assert_eq!(read[0], json!({"type": "ok", "f": "read", "value": [1, [2, 3]], "time": 5}));
        assert_eq!(read[1..], [json!({"process": "nemesis"}), json!([1, 2])]);
    }

    #[test]
    fn a_mistake_is_named_with_its_line() {
        let error = format!("{:#}", read_all("1\n{:a").unwrap_err());
        assert!(error.contains("line 2") && error.contains("too soon"), "{error}");
    }
}
