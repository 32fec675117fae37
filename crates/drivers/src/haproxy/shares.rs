//! Reads and sets the shares of regions at one balancer, for the driver `haproxy`.
//!
//! A server that Baton drains is in maintenance and has the weight 0. One with only one of the two is a person's, and stays out.
//! An empty slot counts as in, so that it has the right weight when DNS fills it.

use super::stage::{Role, Server, Stage, find_region, scale};

/// One backend of one balancer. The target of the stage is the side.
pub(super) struct Backend<'a> {
    pub(super) stage: Stage<'a>,
    pub(super) servers: &'a [Server],
}

fn is_in(server: &Server) -> bool {
    !server.state.is_taken_out() && server.state.weight > 0
}

fn is_drained(server: &Server) -> bool {
    server.state.is_taken_out() && server.state.weight == 0
}

impl Backend<'_> {
    fn weighted(&self) -> impl Iterator<Item = &Server> {
        self.servers.iter().filter(|one| one.role != Role::Backup && one.state.full_weight > 0)
    }

    pub(super) fn own(&self) -> impl Iterator<Item = &Server> {
        self.weighted().filter(|one| one.role == Role::Target)
    }

    fn factor(&self) -> u32 {
        self.weighted().map(|one| one.state.full_weight).min().map_or(1, |least| scale(self.servers, least))
    }

    /// The share of a server that is in, in percent.
    fn share_of(&self, server: &Server) -> u32 {
        let factor = self.factor();
        let is_scaled =
            self.weighted().any(|one| is_in(one) && one.state.weight == one.state.full_weight * factor);
        let full = server.state.full_weight * if is_scaled { factor } else { 1 };
        (server.state.weight * 100 / full).clamp(1, 100)
    }

    pub(super) fn share(&self) -> u32 {
        self.own().filter(|one| is_in(one)).map(|one| self.share_of(one)).max().unwrap_or(0)
    }

    /// Whether a person has taken all servers of the side out.
    pub(super) fn is_manual(&self) -> bool {
        !self.own().any(|one| is_in(one) || is_drained(one))
    }

    pub(super) fn serves(&self) -> bool {
        self.own().any(|one| one.state.takes_traffic())
    }

    pub(super) fn stray(&self) -> Option<&Server> {
        self.weighted().find(|one| one.role == Role::Stray && is_in(one))
    }

    /// The lines that give the side the share of the stage, or why that is refused.
    pub(super) fn commands(&self) -> Result<Vec<String>, String> {
        let (stage, Stage { backend, target, regions, to, .. }) = (self.stage, self.stage);
        let others = || self.weighted().filter(|one| one.role != Role::Target && is_in(one));
        if to == 0 && self.serves() && !others().any(|one| one.state.takes_traffic()) {
            return Err(format!("only {target} takes traffic there"));
        }
        let is_staged = |server: &Server| {
            let region = find_region(&server.name, regions);
            others().all(|one| find_region(&one.name, regions) != region || self.share_of(one) < 100)
        };
        let times = if (1..100).contains(&to) || others().any(is_staged) { self.factor() } else { 1 };
        let weight =
            |server: &Server, percent: u32| (server.state.full_weight * times * percent / 100).max(1);
        let rescaled = others().filter(|_| self.factor() > 1).filter_map(|one| {
            Some(weight(one, self.share_of(one)))
                .filter(|new| *new != one.state.weight)
                .map(|new| stage.set_weight(one, new))
        });
        let own = self.own().filter(|one| is_in(one) || to > 0 && (is_drained(one) || self.is_manual())).map(
            |one| match to {
                0 => format!("set server {backend}/{} state maint;{}", one.name, stage.set_weight(one, 0)),
                _ if is_in(one) => stage.set_weight(one, weight(one, to)),
                // A static algorithm accepts only the first weight.
                _ => [
                    stage.set_weight(one, one.state.full_weight),
                    stage.set_weight(one, weight(one, to)),
                    stage.bring_in(one),
                ]
                .join(";"),
            },
        );
        // An `agent-check` would undo a drain and each stage.
        let switch = if to < 100 { "disable" } else { "enable" };
        let agents = self.own().filter(|one| one.state.has_agent && (is_in(one) || is_drained(one)));
        Ok(agents
            .map(|one| format!("{switch} agent {backend}/{}", one.name))
            .chain(rescaled)
            .chain(own)
            .collect())
    }
}
