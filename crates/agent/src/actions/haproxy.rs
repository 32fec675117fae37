//! `haproxy`: one command of the runtime API. HAProxy reports errors only as text; an empty answer means success.

use std::time::Duration;

use baton_drivers::haproxy::socket::{Socket, SocketError, is_plain};
use baton_drivers::haproxy::state::{DRAIN, MAINT, RUNNING, STOPPED, State, parse_servers};
use serde::Deserialize;

use super::call::NativeCall;
use super::result::{ActionResult, Failure};
use crate::attempt::Cause;

/// The parameters in the plan.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Haproxy {
    socket: String,
    servers: Vec<String>,
    state: DesiredState,
    #[serde(default)]
    cut_sessions: bool,
    #[serde(default)]
    last: Last,
    #[serde(default = "default_timeout")]
    timeout: u64,
}

fn default_timeout() -> u64 {
    5000
}

/// Whether the last servers that take traffic may be taken out. It is a text, because it can come from a parameter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
enum Last {
    #[default]
    #[serde(rename = "true")]
    Allowed,
    #[serde(rename = "false")]
    Refused,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum DesiredState {
    Ready,
    Drain,
    Maint,
    Up,
    Down,
}

impl DesiredState {
    fn as_str(self) -> &'static str {
        match self {
            DesiredState::Ready => "ready",
            DesiredState::Drain => "drain",
            DesiredState::Maint => "maint",
            DesiredState::Up => "up",
            DesiredState::Down => "down",
        }
    }

    fn is_met_by(self, state: State) -> bool {
        match self {
            DesiredState::Ready => state.admin & (MAINT | DRAIN) == 0,
            DesiredState::Drain => state.admin & DRAIN != 0 && state.admin & MAINT == 0,
            DesiredState::Maint => state.admin & MAINT != 0,
            DesiredState::Up => state.operational == RUNNING && state.admin & MAINT == 0,
            DesiredState::Down => state.operational == STOPPED,
        }
    }
}

/// Sets the state, or asks whether the servers have it.
pub(super) fn perform(params: Haproxy, call: &NativeCall) -> ActionResult {
    let answered = match call.is_question {
        true if call.only_connects => params.check_access().map_err(Failure::without_effect),
        true => params.ask(),
        false => params.set(call),
    };
    answered.unwrap_or_else(|answer| answer)
}

impl Haproxy {
    fn set(&self, call: &NativeCall) -> Result<ActionResult, ActionResult> {
        // Ask first: if HAProxy does not answer or a server does not exist, nothing happened, and the outcome is not in
        // doubt.
        let is_guarded = self.last == Last::Refused && self.state != DesiredState::Ready;
        let mut leaving = Vec::new();
        for server in &self.servers {
            if self.state_of(server).map_err(Failure::without_effect)?.takes_traffic() && is_guarded {
                leaving.push(server.as_str());
            }
        }
        if let Some(why) = self.find_last(&leaving).map_err(Failure::without_effect)? {
            return Err(ActionResult::NothingHappened(why));
        }
        call.check_may_act()?;
        for server in &self.servers {
            self.run_command(&format!("set server {server} state {}", self.state.as_str()))?;
        }
        // Another step may have taken the other servers out at the same time.
        if let Some(why) = self.find_last(&leaving).map_err(Failure::with_unknown_outcome)? {
            for server in &leaving {
                self.run_command(&format!("set server {server} state ready"))?;
            }
            let is_restored = leaving.len() == self.servers.len();
            return Err(if is_restored {
                ActionResult::NothingHappened(why)
            } else {
                ActionResult::Failed(why)
            });
        }
        for server in self.servers.iter().filter(|_| self.cut_sessions) {
            self.run_command(&format!("shutdown sessions server {server}"))?;
        }
        match self.find_mismatch().map_err(Failure::with_unknown_outcome)? {
            None => Ok(ActionResult::done([("servers", self.servers.join(","))])),
            Some(why) => Ok(ActionResult::Failed(format!("HAProxy accepted the change, but {why}"))),
        }
    }

    /// Describes the first of these servers whose backend has none that takes traffic, except those of this action.
    fn find_last(&self, leaving: &[&str]) -> Result<Option<String>, Failure> {
        for (backend, name) in leaving.iter().filter_map(|server| server.split_once('/')) {
            let answer = self.socket().send(&format!("show servers state {backend}"))?;
            let stays = |other: &str| !self.servers.contains(&format!("{backend}/{other}"));
            if !parse_servers(&answer).any(|(other, state)| state.takes_traffic() && stays(other)) {
                return Ok(Some(format!(
                    "without {name}, no server of {backend} would take traffic; bring another one in first, or set `last: true`"
                )));
            }
        }
        Ok(None)
    }

