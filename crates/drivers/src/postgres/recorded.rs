//! Tests with the real answers and files of the oldest and the newest server. `recorded/record` makes them.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::control::{Control, State};
use super::export::write_log;
use super::findings::{self, Server};
use super::fork::complete_with;
use super::history::{History, format_lsn, parse_lsn};
use super::import::extend_log;
use super::replay::goal;
use super::server::{Phase, PidFile};
use super::side::Side;
use super::slots::Slot;
use super::status::{Answer, compare_log};
use super::stored::Stored;
use crate::rescue::{LogEnd, Transfer};

pub(super) const VERSIONS: [u32; 2] = [15, 18];
const SEGMENT_BYTES: u64 = 1 << 20;

/// A data directory with the last segment of a primary that has stopped.
pub(super) struct Recorded {
    source: PathBuf,
    side: Side,
    _folder: tempfile::TempDir,
}

impl Recorded {
    pub(super) fn of(version: u32) -> Recorded {
        let (folder, source) = (
            tempfile::tempdir().unwrap(),
            format!("{}/src/postgres/recorded/{version}", env!("CARGO_MANIFEST_DIR")),
        );
        let server =
            Recorded { source: source.into(), side: Side::with(folder.path(), &[]), _folder: folder };
        fs::create_dir(server.side.file("pg_wal")).unwrap();
        server.add_segment(1, 0);
        server
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.source.join(name)).unwrap()
    }

    pub(super) fn json<T: DeserializeOwned>(&self, name: &str) -> T {
        serde_json::from_str(&self.text(&format!("{name}.json"))).unwrap()
    }

    fn control(&self) -> Control {
        Control::parse(&self.text("control-stopped.txt")).unwrap()
    }

    fn segment(&self, timeline: u32, later: u64) -> File {
        let name = format!("pg_wal/{timeline:08X}{:016X}", self.control().checkpoint / SEGMENT_BYTES + later);
        File::options().write(true).create(true).truncate(false).open(self.side.file(&name)).unwrap()
    }

    fn add_segment(&self, timeline: u32, later: u64) {
        let file = self.segment(timeline, later);
        file.write_all_at(&fs::read(self.source.join("segment")).unwrap(), 0)
            .and(file.set_len(SEGMENT_BYTES))
            .unwrap();
    }

    pub(super) fn damage(&self, position: u64) {
        self.segment(1, 0).write_all_at(b"???", position % SEGMENT_BYTES).unwrap();
    }

    pub(super) fn stored(&self) -> Stored {
        Stored::with(&self.side, self.control()).unwrap()
    }

    /// Where pg_waldump finds the commits that change no catalogue.
    pub(super) fn plain_commits(&self) -> Vec<u64> {
        let text = self.text("waldump.txt");
        let lines = text.lines().filter(|line| line.contains("desc: COMMIT") && !line.contains("inval msgs"));
        lines
            .map(|line| parse_lsn(line.split("lsn: ").nth(1).unwrap().split(',').next().unwrap()).unwrap())
            .collect()
    }

    /// How much the standby has received of the stopped primary.
    fn end(&self) -> u64 {
        self.json::<Value>("status-alone")["received"].as_u64().unwrap()
    }

    fn answer(&self, name: &str, mut changes: Value) -> Answer {
        let mut answer: serde_json::Map<_, _> = self.json(name);
        answer.append(changes.as_object_mut().unwrap());
        serde_json::from_value(answer.into()).unwrap()
    }

    fn server(&self, role: &str, settings: &str) -> Server {
        let mut server = Server { settings: self.json("settings"), ..self.json(&format!("examine-{role}")) };
        server.settings.0.extend(settings.split_once('=').map(|(name, value)| (name.into(), value.into())));
        server
    }
}

