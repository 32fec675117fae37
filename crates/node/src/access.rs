//! Who may do what on a coordinator's port. [`requirement`] says what each call needs, [`roles`] decides whether a
//! caller has a role, and [`layer`] refuses the others. [`claims`] checks roles for a plan, and replaces claimed names by
//! verified ones. [`refusals`] records refusals in the audit.

pub(crate) mod claims;
pub(crate) mod layer;
pub(crate) mod permits;
pub(crate) mod refusals;
pub(crate) mod requirement;
pub(crate) mod roles;
