//! The decisions of a keeper about one service.

use crate::permit::{Grant, KeeperId, Permit};
use crate::report::{Report, Status};

/// What the kernel does with the protected ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Gate {
    /// It has no rules for them.
    Absent,
    /// They are open.
    Open,
    /// They are open until the timer ends that was started before the request.
    Timed,
    /// Their connections are reset.
    Closed,
}

/// A keeper's memory of one service. Times are milliseconds of its own monotonic clock.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Keeper {
    id: KeeperId,
    permit: Option<Permit>,
    promised_ms: u64,
    holder_answers: Option<bool>,
    timer_ms: Option<u64>,
}

impl Keeper {
    /// Starts with the permit in the journal. An earlier process may have promised a moment ago.
    pub fn start(id: KeeperId, permit: Option<Permit>, now_ms: u64) -> Keeper {
        let timer_ms = permit.as_ref().and_then(|permit| timer_for(permit, &id));
        Keeper { id, permit, promised_ms: now_ms, holder_answers: None, timer_ms }
    }

    /// The permit in its journal.
    pub fn permit(&self) -> Option<&Permit> {
        self.permit.as_ref()
    }

    /// The gate for a kernel that has no rules, as after a boot.
    pub fn gate_after_boot(&self) -> Gate {
        match &self.permit {
            Some(permit) if permit.grant != Grant::Released => Gate::Closed,
            _ => Gate::Absent,
        }
    }

    /// The keeper of the other side.
    pub fn peer(&self) -> Option<&KeeperId> {
        let permit = self.permit.as_ref().filter(|permit| permit.grant != Grant::Released)?;
        Some(&permit.keepers[1 - permit.side_of(&self.id)?])
    }

    /// The length of the timer to start before the next request.
    pub fn timer_ms(&self) -> Option<u64> {
        self.timer_ms
    }

    /// The next request, with these facts about the host.
    pub fn report(&self, host: Status, now_ms: u64) -> Report {
        Report {
            status: Status { keeper: self.id.clone(), permit: self.permit.clone(), ..host },
            quiet_ms: now_ms.saturating_sub(self.promised_ms),
            holder_answers: self.holder_answers,
        }
    }

    /// Answers the other keeper.
    pub fn answer(&mut self, asking: &Status, now_ms: u64) -> Option<Permit> {
        self.peer().filter(|peer| peer.is_continued_by(&asking.keeper))?;
        let permit = self.permit.clone()?;
        if permit.renews(&asking.keeper) {
            (self.promised_ms, self.holder_answers) = (now_ms, Some(asking.answers_clients()));
        }
        Some(permit)
    }

    /// The gate that an answer calls for, unless the answer is ignored. `timer_ms` is the length of the request's timer.
    ///
    /// The caller sets the gate, then journals the permit, and then calls [`Keeper::adopt`].
    pub fn judge(&mut self, permit: &Permit, timer_ms: Option<u64>, present: Gate) -> Option<Gate> {
        let side = permit.keepers.iter().position(|keeper| keeper.region == self.id.region)?;
        if self.permit.as_ref().is_some_and(|own| own.number >= permit.number && own != permit) {
            return None;
        }
        self.timer_ms = timer_for(permit, &self.id);
        match permit.side_of(&self.id) {
            _ if permit.grant == Grant::Released => Some(Gate::Absent),
            _ if !permit.opens(side) => Some(Gate::Closed),
            // Only the journal was lost. The rules of the earlier keeper stay as they are.
            None if self.permit.is_none() && present != Gate::Absent => None,
            None => Some(Gate::Closed),
            Some(_) if self.timer_ms.is_some() => (timer_ms == self.timer_ms).then_some(Gate::Timed),
            Some(_) => Some(Gate::Open),
        }
    }

    /// Notes that the kernel and the journal have this permit.
    pub fn adopt(&mut self, permit: Permit) {
        if self.permit.as_ref().is_some_and(|own| own.holder != permit.holder) {
            self.holder_answers = None;
        }
        self.permit = Some(permit);
    }
}

fn timer_for(permit: &Permit, keeper: &KeeperId) -> Option<u64> {
    let Grant::Timed(lasts_ms) = permit.grant else { return None };
    permit.renews(keeper).then_some(lasts_ms)
}
