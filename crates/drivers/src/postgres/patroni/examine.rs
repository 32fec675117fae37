//! The verbs `examine` and `prepare`: the findings of the server, and those about its cluster.

use std::net::ToSocketAddrs;

use anyhow::Result;
use baton_plan::finding::FindingKind::{Note, Risk, Unfit};
use baton_plan::finding::{Finding, IS_NEW, RIVAL, UNLISTED};
use baton_plan::managed::{MEMBERS, PEERS};

use super::addresses;
use super::api::{Api, Config};
use super::hold::{require_leader, require_willing};
use crate::call::Address;
use crate::discovery::Server;
use crate::findings::{about, not_examined, permit_move, when};
use crate::host::process::Process;
use crate::host::unit::{Unit, has_systemd};
use crate::host::{boot_guard, sockets};
use crate::postgres::session::Session;
use crate::postgres::side::Side;
use crate::postgres::{examine, prepare};

const USES_SOCKET: &str =
    "EXISTS (SELECT FROM pg_stat_activity WHERE application_name LIKE 'Patroni%' AND client_port = -1)";
const CONFIRMERS: &str = "ARRAY(SELECT host(client_addr) FROM pg_stat_replication WHERE sync_state <> 'async' AND client_addr IS NOT NULL)";

pub(super) fn find(side: &Side) -> Result<Vec<Finding>> {
    let mut all = examine::find(side)?;
    // Patroni chooses the synchronous replicas of each cluster.
    all.retain(|one| one.name != RIVAL && one.name != "synchronous");
    for one in &mut all {
        let restart = format!("`baton service restart {}`", side.values.service());
        one.text = one.text.replace(&restart, "`patronictl restart`");
    }
    let api = Api::local(side)?;
    let config =
        match api.own().and_then(|_| if side.values.is_watching() { api.config() } else { api.wake() }) {
            Ok(config) => config,
            Err(error) => return Ok([all, vec![Finding::new(Unfit, "api", &format!("{error:#}"))]].concat()),
        };
    all.extend(
        side.values
            .is_watching()
            .then(|| not_examined(&["api"], "the right to change Patroni's configuration")),
    );
    all.extend(of_server(side)?);
    all.extend(of_members(side, &api, &config)?);
    all.extend(of_standby(&config));
    if let Some(unit) = unit(side).filter(|_| !side.values.has(IS_NEW)) {
        all.extend(boot_guard::finding(&unit)?);
    }
    Ok(all)
}

pub(super) fn prepare(side: &Side) -> Result<()> {
    require_willing(&Api::local(side)?)?;
    permit_move(&side.values, find(side))?;
    if side.values.is_planned() && side.values.is_primary()? {
        require_leader(side)?;
        prepare::catch_up(side)?;
    }
    Ok(())
}

pub(super) fn is_same_host(one: &str, other: &str) -> bool {
    let resolve = |host: &str| Vec::from_iter((host, 0).to_socket_addrs().into_iter().flatten());
    one == other || resolve(one).iter().any(|address| resolve(other).contains(address))
}

fn of_server(side: &Side) -> Result<Vec<Finding>> {
    let session = Session::local(side)??;
    let is_peer = |host: &String| addresses(side, PEERS).iter().any(|peer| is_same_host(&peer.host, host));
    let is_in_pod =
        process(side).is_some_and(|patroni| patroni.variables().contains_key("KUBERNETES_SERVICE_HOST"));
    let all = [
        when(
            !session.get::<bool>(USES_SOCKET)?,
            Unfit,
            "unix-socket",
            "Patroni could not start a server that is fenced; set `use_unix_socket: true` and `use_unix_socket_repl: true` under `postgresql` in its file, and reload it",
        ),
        when(
            session.get::<Vec<String>>(CONFIRMERS)?.iter().any(is_peer),
            Unfit,
            "synchronous-regions",
            "its commits wait for the other region, which Baton does not support with Patroni; remove that from synchronous_standby_names",
        ),
        when(
            is_in_pod,
            Unfit,
            "operator",
            "Patroni runs in Kubernetes, whose operator would undo Baton's changes; use the operator's own promotion in a plan",
        ),
    ];
    Ok(all.into_iter().flatten().collect())
}

