//! Decides which settings of a server would hurt in a move. `settings.txt` classes all settings that could.

use std::collections::BTreeSet;

use anyhow::Result;
use baton_plan::finding::Finding;
use baton_plan::finding::FindingKind::{Fragile, Incomplete, Risk, Unfit};

use crate::call::Values;
use crate::fields::Fields;
use crate::findings::{Listener, Rule, about, of_differences, of_listeners, of_rules, when};

/// As a replica of nobody, an older server never tells systemd that it has started.
const MIN_VERSION: [u16; 3] = [6, 2, 2];
const MIN_FREE_BYTES: u64 = 16 << 20;
const SETUP: [Rule<'_>; 4] = [
    ("cluster-enabled", "no", "the server fails over by itself"),
    ("replica-read-only", "yes", "a replica would take writes"),
    ("replica-serve-stale-data", "yes", "a replica would not answer Baton while its primary is gone"),
    ("min-replicas-to-write", "0", "a new primary would refuse writes"),
];

/// The settings that decide who reaches a server and which data it loads, with their defaults.
const NEEDED_AT_START: [(&str, &str); 9] = [
    ("aclfile", ""),
    ("appendfilename", "appendonly.aof"),
    ("appendonly", "no"),
    ("dbfilename", "dump.rdb"),
    ("port", "6379"),
    ("protected-mode", "yes"),
    ("requirepass", ""),
    ("tls-port", "0"),
    ("unixsocket", ""),
];

pub(super) struct Server {
    pub(super) info: Fields,
    pub(super) settings: Fields,
    /// The lines of `ACL LIST`, if Baton may run that.
    pub(super) users: Option<Vec<String>>,
}

/// The findings with which Baton does not take a server over.
pub(super) fn of_setup(values: &Values, Server { info, settings, .. }: &Server) -> Result<Vec<Finding>> {
    let (port, has_tls) = (values.get("port"), !values.get("tls").is_empty());
    let setting = if has_tls { "tls-port" } else { "port" };
    let needs_tls = settings.get("tls-port") == port || settings.get("tls-replication") == "yes";
    let needs_certificate = has_tls && settings.get("tls-auth-clients") == "yes";
    let others = [
        when(
            info.version("redis_version")? < MIN_VERSION,
            Unfit,
            "version",
            &format!(
                "the server has version {}, and Baton needs 6.2.2; upgrade it",
                info.get("redis_version")
            ),
        ),
        if needs_tls && !has_tls {
            Some(Finding::new(
                Unfit,
                "tls",
                "the server uses TLS; give the service `with: {tls: CA_FILE}`, and its tls-port as the value port",
            ))
        } else {
            when(
                settings.get(setting) != port,
                Unfit,
                "port",
                &format!(
                    "the server has `{setting} {}`, and the side has the port {port}; correct the value port or tls",
                    settings.get(setting)
                ),
            )
        },
        when(
            needs_certificate && values.get("tls-cert").is_empty(),
            Unfit,
            "tls-auth-clients",
            "the server asks its clients for a certificate; give the service `with: {tls-cert: …, tls-key: …}`",
        ),
    ];
    Ok(of_rules(Unfit, settings, &SETUP).into_iter().chain(others.into_iter().flatten()).collect())
}

/// A server overwrites its arguments with its title, so only a unit can start it with them again.
pub(super) fn of_arguments(settings: &Fields, hides_commands: bool, directives: &Fields) -> Option<Finding> {
    let is_set = |fields: &Fields, (name, default): (&str, &str)| {
        !["", default].iter().any(|plain| fields.get(name).eq_ignore_ascii_case(plain))
    };
    let lost = NEEDED_AT_START.into_iter().filter(|one| is_set(settings, *one) && !is_set(directives, *one));
    let renaming = Some("rename-command").filter(|name| hides_commands && directives.get(name).is_empty());
    let lost = lost.map(|(name, _)| name).chain(renaming);
    about(Fragile, "arguments", lost.map(str::to_owned).collect(), |names| {
        format!(
            "Baton would start it without {names}, which its configuration file lacks; move all of its arguments into that file, or give it a systemd unit"
        )
    })
}

/// The other findings about a server in either role.
pub(super) fn of_server(values: &Values, Server { settings, .. }: &Server) -> Vec<Finding> {
    let listeners =
        ["port", "tls-port"].map(|setting| Listener { setting, port: settings.get(setting), addresses: "*" });
    let priority = when(
        settings.get("replica-priority") == "0",
        Unfit,
        "replica-priority",
        "replica-priority 0 says that it must never take over; raise that, or give the side `failover: never`",
    );
    let mut all = of_listeners(values, &listeners);
    all.extend(of_rules(Risk, settings, &[("rdma-port", "0", "no keeper can fence it")]));
    all.extend(priority);
    all
}

