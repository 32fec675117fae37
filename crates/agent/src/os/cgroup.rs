//! A cgroup (v2) for one attempt, if the system permits one. Without it, an attempt's processes are found
//! by ancestry, session and environment.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use super::host::host_identity;
use crate::journal::hash;

const BUSY_PAUSE: Duration = Duration::from_millis(5);

/// The cgroup that contains all processes of an attempt, and no others.
#[derive(Debug, Clone)]
pub(crate) struct Cgroup {
    path: PathBuf,
}

impl Cgroup {
    /// Creates the cgroup of an attempt below this process's own. `home` is the agent's data directory.
    ///
    /// # Errors
    /// If there is no cgroup v2, or this user may not create one.
    pub(crate) fn create(home: &Path, token: u64) -> io::Result<Cgroup> {
        let path = own_cgroup_path()?.join(format!("{}{token}", name_prefix(home)));
        match fs::create_dir(&path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        // A system without `cgroup.kill` (before Linux 5.14) is treated as one without cgroups.
        if !path.join("cgroup.kill").exists() {
            fs::remove_dir(&path)?;
            return Err(io::Error::from(io::ErrorKind::Unsupported));
        }
        Ok(Cgroup { path })
    }

    pub(crate) fn at(path: &Path) -> Cgroup {
        Cgroup { path: path.to_owned() }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// A descriptor of the cgroup, for starting a process inside it.
    pub(crate) fn open(&self) -> Option<File> {
        File::open(&self.path).ok()
    }

    pub(crate) fn pids(&self) -> Vec<i32> {
        let text = fs::read_to_string(self.path.join("cgroup.procs")).unwrap_or_default();
        text.lines().filter_map(|line| line.parse().ok()).collect()
    }

    /// Kills all processes in the cgroup at once, so that none can escape by forking.
    pub(crate) fn kill(&self) {
        // If the cgroup is gone, it has no processes.
        let _ = fs::write(self.path.join("cgroup.kill"), "1");
    }

    /// Moves processes that the step left running on purpose out of the attempt's cgroup. They do not belong to the
    /// attempt any more, and must survive when it is ended.
    pub(crate) fn release_daemons(&self) {
        if fs::remove_dir(&self.path).is_ok() {
            // The cgroup was empty.
            return;
        }
        let Some(left) = self.path.parent().map(|base| base.join("baton-left")) else { return };
        let _ = fs::create_dir(&left);
        // A process that forks at this moment adds a new one, so this repeats, but not forever.
        for _ in 0..100 {
            let pids = self.pids();
            if pids.is_empty() {
                // The threads of a process that has exited can keep the cgroup busy for a moment.
                match fs::remove_dir(&self.path) {
                    Err(error) if error.kind() == io::ErrorKind::ResourceBusy => sleep(BUSY_PAUSE),
                    _ => return,
                }
            }
            for pid in pids {
                let _ = fs::write(left.join("cgroup.procs"), pid.to_string());
            }
        }
        self.remove();
    }

    /// Processes that finished steps left running, for all agents below this process's own cgroup.
    pub(crate) fn daemon_pids() -> Vec<i32> {
        let left = own_cgroup_path().map(|base| Cgroup::at(&base.join("baton-left")));
        left.map(|left| left.pids()).unwrap_or_default()
    }

    /// The cgroups of one agent, each with the token in its name.
    pub(crate) fn of_home(home: &Path) -> Vec<(u64, Cgroup)> {
        let entries = own_cgroup_path().and_then(fs::read_dir).ok().into_iter().flatten();
        let prefix = name_prefix(home);
        let tokens = entries.flatten().filter_map(|entry| {
            let name = entry.file_name();
            let token = name.to_str()?.strip_prefix(&prefix)?.parse().ok()?;
            Some((token, Cgroup::at(&entry.path())))
        });
        tokens.collect()
    }

    /// Removes the cgroup if it is empty.
    pub(crate) fn remove(&self) {
        let _ = fs::remove_dir(&self.path);
    }
}

/// The beginning of the names of one agent's cgroups. It depends on the host too, because containers may share a cgroup
/// tree and use the same path as data directory.
pub(crate) fn name_prefix(home: &Path) -> String {
    format!("baton-{:016x}-", hash(host_identity(home).as_bytes()))
}

/// This process's own cgroup in the unified hierarchy.
fn own_cgroup_path() -> io::Result<PathBuf> {
    let missing = || io::Error::from(io::ErrorKind::NotFound);
    let own = fs::read_to_string("/proc/self/cgroup")?;
    let own = own.lines().find_map(|line| line.strip_prefix("0::/"));
    let mounts = fs::read_to_string("/proc/self/mountinfo")?;
    let mount_point = mounts.lines().find_map(unified_mount).ok_or_else(missing)?;
    Ok(Path::new(mount_point).join(own.ok_or_else(missing)?))
}

/// The mount point, if the line of `mountinfo` describes the unified hierarchy.
fn unified_mount(line: &str) -> Option<&str> {
    let (mount, kind) = line.split_once(" - ")?;
    kind.starts_with("cgroup2 ").then_some(())?;
    mount.split(' ').nth(4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unified_hierarchy_is_found_among_the_mounts() {
        let v2 = "36 35 0:31 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw";
        let v1 = "33 35 0:28 / /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory";
        assert_eq!(unified_mount(v2), Some("/sys/fs/cgroup/unified"));
        assert_eq!(unified_mount(v1), None);
    }
}