#[test]
fn a_control_file_is_read_whole_or_not_at_all() {
    for server in VERSIONS.map(Recorded::of) {
        let text = server.text("control-standby.txt");
        let control = Control::parse(&text).unwrap();
        assert_eq!((control.state, server.control().state), (State::Recovering, State::ShutDown));
        assert_eq!(control.system, server.answer("status-primary", json!({})).system());
        assert_eq!(control.limits.get("max_prepared_transactions"), "1");
        for wrong in [
            text.replace("in archive recovery", "im Betrieb"),
            text.replace("wal_log_hints", "x"),
            format!("WARNING: CRC\n{text}"),
        ] {
            assert!(Control::parse(&wrong).is_err());
        }
        let file = PidFile::parse(&server.text("postmaster.txt")).unwrap();
        assert_eq!((file.phase, file.socket.unwrap().to_string()), (Phase::Running, "@recorded:2".into()));
    }
}

#[test]
fn the_log_ends_after_its_last_whole_record_and_not_in_a_recycled_file() {
    for server in VERSIONS.map(Recorded::of) {
        server.add_segment(1, 1);
        let Stored { log, end, control } = server.stored();
        assert_eq!((end, log.files_from(0).unwrap().len()), (Some(server.end()), 1));
        server.damage(control.checkpoint + 30);
        assert_eq!(log.end_after(control.checkpoint).unwrap(), Some(control.checkpoint));
    }
}

#[test]
fn a_promotion_may_lack_only_a_part_of_a_record() {
    for server in VERSIONS.map(Recorded::of) {
        let (Stored { log, control, .. }, whole) = (server.stored(), server.end());
        assert_eq!(
            [whole - 8, whole, whole + 8].map(|announced| goal(&log, whole, announced).unwrap()),
            [Some(whole - 8), Some(whole), None]
        );
        let end = control.checkpoint;
        server.damage(end + 30);
        assert_eq!(
            [end + 40, whole + 8].map(|announced| goal(&log, end, announced).unwrap()),
            [Some(end), None]
        );
    }
}

#[test]
fn a_log_is_rewritten_only_if_it_has_other_bytes_where_it_was_seen() {
    for server in VERSIONS.map(Recorded::of) {
        let (log, end) = (server.stored().log, server.end());
        let seen = format!("{}:{}", end - 8, compare_log(&log, end - 8, "")[0].1);
        let is_rewritten =
            |seen: &str| compare_log(&log, end, seen).iter().any(|(name, _)| *name == "rewritten");
        assert!(!is_rewritten(&seen) && !is_rewritten(&format!("{}:7", end - SEGMENT_BYTES)));
        server.damage(end - 20);
        assert!(is_rewritten(&seen));
    }
}

#[test]
fn an_old_record_behind_the_end_does_not_continue_the_log() {
    for server in VERSIONS.map(Recorded::of) {
        let Stored { log, control, .. } = server.stored();
        let last = log.bytes(control.checkpoint..server.end()).unwrap();
        server.segment(1, 0).write_all_at(&last, server.end() % SEGMENT_BYTES).unwrap();
        assert_eq!(log.end_after(control.checkpoint).unwrap(), Some(server.end()));
    }
}

#[test]
fn a_later_timeline_counts_only_if_the_server_has_its_log() {
    for server in VERSIONS.map(Recorded::of) {
        fs::write(
            server.side.file(&History::file(2)),
            format!("1\t{}\ta restore\n", format_lsn(server.end())),
        )
        .unwrap();
        assert_eq!(server.stored().log.history.timeline, 1, "the file has come from the archive");
        server.add_segment(2, 0);
        assert_eq!(server.stored().log.history.timeline, 2, "the control file is behind");
    }
}

#[test]
fn a_discarded_segment_does_not_continue_the_log_of_a_later_timeline() {
    for server in VERSIONS.map(Recorded::of) {
        let fork = server.plain_commits()[0];
        fs::write(server.side.file(&History::file(2)), format!("1\t{}\ta target\n", format_lsn(fork)))
            .unwrap();
        server.add_segment(2, 0);
        let Stored { log, .. } = server.stored();
        assert!(log.end_after(fork).unwrap().is_some_and(|end| end <= fork.next_multiple_of(log.page_bytes)));
    }
}

