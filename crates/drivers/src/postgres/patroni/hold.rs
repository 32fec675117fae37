//! The verbs `stop`, `follow` and `start`. The first two *hold* a cluster, and `start` ends that.
//!
//! A paused Patroni still points its members at a leader or a source, and starts and rewinds those that it doubts.
//! So a held cluster is paused, has no leader, and has neither a source nor `use_pg_rewind`. Whoever resumes it gets no primary.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use baton_plan::managed::{MEMBERS, PEERS};
use serde_json::{Value, json};

use super::addresses;
use super::api::{Api, Cluster, Config, HOLD, Member, SAVED};
use super::examine::is_same_host;
use crate::call::Outputs;
use crate::exit::{refusal, refuse};
use crate::host::files;
use crate::host::process::Process;
use crate::postgres::config::AutoConf;
use crate::postgres::conninfo::PASSFILE;
use crate::postgres::login::CONNINFO;
use crate::postgres::session::Session;
use crate::postgres::side::{STANDBY_SIGNAL, Side};
use crate::postgres::slots::{self, copy_name};
use crate::postgres::{follow, replaced, stop};
use crate::progress::Progress;
use crate::rescue::try_lock;
use crate::runtime::{holds_within, sleep};

/// The setting in which a promoted cluster names the slot from which it has read, so that the other one drops that.
pub(super) const FORMER_SLOT: &str = "baton.former_slot";
/// Patroni may be in a long round, or be ending an action of its own.
const PATRONI_TIMEOUT: Duration = Duration::from_secs(60);
/// Patroni's own rewind stops the server, runs a program, and starts the server, with short pauses between.
const CALM_TIME: Duration = Duration::from_millis(400);
const ELECTION_TIME: Duration = Duration::from_secs(4);
const WAKE_INTERVAL: Duration = Duration::from_millis(300);
/// This `restore_command` alone makes a standby cluster that reads from nowhere.
const NO_SOURCE: &str = "false";

/// The configuration as etcd has it, unless the cluster would accept no change of its role.
pub(super) fn require_willing(api: &Api<'_>) -> Result<Config> {
    let config = api.wake().map_err(|error| refusal(format!("{error:#}")))?;
    if config.is_paused_by_person() {
        refuse!("Patroni is paused, so it changes no role; run `patronictl resume` in that cluster");
    }
    Ok(config)
}

/// The slot that this side has on the other one, or keeps for that.
pub(super) fn slots_of(side: &Side) -> (String, String) {
    let own = side.values.get("region");
    let other = side.values.list("sides").into_iter().find(|region| *region != own);
    (copy_name(own), copy_name(other.unwrap_or_default()))
}

/// The section `standby_cluster` with which this side follows the other one.
fn standby_section(side: &Side, config: &Config) -> Result<Value> {
    let mut peers = addresses(side, PEERS);
    // A connection to a dead host takes minutes to fail.
    peers.sort_by_key(|peer| {
        !["primary-host", "standby-host"].iter().any(|name| side.values.get(name) == peer.host)
    });
    let mut section =
        config.standby_section().cloned().unwrap_or_else(|| json!({"primary_slot_name": slots_of(side).0}));
    section["host"] = Vec::from_iter(peers.iter().map(|peer| peer.host.as_str())).join(",").into();
    section["port"] = peers.first().context("the side has no peers")?.port.into();
    Ok(section)
}

/// `awaits_vacancy` waits until the leader has given up its lock, which it does in a cluster that is no standby cluster.
fn hold(side: &Side, api: &Api<'_>, awaits_vacancy: bool) -> Result<Config> {
    let config = require_willing(api)?;
    let saved =
        json!({"standby_cluster": standby_section(side, &config)?, "use_pg_rewind": config.use_pg_rewind()});
    api.patch(
        &json!({"pause": HOLD, SAVED: saved, "standby_cluster": null, "postgresql": {"use_pg_rewind": null}}),
    )?;
    let is_held = || {
        let has_leader = awaits_vacancy && wake_all(side, api)?.leader().is_some();
        Ok(!has_leader && api.own().is_ok_and(|own| own.pause))
    };
    let has_paused = holds_within(PATRONI_TIMEOUT, is_held);
    let config = api.patch(&json!({"standby_cluster": {"restore_command": NO_SOURCE}}))?;
    ensure!(has_paused?, "Patroni has not paused, or still has a leader; read its log");
    Ok(config)
}

