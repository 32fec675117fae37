//! Notices a replica that somebody else promotes. In a region that is cut off, nothing else can fence it.

use std::fs;

use baton_drivers::monitor::{self, Activity};
use serde::{Deserialize, Serialize};

use super::processes::Process;
use crate::os::connections::Connection;

/// The result of one check of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerState {
    Shows(Activity),
    /// It does not listen, or it is PostgreSQL and takes no writes.
    Idle,
    /// It listens, and the keeper would not notice a promotion.
    Hidden,
}

/// What the keeper knows of its server since the side became a follower. The number is the server's port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Replica {
    /// It has not received a log. A logical replica writes all the time.
    Unseen,
    Replicating(u16),
    Promoted(u16),
    /// A person has opened the side, and may promote it until a leader answers.
    Released,
}

impl Replica {
    pub(super) fn after(self, port: u16, state: ServerState) -> Replica {
        match (self, state) {
            (Replica::Released, _) => self,
            (_, ServerState::Shows(Activity::Replicates)) => Replica::Replicating(port),
            (Replica::Replicating(_), ServerState::Shows(Activity::Writes)) => Replica::Promoted(port),
            _ => self,
        }
    }

    pub(super) fn after_leader(self) -> Replica {
        if self == Replica::Released { Replica::Unseen } else { self }
    }

    pub(super) fn port(self) -> Option<u16> {
        match self {
            Replica::Replicating(port) | Replica::Promoted(port) => Some(port),
            Replica::Unseen | Replica::Released => None,
        }
    }

    /// What a keeper must still know after its restart.
    pub(super) fn lasting(self) -> Option<Replica> {
        self.port().map(|_| self)
    }

    pub(super) fn is_promoted(self) -> bool {
        matches!(self, Replica::Promoted(_))
    }
}

/// After a boot, a side has no monitor until a leader has asked for its `status`. The titles of PostgreSQL's processes need none.
pub(super) fn check_server(
    (service, region): (&str, &str),
    port: u16,
    listeners: &[Connection],
    processes: &[Process],
) -> ServerState {
    let Some(listener) = listeners.iter().find(|listener| listener.local.port() == port) else {
        return ServerState::Idle;
    };
    let activity = monitor::ask(service, region, listener.user);
    activity.map_or_else(|| read_titles(port, listener.user, processes), ServerState::Shows)
}

/// The port must belong to the only PostgreSQL server of its user, because the keeper may not see who has a socket.
fn read_titles(port: u16, user: u32, processes: &[Process]) -> ServerState {
    let own = processes.iter().filter(|process| process.user == user);
    let counts = |job: &&str| {
        ["background writer", "walwriter", "walreceiver"].iter().any(|name| job.starts_with(name))
    };
    let jobs =
        own.filter_map(|process| process.postgres_job().filter(counts).filter(|_| process.shares_network()));
    match state_of(&Vec::from_iter(jobs)) {
        ServerState::Shows(Activity::Writes) if !is_postgres(port) => ServerState::Hidden,
        state => state,
    }
}

fn state_of(jobs: &[&str]) -> ServerState {
    if jobs.iter().filter(|job| **job == "background writer").count() != 1 {
        ServerState::Hidden
    } else if jobs.contains(&"walwriter") {
        ServerState::Shows(Activity::Writes)
    } else if jobs.iter().any(|job| job.starts_with("walreceiver")) {
        ServerState::Shows(Activity::Replicates)
    } else {
        ServerState::Idle
    }
}

/// PostgreSQL names its Unix socket after its port.
fn is_postgres(port: u16) -> bool {
    let name = format!(".s.PGSQL.{port}\n");
    fs::read("/proc/net/unix").is_ok_and(|sockets| String::from_utf8_lossy(&sockets).contains(&name))
}

#[cfg(test)]
mod tests {
    use super::Activity::{Replicates, Writes};
    use super::ServerState::{Hidden, Idle, Shows};
    use super::*;

    #[test]
    fn only_a_single_server_shows_its_activity() {
        let replica = ["background writer", "startup recovering 0001", "walreceiver streaming 0/3000148"];
        let primary = ["background writer", "walwriter"];
        assert_eq!(state_of(&replica), Shows(Replicates));
        assert_eq!(state_of(&primary), Shows(Writes));
        assert_eq!(state_of(&replica[..2]), Idle);
        assert_eq!(state_of(&[&replica[..], &primary].concat()), Hidden);
    }

    #[test]
    fn a_server_is_promoted_only_if_it_has_replicated_and_no_person_has_opened_it() {
        let play = |first, seen: &[ServerState]| {
            seen.iter().fold(first, |last: Replica, state| last.after(1, *state))
        };
        let promotion = [Shows(Replicates), Idle, Shows(Writes), Hidden];
        assert_eq!(play(Replica::Unseen, &promotion), Replica::Promoted(1));
        assert_eq!(play(Replica::Unseen, &promotion[1..]), Replica::Unseen);
        assert_eq!(play(Replica::Released, &promotion).after_leader(), Replica::Unseen);
        assert_eq!(play(Replica::Promoted(1), &promotion[..1]), Replica::Replicating(1));
    }
}
