//! Checks who may open the pages and submit forms, and sets the security headers.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{Html, IntoResponse, Redirect, Response};

use crate::app::{App, Console};
use crate::pages::layout::{VISITOR, Visitor, render_error};

/// Pages load nothing from other sites, and have no inline scripts or styles.
const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; form-action 'self'; \
                      base-uri 'none'; frame-ancestors 'none'; connect-src 'self'";

const COOKIE_NAME: &str = "baton-console";

/// A picture has an inline style and no script.
const PICTURE_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

pub(crate) async fn check_request(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let is_read = request.method() == Method::GET;
    let visitor = Visitor {
        cluster: app.console.client.cluster_name().map(str::to_owned),
        name: app.console.operator.clone(),
        can_log_out: app.is_login,
    };
    let refused = if app.is_login { None } else { refusal(&app.console, &request) };
    let response = match refused {
        None => VISITOR.scope(visitor, next.run(request)).await,
        Some(response) => response,
    };
    with_headers(response, is_read, &app.peers.addresses())
}

/// Adds the security headers. A response that has a policy keeps it.
pub(crate) fn with_headers(mut response: Response, is_read: bool, peers: &[String]) -> Response {
    // A page that was opened during an outage appears by itself afterwards.
    if is_read && response.status() == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(header::REFRESH, HeaderValue::from_static("2"));
    }
    let headers = response.headers_mut();
    let is_picture = headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind == "image/svg+xml");
    // A page checks whether the other consoles answer.
    let peers = peers.join(" ");
    let policy = if is_picture { PICTURE_POLICY.to_owned() } else { format!("{PAGE_POLICY} {peers}") };
    let policy = HeaderValue::try_from(policy).unwrap_or(HeaderValue::from_static(PAGE_POLICY));
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert(policy);
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // With `no-referrer`, browsers would also omit the origin of a form.
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    response
}

/// The response for a request that must not reach its handler.
fn refusal(console: &Console, request: &Request) -> Option<Response> {
    let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
    // Another site must not be able to submit a form through the visitor's browser.
    let own = header(header::HOST).map(|host| [format!("http://{host}"), format!("https://{host}")]);
    let is_own = own
        .is_some_and(|own| header(header::ORIGIN).is_some_and(|origin| own.iter().any(|one| one == origin)));
    if request.method() != Method::GET && !is_own {
        return Some(foreign_form_page());
    }
    let Some(key) = &console.key else {
        // The owner of a domain can point it at this address (DNS rebinding), and its pages could then submit forms.
        let host = header(header::HOST).map(|host| host.rsplit_once(':').map_or(host, |(host, _)| host));
        let is_address =
            |host: &str| host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        let is_allowed = request.method() == Method::GET || host.is_some_and(is_address);
        let why = "To make decisions, open the console by its IP address instead of a host name.";
        return (!is_allowed).then(|| forbidden_page(why));
    };
    let cookie = format!("{COOKIE_NAME}={key}");
    if header(header::COOKIE).is_some_and(|cookies| cookies.split(';').any(|one| one.trim() == cookie)) {
        return None;
    }
    let given = request.uri().query().and_then(|query| query.strip_prefix("key="));
    if given != Some(key) {
        let why = "Open the address that `baton console` printed. It contains the access key.";
        return Some(forbidden_page(why));
    }
    let cookie = format!("{cookie}; HttpOnly; SameSite=Strict; Path=/");
    Some(([(header::SET_COOKIE, cookie)], Redirect::to(request.uri().path())).into_response())
}

pub(crate) fn foreign_form_page() -> Response {
    forbidden_page("Forms must be submitted from the console's own pages.")
}

fn forbidden_page(why: &str) -> Response {
    (StatusCode::FORBIDDEN, Html(render_error(why, &maud::html! {}).into_string())).into_response()
}
