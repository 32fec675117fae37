//! Prints data to stdout in the chosen format.

pub(crate) mod format;
pub(crate) mod prompt;
pub(crate) mod stderr;
pub(crate) mod suggestions;
pub(crate) mod terminal;

use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal, Write};

use serde::Serialize;

use crate::failure::{self, Exit, Failure};
pub(crate) use format::Format;

/// The flag that every command has which prints data.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Output {
    /// Output format: table, json, yaml or name
    #[arg(
        short = 'o',
        long = "output",
        value_name = "FORMAT",
        value_enum,
        default_value = "table",
        hide_possible_values = true
    )]
    pub(crate) format: Format,
}

/// Data that can be printed in every format.
pub(crate) trait Data: Serialize {
    /// Whether its text for people is a file, which a pipe gets as it was written.
    const IS_FILE: bool = false;

    /// The text for people. It ends with a line break unless it is empty.
    fn table(&self) -> String;

    /// The name of each item.
    fn names(&self) -> Vec<String>;
}

/// Converts data to text in a format.
pub(crate) fn text(data: &impl Data, format: Format) -> Result<String, Failure> {
    Ok(match format {
        Format::Table => data.table(),
        Format::Json => serde_json::to_string_pretty(data).map_err(json_failure)? + "\n",
        Format::Yaml => match serde_saphyr::to_string(data).map_err(yaml_failure)? {
            yaml if terminal::is_plain(&yaml) => yaml,
            // An escape counts only between double quotes. JSON has those, and is valid YAML.
            _ => text(data, Format::Json)?,
        },
        Format::Name => lines(data.names()),
    })
}

// `text` is compiled once for each type of data. These parts of it are compiled only once.

pub(crate) fn json_failure(error: serde_json::Error) -> Failure {
    Failure::internal(format!("the answer cannot be written as JSON: {error}"))
}

fn yaml_failure(error: impl Display) -> Failure {
    Failure::internal(format!("the answer cannot be written as YAML: {error}"))
}

/// Ends each text with a line break.
pub(crate) fn lines(texts: Vec<String>) -> String {
    texts.into_iter().map(|text| text + "\n").collect()
}

/// Prints data. The command has then succeeded.
pub(crate) fn print<D: Data>(data: &D, output: Output) -> Result<Exit, Failure> {
    let text = text(data, output.format)?;
    if D::IS_FILE && output.format == Format::Table && !io::stdout().is_terminal() {
        return emit_unescaped(&text).map(|()| Exit::Done).map_err(failure::io("stdout"));
    }
    print_text(&text)
}

/// Prints a text that has only one format. The command has then succeeded.
pub(crate) fn print_text(text: &str) -> Result<Exit, Failure> {
    write(text)?;
    Ok(Exit::Done)
}

/// Writes to stdout and flushes. If the reader has closed the pipe, ends the process without an error.
pub(crate) fn write(text: &str) -> Result<(), Failure> {
    emit(text).map_err(failure::io("stdout"))
}

fn emit(text: &str) -> io::Result<()> {
    suggestions::note(text);
    // Pipes get escaped text too, because they end in pagers, tickets and logs.
    emit_unescaped(&terminal::safe(text))
}

fn emit_unescaped(text: &str) -> io::Result<()> {
    let mut stdout = anstream::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => std::process::exit(0),
        written => written,
    }
}

/// Writes JSON to stdout as it is made, for answers that are too large to be kept whole.
pub(crate) fn write_json(data: &impl Serialize) -> Result<(), Failure> {
    let mut pieces = LineChunkWriter { buffer: Vec::new(), emit };
    let written = serde_json::to_writer_pretty(&mut pieces, data).map_err(io::Error::from);
    written
        .and_then(|()| pieces.write_all(b"\n"))
        .and_then(|()| pieces.flush())
        .map_err(failure::io("stdout"))
}

const MIN_CHUNK_BYTES: usize = 64 << 10;

/// Writes text in chunks of whole lines, so that no character is split.
struct LineChunkWriter<F> {
    buffer: Vec<u8>,
    emit: F,
}

impl<F: FnMut(&str) -> io::Result<()>> Write for LineChunkWriter<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= MIN_CHUNK_BYTES
            && let Some(end) = self.buffer.iter().rposition(|byte| *byte == b'\n')
        {
            let rest = self.buffer.split_off(end + 1);
            self.flush()?;
            self.buffer = rest;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let piece = std::mem::take(&mut self.buffer);
        (self.emit)(&String::from_utf8_lossy(&piece))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Data for Vec<String> {
        fn table(&self) -> String {
            self.concat()
        }

        fn names(&self) -> Vec<String> {
            self.clone()
        }
    }

    #[test]
    fn programs_read_escaped_text_as_it_was() {
        for value in ["a\rb", "a\u{9b}b\u{7f}", "a\\\u{202e}b", "a\n\u{2028}b"] {
            let data = vec![value.to_owned()];
            let printed = |format| terminal::safe(&text(&data, format).unwrap()).into_owned();
            assert_eq!(serde_json::from_str::<Vec<String>>(&printed(Format::Json)).unwrap(), data);
            assert_eq!(serde_saphyr::from_str::<Vec<String>>(&printed(Format::Yaml)).unwrap(), data);
        }
    }

    #[test]
    fn a_long_answer_is_passed_on_in_pieces_of_whole_lines() {
        let data: Vec<_> = (0..20_000).map(|number| format!("größer als {number}")).collect();
        let mut pieces = Vec::new();
        let emit = |piece: &str| {
            pieces.push(piece.to_owned());
            Ok(())
        };
        let mut writer = LineChunkWriter { buffer: Vec::new(), emit };
        serde_json::to_writer_pretty(&mut writer, &data).unwrap();
        writer.flush().unwrap();
        assert!(pieces.len() > 5 && pieces.iter().all(|piece| piece.len() < 2 * MIN_CHUNK_BYTES));
        assert_eq!(pieces.concat(), serde_json::to_string_pretty(&data).unwrap());
    }
}
