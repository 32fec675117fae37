//! The decisions of a keeper about one service.

use crate::permit::{Grant, KeeperId, Permit};
use crate::report::{Report, Status};
use crate::sides::{Sides, region_of};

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

/// The answers of other keepers to one request, each with its region.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Answers(Vec<(String, Permit)>);

/// A keeper's memory of one service. Times are milliseconds of its own monotonic clock.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Keeper {
    id: KeeperId,
    permit: Option<Permit>,
    promised_ms: u64,
    /// The holders that answered clients when they got their last promises.
    serving: Option<Sides>,
    timer_ms: Option<u64>,
}

impl Keeper {
    /// Starts with the permit in the journal. An earlier process may have promised a moment ago.
    pub fn start(id: KeeperId, permit: Option<Permit>, now_ms: u64) -> Keeper {
        let timer_ms = permit.as_ref().and_then(|permit| timer_for(permit, &id));
        Keeper { id, permit, promised_ms: now_ms, serving: None, timer_ms }
    }

    /// Who it is.
    pub fn id(&self) -> &KeeperId {
        &self.id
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

    /// The keepers of the other sides.
    pub fn peers(&self) -> impl Iterator<Item = &KeeperId> {
        let permit = self.permit.as_ref().filter(|permit| permit.grant != Grant::Released);
        let keepers =
            permit.filter(|permit| permit.side_of(&self.id).is_some()).map(|permit| &*permit.keepers);
        let is_other = |keeper: &KeeperId| region_of(&keeper.region) != region_of(&self.id.region);
        keepers.into_iter().flatten().filter(move |keeper| is_other(keeper) && !keeper.is_vacant())
    }

    /// The length of the timer to start before the next request.
    pub fn timer_ms(&self) -> Option<u64> {
        self.timer_ms
    }

    /// Whether it has a timed permit, whose holder could close once this keeper is gone.
    pub fn is_relied_on(&self) -> bool {
        self.permit.as_ref().is_some_and(|permit| {
            let is_needed = |side| (permit.holders() | permit.candidates).contains(side);
            matches!(permit.grant, Grant::Timed(_)) && permit.side_of(&self.id).is_some_and(is_needed)
        })
    }

    /// The next request, with these facts about the host.
    pub fn report(&self, host: Status, now_ms: u64) -> Report {
        Report {
            status: Status {
                keeper: self.id.clone(),
                permit: self.permit.clone(),
                supports_more_sides: true,
                ..host
            },
            quiet_ms: now_ms.saturating_sub(self.promised_ms),
            holder_answers: self.serving.map(|serving| !serving.is_empty()),
            addressee: None,
            lapses: Vec::new(),
            gaps: Vec::new(),
            is_leaving: false,
            process: 0,
            is_new: false,
            answered: Vec::new(),
        }
    }

    /// Answers another keeper.
    pub fn answer(
        &mut self,
        Report { status: asking, addressee, .. }: &Report,
        now_ms: u64,
    ) -> Option<Permit> {
        let is_meant = addressee.as_ref().is_none_or(|region| *region == self.id.region);
        self.peers().find(|peer| is_meant && peer.is_continued_by(&asking.keeper))?;
        let permit = self.permit.clone().filter(|permit| permit.suits(asking))?;
        if let Some(side) = permit.side_of(&asking.keeper).filter(|side| permit.grants(*side)) {
            let (others, own) = (self.serving.unwrap_or_default() & permit.holders(), Sides::from(side));
            (self.promised_ms, self.serving) =
                (now_ms, Some((others - own) | own.filter(|_| asking.answers_clients())));
        }
        Some(permit)
    }

    /// Answers a keeper that starts with the same journal, and asks whether it is a copy. That is no promise.
    pub fn answer_copy(&self, Report { status: asking, addressee, .. }: &Report) -> Option<Permit> {
        let is_meant = addressee.as_ref() == Some(&self.id.region);
        self.permit.clone().filter(|_| is_meant && self.id.is_continued_by(&asking.keeper))
    }

    /// Adds the answer of the keeper in `region` to those for the same request. True if the permit counts like an answer of the leader.
    ///
    /// A permit for this side needs all of its candidates. A closed side may have lost its permit while it was off, so it needs all keepers.
    pub fn count(&self, answers: &mut Answers, region: &str, permit: &Permit, present: Gate) -> bool {
        answers.0.push((region.to_owned(), permit.clone()));
        let needed = match present {
            _ if !permit.renews(&self.id) => Sides::NONE,
            Gate::Closed => permit.others(),
            _ => permit.candidates,
        };
        let has_answered = |keeper: &KeeperId| {
            keeper.is_vacant()
                || answers.0.iter().any(|(region, own)| *region == keeper.region && own == permit)
        };
        needed.iter().all(|side| permit.keepers.get(side).is_some_and(has_answered))
    }

    /// Takes a newer permit that it has not asked for. True if that counts like an answer, which it does if it closes this side or revokes.
    /// Any other tells it which timer to start before its next request.
    pub fn take_notice(&mut self, permit: &Permit) -> bool {
        let is_newer = self.permit.as_ref().is_some_and(|own| own.number < permit.number);
        if is_newer {
            self.timer_ms = self.timer_ms.or(timer_for(permit, &self.id));
        }
        let is_closing = permit.side_of(&self.id).is_some_and(|side| !permit.opens(side));
        is_newer && (is_closing || permit.grant == Grant::Revoked)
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
            self.serving = None;
        }
        self.permit = Some(permit);
    }
}

fn timer_for(permit: &Permit, keeper: &KeeperId) -> Option<u64> {
    let Grant::Timed(lasts_ms) = permit.grant else { return None };
    permit.renews(keeper).then_some(lasts_ms)
}