/// The change that ends a hold, if there is one, and gives the cluster this section.
pub(super) fn end_hold(config: &Config, mut section: Value) -> Value {
    if section.is_object() && section.get("restore_command").is_none() {
        section["restore_command"] = Value::Null;
    }
    json!({"pause": null, SAVED: null, "standby_cluster": section, "postgresql": {"use_pg_rewind": config.use_pg_rewind()}})
}

/// A member that nobody wakes waits for its `loop_wait`.
fn wake_all(side: &Side, api: &Api<'_>) -> Result<Cluster> {
    let cluster = api.cluster()?;
    cluster.members.iter().filter_map(|member| Api::of(side, member).ok()).for_each(|api| _ = api.wake());
    Ok(cluster)
}

pub(super) fn require_leader(side: &Side) -> Result<()> {
    if Session::local(side)??.get("pg_is_in_recovery()")? {
        refuse!("Patroni has just chosen another leader; try again");
    }
    Ok(())
}

/// A fast shutdown sends all of the log to the other side. Patroni's own demotion may skip that.
pub(super) fn stop(side: &Side) -> Result<Outputs> {
    if side.values.is_planned() {
        require_leader(side)?;
    }
    // Patroni hangs with its server.
    stop::kill_if_hanging(side)?;
    hold(side, &Api::local(side)?, false)?;
    stop::stop(side)
}

/// Ends what a verb has left: the hold of a `stop` that was killed while its primary ran, and the files of `follow`.
pub(super) fn tidy(side: &Side, config: &Config, is_primary: bool) -> Result<()> {
    let is_abandoned = config.is_held() && is_primary && side.values.is_primary().unwrap_or(false);
    let files = [PASSFILE, replaced::FILE].map(|name| side.file(name));
    let has_files = !config.is_held() && files.iter().any(|file| file.exists());
    let Some(_lock) = (is_abandoned || has_files).then(|| try_lock(&side.data).ok()).flatten() else {
        return Ok(());
    };
    if is_abandoned && !side.file(STANDBY_SIGNAL).exists() {
        Api::local(side)?.patch(&end_hold(config, Value::Null))?;
    } else if has_files && !AutoConf::read(side)?.has(|name, _| name == CONNINFO) {
        files.iter().try_for_each(|file| files::unlink(file))?;
    }
    Ok(())
}

/// Brings this member onto the primary's history. It streams from the primary until `start`, so that no member lacks WAL then.
pub(super) fn follow(side: &Side) -> Result<Outputs> {
    Progress::begin("pausing Patroni", None);
    let api = Api::local(side)?;
    let primary = Session::open(side, &side.values.primary()?).map_err(|error| refusal(error.to_string()))?;
    let config = hold(side, &api, true)?;
    let is_calm = || anyhow::Ok(is_calm(side, &api) && sleep(CALM_TIME).is_ok() && is_calm(side, &api));
    if !holds_within(PATRONI_TIMEOUT, is_calm)? {
        refuse!("Patroni is rebuilding this member itself; Baton tries again when that has ended");
    }
    move_slots(side, &api, &config, &primary)?;
    follow::follow(side).or_else(|error| {
        // Patroni takes a server that it cannot query for what it was last, and may so have made it a leader.
        if api.cluster().map_or(true, |cluster| cluster.leader().is_none()) {
            return Err(error);
        }
        hold(side, &api, true)?;
        follow::follow(side)
    })
}

/// Whether no action that Patroni has begun before its pause works on the data.
fn is_calm(side: &Side, api: &Api<'_>) -> bool {
    let is_rebuilding = |process: Process| {
        ["pg_rewind", "pg_basebackup"].contains(&process.name().as_str())
            && process.title().contains(&side.to_string())
    };
    let is_busy = |state: &str| {
        ["creating replica", "stopping", "restarting"].contains(&state) || state.contains("bootstrap")
    };
    api.own().is_ok_and(|own| !is_busy(&own.state)) && !Process::all().any(is_rebuilding)
}

