//! Reads the outputs that a step wrote to the file `BATON_OUTPUT`: lines `key=value`, or `key<<END`, further lines and
//! `END`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

const MAX_KEYS: usize = 64;
/// Bytes of a key, and of the word that ends a value of several lines.
const MAX_NAME_LEN: usize = 100;
/// Bytes of all keys and values together. If a key is repeated, only its last value counts.
const MAX_TOTAL_LEN: usize = 16 * 1024;
/// Bytes of the whole file, which may repeat a key many times.
const MAX_FILE_LEN: usize = 4 * 1024 * 1024;
/// How many problems are reported. A file may consist of nothing else.
const MAX_PROBLEMS: usize = 5;

/// The outputs, and a message for each output that is invalid or too long.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Outputs {
    pub(super) values: BTreeMap<String, String>,
    pub(super) problems: Vec<String>,
}

/// Reads the file. A missing file means no outputs.
pub(super) fn read(path: &Path) -> Outputs {
    // A step may have created something else there, such as a pipe, on which reading would block forever.
    if !fs::symlink_metadata(path).is_ok_and(|meta| meta.is_file()) {
        return Outputs::default();
    }
    let mut bytes = Vec::new();
    let limit = MAX_FILE_LEN as u64 + 1;
    let problem = match File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes)) {
        Ok(length) if length <= MAX_FILE_LEN => return parse(&bytes),
        Ok(_) => format!("BATON_OUTPUT is longer than {MAX_FILE_LEN} bytes, and nothing of it is kept"),
        Err(error) => format!("BATON_OUTPUT cannot be read: {error}"),
    };
    Outputs { problems: vec![problem], ..Outputs::default() }
}

fn parse(bytes: &[u8]) -> Outputs {
    let mut outputs = Outputs::default();
    let mut lines = (1..).zip(bytes.split(|byte| *byte == b'\n'));
    while let Some((number, line)) = lines.next() {
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if line.trim_ascii().is_empty() {
            continue;
        }
        let read = match parse_block_start(line) {
            None => parse_key_value(line).and_then(|(key, value)| Ok((key, parse_value(value)?))),
            // Read its lines even if the key is invalid: none of them is an output by itself.
            Some((key, end)) => {
                let value = read_block(end, &mut lines);
                parse_key(key).and_then(|key| Ok((key, parse_value(&value?)?)))
            }
        };
        match read {
            Ok((key, value)) => drop(outputs.values.insert(key, value)),
            Err(why) => outputs.problems.push(format!("BATON_OUTPUT line {number} is left out: {why}")),
        }
        if outputs.problems.len() == MAX_PROBLEMS {
            outputs.problems.push("further lines were not read".into());
            break;
        }
    }
    outputs.enforce_limits();
    outputs
}

/// The parts of `key<<END`: the key and the end marker.
fn parse_block_start(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let at = line.windows(2).position(|two| two == b"<<")?;
    let (key, end) = (&line[..at], line[at + 2..].trim_ascii());
    (!key.contains(&b'=') && (1..=MAX_NAME_LEN).contains(&end.len())).then_some((key, end))
}

/// Joins the lines before the end marker.
fn read_block<'a>(
    end: &[u8],
    lines: &mut impl Iterator<Item = (usize, &'a [u8])>,
) -> Result<Vec<u8>, String> {
    let mut value: Vec<&[u8]> = Vec::new();
    for (_, line) in lines {
        if line.strip_suffix(b"\r").unwrap_or(line) == end {
            return Ok(value.join(&b'\n'));
        }
        value.push(line);
    }
    Err(format!("no line `{}` ends it", String::from_utf8_lossy(end)))
}

fn parse_key_value(line: &[u8]) -> Result<(String, &[u8]), String> {
    let at = line.iter().position(|byte| *byte == b'=');
    let at = at.ok_or("it is not key=value, nor between key<<END and END")?;
    Ok((parse_key(&line[..at])?, &line[at + 1..]))
}

fn parse_key(key: &[u8]) -> Result<String, String> {
    let (first, rest) = key.split_first().ok_or("the key is empty")?;
    let fits = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_' || *byte == b'-';
    if key.len() > MAX_NAME_LEN {
        return Err(format!("a key has {MAX_NAME_LEN} letters at most"));
    }
    match (first.is_ascii_alphabetic() || *first == b'_') && rest.iter().all(fits) {
        true => Ok(String::from_utf8_lossy(key).into_owned()),
        false => Err("a key begins with a letter or _ and continues with letters, digits, _ or -".into()),
    }
}

