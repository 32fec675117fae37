//! The replicated state of one lease. Each method notes a fact or a wish, and `advance` derives the permit from them.

use baton_plan::stored::{since_6, since_7};
use serde::{Deserialize, Serialize};

use crate::leader::{Observation, Promises};
use crate::permit::{Grant, KeeperId, Permit};
use crate::report::{Coverage, Status};
use crate::sides::{PerSide, Side, Sides, members, region_of};

/// The lease of a service. Times are cluster times. A method for a side concerns all of its members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Lease {
    #[serde(rename = "regions")]
    names: PerSide<String>,
    /// The value in the service's file; `None` once the lease is being removed.
    lasts_ms: Option<u64>,
    /// No permit has had a higher number.
    number: u64,
    permit: Option<Permit>,
    /// The keepers have said that they know no later permit.
    is_current: bool,
    wish: Wish,
    /// The length of the timer that the holder has confirmed.
    timer_ms: Option<u64>,
    sides: PerSide<SideState>,
    seen: Observation,
    /// What each keeper said when it last saw its server. A dead server may start again as it was.
    #[serde(with = "since_6")]
    coverage: PerSide<Coverage>,
    /// The other sides that are no witnesses, while there is a timer.
    #[serde(with = "since_6")]
    bystanders: Sides,
    /// The sides that may be candidates although they are closed. They have not followed the holder yet.
    #[serde(with = "since_7")]
    pub(crate) fallbacks: Sides,
}

/// Who should have the permit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Wish {
    #[default]
    Unchanged,
    NotFor(Side),
    For(Side),
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct SideState {
    /// No earlier permit lets it serve.
    has_ended: bool,
    /// Its keeper has confirmed a permit, and so closes the side after a boot.
    is_enrolled: bool,
    /// Its keeper has confirmed that it holds the permit.
    holds: bool,
    /// A person has said that it is off.
    is_declared_off: bool,
    /// Since when its ports have been closed for writers.
    closed_ms: Option<u64>,
}

/// How far a change of the permit has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Progress {
    /// It is complete.
    Done,
    /// It needs only time.
    Pending,
    /// It needs the keeper of this side, or a person.
    Blocked(Side),
}

/// What a lease shows about the clients of a side.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Ports {
    /// Nothing.
    #[default]
    Unwatched,
    /// They reach its server.
    Serving,
    /// Its timer may have run out.
    Unheard,
    /// Its keeper says that they reach no server.
    Down,
    /// Its timer has run out.
    RunOut,
    /// It has no permit, and is open for reading.
    Following,
    /// It has no permit, and is closed.
    Closed,
}

impl Lease {
    /// A lease without a permit. Its numbers will be higher than `number`.
    pub fn new(names: &[String], lasts_ms: u64, number: u64) -> Lease {
        Lease { lasts_ms: Some(lasts_ms), number, ..Lease::of(names) }
    }

    /// A lease that knows nothing about these sides.
    fn of(names: &[String]) -> Lease {
        fn defaults<T: Default>(names: &[String]) -> PerSide<T> {
            names.iter().map(|_| T::default()).collect()
        }
        let (sides, keepers, coverage) = (defaults(names), defaults(names), defaults(names));
        let mut names = PerSide::from_iter(names.iter().cloned());
        names.sort();
        Lease {
            names,
            sides,
            seen: Observation { keepers, ..Observation::default() },
            coverage,
            ..Lease::default()
        }
    }

    /// The name of each side or member.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// The region of a side.
    pub fn region(&self, side: Side) -> &str {
        region_of(&self.names[side])
    }

    /// The side itself, or all of its members.
    pub fn members(&self, side: Side) -> Sides {
        members(self.names.iter(), side)
    }

    /// The side or the member with this name.
    pub fn named(&self, name: &str) -> Option<Side> {
        self.names.iter().position(|own| own == name)
    }

    /// All sides.
    pub fn sides(&self) -> Sides {
        self.names.sides()
    }

    /// The side in a region.
    pub fn side_in(&self, region: &str) -> Option<Side> {
        self.names.iter().position(|own| region_of(own) == region)
    }

