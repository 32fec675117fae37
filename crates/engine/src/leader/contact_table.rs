//! Which other regions one member hears. It polls their coordinators, and notices agents that ask it for the leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::log::SilentCoordinators;
use crate::regions::state::ASKED_EVERY_MS;

/// The pause between two polls of a member.
pub const POLL_INTERVAL: Duration = Duration::from_millis(ASKED_EVERY_MS);
/// Without an answer for this long, a region is not heard any more.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(1500);
/// An agent that searches for the leader asks more often than this.
const AGENT_TIMEOUT: Duration = Duration::from_secs(5);
/// A member that has announced its stop gives no more answers after this time.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Coordinators that fell silent this long before the last sign of their region say nothing about its loss.
const RECENT: Duration = Duration::from_secs(300);

/// Whether a member hears another region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionContact {
    /// The other region.
    pub region: String,
    /// A coordinator there answers, or an agent there asks.
    pub heard: bool,
    /// For how long its coordinators have not answered.
    pub unanswered_ms: u64,
}

/// A member's region, and what the member reports about the others.
pub type ContactReport = (String, Vec<RegionContact>);

/// A member's answer to a poll.
#[derive(Debug, Clone, Default)]
pub struct PollAnswer {
    /// Which regions it hears.
    pub contacts: Vec<RegionContact>,
    /// It accepts no writes.
    pub cannot_write: bool,
}

/// What one member has heard of the others since its start.
#[derive(Debug, Clone, Default)]
pub struct ContactTable {
    region: String,
    members: BTreeMap<u64, MemberContact>,
    /// When an agent of each region asked this member last.
    agents: BTreeMap<String, Duration>,
}

#[derive(Debug, Clone, Default)]
struct MemberContact {
    region: String,
    last_answer: Option<PollAnswer>,
    /// For how long it has been polled without an answer. A pause of this process does not count.
    unanswered: Duration,
    /// How long its last answer took.
    round_trip: Duration,
    /// When it announced that it is being stopped.
    stopped: Option<Duration>,
}

impl ContactTable {
    /// The table of a member in this region.
    pub fn new(region: &str) -> ContactTable {
        ContactTable { region: region.to_owned(), ..ContactTable::default() }
    }

    /// Records a poll that took `waited`.
    pub fn record_poll(
        &mut self,
        id: u64,
        region: &str,
        answer: Option<PollAnswer>,
        waited: Duration,
        now: Duration,
    ) {
        let member = self.member(id, region);
        if answer.is_none() {
            member.unanswered += waited + POLL_INTERVAL;
            return;
        }
        (member.last_answer, member.unanswered, member.round_trip) = (answer, Duration::ZERO, waited);
        // Its last answers may arrive after it has announced its stop.
        member.stopped.take_if(|stopped| now > *stopped + STOP_TIMEOUT);
    }

    /// Records that another member is being stopped.
    pub fn record_stop(&mut self, id: u64, region: &str, now: Duration) {
        self.member(id, region).stopped = Some(now);
    }

    /// Records that an agent has asked for the leader. Its region is not silent, even if its coordinators are.
    pub fn record_agent(&mut self, region: &str, now: Duration) {
        self.agents.insert(region.to_owned(), now);
    }

    /// Forgets members that have left the cluster.
    pub fn retain_members(&mut self, is_member: impl Fn(u64) -> bool) {
        self.members.retain(|id, _| is_member(*id));
    }

    fn member(&mut self, id: u64, region: &str) -> &mut MemberContact {
        let member = self.members.entry(id).or_default();
        region.clone_into(&mut member.region);
        member
    }

    /// The members that answered their last poll.
    fn answering(&self) -> impl Iterator<Item = (u64, &MemberContact, &PollAnswer)> {
        let answering = self.members.iter().filter(|(_, member)| member.unanswered.is_zero());
        answering.filter_map(|(id, member)| Some((*id, member, member.last_answer.as_ref()?)))
    }

    /// How long the last answer of each answering member took.
    pub fn round_trips(&self) -> Vec<(u64, Duration)> {
        self.answering().map(|(id, member, _)| (id, member.round_trip)).collect()
    }

