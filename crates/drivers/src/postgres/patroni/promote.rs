//! The verb `promote`, and the switchover within a cluster. Any member can run them.

use std::time::Duration;

use anyhow::{Context, Result};
use baton_plan::managed::NEXT_LEADER;
use serde_json::json;

use super::api::{Api, Cluster, Member};
use super::examine::is_same_host;
use super::hold::{FORMER_SLOT, end_hold, permanent_slot, require_willing, slots_of};
use crate::exit::{refusal, refuse, shortfall};
use crate::pgbouncer::renew_logins;
use crate::postgres::fork;
use crate::postgres::history::format_lsn;
use crate::postgres::session::Session;
use crate::postgres::side::Side;
use crate::postgres::slots::{self, PREFIX};
use crate::progress::Progress;
use crate::runtime::holds_within;

/// Clients wait meanwhile. Patroni may first spend three seconds on each member of the lost side.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(15);
const LEADER_PATIENCE: Duration = Duration::from_secs(2);
const POSITION: &str = "greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'";
const NEWEST_HISTORY: &str = r"coalesce((SELECT name || pg_read_file('pg_wal/' || name) FROM pg_ls_waldir() WHERE name ~ '\.history$' ORDER BY name DESC LIMIT 1), '')";

pub(super) fn promote(side: &Side) -> Result<()> {
    let not_begun = |error: anyhow::Error| refusal(format!("{error:#}"));
    // Baton runs this verb on the leader, if that has an agent.
    fork::complete(side);
    let cluster = Api::local(side)?.cluster().map_err(not_begun)?;
    let Some(leader) = cluster.leader() else {
        refuse!("the cluster has no leader; check Patroni and its etcd")
    };
    let api = Api::of(side, leader)?;
    let config = require_willing(&api)?;
    let session = Session::open(side, &leader.server()).map_err(|error| not_begun(error.into()))?;
    if session.get("pg_is_in_recovery()")? && config.is_standby() {
        if let Err(error) = catch_up(side, &cluster, &api, &session) {
            eprintln!("warning: the leader has not got the log of the other members: {error:#}");
        }
        let position: u64 = session.get(POSITION)?;
        if let Some(announced) = side.values.announced_position().filter(|announced| position < *announced) {
            let [own, announced] = [position, announced].map(format_lsn);
            return Err(shortfall(format!(
                "{} has the log up to {own}, and Baton has counted on {announced}",
                leader.name
            )));
        }
    }
    let slot = slots_of(side).1;
    let mut change = end_hold(&config, json!(null));
    change["slots"] = permanent_slot(&slot)["slots"].take();
    if !config.slot().is_empty() && !config.slot().starts_with(PREFIX) {
        change["postgresql"]["parameters"] = json!({FORMER_SLOT: config.slot()});
    }
    api.patch(&change)?;
    let session = await_primary(side, session)?;
    // Patroni creates it only in its next round, and the first checkpoint may come sooner.
    if let Err(error) = slots::provide(&session, &slot) {
        eprintln!("warning: {error:#}");
    }
    renew_logins(&side.values);
    Ok(())
}

/// If the leader dies or its Patroni hangs, the cluster elects and promotes another member.
fn await_primary(side: &Side, mut session: Session) -> Result<Session> {
    const PROMOTING: &str = "promoting the leader";
    let mut progress = Progress::begin(PROMOTING, None);
    loop {
        let is_promoted = holds_within(LEADER_PATIENCE, || {
            progress.report(session.get("coalesce(pg_last_wal_replay_lsn() - '0/0', 0)")?, PROMOTING);
            session.get("NOT pg_is_in_recovery()")
        });
        if matches!(is_promoted, Ok(true)) {
            return Ok(session);
        }
        let leader =
            Api::local(side)?.cluster().ok().and_then(|cluster| cluster.leader().map(Member::server));
        match leader.and_then(|address| Session::open(side, &address).ok()) {
            Some(present) => session = present,
            None => _ = is_promoted?,
        }
    }
}

/// Lets the leader read from the member with the most log. Patroni would promote the leader as it is, and rewind that member.
fn catch_up(side: &Side, cluster: &Cluster, api: &Api<'_>, leader: &Session) -> Result<()> {
    let own: u64 = leader.get(POSITION)?;
    let others = cluster.members.iter().filter(|member| member.server() != leader.address);
    let positions =
        others.filter_map(|member| Some((Api::of(side, member).ok()?.own().ok()?.xlog.highest(), member)));
    let Some((most, best)) =
        positions.filter(|(position, _)| *position > own).max_by_key(|(position, _)| *position)
    else {
        return Ok(());
    };
    // A member with another history can have the highest position of all.
    if Session::open(side, &best.server())?.get::<String>(NEWEST_HISTORY)?
        == leader.get::<String>(NEWEST_HISTORY)?
    {
        println!("{} has more log than the leader", best.name);
        api.patch(
            &json!({"standby_cluster": {"host": best.host, "port": best.port, "primary_slot_name": null}}),
        )?;
        holds_within(CATCH_UP_TIMEOUT, || Ok(leader.get::<u64>(POSITION)? >= most))?;
    }
    Ok(())
}

/// Replaces a leader that its keeper has fenced, while its side still has the lease.
pub(super) fn switch_over(side: &Side) -> Result<()> {
    let (api, next) = (Api::local(side)?, side.values.variable(NEXT_LEADER));
    require_willing(&api)?;
    let cluster = api.cluster()?;
    let is_next = |member: &&Member| is_same_host(&member.host, next);
    let candidate =
        cluster.members.iter().find(is_next).with_context(|| format!("Patroni has no member at {next}"))?;
    match cluster.leader() {
        Some(leader) if leader.name != candidate.name => api.switch_over(&leader.name, &candidate.name),
        _ => Ok(()),
    }
}
