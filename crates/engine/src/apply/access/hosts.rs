//! Lets hosts join, and takes them out with their agents, keepers, coordinators and certificates.

use baton_lease::Lease;
use baton_plan::managed::Managed;

use crate::access::hosts::{Applicant, Host, HostChange, keeper_name, root_name};
use crate::log::{Answer, Moment, Rejection, Reply};
use crate::state::State;

/// A coordinator's host signs the login of root itself, so that name stays revoked for as long as any issuer lasts.
const ISSUER_LIFETIME_S: i64 = 5 * 366 * 86_400;

fn refuse<T>(why: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::Refused(why.into()))
}

impl State {
    pub(super) fn change_hosts(&mut self, at: Moment, change: &HostChange) -> Reply {
        match change {
            HostChange::Invite(digest, invitation) => {
                let invitations = &mut self.access.hosts.invitations;
                invitations.retain(|_, one| one.until_wall_ms > at.stamp.wall_ms);
                invitations.insert(digest.clone(), invitation.clone());
            }
            HostChange::Join(applicant) => {
                let (name, host) = self.admit_host(applicant, at.stamp.wall_ms)?;
                let hosts = &mut self.access.hosts;
                hosts.is_forming |= hosts.invitations.remove(&applicant.digest).is_some() && applicant.founds;
                hosts.by_name.insert(name, host);
            }
            HostChange::Leave(name) => self.remove_host(at, name, true)?,
            HostChange::Retire(name) => self.remove_host(at, name, false)?,
            HostChange::Formed => self.access.hosts.is_forming = false,
        }
        Ok(Answer::Done)
    }

    /// The name and the record that an applicant would get, or has got before.
    ///
    /// # Errors
    /// Why it may not join.
    pub fn admit_host(
        &self,
        Applicant { digest, name, host, founds }: &Applicant,
        now_ms: i64,
    ) -> Result<(String, Host), Rejection> {
        let hosts = &self.access.hosts;
        if let Some((name, known)) = hosts.claimed(&host.claim) {
            return Ok((name.clone(), known.clone()));
        }
        let Some(invitation) = hosts.invitations.get(digest).filter(|one| one.until_wall_ms > now_ms) else {
            return refuse(
                "this invitation was used already, or its time is over; make another one with `baton host invite`",
            );
        };
        let is_free =
            |name: &String| !hosts.by_name.contains_key(name) && !self.agents.by_name.contains_key(name);
        let name = name
            .clone()
            .or_else(|| (1..u32::MAX).map(|number| format!("{}-{number}", host.region)).find(is_free))
            .unwrap_or_default();
        if !is_free(&name) {
            return refuse(format!(
                "the name {name} is in use; choose another --name, or run `baton host retire {name}` if that host is dead"
            ));
        } else if let Some((other, _)) = hosts.by_name.iter().find(|(_, other)| other.address == host.address)
        {
            return refuse(format!(
                "the host {other} has the address {} already; if this host replaces it, run `baton host retire {other}` first",
                host.address
            ));
        }
        let coordinators = hosts.by_name.iter().filter(|(_, other)| other.coordinator.is_some());
        let neighbours = Vec::from_iter(
            coordinators.clone().filter(|(_, other)| other.site == host.site || other.region == host.region),
        );
        if invitation.issuer.is_some()
            && let Some((other, _)) = neighbours.first()
            && 2 * neighbours.len() >= coordinators.clone().count()
        {
            return refuse(format!(
                "{other} has a coordinator in the same region or site, whose loss would then stop the cluster; use this invitation elsewhere, and join here with one from `baton host invite`"
            ));
        }
        let ids = coordinators
            .filter_map(|(_, other)| Some(other.coordinator.as_ref()?.0))
            .chain(self.retired.iter().copied());
        let coordinator = host.coordinator.clone().filter(|_| invitation.issuer.is_some());
        let coordinator = coordinator.map(|(highest, address)| {
            (if *founds { highest } else { ids.fold(highest, u64::max).saturating_add(1) }, address)
        });
        Ok((name, Host { coordinator, issuer: invitation.issuer.clone(), ..host.clone() }))
    }

    /// The region of a host that can be taken out, and the services that lose a side with it.
    ///
    /// # Errors
    /// Why it must stay.
    pub fn check_host_removal(
        &self,
        name: &str,
        is_leaving: bool,
    ) -> Result<(String, Vec<String>), Rejection> {
        let agent = self.agents.by_name.get(name);
        let region = self
            .access
            .hosts
            .by_name
            .get(name)
            .map(|host| &host.region)
            .or(agent.map(|agent| &agent.join.region));
        let region = region.ok_or_else(|| {
            Rejection::NotFound(format!("the cluster has no host `{name}`; `baton host list` shows them"))
        })?;
        let has_member = |file: &Managed| file.members.iter().any(|member| member.agent == name);
        if let Some(service) =
            self.automations.services().find(|one| one.managed.as_deref().is_some_and(has_member))
        {
            return refuse(format!(
                "{name} is a member of {}; take it out of its cluster and then out of that file first",
                service.about.name
            ));
        }
        let mut services = Vec::new();
        for service in self.services_on(name, region) {
            let own = service.name;
            let can_vacate = service.lease_of(region).is_none_or(|(lease, side)| lease.can_vacate(side));
            if service.primary() == Some(region) {
                return refuse(format!(
                    "{name} has the primary of {own}; move or delete that service first, and see `baton status {own}`"
                ));
            } else if !can_vacate || self.managed_move(own).is_some() {
                return refuse(format!(
                    "{own} can lose its side on {name} only while its primary serves; see `baton status {own}`"
                ));
            }
            services.push(own.to_owned());
        }
        match agent.filter(|agent| agent.live) {
            Some(_) if !is_leaving => {
                refuse(format!("{name} still answers; run `baton leave` there, or switch it off"))
            }
            Some(agent) if !agent.open.is_empty() => {
                refuse(format!("{name} is running steps; run `baton agent drain {name} --wait` first"))
            }
            _ => Ok((region.clone(), services)),
        }
    }

    fn remove_host(&mut self, at: Moment, name: &str, is_leaving: bool) -> Result<(), Rejection> {
        let (region, services) = self.check_host_removal(name, is_leaving)?;
        let mut revoked = Vec::from([name, &keeper_name(name)].map(|own| format!("agent/{region}/{own}")));
        self.forget_agent(at, name);
        for service in &services {
            let bound = self
                .services
                .lease((service, &region))
                .and_then(|(lease, side)| Some(&lease.permit()?.keepers[side].name));
            revoked.extend(bound.filter(|name| !name.is_empty()).cloned());
            self.services.change_lease(at, (service, &region), Lease::vacate);
            self.services.change_lease(at, (service, &region), Lease::declare_off);
            self.services
                .change_managed(at, service, None, |record| record.vacate(&region, at.stamp.time_ms));
            self.finish_deletion(at, service);
        }
        let now_s = at.stamp.wall_ms.div_euclid(1000);
        self.access.revoked.extend(revoked.into_iter().map(|name| (name, now_s)));
        if let Some((id, _)) = self.access.hosts.by_name.remove(name).and_then(|host| host.coordinator) {
            self.retired.insert(id);
            self.access.revoked.insert(format!("person/{}", root_name(id)), now_s + ISSUER_LIFETIME_S);
        }
        Ok(())
    }
}
