//! Describes a service and its problems for people.

use std::collections::BTreeMap;

use baton_lease::Ports;
use baton_plan::Plan;
use baton_plan::automation::Kind;
use baton_plan::service::{Service, lock_of_service};

use crate::plans::kind::PlanKind;
use crate::readiness_results::Problem;
use crate::run::intent::changed_services;
use crate::run::scope;
use crate::run::state::Run;
use crate::services::standing::{Records, Regions, Serves};
use crate::services::state::{Activity, Doubt, ServiceState, Side};
use crate::state::State;

/// A service as it is now.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServiceStatus {
    /// In the order of its file.
    pub regions: Vec<RegionStatus>,
    /// What a person should look at.
    pub problems: Vec<Problem>,
}

/// A service in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RegionStatus {
    /// The region.
    pub region: String,
    /// `active`, `inactive` or `unknown`.
    pub state: &'static str,
    /// Whether it is active, or `None` if that is unknown.
    pub is_active: Option<bool>,
    /// Why it is unknown, or inactive only for now.
    pub reason: Option<String>,
    /// Whether the region has stopped answering.
    pub is_silent: bool,
}

impl State {
    /// A service as it is now.
    pub fn service_status(&self, name: &str) -> Option<ServiceStatus> {
        let (service, record) = self.service(name)?;
        let facts = self.regions();
        let status = |region: &String| {
            let side = record.sides.get(region)?;
            let activity = facts.activity(region, side);
            Some(RegionStatus {
                region: region.clone(),
                state: activity.word(),
                is_active: (!matches!(activity, Activity::Unknown(_)))
                    .then_some(*activity == Activity::Active),
                reason: self.describe_side(region, side).filter(|_| record.managed().is_none()),
                is_silent: facts.is_silent(region) && side.history.health != Ports::Serving,
            })
        };
        let regions: Vec<RegionStatus> = service.regions.iter().filter_map(status).collect();
        let mut problems =
            Vec::from_iter(service.regions.iter().filter_map(|region| self.problem_of_side(name, region)));
        for RegionStatus { region, .. } in regions.iter().filter(|one| !one.is_silent) {
            problems.extend(record.sides[region].history.check_failure.as_ref().map(|why| {
                let what = format!("the check of {name} in {region} gives no answer: {why}");
                Problem { region: Some(region.clone()), ..Problem::new(what, "baton agent list") }
            }));
        }
        problems.extend(self.keeper_problems(name));
        problems.extend(self.missing_parts(name));
        let active =
            Vec::from_iter(regions.iter().filter(|one| one.is_active == Some(true)).map(|one| &*one.region));
        if let Some(most) = service.at_most.filter(|most| active.len() > *most as usize) {
            let what = format!("{name} is active in {}, but its limit is {most}", active.join(", "));
            let next = format!("baton service set {name} REGION inactive --reason \"…\"");
            problems.push(Problem::new(format!("{what}. Stop one side, and record that"), next));
        }
        // The pilot describes a service that serves nowhere.
        let serving = Vec::from_iter(self.records().serving(name));
        if let Some(least) = service.at_least.filter(|least| (1..*least as usize).contains(&serving.len())) {
            let what = format!("{name} serves only in {}, but needs {least} regions", serving.join(", "));
            problems.push(Problem::new(what, "baton ready"));
        }
        Some(ServiceStatus { regions, problems })
    }

    /// Whether a side of a service serves by its record and its lease. `None` if Baton cannot tell.
    pub fn serves(&self, name: &str) -> Option<bool> {
        let (regions, sides) = (self.regions(), &self.service(name)?.1.sides);
        let answers = Vec::from_iter(sides.iter().map(|(region, side)| regions.serves(region, side)));
        let serves = answers.contains(&Serves::Yes);
        (serves || !answers.contains(&Serves::CannotTell)).then_some(serves)
    }

    /// Whether a service serves in this region.
    pub fn serves_in(&self, name: &str, region: &str) -> bool {
        self.services
            .side(name, region)
            .is_some_and(|side| self.regions().serves(region, side) == Serves::Yes)
    }

    /// Whether the newest move of a service has not ended.
    pub fn is_moving(&self, name: &str) -> bool {
        self.services.newest_move(name).is_some_and(|newest| newest.end.is_none())
    }

