//! A list of authorities that vouches for no server.

use rustls_pki_types::{Der, TrustAnchor};

/// The client refuses an empty list, even when it verifies nothing. This entry has no key, so no signature matches it.
pub const TLS_SERVER_ROOTS: &[TrustAnchor<'static>] = &[TrustAnchor {
    subject: Der::from_slice(&[]),
    subject_public_key_info: Der::from_slice(&[]),
    name_constraints: None,
}];