    /// The highest number so far.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// The permit, unless the keepers must report first.
    pub fn permit(&self) -> Option<&Permit> {
        if self.is_current { self.permit.as_ref() } else { None }
    }

    /// The time that a renewal lasts, unless the lease is being removed.
    pub fn lasts_ms(&self) -> Option<u64> {
        self.lasts_ms
    }

    /// The same, if the permit can end by waiting.
    pub fn timer_ms(&self) -> Option<u64> {
        self.timer_ms
    }

    /// The sides that are candidates in every permit that the holder may follow. Any of them can end it by waiting.
    pub fn witnesses(&self) -> Sides {
        self.timer_ms.and(self.permit()).map_or(Sides::NONE, |permit| permit.others() - self.bystanders)
    }

    /// The last observation.
    pub fn seen(&self) -> &Observation {
        &self.seen
    }

    /// Since when a side that had the permit has answered no writer.
    pub fn closed_ms(&self, side: Side) -> Option<u64> {
        self.members(side).iter().try_fold(0, |ms, member| Some(self.sides[member].closed_ms?.max(ms)))
    }

    /// Whether a person has said that a side is off, and its keeper has not been heard since.
    pub fn is_declared_off(&self, side: Side) -> bool {
        self.members(side).iter().all(|member| self.sides[member].is_declared_off)
    }

    /// The sides and members that have a keeper which is neither heard nor declared off.
    pub fn missing(&self) -> Sides {
        self.sides().filter(|member| {
            let is_vacant = self.permit().is_none_or(|permit| permit.keepers[member].is_vacant());
            self.member_keeper(member).is_none() && !is_vacant && !self.sides[member].is_declared_off
        })
    }

    /// Whether this keeper speaks for its side. Before the first permit, any does.
    pub fn is_bound(&self, status: &Status) -> bool {
        self.permit.as_ref().is_none_or(|permit| permit.side_of(&status.keeper).is_some())
    }

    /// Whether a side has never had a keeper under this lease.
    pub fn is_vacant(&self, side: Side) -> bool {
        self.permit()
            .is_none_or(|permit| self.members(side).iter().all(|one| permit.keepers[one].is_vacant()))
    }

    /// The keeper of a side, if it is bound and heard. Of several members, it is one that works best.
    pub fn keeper(&self, side: Side) -> Option<&Status> {
        let heard = self.members(side).iter().filter_map(|member| self.member_keeper(member));
        heard.max_by_key(|status| (status.fault.is_none(), status.answers_clients(), status.is_listening))
    }

    /// The keeper of this one member, if it is bound and heard.
    pub fn member_keeper(&self, side: Side) -> Option<&Status> {
        self.seen.keepers[side].as_ref().filter(|status| self.is_bound(status))
    }

    /// Whether closing a side keeps all clients from its server. With a gap, the end of its permit is no fence.
    pub fn coverage(&self, side: Side) -> Coverage {
        let mut all = self.members(side).iter().map(|member| self.coverage[member]);
        all.find(|coverage| coverage.has_gap()).unwrap_or(self.coverage[side])
    }

    /// Whether the keeper of a side is heard, but cannot confirm a new permit.
    pub fn has_fault(&self, side: Side) -> bool {
        self.keeper(side).is_some_and(|status| status.fault.is_some())
    }

    fn can_confirm(&self, member: Side) -> bool {
        self.member_keeper(member).is_some_and(|status| status.fault.is_none())
    }

    /// Whether a condition holds for one member of a side, and for each other one that can confirm.
    fn holds_for_able(&self, side: Side, condition: impl Fn(Side) -> bool) -> bool {
        let members = self.members(side);
        members.iter().any(&condition) && members.filter(|one| self.can_confirm(one)).iter().all(condition)
    }

    /// Whether a condition holds for one member of the holder, and for each other one that is not declared off.
    pub(crate) fn has_whole_holder(&self, condition: impl Fn(Side) -> bool) -> bool {
        let holders = self.permit().map_or(Sides::NONE, Permit::holders);
        holders.iter().any(&condition)
            && holders.iter().all(|member| condition(member) || self.sides[member].is_declared_off)
    }

