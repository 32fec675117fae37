//! Reads journals that agents of each version of the format have written. The files are checked in and never change.
//!
//! For a new version, add its facts to [`facts`] and run `UPDATE=1 cargo test -p baton-agent journal::released`. That
//! writes the files that are missing, and leaves all others alone.

use std::fs;
use std::path::{Path, PathBuf};

use super::*;
use crate::attempt::{Key, Outcome, Report};

const INCARNATION: &str = "8498013f94562c3597a82d677da804e1";

fn key(token: u64) -> Key {
    Key { run: "failover-1".into(), step: format!("step-{token}"), attempt: 1, token }
}

fn started(token: u64) -> Fact {
    Fact::Started(Started { key: key(token), idempotent: token == 1, action_hash: 9, boot: "boot-1".into() })
}

/// One line of every kind that an agent of this version writes.
fn facts(version: u16) -> Vec<Fact> {
    let succeeded = Report {
        exit_code: Some(0),
        outputs: [("lsn".to_owned(), "0/30".to_owned())].into(),
        stdout: "promoted\n".into(),
        stderr: "a warning\n".into(),
        ..Report::bare(key(2), Outcome::Succeeded, "")
    };
    let killed =
        Report { outputs: [].into(), ..Report::bare(key(4), Outcome::Unknown, "killed by signal 9") };
    let mut facts = vec![
        Fact::Remembered { run: "failover-0".into(), step: "step-1".into(), token: 300 },
        started(1),
        started(2),
        Fact::Finished(succeeded),
        Fact::Abandoned { key: key(3), reason: "late".into() },
        started(4),
        Fact::Finished(killed),
        Fact::Acknowledged { token: 4 },
    ];
    if version >= 2 {
        facts.insert(0, Fact::Belongs(Owner { cluster: "cluster-1".into(), agent: "east".into() }));
        facts.push(Fact::Asked { key: key(5), boot: "boot-1".into() });
    }
    if version >= 3 {
        facts.push(Fact::Directed { token: 5, is_undo: true });
    }
    facts
}

fn file(version: u16) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/journal/released");
    folder.join(format!("version-{version}.journal"))
}

fn write(path: &Path, facts: Vec<Fact>) {
    let (mut bytes, mut chain_hash) = compact(INCARNATION, &Facts::default());
    facts.into_iter().for_each(|fact| append_line(&mut bytes, &mut chain_hash, fact));
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

#[test]
fn a_journal_of_every_version_is_read() {
    for version in 1..=Line::VERSION {
        let path = file(version);
        if std::env::var_os("UPDATE").is_some() && !path.exists() {
            write(&path, facts(version));
        }
        let contents = read(&path).unwrap_or_else(|error| panic!("version {version}: {error}"));
        let expected = Facts::from_iter(facts(version));
        assert_eq!((contents.incarnation.as_str(), contents.facts), (INCARNATION, expected));
        assert_eq!(contents.length as u64, fs::metadata(&path).unwrap().len(), "no line is left out");
    }
}
