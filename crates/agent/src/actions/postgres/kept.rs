//! The connection of a canary to PostgreSQL. Its SQL commits by itself, so a client that is cut off holds no lock.

use super::connection::{Session, classify, describe_error};
use super::execution::ExecutionError;
use super::params::Postgres;
use crate::actions::call::NativeCall;
use crate::actions::canary::RequestError::{self, Refused, Unserved};
use crate::actions::result::{ActionOutput, ActionResult};

/// The server gives up this much earlier than the canary, so that it can name a lock as the cause.
const ANSWER_MARGIN_MS: u64 = 2000;

pub(in crate::actions) struct Kept {
    params: Postgres,
    session: Session,
    is_waiting: bool,
}

impl Kept {
    pub(in crate::actions) async fn connect(
        call: &NativeCall,
        timeout_ms: u64,
    ) -> Result<Kept, RequestError> {
        let mut params: Postgres = call.parse_params().map_err(Refused)?;
        params.timeout = params.timeout.min(timeout_ms.saturating_sub(ANSWER_MARGIN_MS)).max(1);
        let session = params.connect(call, false).await?;
        Ok(Kept { params, session, is_waiting: false })
    }

    pub(in crate::actions) fn is_closed(&self) -> bool {
        self.session.client.is_closed()
    }

    pub(in crate::actions) async fn send(&mut self) -> Result<ActionOutput, RequestError> {
        self.is_waiting = true;
        let answer = self.params.execute(&self.session).await;
        self.is_waiting = false;
        match answer.map(|rows| self.params.interpret_rows(rows, false)) {
            Ok(ActionResult::Done(output)) => Ok(output),
            Ok(failure) => Err(Unserved(failure.into_reason())),
            Err(ExecutionError::Before(failure)) => Err(Refused(failure.reason)),
            Err(ExecutionError::During { error, .. }) => Err(classify(&error, describe_error(&error))),
        }
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        if self.is_waiting {
            self.session.task.abort();
        }
    }
}
