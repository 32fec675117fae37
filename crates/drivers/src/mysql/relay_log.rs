//! Removes the part of a transaction with which a relay log ends. An applier cannot roll back half of an XA transaction.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::gtid::Gtids;
use super::log_file::{EventKind, HEADER_BYTES, MAGIC, begun_transaction, parse_header};

/// A transaction that has begun. It may continue in later files.
struct Open<'a> {
    missing_bytes: u64,
    is_received: bool,
    /// Where it begins in each file.
    starts: Vec<(&'a Path, u64)>,
}

/// Reads from `offset` in the first file on. It cuts only a transaction that is too short, and that the server does not count as `received`.
pub(super) fn cut_partial_transaction(paths: &[PathBuf], mut offset: u64, received: &Gtids) -> Result<()> {
    let mut open = None;
    for path in paths {
        open = read(path, offset.max(MAGIC.len() as u64), open, received)
            .with_context(|| format!("cannot read {}", path.display()))?;
        offset = 0;
    }
    for (path, length) in open.filter(|open| !open.is_received).into_iter().flat_map(|open| open.starts).rev()
    {
        let file = File::options().write(true).open(path)?;
        file.set_len(length).and_then(|()| file.sync_all())?;
        println!("removed a part of a transaction from {}", path.display());
    }
    Ok(())
}

fn read<'a>(
    path: &'a Path,
    mut offset: u64,
    mut open: Option<Open<'a>>,
    received: &Gtids,
) -> Result<Option<Open<'a>>> {
    let mut file = BufReader::new(File::open(path)?);
    let size = file.get_ref().metadata()?.len();
    file.seek_relative(offset.cast_signed())?;
    while offset + HEADER_BYTES as u64 <= size {
        let mut event = vec![0; HEADER_BYTES];
        file.read_exact(&mut event)?;
        let (kind, length) = parse_header(&event).context("it is damaged")?;
        if offset + length > size {
            break;
        }
        let body_bytes = length - HEADER_BYTES as u64;
        if kind == EventKind::Begin {
            file.by_ref().take(body_bytes).read_to_end(&mut event)?;
            let (source, number, _, missing_bytes) = begun_transaction(&event).context("it is damaged")?;
            let is_received = !received.clone().insert(&source, number);
            open = Some(Open { missing_bytes, is_received, starts: Vec::new() });
        } else {
            file.seek_relative(body_bytes.cast_signed())?;
        }
        if let Some(own) = open.as_mut().filter(|_| kind != EventKind::OfFile) {
            own.missing_bytes = own.missing_bytes.saturating_sub(length);
            if own.starts.last().is_none_or(|(last, _)| *last != path) {
                own.starts.push((path, offset));
            }
        }
        open.take_if(|own| own.missing_bytes == 0);
        offset += length;
    }
    Ok(open)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::log_file::LogFile;
    use super::*;

    #[test]
    fn only_a_transaction_that_is_short_and_not_received_is_cut() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/mysql/recorded/9/binlog");
        let (log, mut file) = (fs::read(&source).unwrap(), LogFile::open(&source).unwrap().unwrap());
        let all = Vec::from_iter(std::iter::from_fn(|| file.next_transaction().unwrap()));
        let (head, last) = (all[0].bytes.start as usize, all.last().unwrap());
        let (start, end) = (last.bytes.start as usize, last.bytes.end as usize);
        let second_event = start + parse_header(&log[start..]).unwrap().1 as usize;
        let third_event = second_event + parse_header(&log[second_event..]).unwrap().1 as usize;
        let mut received = Gtids::default();
        received.insert(&last.source, last.number);

        let folder = tempfile::tempdir().unwrap();
        let paths = ["first", "second"].map(|name| folder.path().join(name));
        for (story, until, received, expected) in [
            ("it is whole", end, Gtids::default(), [second_event, head + end - second_event]),
            ("it is short", third_event, Gtids::default(), [start, head]),
            (
                "the server counts it",
                third_event,
                received,
                [second_event, head + third_event - second_event],
            ),
        ] {
            fs::write(&paths[0], &log[..second_event]).unwrap();
            fs::write(&paths[1], [&log[..head], &log[second_event..until]].concat()).unwrap();
            cut_partial_transaction(&paths, 0, &received).unwrap();
            assert_eq!(paths.each_ref().map(|path| fs::read(path).unwrap().len()), expected, "{story}");
        }
    }
}
