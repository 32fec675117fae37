//! Finds the programs that take clients on TCP and lead them to a server's Unix socket. A keeper closes only TCP ports.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::Result;
use baton_plan::finding::{Finding, FindingKind, PORTS, RELAY};
use rustix::fs::OFlags;

use crate::call::{Outputs, Values};
use crate::findings::{is_loopback, knows_ports};
use crate::host::owner::as_agent;
use crate::host::process::Process;
use crate::host::{files, sockets};
use crate::pgbouncer::settings::{PROGRAM as PGBOUNCER, SOCKET_PREFIX, Settings, Target};

/// These connect only while they have a client, so their arguments and their files count too.
const PROXIES: &str = "envoy haproxy maxscale mysqlrouter nginx nutcracker odyssey pgagroal pgcat pgdog pgpool proxysql \
    socat stunnel stunnel4 systemd-socket-";
/// These have a port and a session, and relay no client. Neither do programs with `exporter` in their names.
const OBSERVERS: &str = "alloy barman collectd mysqld netdata otelcol otelcol-contrib patroni pg_autoctl pgbackrest pmm-agent \
    postgres postmaster redis-server telegraf valkey-server zabbix_agent2 zabbix_agentd";

/// Programs open and close the ports from here on all the time.
const FIRST_EPHEMERAL: u16 = 32768;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Program {
    name: String,
    /// Empty if it is in a container, or if the agent may not look at it.
    ports: BTreeSet<u16>,
    reach: Reach,
}

/// Where a program leads its clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// A pooler uses the socket, and serves nothing but this server.
    OnlyThisServer,
    /// It uses the socket, and may serve more.
    Socket,
    /// A proxy has used the socket, and has not read its changed files since.
    Earlier,
    /// A pooler does not use the socket, and serves other servers.
    Elsewhere,
    /// The agent cannot read the settings of a pooler.
    Unknown,
}

/// The findings about the ways to these sockets.
pub(crate) fn find(values: &Values, sockets: &[PathBuf]) -> Vec<Finding> {
    if sockets.is_empty() || !knows_ports(values) {
        return Vec::new();
    }
    let (clients, failure) = match sockets::clients_of(sockets) {
        Ok(clients) => (clients, None),
        Err(error) => (Vec::new(), Some(error)),
    };
    let (programs, failure) = match as_agent(|| programs(values, sockets, &clients)) {
        Ok(programs) => (programs, failure),
        Err(error) => (BTreeSet::new(), Some(error)),
    };
    let blind = failure.map(|error| {
        Finding::new(
            FindingKind::Note,
            "sockets",
            &format!("Baton may overlook a program that relays clients to the Unix socket: {error:#}"),
        )
    });
    programs.iter().filter_map(|program| judge(values, program)).chain(blind).collect()
}

/// Adds an output to those of `status`, which changes with the ports of this host. The side is then examined at once.
pub(crate) fn with_listeners(mut outputs: Outputs) -> Outputs {
    let ports = sockets::tcp_listeners().unwrap_or_default().into_iter().map(|(_, address)| address.port());
    let ports = BTreeSet::from_iter(ports.filter(|port| *port < FIRST_EPHEMERAL));
    outputs.push(("listeners", crc32c::crc32c(format!("{ports:?}").as_bytes()).to_string()));
    outputs
}

