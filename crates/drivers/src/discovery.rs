//! Finds the servers that run on this host, and tries the logins that a service would need. It changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs, UdpSocket};
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::call::{Outputs, Values};
use crate::host::process::Process;
use crate::{mysql, postgres, redis};

/// What `baton discover` asks all agents.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Question {
    /// The directory with a file for each password.
    pub secrets: PathBuf,
    /// The name of that file, if it is not that of the driver.
    pub secret: Option<String>,
    /// The login, if it is not the driver's default.
    pub user: Option<String>,
    /// The servers at which each agent tries to log in, each with its host.
    pub targets: Vec<(String, Server)>,
    /// No agent needs to replicate.
    #[serde(default)]
    pub only_watches: bool,
}

/// The answer of one agent.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Answer {
    /// The servers on its host.
    pub servers: Vec<Server>,
    /// The drivers whose password it has.
    pub secrets: BTreeSet<String>,
    /// By the number of the target.
    pub refusals: BTreeMap<usize, Refusal>,
    /// By the number of the target: the address from which its host connects there.
    #[serde(default)]
    pub sources: BTreeMap<usize, IpAddr>,
    /// Why further servers could not be read.
    pub failures: Vec<String>,
}

/// A running server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Server {
    /// Its driver.
    pub driver: String,
    /// Its port.
    pub port: u16,
    /// Servers that share one of these have the same database.
    pub histories: BTreeSet<String>,
    /// Whether it takes writes.
    pub is_primary: bool,
    /// Whether its commits wait for a copy.
    pub is_synchronous: bool,
    /// The values of its side that the driver would not find by itself.
    pub values: BTreeMap<String, String>,
    /// What a person must change before Baton can manage it.
    pub advice: Vec<String>,
    /// The file with its rules for logins, and the command that makes it read them again.
    pub login_rules: Option<(PathBuf, String)>,
    /// If Patroni runs it: whether that is a standby cluster, and the port of its API.
    #[serde(default)]
    pub patroni: Option<(bool, u16)>,
}

/// Why an agent cannot use a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// No line of `pg_hba.conf` lets it in.
    Unlisted,
    /// The server rejects the login, with these words.
    Login(String),
    /// It gets no connection, for this reason.
    Unreachable(String),
}

/// The login for one driver.
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
}

/// The places of a process.
pub(crate) struct Running {
    pub(crate) process: Process,
    pub(crate) directory: PathBuf,
    pub(crate) bin: PathBuf,
}

struct Finder {
    driver: &'static str,
    programs: &'static [&'static str],
    /// `None` for a child of a server.
    describe: fn(&Running, &Login) -> Result<Option<Server>>,
    /// The flag says that this host has the same database, and so may have to copy it.
    try_login: fn(&str, &Server, &Login, bool) -> Option<Refusal>,
}

const FINDERS: [Finder; 3] = [
    Finder {
        driver: "postgres",
        programs: &["postgres", "postmaster"],
        describe: postgres::discovery::describe,
        try_login: postgres::discovery::try_login,
    },
    Finder {
        driver: "redis",
        programs: &["redis-server", "valkey-server"],
        describe: redis::discovery::describe,
        try_login: redis::discovery::try_login,
    },
    Finder {
        driver: "mysql",
        programs: &["mysqld"],
        describe: mysql::discovery::describe,
        try_login: mysql::discovery::try_login,
    },
];

impl Question {
    /// The name of the secret for a driver.
    pub fn secret_of<'a>(&'a self, driver: &'a str) -> &'a str {
        self.secret.as_deref().unwrap_or(driver)
    }
}

impl Server {
    /// Whether both have the same database.
    pub fn is_related_to(&self, other: &Server) -> bool {
        self.driver == other.driver && !self.histories.is_disjoint(&other.histories)
    }

    pub(crate) fn set(&mut self, name: &str, value: impl AsRef<Path>, is_default: bool) {
        self.values.extend((!is_default).then(|| (name.to_owned(), value.as_ref().display().to_string())));
    }
}

impl Refusal {
    pub(crate) fn of<T>(login: Result<T>) -> Option<Refusal> {
        let kind = if crate::failure::is_answer(&login) { Refusal::Login } else { Refusal::Unreachable };
        login.err().map(|error| kind(format!("{error:#}")))
    }
}

/// The kernel chooses the route when a socket is connected. That sends nothing with UDP.
fn source_for(host: &str, port: u16) -> Option<IpAddr> {
    let target = (host, port).to_socket_addrs().ok()?.next()?;
    let socket = UdpSocket::bind(if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect(target).and_then(|()| socket.local_addr()).ok().map(|own| own.ip())
}

pub(crate) fn perform(values: &Values) -> Result<Outputs> {
    let (question, mut answer): (Question, _) =
        (serde_json::from_str(values.get("question"))?, Answer::default());
    for Finder { driver, programs, describe, try_login } in FINDERS {
        let password = std::fs::read_to_string(question.secrets.join(question.secret_of(driver)));
        answer.secrets.extend(password.is_ok().then(|| driver.to_owned()));
        let password = password.unwrap_or_default().trim_end_matches(['\r', '\n']).to_owned();
        let login = Login { user: question.user.clone().unwrap_or_default(), password };
        for process in Process::all()
            .filter(|process| programs.contains(&process.name().as_str()) && process.shares_network())
        {
            let Some((directory, bin)) = process.directory().zip(process.bin()) else { continue };
            match process.as_its_user(|| describe(&Running { process, directory, bin }, &login)) {
                Ok(server) => {
                    answer.servers.extend(server.map(|server| Server { driver: driver.to_owned(), ..server }))
                }
                Err(error) => answer
                    .failures
                    .push(format!("cannot read the {driver} with the process id {}: {error:#}", process.0)),
            }
        }
        let is_side = |other: &Server| {
            !question.only_watches && answer.servers.iter().any(|own| own.is_related_to(other))
        };
        let targets = question.targets.iter().enumerate().filter(|(_, (_, server))| server.driver == driver);
        answer.refusals.extend(targets.filter_map(|(index, (host, server))| {
            Some((index, try_login(host, server, &login, is_side(server))?))
        }));
    }
    let sources = question.targets.iter().map(|(host, server)| source_for(host, server.port));
    answer.sources = sources.enumerate().filter_map(|(index, source)| Some((index, source?))).collect();
    Ok(vec![("answer", serde_json::to_string(&answer)?)])
}
