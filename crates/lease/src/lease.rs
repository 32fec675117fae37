//! The replicated state of one lease. Each method notes a fact or a wish, and `advance` derives the permit from them.

use baton_plan::stored::since_6;
use serde::{Deserialize, Serialize};

use crate::leader::{Observation, Promises};
use crate::permit::{Grant, Permit, Side};
use crate::report::{Coverage, Status};

/// The lease of a service. Times are cluster times.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Lease {
    regions: [String; 2],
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
    sides: [SideState; 2],
    seen: Observation,
    /// What each keeper said when it last saw its server. A dead server may start again as it was.
    #[serde(with = "since_6")]
    coverage: [Coverage; 2],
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
pub enum Health {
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
    pub fn new(mut regions: [String; 2], lasts_ms: u64, number: u64) -> Lease {
        regions.sort();
        Lease { regions, lasts_ms: Some(lasts_ms), number, ..Lease::default() }
    }

    /// The region of each side.
    pub fn regions(&self) -> &[String; 2] {
        &self.regions
    }

    /// The side in a region.
    pub fn side_in(&self, region: &str) -> Option<Side> {
        self.regions.iter().position(|own| own == region)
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

    /// The last observation.
    pub fn seen(&self) -> &Observation {
        &self.seen
    }

    /// Since when a side that had the permit has answered no writer.
    pub fn closed_ms(&self, side: Side) -> Option<u64> {
        self.sides[side].closed_ms
    }

    /// Whether a person has said that a side is off, and its keeper has not been heard since.
    pub fn is_declared_off(&self, side: Side) -> bool {
        self.sides[side].is_declared_off
    }

    /// Whether this keeper speaks for its side. Before the first permit, any does.
    pub fn is_bound(&self, status: &Status) -> bool {
        self.permit.as_ref().is_none_or(|permit| permit.side_of(&status.keeper).is_some())
    }

    /// The keeper of a side, if it is bound and heard.
    pub fn keeper(&self, side: Side) -> Option<&Status> {
        self.seen.keepers[side].as_ref().filter(|status| self.is_bound(status))
    }

    /// Whether closing a side keeps all clients from its server. With a gap, the end of its permit is no fence.
    pub fn coverage(&self, side: Side) -> Coverage {
        self.coverage[side]
    }

    /// Whether the keeper of a side is heard, but cannot confirm a new permit.
    pub fn has_fault(&self, side: Side) -> bool {
        self.keeper(side).is_some_and(|status| status.fault.is_some())
    }

    fn can_confirm(&self, side: Side) -> bool {
        self.keeper(side).is_some() && !self.has_fault(side)
    }

    /// Whether the keeper of a side is heard, and has journaled the present permit.
    pub fn has_confirmed(&self, side: Side) -> bool {
        self.is_current && self.keeper(side).is_some_and(|status| status.permit == self.permit)
    }

    /// Whether the lease was removed, and no keeper needs to hear that any more.
    pub fn is_over(&self) -> bool {
        let is_done = |side: Side| self.has_confirmed(side) || self.sides[side].is_declared_off;
        self.lasts_ms.is_none() && (self.permit.is_none() || is_done(0) && is_done(1))
    }

    /// What the lease shows about the clients of a side.
    pub fn health(&self, side: Side) -> Health {
        let Some(permit) = self.permit().filter(|permit| permit.grant != Grant::Released) else {
            return Health::Unwatched;
        };
        match self.seen.holder_answers {
            _ if !permit.opens(side) => Health::Closed,
            _ if !permit.grants(side) => Health::Following,
            _ if self.seen.promises != Promises::Running => Health::RunOut,
            Some(true) => Health::Serving,
            Some(false) => Health::Down,
            None if permit.grant == Grant::Untimed && self.sides[side].holds => Health::Unwatched,
            None => Health::Unheard,
        }
    }

    /// Whether a side may lack the writes of the holder, because it has not become its copy.
    pub fn is_stale(&self, side: Side) -> bool {
        self.permit().is_some_and(|permit| permit.holder != side && !permit.is_followed)
    }

    /// How far the end of a side's permit has come, or would come after [`Lease::revoke`].
    pub fn ending(&self, side: Side) -> Progress {
        let Some(permit) = self.permit() else {
            return Progress::Blocked(if self.keeper(side).is_none() { side } else { 1 - side });
        };
        let can_wait = side == permit.holder && self.timer_ms.is_some() && self.can_confirm(1 - side);
        if self.sides[side].has_ended {
            Progress::Done
        } else if can_wait || self.can_confirm(side) {
            Progress::Pending
        } else {
            Progress::Blocked(side)
        }
    }

    /// How far the handover to a side has come, or would come after [`Lease::claim`]. Its activation may begin when that is done.
    pub fn handover(&self, side: Side) -> Progress {
        match self.ending(1 - side) {
            Progress::Done if self.sides[side].holds => Progress::Done,
            blocked @ Progress::Blocked(_) => blocked,
            _ if !self.can_confirm(side) => Progress::Blocked(side),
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
        let old_ms = self.timer_ms;
        self.set_terms(lasts_ms, now_ms);
        if let Some(&Permit { grant: Grant::Timed(new_ms), .. }) = self.permit() {
            self.timer_ms = self.timer_ms.or(old_ms.map(|old_ms| old_ms.max(new_ms)));
        }
    }

    /// Forgets all that a keeper has confirmed, as after a restore. Later numbers will be higher than `number`.
    pub fn doubt(&mut self, number: u64) {
        let Lease { regions, lasts_ms, permit, number: own, coverage, .. } = std::mem::take(self);
        *self = Lease { regions, lasts_ms, permit, number: number.max(own), coverage, ..Lease::default() };
    }

    /// Asks for the permit for a side.
    pub fn claim(&mut self, side: Side, now_ms: u64) {
        self.wish = Wish::For(side);
        self.advance(now_ms);
    }

    /// Closes a side, whether it holds the permit or follows.
    pub fn revoke(&mut self, side: Side, now_ms: u64) {
        if self.permit().is_some_and(|permit| permit.holder != side && permit.is_followed) {
            self.issue(|permit| permit.is_followed = false);
            self.sides[side].has_ended = false;
        }
        self.withhold(side, now_ms);
    }

    /// The same, but it changes nothing if the side is closed and stays so. Runs for both sides can then ask at the same time.
    pub fn close(&mut self, side: Side, now_ms: u64) {
        if self.wish == Wish::For(side) || self.permit().is_none_or(|permit| permit.opens(side)) {
            self.revoke(side, now_ms);
        }
    }

    /// Takes a person's word that a side is off. It ends a permit only if nothing else can.
    pub fn declare_off(&mut self, side: Side, now_ms: u64) {
        self.sides[side].is_declared_off = true;
        self.withhold(side, now_ms);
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
        if self.permit().is_some_and(|permit| permit.holder != side && !permit.is_followed) {
            self.issue(|permit| permit.is_followed = true);
            self.advance(now_ms);
        }
    }

    /// Takes a person's word that the keeper which is heard from a side replaces the one that is bound.
    pub fn replace_keeper(&mut self, side: Side, now_ms: u64) {
        if let Some(new) = self.seen.keepers[side].clone().filter(|status| !self.is_bound(status)) {
            self.issue(|permit| permit.keepers[side] = new.keeper);
            // The old keeper may still renew.
            self.timer_ms = None;
            (self.sides[side].is_enrolled, self.sides[side].holds) = (false, false);
            self.advance(now_ms);
        }
    }

    /// Takes the leader's observation. The holder's timer has been over for `closed_for_ms`, if it has run out.
    pub fn observe(&mut self, seen: Observation, closed_for_ms: u64, now_ms: u64) {
        if seen.number != self.number {
            return;
        }
        if let Some(holder) =
            self.permit().map(|permit| permit.holder).filter(|side| !self.sides[*side].has_ended)
        {
            self.sides[holder].closed_ms =
                (seen.promises != Promises::Running).then(|| now_ms.saturating_sub(closed_for_ms));
        }
        self.seen = seen;
        self.coverage = [0, 1].map(|side| {
            let reported = self.keeper(side).map(|status| status.coverage);
            reported.filter(|coverage| *coverage != Coverage::Unknown).unwrap_or(self.coverage[side])
        });
        // The coordinators have been started from old disks.
        let known =
            [0, 1].into_iter().filter_map(|side| Some(self.keeper(side)?.permit.as_ref()?.number)).max();
        if let Some(number) = known.filter(|number| self.is_current && *number > self.number) {
            self.doubt(number);
        }
        self.advance(now_ms);
    }

    /// Issues the first permit to the only active side, once both keepers are heard and know of no other permit.
    pub fn enroll(&mut self, holder: Side, now_ms: u64) {
        let [Some(first), Some(second)] = &self.seen.keepers else { return };
        let is_new = self.newest_permit().is_none_or(|permit| permit.grant == Grant::Released);
        let is_new =
            is_new && [first, second].map(|status| &status.keeper.region).into_iter().eq(&self.regions);
        // With a wrong port, the keeper would report a healthy server as down.
        if is_new && self.lasts_ms.is_some() && [first, second][holder].is_listening {
            let keepers = [first.keeper.clone(), second.keeper.clone()];
            self.wish = Wish::Unchanged;
            self.begin_with(Permit { number: 0, holder, grant: Grant::Untimed, is_followed: true, keepers });
            self.advance(now_ms);
        }
    }

    fn withhold(&mut self, side: Side, now_ms: u64) {
        if self.wish != Wish::For(1 - side) {
            self.wish = Wish::NotFor(side);
        }
        self.advance(now_ms);
    }

    fn known_permits(&self) -> impl Iterator<Item = &Permit> {
        self.seen.keepers.iter().flatten().flat_map(|status| &status.permit).chain(&self.permit)
    }

    fn newest_permit(&self) -> Option<&Permit> {
        let is_own = |permit: &&Permit| {
            permit.holder < 2 && permit.keepers.iter().map(|keeper| &keeper.region).eq(&self.regions)
        };
        self.known_permits().filter(is_own).max_by_key(|permit| permit.number)
    }

    fn begin_with(&mut self, permit: Permit) {
        self.number = self.known_permits().map(|known| known.number).fold(self.number, u64::max);
        (self.permit, self.is_current) = (Some(permit), true);
        self.issue(|_| ());
    }

    fn issue(&mut self, change: impl FnOnce(&mut Permit)) {
        let Some(permit) = &mut self.permit else { return };
        change(permit);
        if self.is_current {
            self.number = self.number.saturating_add(1);
            permit.number = self.number;
        }
        self.timer_ms.take_if(|_| permit.grant != Grant::Revoked);
        self.seen.promises = Promises::Running;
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
        if grant != Grant::Revoked && [Wish::NotFor(holder), Wish::For(1 - holder)].contains(&self.wish) {
            self.issue(|permit| permit.grant = Grant::Revoked);
            self.sides[holder].holds = false;
        }
        self.follow_side(0, now_ms);
        self.follow_side(1, now_ms);
        self.hand_over();
        self.follow_terms(lasts_ms);
    }

    /// Continues from the newest permit that anybody knows, once each side has reported or is declared off.
    fn catch_up(&mut self) {
        let newest =
            self.newest_permit().filter(|permit| permit.grant != Grant::Released || self.lasts_ms.is_none());
        let Some(newest) = newest.cloned() else { return };
        self.permit = Some(newest.clone());
        if (0..2).all(|side| self.keeper(side).is_some() || self.sides[side].is_declared_off) {
            self.begin_with(newest);
        }
    }

    /// Notes what the keeper of a side has confirmed, and ends a permit that the side has lost.
    fn follow_side(&mut self, side: Side, now_ms: u64) {
        let Some(permit) = self.permit() else { return };
        let (is_granted, has_confirmed) = (permit.grants(side), self.has_confirmed(side));
        let has_expired = side == permit.holder && self.seen.promises == Promises::Over;
        let is_asserted = self.sides[side].is_declared_off && self.ending(side) != Progress::Pending;
        if has_confirmed {
            let state = &mut self.sides[side];
            (state.is_enrolled, state.holds, state.is_declared_off) = (true, is_granted, false);
        }
        if !is_granted && (has_confirmed || has_expired || is_asserted) {
            self.end(side, now_ms);
        }
    }

    fn hand_over(&mut self) {
        if let Wish::For(side) = self.wish
            && let Some(permit) = self.permit().filter(|permit| permit.grant == Grant::Revoked)
            // The new permit is untimed, so waiting could not end it again.
            && (permit.holder != side || self.keeper(side).is_some())
            && self.sides[1 - side].has_ended
        {
            self.issue(|permit| {
                permit.is_followed &= permit.holder == side;
                (permit.holder, permit.grant) = (side, Grant::Untimed);
            });
            self.sides[side] =
                SideState { is_enrolled: self.sides[side].is_enrolled, ..SideState::default() };
            (self.seen.holder_answers, self.seen.has_successor) = (None, false);
        }
    }

    /// Keeps the permit timed exactly while another side can take over, and keeps the keepers' addresses up to date.
    fn follow_terms(&mut self, lasts_ms: u64) {
        let granted = self.permit().filter(|permit| permit.grants(permit.holder));
        let Some(permit) = granted.filter(|permit| self.keeper(permit.holder).is_some()) else { return };
        let is_timed = permit.is_followed && self.seen.has_successor;
        let wanted = Permit {
            grant: if is_timed { Grant::Timed(lasts_ms) } else { Grant::Untimed },
            keepers: [0, 1]
                .map(|side| self.keeper(side).map_or(&permit.keepers[side], |status| &status.keeper).clone()),
            ..*permit
        };
        if wanted != *permit {
            self.issue(|permit| *permit = wanted);
        } else if is_timed && self.has_confirmed(wanted.holder) {
            self.timer_ms = Some(lasts_ms);
        }
    }
}