    /// Whether the keeper of a side is heard, and has journaled the present permit.
    pub fn has_confirmed(&self, side: Side) -> bool {
        self.holds_for_able(side, |member| self.is_confirmed(member))
    }

    fn is_confirmed(&self, side: Side) -> bool {
        self.is_current && self.member_keeper(side).is_some_and(|status| status.permit == self.permit)
    }

    /// Whether the lease was removed, and no keeper needs to hear that any more.
    pub fn is_over(&self) -> bool {
        let is_done = |side: Side| self.is_confirmed(side) || self.sides[side].is_declared_off;
        self.lasts_ms.is_none() && (self.permit.is_none() || self.sides().iter().all(is_done))
    }

    /// What the lease shows about the clients of a side.
    pub fn health(&self, side: Side) -> Ports {
        let Some(permit) = self.permit().filter(|permit| permit.grant != Grant::Released) else {
            return Ports::Unwatched;
        };
        match self.seen.holder_answers {
            _ if !permit.opens(side) => Ports::Closed,
            _ if !permit.grants(side) => Ports::Following,
            _ if self.seen.promises != Promises::Running => Ports::RunOut,
            Some(true) => Ports::Serving,
            Some(false) => Ports::Down,
            None if permit.grant == Grant::Untimed
                && self.holds_for_able(side, |one| self.sides[one].holds) =>
            {
                Ports::Unwatched
            }
            None => Ports::Unheard,
        }
    }

    /// Whether a side may lack the writes of the holder, because it has not become its copy.
    pub fn is_stale(&self, side: Side) -> bool {
        self.permit().is_some_and(|permit| !(permit.holders() | permit.followers).contains(side))
    }

    /// How far the end of a side's permit has come, or would come after [`Lease::revoke`].
    pub fn ending(&self, side: Side) -> Progress {
        let Some(permit) = self.permit() else {
            let all = [side].into_iter().chain((self.sides() - side).iter());
            let missing = all.clone().find(|side| self.member_keeper(*side).is_none());
            return Progress::Blocked(missing.or(all.last()).unwrap_or(side));
        };
        let open = self.members(side).filter(|member| !self.sides[member].has_ended);
        match open.iter().find(|member| !self.can_end(permit, *member)) {
            Some(member) => Progress::Blocked(member),
            None if open.is_empty() => Progress::Done,
            None => Progress::Pending,
        }
    }

    /// Whether the permit of one member can end without a person.
    fn can_end(&self, permit: &Permit, member: Side) -> bool {
        self.can_confirm(member)
            || permit.holders().contains(member) && self.witnesses().iter().any(|side| self.can_confirm(side))
    }

    /// The side that must be closed before this one gets the permit: the holder, or else the other side of a pair.
    pub fn rival(&self, side: Side) -> Option<Side> {
        let others = self.sides() - self.members(side);
        match self.permit() {
            Some(permit) if others.contains(permit.holder) => Some(permit.holder),
            Some(_) if self.names.len() > 2 => None,
            _ => others.iter().next(),
        }
    }

    /// How far the handover to a side has come, or would come after [`Lease::claim`]. Its activation may begin when that is done.
    pub fn handover(&self, side: Side) -> Progress {
        match self.rival(side).map_or(Progress::Done, |rival| self.ending(rival)) {
            Progress::Done if self.holds_for_able(side, |one| self.sides[one].holds) => Progress::Done,
            blocked @ Progress::Blocked(_) => blocked,
            _ if self.members(side).iter().all(|one| !self.can_confirm(one)) => Progress::Blocked(side),
            _ => Progress::Pending,
        }
    }

    /// Takes the value in a new file of the service. `None` removes the lease.
    pub fn set_terms(&mut self, lasts_ms: Option<u64>, now_ms: u64) {
        if self.lasts_ms.is_none() && lasts_ms.is_some() {
            self.doubt(self.number.saturating_add(1));
        }
        self.lasts_ms = lasts_ms;
        self.advance(now_ms);
    }