    /// When the outage of a service with handwritten plans began, Unix milliseconds.
    pub fn outage_wall_ms(&self, name: &str) -> Option<i64> {
        let since_ms = self.service(name)?.1.outage?.since_ms;
        Some(self.stamp.wall_ms.saturating_sub_unsigned(self.stamp.time_ms.saturating_sub(since_ms)))
    }

    /// Whether the engine calls a person for this service by itself, or a run is moving it.
    pub fn is_attended(&self, name: &str) -> bool {
        self.service(name).is_some_and(|(_, record)| record.outage.is_some()) || self.is_being_moved(name)
    }

    /// Whether the engine has called a person about the outage of a service with handwritten plans.
    pub fn has_reported_outage(&self, name: &str) -> bool {
        self.service(name).and_then(|(_, record)| record.outage).is_some_and(|outage| outage.is_reported)
    }

    /// The run that changes a service with handwritten plans, or waits for its turn to move it.
    pub fn run_changing(&self, name: &str) -> Option<&Run> {
        let holder = self.locks.holder(self.rules(), &lock_of_service(name));
        let moves = |run: &Run| run.services.moving().is_some_and(|one| one.service == name);
        let holding = holder.and_then(|lock| self.runs.get(&lock.owner.run)).map(|run| &**run);
        holding.or_else(|| self.active_runs().find(|run| moves(run) && !run.is_offer()).map(|run| &**run))
    }

    /// Whether an enabled trigger could start a plan that changes a service, and none has asked a person instead.
    pub fn awaits_trigger(&self, name: &str) -> bool {
        let plans = self.plans_changing(name);
        let mut triggers = self.automations.enabled(Kind::Trigger).filter_map(|(_, one)| one.trigger());
        let has_asked = self.active_runs().any(|run| run.is_offer() && plans.contains(&run.plan));
        self.automations.off().is_none()
            && !has_asked
            && triggers.any(|trigger| plans.contains(&trigger.then.plan))
    }

