//! The console: web pages that show services, open questions and runs, and that take decisions.
//!
//! Pages are rendered on the server and work without JavaScript; `console.js` keeps them up to date. The console reaches the
//! cluster only through [`baton_client`], so it works as long as one coordinator answers.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which address shows which page? | `routes`; `address` builds the links |
//! | What does a page fetch, and how does it look? | `pages`, with one module for each page, and `console.css` |
//! | What happens when a form is submitted, or refused? | `forms`; `pages::form` renders all forms |
//! | Which buttons does a question have? | `pages::question` renders those that the engine's `view/choices` offers |
//! | Which decision does an answer stand for? | `decision` |
//! | Which questions does a run ask, and in which order? | `questions`, which is pure |
//! | How much time is left, and is the objective at risk? | `forecast`, which is pure |
//! | In which order do steps run, and which path is the longest? | `dependencies`, which is pure |
//! | Which word and colour does a status have? | `badge` |
//! | How is text from users kept from disturbing a page? | `text` |
//! | Where are the navigation bar and the cards? | `pages::layout` |
//! | How are services drawn, and which decisions does one offer? | `pages::services` for the overview; `pages::service` |
//! | What does a default from a service stand for? | `pages::defaults` |
//! | Is a plan shown as ready, and has it succeeded recently? | `pages::readiness`, `pages::track_record` |
//! | What did Baton do overnight? | `pages::firings` |
//! | Where does a step go in a graph, and when are steps folded? | `pages::graph` |
//! | How often is a page fetched, and what does it show without a leader? | `feeds::source`, `PageId::poll_interval`, `pages::outlook` |
//! | How does a change reach the browser? | `feeds` fetches it, `rendered_page` finds the changed parts, `live` sends them |
//! | Who may open the pages, and who may decide? | `guard` |
//! | How do people log in at a coordinator, and when does a login end? | `secured` |
//! | Which forms does a role get? | `rights` |
//! | As whom does the HTTP interface act on this port? | `http` |
//! | Where does a page continue when its coordinator dies? | `peer_consoles` |
//! | What must the program that starts the console provide? | `app`, `forecaster` |
//! | How are the pictures in the manual made? | `scripts/screenshots` |

mod address;
mod app;
mod badge;
mod decision;
mod dependencies;
mod feeds;
mod forecast;
mod forecaster;
mod format;
mod forms;
mod guard;
mod http;
mod live;
mod pages;
mod peer_consoles;
mod questions;
mod rendered_page;
mod rights;
mod routes;
#[cfg(test)]
mod samples;
mod secured;
mod text;

use std::io;

use baton_client::view::RunView;
use tokio::net::TcpListener;

pub use app::Console;
pub use forecaster::{Forecaster, PlanForecast, StepOutlook};
pub use pages::layout::mark_as_practice;
pub use secured::{SecuredConsole, serve_secured};

/// The graph of a run as an SVG file, with the state of each step.
pub fn graph_of(run: &RunView) -> String {
    pages::graph::render_file(run)
}

/// A new key for [`Console::key`].
pub fn new_key() -> String {
    std::iter::repeat_with(fastrand::alphanumeric).take(32).collect()
}

/// Serves the console on this port until the process ends.
///
/// # Errors
/// If the port fails.
pub async fn serve(listener: TcpListener, console: Console) -> io::Result<()> {
    let api = http::route(&console);
    let pages = routes::router(app::App::new(console, false));
    axum::serve(listener, pages.route("/api/{*path}", api)).await
}