    /// As [`Lease::set_terms`], but a timed permit can still end by waiting. Its holder runs the old timer or the new one.
    pub fn change_terms(&mut self, lasts_ms: Option<u64>, now_ms: u64) {
        let (old_ms, witnesses) = (self.timer_ms, self.witnesses());
        self.set_terms(lasts_ms, now_ms);
        if let Some(&Permit { grant: Grant::Timed(new_ms), candidates, .. }) = self.permit() {
            self.set_timer(self.timer_ms.or(old_ms.map(|old_ms| old_ms.max(new_ms))), witnesses & candidates);
        }
    }

    /// Whether the sides can become these now. The holder must stay, and be about to learn of the change.
    pub fn can_have_sides(&self, names: &[String]) -> bool {
        let stays = |side: Side| names.contains(&self.names[side]) && self.can_confirm(side);
        let permit = self.permit().filter(|permit| permit.grant != Grant::Released);
        permit.is_none_or(|permit| permit.grants(permit.holder) && permit.holders().iter().any(stays))
    }

    /// Takes the sides in a new file of the service, if it [can have them](Lease::can_have_sides). A new side is closed.
    pub fn set_sides(&mut self, names: &[String], now_ms: u64) {
        if Lease::of(names).names != self.names && self.can_have_sides(names) {
            self.keep_sides(names, self.sides(), now_ms);
        }
    }

    /// Whether a side can lose its host now. That is like removing the side, and adding it again.
    pub fn can_vacate(&self, side: Side) -> bool {
        let others = Vec::from_iter((self.sides() - side).iter().map(|other| self.names[other].clone()));
        (self.is_current || self.permit.is_none()) && self.can_have_sides(&others)
    }

    /// Closes a side whose host has left the cluster, if [that is possible](Lease::can_vacate). The next keeper that is heard there is bound.
    pub fn vacate(&mut self, side: Side, now_ms: u64) {
        if self.can_vacate(side) && self.lasts_ms.is_some() {
            self.keep_sides(&self.names.clone(), self.sides() - side, now_ms);
        }
    }

    fn keep_sides(&mut self, names: &[String], kept: Sides, now_ms: u64) {
        let mut new = Lease::of(names);
        let old =
            Vec::from_iter(new.names.iter().map(|name| self.named(name).filter(|side| kept.contains(*side))));
        let renumber = |sides: Sides| {
            Sides::from_iter((0..old.len()).filter(|side| old[*side].is_some_and(|old| sides.contains(old))))
        };
        for (side, old) in old.iter().enumerate().filter_map(|(side, old)| Some((side, (*old)?))) {
            (new.sides[side], new.coverage[side]) = (self.sides[old].clone(), self.coverage[old]);
            new.seen.keepers[side].clone_from(&self.seen.keepers[old]);
        }
        (new.lasts_ms, new.number) = (self.lasts_ms, self.number.saturating_add(1));
        new.permit.clone_from(&self.permit);
        if let Some(permit) = self.permit()
            && let Some(holders) = renumber(permit.holders()).iter().next().map(|one| new.members(one))
            && let Some(holder) = holders.iter().next()
        {
            // A new member of the holder has no timer yet.
            let timer_ms = self.timer_ms.filter(|_| holders == renumber(permit.holders()));
            let keepers = old.iter().zip(new.names()).map(|(old, region)| {
                old.map_or_else(|| KeeperId::vacant(region), |old| permit.keepers[old].clone())
            });
            let (followers, candidates) = (renumber(permit.followers), renumber(permit.candidates));
            let grant = if candidates.is_empty() { Grant::Untimed } else { permit.grant };
            let permit = Permit {
                number: new.number,
                holder,
                grant,
                followers,
                candidates,
                keepers: keepers.collect(),
            };
            new.seen.set_fit(candidates, permit.others());
            (new.permit, new.is_current, new.seen.holder_answers) =
                (Some(permit), true, self.seen.holder_answers);
            new.set_timer(timer_ms, renumber(self.witnesses()));
        }
        *self = new;
        self.advance(now_ms);
    }

