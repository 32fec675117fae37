//! The condition of the primary. Rows, health and advice all read it, and none of them judges again.

use baton_engine::clients::CanaryFailure;
use baton_engine::managed::{Commits, Role, SideState};
use baton_lease::Ports;
use baton_plan::managed::Job;

use crate::facts::{Facts, MINUTE_MS};

/// A primary that seems to serve is replaced after canaries in this many regions have failed for this long.
const MIN_WITNESSES: usize = 2;
const UNSERVED_MS: u64 = 15_000;
/// This much of that time must follow the last start of its server.
const WARM_UP_MS: u64 = 5000;
/// The loss that Baton must assume when it replaces a primary that hangs, because that may still take writes.
pub const HANG_LOSS_MS: u64 = UNSERVED_MS + 5000;

/// Whether clients reach the primary, by its lease and its `status`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    /// It is closed, or is no primary.
    Down,
    /// It has no data, and nobody can ask it. Replacing it is no risk.
    Gone(Requests),
    /// Baton cannot tell.
    Unseen(Requests),
    Open(Requests),
}

/// What becomes of the requests to a primary that is not known to be down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requests {
    /// Nothing shows that they fail.
    Served,
    /// They fail, or wait for a copy that is gone.
    Failing,
    /// They have failed for so long that another side must take over.
    Hopeless,
}

impl Condition {
    pub(crate) fn of(facts: &Facts<'_>) -> Condition {
        let (service, primary) = (&facts.service, facts.primary);
        let requests = if facts.witnesses().count() >= MIN_WITNESSES {
            Requests::Hopeless
        } else if facts.commits() == Some(Commits::Blocked) || facts.fails_clients() {
            Requests::Failing
        } else {
            Requests::Served
        };
        let is_promoting = service.record.is_promoting();
        match (facts.ports(primary), service.role(primary)) {
            (Ports::Closed | Ports::Following | Ports::RunOut | Ports::Down, _) => Condition::Down,
            (_, Some(Role::Stopped | Role::Standby | Role::Starting)) => Condition::Down,
            // Its promotion may have succeeded after its agent fell silent.
            (Ports::Serving, _) if is_promoting && !service.has_agent(primary) => Condition::Unseen(requests),
            _ if is_promoting => Condition::Down,
            (Ports::Serving, _) | (Ports::Unwatched, Some(Role::Primary)) => Condition::Open(requests),
            _ if !facts.has_data() && service.asked_agent(primary).is_none() => Condition::Gone(requests),
            _ => Condition::Unseen(requests),
        }
    }

    fn requests(self) -> Requests {
        match self {
            Condition::Down => Requests::Failing,
            Condition::Gone(requests) | Condition::Unseen(requests) | Condition::Open(requests) => requests,
        }
    }

    pub(crate) fn is_open(self) -> bool {
        matches!(self, Condition::Open(_))
    }

    /// Whether clients are served. `None` if Baton cannot tell.
    pub(crate) fn serves(self) -> Option<bool> {
        match self.requests() {
            Requests::Served => self.is_open().then_some(true),
            Requests::Failing | Requests::Hopeless => Some(false),
        }
    }

    pub(crate) fn needs_successor(self) -> bool {
        matches!(self, Condition::Down | Condition::Gone(_)) || self.is_hopeless()
    }

    pub(crate) fn is_hopeless(self) -> bool {
        self.requests() == Requests::Hopeless
    }
}

impl<'a> Facts<'a> {
    /// Whether the primary is open, and its own present answer says that it has all data.
    pub(crate) fn is_sound(&self) -> bool {
        self.condition.is_open() && self.is(self.primary, Role::Primary) && !self.has_lost_data()
    }

    /// Whether a person should give up the commits of a side. Without a sound primary, it may be the last side with data.
    pub(crate) fn may_discard(&self, region: &str) -> bool {
        self.side(region).has_own_commits()
            && self.is_sound()
            && !self.may_have_newest_commits(region)
            && self.state.shared_server(self.service.name).is_none()
    }

    /// Whether a side may have taken writes without the permit, after the primary last served.
    fn may_have_newest_commits(&self, region: &str) -> bool {
        let (service, side) = (&self.service, self.side(region));
        let Some(served) = service.record.served.filter(|_| !side.may_discard) else { return false };
        // Without an agent, only the keeper can tell.
        let opened_ms =
            self.state.service(service.name).and_then(|(_, record)| record.opened_wall_ms(region));
        let was_opened = opened_ms > Some(served.wall_ms) || side.promoted_ms > Some(served.time_ms);
        if side.has_own_commits() && side.promoted_ms.is_none() {
            service.is_open(region) || self.ports_since_ms(region) > served.time_ms
        } else {
            was_opened && !self.is(region, Role::Standby)
        }
    }

