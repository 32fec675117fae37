//! What steps write to stdout and stderr, for people who follow them or look for the cause of a failure:
//! `output/TOKEN` in the agent's data directory, written by the supervisor and without secrets.
//!
//! The first line is `baton-output 1 OFFSET`: the format, and how many bytes of the attempt's output are left out before.
//! Each line after it is `1` (stdout) or `2` (stderr), the milliseconds since the attempt began, and what the step
//! wrote. The last line has no newline if its writer died. A file that has grown to [`MAX_FILE_BYTES`] becomes
//! `TOKEN.old` and another one begins, so an attempt keeps its newest output.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::footprint::Footprint;

/// The size limit of one file. An attempt has at most two files.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// The size limit of all output files on this host. The oldest file is removed first.
const MAX_TOTAL_BYTES: u64 = 256 << 20;
/// The limit for the number of output files on this host.
const MAX_FILES: usize = 2000;
const FORMAT: &str = "baton-output 1";
/// A longer line is cut into several.
const MAX_LINE_BYTES: usize = 16 << 10;

/// A piece of an attempt's output.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Piece {
    /// Whether this host keeps any output of the attempt.
    pub is_kept: bool,
    /// Whole lines as they are stored.
    pub lines: String,
    /// Where the next piece begins.
    pub next: u64,
    /// What the attempt has used so far, while it is running.
    pub footprint: Option<Footprint>,
}

/// One of a step's streams.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stream {
    Stdout,
    Stderr,
}

/// Collects the output of one attempt. Most attempts write little and end soon: their reports have all of it, so no file
/// is created for them.
#[derive(Debug, Default)]
pub(crate) struct Collector {
    file: Option<File>,
    /// Bytes in the current file, without its first line.
    length: u64,
    /// Bytes of the attempt before the current file.
    before: u64,
    lines: String,
    /// The incomplete last lines of stdout and stderr.
    partial: [Vec<u8>; 2],
}

impl Collector {
    /// Buffers bytes of a stream, and splits them into lines.
    pub(crate) fn take(&mut self, stream: Stream, at_ms: u64, bytes: &[u8]) {
        let partial = &mut self.partial[stream as usize];
        partial.extend_from_slice(bytes);
        let mut rest = partial.as_slice();
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n').or(forced_line_end(rest.len())) {
            append_line(&mut self.lines, stream, at_ms, &rest[..=end]);
            rest = &rest[end + 1..];
        }
        partial.drain(..partial.len() - rest.len());
    }

    /// Whether these bytes can make a line so long that it is cut.
    pub(crate) fn may_cut(&self, stream: Stream, bytes: &[u8]) -> bool {
        forced_line_end(self.partial[stream as usize].len() + bytes.len()).is_some()
    }

    /// [`Self::take`] that masks first, so that no cut splits a secret.
    pub(crate) fn take_masked(
        &mut self,
        stream: Stream,
        at_ms: u64,
        bytes: &[u8],
        mask: impl Fn(&[u8]) -> Vec<u8>,
    ) {
        let partial = std::mem::take(&mut self.partial[stream as usize]);
        self.take(stream, at_ms, &mask(&[&partial, bytes].concat()));
    }

    /// Whether no complete line is buffered.
    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Whether there is a file already.
    pub(crate) fn is_open(&self) -> bool {
        self.file.is_some()
    }

    /// The size of the complete lines that are not written yet.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.lines.len()
    }

    /// Writes the buffered lines. `mask` hides secrets.
    ///
    /// # Errors
    /// Those of the file system. The step continues without a record of its output.
    pub(crate) fn write(&mut self, home: &Path, token: u64, mask: impl Fn(&str) -> String) -> io::Result<()> {
        let lines = mask(&std::mem::take(&mut self.lines));
        let path = output_path(home, token);
        if self.length + lines.len() as u64 > MAX_FILE_BYTES && self.file.take().is_some() {
            fs::rename(&path, rotated_path(&path))?;
            self.before += std::mem::take(&mut self.length);
        }
        if self.file.is_none() {
            fs::create_dir_all(home.join("output"))?;
            if token.is_multiple_of(16) {
                make_room(&home.join("output"))?;
            }
            let mut file = File::create(&path)?;
            writeln!(file, "{FORMAT} {}", self.before)?;
            self.file = Some(file);
        }
        if let Some(file) = &mut self.file {
            file.write_all(lines.as_bytes())?;
            self.length += lines.len() as u64;
        }
        Ok(())
    }

    /// Buffers the incomplete last lines as whole lines.
    pub(crate) fn finish(&mut self, at_ms: u64) {
        for stream in [Stream::Stdout, Stream::Stderr] {
            let line = std::mem::take(&mut self.partial[stream as usize]);
            if !line.is_empty() {
                append_line(&mut self.lines, stream, at_ms, &line);
            }
        }
    }
}