    /// Forgets all that a keeper has confirmed, as after a restore. Later numbers will be higher than `number`.
    pub fn doubt(&mut self, number: u64) {
        let Lease { names, lasts_ms, permit, number: own, coverage, .. } = std::mem::take(self);
        *self = Lease { lasts_ms, permit, number: number.max(own), coverage, ..Lease::of(&names) };
    }

    /// The newest permit that anybody knows, if the lease waits because that has other sides than the service's file.
    pub fn foreign_permit(&self) -> Option<&Permit> {
        let reported = self.seen.keepers.iter().flatten().filter(|status| status.supports_more_sides);
        let known =
            reported.flat_map(|status| &status.permit).chain(&self.permit).chain(self.newest_permit());
        let newest =
            known.max_by_key(|permit| permit.number).filter(|permit| permit.grant != Grant::Released);
        newest.filter(|permit| {
            !self.is_current
                && !self.is_own(permit)
                && (self.permit.is_some() || self.newest_permit().is_some())
        })
    }

    /// Asks for the permit for a side.
    pub fn claim(&mut self, side: Side, now_ms: u64) {
        self.wish = Wish::For(side);
        self.advance(now_ms);
    }

    /// The same, but the permit can be timed before any side follows its new holder.
    pub fn claim_with_fallbacks(&mut self, side: Side, now_ms: u64) {
        if let Some(permit) = self.permit().filter(|permit| permit.holder != side) {
            self.fallbacks = self.fallbacks | permit.followers | permit.holders();
        }
        self.claim(side, now_ms);
    }

    /// Gives the permit to a side at once, and opens all others. That is safe only if no keeper enforces the lease.
    pub fn transfer(&mut self, side: Side, now_ms: u64) {
        if self.permit().is_some_and(|permit| permit.holder != side) {
            let others = self.sides() - self.members(side);
            self.issue(|permit| {
                (permit.holder, permit.followers, permit.grant) = (side, others, Grant::Untimed)
            });
            self.sides.fill(SideState::default());
            self.seen.holder_answers = None;
            self.seen.set_fit(Sides::NONE, others);
            self.advance(now_ms);
        }
    }

    /// Closes a side, whether it holds the permit or follows.
    pub fn revoke(&mut self, side: Side, now_ms: u64) {
        let open = self.permit().map_or(Sides::NONE, |permit| permit.followers & self.members(side));
        if !open.is_empty() {
            self.issue(|permit| permit.followers = permit.followers - open);
            open.iter().for_each(|member| self.sides[member].has_ended = false);
        }
        self.withhold(side, now_ms);
    }

    /// The same, but it changes nothing if the side is closed and stays so. Runs for both sides can then ask at the same time.
    pub fn close(&mut self, side: Side, now_ms: u64) {
        if self.wish == Wish::For(side) || self.permit().is_none_or(|permit| permit.opens(side)) {
            self.revoke(side, now_ms);
        }
    }

    /// As [`Lease::close`], but a follower can stay a candidate.
    pub fn close_as_fallback(&mut self, side: Side, now_ms: u64) {
        if self.permit().is_some_and(|permit| permit.followers.contains(side)) {
            self.fallbacks = self.fallbacks | self.members(side);
        }
        self.close(side, now_ms);
    }

    /// Gives the permit a new number, so that the keeper of a side must confirm it once more. A permit that is ending stays as it is.
    pub fn reconfirm(&mut self, side: Side, now_ms: u64) {
        let is_settled = |permit: &Permit| {
            permit.grants(side)
                || permit.grant == Grant::Revoked && self.ending(permit.holder) == Progress::Done
        };
        if self.permit().is_some_and(is_settled) && self.has_confirmed(side) {
            self.issue(|_| ());
            self.advance(now_ms);
        }
    }

    /// Takes a person's word that a side is off. It ends a permit only if nothing else can.
    pub fn declare_off(&mut self, side: Side, now_ms: u64) {
        self.members(side).iter().for_each(|member| self.sides[member].is_declared_off = true);
        self.withhold(side, now_ms);
    }

