//! Groups the servers of all hosts into databases, and says what each needs to become a service. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use baton_client::view::Host;
use baton_drivers::discovery::{Answer, Question, Refusal, Server};
use baton_plan::shell::quoted;

use super::layout::Layout;

const PATRONI_PORT: u16 = 8008;

/// The servers with one history, the primary first.
pub(crate) struct Database<'a>(Vec<(&'a Host, &'a Server)>);

pub(crate) fn group<'a>(hosts: &'a [Host], answers: &'a BTreeMap<String, Answer>) -> Vec<Database<'a>> {
    let mut all: Vec<Database<'a>> = Vec::new();
    for host in hosts {
        for server in answers.get(&host.name).into_iter().flat_map(|answer| &answer.servers) {
            let related = all.extract_if(.., |Database(others)| {
                others.iter().any(|(_, other)| other.is_related_to(server))
            });
            let mut servers = Vec::from_iter(related.flat_map(|database| database.0).chain([(host, server)]));
            servers.sort_by_key(|(_, server)| !server.is_primary);
            all.push(Database(servers));
        }
    }
    all
}

impl fmt::Display for Database<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let servers = self.0.iter().map(|(host, server)| {
            format!(
                "{}:{} ({})",
                host.name,
                server.port,
                if server.is_primary { "primary" } else { "replica" }
            )
        });
        write!(f, "{} on {}", self.uses(), Vec::from_iter(servers).join(", "))
    }
}

impl Database<'_> {
    fn driver(&self) -> &str {
        &self.0[0].1.driver
    }

    /// Whether Patroni runs all of its servers, and some of them as a standby cluster.
    fn has_clusters(&self) -> bool {
        self.0.iter().all(|(_, server)| server.patroni.is_some())
            && self.0.iter().any(|(_, server)| matches!(server.patroni, Some((true, _))))
    }

    fn uses(&self) -> &str {
        if self.has_clusters() { "patroni" } else { self.driver() }
    }

    /// The regions of its servers, the primary's first.
    fn regions(&self) -> Vec<&String> {
        let mut seen = BTreeSet::new();
        self.0.iter().map(|(host, _)| &host.region).filter(|region| seen.insert(*region)).collect()
    }

    /// The values of a server that the driver would not find by itself.
    fn values(&self, server: &Server) -> BTreeMap<String, String> {
        let port =
            server.patroni.map(|(_, port)| port).filter(|port| self.has_clusters() && *port != PATRONI_PORT);
        server
            .values
            .clone()
            .into_iter()
            .chain(port.map(|port| ("api-port".to_owned(), port.to_string())))
            .collect()
    }

    pub(crate) fn has_port(&self, port: u16) -> bool {
        self.0.iter().any(|(_, server)| server.port == port)
    }

    /// Why it gets no file.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let service = self.0.iter().find_map(|(host, server)| {
            host.services.iter().find(|(_, port)| **port == u32::from(server.port))
        });
        let why = match self.0.iter().filter(|(_, server)| server.is_primary).count() {
            _ if let Some((name, _)) = service => return Some(format!("is the service {name}")),
            0 => "has its primary on none of the hosts, or has not copied it yet",
            2.. => "has several primaries",
            _ if self.0.len() == 1 => "has no replica",
            _ if self.has_clusters() => {
                let places = self
                    .0
                    .iter()
                    .map(|(host, server)| (&host.region, server.patroni.map(|(is_standby, _)| is_standby)));
                let is_pair = BTreeSet::from_iter(places).len() == 2 && self.regions().len() == 2;
                return (!is_pair)
                    .then(|| "does not have two Patroni clusters, each in a region of its own".to_owned());
            }
            _ if self.regions().len() < self.0.len() => {
                "has two servers in one region; each side needs a region of its own"
            }
            _ => return None,
        };
        Some(why.to_owned())
    }

    pub(crate) fn targets(&self) -> Vec<(String, Server)> {
        self.0
            .iter()
            .filter_map(|(host, server)| Some((host.address.clone()?, Server::clone(server))))
            .collect()
    }
}

/// The answers of all hosts to a question with targets.
pub(crate) struct Survey<'a> {
    pub(crate) hosts: &'a [Host],
    pub(crate) layout: &'a Layout,
    pub(crate) question: &'a Question,
    pub(crate) failover: &'a str,
    pub(crate) answers: &'a BTreeMap<String, Answer>,
}

