//! Decides which commands give a server or a region another share of one balancer's traffic.

use super::state::{State, parse_servers};

pub(super) const MAX_WEIGHT: u32 = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Do,
    Undo,
    /// A dry pass.
    Ready,
}

/// One change of a share, in percent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stage<'a> {
    pub(super) backend: &'a str,
    /// One of `regions`, or a server if there are none.
    pub(super) target: &'a str,
    pub(super) regions: &'a [&'a str],
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) direction: Direction,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Target,
    Other,
    /// It belongs to no region.
    Stray,
    Backup,
}

pub(super) struct Server {
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) state: State,
    pub(super) sessions: u64,
    pub(super) requests: u64,
    /// Failed connections and answers, and those with a status of 500 or more.
    pub(super) errors: u64,
}

impl Stage<'_> {
    pub(super) fn reversed(self) -> Self {
        Stage { from: self.to, to: self.from, direction: Direction::Undo, ..self }
    }

    /// Joins the answers to `show servers state` and `show stat`. `None` if the second lacks a server.
    pub(super) fn parse(&self, states: &str, statistics: &str) -> Option<Vec<Server>> {
        let columns = statistics.lines().next()?;
        let server = |(name, state): (&str, State)| {
            let row = statistics.lines().find(|row| row.split(',').nth(1) == Some(name))?;
            let number = |wanted| {
                columns.split(',').zip(row.split(',')).find(|(column, _)| *column == wanted)?.1.parse().ok()
            };
            let role =
                if number("bck")? == 1 && !self.regions.is_empty() { Role::Backup } else { self.role(name) };
            Some(Server {
                name: name.into(),
                role,
                state,
                sessions: number("scur")?,
                requests: number("stot")?,
                errors: ["econ", "eresp", "hrsp_5xx"]
                    .into_iter()
                    .filter_map(number)
                    .fold(0, u64::saturating_add),
            })
        };
        parse_servers(states).map(server).collect()
    }

    fn role(&self, name: &str) -> Role {
        match if self.regions.is_empty() { Some(name) } else { find_region(name, self.regions) } {
            Some(region) if region == self.target => Role::Target,
            Some(_) => Role::Other,
            None => Role::Stray,
        }
    }

    /// Describes a server that may be in the leaving region, and would keep its traffic.
    pub(super) fn find_stray(&self, servers: &[Server]) -> Option<String> {
        let stray = servers.iter().find(|one| one.role == Role::Stray && one.state.takes_traffic())?;
        (self.from == 100 && self.direction != Direction::Undo).then(|| {
            format!(
                "the server {} belongs to no region; put one of {} into its name",
                stray.name,
                self.regions.join(",")
            )
        })
    }

    /// The lines to send, or why the change is refused.
    pub(super) fn commands(&self, servers: &[Server]) -> Result<Vec<String>, String> {
        let Stage { backend, target, from, to, .. } = *self;
        let (own, others): (Vec<_>, Vec<_>) =
            servers.iter().filter(|one| one.role != Role::Backup).partition(|one| one.role == Role::Target);
        let serves = |group: &[&Server]| group.iter().any(|one| one.state.takes_traffic());
        if own.is_empty() {
            let more = format!(", and none with {target} in its name that is not a backup");
            let more = if self.regions.is_empty() { "" } else { &more };
            return Err(format!("there is no server {backend}/{target}{more}"));
        }
        let least = own.iter().map(|one| one.state.full_weight).filter(|weight| *weight > 0).min();
        let least = least.ok_or_else(|| format!("{backend}/{target} is configured with the weight 0"))?;
        if to == 0 && serves(&own) && !serves(&others) {
            return Err(format!("{backend}/{target} is the last server that takes traffic"));
        }
        if (1..from).contains(&to) && own.iter().all(|one| one.state.is_out()) {
            return match self.direction {
                Direction::Do => Err(format!("{backend}/{target} is drained already")),
                Direction::Undo | Direction::Ready => Ok(Vec::new()),
            };
        }
        let factor = scale(servers, least);
        let times = if (1..100).contains(&to) { factor } else { 1 };
        let leaving = own.iter().filter(|_| to == 0).filter_map(|one| self.take_out(one));
        let scaled = others.iter().filter(|one| factor > 1 && one.state.weight > 0);
        let scaled = scaled.map(|one| self.set_weight(one, one.state.full_weight * times));
        Ok(leaving.chain(scaled).chain(self.set_share(&own, times)).collect())
    }

    fn set_share(&self, own: &[&Server], times: u32) -> Vec<String> {
        // While a region is out, the weight 0 marks the servers that a person had taken out. They stay out.
        let has_left = own.iter().all(|one| one.state.is_out());
        let has_marks = own.iter().any(|one| one.state.weight > 0);
        let mut commands = Vec::new();
        for server in own.iter().filter(|one| one.state.full_weight > 0) {
            let state = server.state;
            let stays_out = if has_left { has_marks && state.weight == 0 } else { state.is_out() };
            let weight = match self.to {
                0 if stays_out => 0,
                0 => state.full_weight,
                percent => (state.full_weight * times * percent / 100).max(1),
            };
            commands.push(self.set_weight(server, weight));
            commands.extend((self.to > 0 && state.is_out() && !stays_out).then(|| self.bring_in(server)));
        }
        commands
    }

    pub(super) fn set_weight(&self, server: &Server, weight: u32) -> String {
        format!("set weight {}/{} {weight}", self.backend, server.name)
    }

    fn take_out(&self, server: &Server) -> Option<String> {
        let state = match self.regions {
            [] if server.state.is_out() => return None,
            [] => "drain",
            _ => "maint",
        };
        Some(format!("set server {}/{} state {state}", self.backend, server.name))
    }

    pub(super) fn bring_in(&self, server: &Server) -> String {
        let set = format!("set server {}/{}", self.backend, server.name);
        // After maintenance, HAProxy would take a server for healthy until its next check.
        if !self.regions.is_empty() && server.state.is_checked && self.direction == Direction::Do {
            return format!("{set} state drain;{set} health down;{set} state ready");
        }
        format!("{set} state ready")
    }
}

