//! Tests with the real answers of the oldest and the newest Redis, and of Valkey. `recorded/record` makes them.

use super::findings::{self, Server};
use super::follow::Stage;
use super::session::parse_info;
use super::side::DEFAULTS;
use super::surplus::{Surplus, Verdict};
use crate::call::Values;
use crate::fields::Fields;
use crate::findings::summary;
use crate::late::{Author, Late};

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
            ("user app on nopass +@all -set", "user app on nopass +@all", "unfit users:app"),
            ("user app on nopass +@all", "user app on nopass +@all -set", ""),
            ("", "user app off", ""),
            ("", "appendonly=yes", "risk persistence"),
            ("maxmemory-policy=allkeys-lru", "", "risk differences:maxmemory-policy"),
        ] {
            let (own, primary) = (&server(version, own), &server(version, of_primary));
            let all = [
                findings::of_setup(values, own).unwrap(),
                findings::of_server(values, own),
                Vec::from_iter(findings::of_disk(own, u64::MAX, 0)),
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
fn a_full_disk_is_a_finding_although_no_save_has_failed() {
    for (changes, free_mib, snapshot_mib, expected) in [
        ("appendonly=yes", 17, 1, ""),
        ("appendonly=yes", 1, 0, "unfit disk"),
        ("save=60 1", 100, 200, "unfit disk"),
        ("save=", 1, 0, "risk disk"),
    ] {
        let found = findings::of_disk(&server("8", changes), free_mib << 20, snapshot_mib << 20);
        assert_eq!(summary(found.as_slice()), expected, "{changes}");
    }
}

#[test]
fn a_side_saves_its_data_unless_the_primary_provably_has_it() {
    for version in VERSIONS {
        let surplus = |changes, lineage| {
            Surplus::of(
                (&answer(version, "replica").with(changes), lineage),
                None,
                (&answer(version, "promoted"), "shop/2"),
            )
        };
        for (story, changes, lineage, expected) in [
            ("it has stopped at the promotion", "", "shop/1", Surplus::Nothing),
            ("it has gone on", "master_repl_offset=999", "shop/1", Surplus::Writes),
            ("it has restarted", "master_replid=other", "shop/1", Surplus::Writes),
            ("it has restarted as a copy", "master_replid=other", "shop/2", Surplus::Nothing),
            ("it has only the mark", "master_replid=other; db0=keys=1", "blog/1", Surplus::Nothing),
            ("it was never managed", "master_replid=other; db0=keys=1", "none", Surplus::Keys(1)),
            ("it is another database", "master_replid=other; db7=keys=5", "blog/1", Surplus::Keys(7)),
        ] {
            assert_eq!(surplus(changes, lineage).unwrap(), expected, "{version}: {story}");
        }
        assert!(surplus("db0=many", "shop/1").is_err());
    }
}

#[test]
fn an_empty_server_proves_nothing_about_files_that_it_has_not_loaded() {
    let (own, primary) =
        (answer("8", "replica").with("master_replid=other; db0=keys=0"), answer("8", "promoted"));
    let fields =
        b"REDIS0010\xfa\x09redis-ver\x067.0.15\xfa\x0aredis-bits\xc0\x40\xfa\x05ctime\xc2\x01\xff\x03\x04";
    let stream = [b"\xfa\x07repl-id\x28", primary.get("master_replid").as_bytes(), b"\xfe\x00"].concat();
    for (story, rest, expected) in [
        ("no keys", &b"\xff"[..], Surplus::Nothing),
        ("a copy of the primary", &stream, Surplus::Nothing),
        ("keys", b"\xfe\x00", Surplus::Files),
        ("damage", b"\xfa\x30cut", Surplus::Files),
    ] {
        let snapshot = [fields, rest].concat();
        assert_eq!(
            Surplus::of((&own, "none"), Some(&snapshot), (&primary, "shop/2")).unwrap(),
            expected,
            "{story}"
        );
    }
    assert_eq!(
        ["none", "blog/1", "shop/1"].map(|lineage| Surplus::of_unreadable(lineage, "shop/2")),
        [Surplus::Files, Surplus::Files, Surplus::Writes]
    );
}

#[test]
fn only_an_announced_loss_is_discarded_without_a_person() {
    let save = |is_announced| Some(Verdict::Save { is_announced });
    for (surplus, late_author, discards_all, expected) in [
        (Surplus::Nothing, None, false, Some(Verdict::Replace)),
        (Surplus::Writes, Some(Author::Canary), false, save(true)),
        (Surplus::Writes, Some(Author::Client), false, None),
        (Surplus::Writes, None, false, None),
        (Surplus::Keys(1), Some(Author::Upkeep), false, None),
        (Surplus::Files, Some(Author::Upkeep), false, None),
        (Surplus::Writes, Some(Author::Client), true, save(false)),
        (Surplus::Keys(1), None, true, save(false)),
        (Surplus::Files, None, true, save(false)),
    ] {
        let verdict = surplus.decide(discards_all, || {
            let mut late = Late::default();
            late.note(late_author.ok_or_else(|| anyhow::anyhow!("the search has failed"))?);
            Ok(late)
        });
        let unasked = Some(verdict).filter(|verdict| !matches!(verdict, Verdict::Ask(_)));
        assert_eq!(unasked, expected, "{surplus:?} {late_author:?}");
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
        assert_eq!(stage("master_sync_in_progress=1", "promoted"), Some("receiving the snapshot"));
        assert_eq!(stage("master_sync_in_progress=1; master_sync_last_io_seconds_ago=9", "promoted"), None);
        assert_eq!(stage("loading=1", "promoted"), Some("loading the snapshot"));
    }
}