impl Survey<'_> {
    pub(crate) fn files(&self, databases: &[Database<'_>], name: Option<&str>) -> String {
        let mut taken = BTreeSet::from_iter(self.hosts.iter().flat_map(|host| host.services.keys().cloned()));
        let files = databases.iter().map(|database| {
            let base = name.unwrap_or(database.uses());
            let mut names =
                [base.to_owned()].into_iter().chain((2..).map(|number| format!("{base}-{number}")));
            self.file(database, &names.find(|name| taken.insert(name.clone())).unwrap_or_default())
        });
        Vec::from_iter(files).join("---\n")
    }

    fn file(&self, database: &Database<'_>, name: &str) -> String {
        let mut shared = database.values(database.0[0].1);
        shared.retain(|name, value| {
            database.0.iter().all(|(_, server)| database.values(server).get(name) == Some(value))
        });
        let is_synchronous = database.0[0].1.is_synchronous && !database.has_clusters();
        shared.extend(is_synchronous.then(|| ("synchronous".to_owned(), true.to_string())));
        shared.extend(self.question.user.clone().map(|user| ("user".to_owned(), user)));
        if self.needs_password(database) {
            let file = self.question.secrets.join(self.question.secret_of(database.driver()));
            shared.insert("password".to_owned(), format!("file:{}", file.display()));
        }
        let sides = database.0.iter().map(|(host, server)| {
            let is_alone = host.address.is_some()
                && self.hosts.iter().filter(|other| other.region == host.region).count() == 1;
            let place = (!is_alone).then(|| {
                format!(
                    "agent: {}, host: {}",
                    scalar(&host.name),
                    scalar(host.address.as_deref().unwrap_or("<its address>"))
                )
            });
            let keys = Vec::from_iter(
                place
                    .into_iter()
                    .chain(with(server.values.iter().filter(|(name, _)| !shared.contains_key(*name)))),
            );
            let region = scalar(&host.region);
            if keys.is_empty() {
                format!("    - {region}\n")
            } else {
                format!("    - {{region: {region}, {}}}\n", keys.join(", "))
            }
        });
        let clusters = database.regions().into_iter().map(|region| {
            let own = database.0.iter().filter(|(host, _)| host.region == *region);
            let members = Vec::from_iter(own.map(|(host, server)| {
                let address = host.address.is_none().then(|| format!("host: {}", scalar("<its address>")));
                let own =
                    with(database.values(server).iter().filter(|(name, _)| !shared.contains_key(*name)));
                match Vec::from_iter(address.into_iter().chain(own)).join(", ") {
                    keys if keys.is_empty() => scalar(&host.name),
                    keys => format!("{{agent: {}, {keys}}}", scalar(&host.name)),
                }
            }));
            format!("    - {{region: {}, agents: [{}]}}\n", scalar(region), members.join(", "))
        });
        let values = with(shared.iter()).map(|line| format!("  {line}\n")).unwrap_or_default();
        format!(
            "apiVersion: baton/v1\nkind: Service\nmetadata: {{name: {}}}\nspec:\n  uses: {}\n  failover: {}\n{values}  sides:\n{}",
            scalar(name),
            scalar(database.uses()),
            self.failover,
            if database.has_clusters() { String::from_iter(clusters) } else { String::from_iter(sides) }
        )
    }

    /// Then another tool may run, and no agent needs to replicate.
    fn is_watching(&self) -> bool {
        self.question.only_watches
    }

    fn has_password(&self, host: &Host, database: &Database<'_>) -> bool {
        self.answers.get(&host.name).is_some_and(|answer| answer.secrets.contains(database.driver()))
    }

    fn needs_password(&self, database: &Database<'_>) -> bool {
        let mut refusals = database.0.iter().flat_map(|(host, server)| self.refusals(host, server));
        self.hosts.iter().any(|host| self.has_password(host, database))
            || refusals.any(|(_, refusal)| !matches!(refusal, Refusal::Unreachable(_)))
    }

    /// The number of a server in the question.
    fn target(&self, host: &Host, server: &Server) -> Option<usize> {
        let mut targets = self.question.targets.iter();
        targets.position(|(address, other)| host.address.as_ref() == Some(address) && other == server)
    }

    /// The hosts that cannot use a server.
    fn refusals(&self, host: &Host, server: &Server) -> Vec<(&Host, &Refusal)> {
        let target = self.target(host, server);
        self.hosts
            .iter()
            .filter_map(|client| Some((client, self.answers.get(&client.name)?.refusals.get(&target?)?)))
            .collect()
    }

    /// What a person must do before the file is applied.
    pub(crate) fn missing(&self, database: &Database<'_>) -> Vec<String> {
        let (driver, mut all) = (database.driver(), Vec::new());
        let prefix =
            self.layout.prefix.as_ref().map(|path| format!(" --prefix {}", quoted(&path.to_string_lossy())));
        let prefix = prefix.unwrap_or_default();
        let store = format!("baton host secret {}{prefix}", self.question.secret_of(driver));
        let lacking = self
            .hosts
            .iter()
            .filter(|host| host.live && self.needs_password(database) && !self.has_password(host, database));
        all.extend(
            lacking.map(|host| format!("On {}, store the password of {driver}:\n  {store}", host.name)),
        );
        for (host, server) in &database.0 {
            let (name, mut lines) = (&host.name, Vec::new());
            all.extend(
                host.address
                    .is_none()
                    .then(|| format!("{name} was set up by hand, so write its address into the file")),
            );
            all.extend(
                server
                    .advice
                    .iter()
                    .filter(|_| !self.is_watching() && !database.has_clusters())
                    .map(|text| format!("{driver} on {name}: {text}")),
            );
            for (client, refusal) in self.refusals(host, server) {
                match refusal {
                    Refusal::Unlisted => lines.push(quoted(&self.login_rule(database, (host, server), client)).to_string()),
                    Refusal::Login(why) if self.has_password(client, database) => all.push(format!("{driver} on {name} refuses {}: {why}. Correct the login, or store its password again:\n  {store}", client.name)),
                    Refusal::Login(_) => {}
                    Refusal::Unreachable(why) => all.push(format!("{} does not reach {driver} on {name}: {why}. Let the server listen on that address, and open its port", client.name)),
                }
            }
            let is_refused = |(client, refusal): &(&Host, &Refusal)| {
                matches!(refusal, Refusal::Login(_)) && self.has_password(client, database)
            };
            if server.is_primary
                && server.login_rules.is_some()
                && self.refusals(host, server).iter().any(is_refused)
            {
                all.push(format!("If the database user has no password yet, as after Debian's installation, set one on {name}:\n  cd / && runuser -u postgres -- psql -p {} -c '\\password'", server.port));
            }
            if database.has_clusters() && !lines.is_empty() {
                all.push(format!("On {name}, let the agents log in. Add these lines where Patroni keeps its `pg_hba`, and reload it:\n  {}", lines.join("\n  ")));
            } else if let Some((file, reload)) = server.login_rules.as_ref().filter(|_| !lines.is_empty()) {
                let file = file.to_string_lossy();
                all.push(format!(
                    "On {name}, let the agents log in:\n  printf '%s\\n' '' {} >> {} && {reload}",
                    lines.join(" "),
                    quoted(&file)
                ));
            }
        }
        all
    }

    /// A line of `pg_hba.conf`. A host without a side only sends the canary.
    fn login_rule(&self, database: &Database<'_>, (host, server): (&Host, &Server), client: &Host) -> String {
        let databases = match database.0.iter().any(|(host, _)| *host == client) {
            true if self.is_watching() => "all",
            true => "all,replication",
            false => "postgres",
        };
        let source =
            self.target(host, server).and_then(|target| self.answers.get(&client.name)?.sources.get(&target));
        let address = source.map(IpAddr::to_string).or(client.address.clone()).unwrap_or(client.name.clone());
        let mask = address.parse::<IpAddr>().map_or("", |ip| if ip.is_ipv4() { "/32" } else { "/128" });
        format!(
            "host {databases} {} {address}{mask} scram-sha-256",
            self.question.user.as_ref().or(server.values.get("user")).map_or("postgres", String::as_str)
        )
    }
}

fn with<'a>(values: impl Iterator<Item = (&'a String, &'a String)>) -> Option<String> {
    let entries = Vec::from_iter(values.map(|(name, value)| format!("{}: {}", scalar(name), scalar(value))));
    (!entries.is_empty()).then(|| format!("with: {{{}}}", entries.join(", ")))
}

/// A string of JSON is one of YAML too.
fn scalar(text: &str) -> String {
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || "/._-".contains(sign))
        && !["", "-", "null"].contains(&text);
    if is_plain { text.to_owned() } else { serde_json::Value::from(text).to_string() }
}
