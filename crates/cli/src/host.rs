//! This machine as a host of a cluster.
//!
//! | question | file |
//! |---|---|
//! | Where are its files? As whom does root act? | `layout` |
//! | How do its processes start and stop? | `processes` |
//! | In which order does it join, so that the command can be repeated? | `setup`, `record` |
//! | How does it get a password, and a person's consent? | `secret`, `consent` |
//! | Which files does `baton discover` print? | `databases` |

pub(crate) mod consent;
pub(crate) mod databases;
pub(crate) mod layout;
pub(crate) mod processes;
pub(crate) mod record;
pub(crate) mod secret;
pub(crate) mod setup;
