//! Finds and ends the processes that dead supervisors left behind: by cgroup, by session, and by the variables
//! `BATON_AGENT_HOME` and `BATON_TOKEN` in their environment.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rustix::process::Signal;

use crate::attempt::Report;
use crate::attempt_dir::{AttemptDir, SupervisorIdentity};
use crate::os::cgroup::{Cgroup, name_prefix};
use crate::os::process::{Process, variable};

/// How many passes over the process table in a row must find nothing. A single pass can miss a process that is forked
/// during it.
const EMPTY_PASSES: u32 = 2;

/// Ends all processes of one attempt. Returns when none is left.
pub(crate) fn end_attempt(home: &Path, token: u64, identity: Option<SupervisorIdentity>, boot: &str) {
    let identity = identity.filter(|identity| identity.boot == boot);
    // In a copied data directory the identity names a supervisor of the original, which is left alone.
    let own = |path: &&Path| path.to_string_lossy().contains(&name_prefix(home));
    let cgroup = identity.as_ref().and_then(|identity| identity.cgroup.as_deref()).filter(own);
    let cgroup = cgroup.map(Cgroup::at);
    let token_text = token.to_string();
    let belongs = |process: &Process| {
        let environment = process.environment()?;
        let marked = is_from_home(&environment, home)
            && variable(&environment, "BATON_TOKEN") == Some(token_text.as_bytes());
        let foreign =
            variable(&environment, "BATON_AGENT_HOME").is_some() && !is_from_home(&environment, home);
        let session = || identity.as_ref().is_some_and(|identity| is_in_session(process, identity));
        Ok(marked || (!foreign && session()))
    };
    kill_all_matching(belongs, cgroup.as_slice());
}

/// Ends what earlier agents with the data directory `home` left on this host, except what finished steps left running
/// on purpose. Returns the exit records that are still there: perhaps they were never reported.
pub(crate) fn end_all_unfinished(home: &Path) -> io::Result<Vec<Report>> {
    let attempts_dir = home.join("attempts");
    let known = attempts_dir.exists();
    let attempts = AttemptDir::all(&attempts_dir)?;
    let unfinished = |token: u64| {
        let attempt = attempts.iter().find(|(known, _)| *known == token);
        // An attempt's directory is removed when its report is acknowledged. If even `attempts` is missing, any attempt
        // may be unfinished.
        attempt.map_or(!known, |(_, attempt)| attempt.exit().is_none())
    };
    let doomed = |environment: &[u8]| token_of(environment).is_none_or(unfinished);
    let left: BTreeSet<i32> = Cgroup::daemon_pids().into_iter().collect();
    let belongs = |process: &Process| {
        let environment = process.environment()?;
        Ok(is_from_home(&environment, home) && !left.contains(&process.pid) && doomed(&environment))
    };
    let used = cgroups_in_use(&attempts);
    let doomed_too = |first: u64, cgroup: &Cgroup| unfinished(first) || used.contains(cgroup.path());
    let cgroups = Cgroup::of_home(home).into_iter();
    let cgroups: Vec<_> =
        cgroups.filter(|(first, cgroup)| doomed_too(*first, cgroup)).map(|(_, cgroup)| cgroup).collect();
    kill_all_matching(belongs, &cgroups);
    let reports = attempts.iter().filter_map(|(_, attempt)| attempt.exit());
    let reports = reports.filter(|report| !report.probe).collect();
    for (_, attempt) in attempts.iter().filter(|(_, attempt)| attempt.exit().is_none()) {
        attempt.remove()?;
    }
    Ok(reports)
}

/// Ends all processes with a newer token than any in the journal. They are left when the data directory is replaced by
/// an older copy: the cluster is about to repeat their attempts, or to decide about them.
pub(crate) fn end_newer_than(home: &Path, newest: u64) {
    let belongs = |process: &Process| {
        let environment = process.environment()?;
        Ok(is_from_home(&environment, home) && token_of(&environment).is_some_and(|token| token > newest))
    };
    kill_all_matching(belongs, &[]);
}

/// Removes the cgroups of the agent's supervisors, if no supervisor is left.
pub(crate) fn remove_unused_cgroups(home: &Path) -> io::Result<()> {
    for process in Process::all()?.iter().filter(|process| !process.ended) {
        if is_from_home(&process.environment()?, home) {
            return Ok(());
        }
    }
    Cgroup::of_home(home).into_iter().for_each(|(_, cgroup)| cgroup.remove());
    Ok(())
}