    /// Such sides, while the primary is not known to be open.
    pub(crate) fn later_primaries(&self) -> impl Iterator<Item = &'a str> {
        let is_lost =
            !self.condition.is_open() && !self.service.record.is_promoting() && !self.service.file.is_watched;
        self.others().filter(move |region| is_lost && self.may_have_newest_commits(region))
    }

    pub(crate) fn later_primary(&self) -> Option<&'a str> {
        self.later_primaries().next()
    }

    /// The first such side that has shown more than another lineage. During a pause, that alone may come from an upgrade.
    pub(crate) fn proven_later_primary(&self) -> Option<&'a str> {
        self.later_primaries().find(|region| {
            let side = self.side(region);
            side.promoted_ms.is_some() || !side.has_own_commits() || self.is(region, Role::Primary)
        })
    }

    /// Whether the primary runs, and lacks data that it had.
    pub(crate) fn has_lost_data(&self) -> bool {
        self.has_data()
            && self.is_running(self.primary)
            && !self.service.has_all_data(self.primary)
            && !self.service.record.is_promoting()
    }

    /// Whether the primary has had its chance: a minute, one start that failed, or three crashes in ten minutes.
    pub(crate) fn is_restart_budget_spent(&self) -> bool {
        let primary = self.primary;
        let is_overdue = self.is_overdue() && !self.has_outlived_failover();
        if is_overdue || self.condition.is_hopeless() || self.has_lost_data() {
            return true;
        }
        let is_coming_up = self.is_busy(primary, Job::Start)
            || self.is(primary, Role::Starting)
            || self.is(primary, Role::Primary);
        // A crash can hide the result of the promotion after a restart. Only another start shows it, and no rescue is possible before.
        let is_in_place =
            self.streak(Job::Move, primary).first().is_some_and(|last| last.task.from == primary);
        let is_hidden = is_in_place && self.service.record.is_promoting();
        let has_failed =
            self.has_just_failed(Job::Start, primary) || self.has_failed_promotion(primary) && !is_hidden;
        !is_coming_up && (has_failed || self.keeps_crashing())
    }

    /// Whether time alone makes a primary that does not serve need a successor.
    pub(crate) fn is_failing_over_soon(&self) -> bool {
        !self.condition.is_open() || self.canary.witnesses().count() >= MIN_WITNESSES
    }

    /// The senders that were not served for long enough, while the primary was open and nobody committed.
    fn witnesses(&self) -> impl Iterator<Item = &'a CanaryFailure> {
        self.canary.witnesses().filter(|failure| {
            let Some(quiet_ms) = self.service.quiet_since_ms() else { return false };
            let own_ms = self.now_ms.saturating_sub(quiet_ms.max(failure.since_ms));
            own_ms.max(self.service.unserved_ms()) >= UNSERVED_MS && self.now_ms >= quiet_ms + WARM_UP_MS
        })
    }

    /// Whether the canary is not served, and `status` shows no commit of another client either.
    pub(crate) fn fails_clients(&self) -> bool {
        let is_quiet =
            |primary: &SideState| self.now_ms > primary.committed_ms + 2 * self.service.file.interval_ms;
        self.canary.outage().is_some() && self.service.record.sides.get(self.primary).is_some_and(is_quiet)
    }

    /// Whether the regions that the primary does not serve reach this side. A refusal is enough if its server does not run yet, or Baton has closed it.
    pub(crate) fn would_help(&self, region: &str) -> bool {
        let has_address = self.service.file.side(region).and_then(|side| side.address()).is_some();
        let should_listen = self.has_data() && self.service.is_open(region);
        let reaches = |failure: &&CanaryFailure| {
            !has_address || failure.successors.get(region).is_some_and(|is_open| *is_open || !should_listen)
        };
        !self.condition.is_hopeless() || self.witnesses().filter(reaches).count() >= MIN_WITNESSES
    }

    /// A cluster that a lost member has stopped cannot be started, so it gets no time.
    pub(crate) fn is_overdue(&self) -> bool {
        let (service, primary) = (&self.service, self.primary);
        let is_stopped = || service.last_status(primary).is_some_and(|last| last.role == Role::Stopped);
        self.outage_ms() >= service.healing_ms(primary).unwrap_or(MINUTE_MS)
            || service.lost_actor(primary).is_some() && is_stopped()
    }

    /// Whether the side of the primary may still get another leader by itself. Nothing replaces an only member that hangs.
    pub(crate) fn is_healing(&self) -> bool {
        let is_demoted = matches!(self.service.role(self.primary), Some(Role::Stopped | Role::Standby));
        let is_stuck =
            self.condition.is_hopeless() && self.service.file.servers_in(self.primary).count() == 1;
        self.service.file.has_members()
            && !self.is_overdue()
            && !is_demoted
            && !is_stuck
            && !self.has_lost_data()
    }

    /// For how long the primary has not been known to serve.
    pub(crate) fn outage_ms(&self) -> u64 {
        let record = self.service.record;
        let since_ms = match (record.down_since, self.condition, record.sides.get(self.primary)) {
            (Some(since), ..) => since.time_ms,
            (_, Condition::Down | Condition::Open(_), _) => self.now_ms,
            (.., Some(primary)) => primary.heard_ms(),
            (.., None) => record.sides.values().map(|side| side.changed_ms).max().unwrap_or(0),
        };
        self.now_ms.saturating_sub(since_ms)
    }
}
