//! Describes the lease of a service, for people, for the leader and for forecasts.

use std::net::SocketAddr;

use baton_lease::{
    Coverage, Fault, Grant, Lease, Observation, Permit, Ports, Promises, Side, Status, WATCH_MARK, region_of,
};
use baton_plan::duration::describe;
use baton_plan::plan::LeaseChange;

use crate::command::Command;
use crate::log::Stamp;
use crate::managed::Role;
use crate::readiness_results::Problem;
use crate::services::leases::{misses, unprotected_address};
use crate::services::state::Activity;
use crate::state::State;

impl State {
    /// The lease of a service, unless the state may be an old copy, which must permit nothing.
    pub fn trusted_lease(&self, name: &str) -> Option<&Lease> {
        if self.reconciliation.unconfirmed.is_some() {
            return None;
        }
        self.services.by_name().get(name)?.lease()
    }

    /// The name by which keepers know the lease of a service. No keeper can take that of a watched service for one that it must enforce.
    pub fn lease_name(&self, service: &str) -> String {
        match self.services.by_name().get(service).and_then(|record| record.present_watch()) {
            Some(watch) => format!("{service}{WATCH_MARK}{}", watch.epoch),
            None => service.to_owned(),
        }
    }

    /// The service whose lease has this name now.
    pub fn leased_service<'a>(&self, lease_name: &'a str) -> Option<&'a str> {
        let (service, epoch) = lease_name.split_once(WATCH_MARK).unwrap_or((lease_name, ""));
        let watch = self.services.by_name().get(service)?.present_watch();
        (watch.map(|watch| watch.epoch) == epoch.parse().ok()).then_some(service)
    }

    /// The [trusted lease](State::trusted_lease) that keepers know by this name.
    pub fn named_lease(&self, lease_name: &str) -> Option<&Lease> {
        self.trusted_lease(self.leased_service(lease_name)?)
    }

    /// The answer to a keeper that was away when its service began to be watched. It opens a server that cannot be a second primary.
    pub fn late_release(&self, name: &str, status: &Status, now: Stamp) -> Option<Permit> {
        let service =
            self.managed(name, now).filter(|service| service.file.is_watched && status.has_permit())?;
        // A server that is stopped now may start as a primary.
        let (own, is_replica) =
            (region_of(&status.keeper.region), |region: &str| service.role(region) == Some(Role::Standby));
        let is_harmless = is_replica(own)
            || service.file.sides.iter().all(|side| side.region == own || is_replica(&side.region));
        status
            .permit
            .as_ref()
            .filter(|_| is_harmless && self.trusted_lease(name).is_some())
            .map(Permit::released)
    }

    /// The services that have a lease, each with its lease.
    pub fn leases(&self) -> impl Iterator<Item = (&str, &Lease)> {
        self.services.by_name().iter().filter_map(|(name, record)| Some((name.as_str(), record.lease()?)))
    }

    /// Whether a side has an agent, and copies that could take over without a question.
    pub fn can_take_over(&self, name: &str, region: &str, now_wall_ms: i64) -> bool {
        let datasets = self.service(name).into_iter().flat_map(|(service, _)| &service.data);
        let mut copies =
            datasets.filter_map(|data| self.copy(data, region)).filter(|copy| copy.copy.behind.is_some());
        self.agents.has_live_in(region)
            && copies.all(|copy| copy.status(now_wall_ms).is_ready)
            && self.lagging_datasets(name, region).next().is_none()
    }

    /// Whether the check has denied a side whose server listens again. A quick answer keeps `down` from firing.
    pub fn may_have_restarted(&self, name: &str, region: &str) -> bool {
        self.services.side(name, region).is_some_and(|side| side.history.health == Ports::Serving)
            && self.records().down_since_ms(name, region).is_some()
    }

    /// The permit of a service in a few words.
    pub fn describe_lease(&self, name: &str) -> Option<String> {
        let lease = self.service(name)?.1.lease()?;
        let Some(permit) = lease.permit() else { return Some("not granted yet".to_owned()) };
        let holder = lease.region(permit.holder);
        let terms = match (permit.grant, lease.timer_ms()) {
            (Grant::Released, _) => "being removed".to_owned(),
            (Grant::Revoked, _) => format!("revoked from {holder}"),
            _ if lease.health(permit.holder) == Ports::RunOut => format!("has expired in {holder}"),
            (_, Some(ms)) => format!("held by {holder}, for {} at a time", describe(ms)),
            (_, None) if let [other] = Vec::from_iter(permit.others().iter())[..] => {
                format!("held by {holder}, and does not expire until {} can take over", lease.region(other))
            }
            (_, None) => format!("held by {holder}, and does not expire until another side can take over"),
        };
        let terms = if self.is_watched(name) { format!("not enforced; {terms}") } else { terms };
        let retained = lease.seen().keepers.iter().flatten().flat_map(|status| {
            let region = &status.keeper.region;
            status.retained.iter().map(move |port| format!("; {region} also protects {}", format_port(port)))
        });
        Some(terms + &String::from_iter(retained))
    }

    /// What is wrong with the keepers of a service.
    pub fn keeper_problems(&self, name: &str) -> Vec<Problem> {
        let Some(lease) = self.service(name).and_then(|(_, record)| record.lease()) else {
            return Vec::new();
        };
        let problem = |side: Side| {
            Some(Problem {
                region: Some(lease.region(side).to_owned()),
                ..self.keeper_problem(name, lease, side)?
            })
        };
        if let Some(permit) = lease.foreign_permit() {
            let sides = Vec::from_iter(permit.names().cloned()).join(", ");
            let what = format!("the keepers of {name} have a later lease, for the sides {sides}");
            return vec![Problem::new(what, "apply the file with these sides: baton apply FILE")];
        }
        lease.sides().iter().filter_map(problem).collect()
    }

    fn keeper_problem(&self, name: &str, lease: &Lease, side: Side) -> Option<Problem> {
        let (own, health) = (lease.region(side), lease.health(side));
        let is_active = self.services.side(name, own)?.activity == Activity::Active;
        let set = format!("baton service set {name} {own} {} --reason \"…\"", Activity::of(is_active).word());
        let region = &lease.names()[side];
        let on_host = format!("on the host in {region}: systemctl status baton-keeper");
        let Some(status) = &lease.seen().keepers[side] else {
            if let Some(problem) = self.host_problem(name, region) {
                return Some(problem);
            }
            let first = self.keeper_command(name, region).filter(|_| lease.is_vacant(side));
            let next = first.map_or(on_host, |command| format!("on the host in {region}: {command}"));
            return Some(Problem::new(format!("the leader hears no keeper of {name} in {region}"), next));
        };
        let missed = (lease.sides() - side).iter().find(|other| misses(lease, status, *other));
        let (what, next) = if lease.names().len() > 2 && !status.supports_more_sides {
            let what = format!("the keeper in {region} supports only two sides, and {name} has more");
            (what, format!("on the host in {region}: upgrade Baton, and restart the keeper"))
        } else if !lease.is_bound(status) {
            let address = &status.keeper.address;
            (
                format!(
                    "the keeper of {name} at {address} has a new journal or name; confirm that it replaces the one in {region}. If that host was cloned, the clone may have commits that Baton has never seen"
                ),
                set,
            )
        } else if let Some(fault) = &status.fault {
            let why = match fault {
                Fault::Journal(error) => error,
                _ => "read its log",
            };
            (format!("the keeper in {region} cannot confirm a lease, so {name} cannot move: {why}"), on_host)
        } else if let Coverage::Misses(address) = lease.coverage(side) {
            (
                format!(
                    "{name} also listens at {address} in {region}, which its keeper does not protect, so a person would have to fence it"
                ),
                format!(
                    "on the host in {region}: restart the keeper with --protect {name}={}",
                    address.port()
                ),
            )
        } else if let Coverage::Forwarded(address) = lease.coverage(side) {
            (
                format!(
                    "{} in {region} leads to a container or another port, which the keeper cannot protect, so a person would have to fence {name}",
                    format_port(&address)
                ),
                format!(
                    "on the host in {region}: run the server and the keeper in one network, and protect the server's own port"
                ),
            )
        } else if let Some(address) = self.unprotected_address(name, status) {
            (
                format!(
                    "the keeper in {region} does not protect {address}, where {name} is; correct its --protect"
                ),
                on_host,
            )
        } else if let Some(peer) = missed.and_then(|other| lease.member_keeper(other)) {
            let (address, other) = (&peer.keeper.address, &peer.keeper.region);
            let what = match lease.names().len() {
                2 => format!(
                    "the keeper in {region} does not reach the other at {address}, so {name} depends on the coordinators"
                ),
                _ => {
                    format!("the keeper of {name} in {region} does not reach the one in {other} at {address}")
                }
            };
            (what, on_host)
        } else if self.is_being_moved(name) || self.services.is_managed(name) {
            return None;
        } else if is_active && matches!(health, Ports::Closed | Ports::Following) {
            (format!("{name} is active in {region}, but has no lease there"), set)
        } else if health == Ports::Closed && self.records().active(name).next().is_some() {
            let rebuild = self.plans_changing(name).into_iter().filter(|plan| self.only_rejoins(plan));
            let next = rebuild.map(|plan| format!("baton run start {plan}")).next();
            let what =
                format!("{name} is fenced in {region} until a step with `follows` has made it a replica");
            (what, next.unwrap_or_else(|| "baton plan list".to_owned()))
        } else if !status.is_listening {
            (
                format!("no server listens on a port that the keeper of {name} in {region} protects"),
                format!("on the host in {region}: check the server, and the keeper's --protect"),
            )
        } else {
            return None;
        };
        Some(Problem::new(what, next))
    }

    /// The command that starts the keeper of a side of a managed service. A host that has joined has one already.
    pub fn keeper_command(&self, name: &str, region: &str) -> Option<String> {
        let side = self.service(name)?.0.managed.as_ref()?.side(region)?;
        (!self.access.hosts.by_name.contains_key(&side.agent)).then(|| side.keeper_command(name))
    }

    /// A side whose host has left, or was replaced by one with another address.
    fn host_problem(&self, name: &str, region: &str) -> Option<Problem> {
        let (side, hosts) =
            (self.service(name)?.0.managed.as_ref()?.side(region)?, &self.access.hosts.by_name);
        self.services
            .lease((name, region))
            .filter(|(lease, side)| lease.is_vacant(*side) && !hosts.is_empty())?;
        let (agent, wanted) = (&side.agent, side.value("host"));
        match hosts.get(agent) {
            Some(host) if host.address != wanted => Some(Problem::new(
                format!("{agent} has the address {}, and {name} has its side at {wanted}", host.address),
                "baton apply FILE",
            )),
            None if !self.agents.by_name.contains_key(agent) => Some(Problem::new(
                format!("{name} has no host in {region}; let one join, and apply the file again"),
                "baton host invite",
            )),
            _ => None,
        }
    }

    fn only_rejoins(&self, plan: &str) -> bool {
        let steps = self.newest_version(plan).into_iter().flat_map(|version| &version.plan.steps);
        let mut changes = steps.flat_map(|step| &step.service_changes.0);
        changes.clone().all(|change| !change.activates)
            && changes.any(|change| change.lease == Some(LeaseChange::Follows))
    }

    /// A `host` and `port` at which a dataset measures the keeper's side, and which the keeper would leave open.
    fn unprotected_address(&self, name: &str, status: &Status) -> Option<String> {
        let region = region_of(&status.keeper.region);
        let of_data = self.service(name)?.0.data.iter().find_map(|data| {
            unprotected_address(&self.dataset(data)?.0.copies.get(region)?.behind.as_ref()?.params, status)
        });
        of_data.or_else(|| self.records().managed(name)?.unprotected_address(region))
    }

    /// For a played run: the next news about leases, if keepers answer at once, apart from those in lost regions.
    pub fn foresee_leases(&self, is_lost: impl Fn(&str) -> bool) -> Vec<Command> {
        let commands = self.leases().filter_map(|(name, lease)| {
            let seen = foresee(lease, &is_lost).filter(|seen| seen != lease.seen())?;
            Some(Command::ObserveLease { service: name.to_owned(), seen: Box::new(seen), closed_for_ms: 0 })
        });
        commands.collect()
    }
}

/// A protected port as it is written in `--protect`.
pub(crate) fn format_port(address: &SocketAddr) -> String {
    if address.ip().is_unspecified() { address.port().to_string() } else { address.to_string() }
}

fn foresee(lease: &Lease, is_lost: impl Fn(&str) -> bool) -> Option<Observation> {
    let (permit, mut seen) = (lease.permit()?, lease.seen().clone());
    for (side, keeper) in seen.keepers.iter_mut().enumerate() {
        keeper.take_if(|status| is_lost(lease.region(side)) || !lease.is_bound(status));
        keeper
            .iter_mut()
            .for_each(|status| (status.permit, status.is_open) = (Some(permit.clone()), permit.opens(side)));
    }
    (seen.number, seen.holder_answers) =
        (permit.number, seen.keepers[permit.holder].as_ref().map(|status| status.is_open));
    seen.promises = match permit.grant {
        _ if seen.holder_answers.is_some()
            || lease.witnesses().iter().all(|side| seen.keepers[side].is_none()) =>
        {
            Promises::Running
        }
        Grant::Revoked => Promises::Over,
        _ => Promises::RunOut,
    };
    Some(seen)
}
