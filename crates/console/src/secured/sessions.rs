//! Answers the requests of people who have logged in. A session is only a cache: any coordinator builds it from the ticket.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header;
use axum::response::Response;
use baton_client::{Client, Error};
use baton_identity::connect::Tls;
use baton_identity::name::VerifiedIdentity;
use baton_identity::ticket;
use futures::StreamExt as _;
use tokio::time::{Instant, sleep};
use tower::ServiceExt as _;

use super::{SecuredConsole, Site, SiteState, cookies, login};
use crate::app::{App, Console, PAGE_TIMEOUT, error_page};
use crate::routes;

/// How often the login of an open page is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_SESSIONS: usize = 64;

/// The sessions by ticket, each with the time of its last use.
#[derive(Default)]
pub(super) struct Sessions(Mutex<HashMap<String, (Session, Instant)>>);

#[derive(Clone)]
struct Session {
    client: Client,
    pages: Router,
}

impl Session {
    fn open(config: &SecuredConsole, person: &VerifiedIdentity) -> Result<Session, Error> {
        let credentials =
            ticket::credentials_for(&config.certs, person).map_err(|error| Error::Other(error.0))?;
        let client = Client::connect_over(Arc::new(Tls::new(credentials)), config.client.servers())?
            .with_cluster_name(&person.cluster);
        let operator = Some(person.name.to_string().trim_start_matches("person/").to_owned());
        let console = Console { has_certificate: true, operator, ..(config.console_for)(client.clone()) };
        Ok(Session {
            client: client.with_deadline(PAGE_TIMEOUT),
            pages: routes::router(App::new(console, true)),
        })
    }
}

impl Site {
    fn sessions(&self) -> MutexGuard<'_, HashMap<String, (Session, Instant)>> {
        self.sessions.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn session(&self, ticket: &str) -> Result<Session, Error> {
        let person = ticket::verify(&self.config.certs, ticket);
        let person = person.ok_or_else(|| Error::Refused("your login has ended; log in again".into()))?;
        let mut sessions = self.sessions();
        let session = match sessions.remove(ticket) {
            Some((session, _)) => session,
            None => Session::open(&self.config, &person)?,
        };
        if sessions.len() < MAX_SESSIONS {
            sessions.insert(ticket.to_owned(), (session.clone(), Instant::now()));
        }
        Ok(session)
    }

    /// The pages of a person who may still read. Pages are cached, so a small read lets the cluster judge that.
    async fn authorize(&self, ticket: &str) -> Result<Router, Error> {
        let session = self.session(ticket)?;
        session.client.list_resources(true).await?;
        Ok(session.pages)
    }
}

pub(super) async fn answer(State(site): SiteState, request: Request) -> Response {
    let path = request.uri().to_string();
    let Some(ticket) = cookies::read(request.headers(), cookies::TICKET) else {
        let why =
            (!request.method().is_safe()).then_some("nothing was done; log in, and send the form again");
        return login::refuse(&site, &path, why).await;
    };
    let Ok(response) = match site.authorize(&ticket).await {
        Ok(pages) => pages.oneshot(request).await,
        Err(Error::Refused(why)) => return login::refuse(&site, &path, Some(&why)).await,
        Err(error) => return error_page(&error),
    };
    if response.headers().get(header::CONTENT_TYPE).is_none_or(|kind| kind != "text/event-stream") {
        return response;
    }
    let login_ends = async move {
        while site.authorize(&ticket).await.is_ok() {
            sleep(CHECK_INTERVAL).await;
        }
    };
    response.map(|updates| Body::from_stream(updates.into_data_stream().take_until(login_ends)))
}

/// Drops unused sessions with their connections. Never returns.
pub(super) async fn close_idle(site: Arc<Site>) {
    loop {
        sleep(IDLE_TIMEOUT).await;
        site.sessions().retain(|_, (_, used_at)| used_at.elapsed() < IDLE_TIMEOUT);
    }
}
