//! The client library for a Baton cluster. It finds the leader, repeats unanswered requests with the same request ID,
//! and watches a run across changes of leader.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which method sends a request? | [`Client`], with one file for each subject in `client/`; `aliases` has other forms of them |
//! | When is a request repeated, and when is it given up? | `client`; `next_call` reads a coordinator's error |
//! | Which coordinator is asked next? | `route` |
//! | How long may a connection or a request take? | `endpoint` for connections, `client` for requests |
//! | How does a client get its certificate? | `client/access` |
//! | Why does a repeated write take effect only once? | [`Origin`] |
//! | Which decisions are there? | [`DecisionKind`] |
//! | What does `-o json` print? | [`view`]; `convert` creates its types from the protocol's |
//! | Which statuses and kinds are there? | `view/status` |
//! | Has a drill passed? | `view/drill` |
//! | What can a caller do after a failure? | [`Error`] |
//! | How does a watch survive a change of leader? | [`Watch`] |
//! | What happens with a coordinator of an older release? | `client/compatibility`; `legacy` reads the facts that it sends only as text |

/// One method of the service `Operator`, as a function that can be called again for each coordinator.
macro_rules! rpc {
    ($method:ident) => {
        |mut operator, request| async move { operator.$method(request).await }
    };
}

mod aliases;
mod client;
mod convert;
mod decision;
mod endpoint;
mod error;
mod legacy;
mod next_call;
mod origin;
mod route;
mod text;
pub mod view;
mod watch;

pub use aliases::{Choice, Decision, Resolution};
pub use baton_transport::connect::check_address;
pub use client::{
    AccessChange, ApplyOptions, Client, Correction, EventFilter, Filter, MoveOptions, Search, Start,
    StartOptions,
};
pub use decision::DecisionKind;
pub use error::{Error, NoQuorum};
pub use origin::{Origin, new_request_id};
pub use text::is_terminal_control;
pub use watch::{Watch, WatchEvent};

#[doc(hidden)]
#[deprecated(note = "use `StartOptions`")]
pub type Terms = StartOptions;
#[doc(hidden)]
#[deprecated(note = "use `WatchEvent`")]
pub type News = WatchEvent;
