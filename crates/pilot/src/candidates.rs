//! Which candidate would be the next primary, or what keeps the best one from that.

use baton_engine::managed::{Relation, Role};
use baton_engine::services::Obstacle;
use baton_lease::Ports;
use baton_plan::managed::Job;

use crate::facts::Facts;

/// The best side, and whether it can become the primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Takeover<'a> {
    /// It can, within the objective.
    Possible(&'a str),
    /// The regions that the primary does not serve do not reach it either.
    Unreachable(&'a str),
    Obstructed(&'a str, Obstacle),
    /// The primary has lost data, and this is the best other side. It has less, or has shown none.
    OnlyPrimary(&'a str),
    /// The file has no other side for that, or the service only follows another one.
    Nobody,
}

impl<'a> Facts<'a> {
    pub(crate) fn takeover(&self) -> Takeover<'a> {
        let (service, primary) = (&self.service, self.primary);
        let others = || self.others().filter(|region| service.may_take_over(region));
        // A primary that has lost data waits a minute for a replica, unless one with even less would take over, or all have shown less.
        let has_less = |region: &str| self.is_running(region) && self.has_less_than_primary(region);
        let is_best =
            || others().any(|region| self.is_fit(region) && has_less(region)) || others().all(has_less);
        let competes = self.has_data()
            && !service.has_all_data(primary)
            && self.is_fit(primary)
            && (self.is_overdue() || self.has_lost_data() && is_best());
        let Some(best) = others().chain(competes.then_some(primary)).min_by_key(|region| self.rank(region))
        else {
            return Takeover::Nobody;
        };
        match best {
            _ if self.is_fit(best) => Takeover::Possible(best),
            _ if !self.would_help(best) => Takeover::Unreachable(best),
            _ if service.file.beside.is_some() => Takeover::Nobody,
            _ if self.has_lost_data() && self.has_less_than_primary(best) => Takeover::OnlyPrimary(best),
            _ => Takeover::Obstructed(best, self.obstacle_for_person(best)),
        }
    }

    /// The side to which Baton may move now without a person.
    pub(crate) fn successor(&self) -> Option<&'a str> {
        match self.takeover() {
            _ if !self.condition.needs_successor() || !self.may_fail_over() => None,
            Takeover::Possible(side) if self.is_due(Job::Move, side) || self.moving().is_some() => Some(side),
            _ => None,
        }
    }

    /// Whether the old primary is the best candidate: it runs with all data. One that Baton leaves for its canary or its crashes comes last.
    pub(crate) fn should_primary_stay(&self) -> bool {
        let (service, primary) = (&self.service, self.primary);
        let is_restart_budget_spent = self.is(primary, Role::Standby) && self.is_restart_budget_spent();
        match self.failover() {
            Some((_, task)) => {
                service.is_primary_back(task) && !is_restart_budget_spent && !self.keeps_crashing()
            }
            None => {
                self.is_running(primary)
                    && self.answers(primary)
                    && service.has_all_data(primary)
                    && service.can_open(primary)
                    && !(is_restart_budget_spent && self.moving().is_none() && self.successor().is_some())
            }
        }
    }

    /// Whether Baton may replace the primary without a person. After three failovers, the canary's word is not enough.
    pub(crate) fn may_fail_over(&self) -> bool {
        let primary = self.primary;
        let is_plainly_down = match self.service.role(primary) {
            Some(Role::Stopped | Role::Standby) => true,
            _ if self.has_data() => !self.holds_permit(primary) || self.ports(primary) == Ports::RunOut,
            _ => !self.answers(primary),
        };
        self.service.file.is_automatic
            && self.missing_need().is_none()
            && (is_plainly_down || !self.is_flapping())
    }

    /// The better successor has the lower rank.
    fn rank(&self, region: &str) -> impl Ord + use<> {
        let is_fit = self.is_fit(region);
        let has_failed = is_fit && self.has_failed_promotion(region);
        (
            !is_fit,
            has_failed || matches!(self.service.spare_result(region), Some(Err(_))),
            self.side(region).position().is_none(),
            !self.answers(region),
            self.service.rank(region),
        )
    }

    fn is_fit(&self, region: &str) -> bool {
        self.service.file.beside.is_none()
            && self.service.obstacle(region).is_none()
            && self.would_help(region)
    }

    /// If both losses are unknown, the higher position is the best guess.
    fn has_less_than_primary(&self, region: &str) -> bool {
        let Some(position) = self.side(region).position() else { return true };
        let loss_ms = |region: &str| self.service.loss_ms(region).unwrap_or(u64::MAX);
        self.service.role(region).is_some()
            && loss_ms(self.primary) <= loss_ms(region)
            && Some(position) < self.side(self.primary).position()
    }

    /// A side that may have more data than this one, and that only needs to start to show it.
    pub(crate) fn stopped_rival(&self, side: &str) -> Option<&'a str> {
        self.regions().filter(|region| *region != side).find(|region| {
            let is_unmeasured = self.side(region).position().is_none();
            let may_have_more = match self.service.role(region) {
                Some(Role::Primary | Role::Standby) => false,
                Some(Role::Stopped | Role::Starting) => is_unmeasured || self.service.has_all_data(region),
                // A server that loads its data may not answer.
                None => {
                    is_unmeasured
                        && !self
                            .service
                            .lease_of(region)
                            .is_some_and(|(lease, own)| lease.is_declared_off(own))
                }
            };
            may_have_more && !self.has_just_failed(Job::Start, region)
        })
    }

    /// A person can accept the loss of a side that is stopped, because the move starts it.
    pub(crate) fn obstacle_for_person(&self, region: &str) -> Obstacle {
        match self.service.obstacle(region) {
            Some(Obstacle::NotRunning)
                if self.side(region).relation != Relation::Copy && !self.service.needs_fallback(region) =>
            {
                Obstacle::Loss(None)
            }
            obstacle => obstacle.unwrap_or(Obstacle::Loss(self.service.loss_ms(region))),
        }
    }
}
