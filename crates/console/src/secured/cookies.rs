//! The cookies of a login. Their prefix keeps other hosts of the domain from setting them.

use axum::http::{HeaderMap, HeaderName, header};
use cookie::time::Duration;
use cookie::{Cookie, SameSite};

/// The ticket of a person who has logged in.
pub(super) const TICKET: &str = "__Host-baton";
/// A login that is under way at the identity provider.
pub(super) const PENDING: &str = "__Host-baton-pending";

pub(super) fn read(headers: &HeaderMap, name: &str) -> Option<String> {
    let lines = headers.get_all(header::COOKIE).iter().map(|line| String::from_utf8_lossy(line.as_bytes()));
    let found = lines.flat_map(Cookie::split_parse).flatten().find(|cookie| cookie.name() == name)?;
    Some(found.value().to_owned())
}

pub(super) fn set(name: &str, value: &str, lifetime: Duration) -> (HeaderName, String) {
    // With `Strict`, the link in a message would arrive without the cookie.
    let cookie = Cookie::build((name, value)).secure(true).http_only(true).same_site(SameSite::Lax);
    (header::SET_COOKIE, cookie.path("/").max_age(lifetime).to_string())
}

pub(super) fn remove(name: &str) -> (HeaderName, String) {
    set(name, "", Duration::ZERO)
}
