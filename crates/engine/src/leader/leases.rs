//! Agents' leases, which only the leader keeps.
//!
//! An agent counts its lease from when it *sent* a renewal. The leader counts from when it *answered*, which is later.
//! When the leader says that a lease is over, its agent has therefore known for at least the margin. Only a full round
//! trip counts as a sign of life: an agent that does not receive its answers gets no more of them, so its lease ends
//! (the matrix's P01).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::log::AgentInstance;
use crate::state::State;

/// One agent's lease.
#[derive(Debug, Clone, Default)]
struct Lease {
    /// When the last renewal was answered; before the first one, when the agent connected.
    answered: Duration,
    /// When the newest answer that the agent has confirmed was sent.
    confirmed: Duration,
    /// Answers that are not confirmed yet, oldest first; usually at most one.
    unconfirmed: VecDeque<(u64, Duration)>,
    /// How often the agent was told to renew.
    pace: Duration,
    /// When the agent last renewed. Unlike `answered`, the leader never moves this.
    renewed: Option<Duration>,
}

/// One renewal from an agent.
#[derive(Debug, Clone, Copy)]
pub struct Renewal {
    /// Its number in the session.
    pub sequence: u64,
    /// The newest answer that the agent has received.
    pub confirmed: u64,
    /// Whether the agent has an attempt, according to the leader's own state.
    pub busy: bool,
}

/// The lease that a new one replaced, if there was one.
#[derive(Debug, Clone)]
pub struct ReplacedLease(Option<Lease>);

/// The smallest margin. Clocks may differ in rate, and a lease must certainly be over before anyone acts on its end.
const MIN_MARGIN: Duration = Duration::from_millis(500);
/// The margin is at least this many heartbeats, because a quorum may answer some of them late.
const HEARTBEATS_IN_MARGIN: u64 = 5;
/// Target rate of renewals per second. Above it, agents are told to renew less often.
const RENEWALS_PER_SECOND: u32 = 600;
/// How many agents can return to a leader in a second.
const RETURNS_PER_SECOND: u32 = 1000;
/// An agent without an attempt renews at least once in this many leases.
const MAX_IDLE_LEASES: u32 = 3;

/// How much longer a leader waits when this many agents return at once, so that none is lost while it queues.
fn return_time(agents: usize) -> Duration {
    Duration::from_secs(agents as u64) / RETURNS_PER_SECOND
}

impl Lease {
    fn from(now: Duration) -> Lease {
        Lease { answered: now, confirmed: now, ..Lease::default() }
    }
}

/// The durations that leases depend on.
#[derive(Debug, Clone, Copy)]
pub struct LeaseConfig {
    /// The length of a lease, as agents count it.
    lease: Duration,
    /// How much longer the leader lets a lease run, and for how long after a quorum has answered it may renew one.
    pub margin: Duration,
    /// How often an agent renews if there are few agents.
    renew: Duration,
}

impl LeaseConfig {
    /// The durations for these settings of a coordinator.
    pub fn new(lease_ms: u64, renew_ms: u64, heartbeat_ms: u64) -> LeaseConfig {
        let margin = MIN_MARGIN.max(Duration::from_millis(HEARTBEATS_IN_MARGIN * heartbeat_ms));
        LeaseConfig { lease: Duration::from_millis(lease_ms), margin, renew: Duration::from_millis(renew_ms) }
    }

    /// How often each agent renews. With more agents each renews less often, but a busy one still renews twice in its
    /// lease. An idle one may let its lease end, because it renews before it starts anything.
    fn pace(&self, agents: usize, busy: bool) -> Duration {
        let rare = Duration::from_secs(agents as u64) / RENEWALS_PER_SECOND;
        let longest = if busy { self.lease / 2 } else { self.lease * MAX_IDLE_LEASES };
        rare.min(longest).max(self.renew)
    }

    /// How long an agent may be silent: at least its lease, and at least two renewals.
    fn max_silence(&self, lease: &Lease) -> Duration {
        self.lease.max(lease.pace * 2)
    }
}

