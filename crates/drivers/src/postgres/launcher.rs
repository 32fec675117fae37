//! Starts and stops a server in the way of its host: through its unit, or with its earlier options.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow};
use rustix::process::Signal;

use super::config::{AutoConf, Config};
use super::fork;
use super::history::History;
use super::replay::{NO_DELAY, ONLY_HISTORIES};
use super::server::Phase;
use super::side::{DEBIAN_CONFIGS, STANDBY_SIGNAL, Side, require_plain};
use super::stored::Stored;
use crate::host::unit::{self, Unit};
use crate::host::{files, program};
use crate::progress::Progress;
use crate::runtime::{holds_within, sleep, wait_until};

const MAIN_FILE: &str = "postgresql.conf";
const OPTIONS_FILE: &str = "postmaster.opts";
/// The server records its options. Those after this one were for a single start.
const TEMPORARY: &str = "--baton.temporary=on";
/// With this line, no checkpoint removes log that a standby or a rewind still needs.
const HOLD_LOG: (&str, &str) = ("wal_keep_size", "1000TB");
/// With this line, a standby finds nothing in its archive.
const SKIP_ARCHIVE: (&str, &str) = ("restore_command", "false # until Baton has ended its step");
/// The server reads a number with this sign as usual, and Baton recognises its own line by it.
const TEMPORARY_SIGN: char = '+';

pub(super) const TIMELINE: &str = "recovery_target_timeline";

pub(super) struct Launcher<'a> {
    pub(super) side: &'a Side,
    pub(super) unit: Option<Unit>,
    pub(super) log: PathBuf,
    /// The value of `-D`: the data directory, or a directory of settings that name it.
    directory: PathBuf,
    options: Vec<String>,
}

