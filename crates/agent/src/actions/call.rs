//! What every native action gets: its parameters, its attempt, and the last check before it acts.

use std::path::Path;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::result::ActionResult;
use crate::attempt::{Action, Assignment, Call, QUERY_TOKEN};
use crate::attempt_dir::AttemptDir;
use crate::lease::Deadline;
use crate::os::host::{boot_id, boottime_ns};
use crate::secret::Secrets;
use crate::{query, secret};

/// One native action and its attempt.
pub(super) struct NativeCall {
    pub(super) attempt: AttemptDir,
    /// The action's name in plans, such as `http`.
    pub(super) kind: String,
    /// The action's parameters as JSON, with the secrets filled in.
    params: Value,
    /// The action only asks, and changes nothing.
    pub(super) is_question: bool,
    /// The action only connects and logs in.
    pub(super) only_connects: bool,
    /// The action is a check of readiness, and the target is asked to refuse changes.
    pub(super) is_read_only: bool,
    /// `RUN/STEP`, shown in the target's own logs.
    pub(super) origin: String,
    pub(super) token: u64,
    /// The same for all attempts of the step.
    pub(super) request_id: Option<String>,
    /// How long it may run once it is ready, if its step has `lasts`.
    pub(super) lasts_ms: Option<u64>,
}

impl NativeCall {
    /// Reads the call from the attempt's assignment, and its secrets from the environment.
    pub(super) fn read(attempt: &AttemptDir) -> Result<NativeCall, String> {
        let assignment =
            attempt.assignment().map_err(|error| format!("the assignment cannot be read: {error}"))?;
        let Assignment { key, probe, action, environment, .. } = assignment;
        let lasts_ms = action.lasts_ms();
        let (call, waits) = match action {
            Action::Call(call) | Action::Lasting { call, .. } => (call, false),
            Action::Until { question, .. } => (question, true),
            other => return Err(format!("{other:?} is not a native action")),
        };
        let (kind, params) = kind_and_params(&call, |name| std::env::var(name).ok())?;
        let purpose = environment.get(query::PURPOSE).map(String::as_str);
        Ok(NativeCall {
            attempt: attempt.clone(),
            kind,
            params,
            is_question: probe || waits || purpose.is_some_and(|purpose| purpose != "perform"),
            only_connects: purpose == Some("connect"),
            is_read_only: environment.contains_key(query::READ_ONLY),
            origin: format!("{}/{}", key.run, key.step),
            token: key.token,
            request_id: environment.get("BATON_REQUEST_ID").cloned(),
            lasts_ms,
        })
    }

    /// The request of a canary, which belongs to no attempt.
    pub(super) fn of_canary(call: &Call, secrets: &Secrets, origin: &str) -> Result<NativeCall, String> {
        let value = |name: &str| {
            secrets.variables().iter().find(|(own, _)| own == name).map(|(_, value)| value.clone())
        };
        let (kind, params) = kind_and_params(call, value)?;
        Ok(NativeCall {
            attempt: AttemptDir::at(Path::new("")),
            kind,
            params,
            is_question: false,
            only_connects: false,
            is_read_only: false,
            origin: origin.to_owned(),
            token: 0,
            request_id: None,
            lasts_ms: None,
        })
    }

    pub(super) fn parse_params<T: DeserializeOwned>(&self) -> Result<T, String> {
        serde_json::from_value(self.params.clone())
            .map_err(|error| format!("the request is not valid: {error}"))
    }

    /// The last check before the action sends something that may take effect (Z02). Since the supervisor's own check,
    /// name lookups and connecting took time.
    pub(super) fn check_may_act(&self) -> Result<(), ActionResult> {
        if self.is_question {
            return Ok(());
        }
        if let Some(reason) = self.attempt.stop_reason() {
            return Err(ActionResult::NotStarted(format!("stopped before anything was sent: {reason}")));
        }
        let boot = boot_id().unwrap_or_default();
        if self.token != QUERY_TOKEN && boottime_ns() >= Deadline::read(self.attempt.home(), &boot) {
            let why = "the agent's lease ran out before anything was sent";
            return Err(ActionResult::NotStarted(why.into()));
        }
        Ok(())
    }
}

/// `secret` gives the value of a secret's variable.
fn kind_and_params(call: &Call, secret: impl Fn(&str) -> Option<String>) -> Result<(String, Value), String> {
    let Call::Native { kind, asked } = call else {
        return Err("a process is not a native action".into());
    };
    let params =
        serde_json::from_str(asked).map_err(|error| format!("the request is not valid JSON: {error}"))?;
    Ok((kind.clone(), secret::fill_in(params, secret)?))
}

/// Runs a future on a runtime of this thread.
pub(super) fn block_on(action: impl Future<Output = Result<ActionResult, ActionResult>>) -> ActionResult {
    match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let (Ok(result) | Err(result)) = runtime.block_on(action);
            // Do not wait for a name lookup that is still running.
            runtime.shutdown_background();
            result
        }
        Err(error) => ActionResult::NothingHappened(format!("no runtime could be started: {error}")),
    }
}
