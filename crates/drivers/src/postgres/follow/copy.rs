//! Gives a server new content, from the primary or from a backup.

use std::fs::File;
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rustix::fs::{MemfdFlags, memfd_create};
use serde::Deserialize;

use super::directory::{NEW, ServerDirectory};
use super::primary::Primary;
use super::rebuild::Rebuild;
use crate::call::Address;
use crate::host::{files, program};
use crate::postgres::conninfo::Conninfo;
use crate::postgres::control::Control;
use crate::postgres::session::Session;
use crate::postgres::side::Side;
use crate::postgres::wal::segment_start;
use crate::progress::Progress;

/// Measuring a copy reads all of its directories, so the verb rests for this many times as long afterwards.
const REST_FACTOR: u32 = 10;

#[derive(Deserialize)]
pub(in crate::postgres) struct Tablespace {
    pub(in crate::postgres) oid: u32,
    pub(super) path: String,
    pub(in crate::postgres) bytes: u64,
}

impl Tablespace {
    /// The others lie in the data directory.
    pub(in crate::postgres) fn is_linked(&self) -> bool {
        self.path.starts_with('/')
    }
}

pub(in crate::postgres) fn tablespaces(session: &Session) -> Result<Vec<Tablespace>> {
    let sql = "SELECT json_build_object('oid', oid::bigint, 'path', pg_tablespace_location(oid), 'bytes', pg_tablespace_size(oid)) FROM pg_tablespace";
    // Millions of files take minutes.
    session.run_while(sql, |_| Ok(()))?.iter().map(|row| Ok(serde_json::from_str(row)?)).collect()
}

/// The command that copies a server into a directory, and each linked tablespace into another.
pub(in crate::postgres) fn base_backup<'a>(
    side: &Side,
    source: &Address,
    into: &Path,
    directories: impl Iterator<Item = (&'a Tablespace, PathBuf)>,
) -> Command {
    let mut command = Conninfo::of_driver(side, source).program(side, "pg_basebackup", "-d");
    command.args(["-w", "--checkpoint=fast", "-D"]).arg(into);
    command.args(side.values.get("copy-rate").strip_suffix('B').map(|rate| format!("--max-rate={rate}")));
    for (space, path) in directories {
        command
            .arg("-T")
            .arg([&*space.path, &path.to_string_lossy()].map(|path| path.replace('=', "\\=")).join("="));
    }
    command
}

/// The words of pgBackRest before its command, if the service names a stanza.
pub(super) fn pgbackrest_flags(side: &Side) -> Option<Vec<String>> {
    let flag = |name: &str, value: &str| (!value.is_empty()).then(|| format!("--{name}={value}"));
    Some(
        [flag("stanza", side.values.get("pgbackrest"))?]
            .into_iter()
            .chain(flag("config", side.values.get("pgbackrest-config")))
            .collect(),
    )
}

struct Transfer<'a> {
    rebuild: &'a Rebuild<'a>,
    primary: &'a Primary,
    spaces: &'a [Tablespace],
    data: &'a ServerDirectory,
    log: &'a ServerDirectory,
    linked: &'a [ServerDirectory],
}

/// Fills the folders for the new content.
pub(super) fn copy(rebuild: &Rebuild<'_>, primary: &Primary, spaces: &[Tablespace]) -> Result<()> {
    let [data, log, linked @ ..] = &rebuild.directories[..] else { bail!("the rebuild has no directories") };
    Transfer { rebuild, primary, spaces, data, log, linked }.fetch()
}

