//! What is wrong with a service whose plans people have written. It gets a health and advice, and no orders.

use baton_engine::command::{MoveRequest, MoveResult, ServiceMove};
use baton_engine::managed::{Health, Next};
use baton_engine::{RegionStatus, ServiceStatus, State};
use baton_plan::shell::quoted;

use crate::canary::Results;
use crate::concern::{Concern, concern, format_outage};

const START_BY_HAND: &str = "If you start it by hand, record that";

pub(crate) struct Handwritten<'a> {
    pub(crate) state: &'a State,
    pub(crate) name: &'a str,
    pub(crate) canary: Results<'a>,
    pub(crate) now_ms: u64,
}

impl Handwritten<'_> {
    pub(crate) fn health(&self) -> Health {
        match self.state.serves(self.name) {
            _ if self.canary.has_success() => Health::Serving,
            _ if self.canary.outage().is_some() => Health::Down,
            Some(true) => Health::Serving,
            // Only a stop on purpose begins no outage.
            Some(false) if self.state.outage_wall_ms(self.name).is_none() => Health::Paused,
            Some(false) => Health::Down,
            None => Health::Unknown,
        }
    }

    /// The regions in which it should serve.
    fn wanted(&self) -> Vec<&str> {
        self.state.service(self.name).map(|(_, record)| record.wanted_sides()).unwrap_or_default()
    }

    pub(crate) fn cause(&self) -> String {
        let mut sides = self.state.service_status(self.name).map(|status| status.regions).unwrap_or_default();
        sides.sort_by_key(|side| !self.wanted().contains(&&*side.region));
        let describe = |side: RegionStatus| match side.reason {
            _ if side.is_silent && self.wanted().contains(&&*side.region) => {
                Some(format!("{} is unreachable", side.region))
            }
            reason => Some(format!("in {}, {}", side.region, reason?)),
        };
        let found = self.canary.outage().or_else(|| sides.into_iter().find_map(describe));
        found.unwrap_or_else(|| "no side is active".to_owned())
    }

    /// The page about its canary, unless the engine calls a person by itself.
    pub(crate) fn canary_page(&self) -> Option<String> {
        let concern =
            self.canary.concerns(0, self.now_ms).into_iter().find(|concern| concern.needs_person)?;
        (!self.state.is_attended(self.name)).then_some(concern.question.text)
    }

    /// The most urgent first.
    pub(crate) fn concerns(&self) -> Vec<Concern> {
        let (state, name) = (self.state, self.name);
        let Some(status) = state.service_status(name) else { return Vec::new() };
        let outage = self.outage(&status);
        let (is_told, is_reported) = (outage.is_some(), state.has_reported_outage(name));
        let lost = outage.as_ref().and_then(|outage| outage.region.clone());
        // To record the dead side as inactive would count as a stop on purpose, and keep it out of the move.
        let own = state.problem_of_side(name, lost.as_deref().unwrap_or_default());
        let others =
            status.problems.into_iter().filter(|problem| Some(problem) != own.as_ref()).map(|problem| {
                Concern {
                    region: problem.region,
                    ..concern(is_reported && !is_told, problem.what, Next::Command(problem.next))
                }
            });
        let canary =
            self.canary.concerns(0, self.now_ms).into_iter().filter(|_| self.health() != Health::Down);
        outage.into_iter().chain(others).chain(canary).chain(self.canary.absence(state)).collect()
    }

    fn outage(&self, status: &ServiceStatus) -> Option<Concern> {
        let (state, name, health) = (self.state, self.name, self.health());
        if health == Health::Serving && state.serves(name) == Some(true) {
            return None;
        }
        let text = match health {
            Health::Paused => format!("{name} was stopped on purpose"),
            Health::Serving => format!("the canary of {name} succeeds, although {}", self.cause()),
            _ => format_outage(name, health == Health::Down, &self.cause()),
        };
        if let Some(run) = state.run_changing(name) {
            let verb = if run.calls_person() { "waits for a person" } else { "is changing it" };
            let next = Next::ShowRun(&run.id);
            return Some(concern(run.calls_person(), format!("{text}. {} {verb}", run.id), next));
        }
        let is_lost = |side: &&RegionStatus| {
            self.wanted().contains(&&*side.region) && (side.is_silent || health == Health::Down)
        };
        let lost = status.regions.iter().find(is_lost).map(|side| side.region.as_str());
        let (outlook, next) = match lost {
            _ if health == Health::Serving => return Some(concern(false, text, Next::ListAgents)),
            Some(region) => self.way_out(region),
            // The problem of the side that is in doubt has the remedy.
            None if health == Health::Unknown && !status.problems.is_empty() => return None,
            None => (START_BY_HAND.to_owned(), self.record_as_active()),
        };
        let needs_person =
            health != Health::Paused && (state.has_reported_outage(name) || !state.awaits_trigger(name));
        Some(Concern {
            region: lost.map(str::to_owned),
            ..concern(needs_person, format!("{text}. {outlook}"), next)
        })
    }

    fn record_as_active(&self) -> Next<'_> {
        Next::DeclareActive(self.name, "REGION")
    }

    /// What could take the service out of a region, and the command for that.
    fn way_out(&self, region: &str) -> (String, Next<'_>) {
        let (state, name) = (self.state, self.name);
        let wanted =
            MoveRequest { services: vec![name.into()], from: Some(region.into()), ..MoveRequest::default() };
        let has_move_plan = state.service(name).is_some_and(|(service, _)| service.move_plan.is_some());
        match state.plan_moves(&wanted).unwrap_or_default().pop() {
            Some(ServiceMove { result: MoveResult::Planned, to: Some(to), .. }) => {
                let mode = if state.serves_in(name, region) { " --mode ungraceful" } else { "" };
                (
                    format!("{to} could take over"),
                    Next::Command(format!("{}{mode}", Next::Leave(name, region))),
                )
            }
            Some(ServiceMove { result: MoveResult::Refused(why), .. }) if has_move_plan => {
                (format!("It cannot move: {why}. {START_BY_HAND}"), self.record_as_active())
            }
            _ => match state.recovery_of(name, region).filter(|_| !has_move_plan) {
                Some(recovery) => {
                    let params = recovery
                        .params
                        .iter()
                        .map(|(key, value)| format!(" --param {}", quoted(&format!("{key}={value}"))));
                    let next = format!("baton run start {}{}", recovery.plan, String::from_iter(params));
                    (format!("The plan {} would move it", recovery.plan), Next::Command(next))
                }
                None => (format!("No plan would move it. {START_BY_HAND}"), self.record_as_active()),
            },
        }
    }
}