#[test]
fn a_standby_has_all_of_its_log_unless_a_target_ends_its_replay() {
    for server in VERSIONS.map(Recorded::of) {
        let applied = server.plain_commits()[0];
        let position = |has_target| {
            let answer = server.answer(
                "status-alone",
                json!({"applied": applied, "received": null, "source": null, "has_target": has_target}),
            );
            answer.standing(&server.side).unwrap().1
        };
        assert_eq!([false, true].map(position), [server.end(), applied]);
    }
}

#[test]
fn a_copy_among_three_follows_only_its_primary_and_under_its_own_name() {
    let three = Side::with("/".as_ref(), &[("sides", "east,west,north")]);
    let source = |host, slot| json!({"host": host, "port": 5432, "slot": slot, "timeline": 1});
    let named = "host=10.0.1.7 application_name='baton_west'";
    for server in VERSIONS.map(Recorded::of) {
        for (changes, expected) in [
            (json!({}), [true, false]),
            (json!({"conninfo": named, "source": source("10.0.1.7", "baton_west")}), [true, true]),
            (json!({"conninfo": named, "source": source("10.0.3.7", "baton_west")}), [true, false]),
            (json!({"conninfo": named, "source": source("10.0.1.7", "baton_west_b")}), [true, false]),
            (json!({"conninfo": named, "source": null}), [false, false]),
            (json!({"conninfo": named, "source": null, "is_delaying": true}), [true, true]),
        ] {
            let answer = server.answer("status-standby", changes.clone());
            assert_eq!(
                [&server.side, &three].map(|side| answer.followed(side).is_some()),
                expected,
                "{changes}"
            );
        }
    }
}

fn find(own: &Server, primary: &Server) -> String {
    let side = Side::with("/".as_ref(), &[("synchronous", "true")]);
    let all = [
        findings::of_server(&side, own).unwrap(),
        findings::of_copy(&Side::with("/".as_ref(), &[]), own, primary).unwrap(),
    ]
    .concat();
    crate::findings::summary(&all)
}

#[test]
fn each_harmful_setting_is_a_finding_of_its_kind() {
    for server in VERSIONS.map(Recorded::of) {
        for (own, of_primary, expected) in [
            ("", "", ""),
            ("max_connections=999", "", ""),
            ("", "max_connections=999", "unfit limits"),
            ("synchronous_standby_names=ANY 2 (a, b)", "", "unfit synchronous_standby_names"),
            ("baton.synchronized_standby_slots=a,b", "", "unfit synchronized_standby_slots"),
            ("allow_alter_system=off", "", "unfit allow_alter_system"),
            ("recovery_min_apply_delay=1000", "", "unfit recovery_min_apply_delay"),
            ("default_transaction_read_only=on", "", "unfit default_transaction_read_only"),
            ("recovery_target_time=2027-01-01", "", "incomplete recovery_target"),
            ("update_process_title=off", "", "risk update_process_title"),
            ("", "synchronous_standby_names=a", "risk synchronous"),
            ("fsync=off", "", "risk fsync"),
            ("max_replication_slots=1", "", "risk max_replication_slots"),
            ("wal_level=replica", "", "risk wal_level"),
            ("", "archive_mode=on", "risk archive_mode"),
            (
                "shared_preload_libraries=b",
                "shared_preload_libraries=a, \"b\"",
                "risk shared_preload_libraries:a",
            ),
        ] {
            assert_eq!(find(&server.server("standby", own), &server.server("primary", of_primary)), expected);
        }
    }
}

#[test]
fn a_limit_that_waits_for_the_restart_of_the_primary_is_a_finding() {
    let server = Recorded::of(VERSIONS[0]);
    let mut primary = server.server("primary", "");
    primary.pending.0.insert("max_connections".into(), "999".into());
    assert_eq!(
        ["", "max_connections=999"].map(|own| find(&server.server("standby", own), &primary)),
        ["fragile pending-limits:max_connections", ""]
    );
}