fn programs(values: &Values, sockets: &[PathBuf], clients: &[u32]) -> Result<BTreeSet<Program>> {
    let (mut listeners, mut connections, mut all) = (None, None, BTreeSet::new());
    for process in Process::all() {
        let name = process.name();
        let is_proxy = name == PGBOUNCER || PROXIES.split_whitespace().any(|proxy| proxy == name);
        if !is_proxy && (clients.is_empty() || is_observer(process)) || process.title().is_empty() {
            continue;
        }
        let seen = process.sockets();
        let own = seen.as_deref().unwrap_or_default();
        let has_session = own.iter().any(|inode| clients.contains(inode));
        let reach = match name.as_str() {
            PGBOUNCER if sockets.iter().any(|socket| files::name(socket).starts_with(SOCKET_PREFIX)) => {
                reach_of_pooler(values, process, sockets, has_session)
            }
            _ => (has_session || is_proxy && names_socket(process, sockets)).then_some(Reach::Socket),
        };
        let earlier = values.list("relay-ports");
        if reach.is_none() && (name == PGBOUNCER || !is_proxy || earlier.is_empty()) {
            continue;
        }
        let listeners = read_once(&mut listeners, sockets::tcp_listeners)?;
        // Many other programs have a port for their own administration on loopback.
        let takes_clients =
            |address: &SocketAddr| is_proxy || !address.ip().is_loopback() || is_loopback(values.get("host"));
        let addresses =
            listeners.iter().filter(|(inode, address)| own.contains(inode) && takes_clients(address));
        let mut ports = BTreeSet::from_iter(addresses.map(|(_, address)| address.port()));
        // After a reload, the earlier process listens no more, and still serves its clients.
        if is_proxy && has_session && ports.is_empty() {
            let connections = read_once(&mut connections, sockets::tcp_sockets)?.iter();
            let used =
                connections.filter(|(inode, _)| own.contains(inode)).map(|(_, address)| address.port());
            ports.extend(used.filter(|port| *port < FIRST_EPHEMERAL));
        }
        // An edit alone does not end a finding, because the proxy goes on with the settings that it has read.
        let was_relay = ports.iter().any(|port| earlier.contains(&port.to_string().as_str()));
        let Some(reach) =
            reach.or_else(|| (was_relay && has_changed_files(process)).then_some(Reach::Earlier))
        else {
            continue;
        };
        let is_hidden = seen.is_none() || !process.shares_network();
        all.extend((!ports.is_empty() || is_hidden).then_some(Program { name, ports, reach }));
    }
    Ok(all)
}

fn read_once<T>(kept: &mut Option<T>, read: fn() -> Result<T>) -> Result<&T> {
    Ok(match kept {
        Some(known) => known,
        unknown => unknown.insert(read()?),
    })
}

fn is_observer(process: Process) -> bool {
    let (name, title) = (process.name(), process.title());
    let mut programs = title
        .split(' ')
        .take(if name.starts_with("python") { 3 } else { 1 })
        .map(|word| files::name(word.as_ref()));
    let is_known =
        |name: &str| name.contains("exporter") || OBSERVERS.split_whitespace().any(|own| own == name);
    is_known(&name) || programs.any(is_known) || process.is_baton()
}

/// Whether a path of a process leads to one of the sockets.
fn is_socket(process: Process, path: &Path, sockets: &[PathBuf]) -> bool {
    if path.to_string_lossy().starts_with('@') {
        return process.shares_network() && sockets.iter().any(|socket| socket == path);
    }
    let identity = |found: fs::Metadata| (found.dev(), found.ino());
    let own = process.open(path, OFlags::PATH).and_then(|file| file.metadata().ok()).map(identity);
    own.is_some() && sockets.iter().any(|socket| fs::metadata(socket).ok().map(identity) == own)
}

/// Whether an argument of a process names one of the sockets, or a file that an argument names does.
fn names_socket(process: Process, sockets: &[PathBuf]) -> bool {
    let texts = process.named_files().into_iter().filter_map(|file| process.read_settings(&file));
    texts.chain(process.arguments().into_iter().skip(1)).any(|text| {
        let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let mut words =
            lines.flat_map(|line| line.split(|sign: char| sign.is_whitespace() || "\"',:;=@".contains(sign)));
        let is_path =
            |word: &str| word.contains('/') || sockets.iter().any(|socket| files::name(socket) == word);
        words.any(|word| is_path(word) && is_socket(process, word.as_ref(), sockets))
    })
}

/// Whether one of the files of a program has changed since its last process began.
fn has_changed_files(process: Process) -> bool {
    let (name, named) = (process.name(), process.named_files());
    let is_same = |other: &Process| other.name() == name && other.named_files() == named;
    let started = Process::all().filter(is_same).filter_map(Process::started).max();
    let changed = |file: &PathBuf| process.find_settings(file)?.metadata().ok()?.modified().ok();
    named.iter().filter_map(changed).max() > started
}

/// `None` if a PgBouncer has nothing to do with the fence of this server.
fn reach_of_pooler(
    values: &Values,
    process: Process,
    sockets: &[PathBuf],
    has_session: bool,
) -> Option<Reach> {
    let Some(targets) = Settings::of(process).map(|settings| settings.targets()) else {
        return if has_session {
            Some(Reach::Socket)
        } else {
            process.shares_network().then_some(Reach::Unknown)
        };
    };
    let by_socket = |target: &Target| target.socket().is_some_and(|path| is_socket(process, &path, sockets));
    let is_exclusive = targets.iter().all(|target| by_socket(target) || target.is_loopback_of(values));
    match (has_session || targets.iter().any(by_socket), process.shares_network()) {
        (true, true) if is_exclusive && !targets.is_empty() => Some(Reach::OnlyThisServer),
        (true, _) => Some(Reach::Socket),
        (false, true) if !is_exclusive => Some(Reach::Elsewhere),
        (false, _) => None,
    }
}

