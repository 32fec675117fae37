//! `baton audit …`: lists, exports and verifies the audit log.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::view::{Audit, AuditRecord};
use baton_client::{Client, Error};
use baton_node::audit_link;
use clap::Subcommand;
use serde::Serialize;

use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure, io};
use crate::output::{self, Data, Output};

/// How often `--follow` asks for new records.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Subcommands of `baton audit`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List who requested what, newest last
    List {
        /// Maximum number of records; the newest are shown
        #[arg(long, value_name = "N", default_value_t = 50)]
        limit: usize,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Print all records that the cluster still has, one JSON object per line
    ///
    /// The cluster keeps the newest 20,000 records. Use `--follow` to stream new ones to a file or a log collector.
    Export {
        /// Keep printing new records until Ctrl-C
        #[arg(long)]
        follow: bool,
        /// Only records after this number, such as the last one of the previous export
        #[arg(long, value_name = "N", default_value_t = 0)]
        after: u64,
        #[command(flatten)]
        connection: Connection,
    },
    /// Check that no record in an exported file was changed, added or removed
    Verify {
        /// The exported file; - is stdin
        #[arg(value_parser = file_name::parser())]
        file: String,
        #[command(flatten)]
        output: Output,
    },
}

/// An export that is whole.
#[derive(Debug, Serialize)]
struct Verified {
    records: usize,
}

impl Data for Verified {
    fn table(&self) -> String {
        format!("{} records, all complete and unchanged\n", self.records)
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

pub(super) async fn newest(client: &Client, limit: usize, stale: bool) -> Result<Audit, Error> {
    let mut audit = Audit::default();
    loop {
        let after = audit.records.last().map_or(0, |record: &AuditRecord| record.sequence);
        let page = client.audit(after, stale).await?;
        audit.revision = page.revision;
        if page.records.is_empty() {
            break;
        }
        audit.records.extend(page.records);
    }
    audit.records.drain(..audit.records.len().saturating_sub(limit));
    Ok(audit)
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::List { limit, read: ReadArgs { stale, connection, output } } => {
            output::print(&newest(&connection.client()?, limit, stale).await?, output)
        }
        Command::Export { follow, mut after, connection } => {
            let client = connection.client()?;
            loop {
                let page = client.audit(after, false).await?;
                let mut lines = String::new();
                for record in &page.records {
                    lines += &serde_json::to_string(record)
                        .map_err(|error| Failure::internal(error.to_string()))?;
                    lines.push('\n');
                }
                output::write(&lines)?;
                match page.records.last() {
                    Some(last) => after = last.sequence,
                    None if follow => tokio::time::sleep(POLL_INTERVAL).await,
                    None => return Ok(Exit::Done),
                }
            }
        }
        Command::Verify { file, output } => {
            let text = match file.as_str() {
                "-" => std::io::read_to_string(std::io::stdin()),
                path => std::fs::read_to_string(path),
            };
            let records = verify(&text.map_err(io(format!("cannot read {file}")))?)?;
            output::print(&Verified { records }, output)
        }
    }
}

/// Checks each record against the one before it, and returns the number of records. A restarted export repeats records,
/// which count only once.
fn verify(text: &str) -> Result<usize, Failure> {
    let mut known: BTreeMap<u64, AuditRecord> = BTreeMap::new();
    for (at, line) in
        text.trim_start_matches('\u{feff}').lines().enumerate().filter(|(_, line)| !line.trim().is_empty())
    {
        let wrong = |what: String| Failure::new(Exit::Error, format!("line {}: {what}", at + 1));
        let record: AuditRecord =
            serde_json::from_str(line).map_err(|error| wrong(format!("not an audit record: {error}")))?;
        let number = record.sequence;
        let before = match number {
            1 => Some(""),
            _ => known.get(&number.saturating_sub(1)).map(|before| before.digest.as_str()),
        };
        let same = known.get(&number);
        if let (None, None, Some((newest, _))) = (before, same, known.last_key_value()) {
            return Err(wrong(format!("record {number} follows record {newest}"))
                .hint("records are missing or out of order"));
        }
        if before.is_some_and(|before| chained_digest(&record, before) != record.digest)
            || same.is_some_and(|same| *same != record)
        {
            return Err(wrong(format!("record {number} or the one before it was changed")));
        }
        known.insert(number, record);
    }
    if known.is_empty() {
        return Err(Failure::new(Exit::Error, "there is no audit record to verify")
            .hint("check whether `baton audit export` has written this file"));
    }
    Ok(known.len())
}

fn chained_digest(record: &AuditRecord, before: &str) -> String {
    let AuditRecord { sequence, at, who, roles, what, about, reason, .. } = record;
    let (sequence, at, roles) = (sequence.to_string(), at.as_ms().to_string(), roles.join(","));
    audit_link(before, &[&sequence, &at, who, &roles, what, about, reason])
}

#[cfg(test)]
mod tests {
    use baton_client::view::Time;

    use super::*;

    /// The records `from..=to` of an audit.
    fn export(from: u64, to: u64) -> String {
        let (mut before, mut text) = (String::new(), String::new());
        for sequence in 1..=to {
            let mut record = AuditRecord {
                sequence,
                at: Time::from_ms(0),
                who: "ana".into(),
                roles: Vec::new(),
                what: "start run".into(),
                about: format!("shop-{sequence}"),
                reason: String::new(),
                digest: String::new(),
            };
            record.digest = chained_digest(&record, &before);
            before.clone_from(&record.digest);
            if sequence >= from {
                text += &(serde_json::to_string(&record).unwrap() + "\n");
            }
        }
        text
    }

    #[test]
    fn an_export_that_was_started_again_repeats_records_and_lacks_none() {
        let verified = |text: &str| verify(text).map_err(|failure| format!("{failure:?}"));
        assert!(verified("\n").unwrap_err().contains("no audit record"));
        assert_eq!(verified(&format!("\u{feff}{}", export(1, 2).replace('\n', "\r\n"))), Ok(2));
        assert_eq!(verified(&(export(1, 3) + &export(1, 5))), Ok(5));
        assert_eq!(verified(&(export(3, 5) + &export(3, 6) + &export(5, 8))), Ok(6));
        assert!(verified(&(export(1, 3) + &export(5, 6))).unwrap_err().contains("record 5 follows record 3"));
        let repeated = export(3, 5) + &export(3, 5).replace("shop-3", "bank");
        assert!(verified(&repeated).unwrap_err().contains("record 3 or the one before it was changed"));
        let changed = export(1, 5).replace("shop-2", "bank");
        for text in [changed.clone(), export(1, 5) + &changed, changed + &export(1, 5)] {
            assert!(verified(&text).unwrap_err().contains("record 2 or the one before it was changed"));
        }
    }
}
