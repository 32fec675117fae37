//! Checks whether the leases of a plan's services would let it move them without a person.

use baton_lease::{Lease, MARGIN_MS, RENEW_INTERVAL_MS};
use baton_plan::automation::{Kind, ServiceEvent, Start};
use baton_plan::duration::format;
use baton_plan::params::is_in_site;

use crate::query::leases::format_port;
use crate::readiness::scenario::Survey;
use crate::readiness::stage::Voter;
use crate::readiness_results::Problem;
use crate::state::State;

impl Survey {
    pub(super) fn check_leases(&mut self, state: &State, voters: &[Voter]) {
        for (name, lease) in state.leases().filter(|(_, lease)| lease.lasts_ms().is_some()) {
            let steps = state.plan_and_children(&self.version.plan).into_iter().flat_map(|plan| &plan.steps);
            if state.owner_of_plan(&self.scenario.plan) == Some(name) {
                self.check_voters(name, lease, voters);
                self.warnings.extend(warnings(state, name, lease));
            } else if steps
                .flat_map(|step| step.activity_changes())
                .any(|change| change.activates && change.service == name)
            {
                self.problems.extend(state.keeper_problems(name));
                self.check_permit(state, name, lease, voters);
                self.warnings.extend(warnings(state, name, lease));
            }
        }
    }

    /// The primary must keep its lease when the region of a standby is lost.
    fn check_voters(&mut self, name: &str, lease: &Lease, voters: &[Voter]) {
        let standbys =
            std::collections::BTreeSet::from_iter(lease.witnesses().iter().map(|side| lease.region(side)));
        self.problems.extend(
            standbys.into_iter().flat_map(|standby| risks(name, lease, standby, voters, self.takeover_ms)),
        );
    }

    fn check_permit(&mut self, state: &State, name: &str, lease: &Lease, voters: &[Voter]) {
        let show = format!("baton service show {name}");
        let Some((standby, lasts_ms)) = lease.witnesses().iter().next().zip(lease.timer_ms()) else {
            let what =
                format!("the lease of {name} is not timed, so a person would have to fence a lost side");
            return self.problems.push(Problem::new(what, show));
        };
        let standby = lease.region(standby);
        self.check_voters(name, lease, voters);
        let datasets = state.service(name).into_iter().flat_map(|(service, _)| &service.data);
        for copy in datasets.filter_map(|data| state.copy(data, standby)) {
            // The second margin is for the election of a new leader, whose promise begins anew.
            let worst_ms = copy.interval_ms() + lasts_ms + 2 * MARGIN_MS;
            if let Some(rpo_ms) = copy.dataset.objective_ms(&self.version.plan).filter(|ms| *ms < worst_ms) {
                let what = format!(
                    "a side that is cut off writes until its lease ends, so {} could lose {}, and the RPO is {}",
                    copy.dataset.about.name,
                    state.rules().describe_duration(worst_ms),
                    state.rules().describe_duration(rpo_ms)
                );
                self.problems.push(Problem::new(what, show.clone()));
            }
        }
    }
}

impl State {
    /// Why the loss of a site would stop a service whose primary is elsewhere.
    pub fn risks_of_loss(&self, name: &str, site: &str, voters: &[Voter], takeover_ms: u64) -> Vec<Problem> {
        let lease = self.service(name).and_then(|(_, record)| record.lease());
        lease.map(|lease| risks(name, lease, site, voters, takeover_ms)).unwrap_or_default()
    }
}

/// Without one of its candidates, only the leader renews a permit.
fn risks(name: &str, lease: &Lease, site: &str, voters: &[Voter], takeover_ms: u64) -> Vec<Problem> {
    let loses_standby = lease.witnesses().iter().any(|side| is_in_site(site, lease.region(side)));
    let Some(lasts_ms) = lease.timer_ms().filter(|_| loses_standby) else { return Vec::new() };
    let (mut all, lost) = (Vec::new(), voters.iter().filter(|voter| is_in_site(site, &voter.region)).count());
    if (voters.len() - lost) * 2 <= voters.len() {
        let what = format!(
            "the loss of {site} would stop {name}, because its lease would lose both the replica and the majority of coordinators"
        );
        all.push(Problem::new(what, "baton cluster status"));
    }
    // The last renewal is up to one interval old, and the new leader is asked up to one interval late.
    let needed_ms = (takeover_ms + 2 * RENEW_INTERVAL_MS).next_multiple_of(1000);
    if lasts_ms < needed_ms && lost > 0 {
        let what = format!(
            "the loss of {site} with the leader could stop {name}, because its lease of {} would end during the election; \
             at the coordinators' --distance, it needs `lasts: {}`",
            format(lasts_ms),
            format(needed_ms)
        );
        all.push(Problem::new(what, format!("baton service show {name}")));
    }
    all
}

fn warnings(state: &State, name: &str, lease: &Lease) -> Vec<Problem> {
    let has_trigger = state.automations.enabled(Kind::Trigger).any(|(_, one)| {
        let condition = one.automation.service_condition();
        condition.is_some_and(|condition| condition.service == name && condition.event == ServiceEvent::Down)
            && one.trigger().is_some_and(|trigger| trigger.then.start == Start::Run)
    });
    let lacks_trigger = !has_trigger || state.automations.off().is_some();
    let of_triggers = (lacks_trigger && !state.services.is_managed(name)).then(|| {
        let what = format!(
            "no trigger with `down` would start a run, but {name} stops all the same when it is cut off"
        );
        Problem::new(what, "baton trigger list")
    });
    let of_kernels =
        lease.seen().keepers.iter().flatten().filter(|status| status.can_be_flushed).map(|status| {
            let region = &status.keeper.region;
            let what = format!("a reload of the firewall in {region} opens the ports of {name} for a moment");
            Problem::new(
                what,
                format!("on the host in {region}: upgrade to Linux 6.9, or reload without `flush ruleset`"),
            )
        });
    // The keepers of a managed service learn further ports.
    let keepers = lease.seen().keepers.iter().flatten().filter(|_| !state.services.is_managed(name));
    let of_ports = keepers.flat_map(|status| {
        let region = &status.keeper.region;
        status.retained.iter().map(format_port).map(move |port| {
            Problem::new(
                format!("the keeper in {region} still fences {port} with {name}, because an earlier --protect named it"),
                format!("on the host in {region}: restart the keeper with --forget {name}={port}"),
            )
        })
    });
    of_triggers.into_iter().chain(of_kernels).chain(of_ports).collect()
}