/// All leases that may still run.
#[derive(Debug)]
pub struct Leases {
    config: LeaseConfig,
    running: BTreeMap<AgentInstance, Lease>,
    /// Agents whose expiry is proposed and not decided yet.
    ending: BTreeSet<AgentInstance>,
    /// Whether a quorum followed the leader at the last check.
    followed: bool,
    /// No lease ends before this time, so no check is needed until then. It is the earliest end that the last check
    /// found, and at most the end of a lease granted at that check: after it, leases only become longer, or start at
    /// normal length.
    none_before: Option<Duration>,
}

impl Leases {
    /// Creates an empty set of leases.
    pub fn new(config: LeaseConfig) -> Leases {
        let running = BTreeMap::new();
        let ending = BTreeSet::new();
        Leases { config, running, ending, followed: true, none_before: None }
    }

    /// Grants a lease to each agent that may hold one from the previous leader.
    pub fn inherit(&mut self, state: &State, now: Duration) {
        let live = state.agents.by_name.values().filter(|agent| agent.live);
        self.grant_all(live.map(|agent| agent.join.instance.clone()).collect(), now);
    }

    fn grant_all(&mut self, instances: Vec<AgentInstance>, now: Duration) {
        let begin = now + return_time(instances.len());
        for instance in instances {
            self.grant(instance, begin);
        }
    }

    /// Grants a full lease from now. Returns the lease that it replaces.
    fn grant(&mut self, instance: AgentInstance, now: Duration) -> Option<Lease> {
        self.running.insert(instance, Lease::from(now))
    }

    /// Grants a lease to an agent that connects, starting now. Returns `None` while the expiry of its last
    /// lease is being committed: a lease granted now would not keep its steps from being given to other agents.
    pub fn grant_on_connect(&mut self, instance: &AgentInstance, now: Duration) -> Option<ReplacedLease> {
        let ending = self.ending.contains(instance);
        (!ending).then(|| ReplacedLease(self.grant(instance.clone(), now)))
    }

    /// Notes that the expiry of this agent's lease is in the log, or never will be.
    pub fn finish_expiry(&mut self, instance: &AgentInstance) {
        self.ending.remove(instance);
    }

    /// Undoes a grant, because the agent was refused. Otherwise a refused copy of an agent's journal would extend the
    /// lease of the original.
    pub fn undo_grant(&mut self, instance: &AgentInstance, before: ReplacedLease) {
        match before.0 {
            Some(lease) => {
                self.none_before = None;
                self.running.insert(instance.clone(), lease);
            }
            None => drop(self.running.remove(instance)),
        }
    }

    /// Handles a renewal, which also confirms the answers up to `confirmed`. Returns how long the agent should wait
    /// until the next one, which depends on whether it is `busy`; `None` if the renewal must not be answered.
    pub fn renew(
        &mut self,
        instance: &AgentInstance,
        Renewal { sequence, confirmed, busy }: Renewal,
        now: Duration,
    ) -> Option<Duration> {
        let pace = self.config.pace(self.running.len(), busy);
        let lease = self.running.get_mut(instance)?;
        while let Some((_, sent)) = lease.unconfirmed.pop_front_if(|(answer, _)| *answer <= confirmed) {
            lease.confirmed = lease.confirmed.max(sent);
        }
        let silence = now.saturating_sub(lease.confirmed);
        if silence > self.config.max_silence(lease) {
            return None;
        }
        lease.unconfirmed.push_back((sequence, now));
        lease.answered = now;
        lease.pace = pace;
        lease.renewed = Some(now);
        Some(pace)
    }

    /// When an agent last renewed its lease. A lease that was only granted does not show that the agent is there.
    pub fn last_renewal(&self, instance: &AgentInstance) -> Option<Duration> {
        self.running.get(instance)?.renewed
    }

    /// How often a newly connected agent renews until an answer tells it otherwise.
    pub fn first_pace(&self) -> Duration {
        self.config.pace(self.running.len(), true)
    }

    /// Shortens the long lease of an idle agent, because it got something to do or its session is over. The lease then
    /// ends at most one normal lease from now.
    pub fn shorten(&mut self, instance: &AgentInstance, now: Duration) {
        let Some(lease) = self.running.get_mut(instance) else { return };
        if lease.pace * 2 <= self.config.lease {
            return;
        }
        let end = (lease.answered + self.config.max_silence(lease)).min(now + self.config.lease);
        // Backdated, so that a normal lease ends at `end`.
        let answered = end - self.config.lease;
        (lease.answered, lease.confirmed, lease.pace) = (answered, answered, Duration::ZERO);
    }