/// Only the primary cluster keeps a slot for the other one.
fn move_slots(side: &Side, api: &Api<'_>, config: &Config, primary: &Session) -> Result<()> {
    let former = primary.get(&format!("coalesce(current_setting('{FORMER_SLOT}', true), '')"))?;
    let stale = [slots_of(side).1, former];
    for name in config.physical_slots().into_iter().filter(|name| stale.contains(name)) {
        api.patch(&json!({"slots": {name: null}}))?;
    }
    let own = config.slot();
    if !own.is_empty() && slots::list(primary)?.iter().all(|slot| slot.name != own) {
        Api::on(side, &primary.address.host)?.patch(&permanent_slot(&own))?;
    }
    Ok(())
}

pub(super) fn permanent_slot(name: &str) -> Value {
    json!({"slots": {name: {"type": "physical"}}})
}

/// The member with the most WAL, if the cluster has no leader. In the primary's side, one that does not run may have more.
fn find_best(side: &Side, cluster: &Cluster) -> Option<String> {
    let position =
        |member: &Member| member.runs().then_some(Api::of(side, member).ok()?.own().ok()?.xlog.highest());
    let all = cluster
        .members
        .iter()
        .map(|member| Some((member.may_lead(), position(member)?, member.name.clone())))
        .filter(|found| found.is_some() || side.values.is_primary().unwrap_or(true));
    let (_, _, name) = Option::<Vec<_>>::from_iter(all)?.into_iter().max()?;
    cluster.leader().is_none().then_some(name)
}

/// Whether each member of the file runs.
pub(super) fn is_complete(side: &Side, api: &Api<'_>) -> Result<bool> {
    let running = Vec::from_iter(api.cluster()?.members.into_iter().filter(Member::runs));
    Ok(addresses(side, MEMBERS)
        .iter()
        .all(|own| running.iter().any(|one| is_same_host(&one.host, &own.host))))
}

/// Ends a hold, makes all peers the sources with the primary first, and waits for a leader.
///
/// Patroni would rewind a member that has missed `follow`, and save nothing. So only a later `start`, when all members follow, restores `use_pg_rewind`.
pub(super) fn start(side: &Side) -> Result<()> {
    let api = Api::local(side)?;
    let config = require_willing(&api)?;
    if config.standby_section().is_some() {
        let change = end_hold(&config, standby_section(side, &config)?);
        let saved = config.has_saved().then(|| json!({"standby_cluster": null}));
        let is_final = !config.is_held() && is_complete(side, &api)?;
        api.patch(&if is_final {
            change
        } else {
            json!({"pause": null, "standby_cluster": change["standby_cluster"], SAVED: saved})
        })?;
    }
    let has_leader = || {
        let cluster = wake_all(side, &api)?;
        sleep(WAKE_INTERVAL).map(|()| cluster.leader().is_some_and(Member::runs))
    };
    // A server that `follow` has started lacks the environment of Patroni's unit. Patroni may even take it for stopped, or not reach it.
    if config.is_held() && !side.values.is_primary()? {
        holds_within(ELECTION_TIME, has_leader)?;
        for member in api.cluster()?.members {
            if let Err(error) = Api::of(side, &member).and_then(|api| api.restart()) {
                eprintln!("warning: {error:#}");
            }
        }
    }
    let began = Instant::now();
    while !holds_within(ELECTION_TIME, has_leader)? {
        ensure!(began.elapsed() < 2 * PATRONI_TIMEOUT, "Patroni has elected no leader; read its log");
        // A rewound member may have less WAL than the last leader had, and Patroni would never elect it.
        if let Some(best) = find_best(side, &api.cluster()?).filter(|_| config.standby_section().is_some())
            && let Err(error) = api.appoint(&best)
        {
            eprintln!("warning: {error:#}");
        }
    }
    Ok(())
}

pub(super) fn release(side: &Side) -> Result<()> {
    let api = Api::local(side)?;
    let config = api.wake()?;
    if config.has_saved() && !config.is_paused_by_person() {
        let section = config.standby_section().map(|_| standby_section(side, &config)).transpose()?;
        api.patch(&end_hold(&config, section.into()))?;
    }
    if !config.text(&format!("/postgresql/parameters/{FORMER_SLOT}")).is_empty() {
        api.patch(&json!({"postgresql": {"parameters": {FORMER_SLOT: null}}}))?;
    }
    Ok(())
}
