//! The processes of a server.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};
use rustix::param::clock_ticks_per_second;
use rustix::process::{Pid, Signal, kill_process};
use rustix::time::{ClockId, clock_gettime};

use super::files::{self, path_of};
use super::owner::as_agent;

/// It may end at any time, and then has no properties.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Process(pub(crate) i32);

impl Process {
    pub(crate) fn all() -> impl Iterator<Item = Process> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| Some(Process(entry.file_name().to_str()?.parse().ok()?)))
    }

    fn path(self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }

    fn read(self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.path(name)).unwrap_or_default()).into_owned()
    }

    /// The numbers in a line of one of its files.
    fn numbers(self, file: &str, key: &str) -> Vec<u64> {
        let text = self.read(file);
        let line = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        line.unwrap_or_default().split_whitespace().filter_map(|word| word.parse().ok()).collect()
    }

    /// Whether it is one of these programs, and works in this directory.
    pub(crate) fn is_one_of(self, programs: &[&str], directory: &Path) -> bool {
        let is_there = || files::is_same(&self.path("cwd"), directory);
        programs.iter().any(|program| self.read("comm").contains(program))
            && (is_there() || as_agent(is_there))
    }

    /// Whether it is this program, or Python with a script or a module of this name.
    pub(crate) fn runs(self, program: &str) -> bool {
        let name = self.name();
        // A process that has ended keeps its name until its parent asks, and has no title.
        name == program && !self.title().is_empty()
            || name.starts_with("python")
                && self.title().split(' ').take(3).any(|word| files::name(word.as_ref()) == program)
    }

    /// A process in a container has ports of its own. One that the agent may not look at counts as the host's.
    pub(crate) fn shares_network(self) -> bool {
        as_agent(|| {
            fs::read_link(self.path("ns/net"))
                .ok()
                .is_none_or(|own| fs::read_link("/proc/self/ns/net").is_ok_and(|agents| own == agents))
        })
    }

    /// Whether it runs the same file as this process.
    pub(crate) fn runs_own_file(self) -> bool {
        as_agent(|| files::is_same(&self.path("exe"), "/proc/self/exe".as_ref()))
    }

    /// The directory with its program.
    pub(crate) fn bin(self) -> Option<PathBuf> {
        Some(fs::read_link(self.path("exe")).ok()?.parent()?.to_owned())
    }

    /// Does something with the rights of its user, who has chosen its program and its files.
    pub(crate) fn as_its_user<T>(self, work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
        let user = self.user().ok_or_else(|| anyhow::anyhow!("the server has ended"))?;
        super::owner::as_user(&user.to_string(), work)
    }

    pub(crate) fn user(self) -> Option<u64> {
        self.numbers("status", "Uid").first().copied()
    }

    /// Whether a signal or a debugger has stopped it.
    pub(crate) fn is_frozen(self) -> bool {
        self.read("stat").rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with(['T', 't']))
    }

    pub(crate) fn name(self) -> String {
        self.read("comm").trim_end().to_owned()
    }

    pub(crate) fn directory(self) -> Option<PathBuf> {
        fs::read_link(self.path("cwd")).ok()
    }

    /// Whether it has this id in its container.
    pub(crate) fn is_known_as(self, inner: Process) -> bool {
        matches!(self.numbers("status", "NSpid")[..], [_, .., last] if i32::try_from(last) == Ok(inner.0))
    }

    pub(crate) fn children(self) -> Vec<Process> {
        Process::all()
            .filter(|other| other.numbers("status", "PPid") == [u64::from(self.0.unsigned_abs())])
            .collect()
    }

    pub(crate) fn title(self) -> String {
        self.read("cmdline").replace('\0', " ").trim().to_owned()
    }

    /// Only root and its own user can see its environment.
    pub(crate) fn variables(self) -> BTreeMap<String, String> {
        let all = as_agent(|| self.read("environ"));
        let pairs = all.split('\0').filter_map(|pair| pair.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    pub(crate) fn arguments(self) -> Vec<String> {
        self.read("cmdline").split_terminator('\0').map(str::to_owned).collect()
    }

    /// The inodes of its sockets. Only root and its own user can see them.
    pub(crate) fn sockets(self) -> Option<Vec<u32>> {
        self.directory()?;
        let files = fs::read_dir(self.path("fd")).ok()?.flatten();
        let inode =
            |target: PathBuf| target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok();
        Some(files.filter_map(|file| inode(fs::read_link(file.path()).ok()?)).collect())
    }

    /// Opens a path as the process sees it, which differs in a container.
    pub(crate) fn open(self, path: &Path, flags: OFlags) -> Option<File> {
        let (root, directory) = (self.path("root"), self.directory()?);
        // The kernel shows the directory of a process in a chroot from outside.
        let inside =
            fs::read_link(&root).ok().and_then(|root| Some(directory.strip_prefix(root).ok()?.to_owned()));
        let (root, path) = (File::open(root).ok()?, inside.unwrap_or(directory).join(path));
        let flags = flags | OFlags::CLOEXEC;
        openat2(root, path, flags, Mode::empty(), ResolveFlags::IN_ROOT).ok().map(File::from)
    }

    /// Finds a file with its settings. It may have read that before it went into a chroot.
    pub(crate) fn find_settings(self, path: &Path) -> Option<File> {
        let outside =
            || Some(rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty()).ok()?.into());
        self.open(path, OFlags::PATH).or_else(|| path.is_absolute().then(outside)?)
    }

    /// The text of such a file.
    pub(crate) fn read_settings(self, path: &Path) -> Option<String> {
        const MAX_BYTES: u64 = 4 << 20;
        let file = self.find_settings(path)?;
        file.metadata().ok().filter(|found| found.is_file() && found.len() <= MAX_BYTES)?;
        let mut bytes = Vec::new();
        File::open(path_of(&file)).ok()?.take(MAX_BYTES).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// The files that its arguments name, and the files with settings in the directories that they name.
    pub(crate) fn named_files(self) -> Vec<PathBuf> {
        let mut all = Vec::new();
        for path in self.arguments().into_iter().skip(1).map(PathBuf::from) {
            let Some(found) = self.find_settings(&path) else { continue };
            match fs::read_dir(path_of(&found)) {
                Ok(entries) => {
                    let inner = entries.flatten().map(|entry| path.join(entry.file_name()));
                    all.extend(
                        inner
                            .filter(|file| file.extension().is_some_and(|end| end == "cfg" || end == "conf")),
                    );
                }
                Err(_) => all.push(path),
            }
        }
        all
    }

    pub(crate) fn started(self) -> Option<SystemTime> {
        const START_FIELD: usize = 19;
        let ticks: u64 =
            self.read("stat").rsplit_once(')')?.1.split_whitespace().nth(START_FIELD)?.parse().ok()?;
        let uptime = Duration::try_from(clock_gettime(ClockId::Boottime)).ok()?;
        Some(
            SystemTime::now() - uptime + Duration::from_millis((ticks + 1) * 1000 / clock_ticks_per_second()),
        )
    }

    pub(crate) fn is_baton(self) -> bool {
        self.name().starts_with("baton") || self.runs_own_file()
    }

    pub(crate) fn unit(self) -> Option<String> {
        let groups = self.read("cgroup");
        groups
            .lines()
            .filter_map(|line| line.rsplit('/').next())
            .find(|name| name.ends_with(".service"))
            .map(str::to_owned)
    }

    /// A number that grows while it reads, writes or computes.
    pub(crate) fn work(self) -> u64 {
        const TIMES: std::ops::Range<usize> = 11..13;
        let stat = self.read("stat");
        let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
        let ticks = fields.skip(TIMES.start).take(TIMES.len()).filter_map(|field| field.parse::<u64>().ok());
        ticks.chain(self.numbers("io", "rchar")).chain(self.numbers("io", "wchar")).sum()
    }

    /// A process that has just ended needs no signal.
    pub(crate) fn signal(self, signal: Signal) {
        if let Some(pid) = Pid::from_raw(self.0.max(0)) {
            let _ = kill_process(pid, signal);
        }
    }

    pub(crate) fn kill_with_descendants(self) {
        self.signal(Signal::STOP);
        let parents =
            Vec::from_iter(Process::all().map(|process| (process, process.numbers("status", "PPid"))));
        let mut left = vec![self];
        while let Some(next) = left.pop() {
            left.extend(
                parents
                    .iter()
                    .filter(|(_, parent)| *parent == [u64::from(next.0.unsigned_abs())])
                    .map(|(child, _)| child),
            );
            next.signal(Signal::KILL);
        }
    }
}