    /// Removes and returns all leases that are over. Without a quorum none is: the leader answers nobody, so an agent's
    /// silence means nothing. When a quorum follows the leader again, every lease starts again, as under a new leader.
    pub fn take_expired(&mut self, now: Duration, followed: bool) -> Vec<AgentInstance> {
        let before = std::mem::replace(&mut self.followed, followed);
        if followed && !before {
            let begin = now + return_time(self.running.len());
            self.running.values_mut().for_each(|lease| {
                *lease = Lease { pace: lease.pace, ..Lease::from(begin) };
            });
        }
        if !followed || self.none_before.is_some_and(|before| now < before) {
            return Vec::new();
        }
        let config = self.config;
        let end = |lease: &Lease| lease.answered + config.max_silence(lease) + config.margin;
        let over = |lease: &Lease| now >= end(lease);
        let instances: Vec<_> =
            self.running.iter().filter(|(_, lease)| over(lease)).map(|(s, _)| s.clone()).collect();
        for instance in &instances {
            self.running.remove(instance);
            self.ending.insert(instance.clone());
        }
        let granted_now = now + config.lease + config.margin;
        self.none_before = self.running.values().map(end).chain([granted_now]).min();
        instances
    }

    /// When the next lease can be over, and all must be checked again.
    pub fn next_end(&self, now: Duration) -> Duration {
        self.none_before.unwrap_or(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_secs(5);
    const MARGIN: Duration = Duration::from_millis(500);

    fn config() -> LeaseConfig {
        LeaseConfig::new(5000, 1000, 50)
    }

    fn instance() -> AgentInstance {
        AgentInstance { agent: "a".into(), incarnation: "1".into() }
    }

    fn renewal(sequence: u64, confirmed: u64) -> Renewal {
        Renewal { sequence, confirmed, busy: true }
    }

    fn granted() -> (Leases, Duration) {
        let start = Duration::ZERO;
        let mut leases = Leases::new(config());
        leases.grant(instance(), start);
        (leases, start)
    }

    #[test]
    fn a_lease_ends_a_margin_after_its_time() {
        let (mut leases, start) = granted();
        assert!(leases.take_expired(start + LEASE, true).is_empty());
        assert_eq!(leases.take_expired(start + LEASE + MARGIN, true), [instance()]);
        assert!(leases.take_expired(start + LEASE * 9, true).is_empty(), "it is told once");
    }

    #[test]
    fn a_new_leader_waits_longer_for_thousands_of_agents() {
        let start = Duration::ZERO;
        let instance = |number| AgentInstance { agent: format!("a{number}"), incarnation: "1".into() };
        for (count, longer) in [(3, Duration::from_millis(3)), (10_000, Duration::from_secs(10))] {
            let mut leases = Leases::new(config());
            leases.grant_all((0..count).map(instance).collect(), start);
            let end = start + LEASE + MARGIN + longer;
            assert!(leases.take_expired(end - Duration::from_millis(1), true).is_empty());
            assert_eq!(leases.take_expired(end, true).len(), count);
        }
    }

    #[test]
    fn a_renewal_extends_the_lease() {
        let (mut leases, start) = granted();
        assert!(leases.take_expired(start, true).is_empty());
        assert_eq!(leases.next_end(start), start + LEASE + MARGIN);
        assert!(leases.renew(&instance(), renewal(1, 0), start + Duration::from_secs(4)).is_some());
        assert!(leases.take_expired(start + Duration::from_secs(9), true).is_empty());
        assert_eq!(leases.next_end(start), start + Duration::from_secs(4) + LEASE + MARGIN);
    }

    #[test]
    fn renewals_without_confirmed_answers_do_not_keep_a_lease() {
        let (mut leases, start) = granted();
        let answered = (1..=20).filter(|sequence| {
            leases.renew(&instance(), renewal(*sequence, 0), start + Duration::from_secs(*sequence)).is_some()
        });
        assert_eq!(answered.last(), Some(5));
        assert_eq!(leases.take_expired(start + Duration::from_secs(11), true), [instance()]);
    }

    #[test]
    fn renewals_with_confirmed_answers_keep_a_lease() {
        let (mut leases, start) = granted();
        for sequence in 1..=20 {
            let now = start + Duration::from_secs(sequence);
            assert!(leases.renew(&instance(), renewal(sequence, sequence - 1), now).is_some());
        }
    }

    /// An agent with a copy of a journal is refused again and again while the original is silent.
    #[test]
    fn an_undone_grant_does_not_extend_the_lease() {
        let (mut leases, start) = granted();
        let before = leases.grant_on_connect(&instance(), start + Duration::from_secs(4));
        leases.undo_grant(&instance(), before.expect("it is let in"));
        assert_eq!(leases.take_expired(start + LEASE + MARGIN, true), [instance()]);
    }

    /// A leader without a quorum answers nobody, and a silent agent may be with a newer leader.
    #[test]
    fn leases_do_not_expire_without_a_quorum_and_restart_with_one() {
        let (mut leases, start) = granted();
        let back = start + LEASE * 3;
        assert!(leases.take_expired(start + LEASE * 2, false).is_empty());
        assert!(leases.take_expired(back, true).is_empty());
        assert!(leases.take_expired(back + LEASE + MARGIN, true).is_empty());
        assert_eq!(leases.take_expired(back + LEASE + MARGIN + return_time(1), true), [instance()]);
    }

    /// They look for another leader meanwhile, and all return at once.
    #[test]
    fn a_leader_that_has_a_quorum_again_waits_as_long_for_thousands_of_agents_as_a_new_one() {
        let (mut leases, start) = crowded();
        let back = start + LEASE * 3;
        assert!(leases.take_expired(start + LEASE * 2, false).is_empty());
        assert!(leases.take_expired(back, true).is_empty());
        let end = back + LEASE + MARGIN + Duration::from_secs(3);
        assert!(leases.take_expired(end - Duration::from_millis(1), true).is_empty());
        assert_eq!(leases.take_expired(end, true).len(), 2_999, "one rested, and has longer");
    }

    /// The simulator's seed 6460: an agent returned between the proposal of its expiry and the commit. It was promised
    /// a lease, and its step was also given to another agent.
    #[test]
    fn an_agent_gets_no_lease_while_its_expiry_is_proposed() {
        let (mut leases, start) = granted();
        let over = start + LEASE + MARGIN;
        assert_eq!(leases.take_expired(over, true), [instance()]);
        assert!(leases.grant_on_connect(&instance(), over).is_none());
        assert!(leases.renew(&instance(), renewal(1, 0), over).is_none());
        leases.finish_expiry(&instance());
        assert!(leases.grant_on_connect(&instance(), over).is_some());
    }

    #[test]
    fn an_agent_without_a_lease_is_not_answered() {
        let (mut leases, start) = granted();
        let other = AgentInstance { agent: "a".into(), incarnation: "2".into() };
        assert!(leases.renew(&other, renewal(1, 0), start).is_none());
    }

    /// The restored lease ends before the one that replaced it, so the next check must be earlier too.
    #[test]
    fn a_restored_lease_is_checked_in_time() {
        let (mut leases, start) = granted();
        let before = leases.grant_on_connect(&instance(), start + Duration::from_secs(4));
        assert!(leases.take_expired(start + Duration::from_secs(4), true).is_empty());
        leases.undo_grant(&instance(), before.expect("it is let in"));
        assert_eq!(leases.take_expired(start + LEASE + MARGIN, true), [instance()]);
    }

    /// A leader with 3000 agents, one of them idle.
    fn crowded() -> (Leases, Duration) {
        let (mut leases, start) = granted();
        for agent in 1..3000 {
            leases.grant(AgentInstance { agent: format!("b{agent}"), incarnation: "1".into() }, start);
        }
        let idle = Renewal { busy: false, ..renewal(1, 0) };
        assert_eq!(leases.renew(&instance(), idle, start), Some(LEASE));
        (leases, start)
    }

    /// Agents of an older version renew at this pace until their first answer, which would otherwise be too often.
    #[test]
    fn the_first_pace_is_slower_with_many_agents() {
        assert_eq!(granted().0.first_pace(), Duration::from_secs(1));
        assert_eq!(crowded().0.first_pace(), LEASE / 2);
    }

    #[test]
    fn an_idle_agent_among_many_may_renew_less_than_once_per_lease() {
        let (mut leases, start) = crowded();
        let over = leases.take_expired(start + LEASE + MARGIN, true);
        assert!(over.len() == 2_999 && !over.contains(&instance()));
        assert!(leases.renew(&instance(), renewal(2, 1), start + LEASE * 2).is_some());
    }

    #[test]
    fn an_idle_agent_that_stops_renewing_expires() {
        let (mut leases, start) = crowded();
        leases.take_expired(start + LEASE + MARGIN, true);
        assert_eq!(leases.next_end(start), start + LEASE * 2 + MARGIN);
        assert_eq!(leases.take_expired(start + LEASE * 2 + MARGIN, true), [instance()]);
    }

    #[test]
    fn an_assignment_shortens_the_lease_of_an_idle_agent() {
        let (mut leases, start) = crowded();
        let given = start + Duration::from_secs(2);
        assert!(leases.take_expired(given, true).is_empty());
        leases.shorten(&instance(), given);
        leases.shorten(&instance(), given + LEASE / 2);
        assert_eq!(leases.take_expired(start + LEASE + MARGIN, true).len(), 2_999);
        assert_eq!(leases.next_end(start), given + LEASE + MARGIN);
        let over = leases.take_expired(given + LEASE + MARGIN, true);
        assert_eq!(over, [instance()], "the second time prolongs nothing");
    }

    #[test]
    fn a_late_assignment_does_not_extend_the_lease() {
        let (mut leases, start) = crowded();
        leases.shorten(&instance(), start + LEASE * 2);
        assert!(leases.take_expired(start + LEASE * 2 + MARGIN, true).contains(&instance()));
    }

    #[test]
    fn a_new_agent_among_idle_ones_expires_after_a_normal_lease() {
        let (mut leases, start) = crowded();
        let idle = Renewal { busy: false, ..renewal(2, 1) };
        let all: Vec<_> = leases.running.keys().cloned().collect();
        all.iter().for_each(|resting| assert!(leases.renew(resting, idle, start).is_some()));
        let now = start + Duration::from_secs(1);
        assert!(leases.take_expired(now, true).is_empty());
        let newcomer = AgentInstance { agent: "c".into(), incarnation: "1".into() };
        leases.grant(newcomer.clone(), now);
        let over = leases.take_expired(now + LEASE + MARGIN, true);
        assert!(over.contains(&newcomer) && !over.contains(&instance()));
    }

    #[test]
    fn shortening_a_normal_lease_changes_nothing() {
        let (mut leases, start) = granted();
        assert!(leases.renew(&instance(), Renewal { busy: false, ..renewal(1, 0) }, start).is_some());
        leases.shorten(&instance(), start + Duration::from_secs(4));
        assert_eq!(leases.take_expired(start + LEASE + MARGIN, true), [instance()]);
    }

    #[test]
    fn busy_agents_renew_less_often_in_a_crowd_but_twice_per_lease() {
        let pace_ms = |agents| config().pace(agents, true).as_millis();
        assert_eq!([1, 600, 1200, 1500].map(pace_ms), [1000, 1000, 2000, 2500]);
        assert_eq!([3000, 10_000, usize::MAX].map(pace_ms), [2500, 2500, 2500]);
        let rare = LeaseConfig { renew: Duration::from_secs(2), ..config() };
        let pace = rare.pace(600, true);
        assert_eq!(pace, rare.renew, "as often as the operator says where that is rare enough");
    }

    #[test]
    fn idle_agents_renew_less_often_than_busy_ones() {
        let pace_ms = |agents| config().pace(agents, false).as_millis();
        assert_eq!([1, 600, 3000, 10_000, usize::MAX].map(pace_ms), [1000, 1000, 5000, 15_000, 15_000]);
    }
}
