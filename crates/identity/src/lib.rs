//! Certificates: the identity of a process, and how others verify it.
//!
//! | question | file |
//! |---|---|
//! | Which names can a certificate have? | [`name`] |
//! | Who signs a certificate, and how long is it valid? | [`authority`] |
//! | Which files does a certificate folder have, and which coordinators does it name? | [`folder`] |
//! | Which certificates does a process present and trust? | [`credentials`] |
//! | How is a connection opened, and how accepted? | [`connect`], [`accept`] |
//! | How does a process get its first certificate, and the next ones? | [`invitation`], [`renewal`] |
//! | When is a certificate renewed, and when is it reloaded? | [`renewal`], [`credentials`] |
//! | When is a connection without TLS allowed? | [`connect`], [`accept`] |
//! | How does a person log in at an identity provider? | [`oidc`] |
//! | Which certificate does a browser see, and what is in its cookie? | [`https`], [`ticket`] |

pub mod accept;
pub mod authority;
pub mod connect;
pub mod credentials;
pub mod folder;
pub mod https;
pub mod invitation;
pub mod joining;
pub mod name;
pub mod oidc;
pub mod renewal;
pub mod ticket;
mod wire;

/// An error about certificates: a sentence that includes what to do.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub String);

impl Error {
    pub(crate) fn of(what: impl std::fmt::Display, why: impl std::fmt::Display) -> Self {
        Self(format!("{what}: {why}"))
    }
}