/// Small weights have no percentages, so all of them are multiplied by this while a share is between 0 and 100.
pub(super) fn scale(servers: &[Server], least: u32) -> u32 {
    let most = servers.iter().map(|one| one.state.full_weight).fold(least, u32::max);
    if least < 10 { (100 / least).min(MAX_WEIGHT / most) } else { 1 }
}

/// The longest region that is a word of the name. `each_server` in the catalogue's `prelude.sh` has the same rule.
pub(super) fn find_region<'a>(name: &str, regions: &[&'a str]) -> Option<&'a str> {
    let name = name.to_ascii_lowercase();
    let is_word = |region: &&str| {
        let is_numbered = region.ends_with(|c: char| c.is_ascii_digit());
        let continues = |c: char| if is_numbered { c.is_ascii_digit() } else { c.is_ascii_lowercase() };
        let mut starts = name.match_indices(['-', '_', '.', ':']).map(|(at, _)| at + 1).chain([0]);
        starts.any(|at| name[at..].strip_prefix(region).is_some_and(|rest| !rest.starts_with(continues)))
    };
    regions.iter().copied().filter(is_word).max_by_key(|region| region.len())
}

/// Reads two answers of HAProxy, which an empty line separates, and derives the commands of each stage from them.
#[cfg(feature = "fuzzing")]
pub fn receive_from_balancer(text: &str) {
    let (states, statistics) = text.split_once("\n\n").unwrap_or_default();
    for (from, to) in [(100, 50), (50, 0), (100, 0)] {
        let stage = Stage {
            backend: "web",
            target: "east",
            regions: &["east", "west"],
            from,
            to,
            direction: Direction::Do,
        };
        let Some(servers) = stage.parse(states, statistics) else { return };
        let _ = (stage.find_stray(&servers), stage.commands(&servers), stage.reversed().commands(&servers));
    }
}

#[cfg(test)]
mod tests {
    use super::find_region;

    #[test]
    fn a_server_belongs_to_the_longest_region_in_its_name() {
        for (name, region) in [
            ("East1", Some("east")),
            ("app.east-2b", Some("east-2")),
            ("east-21", Some("east")),
            ("eastern", None),
            ("northeast", None),
        ] {
            assert_eq!(find_region(name, &["east-2", "east"]), region, "{name}");
        }
    }
}