    /// Takes a person's word for the members of a side whose keepers are not heard. The others go on as they are.
    pub fn declare_missing_off(&mut self, side: Side, now_ms: u64) {
        (self.members(side) & self.missing())
            .iter()
            .for_each(|member| self.sides[member].is_declared_off = true);
        self.advance(now_ms);
    }

    /// Notes that the host of a side has no power.
    pub fn note_power_off(&mut self, side: Side, now_ms: u64) {
        if self.sides[side].is_enrolled && self.permit().is_some_and(|permit| !permit.grants(side)) {
            self.end(side, now_ms);
            self.advance(now_ms);
        }
    }

    /// Notes that a side has become a copy of the holder.
    pub fn note_following(&mut self, side: Side, now_ms: u64) {
        if self.is_stale(side) {
            let members = self.members(side);
            self.issue(|permit| permit.followers = permit.followers | members);
            self.fallbacks = self.fallbacks - members;
            self.advance(now_ms);
        }
    }

    /// Takes a person's word that the keeper which is heard from a side replaces the one that is bound.
    pub fn replace_keeper(&mut self, side: Side, now_ms: u64) {
        self.members(side).iter().for_each(|member| self.replace_member_keeper(member, now_ms));
    }

    fn replace_member_keeper(&mut self, side: Side, now_ms: u64) {
        if let Some(new) = self.seen.keepers[side].clone().filter(|status| !self.is_bound(status))
            && let Some(holders) =
                self.permit.as_ref().filter(|permit| self.is_own(permit)).map(Permit::holders)
        {
            self.issue(|permit| permit.keepers[side] = new.keeper);
            // The old keeper may still renew, or be renewed.
            self.set_timer(self.timer_ms.filter(|_| !holders.contains(side)), self.witnesses() - side);
            (self.sides[side].is_enrolled, self.sides[side].holds) = (false, false);
            self.advance(now_ms);
        }
    }

    /// Takes the leader's observation. The holder's timer has been over for `closed_for_ms`, if it has run out.
    pub fn observe(&mut self, seen: Observation, closed_for_ms: u64, now_ms: u64) {
        if seen.number != self.number || seen.keepers.len() != self.names.len() {
            return;
        }
        let holders = self.permit().map_or(Sides::NONE, Permit::holders);
        for holder in holders.filter(|side| !self.sides[side].has_ended).iter() {
            self.sides[holder].closed_ms =
                (seen.promises != Promises::Running).then(|| now_ms.saturating_sub(closed_for_ms));
        }
        self.seen = seen;
        let coverage = self.sides().iter().map(|side| {
            let reported = self.member_keeper(side).map(|status| status.coverage);
            reported.filter(|coverage| *coverage != Coverage::Unknown).unwrap_or(self.coverage[side])
        });
        self.coverage = coverage.collect();
        // The coordinators have been started from old disks.
        let known = self
            .sides()
            .iter()
            .filter_map(|side| Some(self.member_keeper(side)?.permit.as_ref()?.number))
            .max();
        if let Some(number) = known.filter(|number| self.is_current && *number > self.number) {
            self.doubt(number);
        }
        self.advance(now_ms);
    }

    /// Issues the first permit to the only active side, once all keepers are heard and know of no other permit.
    pub fn enroll(&mut self, holder: Side, now_ms: u64) {
        let heard = Vec::from_iter(self.seen.keepers.iter().flatten());
        let keepers = PerSide::from_iter(heard.iter().map(|status| status.keeper.clone()));
        let (grant, followers) = (Grant::Untimed, self.sides() - self.members(holder));
        let permit = Permit { number: 0, holder, grant, followers, candidates: Sides::NONE, keepers };
        let is_new = self.newest_permit().is_none_or(|permit| permit.grant == Grant::Released)
            && self.foreign_permit().is_none();
        let is_known = self.is_own(&permit) && heard.iter().all(|status| permit.suits(status));
        // With a wrong port, the keeper would report a healthy server as down.
        if is_new
            && is_known
            && self.lasts_ms.is_some()
            && permit.holders().iter().any(|one| heard[one].is_listening)
        {
            self.wish = Wish::Unchanged;
            self.begin_with(permit);
            self.advance(now_ms);
        }
    }

