//! The runs of a managed service: which are at work, which keep failing, and when one is due again.

use std::collections::VecDeque;

use baton_engine::managed::{Commits, EndedTask, EntryPoint, Role, SideState, Task};
use baton_plan::managed::Job;

use crate::facts::{Facts, MINUTE_MS};

const MAX_BACKOFF_MS: u64 = 30_000;
/// Runs that begin within this time of each other's end are repetitions.
const STREAK_GAP_MS: u64 = MAX_BACKOFF_MS + 10_000;
/// Crashes and moves are counted over this time.
const WINDOW_MS: u64 = 10 * MINUTE_MS;
const MAX_IN_WINDOW: usize = 3;

impl<'a> Facts<'a> {
    pub(crate) fn moving(&self) -> Option<&'a Task> {
        self.state.managed_move(self.service.name).map(|(_, task)| task)
    }

    /// The run with which Baton leaves the primary by itself, until its promotion begins.
    pub(crate) fn failover(&self) -> Option<(&'a str, &'a Task)> {
        let moving = self.state.managed_move(self.service.name);
        moving.filter(|(_, task)| task.is_automatic && task.from == self.primary && task.side != task.from)
    }

    /// Whether the promotion of the primary stands still, and no canary shows that it has had its effect.
    pub(crate) fn is_promotion_stuck(&self) -> bool {
        self.service.record.is_promoting() && self.side(self.primary).is_stuck() && !self.canary.has_success()
    }

    /// Whether the former primary has come back since this failover began, with at least the data of its successor.
    pub(crate) fn has_returned(&self, task @ Task { from, side, .. }: &Task) -> bool {
        self.former_primary(task).is_some_and(|former| {
            let is_back =
                self.is_running(from) || self.is(from, Role::Stopped) && former.restarted_ms > task.began_ms;
            is_back
                && self.answers(from)
                && self.service.record.has_lineage(from)
                && former.position() >= self.side(side).position()
        })
    }

    /// Whether the primary came back during a failover that has failed within the last minute.
    pub(crate) fn has_outlived_failover(&self) -> bool {
        let last = self.ended().iter().rfind(|one| one.task.job == Job::Move);
        let recent = last.filter(|one| one.has_failed() && self.now_ms < one.ended_ms + MINUTE_MS);
        recent.is_some_and(|EndedTask { task, .. }| {
            task.from == self.primary
                && self.former_primary(task).is_some_and(|former| former.restarted_ms > task.began_ms)
        })
    }

    /// The side that a failover leaves, if the failover ends when that side returns.
    fn former_primary(&self, task: &Task) -> Option<&'a SideState> {
        self.service.record.sides.get(&task.from).filter(|_| task.may_yield && task.from != task.side)
    }

    /// Whether `route` has succeeded for the primary and still leads there, if the service has that command.
    pub(crate) fn is_routed(&self) -> bool {
        !self.service.file.has_plan(Job::Route)
            || self.service.record.routed.as_deref() == Some(self.primary) && {
                let seen = self.service.observation(&EntryPoint::Route);
                seen.side() == Some(self.primary) && !seen.is_split
            }
    }

    /// Whether a run or an attempt is at work on a side. `route` changes no server, so it holds up only itself. `maintain` holds up no drain.
    pub(crate) fn is_busy(&self, region: &str, job: Job) -> bool {
        if job == Job::Drain {
            return self
                .service
                .record
                .tasks
                .values()
                .any(|task| task.side == region && task.job != Job::Stop);
        }
        let conflicts = |task: &Task| task.side == region && (task.job == Job::Route) == (job == Job::Route);
        self.side(region).is_changing() || self.service.record.tasks.values().any(conflicts)
    }

    /// The latest runs of a job on a side that have repeated each other, the newest first.
    pub(crate) fn streak(&self, job: Job, region: &str) -> Vec<&'a EndedTask> {
        let running = self.service.record.tasks.values().find(|task| task.job == job && task.side == region);
        let mut next_ms = running.map_or(self.now_ms, |task| task.began_ms);
        // A planned move shows that all was well, so nothing after it is a repetition.
        let since_move = self.ended().iter().rev().take_while(|one| !is_planned_move(one));
        let own = since_move.filter(|one| one.task.job == job && one.task.side == region);
        // A new primary is a new reason to follow.
        own.take_while(|one| job != Job::Follow || one.task.from == self.primary)
            .take_while(|one| {
                std::mem::replace(&mut next_ms, one.task.began_ms) <= one.ended_ms + STREAK_GAP_MS
            })
            .collect()
    }

    /// Whether a run may begin now. Each repetition waits twice as long, also after a success that has not lasted.
    pub(crate) fn is_due(&self, job: Job, region: &str) -> bool {
        let mut streak = self.streak(job, region);
        // Clients wait for this one.
        if job == Job::Synchronize && self.commits() == Some(Commits::Blocked) {
            streak = streak.into_iter().take_while(|one| one.failure.is_some()).collect();
        }
        let backoff_ms = (500_u64 << streak.len().min(8)).min(MAX_BACKOFF_MS);
        self.service.file.has_job(job)
            && (self.service.has_agent(region) || matches!(job, Job::Drain | Job::Admit))
            && !self.is_busy(region, job)
            && streak.first().is_none_or(|last| self.now_ms >= last.ended_ms + backoff_ms)
    }

    pub(crate) fn has_just_failed(&self, job: Job, region: &str) -> bool {
        self.streak(job, region).first().is_some_and(|last| last.has_failed())
    }

    /// The first failure is a fact about one process of the server, so a restart gives it another try.
    pub(crate) fn has_failed_promotion(&self, region: &str) -> bool {
        match self.streak(Job::Move, region)[..] {
            [only] => only.has_failed() && self.side(region).restarted_ms <= only.task.began_ms,
            _ => self.has_just_failed(Job::Move, region),
        }
    }

    /// Whether Baton has brought a copy up twice in a row, since a person last restarted it. That is forgotten like any repetition.
    pub(crate) fn has_just_crashed_twice(&self, region: &str) -> bool {
        let turn = self.ended().iter().rfind(|one| one.task.is_for_restart && one.task.side == region);
        let is_since_restart = |task: &Task| turn.is_none_or(|turn| turn.task.began_ms < task.began_ms);
        [Job::Start, Job::Follow].into_iter().any(|job| {
            let mut repairs = self.streak(job, region);
            repairs.retain(|one| {
                one.failure.is_none() && is_since_restart(&one.task) && one.task.from != region
            });
            // A copy also follows anew without having stopped, as after a restart of its primary.
            repairs.len() >= 2 && self.side(region).restarted_ms >= repairs[0].task.began_ms
        })
    }

    fn ended(&self) -> &'a VecDeque<EndedTask> {
        &self.service.record.ended
    }

    /// Whether three of these runs had ended within the ten minutes up to this time.
    fn happens_often(&self, at_ms: u64, counts: impl Fn(&EndedTask) -> bool) -> bool {
        let recent =
            self.ended().iter().filter(|one| (one.ended_ms..one.ended_ms + WINDOW_MS).contains(&at_ms));
        recent.filter(|one| counts(one)).count() >= MAX_IN_WINDOW
    }

    /// Whether Baton has moved the service three times in ten minutes. One that is `beside` another only follows that.
    pub(crate) fn is_flapping(&self) -> bool {
        self.service.file.beside.is_none() && self.happens_often(self.now_ms, is_failover)
    }

    /// Whether the failover before the last one was already the third in ten minutes.
    pub(crate) fn has_flapped_before(&self) -> bool {
        let before = self.ended().iter().rev().filter(|one| is_failover(one)).nth(1);
        before.is_some_and(|before| self.happens_often(before.ended_ms, is_failover))
    }

    /// Whether Baton has started the primary three times in ten minutes.
    pub(crate) fn keeps_crashing(&self) -> bool {
        self.happens_often(self.now_ms, |EndedTask { task, .. }| {
            task.job == Job::Start && task.side == self.primary && task.from == self.primary
        })
    }
}

fn is_failover(EndedTask { task, failure, .. }: &EndedTask) -> bool {
    task.job == Job::Move && task.is_automatic && task.from != task.side && failure.is_none()
}

fn is_planned_move(EndedTask { task, failure, .. }: &EndedTask) -> bool {
    task.job == Job::Move && !task.is_automatic && failure.is_none()
}
