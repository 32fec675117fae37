//! The console of a coordinator with certificates. People log in, and each gets pages that act in their own name.

mod cookies;
mod login;
mod sessions;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{get, post};
use baton_client::Client;
use baton_identity::folder::Folder;
use baton_identity::https::HttpsCertificate;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tower::ServiceExt as _;

use crate::app::Console;
use crate::{guard, routes};

/// Browsers must not use up the coordinator's file descriptors. Further connections wait.
const MAX_CONNECTIONS: usize = 256;
/// The time for a handshake, and for the head of each request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The configuration of a console with logins.
pub struct SecuredConsole {
    /// Where browsers find it, such as `https://baton.example.com`.
    pub url: String,
    /// The coordinator's certificate folder.
    pub certs: Folder,
    /// A client with the coordinator's certificate, which is used only for logins.
    pub client: Client,
    /// Configures the console of one person, whose client it gets.
    pub console_for: fn(Client) -> Console,
}

/// The state that all requests share.
struct Site {
    config: SecuredConsole,
    sessions: sessions::Sessions,
}

type SiteState = State<Arc<Site>>;

/// Serves the console over HTTPS until the process ends.
pub async fn serve_secured(listener: TcpListener, mut certificate: HttpsCertificate, config: SecuredConsole) {
    let site = Arc::new(Site { config, sessions: sessions::Sessions::default() });
    tokio::spawn(sessions::close_idle(Arc::clone(&site)));
    let router = routes::assets()
        .route("/login", get(login::show).post(login::use_link))
        .route("/login/start", get(login::start))
        .route(login::CALLBACK_PATH, get(login::finish))
        .route("/logout", post(login::log_out))
        .fallback(sessions::answer)
        .layer(from_fn_with_state(Arc::clone(&site), check_request))
        .with_state(site);
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(ACCEPT_RETRY_INTERVAL).await;
            continue;
        };
        let _ = stream.set_nodelay(true);
        let (handshake, router) = (certificate.acceptor().accept(stream), router.clone());
        tokio::spawn(async move {
            let _slot = slot;
            let Ok(Ok(stream)) = timeout(IDLE_TIMEOUT, handshake).await else { return };
            let service = service_fn(move |request| router.clone().oneshot(request));
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
            let _ = http.serve_connection(TokioIo::new(stream), service).await;
        });
    }
}

/// Refuses the forms of other sites, and keeps pages out of caches.
async fn check_request(State(site): SiteState, request: Request, next: Next) -> Response {
    let is_read = request.method().is_safe();
    let [origin, host] =
        [header::ORIGIN, header::HOST].map(|name| request.headers().get(name)?.to_str().ok());
    let is_own = origin.zip(host).is_some_and(|(origin, host)| {
        origin == site.config.url || origin.strip_prefix("https://") == Some(host)
    });
    let mut response = if is_read || is_own { next.run(request).await } else { guard::foreign_form_page() };
    response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    guard::with_headers(response, is_read, &[])
}