    fn withhold(&mut self, side: Side, now_ms: u64) {
        if !matches!(self.wish, Wish::For(other) if other != side) {
            self.wish = Wish::NotFor(side);
        }
        self.advance(now_ms);
    }

    fn is_own(&self, permit: &Permit) -> bool {
        self.sides().contains(permit.holder)
            && permit.names().eq(self.names())
            && (permit.followers - permit.others()).is_empty()
    }

    fn known_permits(&self) -> impl Iterator<Item = &Permit> {
        self.seen.keepers.iter().flatten().flat_map(|status| &status.permit).chain(&self.permit)
    }

    fn newest_permit(&self) -> Option<&Permit> {
        self.known_permits().filter(|permit| self.is_own(permit)).max_by_key(|permit| permit.number)
    }

    fn begin_with(&mut self, permit: Permit) {
        self.number = self.known_permits().map(|known| known.number).fold(self.number, u64::max);
        (self.permit, self.is_current) = (Some(permit), true);
        self.issue(|_| ());
    }

    fn issue(&mut self, change: impl FnOnce(&mut Permit)) {
        let mut witnesses = self.witnesses();
        let Some(permit) = &mut self.permit else { return };
        let old = permit.clone();
        change(permit);
        permit.candidates = permit.candidates.filter(|_| matches!(permit.grant, Grant::Timed(_)));
        if self.is_current {
            self.number = self.number.saturating_add(1);
            permit.number = self.number;
        }
        // Until the holder confirms this permit, it may follow any since its last confirmation.
        if permit.grant != Grant::Revoked {
            let is_same = |side: Side| permit.grant == old.grant && permit.keepers[side] == old.keepers[side];
            witnesses = (witnesses & permit.candidates & (permit.followers | self.fallbacks))
                .filter(|side| is_same(side) && permit.holders().iter().all(is_same));
        }
        self.set_timer(self.timer_ms, witnesses);
        self.seen.promises = Promises::Running;
    }

    fn set_timer(&mut self, timer_ms: Option<u64>, witnesses: Sides) {
        self.timer_ms = timer_ms.filter(|_| !witnesses.is_empty());
        self.bystanders =
            self.timer_ms.and(self.permit()).map_or(Sides::NONE, |permit| permit.others() - witnesses);
    }

    fn end(&mut self, side: Side, now_ms: u64) {
        self.sides[side].has_ended = true;
        self.sides[side].closed_ms.get_or_insert(now_ms);
    }

    fn advance(&mut self, now_ms: u64) {
        if !self.is_current {
            self.catch_up();
        }
        let Some(&Permit { holder, grant, .. }) = self.permit() else { return };
        let Some(lasts_ms) = self.lasts_ms else {
            if grant != Grant::Released {
                self.issue(|permit| permit.grant = Grant::Released);
            }
            return;
        };
        let is_for_other = matches!(self.wish, Wish::For(side) if side != holder);
        if grant != Grant::Revoked && (is_for_other || self.wish == Wish::NotFor(holder)) {
            self.issue(|permit| permit.grant = Grant::Revoked);
            self.members(holder).iter().for_each(|member| self.sides[member].holds = false);
        }
        for side in self.sides().iter() {
            self.fill_vacancy(side);
            self.follow_side(side, now_ms);
        }
        self.hand_over(lasts_ms);
        self.follow_terms(lasts_ms);
    }

    /// Continues from the newest permit that anybody knows, once each side has reported or is declared off.
    fn catch_up(&mut self) {
        let newest =
            self.newest_permit().filter(|permit| permit.grant != Grant::Released || self.lasts_ms.is_none());
        let Some(newest) = newest.filter(|_| self.foreign_permit().is_none()).cloned() else { return };
        self.permit = Some(newest.clone());
        let has_reported =
            |side: Side| self.member_keeper(side).is_some() || self.sides[side].is_declared_off;
        if self.sides().iter().all(|side| has_reported(side) || newest.keepers[side].is_vacant()) {
            self.begin_with(newest);
        }
    }