fn parse_value(value: &[u8]) -> Result<String, String> {
    match std::str::from_utf8(value) {
        Ok(text) if text.contains('\0') => Err("the value holds a NUL byte".into()),
        Ok(text) => Ok(text.to_owned()),
        Err(_) => Err("the value is not UTF-8".into()),
    }
}

impl Outputs {
    /// Removes outputs that exceed the limits.
    fn enforce_limits(&mut self) {
        let mut total = 0;
        let mut kept = BTreeMap::new();
        for (key, value) in std::mem::take(&mut self.values) {
            let length = key.len() + value.len();
            if kept.len() == MAX_KEYS {
                self.problems.push(format!("output {key} is left out: there are {MAX_KEYS} others"));
            } else if total + length > MAX_TOTAL_LEN {
                let bytes = value.len();
                let why = format!(
                    "it has {bytes} bytes, and the limit for all outputs of a step is {MAX_TOTAL_LEN}"
                );
                self.problems.push(format!("output {key} is left out: {why}"));
            } else {
                total += length;
                kept.insert(key, value);
            }
            if self.problems.len() > MAX_PROBLEMS {
                break;
            }
        }
        self.values = kept;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values<const N: usize>(expected: [(&str, &str); N]) -> BTreeMap<String, String> {
        BTreeMap::from(expected.map(|(key, value)| (key.to_owned(), value.to_owned())))
    }

    #[test]
    fn lines_become_outputs_and_the_last_one_wins() {
        let outputs = parse(b"lsn=0/30\n\n_a-1=x=y \r\nlsn=0/40\nempty=\nsum=1<<2");
        assert_eq!(
            outputs.values,
            values([("_a-1", "x=y "), ("empty", ""), ("lsn", "0/40"), ("sum", "1<<2")])
        );
        assert!(outputs.problems.is_empty());
    }

    #[test]
    fn a_value_may_have_several_lines() {
        let outputs = parse(b"cert<<END\n-----BEGIN-----\n\na=b\nEND\nempty<<.\n.\nn=1\n");
        assert_eq!(outputs.values, values([("cert", "-----BEGIN-----\n\na=b"), ("empty", ""), ("n", "1")]));
        assert!(outputs.problems.is_empty());
    }

    #[test]
    fn invalid_outputs_are_named_and_the_others_are_kept() {
        let outputs = parse(b"nonsense\n9=x\nok=1\nfolder=gr\xfcn\nzero=a\0b\n");
        assert_eq!(outputs.values, values([("ok", "1")]));
        assert_eq!(
            outputs.problems.join("\n"),
            "BATON_OUTPUT line 1 is left out: it is not key=value, nor between key<<END and END\n\
             BATON_OUTPUT line 2 is left out: a key begins with a letter or _ and continues with letters, digits, _ or -\n\
             BATON_OUTPUT line 4 is left out: the value is not UTF-8\n\
             BATON_OUTPUT line 5 is left out: the value holds a NUL byte"
        );
        let outputs = parse(b"a=1\nb<<END\nc=2\n");
        assert_eq!(outputs.values, values([("a", "1")]));
        assert_eq!(outputs.problems, ["BATON_OUTPUT line 2 is left out: no line `END` ends it"]);
    }

    #[test]
    fn a_long_file_is_read_to_its_end() {
        let report = "x".repeat(2 * MAX_TOTAL_LEN);
        let outputs = parse(format!("report={report}\nlag=12345\nafter=1\n").as_bytes());
        assert_eq!(outputs.values, values([("after", "1"), ("lag", "12345")]));
        let why =
            "output report is left out: it has 32768 bytes, and the limit for all outputs of a step is 16384";
        assert_eq!(outputs.problems, [why]);
        let often: String = (0..10_000).map(|percent| format!("done={percent}\n")).collect();
        assert_eq!(parse(often.as_bytes()), Outputs { values: values([("done", "9999")]), problems: vec![] });
    }

    #[test]
    fn the_number_of_outputs_is_limited() {
        let many: String = (0..100).map(|n| format!("k{n}=1\n")).collect();
        let outputs = parse(many.as_bytes());
        assert_eq!((outputs.values.len(), outputs.problems.len()), (MAX_KEYS, MAX_PROBLEMS + 1));
    }

    #[test]
    fn an_output_file_that_is_a_pipe_is_not_read() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(read(&folder.path().join("absent")), Outputs::default());
        assert_eq!(read(folder.path()), Outputs::default());
    }
}
