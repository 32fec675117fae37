//! What anybody can see of the processes on this host.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub(super) struct Process {
    folder: PathBuf,
    pub(super) user: u32,
    /// Its arguments or its title, with blanks between the words.
    pub(super) title: String,
}

pub(super) fn list() -> io::Result<Vec<Process>> {
    let mut processes = Vec::new();
    for entry in fs::read_dir("/proc")? {
        let entry = entry?;
        if entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit)
            && let Ok(title) = fs::read(entry.path().join("cmdline"))
            && let Ok(metadata) = entry.metadata()
        {
            let title = String::from_utf8_lossy(&title).replace('\0', " ");
            processes.push(Process { folder: entry.path(), user: metadata.uid(), title });
        }
    }
    Ok(processes)
}

impl Process {
    /// Whether it has the socket with this inode. Only root and its own user can see that.
    pub(super) fn has_socket(&self, inode: u32) -> bool {
        let name = PathBuf::from(format!("socket:[{inode}]"));
        let mut files = fs::read_dir(self.folder.join("fd")).into_iter().flatten().flatten();
        files.any(|file| fs::read_link(file.path()).is_ok_and(|target| target == name))
    }

    /// Whether it is Docker's listener for a published port.
    pub(super) fn publishes(&self, port: u16) -> bool {
        self.title.split(' ').next().is_some_and(|program| program.ends_with("docker-proxy"))
            && self.title.contains(" -proto tcp ")
            && self.title.contains(&format!(" -host-port {port} "))
    }

    /// Whether it is in the keeper's network namespace. Anybody can see that, because each namespace has its own files.
    pub(super) fn shares_network(&self) -> bool {
        let inode = |folder: &Path| fs::metadata(folder.join("net/dev")).map(|file| file.ino()).ok();
        inode(&self.folder) == inode(Path::new("/proc/self"))
    }

    /// What it does, if it is a child of PostgreSQL.
    pub(super) fn postgres_job(&self) -> Option<&str> {
        Some(self.title.strip_prefix("postgres: ")?.rsplit(": ").next()?.trim())
    }

    /// The standby to which it sends PostgreSQL's log. Only physical replication has this title, and it can write nothing.
    pub(super) fn standby(&self) -> Option<Standby> {
        let words = Vec::from_iter(self.title.strip_prefix("postgres: ")?.split_whitespace());
        let [.., "walsender", _, client, "streaming", _] = words[..] else { return None };
        let (host, port) = client.strip_suffix(')')?.split_once('(')?;
        let host = host.parse::<IpAddr>().ok().map(|host| host.to_canonical());
        Some(Standby { host, port: port.parse().ok()?, user: self.user })
    }
}

/// The other end of a connection that carries a server's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Standby {
    /// `None` if the server shows a name.
    pub(super) host: Option<IpAddr>,
    pub(super) port: u16,
    /// The user of the process that sends.
    pub(super) user: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn process(title: &str) -> Process {
        Process { folder: PathBuf::new(), user: 0, title: title.to_owned() }
    }

    #[test]
    fn only_physical_replication_is_a_standby() {
        let port = |title: &str| process(title).standby().map(|standby| standby.port);
        assert_eq!(
            port("postgres: 15/main: walsender copy 10.0.2.7(41234) streaming 0/3000148  "),
            Some(41234)
        );
        assert_eq!(port("postgres: walsender copy west.example(41234) streaming 0/3000148"), Some(41234));
        assert_eq!(port("postgres: walsender feed 10.0.2.7(41234) START_REPLICATION"), None);
        assert_eq!(port("postgres: walsender shop 10.0.2.7(41234) idle in transaction"), None);
    }

    #[test]
    fn a_published_port_is_recognised() {
        let proxy = process(
            "/usr/bin/docker-proxy -proto tcp -host-ip 0.0.0.0 -host-port 5432 -container-ip 172.17.0.2",
        );
        assert!(proxy.publishes(5432) && !proxy.publishes(543));
    }
}