    /// Whether a member can help to commit an entry, as far as is known.
    pub fn can_commit(&self, id: u64) -> bool {
        self.members.get(&id).is_none_or(|member| {
            member.unanswered < ANSWER_TIMEOUT
                && member.last_answer.as_ref().is_none_or(|answer| !answer.cannot_write)
        })
    }

    /// Every other region for which this member can tell whether it hears it.
    pub fn own_contacts(&self, now: Duration) -> Vec<RegionContact> {
        let mut contacts = BTreeMap::<&str, RegionContact>::new();
        for member in self.members.values().filter(|member| member.region != self.region) {
            let heard = member.unanswered < ANSWER_TIMEOUT;
            if heard && member.last_answer.is_none() {
                continue;
            }
            let unanswered_ms = u64::try_from(member.unanswered.as_millis()).unwrap_or(u64::MAX);
            let first = || RegionContact { region: member.region.clone(), heard, unanswered_ms };
            let contact = contacts.entry(&member.region).or_insert_with(first);
            contact.heard |= heard;
            contact.unanswered_ms = contact.unanswered_ms.min(unanswered_ms);
        }
        for (region, asked) in &self.agents {
            if *region != self.region && now < *asked + AGENT_TIMEOUT {
                contacts
                    .insert(region, RegionContact { region: region.clone(), heard: true, unanswered_ms: 0 });
            }
        }
        contacts.into_values().collect()
    }

    /// The reports of this member and of all that answer.
    pub fn reports(&self, now: Duration) -> Vec<ContactReport> {
        let others =
            self.answering().map(|(_, member, answer)| (member.region.clone(), answer.contacts.clone()));
        std::iter::once((self.region.clone(), self.own_contacts(now))).chain(others).collect()
    }

    /// The coordinators that fell silent together with their region. `None` if this member cannot tell yet, because it has never heard one there.
    pub(super) fn silent_coordinators(
        &self,
        region: &str,
        agent_silence: Duration,
    ) -> Option<SilentCoordinators> {
        let members = || self.members.values().filter(|member| member.region == region);
        let heard = || members().filter(|member| member.last_answer.is_some());
        let shortest = members().map(|member| member.unanswered).min()?;
        let last_sign = shortest.min(agent_silence);
        if heard().next().is_none() && shortest <= last_sign + RECENT {
            return None;
        }
        let recent = heard().filter(|member| member.unanswered <= last_sign + RECENT);
        let (stopped, vanished) = recent.partition::<Vec<_>, _>(|member| member.stopped.is_some());
        let count = |members: Vec<_>| u32::try_from(members.len()).unwrap_or(u32::MAX);
        Some(SilentCoordinators { stopped: count(stopped), vanished: count(vanished) })
    }

    /// The answering members that hear every region that this one hears, each with the regions that it hears.
    pub fn successors(&self, now: Duration) -> BTreeMap<u64, BTreeSet<&str>> {
        let own = self.own_contacts(now);
        let heard = self.answering().map(|(id, member, answer)| {
            let others =
                answer.contacts.iter().filter(|contact| contact.heard).map(|contact| &*contact.region);
            (id, others.chain([&*member.region]).collect::<BTreeSet<_>>())
        });
        heard.filter(|(_, heard)| own.iter().all(|own| !own.heard || heard.contains(&*own.region))).collect()
    }