impl Transfer<'_> {
    fn fetch(&self) -> Result<()> {
        let side = self.rebuild.side;
        self.rebuild.make_room()?;
        for directory in [self.data].into_iter().chain(self.linked) {
            let own = self
                .spaces
                .iter()
                .filter(|space| space.is_linked().then_some(space.oid) == directory.tablespace());
            let (needed, free) = (
                own.map(|space| space.bytes).sum::<u64>().div_ceil(1 << 20),
                files::free_bytes(&directory.path)? >> 20,
            );
            ensure!(
                free > needed,
                "the base backup needs {needed} MiB in {}, and {free} are free; make room, or give the service with: {{delete: first}}",
                directory.path.display()
            );
        }
        // A backup that has not led to a standby will not at the second time.
        if let Some(flags) = pgbackrest_flags(side)
            && !self.data.has_old()?
        {
            match self.restore_backup(flags) {
                Ok(()) => return Ok(()),
                Err(error) => eprintln!(
                    "warning: the data comes from the primary, because the backup is of no use: {error:#}"
                ),
            }
            self.rebuild.make_room()?;
        }
        let copied = self.copy_primary();
        if copied.is_err() {
            self.rebuild.make_room()?;
        }
        copied.with_context(|| {
            format!(
                "the base backup of {} has failed, and the log of that server may say why",
                self.primary.session.address
            )
        })
    }

    fn copy_primary(&self) -> Result<()> {
        let (side, log) = (self.rebuild.side, self.log.path.join(NEW));
        let directories = self
            .spaces
            .iter()
            .filter(|space| space.is_linked())
            .zip(self.linked.iter().map(|directory| directory.path.join(NEW)));
        let mut command = base_backup(side, &self.primary.session.address, &side.file(NEW), directories);
        let mut messages = File::from(memfd_create("messages", MemfdFlags::CLOEXEC)?);
        command.arg("--waldir").arg(&log).stderr(messages.try_clone()?);
        let copied = self.watch(&mut command, "copying the primary", || {
            // The newest file may be incomplete, and its first record may begin in the one before.
            let received = files::list(&log)?
                .iter()
                .filter_map(|file| segment_start(files::name(file), self.primary.segment_bytes))
                .max();
            Ok(received.unwrap_or(0).saturating_sub(self.primary.segment_bytes))
        });
        // The summary of a step has only its last lines, and pg_basebackup ends with those of its clean-up.
        let mut bytes = Vec::new();
        messages.rewind().and_then(|()| messages.read_to_end(&mut bytes))?;
        let text = String::from_utf8_lossy(&bytes);
        eprint!("{text}");
        match text.lines().find(|line| line.contains("error:")) {
            Some(cause) => copied.context(cause.to_owned()),
            None => copied,
        }
    }

    fn restore_backup(&self, flags: Vec<String>) -> Result<()> {
        let (side, mut command) = (self.rebuild.side, program::command("pgbackrest"));
        self.rebuild
            .directories
            .iter()
            .try_for_each(|directory| files::make_directory(&directory.path.join(NEW)))?;
        command
            .args(flags)
            .arg(format!("--pg1-path={}", side.file(NEW).display()))
            .args(["--type=preserve", "--no-link-all"]);
        // Any other tablespace of the backup would be written to its old place.
        let others = self.log.path.join(NEW).join("tablespaces");
        command.arg(format!("--tablespace-map-all={}", others.display()));
        command.args(self.linked.iter().filter_map(|directory| {
            Some(format!(
                "--tablespace-map={}={}",
                directory.tablespace()?,
                directory.path.join(NEW).display()
            ))
        }));
        // The archive has the log of this time.
        self.watch(command.arg("restore"), "restoring the backup", || self.primary.session.flushed())?;
        ensure!(!others.exists(), "it has a tablespace that the primary has dropped");
        let restored = Control::parse(&program::read(side.program("pg_controldata").arg(side.file(NEW)))?)?;
        let is_ancestor = restored.system == self.primary.system
            && self.primary.history.timeline_at(restored.checkpoint) == restored.timeline;
        ensure!(is_ancestor, "it belongs to another history");
        Ok(())
    }

    /// `needed_from` says from where on the primary must still hold its log.
    fn watch(&self, command: &mut Command, text: &str, needed_from: impl Fn() -> Result<u64>) -> Result<()> {
        let total = self.spaces.iter().map(|space| space.bytes).sum();
        let (mut progress, mut due) = (Progress::begin(text, Some(total)), Instant::now());
        program::run(command, |_| {
            let began = Instant::now();
            if began >= due {
                let done = [self.data]
                    .into_iter()
                    .chain(self.linked)
                    .map(|directory| files::used_bytes(&directory.path.join(NEW)))
                    .sum();
                progress.report(done, text);
                due = Instant::now()
                    + (began.elapsed() * REST_FACTOR).clamp(Duration::from_secs(1), Duration::from_secs(30));
                self.primary.release_log_before(needed_from()?);
            }
            self.primary.require_alive()
        })
    }
}
