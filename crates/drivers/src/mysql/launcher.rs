//! Finds, creates and starts a server that need not answer.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;

use super::import::withdraw;
use super::session::Session;
use super::side::Side;
use crate::exit::refuse;
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::owner::{self, as_owner_of};
use crate::host::process::Process;
use crate::host::unit::{self, Unit};
use crate::host::{discard, files, program};

/// It exists while Baton creates a database. The server ignores names that begin with a dot.
pub(super) const CREATING: &str = ".baton.creating";
pub(super) const DISCARDED: &str = ".baton.discarded-";
const MAX_ATTEMPTS: usize = 3;
/// The servers of packages have one of these built in.
const USUAL_SOCKETS: [&str; 3] = ["/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock", "/tmp/mysql.sock"];

pub(super) struct Launcher<'a> {
    side: &'a Side,
    /// Those that its files would give it at a start.
    options: Fields,
    data: PathBuf,
}

fn mysqld(side: &Side, config: &str) -> Result<Command> {
    let mut server = side.program("mysqld")?;
    server.args((!config.is_empty()).then(|| format!("--defaults-file={config}")));
    Ok(server)
}

pub(super) fn read_options(side: &Side, config: &str) -> Result<Fields> {
    Ok(parse_options(&program::read(mysqld(side, config)?.arg("--print-defaults"))?))
}

pub(super) fn parse_options(printed: &str) -> Fields {
    let words = printed.lines().skip(1).flat_map(|line| line.trim_start_matches("--").split(" --"));
    let pairs =
        [("datadir", "/var/lib/mysql")].into_iter().chain(words.filter_map(|word| word.split_once('=')));
    Fields(pairs.map(|(name, value)| (name.replace('-', "_"), value.trim().to_owned())).collect())
}

/// The server that the lock file of the socket names.
fn socket_owner(side: &Side) -> Result<Option<Process>> {
    let lock = files::read(&side.socket.with_added_extension("lock"))?;
    Ok(lock
        .and_then(|text| text.trim().parse().ok())
        .map(Process)
        .filter(|process| process.name() == "mysqld"))
}

