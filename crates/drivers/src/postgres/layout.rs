//! The names of the entries that a server creates. A rebuild replaces only these.

use std::path::Path;

use super::wal::segment_start;
use crate::host::files;
use crate::rescue::IMPORTED;

/// A server does not start without this file. A rebuild removes it first, and puts the new one in place last.
pub(super) const CONTROL_FILE: &str = "global/pg_control";
pub(super) const GLOBAL: &str = "global";
pub(super) const LOG: &str = "pg_wal";
/// It has a link to each tablespace.
pub(super) const LINKS: &str = "pg_tblspc";
pub(super) const DAMAGE_PREFIX: &str = "baton.damaged-";

/// The data directory keeps `PG_VERSION`, `postmaster.opts`, `pg_replslot` and `pg_stat_tmp`, which fit any content.
const OF_DATA: &str = "backup_label backup_label.old backup_manifest base current_logfiles global pg_commit_ts pg_dynshmem \
    pg_logical pg_multixact pg_notify pg_serial pg_snapshots pg_stat pg_subtrans pg_tblspc pg_twophase pg_xact \
    postmaster.pid promote recovery.signal tablespace_map tablespace_map.old";
const OF_LOG: &str = "RECOVERYHISTORY RECOVERYXLOG archive_status summaries";
const INNER: &str = "PG_VERSION mappings members offsets pg_control pg_filenode.map pg_filenode.map.tmp \
    replorigin_checkpoint replorigin_checkpoint.tmp snapshots";
const INNER_PREFIXES: [&str; 3] = ["map-", "mmap.", "pg_internal.init"];
const INNER_ENDINGS: [&str; 5] = [".done", ".ready", ".snap", ".stat", ".summary"];
/// The temporary files of queries, and their directories.
const TEMPORARY_PREFIX: &str = "pgsql_tmp";

/// A kind of directory in which a server has entries. Other entries there belong to somebody else.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DirectoryKind {
    Data,
    Log,
    /// Servers of other major versions may share it.
    Tablespace {
        oid: u32,
        major: u64,
    },
}

fn is_one_of(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|own| own == name)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|sign| sign.is_ascii_digit())
}

fn is_hexadecimal(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|sign| matches!(sign, b'0'..=b'9' | b'A'..=b'F'))
}

impl DirectoryKind {
    /// Whether an entry at its top is part of the server's content.
    pub(super) fn has(self, name: &str) -> bool {
        match self {
            DirectoryKind::Data => {
                is_one_of(OF_DATA, name) || name == IMPORTED || name.starts_with(DAMAGE_PREFIX)
            }
            DirectoryKind::Log => {
                is_one_of(OF_LOG, name) || is_log_file(name) || name.starts_with("xlogtemp.")
            }
            DirectoryKind::Tablespace { major, .. } => {
                name.strip_prefix(&format!("PG_{major}_")).is_some_and(is_number)
            }
        }
    }
}

fn is_log_file(name: &str) -> bool {
    let is_segment = |name: &str| is_hexadecimal(name) && segment_start(name, 1).is_some();
    match Vec::from_iter(name.split('.'))[..] {
        [segment] | [segment, "partial"] => is_segment(segment),
        [segment, offset, "backup"] => is_segment(segment) && is_hexadecimal(offset),
        [timeline, "history"] => is_hexadecimal(timeline),
        _ => false,
    }
}

/// Whether the server has created an entry that lies deeper in its content.
pub(super) fn is_inner(path: &Path, is_link: bool) -> bool {
    let (name, parent) = (files::name(path), path.parent().map_or("", files::name));
    if is_link {
        return parent == LINKS && is_number(name);
    }
    is_relation(name)
        || name.split('-').all(is_hexadecimal)
        || is_one_of(INNER, name)
        || INNER_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || INNER_ENDINGS.iter().any(|ending| name.ends_with(ending))
        || name.starts_with(TEMPORARY_PREFIX)
        || parent.starts_with(TEMPORARY_PREFIX) && parent.ends_with("fileset")
}

/// Such as `16384`, `16384_fsm.1` or `t3_16384`.
fn is_relation(name: &str) -> bool {
    let (file, segment) = name.split_once('.').unwrap_or((name, "0"));
    let file = ["_fsm", "_vm", "_init"].iter().find_map(|fork| file.strip_suffix(fork)).unwrap_or(file);
    let (backend, number) =
        file.strip_prefix('t').and_then(|rest| rest.split_once('_')).unwrap_or(("0", file));
    [segment, backend, number]
        .into_iter()
        .all(|part| is_number(part) && (part == "0" || !part.starts_with('0')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_that_a_server_creates_are_its_own() {
        let segment = "000000010000000A000000FE";
        let space = DirectoryKind::Tablespace { oid: 1, major: 15 };
        for (place, own, foreign) in [
            (
                DirectoryKind::Data,
                "base pg_xact backup_label".into(),
                "base.old pg_log pg_wal PG_VERSION baton.yaml core".into(),
            ),
            (
                DirectoryKind::Log,
                format!(
                    "{segment} {segment}.partial {segment}.00000028.backup 00000002.history archive_status"
                ),
                format!("archive {segment}.gz {segment}.partial.zst shell.history last-night.sql 2027"),
            ),
            (space, "PG_15_202209061".into(), "PG_14_202107181 PG_15_202209061.bak PG_15_ base".into()),
        ] {
            for name in own.split(' ').chain(foreign.split(' ')) {
                assert_eq!(place.has(name), is_one_of(&own, name), "{name}");
            }
        }
        let own = "base/5 base/5/1259_vm base/5/16384.12 base/5/t3_16390_fsm global/pg_control pg_xact/00A0 \
            pg_xact/0001 base/pgsql_tmp/pgsql_tmp7.0 base/pgsql_tmp/pgsql_tmp7.0.fileset/i1of8.p0.0";
        for path in own
            .split(' ')
            .chain("base/dump.sql base/5/16384.bak global/pg_control.old base/5/core base/pgsql_tmp/dump.sql base/5/2024.01".split(' '))
        {
            assert_eq!(is_inner(path.as_ref(), false), is_one_of(own, path), "{path}");
        }
        assert_eq!(
            ["pg_tblspc/16384", "base/pgsql_tmp"].map(|path| is_inner(path.as_ref(), true)),
            [true, false]
        );
    }
}
