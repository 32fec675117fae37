//! How a whole host gets its certificates.
//!
//! Only the root key can make the issuer of a coordinator. The cluster keeps that issuer encrypted with the secret of its
//! invitation, and hands it out once. So an invitation that was used, or is too old, is worth nothing by itself.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
pub use baton_api::{JoinHostRequest, JoinHostResponse};
pub use baton_transport::local::{is_local, source_for};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::hmac;

use crate::Error;
use crate::authority::CertifiedKey;
use crate::connect::Tls;
use crate::credentials::Credentials;
use crate::invitation::Invitation;
use crate::name::Name;
use crate::renewal::{Unanswered, ask_leader};

/// The name in the invitation of a host, which chooses its region itself.
pub fn any_host() -> Name {
    Name::Coordinator(0)
}

/// Sends a request to the leader of the cluster that the invitation pins.
///
/// # Errors
/// If it is refused, or no leader answers.
pub async fn join(
    invitation: &Invitation,
    request: &JoinHostRequest,
) -> Result<JoinHostResponse, Unanswered> {
    let anonymous = Credentials::without_certificate(&invitation.cluster, &invitation.root)
        .map_err(|error| Unanswered::Refused(error.0))?;
    let connect = Tls::new(anonymous);
    let answer = ask_leader(&connect, &invitation.servers, |mut operator| async move {
        let wall_ms = time::OffsetDateTime::now_utc().unix_timestamp() * 1000;
        operator.join_host(JoinHostRequest { wall_ms, ..request.clone() }).await
    });
    Ok(answer.await?.1)
}

/// Each secret encrypts one message, so the nonce can be fixed.
fn cipher(secret: &str) -> (LessSafeKey, Nonce) {
    let key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), b"issuer");
    let key = UnboundKey::new(&CHACHA20_POLY1305, key.as_ref()).expect("the digest has the length of a key");
    (LessSafeKey::new(key), Nonce::assume_unique_for_key([0; 12]))
}

/// Encrypts an issuer with the secret of a new invitation.
pub fn encrypt(issuer: &CertifiedKey, secret: &str) -> String {
    let ((key, nonce), mut bytes) =
        (cipher(secret), format!("{}\0{}", issuer.certificates, issuer.key).into_bytes());
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut bytes).expect("an issuer is short");
    BASE64.encode(bytes)
}

/// The reverse of [`encrypt`].
///
/// # Errors
/// If the secret is another one.
pub fn decrypt(text: &str, secret: &str) -> Result<CertifiedKey, Error> {
    let ((key, nonce), mut bytes) = (cipher(secret), BASE64.decode(text).unwrap_or_default());
    let parts = key
        .open_in_place(nonce, Aad::empty(), &mut bytes)
        .ok()
        .and_then(|plain| str::from_utf8(plain).ok()?.split_once('\0'));
    let (certificates, key) = parts.ok_or_else(|| {
        Error("this host has begun to join with another invitation; repeat the command with that one".into())
    })?;
    Ok(CertifiedKey { certificates: certificates.to_owned(), key: key.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invitation::digest_of;

    #[test]
    fn the_digest_in_the_log_does_not_open_an_issuer() {
        let issuer = CertifiedKey { certificates: "certificate".into(), key: "key".into() };
        let stored = encrypt(&issuer, "secret");
        assert_eq!(decrypt(&stored, "secret"), Ok(issuer));
        assert!(decrypt(&stored, &digest_of("secret")).is_err());
    }
}
