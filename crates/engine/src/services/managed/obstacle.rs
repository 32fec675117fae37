//! Why a side cannot become the primary, and what a person can do about that.

use baton_plan::managed::ManagedSide;

use super::ManagedService;
use crate::managed::{Acceptance, Next, Role};
use crate::wording::Term;

/// Why a side cannot become the primary now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Obstacle {
    /// Its agent is away.
    NoAgent,
    /// Its keeper is away, or cannot confirm a permit.
    NoKeeper,
    /// A step may still act on it.
    Busy,
    /// Its `status` has not answered.
    NoAnswer,
    /// It is stopped or starting.
    NotRunning,
    /// It would lose more than the objective. `None` if the loss is unknown.
    Loss(Option<u64>),
    /// Nothing can show that the primary has stopped answering clients.
    NoFence,
    /// It has `failover: never`.
    Never,
}

impl<'a> ManagedService<'a> {
    /// Whether a side may be the primary.
    pub fn may_take_over(&self, region: &str) -> bool {
        self.primary() == Some(region) || self.file.side(region).is_some_and(|side| side.may_take_over)
    }

    /// Why a side cannot become the primary now without a person.
    pub fn obstacle(&self, region: &str) -> Option<Obstacle> {
        self.obstacle_despite(region, None)
    }

    pub(crate) fn obstacle_despite(&self, region: &str, acceptance: Option<Acceptance>) -> Option<Obstacle> {
        let side = self.record.sides.get(region)?;
        let loss_ms = self.loss_ms(region);
        let is_accepted = acceptance.is_some_and(|Acceptance(position)| side.position() >= position);
        Some(match self.role(region) {
            _ if !self.may_take_over(region) => Obstacle::Never,
            _ if !self.has_agent(region) => Obstacle::NoAgent,
            _ if side.is_changing() => Obstacle::Busy,
            None => Obstacle::NoAnswer,
            _ if !self.file.has_data() => return None,
            _ if !self.has_keeper(region) => Obstacle::NoKeeper,
            Some(Role::Stopped | Role::Starting) => Obstacle::NotRunning,
            _ if !is_accepted && loss_ms.is_none_or(|ms| Some(ms) > self.file.rpo_ms) => {
                Obstacle::Loss(loss_ms)
            }
            _ if self.unfenced(region).is_some() => Obstacle::NoFence,
            _ => return None,
        })
    }

    /// An obstacle as a sentence for people.
    pub fn describe(&self, region: &str, obstacle: Obstacle) -> String {
        let agent = self.actor(region).map_or("", |side| &side.agent);
        let failure = self.record.sides.get(region).and_then(|side| side.failure.as_ref());
        let is_silent = self.agent(region).is_some_and(|agent| !agent.live);
        match (obstacle, failure) {
            (Obstacle::NoAgent, _) if self.is_maintained(region) => {
                format!("the host in {region} is being maintained")
            }
            (Obstacle::NoAgent, _) if is_silent && self.rules.names_silent_agents() => {
                format!("the agent {agent} in {region} does not answer")
            }
            (Obstacle::NoAgent, _) => format!("{region} has no agent {agent} that takes steps"),
            (Obstacle::NoKeeper, _) => format!("{region} has no keeper that confirms the lease"),
            (Obstacle::Busy, _) => format!("a step is changing {region}"),
            (Obstacle::NoAnswer, Some(failure)) => format!("`status` fails in {region}: {}", failure.why),
            (Obstacle::NoAnswer, None) => format!("`status` has not answered in {region}"),
            (Obstacle::NotRunning, _) => {
                format!("{region} is {}", self.role(region).map_or("not running", Role::word))
            }
            (Obstacle::Loss(None), _)
                if let Some(finding) = self.incompleteness(self.primary().unwrap_or(region), region) =>
            {
                format!(
                    "it is unknown how much {region} would lose, because its last examination had the finding `{}`",
                    finding.name
                )
            }
            (Obstacle::Loss(None), _) => format!("it is unknown how much {region} would lose"),
            (Obstacle::Loss(Some(ms)), _) => {
                let rpo = self.rules.describe_duration(self.file.rpo_ms.unwrap_or(0));
                format!(
                    "{region} would lose up to {} of writes, and the {} is {rpo}",
                    self.rules.describe_duration(ms.next_multiple_of(100)),
                    Term::Rpo.text(self.rules)
                )
            }
            (Obstacle::NoFence, _) => {
                format!(
                    "Baton cannot make sure that {} takes no writes",
                    self.unfenced(region).or(self.primary()).unwrap_or_default()
                )
            }
            (Obstacle::Never, _) => format!("{region} has `failover: never`"),
        }
    }

    /// The step with which a person makes sure that a side takes no writes.
    pub fn way_to_fence(&self, region: &'a str) -> Next<'a> {
        let is_on = |server: &ManagedSide| self.can_act(server) && self.keeper_of(server).is_none();
        if self.lacks_only_keeper(region) || self.file.servers_in(region).any(is_on) {
            Next::CheckKeeper(region)
        } else {
            Next::DeclareOff(self.name, region)
        }
    }

    /// The step with which a person removes an obstacle.
    pub fn remedy(&self, region: &'a str, obstacle: Obstacle) -> Next<'a> {
        let service = self.name;
        match (obstacle, self.unfenced(region)) {
            (Obstacle::Loss(_), None) => Next::AcceptLoss(service, region),
            (Obstacle::Loss(_) | Obstacle::NoFence, Some(other)) => self.way_to_fence(other),
            (Obstacle::NoAgent, _) if !self.is_maintained(region) => match self.agent(region) {
                Some(agent) if !agent.live => Next::CheckAgent(region),
                Some(agent) if agent.drained => Next::ResumeAgent(&agent.join.instance.agent),
                _ => Next::ListAgents,
            },
            _ => Next::Show(service),
        }
    }
}