/// A keeper closes the ports of a finding `ports` by itself. For all others, a person decides.
fn judge(values: &Values, Program { name, ports, reach }: &Program) -> Option<Finding> {
    let ports = Vec::from_iter(ports.iter().map(u16::to_string));
    let among = |list: &str| {
        Vec::from_iter(ports.iter().filter(|port| values.list(list).contains(&port.as_str())).cloned())
    };
    let (protected, retained) = (among("protected-ports"), among("retained-ports"));
    let open = Vec::from_iter(ports.iter().filter(|port| !protected.contains(port)).cloned());
    // Baton points such a pooler at other sides too.
    let reach = if *reach == Reach::OnlyThisServer && !among("pooler-ports").is_empty() {
        Reach::Socket
    } else {
        *reach
    };
    let service = values.service();
    let (finding, text, objects) = match (reach, open.first(), retained.first()) {
        (Reach::OnlyThisServer, Some(port), _) => (
            PORTS,
            format!(
                "{name} leads clients from the port {port} to the Unix socket, and its keeper does not fence that port yet; if that lasts, upgrade the keeper"
            ),
            open,
        ),
        (Reach::Unknown, ..) if ports.is_empty() || !open.is_empty() => (
            RELAY,
            format!(
                "the agent cannot read the settings of {name}, which may lead clients to the Unix socket, around the keeper; run the agent as root"
            ),
            open,
        ),
        (Reach::Earlier, Some(port), _) => (
            RELAY,
            format!(
                "{name} on the port {port} has not been restarted since its files changed, so it may still use the Unix socket; restart it, or reload HAProxy"
            ),
            open,
        ),
        (Reach::Socket, Some(port), _) => (
            RELAY,
            format!(
                "{name} takes clients on the port {port} and uses the Unix socket, so they could write after a failover; let it use TCP, or add `--protect {service}={port}` to the flags of the keeper"
            ),
            open,
        ),
        (Reach::Socket, ..) if ports.is_empty() => (
            RELAY,
            format!(
                "{name} in a container uses the Unix socket, so its clients could write after a failover; let it use TCP"
            ),
            open,
        ),
        (Reach::Socket | Reach::Elsewhere, _, Some(port)) => (
            "shared-pooler",
            format!(
                "{name} on the port {port} serves other servers too, and the keeper fences that port with this side; let it reach this server by TCP, and restart the keeper once with `--forget {service}={port}`"
            ),
            retained,
        ),
        _ => return None,
    };
    Some(Finding::new(FindingKind::Risk, finding, &text).about(objects))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::fd::OwnedFd;
    use std::os::unix::net::{UnixListener, UnixStream};
    use std::process::{Command, Stdio};
    use std::time::{Duration, SystemTime};

    use super::*;
    use crate::findings::summary;

    #[test]
    fn a_keeper_closes_only_a_pooler_that_serves_nothing_else() {
        let (by_flag, learnt) = (("protected-ports", "5432,6432"), ("retained-ports", "6432"));
        for (reach, ports, values, expected) in [
            (Reach::OnlyThisServer, &[6432][..], &[][..], "risk ports:6432"),
            (Reach::OnlyThisServer, &[6432], &[by_flag, learnt], ""),
            (Reach::OnlyThisServer, &[6432], &[("pooler-ports", "6432")], "risk relay:6432"),
            (Reach::Socket, &[6432], &[], "risk relay:6432"),
            (Reach::Socket, &[6432, 6433], &[by_flag], "risk relay:6433"),
            (Reach::Socket, &[6432], &[by_flag], ""),
            (Reach::Socket, &[6432], &[by_flag, learnt], "risk shared-pooler:6432"),
            (Reach::Socket, &[], &[by_flag], "risk relay"),
            (Reach::Elsewhere, &[6432], &[], ""),
            (Reach::Elsewhere, &[6432], &[by_flag, learnt], "risk shared-pooler:6432"),
            (Reach::Unknown, &[], &[], "risk relay"),
        ] {
            let program = Program { name: PGBOUNCER.into(), ports: ports.iter().copied().collect(), reach };
            assert_eq!(
                summary(judge(&Values::of_west(values), &program).as_slice()),
                expected,
                "{program:?} {values:?}"
            );
        }
    }

    #[test]
    fn an_idle_proxy_is_a_relay_until_it_has_read_other_settings() {
        let folder = tempfile::tempdir().unwrap();
        let (sockets, program) = ([folder.path().join("db.sock")], folder.path().join("haproxy"));
        let (_server, file) = (UnixListener::bind(&sockets[0]).unwrap(), folder.path().join("a.cfg"));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port().to_string();
        fs::write(&file, "server db unix@db.sock").unwrap();
        std::os::unix::fs::symlink("/bin/sh", &program).unwrap();
        let mut command = Command::new(program);
        command.args(["-c", "read line", "-f", "."]).current_dir(&folder).stdin(Stdio::piped());
        let mut child = command.stdout(OwnedFd::from(listener)).spawn().unwrap();
        drop(command);
        let process = Process(child.id().cast_signed());
        crate::runtime::wait_until(|| Ok(process.title().ends_with("-f ."))).unwrap();
        let look = |earlier: &str| {
            summary(&find(&Values::of_west(&[("protected-ports", ""), ("relay-ports", earlier)]), &sockets))
        };
        let edit = |time: SystemTime| {
            fs::write(&file, "server db 127.0.0.1:5432").unwrap();
            fs::File::open(&file).unwrap().set_modified(time).unwrap();
        };
        let (relay, started, minute) =
            (format!("risk relay:{port}"), process.started().unwrap(), Duration::from_secs(60));
        assert_eq!(look(""), relay);
        edit(started + minute);
        assert_eq!([look(&port), look("")], [relay, String::new()]);
        edit(started - minute);
        assert_eq!(look(&port), "");
        drop(child.stdin.take());
        child.wait().unwrap();
    }

    #[test]
    fn a_proxy_that_listens_no_more_is_a_relay_while_it_has_a_client() {
        let folder = tempfile::tempdir().unwrap();
        let (sockets, program) = ([folder.path().join("db.sock")], folder.path().join("haproxy"));
        let server = UnixListener::bind(&sockets[0]).unwrap();
        let listener = (2000..3000).find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok()).unwrap();
        let address = listener.local_addr().unwrap();
        let (_client, session) =
            (TcpStream::connect(address).unwrap(), UnixStream::connect(&sockets[0]).unwrap());
        let (_accepted, (served, _)) = (server.accept().unwrap(), listener.accept().unwrap());
        drop(listener);
        std::os::unix::fs::symlink("/bin/sh", &program).unwrap();
        let mut command = Command::new(program);
        command.args(["-c", "read line"]).stdin(OwnedFd::from(session)).stdout(OwnedFd::from(served));
        let mut child = command.spawn().unwrap();
        drop(command);
        crate::runtime::wait_until(|| Ok(Process(child.id().cast_signed()).title().ends_with("read line")))
            .unwrap();
        let found = summary(&find(&Values::of_west(&[("protected-ports", "")]), &sockets));
        child.kill().and(child.wait()).unwrap();
        assert_eq!(found, format!("risk relay:{}", address.port()));
    }

    #[test]
    fn a_program_with_a_port_and_a_session_is_a_relay_unless_it_only_observes() {
        let folder = tempfile::tempdir().unwrap();
        let sockets = [folder.path().join("socket")];
        let server = UnixListener::bind(&sockets[0]).unwrap();
        for (name, is_relay) in [("shop", true), ("pg_exporter", false), ("patroni", false)] {
            let (program, listener) = (folder.path().join(name), TcpListener::bind("127.0.0.1:0").unwrap());
            let (port, session) =
                (listener.local_addr().unwrap().port(), UnixStream::connect(&sockets[0]).unwrap());
            let _accepted = server.accept().unwrap();
            std::os::unix::fs::symlink("/bin/sh", &program).unwrap();
            let mut command = Command::new(program);
            command.args(["-c", "read line"]).stdin(OwnedFd::from(session)).stdout(OwnedFd::from(listener));
            let mut child = command.spawn().unwrap();
            drop(command);
            crate::runtime::wait_until(|| {
                Ok(Process(child.id().cast_signed()).title().ends_with("read line"))
            })
            .unwrap();
            let found =
                summary(&find(&Values::of_west(&[("host", "127.0.0.1"), ("protected-ports", "")]), &sockets));
            child.kill().and(child.wait()).unwrap();
            assert_eq!(found.contains(&format!("risk relay:{port}")), is_relay, "{name}: {found}");
        }
    }
}
