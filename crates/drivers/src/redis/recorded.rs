//! Tests with the real answers of the oldest and the newest Redis, and of Valkey. `recorded/record` makes them.

use super::findings::{self, Server};
use super::follow::{Stage, Surplus};
use super::session::parse_info;
use super::side::DEFAULTS;
use crate::call::Values;
use crate::fields::Fields;
use crate::findings::summary;

const VERSIONS: [&str; 3] = ["6", "8", "valkey"];

fn text(version: &str, name: &str) -> String {
    std::fs::read_to_string(format!("{}/src/redis/recorded/{version}/{name}.txt", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

fn answer(version: &str, name: &str) -> Fields {
    parse_info(&text(version, name))
}

fn server(version: &str, changes: &str) -> Server {
    let [info, settings] = ["replica", "settings"].map(|name| answer(version, name).with(changes));
    let users = text(version, "users")
        .lines()
        .chain(Some(changes).filter(|line| line.starts_with("user ")))
        .map(str::to_owned)
        .collect();
    Server { info, settings, users: Some(users) }
}

#[test]
fn the_defaults_are_those_of_the_file_format() {
    crate::call::assert_defaults("redis", &DEFAULTS);
}

#[test]
fn each_harmful_setting_is_a_finding_of_its_kind() {
    let values = &Values::of_west(&[("protected-ports", "6379,6381")]).with_defaults(&DEFAULTS);
    for version in VERSIONS {
        for (own, of_primary, expected) in [
            ("", "", ""),
            ("redis_version=6.2.1", "", "unfit version"),
            ("port=6381", "", "unfit port"),
            ("port=0; tls-port=6379", "", "unfit tls"),
            ("tls-port=6380", "", "risk ports:6380"),
            ("tls-port=6381", "", ""),
            ("cluster-enabled=yes", "", "unfit cluster-enabled"),
            ("min-replicas-to-write=1", "", "unfit min-replicas-to-write"),
            ("replica-serve-stale-data=no", "", "unfit replica-serve-stale-data"),
            ("replica-priority=0", "", "unfit replica-priority"),
            ("aof_last_write_status=err", "", "unfit disk"),
            ("maxmemory=9", "", "incomplete maxmemory"),
            ("", "maxmemory=9", ""),
            (
                "maxmemory=9; replica-ignore-maxmemory=no",
                "maxmemory=9",
                "incomplete replica-ignore-maxmemory",
            ),
            ("databases=1", "", "incomplete databases"),
            ("", "module:search=1", "incomplete modules:search"),
            ("user app on #old +@all", "user app on #new +@all", "unfit users:app"),
            ("user app on #old #new +@all", "user app on #new +@all", ""),
            ("user app on nopass +get", "user app on nopass +get +set", "unfit users:app"),
            ("", "user app off", ""),
            ("", "appendonly=yes", "risk persistence"),
            ("maxmemory-policy=allkeys-lru", "", "risk differences:maxmemory-policy"),
        ] {
            let (own, primary) = (&server(version, own), &server(version, of_primary));
            let all = [
                findings::of_setup(values, own).unwrap(),
                findings::of_server(values, own),
                findings::of_copy(own, primary).unwrap(),
            ];
            assert_eq!(summary(&all.concat()), expected, "{version}");
        }
        assert_eq!(
            summary(&findings::of_copy(&server(version, ""), &server("6", "")).unwrap()),
            "",
            "during an upgrade"
        );
    }
}

#[test]
fn a_side_saves_its_data_unless_the_primary_provably_has_it() {
    for version in VERSIONS {
        let surplus = |changes, lineage| {
            Surplus::of(
                (&answer(version, "replica").with(changes), lineage),
                (&answer(version, "promoted"), "shop/2"),
            )
        };
        for (story, changes, lineage, expected) in [
            ("it has stopped at the promotion", "", "shop/1", Surplus::Nothing),
            ("it has gone on", "master_repl_offset=999", "shop/1", Surplus::Writes),
            ("it has restarted", "master_replid=other", "shop/1", Surplus::Writes),
            ("it has restarted as a copy", "master_replid=other", "shop/2", Surplus::Nothing),
            ("it has only the mark", "master_replid=other; db0=keys=1", "blog/1", Surplus::Nothing),
            ("it was never managed", "master_replid=other; db0=keys=1", "none", Surplus::Writes),
            (
                "it is another database",
                "master_replid=other; db7=keys=5",
                "blog/1",
                Surplus::OtherDatabase { keys: 7 },
            ),
        ] {
            assert_eq!(surplus(changes, lineage).unwrap(), expected, "{version}: {story}");
        }
        assert!(surplus("db0=many", "shop/1").is_err());
    }
}

#[test]
fn either_server_can_show_that_a_copy_is_under_way() {
    for version in VERSIONS {
        let stage = |changes, primary| {
            Stage::of(&answer(version, "replica").with(changes), &answer(version, primary))
                .map(|stage| stage.text)
        };
        assert_eq!(stage("", "promoted"), None);
        assert_eq!(stage("", "sending"), Some("copying the primary"));
        assert_eq!(stage("master_sync_in_progress=1", "promoted"), Some("receiving the copy"));
        assert_eq!(stage("loading=1", "promoted"), Some("loading the copy"));
    }
}