fn of_members(side: &Side, api: &Api<'_>, config: &Config) -> Result<Vec<Finding>> {
    let (cluster, listed) = (api.cluster()?, addresses(side, MEMBERS));
    let is_listed = |Address { host, port }: Address| {
        listed.iter().any(|one| one.port == port && is_same_host(&one.host, &host))
    };
    let unlisted = cluster.members.iter().filter(|member| !is_listed(member.server()));
    // A firewall may keep the API within its region.
    let primary =
        Some(side.values.get("primary-host")).filter(|host| config.is_standby() && !host.is_empty());
    let others = primary
        .and_then(|host| Api::on(side, host).ok()?.cluster().ok())
        .map(|other| other.members)
        .unwrap_or_default();
    let twins = cluster
        .members
        .iter()
        .filter(|own| others.iter().any(|one| one.name == own.name && one.server() != own.server()));
    let all = [
        about(Risk, UNLISTED, unlisted.map(|member| member.name.clone()).collect(), |names| {
            format!(
                "no keeper fences Patroni's members {names}, so a failover needs a person; add them to `agents` of their side"
            )
        }),
        about(Risk, "member-names", twins.map(|member| member.name.clone()).collect(), |names| {
            format!(
                "both clusters have members named {names}, which could take each other's slots; rename those of one cluster"
            )
        }),
        when(
            cluster.scheduled_switchover.is_some(),
            Note,
            "scheduled-switchover",
            "Patroni has scheduled a switchover, which would interrupt clients after a move too; `patronictl flush` cancels it",
        ),
    ];
    Ok(all.into_iter().flatten().collect())
}

fn of_standby(config: &Config) -> Vec<Finding> {
    let all = [
        when(
            config.slot().is_empty() && config.text("/standby_cluster/restore_command").is_empty(),
            Note,
            "standby-slot",
            "after a long cut, it would need a base backup; add a permanent slot to the other cluster, and name it in `standby_cluster.primary_slot_name`",
        ),
        about(Risk, "unread-slots", config.physical_slots(), |names| {
            format!(
                "this standby cluster keeps all WAL for its permanent slots {names}; remove them from `slots`, unless something reads them here"
            )
        }),
    ];
    all.into_iter().flatten().filter(|_| config.is_standby()).collect()
}

/// The Patroni of this member. A host may run several, each with another port.
fn process(side: &Side) -> Option<Process> {
    patronis().find(|(_, port)| port.to_string() == side.values.get("api-port")).map(|(process, _)| process)
}

/// Each Patroni on this host, with the port of its API.
fn patronis() -> impl Iterator<Item = (Process, u16)> {
    let listeners = sockets::tcp_listeners().unwrap_or_default();
    Process::all().filter(|process| process.runs("patroni") && process.shares_network()).filter_map(
        move |process| {
            let own = crate::host::owner::as_agent(|| process.sockets())?;
            listeners
                .iter()
                .find(|(inode, _)| own.contains(inode))
                .map(|(_, address)| (process, address.port()))
        },
    )
}

pub(super) fn unit(side: &Side) -> Option<Unit> {
    process(side).filter(|_| has_systemd())?.unit().filter(|name| name.ends_with(".service")).map(Unit)
}

/// Adds what `discover` needs to know about a server that Patroni runs.
pub(in crate::postgres) fn describe(side: &Side, server: &mut Server) {
    if let (Ok(config), Some((_, port))) = (Config::stored(side), patronis().next()) {
        server.patroni = Some((config.is_standby(), port));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::findings::summary;

    #[test]
    fn a_standby_cluster_needs_a_slot_and_none_of_its_own() {
        let slots = json!({"east": {"type": "physical"}, "feed": {"database": "shop", "plugin": "pgoutput"}});
        for (config, expected) in [
            (json!({"slots": slots}), ""),
            (json!({"standby_cluster": {"host": "10.0.1.8, 10.0.1.7", "primary_slot_name": "west"}}), ""),
            (json!({"standby_cluster": {"host": "10.0.1.100"}}), "note standby-slot"),
            (
                json!({"standby_cluster": {"host": "10.0.1.7", "restore_command": "cp"}, "slots": slots}),
                "risk unread-slots:east",
            ),
        ] {
            assert_eq!(summary(&of_standby(&serde_json::from_value(config).unwrap())), expected);
        }
    }
}