    /// The regions that this member does not hear, each with a successor that does.
    pub fn heard_by_successors(&self, now: Duration) -> BTreeMap<String, u64> {
        let successors = self.successors(now);
        let own = self.own_contacts(now);
        let is_heard =
            |region: &str| region == self.region || own.iter().any(|own| own.heard && own.region == region);
        let with_successor =
            successors.iter().rev().flat_map(|(id, heard)| heard.iter().map(move |region| (*region, *id)));
        with_successor
            .filter(|(region, _)| !is_heard(region))
            .map(|(region, id)| (region.to_owned(), id))
            .collect()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    pub(crate) fn contact(region: &str, heard: bool, unanswered_ms: u64) -> RegionContact {
        RegionContact { region: region.into(), heard, unanswered_ms }
    }

    fn answer(contacts: Vec<RegionContact>) -> Option<PollAnswer> {
        Some(PollAnswer { contacts, cannot_write: false })
    }

    /// A poll that takes 900 ms, including the pause after it.
    fn poll(table: &mut ContactTable, id: u64, region: &str, answer: Option<PollAnswer>) {
        table.record_poll(id, region, answer, Duration::from_millis(400), NOW);
    }

    #[test]
    fn a_member_that_is_silent_or_takes_no_writes_cannot_help_to_commit() {
        let mut table = ContactTable::new("west");
        assert!(table.can_commit(2), "it was not polled yet");
        poll(&mut table, 2, "east", Some(PollAnswer { cannot_write: true, ..PollAnswer::default() }));
        assert!(!table.can_commit(2));
        poll(&mut table, 2, "east", answer(Vec::new()));
        assert!(table.can_commit(2));
        (0..2).for_each(|_| poll(&mut table, 2, "east", None));
        assert!(!table.can_commit(2));
    }

    #[test]
    fn a_region_is_heard_until_its_members_have_not_answered_for_a_while() {
        let mut table = ContactTable::new("west");
        poll(&mut table, 2, "east", None);
        assert_eq!(table.own_contacts(NOW), [], "one missing answer says nothing");
        poll(&mut table, 2, "east", answer(Vec::new()));
        poll(&mut table, 2, "east", None);
        assert_eq!(table.own_contacts(NOW), [contact("east", true, 900)]);
        poll(&mut table, 2, "east", None);
        assert_eq!(table.own_contacts(NOW), [contact("east", false, 1800)]);
        table.region = "east".into();
        assert_eq!(table.own_contacts(NOW), [], "no member reports about its own region");
    }

    #[test]
    fn a_region_is_heard_if_one_member_or_agent_there_is() {
        let mut table = ContactTable::new("west");
        (0..3).for_each(|_| poll(&mut table, 2, "east", None));
        assert_eq!(table.own_contacts(NOW), [contact("east", false, 2700)]);
        table.record_agent("east", NOW);
        assert_eq!(table.own_contacts(NOW), [contact("east", true, 0)]);
        assert_eq!(table.own_contacts(NOW + AGENT_TIMEOUT), [contact("east", false, 2700)]);
        poll(&mut table, 3, "east", answer(Vec::new()));
        assert_eq!(table.own_contacts(NOW + AGENT_TIMEOUT), [contact("east", true, 0)]);
    }

    #[test]
    fn coordinators_that_fell_silent_with_their_region_are_counted() {
        let mut table = ContactTable::new("west");
        let count = |table: &ContactTable| table.silent_coordinators("east", Duration::from_secs(9));
        poll(&mut table, 2, "east", None);
        assert_eq!(count(&table), None, "it was never heard");
        for id in [2, 3] {
            poll(&mut table, id, "east", answer(Vec::new()));
            poll(&mut table, id, "east", None);
        }
        assert_eq!(count(&table), Some(SilentCoordinators { stopped: 0, vanished: 2 }));
        table.record_stop(3, "east", NOW);
        assert_eq!(count(&table), Some(SilentCoordinators { stopped: 1, vanished: 1 }));
        table.record_poll(2, "east", None, 2 * RECENT, NOW);
        table.record_poll(3, "east", None, 2 * RECENT, NOW);
        assert_eq!(count(&table), Some(SilentCoordinators::default()), "agents lived longer");
    }

    #[test]
    fn a_successor_hears_every_region_that_this_member_hears() {
        let mut table = ContactTable::new("west");
        (0..3).for_each(|_| poll(&mut table, 1, "east", None));
        poll(&mut table, 3, "north", answer(vec![contact("east", true, 0), contact("south", false, 9000)]));
        assert_eq!(table.heard_by_successors(NOW), [("east".to_owned(), 3)].into());
        poll(&mut table, 4, "south", answer(vec![contact("north", true, 0), contact("east", true, 0)]));
        assert!(table.successors(NOW).keys().eq(&[4]), "north does not hear south");
    }
}
