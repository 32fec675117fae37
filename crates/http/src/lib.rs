//! The HTTP interface, `/api/v1`. Coordinators and the console both serve it with [`handle`]. It reaches the cluster only
//! through the [`Session`] of a request, so it decides nothing about identities and roles.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which paths exist, and what does each one ask the cluster? | `endpoints` |
//! | Which query parameters and body fields are there? | `input` |
//! | How is a request matched to its handler and decoded? | `operation` |
//! | Which requests are refused before they reach the cluster? | `guard` |
//! | How large and how slow may a body be? | `guard`; the size limit is a field of `operation::Operation` |
//! | In whose name is a request sent, and when is it redirected? | `session`; the coordinator or the console creates it |
//! | Which status and which command does an error get? | `problem` |
//! | How are a plan's parameters described? | `plan_details` |
//! | How is a plan checked? | `check` |
//! | Where does `openapi.json` come from? | `openapi`, from the same types that the handlers use |

mod check;
mod endpoints;
mod guard;
mod input;
mod openapi;
mod operation;
mod plan_details;
mod problem;
mod session;

use std::error::Error;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use baton_client::new_request_id;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderValue, Method, Request, Response};
use http_body::Body;

use endpoints::OPERATIONS;
pub use guard::{MAX_NAME_CHARS, check_origin};
pub use problem::Problem;
use session::Call;
pub use session::Session;

/// Every path that begins with this belongs to [`handle`].
pub const PREFIX: &str = "/api/";

const OPENAPI_PATH: &str = "/api/v1/openapi.json";

/// Answers a request. If `session` is an error, the caller gets that error and may read only the OpenAPI document.
pub async fn handle<B>(request: Request<B>, session: Result<Session, Problem>) -> Response<String>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin,
{
    handle_until_deposed(request, session, pending()).await
}

/// As [`handle`], for a session that cannot follow the leader. If `leader` completes with its `https://HOST:PORT` before
/// there is an answer, the request is redirected there.
pub async fn handle_until_deposed<B>(
    request: Request<B>,
    session: Result<Session, Problem>,
    leader: impl Future<Output = String>,
) -> Response<String>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin,
{
    let mut response = dispatch(request, session, leader).await.unwrap_or_else(Problem::into_response);
    let headers = response.headers_mut();
    headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert("cross-origin-resource-policy", HeaderValue::from_static("same-origin"));
    response
}

async fn dispatch<B>(
    request: Request<B>,
    session: Result<Session, Problem>,
    leader: impl Future<Output = String>,
) -> Result<Response<String>, Problem>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin,
{
    let (head, body) = request.into_parts();
    if head.uri.path() == OPENAPI_PATH {
        return match head.method {
            Method::GET => Ok(Response::new(openapi::render(&OPERATIONS))),
            _ => Err(Problem::wrong_method(&[Method::GET])),
        };
    }
    let (operation, name) = operation::find(&OPERATIONS, &head.method, head.uri.path())?;
    check_origin(&head)?;
    let mut session = session?;
    let input = match head.method {
        Method::GET => head.uri.query().unwrap_or_default().into(),
        _ => guard::read_json(&head, body, operation.max_body_bytes).await?,
    };
    let [denied, reused]: [Arc<AtomicBool>; 2] = Default::default();
    session.client =
        session.client.with_denial_flag(Arc::clone(&denied)).with_reuse_flag(Arc::clone(&reused));
    let command = operation.command_for(&name);
    let default_key = guard::redirected_key(&head).map_or_else(new_request_id, str::to_owned);
    let call = Call { session, name, head, default_key };
    let target = call.target_for_repeat(operation.is_write);
    let answer = tokio::select! {
        biased;
        answer = (operation.handler)(call, input) => answer,
        leader = leader => Err(Problem::redirect(&format!("{leader}{target}"))),
    };
    answer.map_err(|problem| match denied.load(Ordering::Relaxed) {
        true => Problem::forbidden(problem.detail),
        false if reused.load(Ordering::Relaxed) => Problem::reused_key(),
        false => problem.with_default_command(command),
    })
}

#[cfg(test)]
mod tests;
