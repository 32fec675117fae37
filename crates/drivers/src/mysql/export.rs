//! The verb `export`. Its file is a binary log, followed by a line break and its [`Contents`].

use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::gtid::Gtids;
use super::launcher::Launcher;
use super::ledger::Ledger;
use super::log_file::{LogFile, MAGIC, Transaction};
use super::promotion::Promotion;
use super::side::Side;
use crate::call::Outputs;
use crate::host::daemon::Daemon;
use crate::host::files;
use crate::host::owner::as_owner_of;
use crate::rescue::{LogEnd, MAX_EXPORT_BYTES, Transfer};

#[derive(Serialize, Deserialize)]
pub(super) struct Contents {
    /// The primary's own transactions before these.
    pub(super) needed: Gtids,
    pub(super) transactions: Gtids,
    /// The transactions before the primary's promotion. An earlier release does not name them.
    #[serde(default)]
    pub(super) base: Option<Gtids>,
}

/// A server commits each whole transaction in its log when it recovers, so this works whether it runs or not.
pub(super) fn export(side: &Side, transfer: &Transfer) -> Result<Outputs> {
    let launcher = Launcher::find(side)?;
    let data = launcher.data();
    as_owner_of(data, || {
        let (promotion, ledger) = (Promotion::read_file(data)?.unwrap_or_default(), Ledger::read(data)?);
        transfer.require_lineage(&promotion.lineage)?;
        ensure!(!ledger.has_gone_back, "its binary log was reset, so its numbers may stand for other writes");
        ensure!(
            transfer.from >= promotion.base.count(),
            "the replica lacks transactions from before the promotion"
        );
        let end = write_log(&listed_files(data, &ledger.log_index)?, &promotion, transfer)?;
        Ok(end.map(LogEnd::outputs).unwrap_or_default())
    })
}

/// The files of a binary log or of a relay log, oldest first.
pub(super) fn listed_files(data: &Path, index: &Path) -> Result<Vec<PathBuf>> {
    let text = files::read(&data.join(index))?.with_context(|| format!("{} is missing", index.display()))?;
    Ok(text.lines().map(|line| data.join(line)).collect())
}

/// The newest file that begins at or before a position, and the transactions before it.
fn find_start(paths: &[PathBuf], promotion: &Promotion, position: u64) -> Result<(usize, Gtids)> {
    for (index, path) in paths.iter().enumerate().rev() {
        // The log of a clone does not list the transactions that came with its data.
        let before = LogFile::open(path)?.map(|file| file.previous.plus(&promotion.base));
        if let Some(before) = before.filter(|before| promotion.position_of(before) <= position) {
            return Ok((index, before));
        }
    }
    bail!("it no longer has the binlog that the replica needs; raise binlog_expire_logs_seconds")
}

/// The next transaction, with all of its events checked if the copy needs it.
fn next_valid(file: &mut LogFile, is_needed: bool) -> Result<Option<Transaction>> {
    let next = file.next_transaction()?;
    next.iter().filter(|_| is_needed).try_for_each(|transaction| file.visit(transaction, |_| Ok(())))?;
    Ok(next)
}

pub(super) fn write_log(
    paths: &[PathBuf],
    promotion: &Promotion,
    transfer: &Transfer,
) -> Result<Option<LogEnd>> {
    let (first, mut all) = find_start(paths, promotion, transfer.from)?;
    let mut end = LogEnd { position: promotion.position_of(&all), is_damaged: false };
    let (mut output, mut transactions, mut size) = (BufWriter::new(&transfer.file), Gtids::default(), 0);
    for path in &paths[first..] {
        let Some(mut file) = LogFile::open(path)? else { continue };
        let mut head = [if size == 0 { MAGIC } else { &[] }, &file.format].concat();
        end.is_damaged |=
            size < MAX_EXPORT_BYTES && !all.contains(&file.previous.of_server(&promotion.writer));
        while !end.is_damaged && size < MAX_EXPORT_BYTES {
            let is_needed = end.position >= transfer.from;
            let next = next_valid(&mut file, is_needed)
                .inspect_err(|error| eprintln!("warning: {}: {error:#}", path.display()));
            end.is_damaged = next.is_err();
            let Ok(Some(transaction)) = next else { break };
            let is_new = all.insert(&transaction.source, transaction.number);
            end.position += u64::from(is_new && transaction.source.starts_with(&promotion.writer));
            if is_new && is_needed {
                output.write_all(&std::mem::take(&mut head))?;
                file.visit(&transaction, |event| Ok(output.write_all(event)?))?;
                transactions.insert(&transaction.source, transaction.number);
                size += transaction.bytes.end - transaction.bytes.start;
            }
        }
    }
    if size > 0 {
        let needed = all.minus(&transactions).of_server(&promotion.writer);
        let contents = Contents { needed, transactions, base: Some(promotion.base.clone()) };
        write!(output, "\n{}", serde_json::to_string(&contents)?)?;
    }
    output.flush()?;
    Ok((size < MAX_EXPORT_BYTES).then_some(end))
}
