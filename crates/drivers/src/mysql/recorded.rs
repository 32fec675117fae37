//! Tests with the real answers of the oldest and the newest server. `recorded/record` makes them.

use super::binlog::Scan;
use super::findings::{self, Server};
use super::follow::clone::rollback_of;
use super::follow::surplus::{Evidence, Surplus, Verdict, find_late};
use super::gtid::tests::{set, spell};
use super::launcher::parse_options;
use super::ledger::Ledger;
use super::log_file::LogFile;
use super::promotion::Promotion;
use super::side::DEFAULTS;
use super::state::State;
use super::synchronous::{Commits, SemiSync};
use crate::call::Values;
use crate::fields::Fields;
use crate::findings::summary;
use crate::late::{Author, Late};

const VERSIONS: [u32; 2] = [8, 9];

fn text(version: u32, name: &str) -> String {
    std::fs::read_to_string(format!("{}/src/mysql/recorded/{version}/{name}", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

fn rows(version: u32, name: &str) -> Vec<Fields> {
    let text = text(version, &format!("{name}.tsv"));
    let (names, rows) = text.split_once('\n').unwrap();
    let value = |text: &str| text.replace("NULL", "").replace(r"\n", "\n");
    rows.lines()
        .map(|row| Fields(names.split('\t').map(str::to_lowercase).zip(row.split('\t').map(value)).collect()))
        .collect()
}

/// `promotion` has the form of its file. The primary is in east, and the other servers are in west.
fn state(version: u32, name: &str, promotion: &str, changes: &str) -> State {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(crate::lineage::FILE), spell(promotion) + "\n").unwrap();
    State::parse(
        Promotion::read_file(folder.path()).unwrap().unwrap(),
        &rows(version, name).remove(0).with(&spell(changes)),
    )
    .unwrap()
}

fn server(version: u32, changes: &str) -> Server {
    let settings =
        Fields::default().with(&text(version, "settings.tsv").replace('\t', "=").replace('\n', "; "));
    let changes = if version == 8 { &changes.replace("replica", "slave") } else { changes };
    let grants = text(version, "grants.txt").lines().map(str::to_owned).collect();
    Server::new(settings.with(changes), vec![Fields::default().with(changes)], grants)
}

#[test]
fn the_defaults_are_those_of_the_file_format() {
    crate::call::assert_defaults("mysql", &DEFAULTS);
}

#[test]
fn the_role_and_the_position_follow_from_one_answer() {
    for version in VERSIONS {
        for (story, name, changes, expected) in [
            ("a primary", "primary", "", (true, 3)),
            ("a commit is under way", "primary", "owned=E:4#9", (true, 4)),
            ("a transaction has arrived in part", "replica", "owned=E:4#9", (false, 3)),
            ("a primary has restarted", "primary", "read_only=1", (false, 3)),
            ("a replica is not read-only yet", "replica", "", (false, 3)),
            ("a replica is promoted by hand", "replica", "applier=OFF; receiver=OFF", (true, 3)),
            (
                "a backup has stopped the applier",
                "replica",
                "read_only=1; applier=OFF; received=E:1-9",
                (false, 9),
            ),
            ("neither own writes nor a log that fails count", "failed", "read_only=1", (false, 3)),
        ] {
            let state = state(version, name, "shop/1|E|E:1", changes);
            assert_eq!((state.is_primary(), state.position()), expected, "{version}: {story}");
        }
        for wrong in ["applier=AUS", "executed=many", "read_only="] {
            assert!(
                State::parse(Promotion::default(), &rows(version, "replica").remove(0).with(wrong)).is_err()
            );
        }
    }
}

#[test]
fn only_transactions_that_change_data_are_errant() {
    for version in VERSIONS {
        let mut scan = Scan::of(state(version, "failed", "shop/1|E|", "").own_transactions());
        rows(version, "events").iter().for_each(|event| scan.take(event).unwrap());
        scan.end_transaction();
        assert_eq!([scan.harmless, scan.writes, scan.wanted], ["W:1-3:6", "W:4-5", ""].map(set));
    }
}

#[test]
fn a_side_keeps_its_data_only_if_the_primary_has_all_of_it() {
    let primary = state(9, "primary", "shop/2|E|E:1-3,W:1-5", "executed=E:1-9,W:1-5");
    for (story, promotion, changes, expected) in [
        ("a copy is behind", "shop/2|E|", "executed=E:1-7", ("", false, true)),
        ("an old primary has a lost write", "shop/1|W|", "source=; executed=W:1-6", ("W:6", false, true)),
        ("an old primary has rotated its logs", "shop/1|W|", "source=; executed=W:1-5:9", ("", false, true)),
        ("a copy has stayed connected", "shop/1|N|", "executed=E:1-4", ("", false, true)),
        ("the primary has used a number again", "shop/1|E|", "executed=E:1-4", ("E:4", false, true)),
        ("a copy has a tagged write", "shop/2|E|", "executed=W:tag:1", ("W:tag:1", false, false)),
        ("a copy has reset its log", "shop/2|E|W:1-5", "executed=E:9", ("", true, false)),
        ("another database", "blog/1|W|", "executed=W:1-6", ("W:6", false, false)),
        ("a database without GTIDs", "", "receiver=; executed=", ("", true, false)),
    ] {
        let mut ledger = Ledger::default();
        ledger.harmless = set("W:9");
        let (transactions, is_unknown, is_announced) = (set(expected.0), expected.1, expected.2);
        assert_eq!(
            Surplus::of(&state(9, "replica", promotion, changes), &ledger, &primary),
            Surplus { transactions, is_unknown, is_announced },
            "{story}"
        );
    }
}

#[test]
fn a_clone_replaces_only_what_is_saved_or_provably_nothing() {
    let tables = || Evidence { changed_ms: Some(5000), ..Evidence::default() };
    let some = || Some(String::new());
    for (story, transactions, is_announced, evidence, expected) in [
        ("it is only behind", "", false, tables(), "replace"),
        ("it has no tables", "W:1", false, Evidence::default(), "replace"),
        (
            "its login sees no tables",
            "W:1",
            true,
            Evidence { obstacle: some(), ..Evidence::default() },
            "refuse",
        ),
        ("a failover has announced the loss", "W:1", true, tables(), "save"),
        ("it has late commits", "W:1", true, Evidence { late: some(), ..tables() }, "ask"),
        ("nobody has announced the loss", "W:1", false, tables(), "ask"),
        ("a person agrees", "W:1", false, Evidence { discards_all: true, late: some(), ..tables() }, "save"),
        ("an attempt has saved it", "W:1", false, Evidence { saved_ms: Some(6000), ..tables() }, "replace"),
        ("it was restored after that", "W:1", false, Evidence { saved_ms: Some(4000), ..tables() }, "ask"),
    ] {
        let word = match (Surplus { transactions: set(transactions), is_unknown: false, is_announced })
            .decide(evidence)
        {
            Verdict::Replace => "replace",
            Verdict::Save => "save",
            Verdict::Ask(_) => "ask",
            Verdict::Refuse(_) => "refuse",
        };
        assert_eq!(word, expected, "{story}");
    }
}

#[test]
fn a_row_that_is_in_the_way_of_the_applier_needs_a_person() {
    for (code, asks) in [(1062, true), (1032, false), (13114, false)] {
        let mut surplus = Surplus { transactions: set(""), is_unknown: false, is_announced: true };
        surplus.note_failure(code);
        let verdict = surplus.decide(Evidence { changed_ms: Some(0), ..Evidence::default() });
        assert_eq!(matches!(verdict, Verdict::Ask(_)), asks, "{code}");
    }
}

#[test]
fn a_login_that_cannot_see_all_tables_gets_no_clone() {
    let changes: [fn(&mut Vec<String>); 2] = [
        |grants| grants[0] = grants[0].replace("SELECT, ", ""),
        |grants| grants.push("REVOKE SELECT ON `shop`.* FROM `baton`@`%`".to_owned()),
    ];
    for change in changes {
        let (wide, mut narrow) = (server(9, ""), server(9, ""));
        change(&mut narrow.grants);
        let is_refused =
            |(own, primary)| findings::clone_obstacle(&Values::of_west(&[]), own, primary).unwrap().is_some();
        assert_eq!([(&wide, &wide), (&narrow, &wide), (&wide, &narrow)].map(is_refused), [false, true, true]);
    }
}

#[test]
fn late_commits_are_found_in_the_binary_log_and_a_missing_part_is_an_error() {
    use Author::{Canary, Client, Upkeep};
    let log = [format!("{}/src/mysql/recorded/9/binlog", env!("CARGO_MANIFEST_DIR")).into()];
    let asks = |after_ms| Late::objection(&find_late(&log, after_ms)).is_some();
    let (mut file, mut authors, mut times) =
        (LogFile::open(&log[0]).unwrap().unwrap(), Vec::new(), Vec::new());
    while let Some(transaction) = file.next_transaction().unwrap() {
        authors.push(file.author(&transaction).unwrap());
        times.push(transaction.committed_ms);
    }
    assert_eq!(authors, [Canary, Client, Client, Client, Upkeep, Upkeep]);
    assert!(times.is_sorted() && times[5] < file.created_ms() + 60_000);
    assert_eq!([times[0], times[2], times[3]].map(asks), [true, true, false]);
    assert!(find_late(&log, file.created_ms() - 1).is_err());
}

#[test]
fn a_prepared_transaction_is_rolled_back_by_its_whole_id() {
    let rollback = |data| rollback_of(&Fields::default().with("formatid=7; gtrid_length=2").with(data)).ok();
    assert_eq!(rollback("data=0x612763").unwrap(), "XA ROLLBACK X'6127', X'63', 7");
    assert_eq!([rollback("data=0x61"), rollback("data=a'b'c")], [None, None]);
}

#[test]
fn a_writer_that_has_gone_back_stays_suspect_until_it_has_another_lineage() {
    let mut ledger = Ledger::default();
    let answers = [(1, "E:1-9"), (1, "E:1"), (1, "E:1-20"), (2, "E:1-3")].map(|(promotion, executed)| {
        ledger.note(&state(9, "primary", &format!("shop/{promotion}|E|"), &format!("executed={executed}")));
        ledger.has_gone_back
    });
    assert_eq!(answers, [false, true, true, false]);
}

#[test]
fn each_harmful_setting_is_a_finding_of_its_kind() {
    let values = &Values::of_west(&[("protected-ports", "3306")]).with_defaults(&DEFAULTS);
    for version in VERSIONS {
        for (own, of_primary, expected) in [
            ("", "", ""),
            ("gtid_mode=ON_PERMISSIVE", "", "unfit gtid_mode"),
            ("log_replica_updates=OFF", "", "unfit log_replica_updates"),
            ("rpl_semi_sync_master_enabled=ON", "", "unfit synchronous"),
            ("kind=channel; name=billing", "", "unfit channels:billing"),
            ("kind=delay", "", "unfit delay"),
            ("kind=uncloned-table; name=shop.old", "", "unfit engines:shop.old"),
            ("offline_mode=ON", "", "unfit offline_mode"),
            ("", "kind=user; name=app@%", "unfit users:app@%"),
            ("", "kind=right; name=app@%; rule=INSERT", "unfit users:app@%"),
            ("kind=right; name=app@%; rule=INSERT", "", ""),
            ("", "kind=needed-plugin; name=ROCKSDB", "unfit plugins:ROCKSDB"),
            ("kind=plugin; name=ROCKSDB", "kind=needed-plugin; name=ROCKSDB", ""),
            ("", "binlog_ignore_db=billing", "incomplete filters:binlog_ignore_db"),
            ("binlog_do_db=app,baton", "", "incomplete filters:binlog_do_db"),
            ("kind=filter-of-baton; name=do_db", "", "unfit baton-database:do_db"),
            ("binlog_do_db=app", "", "unfit baton-database:binlog_do_db; incomplete filters:binlog_do_db"),
            ("replica_skip_errors=1062", "", "incomplete replica_skip_errors"),
            ("replica_exec_mode=IDEMPOTENT", "", "incomplete replica_exec_mode"),
            ("", "kind=memory-table; name=shop.cache", "volatile memory-tables:shop.cache"),
            ("admin_address=10.0.2.7", "", "risk ports:33062"),
            ("mysqlx_port=33060; mysqlx_bind_address=*", "", "risk ports:33060"),
            ("mysqlx_port=33060; mysqlx_bind_address=127.0.0.1", "", ""),
            ("sync_binlog=0", "", "risk sync_binlog"),
            ("", "max_connections=999", "risk differences:max_connections"),
        ] {
            let (own, primary) = (&server(version, own), &server(version, of_primary));
            let all = [
                findings::of_setup(values, own).unwrap(),
                findings::of_server(values, own),
                findings::of_copy(own, primary).unwrap(),
            ];
            assert_eq!(summary(&all.concat()), expected, "{version}");
        }
        let missing = |name| {
            let mut own = server(version, "");
            own.grants.iter_mut().for_each(|line| *line = line.replace(name, ""));
            findings::of_grants(values, &own)
        };
        assert_eq!(
            (missing("FILE"), missing("CLONE_ADMIN").unwrap().objects),
            (None, vec!["CLONE_ADMIN".to_owned()])
        );
    }
}

#[test]
fn a_clone_that_mysql_would_refuse_is_known_beforehand() {
    for (host, own, of_primary, is_possible) in [
        ("east", "version=8.0.37", "version=8.0.40-log", true),
        ("east", "version=8.0.36", "version=8.0.37", false),
        ("east", "version=8.4.2", "", false),
        ("east", "", "character_set_server=latin1", false),
        ("fd00::1", "", "", false),
    ] {
        let obstacle = findings::clone_obstacle(
            &Values::of_west(&[("primary-host", host)]),
            &server(9, own),
            &server(9, of_primary),
        );
        assert_eq!(obstacle.unwrap().is_none(), is_possible, "{host} {own} {of_primary}");
    }
}

#[test]
fn commits_are_synchronous_only_while_they_wait_for_a_side_without_end() {
    for (changes, is_stalled, expected) in [
        ("", false, Commits::Synchronous),
        ("", true, Commits::Blocked),
        ("clients=0", false, Commits::Blocked),
        ("clients=2", false, Commits::ConfirmedByStranger),
        ("timeout=10000", false, Commits::Alone),
    ] {
        let all = format!(
            "; enabled=ON; timeout=4294967295; wait_point=AFTER_SYNC; wait_no_replica=ON; clients=1; {changes}"
        );
        let plugins = SemiSync(Fields::default().with(&all.replace("; ", "; rpl_semi_sync_source_")));
        assert_eq!(
            plugins.commits(&Values::of_west(&[("synchronous", "true")]), is_stalled).unwrap(),
            expected
        );
    }
}

#[test]
fn an_option_may_have_blanks() {
    let options = parse_options(
        "mysqld would have been started with the following arguments:\n--datadir=/old --log-bin --datadir=/srv/my shop --log-error=a.log ",
    );
    assert_eq!([options.get("datadir"), options.get("log_error")], ["/srv/my shop", "a.log"]);
}
