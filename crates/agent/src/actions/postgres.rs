//! `postgres`: SQL on a connection of its own. The SQL and the server's error together tell the outcome. After a broken
//! connection, the outcome is unknown.

use std::time::Duration;

use baton_plan::reserved;
use tokio::time::timeout;
use tokio_postgres::Error;

use super::call::{NativeCall, block_on};
use super::result::{ActionOutput, ActionResult, Failure};
use crate::attempt::Cause;
use connection::{cause_of, describe_error};
use execution::{ExecutionError, Rows};
pub(super) use kept::Kept;
use meaning::SqlOutcome;
use params::Postgres;
use text::RollbackSafety;

mod connection;
mod execution;
mod kept;
mod meaning;
mod params;
mod text;
mod values;

/// Milliseconds that the client waits beyond the server's own limit.
const CLIENT_GRACE_MS: u64 = 2000;

/// Executes the SQL and interprets the result.
pub(super) fn perform(params: Postgres, call: &NativeCall) -> ActionResult {
    block_on(params.connect_and_execute(call))
}

impl Postgres {
    async fn connect_and_execute(&self, call: &NativeCall) -> Result<ActionResult, ActionResult> {
        let server = self.server_label();
        let text = text::read(&self.sql);
        let connecting = self.connect(call, text.fits_in_transaction);
        let connected = timeout(Duration::from_millis(self.connect_timeout), connecting).await;
        let late = |_| {
            ActionResult::TimedOutWithoutEffect(format!(
                "no connection to {server} within {}ms",
                self.connect_timeout
            ))
        };
        let session =
            connected.map_err(late)?.map_err(|error| ActionResult::NothingHappened(error.into_reason()))?;
        if call.only_connects {
            return Ok(ActionResult::done([]));
        }
        call.check_may_act()?;
        let client_timeout = Duration::from_millis(self.timeout.saturating_add(CLIENT_GRACE_MS));
        let mut execution = std::pin::pin!(self.execute(&session));
        let mut ended = timeout(client_timeout, &mut execution).await;
        let is_late = ended.is_err();
        if is_late {
            self.cancel(&session).await;
            // The server's answer to the cancellation may still tell the outcome.
            ended = timeout(Duration::from_millis(CLIENT_GRACE_MS), execution).await;
        }
        match ended {
            // A commit that waits for a synchronous standby answers its cancellation with only a warning.
            Ok(Ok(_)) if is_late => Err(ActionResult::TimedOut(format!(
                "{server} answered only when the SQL was canceled after {}ms; check whether commits wait for a synchronous standby",
                self.timeout
            ))),
            Ok(Ok(rows)) => Ok(self.interpret_rows(rows, call.is_question)),
            Ok(Err(ExecutionError::Before(failure))) => Err(failure.without_effect()),
            Ok(Err(ExecutionError::During { error, complete })) => {
                let cause = if is_late { Cause::TimedOut } else { cause_of(&error) };
                Err(match self.interpret_error(&error, cause, text.safety, complete) {
                    // Only a result can answer a question with no.
                    ActionResult::Failed(why) if call.is_question => ActionResult::Unknown(why),
                    result => result,
                })
            }
            Err(_) => {
                Err(ActionResult::TimedOut(format!("{server} did not answer within {}ms", self.timeout)))
            }
        }
    }

    fn interpret_rows(&self, rows: Rows, is_question: bool) -> ActionResult {
        let answered = rows.first.first().and_then(|(_, value)| value.clone());
        if let Some(wanted) = self.expect.as_deref().or(is_question.then_some("t"))
            && answered.as_deref() != Some(wanted)
        {
            if let Some((_, Some(why))) = rows.first.iter().find(|(name, _)| name == reserved::DOUBT) {
                return ActionResult::Unknown(why.clone());
            }
            let answered = answered.map_or("nothing".to_owned(), |answered| format!("`{answered}`"));
            return ActionResult::Failed(format!("the SQL answered {answered}, not `{wanted}`"));
        }
        let values = rows.first.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let outputs: Vec<_> = values.chain([("rows".to_owned(), rows.count.to_string())]).collect();
        let text = outputs.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
        ActionResult::Done(ActionOutput { outputs, text })
    }

    fn interpret_error(
        &self,
        error: &Error,
        cause: Cause,
        safety: RollbackSafety,
        complete: usize,
    ) -> ActionResult {
        let server = self.server_label();
        let Some(db_error) = error.as_db_error() else {
            let reason = format!("{server} was lost: {}", describe_error(error));
            return Failure { reason, cause }.with_unknown_outcome();
        };
        let code = db_error.code().code();
        let is_one_of = |codes: &[String]| codes.iter().any(|listed| listed == code);
        if is_one_of(&self.already) {
            return ActionResult::already_done();
        }
        let reason = format!("{server}: {} (SQLSTATE {code})", db_error.message());
        if is_one_of(&self.no_effect) {
            return Failure { reason, cause }.without_effect();
        }
        match meaning::meaning(db_error.into(), safety, complete) {
            SqlOutcome::NothingHappened => Failure { reason, cause }.without_effect(),
            SqlOutcome::Failed => ActionResult::Failed(reason),
            SqlOutcome::Unknown => Failure { reason, cause }.with_unknown_outcome(),
        }
    }
}