/// The rest of a line waits, because it may end with the beginning of a secret.
fn forced_line_end(length: usize) -> Option<usize> {
    (length > 2 * MAX_LINE_BYTES).then_some(MAX_LINE_BYTES - 1)
}

fn append_line(lines: &mut String, stream: Stream, at_ms: u64, line: &[u8]) {
    let text = String::from_utf8_lossy(line);
    let text = text.trim_end_matches(['\n', '\r']);
    lines.push_str(&format!("{} {at_ms} {text}\n", stream as usize + 1));
}

fn output_path(home: &Path, token: u64) -> PathBuf {
    home.join("output").join(token.to_string())
}

fn rotated_path(path: &Path) -> PathBuf {
    path.with_extension("old")
}

/// Removes the oldest files until there is room for others.
fn make_room(folder: &Path) -> io::Result<()> {
    let mut files: Vec<(SystemTime, u64, PathBuf)> = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        // Another supervisor may have removed it.
        if let Ok(metadata) = entry.metadata() {
            files.push((metadata.modified()?, metadata.len(), entry.path()));
        }
    }
    files.sort_unstable();
    let (mut bytes, mut count) = (files.iter().map(|(_, length, _)| length).sum::<u64>(), files.len());
    for (_, length, path) in files {
        if bytes <= MAX_TOTAL_BYTES && count <= MAX_FILES {
            break;
        }
        let _ = fs::remove_file(path);
        (bytes, count) = (bytes - length, count - 1);
    }
    Ok(())
}

/// Reads up to `most` bytes of an attempt's output, from `offset` on or from the first that is still there.
pub(crate) fn read(home: &Path, token: u64, offset: u64, most: usize) -> Piece {
    let path = output_path(home, token);
    let parts = [rotated_path(&path), path].into_iter().filter_map(|path| open_part(&path).ok());
    let mut piece = Piece { next: offset, ..Piece::default() };
    for (mut file, header, first) in parts {
        piece.is_kept = true;
        let from = piece.next.max(first);
        let mut bytes = Vec::new();
        let wanted = (most - piece.lines.len().min(most)) as u64;
        let read = file
            .seek(SeekFrom::Start(header + from - first))
            .and_then(|_| file.take(wanted).read_to_end(&mut bytes));
        let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if read.is_ok() && whole > 0 {
            piece.lines.push_str(&String::from_utf8_lossy(&bytes[..whole]));
            piece.next = from + whole as u64;
        }
        // The newer file follows only after all of the older one.
        if bytes.len() as u64 == wanted {
            break;
        }
    }
    piece
}