impl<'a> Launcher<'a> {
    pub(super) fn find(side: &'a Side) -> Result<Launcher<'a>> {
        let mut launcher = Launcher::without_systemd(side)?;
        let of_debian = launcher.unit.take();
        if unit::has_systemd() && !side.is_member() {
            let units = unit::describe_all(&["postgres*.service"])?;
            launcher.unit = find_unit(&units, &launcher.directory)
                .or_else(|| find_unit(&units, &side.data))
                .or(of_debian);
        }
        Ok(launcher)
    }

    /// It starts no process, and is enough to read the settings.
    pub(super) fn without_systemd(side: &'a Side) -> Result<Launcher<'a>> {
        let recorded = files::read(&side.file(OPTIONS_FILE))?;
        let (directory, options) = parse_options(recorded.as_deref().unwrap_or_default());
        let is_own =
            |file: &PathBuf| Config::read(file).is_ok_and(|config| files::is_same(&config.data, &side.data));
        let directory = directory.filter(|path| {
            path.is_absolute() && !files::is_same(path, &side.data) && is_own(&path.join(MAIN_FILE))
        });
        let directory = directory.unwrap_or_else(|| side.data.clone());
        let mut launcher = Launcher { side, unit: None, log: side.file("startup.log"), directory, options };
        if let Some(file) = files::matching(DEBIAN_CONFIGS).find(is_own) {
            let cluster =
                Vec::from_iter(file.iter().skip(3).take(2).map(|part| part.to_string_lossy())).join("-");
            if files::is_writable("/var/log/postgresql".as_ref()) {
                launcher.log = format!("/var/log/postgresql/postgresql-{cluster}.log").into();
            }
            launcher.unit = Some(Unit(format!("postgresql@{cluster}.service")));
            if launcher.config_file().is_none() {
                launcher.options.extend(["-c".to_owned(), format!("config_file={}", file.display())]);
            }
        } else if recorded.is_none() && side.is_member() {
            // A new copy has the primary's addresses and paths, until Patroni writes its own.
            let (host, port) = (side.values.get("host"), side.values.get("port"));
            launcher.options = vec![
                format!("--listen_addresses={host}"),
                format!("--port={port}"),
                "--unix_socket_directories=".to_owned(),
                format!("--hba_file={}", side.file("pg_hba.conf").display()),
                format!("--ident_file={}", side.file("pg_ident.conf").display()),
            ];
        }
        Ok(launcher)
    }

    /// The server does not record a `PGDATA` or a working directory by which it has found its settings. This adds them to its
    /// options, which it replaces at its next start.
    pub(super) fn record_directory(side: &Side, used_file: &Path) -> Result<()> {
        let launcher = Launcher::without_systemd(side)?;
        let is_missed = launcher.config_file().is_none() && !files::is_same(used_file, &launcher.main_file());
        if let Some(directory) = used_file.parent().filter(|path| is_missed && require_plain(path).is_ok())
            && Config::read(used_file).is_ok_and(|config| files::is_same(&config.data, &side.data))
            && let Some(recorded) = files::read(&side.file(OPTIONS_FILE))?
        {
            let options = format!("{} \"-D\" \"{}\"\n", recorded.trim_end(), directory.display());
            files::write(&side.file(OPTIONS_FILE), options.as_bytes())?;
        }
        Ok(())
    }

    fn config_file(&self) -> Option<&str> {
        let mut pairs = self.options.iter().filter_map(|option| option.split_once('='));
        pairs.rfind(|(name, _)| name.replace('-', "_").ends_with("config_file")).map(|(_, file)| file)
    }

    pub(super) fn config(&self) -> Result<Config> {
        Config::read(&self.main_file())
    }

    /// The file of settings with which it would start the server.
    pub(super) fn main_file(&self) -> PathBuf {
        self.directory.join(self.config_file().unwrap_or(MAIN_FILE))
    }

    /// The value that a setting would have after a start.
    pub(super) fn setting(&self, name: &str) -> Result<String> {
        let value = program::read(
            self.side.program("postgres").args(["-C", name, "-D"]).arg(&self.directory).args(&self.options),
        );
        value.with_context(|| format!("the settings of {} cannot be read", self.side))
    }

    /// Starts the server unless it runs, and waits until it has started. An error of `watch` ends the wait.
    ///
    /// A standby heads for the newest timeline in its archive. If that is the one of a test restore, the standby gets this one, or its own.
    pub(super) fn start(&self, timeline: Option<u32>, mut watch: impl FnMut() -> Result<()>) -> Result<()> {
        let side = self.side;
        fork::complete(side);
        let knows_foreign = timeline.is_some() && History::known_timelines(side)?.last().copied() > timeline;
        if !knows_foreign {
            let started = self.start_as_it_is(&mut watch);
            if started.is_ok() || side.server()?.is_some() || !side.file(STANDBY_SIGNAL).exists() {
                return started;
            }
        }
        let timeline = timeline.map_or_else(|| Stored::read(side).map(|own| own.log.history.timeline), Ok)?;
        AutoConf::edit(side, |file| file.append(TIMELINE, &format!("{TEMPORARY_SIGN}{timeline}")))?;
        let started = self.start_as_it_is(watch);
        // Backups of this server would not start with it after the next promotion.
        AutoConf::edit(side, |file| {
            _ = file.remove(|name, value| name == TIMELINE && is_temporary(name, value))
        })
        .and(started)
    }

    fn start_as_it_is(&self, watch: impl FnMut() -> Result<()>) -> Result<()> {
        self.side.remove_stale_locks()?;
        let starter = match self.side.server()? {
            Some(_) => None,
            None => Some(Unit::start_or(self.unit.as_ref(), || self.spawn(&[]))?),
        };
        self.await_start(starter, watch)
    }

    /// Starts the server outside of its unit, with further options.
    pub(super) fn start_with(&self, options: &[&str]) -> Result<()> {
        self.side.remove_stale_locks()?;
        self.await_start(Some(self.spawn(&[&[TEMPORARY], options].concat())?), || Ok(()))
    }

    fn spawn(&self, more: &[&str]) -> Result<Child> {
        let options = shell_words(self.options.iter().map(String::as_str).chain(more.iter().copied()));
        let mut pg_ctl = self.side.program("pg_ctl");
        pg_ctl
            .args(["start", "-w", "-t", "86400", "-o", &options, "-D"])
            .arg(&self.directory)
            .arg("-l")
            .arg(&self.log);
        pg_ctl.stdout(Stdio::null()).spawn().context("cannot run pg_ctl")
    }

    /// Debian's unit succeeds even if the server has not started, so only the server's own state counts.
    fn await_start(&self, mut starter: Option<Child>, mut watch: impl FnMut() -> Result<()>) -> Result<()> {
        const STARTING: &str = "starting the server";
        let mut progress = Progress::begin(STARTING, None);
        wait_until(|| {
            let has_ended = starter
                .as_mut()
                .map_or(Ok(true), |starter| starter.try_wait().map(|status| status.is_some()))?;
            match self.side.phase()? {
                None if has_ended => return Err(self.failure("the server has not started")),
                Some(Phase::Running) if has_ended => return Ok(true),
                _ => progress.report(self.side.replay_progress(), &self.explain(&progress, STARTING)),
            }
            watch().map(|()| false)
        })
    }

    /// The text for some work, with the server's complaint if it stands still.
    pub(super) fn explain(&self, progress: &Progress, work: &str) -> String {
        match progress.still_for().as_secs() {
            5.. if let Some(complaint) = self.side.complaint(&self.log) => {
                format!("{work}; the server says: {complaint}")
            }
            _ => work.to_owned(),
        }
    }

    pub(super) fn failure(&self, what: &str) -> Error {
        let complaint = self.side.complaint(&self.log).map(|text| format!(": {text}")).unwrap_or_default();
        let place = self
            .unit
            .as_ref()
            .map_or(self.log.display().to_string(), |Unit(name)| format!("journalctl -u {name}"));
        anyhow!("{what}{complaint}; read {place}")
    }

    /// Waits until the server has written its last record, and aborts it after this time.
    pub(super) fn shut_down(&self, patience: Duration) -> Result<()> {
        let side = self.side;
        if let Some(unit) = self.unit.as_ref().filter(|unit| unit.is_manageable())
            && unit.begin_stop().is_ok()
            && side.server()?.map(|file| file.process.0.to_string()) == Some(unit.property("MainPID")?)
        {
            // The unit would count as failed if its own command found no server.
            holds_within(Duration::from_secs(2), || side.has_stopped())?;
        }
        let Some(first) = side.server()?.map(|file| file.process) else { return Ok(()) };
        first.signal(Signal::INT);
        // A supervisor can start the next server between two looks.
        let has_ended =
            || Ok(side.has_stopped()? || side.server()?.is_some_and(|file| file.process != first));
        if holds_within(patience, has_ended)? { Ok(()) } else { side.abort() }
    }

    /// The same, and the last checkpoint removes no log. A full disk must not keep the server from stopping.
    pub(super) fn shut_down_keeping_log(&self, patience: Duration) -> Result<()> {
        if self.side.server()?.is_some()
            && AutoConf::edit(self.side, |file| file.append(HOLD_LOG.0, HOLD_LOG.1)).is_ok()
        {
            self.side.signal(Signal::HUP)?;
            sleep(Duration::from_millis(100))?;
        }
        let stopped = self.shut_down(patience);
        self.remove_temporary_settings();
        stopped
    }

    /// Kills the server and ends its unit. A shutdown would make a checkpoint, which takes long, and removes log.
    pub(super) fn halt(&self) -> Result<()> {
        self.side.signal(Signal::STOP)?;
        if let Some(unit) = self.unit.as_ref().filter(|unit| unit.is_manageable()) {
            _ = unit.begin_stop();
        }
        self.side.kill()?;
        self.side.abort()
    }

    /// Ends the server and its unit at once.
    pub(super) fn abort(&self) -> Result<()> {
        self.shut_down(Duration::ZERO)?;
        self.side.abort()
    }

    /// Hides the archive from the server that `start` starts, until `start` returns.
    pub(super) fn without_archive<T>(&self, start: impl FnOnce() -> Result<T>) -> Result<T> {
        AutoConf::edit(self.side, |file| file.append(SKIP_ARCHIVE.0, SKIP_ARCHIVE.1))?;
        let result = start();
        self.remove_temporary_settings();
        self.side.signal(Signal::HUP).and(result)
    }

    pub(super) fn remove_temporary_settings(&self) {
        if let Err(error) = AutoConf::edit(self.side, |file| _ = file.remove(is_temporary)) {
            eprintln!("warning: {error:#}");
        }
    }
}

/// Whether a line of `postgresql.auto.conf` is only for the time of one verb.
pub(super) fn is_temporary(name: &str, value: &str) -> bool {
    [HOLD_LOG, SKIP_ARCHIVE, NO_DELAY].contains(&(name, value))
        || value.starts_with(ONLY_HISTORIES)
        || name == TIMELINE && value.starts_with(TEMPORARY_SIGN)
}

/// Whether a standby runs with options that were only for the time of one verb.
pub(super) fn runs_temporarily(side: &Side) -> Result<bool> {
    let has_options = files::read(&side.file(OPTIONS_FILE))?.is_some_and(|text| text.contains(TEMPORARY));
    Ok(has_options && side.file(STANDBY_SIGNAL).exists() && side.server()?.is_some())
}

pub(super) fn shell_words<'a>(words: impl Iterator<Item = &'a str>) -> String {
    Vec::from_iter(words.map(|word| format!("'{}'", word.replace('\'', r"'\''")))).join(" ")
}

/// The value of `-D` in `postmaster.opts`, and the other options.
fn parse_options(text: &str) -> (Option<PathBuf>, Vec<String>) {
    let quoted = text.trim_end().split_once('"').and_then(|(_, rest)| rest.strip_suffix('"'));
    let words = quoted.into_iter().flat_map(|quoted| quoted.split("\" \""));
    let mut options = Vec::from_iter(words.take_while(|word| *word != TEMPORARY).map(str::to_owned));
    let mut directory = None;
    while let Some(at) = options.iter().position(|word| word == "-D") {
        directory = options.drain(at..options.len().min(at + 2)).nth(1).map(PathBuf::from);
    }
    (directory, options)
}

/// The unit that runs a server, and names this directory in its command or its environment.
fn find_unit(descriptions: &str, data: &Path) -> Option<Unit> {
    descriptions.split("\n\n").find_map(|text| {
        let name = text.lines().find_map(|line| line.strip_prefix("Id="))?;
        let mut programs =
            text.split_whitespace().filter_map(|word| word.strip_prefix("path=")?.rsplit('/').next());
        let is_server = name.starts_with("postgresql")
            || programs.any(|program| ["postgres", "postmaster", "pg_ctl"].contains(&program));
        let mut paths = text
            .split_whitespace()
            .filter_map(|word| Some(Path::new(word.rsplit('=').next()?.trim_start_matches("-D"))));
        (is_server && !text.contains("Type=oneshot") && paths.any(|path| files::is_same(path, data)))
            .then(|| Unit(name.to_owned()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn a_server_keeps_its_own_options_only() {
        let text = format!(
            r#"/bin/postgres "-D" "east" "-k" "" "-c" "a=$(b) c" "{TEMPORARY}" "--primary_conninfo=""#
        );
        assert_eq!(parse_options(&text).0, Some("east".into()));
        assert_eq!(parse_options(&text).1, ["-k", "", "-c", "a=$(b) c"]);
        assert!(parse_options("/bin/postgres\n").1.is_empty());
    }

    #[test]
    fn a_directory_of_settings_is_recorded_once_and_wins_over_an_old_file() {
        let scratch = Scratch::with("data/postgresql.conf data/postmaster.opts etc/postgresql.conf");
        let (side, used) = (&scratch.side, scratch.path("etc/postgresql.conf"));
        std::fs::write(&used, format!("data_directory = '{side}'")).unwrap();
        for options in ["/bin/postgres\n", "/bin/postgres \"-D\" \"etc\"\n"] {
            std::fs::write(side.file(OPTIONS_FILE), options).unwrap();
            assert_eq!(Launcher::without_systemd(side).unwrap().main_file(), side.file(MAIN_FILE));
            let recorded = [(); 2].map(|()| {
                Launcher::record_directory(side, &used).unwrap();
                scratch.text("data/postmaster.opts")
            });
            assert_eq!(recorded[0], recorded[1]);
            assert_eq!(Launcher::without_systemd(side).unwrap().main_file(), used);
        }
    }

    #[test]
    fn the_unit_is_the_one_that_runs_this_directory() {
        let units = "Type=oneshot\nEnvironment=PGDATA=/srv/a\nId=postgresql-backup.service\n\n\
            Type=simple\nExecStart={ path=/bin/exporter ; argv[]=/bin/exporter /srv/a }\nId=exporter.service\n\n\
            Type=notify\nEnvironment=PGDATA=/srv/a/\nId=postgresql-18.service\n\n\
            Type=notify\nExecStart={ path=/bin/postgres ; argv[]=/bin/postgres -D/srv/ab }\nId=shop.service";
        let find = |data| find_unit(units, Path::new(data)).map(|unit| unit.0).unwrap_or_default();
        assert_eq!(["/srv/a", "/srv/ab", "/srv/c"].map(find), ["postgresql-18.service", "shop.service", ""]);
    }
}
