//! `baton service connect`: the settings with which clients follow the primary.

use baton_client::view::Service;
use clap::ValueEnum;

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::output;

/// Without these, a client waits for a dead host for many minutes.
const LIBPQ: &str = "target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1";

/// Flags of `baton service connect`.
#[derive(Debug, clap::Args)]
pub(crate) struct ConnectArgs {
    /// The registered name
    name: String,
    /// The program that the clients use [default: libpq for PostgreSQL, sentinel for Redis, and else haproxy]
    #[arg(long = "for", value_enum, value_name = "PROGRAM")]
    program: Option<Program>,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Program {
    Libpq,
    Pgbouncer,
    Haproxy,
    Sentinel,
}

struct Server<'a> {
    region: &'a str,
    host: &'a str,
    port: u32,
    is_primary: bool,
}

pub(super) async fn run(ConnectArgs { name, program, connection }: ConnectArgs) -> Result<Exit, Failure> {
    let Service { name, sides, source, .. } = connection.client()?.get_service(&name, false).await?.service;
    let servers = sides.iter().flat_map(|side| {
        let members = side.members.iter().map(|member| Some(&member.host));
        let hosts = members.chain(side.members.is_empty().then_some(side.host.as_ref()));
        hosts.map(|host| {
            let is_primary = side.primary && host == side.host.as_ref();
            Some(Server { region: &side.region, host: host?, port: side.port?, is_primary })
        })
    });
    let servers = servers
        .collect::<Option<Vec<_>>>()
        .filter(|all| !all.is_empty() && sides.iter().all(|side| side.share.is_none()));
    let servers = servers.ok_or_else(|| {
        Failure::refused(format!("{name} has no single primary with a `host` and a `port`"))
            .hint("see the manual's balancers.md")
    })?;
    let file = baton_plan::parse_yaml(&source).unwrap_or_default();
    let fitting: &[Program] = match file["spec"]["uses"].as_str() {
        Some("postgres" | "patroni") => &[Program::Libpq, Program::Pgbouncer, Program::Haproxy],
        Some("redis") => &[Program::Sentinel, Program::Haproxy],
        Some(_) => &[Program::Haproxy],
        None => &[Program::Haproxy, Program::Libpq, Program::Pgbouncer],
    };
    output::print_text(&match program.unwrap_or(fitting[0]) {
        other if !fitting.contains(&other) => {
            return Err(Failure::usage(format!("that program cannot connect to {name}"))
                .hint("leave --for out, or give --for haproxy"));
        }
        Program::Libpq => {
            let (hosts, ports): (Vec<_>, Vec<_>) =
                servers.iter().map(|server| (server.host, server.port.to_string())).unzip();
            format!("host={} port={} {LIBPQ}\n", hosts.join(","), ports.join(","))
        }
        Program::Pgbouncer => {
            let included = file["spec"]["poolers"][0]["file"]
                .as_str()
                .map_or_else(|| format!("/etc/pgbouncer/baton-{name}.ini"), str::to_owned);
            pgbouncer(
                &name,
                &included,
                servers.iter().find(|server| server.is_primary).unwrap_or(&servers[0]),
            )
        }
        Program::Haproxy => haproxy(&name, &servers, &file["spec"]),
        Program::Sentinel => format!(
            "# Add these flags to three agents. Clients name their hosts as sentinels, and {name} as the master.\n\
             # Give the clients a timeout of 1 s for the sentinels, and one of 2 s for the servers.\n\
             --sentinel 0.0.0.0:26379\n"
        ),
    })
}

fn pgbouncer(name: &str, included: &str, Server { host, port, .. }: &Server<'_>) -> String {
    format!(
        "; End the section [databases] with: %include {included}\n\
         ; List the agent of this host under `poolers` of the service.\n\
         ; Give each database a line. Baton sets its host and its port.\n\
         {name} = dbname={name} host={host} port={port}\n"
    )
}

/// Baton names the side, and Patroni the member, so a local failover needs no coordinator.
fn member_check(spec: &serde_json::Value, path: &str) -> String {
    if spec["uses"] != "patroni" {
        return String::new();
    }
    let port = spec["with"]["api-port"].as_u64().unwrap_or(8008);
    let tls = match spec["with"]["api-tls"].as_str().unwrap_or_default() {
        "" => String::new(),
        "host" => " check-ssl ca-file @system-ca".to_owned(),
        file => format!(" check-ssl ca-file {}", baton_plan::shell::quoted(file)),
    };
    format!(
        "  option httpchk GET {path}\n  timeout check 3s\n  default-server check port {port} inter 1s downinter 200ms rise 1 fall 2{tls}\n"
    )
}

/// The names have the addresses, because HAProxy would restore the old address of a name from its saved state.
fn haproxy(name: &str, servers: &[Server<'_>], spec: &serde_json::Value) -> String {
    let (mut writers, mut readers) = (member_check(spec, "/primary"), member_check(spec, "/health"));
    for Server { region, host, port, .. } in servers {
        let server = format!("{region}_{host}_{port} {host}:{port} agent-send \"{name}/{region}");
        writers += &format!("  server {server}\\n\"\n");
        readers += &format!("  server copy_{server} copy 10s\\n\"\n  server {server}\\n\" backup\n");
    }
    let shared = "  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
  option redispatch 1
  load-server-state-from-file global
  default-server disabled on-marked-down shutdown-sessions
  default-server agent-check agent-addr 127.0.0.1 agent-port 7082 agent-inter 200ms
";
    format!(
        "# The agent of this host needs the flag --agent-check 127.0.0.1:7082.
global
  stats socket /run/haproxy/admin.sock mode 600 level admin
  server-state-file /run/haproxy/state
  hard-stop-after 30s

listen {name}
  bind 127.0.0.1:5000
{shared}{writers}
listen {name}-readers
  bind 127.0.0.1:5001
{shared}{readers}"
    )
}