/// The cgroups of attempts that have not ended. A supervisor of an older release may use one that is named after an
/// earlier attempt.
fn cgroups_in_use(attempts: &[(u64, AttemptDir)]) -> BTreeSet<PathBuf> {
    let open = attempts.iter().filter(|(_, attempt)| attempt.exit().is_none());
    open.filter_map(|(_, attempt)| attempt.identity()?.cgroup).collect()
}

fn token_of(environment: &[u8]) -> Option<u64> {
    std::str::from_utf8(variable(environment, "BATON_TOKEN")?).ok()?.parse().ok()
}

/// Whether the environment is that of a process which an agent with this data directory has started.
fn is_from_home(environment: &[u8], home: &Path) -> bool {
    variable(environment, "BATON_AGENT_HOME") == Some(home.as_os_str().as_bytes())
}

/// Whether the process is in the session that the supervisor opened, and not in a later one with the same number.
fn is_in_session(process: &Process, identity: &SupervisorIdentity) -> bool {
    let leader = Process::find(identity.pid);
    let stranger = leader.is_some_and(|leader| leader.start_time != identity.start_time);
    process.session == identity.pid && process.start_time >= identity.start_time && !stranger
}

fn kill_all_matching(belongs: impl Fn(&Process) -> io::Result<bool>, cgroups: &[Cgroup]) {
    let mut empty = 0;
    while empty < EMPTY_PASSES {
        for cgroup in cgroups {
            cgroup.kill();
        }
        let inside = cgroups.iter().any(|cgroup| !cgroup.pids().is_empty());
        let none_left = match kill_matching_once(&belongs) {
            Ok(found) => found == 0 && !inside,
            // A process may be left that could not be seen, so this pass counts as one that found something.
            Err(error) => {
                tracing::warn!(%error, "the process table cannot be read; trying again");
                false
            }
        };
        empty = if none_left { empty + 1 } else { 0 };
        // A killed process needs a moment to exit. The next pass decides whether it has, not this pause.
        thread::sleep(Duration::from_millis(2));
    }
    for cgroup in cgroups {
        cgroup.remove();
    }
}

/// Kills every process for which `belongs` is true, once, and returns how many there were.
fn kill_matching_once(belongs: impl Fn(&Process) -> io::Result<bool>) -> io::Result<usize> {
    let own = i32::try_from(std::process::id()).unwrap_or_default();
    let mut found = 0;
    for process in Process::all()?.iter().filter(|process| !process.ended && process.pid != own) {
        if belongs(process)? {
            tracing::info!(pid = process.pid, "stopping the remaining processes of an attempt");
            process.signal(Signal::KILL);
            found += 1;
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command, Stdio};

    use super::*;

    fn marked(home: &Path, token: &str) -> Child {
        let child = Command::new("cat")
            .env("BATON_AGENT_HOME", home)
            .env("BATON_TOKEN", token)
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        // `spawn` can return before the kernel shows the new environment.
        let process = Process::find(child.id().try_into().unwrap()).unwrap();
        while !is_from_home(&process.environment().unwrap(), home) {
            thread::yield_now();
        }
        child
    }

    /// Without cgroups and without an identity, the environment shows which attempt a process belongs to.
    #[test]
    fn the_processes_of_an_attempt_are_found_by_their_environment() {
        let home = tempfile::tempdir().unwrap();
        let (mut its, mut another) = (marked(home.path(), "7"), marked(home.path(), "8"));
        let mut elsewhere = marked(Path::new("/somewhere/else"), "7");
        end_attempt(home.path(), 7, None, "b1");
        assert!(!its.wait().unwrap().success(), "it was ended");
        for spared in [&mut another, &mut elsewhere] {
            drop(spared.stdin.take());
            assert!(spared.wait().unwrap().success(), "it was left alone");
        }
    }

    #[test]
    fn only_processes_newer_than_the_journal_are_ended() {
        let home = tempfile::tempdir().unwrap();
        let (mut known, mut newer) = (marked(home.path(), "7"), marked(home.path(), "8"));
        end_newer_than(home.path(), 7);
        assert!(!newer.wait().unwrap().success(), "it was ended");
        drop(known.stdin.take());
        assert!(known.wait().unwrap().success(), "it was left alone");
    }

    /// Rule A10: another process now has the number of the session.
    #[test]
    fn a_later_session_with_the_same_id_is_left_alone() {
        let this = Process::this().unwrap();
        let leader = Process::find(this.session).unwrap_or(this);
        let process = Process { session: leader.pid, ..this };
        let identity = |start_time| {
            let (boot, pid) = ("b1".into(), leader.pid);
            SupervisorIdentity { boot, pid, start_time, cgroup: None, token: None }
        };
        assert!(is_in_session(&process, &identity(leader.start_time)));
        assert!(!is_in_session(&process, &identity(leader.start_time - 1)));
    }
}
