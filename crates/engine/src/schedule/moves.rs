//! Guard rule 15: a move waits for the services that it needs. Also lets one declaration answer the fences of all moves.

use baton_plan::plan::{Action, StepIndex};
use baton_plan::service::lock_of_service;

use crate::log::{Direction, Event};
use crate::run::step::Status;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::moves::{NewestMove, Wait};

impl Transition<'_> {
    /// Judges the needs of a queued move. True while it waits or asks.
    pub(super) fn await_needs(&mut self) -> bool {
        let wait = self.find_wait();
        if let Some(wait) = &wait {
            let reason = match wait.needs_person() {
                true => {
                    format!("{wait}; `baton run override {} --reason \"…\"` begins it anyway", self.run.id)
                }
                false => wait.to_string(),
            };
            if self.run.reason.replace(reason.clone()).as_ref() != Some(&reason) {
                self.record(Event::RunQueued { reason });
            }
        }
        self.run.services.set_wait(wait);
        self.run.services.wait().is_some()
    }

    fn find_wait(&self) -> Option<Wait> {
        let moving =
            self.run.services.moving().filter(|moving| !moving.is_overridden && !self.run.has_begun(0))?;
        let records = self.records();
        records.judge_needs(&moving.service, self.run.started.index).or_else(|| {
            let is_unattended =
                self.run.guard.confirmed_at().is_none() && self.run.services.lost_region().is_some();
            let mut moves = records.needs(&moving.service).filter_map(|need| self.services.newest_move(need));
            let has_need_returned =
                moves.any(|one| one.requested > self.run.started.index && one.to == moving.from);
            let is_doubtful = |wait: &Wait| is_unattended || matches!(wait, Wait::Down(_) | Wait::Serves(_));
            let may_be_stale = has_need_returned || moving.wait.as_ref().is_some_and(is_doubtful);
            let serves =
                records.serving(&moving.service).any(|region| moving.from.as_deref() == Some(region));
            (may_be_stale && serves).then(|| Wait::Serves(moving.service.clone()))
        })
    }

    /// Keeps the run in the record of its service, where the moves that need the service look.
    pub(super) fn note_newest_move(&mut self) {
        let run = &*self.run;
        let Some(moving) = run.services.moving() else { return };
        let known = self.services.newest_move(&moving.service);
        let holder = self.locks.holder(self.rules, &lock_of_service(&moving.service));
        let is_newest = match run.ended {
            _ if known.is_some_and(|known| known.run == run.id) => true,
            Some(ended) => {
                ended == self.at && run.has_begun(0) && known.is_none_or(|known| known.end.is_some())
            }
            None if run.is_offer() || run.not_before_wall_ms > self.at.stamp.wall_ms => false,
            None => {
                holder.is_some_and(|lock| lock.owner.run == run.id)
                    || known.is_none_or(|known| known.end.is_some())
            }
        };
        if is_newest {
            let (from, to) = (moving.from.clone(), moving.to.clone());
            let end = run.ended.filter(|_| run.status.has_ended()).map(|ended| (run.move_status(), ended));
            let newest = NewestMove {
                run: run.id.clone(),
                plan: run.plan.clone(),
                from,
                to,
                mode: run.mode,
                requested: moving.reversed.unwrap_or(run.started.index),
                end,
            };
            self.services.set_newest_move(&moving.service, newest);
        }
    }

    /// Confirms the manual fence of a move if a person has declared its region lost. True if it did.
    pub(super) fn confirm_by_declaration(&mut self, index: StepIndex) -> bool {
        let is_asked = self.run.services.moving().is_some()
            && self.run.steps[index].status == Status::AwaitingApproval
            && self.direction(index) == Direction::Do
            && matches!(&self.work(index).action, Action::Manual(manual) if manual.roles.is_empty())
            && !self.is_asked_by_guard(index)
            && !self.is_revocation(index);
        let changes = if is_asked { self.service_changes(index) } else { Vec::new() };
        let [Change { service, region, activates: false }] = &changes[..] else { return false };
        let is_off = self.records().find(service).is_some_and(|(file, _)| file.at_most.is_some())
            && self.regions().is_silent(region);
        let declared = self.lost.get(region).filter(|lost| {
            is_off
                && lost.isolated_by.is_none()
                && self.contacts.is_still_declared(region, lost)
                && lost.at.index > self.reconciliation.began.index
        });
        let Some(lost) = declared else { return false };
        self.succeed(index, Some(format!("region {region} was declared lost by {}", lost.operator).into()));
        true
    }
}
