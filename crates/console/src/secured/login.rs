//! The login page, and the two ways to log in.

use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{AppendHeaders, Html, IntoResponse, Redirect, Response};
use baton_identity::authority::LOGIN;
use baton_identity::oidc::Provider;
use baton_identity::oidc::code::CodeFlow;
use cookie::time::Duration;
use maud::html;
use serde::Deserialize;

use super::cookies::{self, PENDING, TICKET};
use super::{Site, SiteState};
use crate::address::encode;
use crate::pages::layout::{self, Head};
use crate::text::prose;

pub(super) const CALLBACK_PATH: &str = "/login/callback";
/// How long a person may take at the provider.
const PROVIDER_TIMEOUT: Duration = Duration::minutes(15);
const MAX_PATH_BYTES: usize = 2000;

type Failure = Box<dyn std::error::Error + Send + Sync>;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct LoginQuery {
    /// The secret of a one-time link.
    link: String,
    /// The page to show after the login.
    next: String,
}

/// What the provider sends back.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CallbackQuery {
    state: String,
    code: String,
    error: String,
    error_description: String,
}

/// Only the button uses a link, because chat programs fetch addresses for their previews.
pub(super) async fn show(State(site): SiteState, Query(query): Query<LoginQuery>) -> Response {
    if query.link.is_empty() {
        return page(&site, "/", None).await.into_response();
    }
    let form = html! {
        p { "This link works once, and logs this browser in as the person who created it." }
        form method="post" { button class="button solid" { "Log in" } }
    };
    render(&form).into_response()
}

pub(super) async fn use_link(State(site): SiteState, Query(query): Query<LoginQuery>) -> Response {
    let ticket = site.config.client.log_in(query.link, String::new()).await;
    respond(&site, "/", ticket.map(|ticket| enter(&ticket, "/")).map_err(Failure::from)).await
}

pub(super) async fn start(State(site): SiteState, Query(query): Query<LoginQuery>) -> Response {
    respond(&site, &query.next, send_to_provider(&site, &query.next, false).await).await
}

async fn send_to_provider(site: &Site, next: &str, is_minimal: bool) -> Result<Response, Failure> {
    let (flow, (provider, callback)) = (CodeFlow::new()?, provider_and_callback(site).await?);
    let address = flow.address(&provider, &callback, is_minimal).await?;
    let pending = format!("{}:{is_minimal}:{}", flow.verifier, own_path(next));
    Ok(([cookies::set(PENDING, &pending, PROVIDER_TIMEOUT)], Redirect::to(&address)).into_response())
}

fn parse_pending(cookie: &str) -> Option<(CodeFlow, bool, &str)> {
    let mut parts = cookie.splitn(3, ':');
    Some((CodeFlow { verifier: parts.next()?.to_owned() }, parts.next()?.parse().ok()?, parts.next()?))
}

pub(super) async fn finish(
    State(site): SiteState,
    headers: HeaderMap,
    Query(query): Query<CallbackQuery>,
) -> Response {
    let cookie = cookies::read(&headers, PENDING).unwrap_or_default();
    let Some((flow, is_minimal, next)) =
        parse_pending(&cookie).filter(|(flow, ..)| flow.state() == query.state)
    else {
        return refuse(&site, "/", Some("this login took too long, or began elsewhere; log in again")).await;
    };
    let result = async {
        match query.error.as_str() {
            "" => {}
            // A provider may support a scope and still deny it to this client.
            "invalid_scope" if !is_minimal => return send_to_provider(&site, next, true).await,
            error => {
                return Err(
                    format!("the provider refused the login: {} ({error})", query.error_description).into()
                );
            }
        }
        let (provider, callback) = provider_and_callback(&site).await?;
        let token = flow.exchange(&provider, &callback, &query.code).await?;
        Ok(enter(&site.config.client.log_in(String::new(), token).await?, next))
    };
    respond(&site, next, result.await).await
}

pub(super) async fn log_out() -> Response {
    ([cookies::remove(TICKET)], Redirect::to("/login")).into_response()
}

async fn provider_and_callback(site: &Site) -> Result<(Provider, String), Failure> {
    let provider =
        site.config.client.identity_provider().await?.ok_or("this cluster has no identity provider")?;
    Ok((provider, format!("{}{CALLBACK_PATH}", site.config.url)))
}

fn enter(ticket: &str, next: &str) -> Response {
    let cookies = AppendHeaders([cookies::set(TICKET, ticket, LOGIN), cookies::remove(PENDING)]);
    (cookies, Redirect::to(own_path(next))).into_response()
}

/// The path, unless it could lead to another site or does not fit into a cookie.
fn own_path(path: &str) -> &str {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-._~%?=&:+".contains(&byte));
    if is_plain && path.starts_with('/') && !path.starts_with("//") && path.len() <= MAX_PATH_BYTES {
        path
    } else {
        "/"
    }
}

async fn respond(site: &Site, next: &str, result: Result<Response, Failure>) -> Response {
    match result {
        Ok(response) => response,
        Err(error) => refuse(site, next, Some(&error.to_string())).await,
    }
}

/// Shows the login page in place of the page `next`.
pub(super) async fn refuse(site: &Site, next: &str, why: Option<&str>) -> Response {
    (StatusCode::FORBIDDEN, page(site, next, why).await).into_response()
}

async fn page(site: &Site, next: &str, why: Option<&str>) -> Html<String> {
    let has_provider = site.config.client.identity_provider().await != Ok(None);
    render(&html! {
        @if let Some(why) = why { p class="alert" role="alert" { b { "No access: " } (prose(why)) } }
        @if has_provider {
            // The provider returns to this host, so the login's cookie must be set there.
            a class="button solid" href={ (site.config.url) "/login/start?next=" (encode(next)) } { "Log in with single sign-on" }
        }
        p { (prose("`baton console --link` prints a link that logs you in without an identity provider.")) }
    })
}

fn render(content: &maud::Html) -> Html<String> {
    let body = html! { section class="card" id="login" { h1 { "Log in" } (content) } };
    Html(layout::render(&Head { title: "Log in · Baton", ..Head::default() }, &body).into_string())
}

#[cfg(test)]
mod tests {
    use super::own_path;

    #[test]
    fn a_login_leads_only_to_a_page_of_the_console() {
        assert_eq!(own_path("/runs/finally:a-1/steps/b%2Fc?at=3"), "/runs/finally:a-1/steps/b%2Fc?at=3");
        for path in ["", "https://a.example", "//a.example", "/\\a.example", "/\t/a.example", "/; Path=/x"] {
            assert_eq!(own_path(path), "/", "{path}");
        }
    }
}