    /// Checks that HAProxy answers, has the servers, and lets this socket change them.
    fn check_access(&self) -> Result<ActionResult, Failure> {
        self.servers.iter().try_for_each(|server| self.state_of(server).map(drop))?;
        self.socket().require_admin()?;
        Ok(ActionResult::done([]))
    }

    fn ask(&self) -> Result<ActionResult, ActionResult> {
        match self.find_mismatch().map_err(Failure::with_unknown_outcome)? {
            None => Ok(ActionResult::done([])),
            Some(why) => Ok(ActionResult::Failed(why)),
        }
    }

    /// Describes the first server that is not in the wanted state.
    fn find_mismatch(&self) -> Result<Option<String>, Failure> {
        for server in &self.servers {
            let state = self.state_of(server)?;
            if !self.state.is_met_by(state) {
                let State { operational, admin, .. } = state;
                let wanted = self.state.as_str();
                return Ok(Some(format!(
                    "{server} is not {wanted} (operational state {operational}, administrative state {admin:#x})"
                )));
            }
        }
        Ok(None)
    }

    /// Sends a command that HAProxy answers with nothing on success.
    fn run_command(&self, command: &str) -> Result<(), ActionResult> {
        let unknown = |error: SocketError| {
            Failure::from(error).after(&format!("`{command}` was sent")).with_unknown_outcome()
        };
        match self.socket().send(command).map_err(unknown)?.trim() {
            "" => Ok(()),
            answer => Err(ActionResult::Failed(format!("HAProxy answered `{command}` with: {answer}"))),
        }
    }

    fn state_of(&self, server: &str) -> Result<State, Failure> {
        let (backend, name) =
            server.split_once('/').ok_or_else(|| format!("`{server}` is not BACKEND/SERVER"))?;
        if !is_plain(server) {
            return Err(format!("`{server}` cannot be the name of a server").into());
        }
        let answer = self.socket().send(&format!("show servers state {backend}"))?;
        parse_server_state(&answer, name).ok_or_else(|| {
            if answer.lines().any(|line| line.starts_with('#')) {
                format!("{backend} has no server {name}").into()
            } else {
                format!("HAProxy says: {}", answer.trim()).into()
            }
        })
    }

    fn socket(&self) -> Socket<'_> {
        Socket { address: &self.socket, timeout: Duration::from_millis(self.timeout) }
    }
}

impl From<SocketError> for Failure {
    fn from(error: SocketError) -> Failure {
        let cause = if matches!(error, SocketError::Late(_)) { Cause::TimedOut } else { Cause::Other };
        Failure { reason: error.to_string(), cause }
    }
}

fn parse_server_state(answer: &str, server: &str) -> Option<State> {
    parse_servers(answer).find_map(|(name, state)| (name == server).then_some(state))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &str = "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight srv_check_state\n\
        3 app 1 a 127.0.0.1 2 0 1 5 6\n3 app 2 b 127.0.0.1 0 5 1 1 0\n3 app 3 c 127.0.0.1 2 8 1 1 0\n\n";

    #[test]
    fn a_server_is_found_by_the_names_of_the_columns() {
        assert_eq!(
            parse_server_state(ANSWER, "a"),
            Some(State {
                operational: 2,
                admin: 0,
                weight: 1,
                full_weight: 5,
                is_checked: true,
                has_agent: false
            })
        );
        assert_eq!(
            parse_server_state(ANSWER, "b"),
            Some(State {
                operational: 0,
                admin: 5,
                weight: 1,
                full_weight: 1,
                is_checked: false,
                has_agent: false
            })
        );
        assert_eq!(parse_server_state(ANSWER, "z"), None);
        assert_eq!(parse_server_state("Can't find backend.\n", "a"), None);
    }

    #[test]
    fn states_are_read_off_the_bits() {
        use DesiredState::{Down, Drain, Maint, Ready, Up};
        let meets = |name| {
            let state = parse_server_state(ANSWER, name).unwrap();
            [Ready, Drain, Maint, Up, Down].map(|wanted| wanted.is_met_by(state))
        };
        assert_eq!(meets("a"), [true, false, false, true, false]);
        assert_eq!(meets("b"), [false, false, true, false, true]);
        assert_eq!(meets("c"), [false, true, false, true, false]);
    }
}