impl<'a> Launcher<'a> {
    /// Files that cannot be read must not hide a server that runs, or one that has stopped.
    pub(super) fn find(side: &'a Side) -> Result<Launcher<'a>> {
        let options = read_options(side, side.values.get("config")).unwrap_or_default();
        // After a boot, the id may belong to another server.
        let is_listening = || std::os::unix::net::UnixStream::connect(&side.socket).is_ok();
        let data = match socket_owner(side)?.and_then(Process::directory) {
            Some(directory)
                if !files::is_same(&directory, options.get("datadir").as_ref()) && is_listening() =>
            {
                directory
            }
            _ if names_socket(side, &options) => options.get("datadir").into(),
            // The usual files belong to another server, which Baton must neither kill nor start.
            _ => PathBuf::new(),
        };
        Ok(Launcher { side, options, data })
    }

    pub(super) fn require_own_files(&self) -> Result<()> {
        let config = self.side.values.get("config");
        if !names_socket(self.side, &read_options(self.side, config)?) {
            let file = if config.is_empty() { "my.cnf" } else { config };
            refuse!(
                "{file} starts no server with the socket {}; correct the value config",
                self.side.socket.display()
            );
        }
        Ok(())
    }

    pub(super) fn start(&self) -> Result<()> {
        self.bring_up(|| {
            self.require_own_files()?;
            // The unit of a package would make a new database, which takes writes.
            if !self.data.join("mysql.ibd").exists() {
                refuse!(
                    "{} has no database, or the user {} cannot read it",
                    self.data.display(),
                    owner::account().0
                );
            }
            withdraw(&self.data)
        })?;
        self.end_duplicates()
    }

    /// A server that was started at the same time waits for the files of the first. If it gets them after a clone, it corrupts them.
    pub(super) fn end_duplicates(&self) -> Result<()> {
        let all = self.processes();
        let Some(server) = socket_owner(self.side)?.filter(|server| all.contains(server)) else {
            return Ok(());
        };
        for other in all.into_iter().filter(|other| *other != server && !other.children().contains(&server)) {
            println!("ended the process {}, which was waiting for the files of the server", other.0);
            other.signal(Signal::KILL);
        }
        Ok(())
    }

    /// Creates a database in an empty directory, because only a running server can take a clone.
    pub(super) fn create_if_empty(&self) -> Result<()> {
        let (data, marker) = (&self.data, self.data.join(CREATING));
        let content = || {
            files::list(data)
                .map(|all| Vec::from_iter(all.into_iter().filter(|path| !files::name(path).starts_with('.'))))
        };
        if !data.is_dir() || !self.processes().is_empty() {
            return Ok(());
        } else if !is_vacant(&content()?, marker.exists()) {
            return files::unlink(&marker);
        }
        // A person may have filled the directory meanwhile, so the remains of an attempt are never deleted.
        let set_aside = || {
            if !content()?.is_empty() {
                println!(
                    "the content is now in {}",
                    discard::set_aside(data, DISCARDED, &content()?)?.display()
                );
            }
            anyhow::Ok(())
        };
        as_owner_of(data, || {
            let attempts =
                files::list(data)?.iter().filter(|path| files::name(path).starts_with(DISCARDED)).count();
            ensure!(
                attempts < MAX_ATTEMPTS,
                "{attempts} attempts have failed; correct the cause, and remove {DISCARDED}* there"
            );
            set_aside()?;
            files::touch(&marker)?;
            let created = program::run(self.server()?.arg("--initialize-insecure"), |_| Ok(()));
            if created.is_err() {
                set_aside()?;
            }
            files::unlink(&marker).and(created)
        })
        .with_context(|| format!("cannot create a database in {}; {}", data.display(), self.complaint()))
    }

    /// A clone ends with a restart. `variables` are those of the running server.
    pub(super) fn require_valid_options(&self, variables: &Fields) -> Result<()> {
        self.require_own_files()?;
        let Err(error) = program::read(self.server()?.arg("--validate-config")) else { return Ok(()) };
        // The check loads no plugin and no component, so it does not know their options.
        let text = error.to_string().replace('-', "_");
        ensure!(
            variables.0.keys().any(|name| text.contains(&format!("unknown variable '{name}="))),
            "the server would not start with its configuration; correct that: {error:#}"
        );
        Ok(())
    }

    fn server(&self) -> Result<Command> {
        let mut server = mysqld(self.side, self.side.values.get("config"))?;
        server.arg(format!("--user={}", owner::account().0)).stdout(Stdio::null());
        Ok(server)
    }
}

/// Whether a data directory is empty, or has only what an unfinished creation leaves. A restored backup has further databases.
fn is_vacant(content: &[PathBuf], is_marked: bool) -> bool {
    let is_database = |path: &PathBuf| {
        let name = files::name(path);
        path.is_dir() && !name.starts_with('#') && !["mysql", "sys", "performance_schema"].contains(&name)
    };
    content.is_empty() || is_marked && !content.iter().any(is_database)
}

/// Whether these options start the server of this side.
fn names_socket(side: &Side, options: &Fields) -> bool {
    let plain = |path: &str| PathBuf::from(path.replace("/var/run/", "/run/"));
    let is_own = |path: &str| {
        plain(path) == plain(&side.socket.to_string_lossy()) || files::is_same(path.as_ref(), &side.socket)
    };
    match options.get("socket") {
        "" => USUAL_SOCKETS.into_iter().any(is_own),
        named => is_own(named),
    }
}

impl Daemon for Launcher<'_> {
    const PROGRAMS: &'static [&'static str] = &["mysqld"];

    fn data(&self) -> &Path {
        &self.data
    }

    fn socket(&self) -> &Path {
        &self.side.socket
    }

    fn log(&self) -> PathBuf {
        let file = self.data.join(self.options.get("log_error"));
        if file.extension().is_some() { file } else { file.with_extension("err") }
    }

    /// The unit of a package names no file, so the data directory of each unit's files decides.
    fn unit(&self) -> Result<Option<Unit>> {
        let has_data = |words: &[&str]| {
            let option = |prefix: &str| words.iter().find_map(|word| word.strip_prefix(prefix));
            let options =
                read_options(self.side, option("--defaults-file=").unwrap_or_default()).unwrap_or_default();
            let data = option("--datadir=").unwrap_or(options.get("datadir"));
            option("--defaults-group-suffix").is_none() && files::is_same(data.as_ref(), &self.data)
        };
        Ok(unit::running(&unit::describe_all(&["mysql*.service"])?, &["mysqld", "mysqld_safe"], has_data))
    }

    fn spawn(&self) -> Result<Child> {
        self.server()?.arg("--daemonize").spawn().context("cannot run mysqld")
    }

    fn probe(&self) -> Result<()> {
        Session::local(self.side).map(drop)
    }

    fn pick_complaint(log: &str) -> Option<&str> {
        const STARTING: [&str; 3] = ["MY-015015", "MY-010116", "MY-013169"];
        /// A server starts without a plugin or a certificate.
        const HARMLESS: [&str; 3] = ["MY-010901", "MY-010736", "MY-000059"];
        let has_code = |line: &str, codes: &[&str]| codes.iter().any(|code| line.contains(code));
        let since_start = log.lines().rev().take_while(|line| !has_code(line, &STARTING));
        let errors = since_start.filter_map(|line| Some(line.split_once("[ERROR] ")?.1));
        errors.filter(|line| !has_code(line, &HARMLESS)).last()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_complaint_is_the_first_error_that_has_ended_the_last_start() {
        let first = "\
0 [System] [MY-015015] [Server] MySQL Server - start.
0 [System] [MY-010116] [Server] mysqld (mysqld 9.6.0) starting as process 21836
0 [ERROR] [MY-010901] [Server] Can't open shared library 'nope.so'
0 [ERROR] [MY-010736] [Server] Couldn't load plugin named 'nope.so' with soname 'nope.so'.
0 [ERROR] [MY-000067] [Server] unknown variable 'nonsense=1'.
0 [ERROR] [MY-010119] [Server] Aborting
";
        let early = "\
0 [System] [MY-015015] [Server] MySQL Server - start.
0 [ERROR] [MY-000077] [Server] mysqld: Error while setting value 'bad' to 'sql_mode'.
";
        assert!(Launcher::pick_complaint(first).unwrap().contains("nonsense"));
        assert!(Launcher::pick_complaint(&[first, early].concat()).unwrap().contains("sql_mode"));
    }

    #[test]
    fn the_marker_of_a_creation_does_not_cover_a_restored_backup() {
        let folder = tempfile::tempdir().unwrap();
        let vacancy_with = |name: &str| {
            std::fs::create_dir(folder.path().join(name)).unwrap();
            [true, false].map(|is_marked| is_vacant(&files::list(folder.path()).unwrap(), is_marked))
        };
        assert_eq!(
            ["#innodb_redo", "mysql", "shop"].map(vacancy_with),
            [[true, false], [true, false], [false, false]]
        );
    }
}
