//! The servers in HAProxy's answer to `show servers state`.

use super::stage;

/// The bits of the administrative state of a server in maintenance.
pub const MAINT: u32 = 0x01 | 0x02 | 0x20;
/// Those of a server that drains.
pub const DRAIN: u32 = 0x08 | 0x10;
/// The bits that a command sets. HAProxy sets the others itself, as for a name that does not resolve.
const FORCED: u32 = 0x01 | 0x08;
/// A bit of the state of its health check.
const CHECK_ENABLED: u32 = 0x04;
/// The operational state of a server that is down.
pub const STOPPED: u32 = 0;
const STARTING: u32 = 1;
/// That of a server that is up.
pub const RUNNING: u32 = 2;

/// The state of one server in HAProxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct State {
    /// Whether it is up.
    pub operational: u32,
    /// Why it is out.
    pub admin: u32,
    /// Its present weight.
    pub weight: u32,
    /// The weight in the configuration.
    pub full_weight: u32,
    /// Whether it has a health check.
    pub is_checked: bool,
    /// Whether it has an `agent-check`, which can change its weight and its state.
    pub has_agent: bool,
}

impl State {
    /// Whether it drains, or is in maintenance.
    pub fn is_out(self) -> bool {
        self.admin & (MAINT | DRAIN) != 0
    }

    /// Whether Baton or a person has taken it out.
    pub fn is_taken_out(self) -> bool {
        self.admin & FORCED != 0
    }

    /// Whether it gets new requests.
    pub fn takes_traffic(self) -> bool {
        matches!(self.operational, STARTING | RUNNING) && !self.is_out() && self.weight > 0
    }
}

/// The servers in the answer to `show servers state`. The line that begins with `#` names the columns.
pub fn parse_servers(answer: &str) -> impl Iterator<Item = (&str, State)> {
    let names = answer.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default();
    answer.lines().filter(|line| !line.starts_with('#')).filter_map(move |line| {
        let field = |wanted: &str| {
            line.split_whitespace().nth(names.split_whitespace().position(|name| name == wanted)?)
        };
        let number = |wanted: &str| field(wanted)?.parse().ok();
        let weight = |wanted: &str| number(wanted).filter(|weight: &u32| *weight <= stage::MAX_WEIGHT);
        let state = State {
            operational: number("srv_op_state")?,
            admin: number("srv_admin_state")?,
            weight: weight("srv_uweight")?,
            full_weight: weight("srv_iweight")?,
            is_checked: number("srv_check_state")? & CHECK_ENABLED != 0,
            has_agent: number("srv_agent_state").is_some_and(|state| state != 0),
        };
        Some((field("srv_name")?, state))
    })
}
