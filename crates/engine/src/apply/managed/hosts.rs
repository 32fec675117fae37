//! A side with data has one host, which is known by the journal of its agent.

use std::net::IpAddr;

use baton_lease::KeeperId;
use baton_plan::managed::{Managed, ManagedSide};
use baton_plan::service::Service;
use baton_plan::shell::quoted;

use crate::agents::state::RefusedAgent;
use crate::log::{AgentInstance, Join, Moment, Rejection};
use crate::services::managed::ManagedService;
use crate::state::State;

/// An agent that was refused this recently counts as still trying.
const TRYING_MS: u64 = 60_000;

fn is_at(keeper: &KeeperId, host: &str) -> bool {
    keeper.address.rsplit_once(':').is_some_and(|(at, _)| at.trim_matches(['[', ']']) == host)
}

impl State {
    /// The services with data whose side in a region has this agent, and no members.
    pub(crate) fn services_on<'a>(
        &'a self,
        agent: &'a str,
        region: &'a str,
    ) -> impl Iterator<Item = ManagedService<'a>> {
        let is_on_agent = move |file: &Managed| {
            file.side(region).is_some_and(|side| side.agent == agent)
                && file.has_data()
                && !file.has_members()
        };
        let all = self.automations.services().filter(|_| self.rules().binds_hosts());
        all.filter(move |service| service.managed.as_deref().is_some_and(is_on_agent))
            .filter_map(|service| self.records().managed(&service.about.name))
    }

    /// Why an agent may not speak for the sides of its name.
    pub fn wrong_host(&self, Join { instance, region, host, boot, .. }: &Join) -> Option<String> {
        let known = self.agents.by_name.get(&instance.agent).map(|known| &known.join);
        let is_other_host = known
            .is_some_and(|known| known.instance != *instance && known.host != *host && known.boot != *boot);
        self.services_on(&instance.agent, region).find_map(|service| {
            let name = service.name;
            if service.record.was_replaced(instance) {
                Some(format!(
                    "another host has replaced this one as the side of {name} in {region}; stop this agent, or start it with an empty --data-dir to use this host again"
                ))
            } else if is_other_host && service.has_keeper(region) {
                Some(format!(
                    "the side of {name} in {region} is on another host, whose keeper still answers; stop that keeper, or run `baton agent remove {}` if this is the right host",
                    quoted(&instance.agent)
                ))
            } else {
                None
            }
        })
    }

    /// Whether a side has moved away from the host of this keeper, which then cannot open or close its server.
    pub fn is_former_keeper(&self, name: &str, keeper: &KeeperId) -> bool {
        let side = self.service(name).and_then(|(service, _)| service.managed.as_ref()?.side(&keeper.region));
        side.is_some_and(|side| self.has_moved_away(name, side, keeper))
    }

    /// The sides to which a file gives another server, each with the journal of a keeper that stays at its old address.
    pub(crate) fn new_servers(&self, new: &Service) -> Vec<(String, Option<String>)> {
        let old = self
            .records()
            .managed(&new.about.name)
            .filter(|old| old.lease.is_some() && !old.file.has_members() && self.rules().numbers_servers());
        let Some((old, new)) = old.zip(new.managed.as_deref()) else { return Vec::new() };
        let former_keeper = |side: &ManagedSide| {
            let earlier = old.file.side(&side.region)?.value("host");
            let (lease, place) = old.lease_of(&side.region)?;
            let keeper = &lease.permit()?.keepers[place];
            (earlier != side.value("host") && is_at(keeper, earlier)).then(|| keeper.journal.clone())
        };
        let is_new =
            |side: &&ManagedSide| old.file.side(&side.region).is_none_or(|own| own.agent != side.agent);
        new.sides.iter().filter(is_new).map(|side| (side.region.clone(), former_keeper(side))).collect()
    }

    pub(crate) fn note_servers(&mut self, at: Moment, name: &str, servers: Vec<(String, Option<String>)>) {
        for (region, former_keeper) in servers {
            self.services.change_managed(at, name, None, |record| {
                record.note_server(&region, at.index);
                if let Some(side) = record.sides.get_mut(&region) {
                    side.former_keeper = former_keeper;
                }
            });
        }
    }

    /// The holder's keeper always counts, because it needs renewals.
    fn has_moved_away(&self, name: &str, side: &ManagedSide, keeper: &KeeperId) -> bool {
        let hosts = &self.access.hosts;
        let is_elsewhere = hosts
            .of_keeper(&keeper.name)
            .is_some_and(|(agent, host)| *agent != side.agent && host.address != side.value("host"));
        let record = self.service(name).and_then(|(_, record)| record.managed()?.sides.get(&side.region));
        let has_stayed = record.is_some_and(|own| own.former_keeper.as_ref() == Some(&keeper.journal));
        (has_stayed || is_elsewhere && hosts.by_name.contains_key(&side.agent))
            && self
                .services
                .lease((name, &side.region))
                .is_some_and(|(lease, own)| lease.permit().is_some_and(|permit| permit.holder != own))
    }

    /// Refuses a new side whose agent would operate one server, while clients and copies use another.
    pub(super) fn require_matching_hosts(&self, name: &str, new: &Managed) -> Result<(), Rejection> {
        let (hosts, old) = (&self.access.hosts.by_name, self.records().managed(name));
        for side in new.servers().iter().filter(|_| new.has_data()) {
            let (ManagedSide { region, agent, .. }, address) = (side, side.value("host"));
            let known = old.as_ref().and_then(|old| old.file.side(region));
            if new.has_members()
                && let Some(own) = self.agents.by_name.get(agent).filter(|own| own.join.region != *region)
            {
                return Err(Rejection::Refused(format!(
                    "`{name}` lists {agent} in {region}, but that agent is in {}; correct `agents`",
                    own.join.region
                )));
            }
            if known.is_none_or(|known| known.agent != *agent || known.value("host") != address)
                && !address.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
                && let Some(own) = hosts.get(agent).filter(|own| own.address != address)
                && let Some((other, _)) = hosts.iter().find(|(_, other)| other.address == address)
            {
                return Err(Rejection::Refused(format!(
                    "the side of `{name}` in {region} has the agent of {agent}, but the address of {other}; write `host: {}`, or name another agent",
                    own.address
                )));
            }
        }
        Ok(())
    }

    /// Refuses a file that moves a side away from a keeper which would go on speaking for it.
    pub(super) fn require_own_keepers(
        &self,
        service: &ManagedService<'_>,
        new: &Managed,
    ) -> Result<(), Rejection> {
        for side in new.sides.iter().filter(|_| !new.has_members()) {
            let (name, region, host) = (service.name, &side.region, side.value("host"));
            if service
                .file
                .side(region)
                .is_some_and(|old| old.agent != side.agent && old.value("host") != host)
                && let Some((lease, own)) =
                    service.lease_of(region).filter(|(lease, own)| !lease.is_vacant(*own))
                && let Some(keeper) = lease.keeper(own).map(|status| &status.keeper)
                && !is_at(keeper, host)
                && !self.has_moved_away(name, side, keeper)
            {
                return Err(Rejection::Refused(format!(
                    "the file gives the side of `{name}` in {region} another host, but the keeper of the old host still answers; stop the server and then the keeper there"
                )));
            }
        }
        Ok(())
    }

    /// Notes the present journal of an agent in the records of its services, which outlast the agent's own.
    pub(crate) fn note_host(&mut self, at: Moment, agent: &str) {
        let Some(Join { instance, region, .. }) = self.agents.by_name.get(agent).map(|known| &known.join)
        else {
            return;
        };
        let names = Vec::from_iter(self.services_on(agent, region).map(|service| service.name.to_owned()));
        let (instance, region, rules) = (AgentInstance::clone(instance), region.clone(), self.rules());
        for name in names {
            self.services.change_managed(at, &name, None, |record| {
                if rules.numbers_servers() && record.replaces_journal(&instance) {
                    record.note_server(&region, at.index);
                }
                record.note_journal(&instance);
            });
        }
    }

    /// Whether the log should note once more that an agent of this name was refused.
    pub fn is_refusal_due(&self, agent: &str) -> bool {
        self.agents
            .turned_away
            .get(agent)
            .is_none_or(|refused| self.stamp.time_ms >= refused.at_ms + TRYING_MS / 2)
    }

    /// One sentence for each refused agent that keeps trying to speak for a side.
    pub fn host_warnings(&self) -> Vec<String> {
        let trying = self.agents.turned_away.iter().filter(|(agent, RefusedAgent { region, at_ms, .. })| {
            self.stamp.time_ms < at_ms + TRYING_MS && self.services_on(agent, region).next().is_some()
        });
        trying
            .map(|(agent, refused)| {
                format!("an agent named {agent} keeps trying to join, and is refused: {}", refused.reason)
            })
            .collect()
    }
}