    fn fill_vacancy(&mut self, side: Side) {
        if let Some((permit, status)) = self.permit().zip(self.seen.keepers[side].clone())
            && permit.keepers[side].is_vacant()
            && permit.suits(&status)
        {
            self.issue(|permit| permit.keepers[side] = status.keeper);
        }
    }

    /// Notes what the keeper of a side has confirmed, and ends a permit that the side has lost.
    fn follow_side(&mut self, side: Side, now_ms: u64) {
        let Some(permit) = self.permit() else { return };
        let (is_granted, has_confirmed) = (permit.grants(side), self.is_confirmed(side));
        let has_expired = permit.holders().contains(side) && self.seen.promises == Promises::Over;
        let is_asserted = self.sides[side].is_declared_off && !self.can_end(permit, side);
        if has_confirmed {
            let state = &mut self.sides[side];
            (state.is_enrolled, state.holds, state.is_declared_off) = (true, is_granted, false);
        }
        if !is_granted && (has_confirmed || has_expired || is_asserted) {
            self.end(side, now_ms);
        }
    }

    fn hand_over(&mut self, lasts_ms: u64) {
        if let Wish::For(side) = self.wish
            && let Some(permit) = self.permit().filter(|permit| permit.grant == Grant::Revoked)
            // Waiting could not end a permit that its holder has not confirmed.
            && (permit.holder != side || self.keeper(side).is_some())
            && self.rival(side).is_none_or(|rival| self.ending(rival) == Progress::Done)
        {
            // The copies of another holder are closed until they follow this one.
            let former = permit.followers.filter(|_| permit.holder != side);
            let (is_move, members) = (permit.holder != side, self.members(side));
            self.fallbacks = (self.fallbacks - members) - (permit.followers - former);
            let is_reached = |other: Side| {
                self.keeper(side).is_some_and(|status| !status.missed.contains(&self.names[other]))
            };
            let candidates =
                self.fallbacks.filter(|other| is_move && self.is_confirmed(other) && is_reached(other));
            self.issue(|permit| {
                (permit.holder, permit.followers) = (side, permit.followers - former);
                (permit.grant, permit.candidates) = (Grant::of(candidates, lasts_ms), candidates);
            });
            former.iter().for_each(|side| self.sides[side].has_ended = false);
            for member in members.iter() {
                let SideState { is_enrolled, is_declared_off, .. } = self.sides[member];
                // Another member has claimed the permit, so that says nothing about this one.
                let is_declared_off = is_declared_off && members != member.into();
                self.sides[member] = SideState { is_enrolled, is_declared_off, ..SideState::default() };
            }
            self.seen.holder_answers = None;
            self.seen.set_fit(candidates, self.sides() - members);
        }
    }

    /// Keeps the permit timed exactly while another side can take over, and keeps the keepers' addresses up to date.
    fn follow_terms(&mut self, lasts_ms: u64) {
        let granted = self.permit().filter(|permit| permit.grants(permit.holder));
        let Some(permit) = granted.filter(|_| self.has_whole_holder(|one| self.member_keeper(one).is_some()))
        else {
            return;
        };
        let candidates =
            ((permit.followers | self.fallbacks) - self.seen.unfit).filter(|_| self.seen.has_successor);
        let keeper = |side: Side| {
            self.member_keeper(side).map_or(&permit.keepers[side], |status| &status.keeper).clone()
        };
        let wanted = Permit {
            grant: Grant::of(candidates, lasts_ms),
            candidates,
            keepers: self.sides().iter().map(keeper).collect(),
            ..*permit
        };
        if wanted != *permit {
            self.issue(|permit| *permit = wanted);
        } else if self.has_whole_holder(|member| self.is_confirmed(member)) {
            self.set_timer(Some(lasts_ms), candidates);
        }
    }
}
