//! Connections from Baton's processes to coordinators.
//!
//! | question | where it is answered |
//! |---|---|
//! | How is a connection made, and what do TLS and the simulator replace? | [`connect`] |
//! | When is a connection reused, and when is it forgotten? | [`connections`] |
//! | How long may connecting take? | [`dial`] for TCP, [`connections`] with the handshake |
//! | How soon is a link used again after a cut? | [`dial`] |
//! | Which addresses are valid? | [`connect`] |
//! | Where does a host name lead while DNS is down? | [`names`] |
//! | How soon does an agent that looks for the leader ask again? | [`search`] |
//! | Why do agents stay connected to followers? | `standby` |
//! | Which requests to other software use a proxy? | [`proxy`] |

pub mod connect;
pub mod connections;
pub mod dial;
pub mod local;
pub mod names;
pub mod proxy;
pub mod search;
mod standby;
