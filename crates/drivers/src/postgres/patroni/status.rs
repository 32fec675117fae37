//! The verb `status`: that of the server, with its place in its cluster.

use std::collections::BTreeMap;

use anyhow::Result;
use baton_plan::managed::{MEMBERS, PEERS};

use super::api::{Api, Config, Own};
use super::examine::is_same_host;
use super::{addresses, hold};
use crate::call::Outputs;
use crate::late::now_ms;
use crate::postgres::history::History;
use crate::postgres::side::Side;

/// Patroni's own synchronous mode says nothing about the other side, and an election may rewrite the end of the log.
const KEPT: [&str; 8] =
    ["role", "position", "lineage", "follows", "committed", "unapplied", "rescuable", "warning"];

type Answer = BTreeMap<&'static str, String>;

pub(super) fn status(side: &Side) -> Result<Outputs> {
    let api = Api::local(side)?;
    let own = api.own();
    // Without etcd, the last configuration still says what Patroni will do.
    let config = own
        .as_ref()
        .ok()
        .and_then(|_| api.config().ok())
        .unwrap_or_else(|| Config::stored(side).unwrap_or_default());
    let mut answer = Answer::from_iter(crate::postgres::status::status(side)?);
    answer.retain(|name, _| KEPT.contains(name));
    // Patroni would recover an unfinished copy as a primary, and write its own log on the primary's timeline.
    if answer["role"] == "stopped" && side.file("backup_label").exists() {
        answer.retain(|name, _| !["position", "lineage"].contains(name));
    }
    if let Some((system, timeline)) = answer.get("lineage").and_then(|text| History::split_lineage(text)) {
        answer.insert("ancestors", History::read(side, timeline)?.ancestors(system));
    }
    if !side.values.is_watching()
        && let Err(error) = hold::tidy(side, &config, answer["role"] == "primary")
    {
        eprintln!("warning: {error:#}");
    }
    let peers = Vec::from_iter(addresses(side, PEERS).into_iter().map(|peer| peer.host));
    let is_misled = is_misled(&config.text("/standby_cluster/host"), &peers, side.values.get("primary-host"));
    let can_end_hold =
        || config.has_saved() && !config.is_held() && hold::is_complete(side, &api).unwrap_or(false);
    let needs_start = !side.values.is_watching() && (is_misled || can_end_hold());
    answer.insert("needs_start", needs_start.to_string());
    let members = Vec::from_iter(addresses(side, MEMBERS).into_iter().map(|member| member.host));
    let warning = warning(own.as_ref().map_err(|error| format!("{error:#}")), &config, now_ms() / 1000);
    answer.extend(warning.map(|text| ("warning", format!("in {}, {text}", side.values.get("region")))));
    Ok(in_cluster(answer, own.is_ok_and(|own| own.has_lock), &config, &members).into_iter().collect())
}

/// Whether a standby cluster would miss an election in the other one, or asks another member before the primary. It may also use a balancer.
fn is_misled(sources: &str, peers: &[String], primary: &str) -> bool {
    let place = |peer: &str| sources.split(',').position(|host| is_same_host(host.trim(), peer));
    (1..peers.len()).contains(&peers.iter().filter_map(|peer| place(peer)).count())
        || place(primary) > Some(0)
}

fn in_cluster(mut answer: Answer, has_lock: bool, config: &Config, members: &[String]) -> Answer {
    let (leads, role) = (has_lock && !config.is_held(), answer["role"].clone());
    // Patroni may promote it at any moment.
    if leads && role == "standby" && !config.is_standby() {
        answer.insert("role", "starting".to_owned());
    }
    if leads && answer.get("follows").is_some_and(|source| members.contains(source)) {
        answer.remove("follows");
    }
    let seconds = |name: &str, default: u64| config.seconds(name).unwrap_or(default);
    let is_restarting = leads && members.len() > 1 && ["stopped", "starting"].contains(&role.as_str());
    let start_s = seconds("primary_start_timeout", seconds("master_start_timeout", 300));
    let heals = seconds("ttl", 30) + 2 * seconds("loop_wait", 10) + if is_restarting { start_s } else { 0 };
    answer.extend([
        ("leads", leads.to_string()),
        ("held", config.is_held().to_string()),
        ("heals", heals.to_string()),
    ]);
    answer
}

fn warning(own: Result<&Own, String>, config: &Config, now_s: u64) -> Option<String> {
    match own {
        Err(why) => Some(why),
        Ok(_) if config.is_paused_by_person() => {
            Some("Patroni is paused, so it changes no role; run `patronictl resume` there".to_owned())
        }
        Ok(own) => (now_s > own.dcs_last_seen + config.seconds("ttl").unwrap_or(30))
            .then(|| "Patroni does not reach its etcd, so it changes no role".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_standby_cluster_needs_all_peers_with_the_primary_first() {
        let peers = ["10.0.1.7", "10.0.1.8"].map(str::to_owned);
        let sources = ["10.0.1.7, 10.0.1.8", "10.0.1.100", "", "10.0.1.7", "10.0.1.8,10.0.1.7"];
        assert_eq!(sources.map(|text| is_misled(text, &peers, &peers[0])), [false, false, false, true, true]);
    }

    #[test]
    fn the_lock_and_the_configuration_say_what_a_role_means() {
        let standby = json!({"standby_cluster": {"host": "peer"}, "ttl": 20, "loop_wait": "2"});
        for (story, role, source, has_lock, config, expected) in [
            ("a standby leader", "standby", "peer", true, standby.clone(), "standby true 24 peer"),
            ("one that reads from its own member", "standby", "b", true, standby, "standby true 24 "),
            ("one whose promotion is requested", "standby", "", true, json!({}), "starting true 50 "),
            ("a replica", "standby", "b", false, json!({}), "standby false 50 b"),
            (
                "a leader that has crashed",
                "stopped",
                "",
                true,
                json!({"master_start_timeout": 7}),
                "stopped true 57 ",
            ),
            ("one that Baton has stopped", "stopped", "", true, json!({"pause": "yes"}), "stopped false 50 "),
        ] {
            let answer = Answer::from([("role", role.to_owned()), ("follows", source.to_owned())]);
            let config = serde_json::from_value(config).unwrap();
            let answer = in_cluster(answer, has_lock, &config, &["a".into(), "b".into()]);
            let words = ["role", "leads", "heals", "follows"]
                .map(|name| answer.get(name).cloned().unwrap_or_default());
            assert_eq!(words.join(" "), expected, "{story}");
        }
    }
}
