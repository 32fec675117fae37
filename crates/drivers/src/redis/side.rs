//! The values of a side, and the places of its server.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use anyhow::{Context, Result};
use baton_plan::managed::IS_RELEASED;

use super::config;
use super::session::Session;
use crate::call::Values;
use crate::exit::{refusal, refuse};
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::unit::{self, Unit};
use crate::host::{discard, files, program};

pub(super) const DEFAULTS: [(&str, &str); 1] = [("port", "6379")];
pub(super) const CONFIGS: [&str; 3] = ["/etc/redis/redis.conf", "/etc/valkey/valkey.conf", "/etc/redis.conf"];
/// Nothing listens at this address. A server that follows it takes no write, and feeds no copy.
pub(super) const FOLLOW_NOBODY: [&str; 3] = ["replicaof", "127.0.0.1", "1"];
pub(super) const COMMENT: &str =
    "# The server starts as a replica of nobody. Baton checks its data, and then gives it its role.";

pub(super) struct Side {
    pub(super) values: Values,
    pub(super) config: PathBuf,
    pub(super) directives: Fields,
    pub(super) socket: PathBuf,
}

impl Side {
    pub(super) fn find(values: Values) -> Result<Side> {
        let name = match values.get("config") {
            "" => CONFIGS.into_iter().find(|file| Path::new(file).exists()).unwrap_or(CONFIGS[0]),
            name => name,
        };
        let directives = config::read(name.as_ref()).map_err(|error| {
            refusal(format!("{error:#}; run the agent as root, or give the side `with: {{config: …}}`"))
        })?;
        if !directives.get("dir").starts_with('/') {
            refuse!("{name} has no dir that begins with /; add one, and restart the server");
        }
        let socket =
            [values.get("socket"), directives.get("unixsocket")].into_iter().find(|path| !path.is_empty());
        let socket = socket.map(|path| Path::new(directives.get("dir")).join(path)).unwrap_or_default();
        let side = Side { config: name.into(), socket, directives, values: values.with_defaults(&DEFAULTS) };
        match side.lack_of_socket() {
            Some(text) if !side.values.is_watching() => Err(refusal(text)),
            _ => Ok(side),
        }
    }

    /// A watched server needs none, because nothing closes its port.
    pub(super) fn lack_of_socket(&self) -> Option<String> {
        self.socket.as_os_str().is_empty().then(|| {
            format!(
                "{} has no unixsocket, which Baton needs while the port is fenced; add one, and restart the server",
                self.config.display()
            )
        })
    }

    /// The file that a directive names.
    pub(super) fn file(&self, directive: &str) -> PathBuf {
        self.data().join(self.directives.get(directive))
    }

    pub(super) fn is_append_only(&self) -> bool {
        self.directives.get("appendonly").eq_ignore_ascii_case("yes")
    }

    /// When the files that the server loads at a start were last written. `None` if it has none.
    pub(super) fn loaded_files_ms(&self) -> Result<Option<u64>> {
        let all = match self.is_append_only() {
            true => [files::list(&self.file("appenddirname"))?, vec![self.file("appendfilename")]].concat(),
            false => vec![self.file("dbfilename")],
        };
        let times = all.iter().filter(|path| path.exists()).map(|path| discard::modified_ms(path));
        Ok(times.collect::<Result<Vec<_>>>()?.into_iter().max())
    }

    pub(super) fn is_guarded(&self) -> bool {
        self.directives.get("replicaof") == FOLLOW_NOBODY[1..].join(" ")
    }

    /// Makes the server start as a replica of nobody. `examine` reports a file that cannot be written.
    pub(super) fn guard_restarts(&self) {
        if self.is_guarded() || self.values.has(IS_RELEASED) {
            return;
        }
        let Ok(mut file) = File::options().append(true).open(&self.config) else { return };
        let line = FOLLOW_NOBODY.join(" ");
        let include = self.add_guard_file(&line).unwrap_or_default();
        _ = file
            .write_all(format!("\n{COMMENT}\n{include}{line}\n").as_bytes())
            .and_then(|()| file.sync_all());
    }

    /// `CONFIG REWRITE` on a primary removes the line, and keeps an `include`. Returns that, unless the configuration has it.
    fn add_guard_file(&self, line: &str) -> Option<String> {
        let guard = self.config.with_added_extension(config::GUARD);
        let name = guard.to_str().filter(|name| !name.contains(['"', '\\', '*', '?', '[']))?;
        files::write_mark(&guard, line);
        // The server does not start without a file that it includes.
        files::sync(&guard).and(files::sync(guard.parent()?)).ok()?;
        let include = format!("include \"{name}\"\n");
        (!files::read(&self.config).ok()??.contains(&include)).then_some(include)
    }

    pub(super) fn start(&self) -> Result<()> {
        self.bring_up(|| {
            self.guard_restarts();
            Ok(())
        })
    }

    pub(super) fn program(&self) -> Result<PathBuf> {
        let mut names = Side::PROGRAMS.to_vec();
        if self.config.to_string_lossy().contains("valkey") {
            names.reverse();
        }
        program::find(self.values.get("bin"), &names)
    }
}

impl Daemon for Side {
    const PROGRAMS: &[&str] = &["redis-server", "valkey-server"];

    fn data(&self) -> &Path {
        self.directives.get("dir").as_ref()
    }

    fn socket(&self) -> &Path {
        &self.socket
    }

    fn log(&self) -> PathBuf {
        self.file("logfile")
    }

    fn unit(&self) -> Result<Option<Unit>> {
        let has_config =
            |words: &[&str]| words.iter().any(|word| files::is_same(word.as_ref(), &self.config));
        Ok(unit::running(
            &unit::describe_all(&["redis*.service", "valkey*.service"])?,
            Side::PROGRAMS,
            has_config,
        ))
    }

    fn spawn(&self) -> Result<Child> {
        let mut server = program::command(self.program()?);
        server.arg(&self.config).args(["--daemonize", "yes", "--supervised", "no"]);
        server.stdout(Stdio::null()).spawn().context("cannot run the server")
    }

    fn probe(&self) -> Result<()> {
        Session::local(self)?.run(&["DBSIZE"])
    }

    fn pick_complaint(log: &str) -> Option<&str> {
        log.lines().rev().find_map(|line| Some(line.split_once(" # ")?.1))
    }
}