#[test]
fn a_logical_slot_survives_only_if_the_standby_has_a_lasting_one() {
    for server in VERSIONS.map(Recorded::of) {
        let with = |role, settings, change: fn(&mut Slot)| {
            let mut slot = server.json("slot");
            change(&mut slot);
            Server { slots: vec![slot], ..server.server(role, settings) }
        };
        let primary = with("primary", "synchronized_standby_slots=a", |slot| slot.fails_over = true);
        for standby in [
            server.server("standby", ""),
            with("standby", "", |slot| slot.is_temporary = true),
            with("standby", "", |slot| slot.is_valid = false),
        ] {
            assert_eq!(find(&standby, &primary), "volatile logical-slots:feed");
        }
        let standby = with("standby", "", |_| ());
        assert_eq!(find(&standby, &primary), "");
        assert_eq!(
            find(&standby, &with("primary", "", |slot| slot.fails_over = true)),
            "risk failover-slots:feed"
        );
    }
}

/// Exports from one server, and imports into another whose log ends at `from`. Returns both ends.
fn rescue(
    source: &Recorded,
    copy: &Recorded,
    from: u64,
    seen: Option<u64>,
) -> (Option<LogEnd>, anyhow::Result<Option<u64>>) {
    copy.segment(1, 0).set_len(from % SEGMENT_BYTES).and(copy.segment(1, 0).set_len(SEGMENT_BYTES)).unwrap();
    let transfer = Transfer {
        file: tempfile::tempfile().unwrap(),
        lineage: String::new(),
        from,
        seen: seen.unwrap_or(0),
    };
    let (end, log) = (write_log(&source.stored().log, &transfer, seen.is_none()).unwrap(), copy.stored().log);
    (end, extend_log(&log, from..u64::MAX, &transfer.file).and_then(|()| log.end_after(from)))
}

#[test]
fn a_copy_gets_the_valid_log_that_continues_its_own() {
    for version in VERSIONS {
        let (source, copy) = (Recorded::of(version), Recorded::of(version));
        let [first, .., last] = source.plain_commits()[..] else { panic!("too few commits") };
        let play = |seen| {
            let (end, reached) = rescue(&source, &copy, first, seen);
            (end.map(|end| (end.position, end.is_damaged)), reached.ok().flatten())
        };
        assert_eq!(play(None), (Some((source.end(), false)), Some(source.end())));
        assert_eq!(play(Some(last + 8)), (None, Some(last)), "a running server has flushed less");
        assert_eq!(play(Some(source.end())), play(None), "a running server has written no more");
        source.damage(last);
        assert_eq!(play(None), (Some((last, true)), Some(last)));
        copy.damage(first - 8);
        assert_eq!(play(None).1, None, "the logs differ");
    }
}

#[test]
fn a_partly_received_segment_of_a_new_timeline_is_completed_only_from_a_whole_one() {
    for (received, is_whole) in [(0, true), (100, true), (100, false)] {
        let server = Recorded::of(VERSIONS[0]);
        let (control, fork) = (server.control(), server.stored().end.unwrap());
        fs::write(server.side.file(&History::file(2)), format!("1 {}", format_lsn(fork))).unwrap();
        server.add_segment(2, 0);
        let file = server.segment(2, 0);
        file.set_len(received).and(file.set_len(SEGMENT_BYTES)).unwrap();
        if !is_whole {
            server.damage(control.checkpoint + 30);
        }
        complete_with(&server.side, &control).unwrap();
        let Stored { log, end, .. } = server.stored();
        assert_eq!((log.history.timeline, end), (2, is_whole.then_some(fork)), "{received} bytes");
        assert_eq!(log.has_page(fork - fork % log.page_bytes).unwrap(), is_whole);
    }
}