/// Opens an output file. Also returns the length of its first line, and the output offset of its second line.
fn open_part(path: &Path) -> io::Result<(File, u64, u64)> {
    let mut file = File::open(path)?;
    let mut start = [0; 64];
    let length = file.read(&mut start)?;
    let first = start[..length].split(|byte| *byte == b'\n').next().unwrap_or_default();
    let offset =
        std::str::from_utf8(first).ok().and_then(|line| line.strip_prefix(FORMAT)?.trim().parse().ok());
    let offset = offset.ok_or_else(|| io::Error::other("this is not the output of a step"))?;
    Ok((file, first.len() as u64 + 1, offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(home: &Path, most: usize) -> String {
        let (mut text, mut offset) = (String::new(), 0);
        loop {
            let piece = read(home, 7, offset, most);
            if piece.lines.is_empty() {
                return text;
            }
            (text, offset) = (text + &piece.lines, piece.next);
        }
    }

    #[test]
    fn lines_come_whole_in_order_and_without_secrets() {
        let home = tempfile::tempdir().unwrap();
        let mut collector = Collector::default();
        collector.take(Stream::Stdout, 5, b"one\ntw");
        collector.take(Stream::Stderr, 6, b"hush\n");
        assert!(!read(home.path(), 7, 0, 1000).is_kept);
        collector.write(home.path(), 7, |text| text.replace("hush", "***")).unwrap();
        collector.take(Stream::Stdout, 9, b"o\r\nend");
        collector.finish(11);
        collector.write(home.path(), 7, str::to_owned).unwrap();
        let text = "1 5 one\n2 6 ***\n1 9 two\n1 11 end\n";
        assert_eq!((all(home.path(), 1000), all(home.path(), 10)), (text.into(), text.into()));
    }

    #[test]
    fn the_cut_of_a_long_line_splits_no_secret() {
        for before in [MAX_LINE_BYTES - 2, 2 * MAX_LINE_BYTES - 1] {
            let mut collector = Collector::default();
            let mask = |text: &[u8]| String::from_utf8_lossy(text).replace("hush", "***").into_bytes();
            for piece in ["x".repeat(before) + "hu", "sh".to_owned() + &"y".repeat(3 * MAX_LINE_BYTES)] {
                collector.take_masked(Stream::Stdout, 1, piece.as_bytes(), mask);
            }
            collector.finish(2);
            assert!(!collector.lines.contains('h') && collector.lines.lines().count() > 2, "{before}");
        }
    }

    #[test]
    fn a_long_output_keeps_its_end() {
        let home = tempfile::tempdir().unwrap();
        let mut collector = Collector::default();
        let line = vec![b'x'; 1 << 10];
        for at_ms in 0..18_000 {
            // Short lines fill the rest of a piece after a long line.
            collector.take(Stream::Stdout, at_ms, &line[..at_ms as usize % line.len()]);
            collector.take(Stream::Stdout, at_ms, b"\n");
            if at_ms % 500 == 499 {
                collector.write(home.path(), 7, str::to_owned).unwrap();
            }
        }
        let text = all(home.path(), 1 << 20);
        assert!((MAX_FILE_BYTES + 1..=2 * MAX_FILE_BYTES).contains(&(text.len() as u64)), "{}", text.len());
        let times: Vec<u64> =
            text.lines().map(|line| line.split(' ').nth(1).unwrap().parse().unwrap()).collect();
        assert!(times.windows(2).all(|pair| pair[0] + 1 == pair[1]) && times.last() == Some(&17_999));
    }

    #[test]
    fn a_line_without_an_end_is_cut() {
        let mut collector = Collector::default();
        collector.take(Stream::Stdout, 0, &[b'x'; MAX_LINE_BYTES * 3 + 5]);
        assert_eq!(collector.lines.lines().count(), 2);
    }

    /// This would not end if the rest were copied for each line.
    #[test]
    fn millions_of_lines_are_taken_at_once() {
        let mut collector = Collector::default();
        collector.take(Stream::Stdout, 0, ("123456789\n".repeat(2_000_000) + "rest").as_bytes());
        assert_eq!((collector.lines.lines().count(), &collector.partial[0][..]), (2_000_000, &b"rest"[..]));
    }

    #[test]
    fn the_oldest_output_makes_room() {
        let folder = tempfile::tempdir().unwrap();
        for number in 0..MAX_FILES + 3 {
            fs::write(folder.path().join(number.to_string()), "").unwrap();
        }
        make_room(folder.path()).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), MAX_FILES);
    }
}