/// A start forgets the result of the last save, so the free space counts too. A new snapshot is written beside the old one.
pub(super) fn of_disk(
    Server { info, settings, .. }: &Server,
    free_bytes: u64,
    snapshot_bytes: u64,
) -> Option<Finding> {
    let has_failed =
        ["rdb_last_bgsave_status", "aof_last_write_status"].iter().any(|name| info.get(name) != "ok");
    let saves = settings.get("appendonly") == "yes" || !settings.get("save").is_empty();
    let (kind, harm) = match has_failed || saves {
        true => (Unfit, "it refuses writes as a primary"),
        false => (Risk, "it could not take a full resynchronization"),
    };
    let text = format!("the server cannot write its files in {}, so {harm}; make room", settings.get("dir"));
    when(has_failed || free_bytes < snapshot_bytes.max(MIN_FREE_BYTES), kind, "disk", &text)
}

pub(super) fn of_copy(own: &Server, primary: &Server) -> Result<Vec<Finding>> {
    let (settings, of_primary) = (&own.settings, &primary.settings);
    let memory = |settings: &Fields| {
        settings.number("maxmemory").map(|bytes| if bytes == 0 { u64::MAX } else { bytes })
    };
    let is_lower = |name: &str| {
        format!("{name} is {} on the replica and {} on the primary", settings.get(name), of_primary.get(name))
    };
    let evicts = settings.get("replica-ignore-maxmemory") == "no" && settings.get("maxmemory") != "0";
    let modules = primary
        .info
        .0
        .keys()
        .filter(|name| !own.info.0.contains_key(*name))
        .filter_map(|name| name.strip_prefix("module:"));
    let durability = |settings: &Fields| match (settings.get("appendonly"), settings.get("appendfsync")) {
        ("yes", "always") => 3,
        ("yes", _) => 2,
        _ => u8::from(!settings.get("save").is_empty()),
    };
    let all = [
        when(
            memory(settings)? < memory(of_primary)?,
            Incomplete,
            "maxmemory",
            &format!(
                "as the primary it would evict keys or refuse writes, because {}; use the same limit",
                is_lower("maxmemory")
            ),
        ),
        when(
            evicts,
            Incomplete,
            "replica-ignore-maxmemory",
            "the replica evicts keys that the primary keeps; set replica-ignore-maxmemory to yes",
        ),
        when(
            settings.number("databases")? < of_primary.number("databases")?,
            Incomplete,
            "databases",
            &format!("{}; raise it, and restart the replica", is_lower("databases")),
        ),
        about(Incomplete, "modules", modules.map(str::to_owned).collect(), |names| {
            format!("the replica cannot apply the writes of the modules {names}; load them")
        }),
        about(Unfit, "users", missing_users(own, primary), |names| {
            format!(
                "the users {names} lack a password or a right that they have on the primary; Redis copies no users, so set them on each side"
            )
        }),
        when(
            durability(settings) < durability(of_primary),
            Risk,
            "persistence",
            "it saves its data less often than the primary; give it the same appendonly, appendfsync and save",
        ),
        of_differences(
            settings,
            of_primary,
            &["maxmemory-policy", "notify-keyspace-events"],
            &["proto-max-bulk-len"],
        )?,
    ];
    Ok(all.into_iter().flatten().collect())
}

/// Versions print the same rights in different words, so two versions compare only the logins.
fn missing_users(own: &Server, primary: &Server) -> Vec<String> {
    let (Some(present), Some(wanted)) = (&own.users, &primary.users) else { return Vec::new() };
    let is_same_version =
        ["redis_version", "valkey_version"].iter().all(|name| own.info.get(name) == primary.info.get(name));
    let counts = |word: &&str| {
        ["on", "nopass"].contains(word)
            || word.starts_with('#')
            || is_same_version && word.starts_with(['+', '-', '~', '%', '&'])
    };
    let parse = |line: &String| {
        let mut words = line.split(' ').skip(1);
        (
            words.next().unwrap_or_default().to_owned(),
            BTreeSet::from_iter(words.filter(counts).map(str::to_owned)),
        )
    };
    let present = Vec::from_iter(present.iter().map(parse));
    let is_missing = |(name, rules): &(String, BTreeSet<String>)| {
        let forbids = |rule: &String| rule.starts_with('-') && rule != "-@all";
        let allows_all = |own: &BTreeSet<String>| {
            rules.difference(own).all(|rule| rule.starts_with('-')) && !own.difference(rules).any(forbids)
        };
        rules.contains("on") && !present.iter().any(|(other, own)| other == name && allows_all(own))
    };
    wanted.iter().map(parse).filter(is_missing).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_that_only_an_argument_renames_would_return_at_a_start() {
        let file = Fields([("rename-command".to_owned(), "KEYS".to_owned())].into());
        let objects = |(hides_commands, directives): (bool, &Fields)| {
            of_arguments(&Fields::default(), hides_commands, directives).map(|found| found.objects.join(" "))
        };
        assert_eq!(
            [(true, &Fields::default()), (true, &file), (false, &Fields::default())].map(objects),
            [Some("rename-command".to_owned()), None, None]
        );
    }
}