    /// The services that a run changes.
    pub fn services_of<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = &'a str> {
        changed_services(run, &self.plans).into_iter().chain(self.owner_of_plan(&run.plan))
    }

    /// The plans and the services that the file of a service names, and that are not registered.
    pub fn missing_parts(&self, name: &str) -> Vec<Problem> {
        let Some((service, _)) = self.service(name) else { return Vec::new() };
        let plans =
            service.plans().filter(|plan| self.newest_version(plan).is_none()).map(|plan| ("plan", plan));
        let needs =
            service.needs.iter().filter(|need| self.service(need).is_none()).map(|need| ("service", need));
        let problem = |(kind, other)| {
            Problem::new(
                format!("{name} needs {kind} {other}, which is not registered"),
                format!("baton {kind} list"),
            )
        };
        plans.chain(needs).map(problem).collect()
    }

    /// The values that conditions read as `services.NAME.regions`.
    pub fn service_facts(&self, name: &str) -> Option<BTreeMap<String, String>> {
        let sides = self.service(name)?.1.sides.iter();
        Some(
            sides
                .map(|(region, side)| {
                    (region.clone(), self.regions().activity(region, side).word().to_owned())
                })
                .collect(),
        )
    }

    /// What people must know when they delete a service.
    pub fn service_deletion_warnings(&self, name: &str) -> Vec<String> {
        if self.services.is_managed(name) {
            return Vec::new();
        }
        let uses =
            |plan: &Plan| plan.services_in_defaults().chain(plan.changed_services()).any(|one| one == name);
        let newest = self.plans.values().filter_map(|history| Some(&history.version(None)?.plan));
        let users =
            newest.filter(|plan| !PlanKind::of(&plan.name).is_internal() && plan.sections().any(uses));
        let users = Vec::from_iter(users.map(|plan| plan.name.as_str())).join(", ");
        let of_plans = (!users.is_empty())
            .then(|| format!("these plans cannot run until it is registered again: {users}"));
        of_plans.into_iter().chain(self.moved_side_warnings(name)).collect()
    }

    /// What the record of a service knows, and its file does not.
    pub fn moved_side_warnings(&self, name: &str) -> Vec<String> {
        let Some((service, record)) = self.service(name) else { return Vec::new() };
        let of_regions = record.sides.iter().filter_map(|(region, side)| {
            let in_file = if service.active.contains(region) { Activity::Active } else { Activity::Inactive };
            let recorded = self.regions().activity(region, side);
            let advice = "correct `active` before you register the file again";
            (*recorded != in_file)
                .then(|| format!("it was {} in {region}, unlike in its file; {advice}", recorded.word()))
        });
        of_regions.collect()
    }

    /// The plans whose newest version changes a service, also in `finally`.
    pub fn plans_changing(&self, name: &str) -> Vec<String> {
        let changing = self.plans.linked().filter(|version| {
            let finally = version.plan.finally.0.iter().flat_map(|finally| &finally.steps);
            let steps = version.changing.iter().map(|index| &version.plan.steps[*index]).chain(finally);
            steps.flat_map(|step| &step.service_changes.0).any(|change| change.service == name)
                && !PlanKind::of(&version.plan.name).is_internal()
        });
        let generated = self.service(name).into_iter().flat_map(|(service, _)| service.generated_plans());
        changing.map(|version| &version.plan).chain(generated).map(|plan| plan.name.clone()).collect()
    }

    pub(super) fn is_being_moved(&self, name: &str) -> bool {
        let holder = self.locks.holder(self.rules(), &lock_of_service(name));
        holder.and_then(|lock| self.runs.get(&lock.owner.run)).is_some_and(|run| !run.calls_person())
    }

    /// An unknown region is a problem, unless a step is changing it right now.
    pub fn problem_of_side(&self, name: &str, region: &str) -> Option<Problem> {
        let side = self.services.side(name, region)?;
        match self.regions().activity(region, side) {
            Activity::Active | Activity::Inactive => return None,
            Activity::Unknown(Doubt::Attempt { .. }) if self.is_being_moved(name) => return None,
            Activity::Unknown(_) => {}
        }
        let what = format!(
            "it is unknown whether {name} is active in {region}: {}",
            self.describe_side(region, side)?
        );
        let next = format!("baton service set {name} {region} active|inactive --reason \"…\"");
        Some(Problem { region: Some(region.to_owned()), ..Problem::new(what, next) })
    }

    fn describe_side(&self, region: &str, side: &Side) -> Option<String> {
        Some(match &side.activity {
            Activity::Inactive => return None,
            _ if self.regions().is_isolated(region, side) => {
                "only while the region is isolated or lost; nothing has deactivated the service there"
                    .to_owned()
            }
            Activity::Active => match side.history.health {
                Ports::Unheard => "its keeper is not heard, so its ports may be fenced",
                Ports::Down => "its keeper says that clients reach no server",
                Ports::RunOut => "its lease has expired, so its ports are fenced",
                Ports::Closed | Ports::Following => "it has no lease",
                _ => return None,
            }
            .to_owned(),
            Activity::Unknown(Doubt::Attempt { run, step, .. }) => {
                let known = self.runs.get(run).filter(|_| self.active.contains(run));
                let step =
                    known.map_or_else(|| "a step".to_owned(), |run| scope::name(run, &self.plans, *step));
                format!("{step} of {run} has begun to change it, and has not succeeded")
            }
            Activity::Unknown(Doubt::Returned) if side.history.is_fenced_by_hand => {
                "its agent has returned since a person stopped the service there".to_owned()
            }
            Activity::Unknown(Doubt::Returned) => {
                "the region is no longer isolated or lost, and nothing has deactivated the service there"
                    .to_owned()
            }
            Activity::Unknown(Doubt::Drift { .. }) if side.history.has_relapsed => {
                "its check found it active, against the record, and now finds it inactive".to_owned()
            }
            Activity::Unknown(Doubt::Drift { found_active }) => {
                format!("its check found it {}, against the record", Activity::of(*found_active).word())
            }
            Activity::Unknown(Doubt::Restored { .. }) => "the cluster was restored from a backup".to_owned(),
        })
    }
}

impl State {
    /// The file and the record of a service.
    pub fn service(&self, name: &str) -> Option<(&Service, &ServiceState)> {
        self.records().find(name)
    }

    pub(crate) fn records(&self) -> Records<'_> {
        let State { automations, services, locks, datasets, .. } = self;
        Records {
            automations,
            services,
            regions: self.regions(),
            locks,
            datasets,
            rules: self.rules(),
            now: self.stamp,
        }
    }

    /// The names of all services, in order.
    pub fn service_names(&self) -> impl Iterator<Item = &str> {
        self.services.by_name().keys().map(String::as_str)
    }

    pub(crate) fn regions(&self) -> Regions<'_> {
        let restored = self.reconciliation.began.index;
        Regions { lost: &self.lost, contacts: &self.contacts, agents: &self.agents, restored }
    }
}
