//! Connections to coordinators over TLS.

use std::io;

use baton_transport::connect::{Connect, Connecting};
use baton_transport::dial::dial;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError};
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint, Uri};

use crate::authority::agent_server_name;
use crate::credentials::Credentials;
use crate::wire::Wire;

/// Connects over TLS, and proves who this process is.
#[derive(Debug, Clone)]
pub struct Tls {
    /// The credentials of this process.
    pub credentials: Credentials,
    /// Also connects to coordinators without TLS, while certificates are rolled out.
    pub plain: bool,
}

impl Tls {
    /// Connects over TLS only.
    pub fn new(credentials: Credentials) -> Self {
        Self { credentials, plain: false }
    }

    /// A lazy channel to the process that has the certificate of this agent, such as `agent/east/keeper-1`.
    pub fn connect_to_agent(&self, to: &Endpoint, name: &str) -> Option<Channel> {
        let name = ServerName::try_from(agent_server_name(&self.credentials.own()?.cluster, name)).ok()?;
        let own = self.clone();
        Some(to.connect_with_connector_lazy(tower::service_fn(move |to| {
            open_stream(own.clone(), Some(name.clone()), to)
        })))
    }
}

impl Connect for Tls {
    fn connect_lazy(&self, to: &Endpoint) -> Channel {
        let own = self.clone();
        to.connect_with_connector_lazy(tower::service_fn(move |to| open_stream(own.clone(), None, to)))
    }

    fn connect(&self, to: &Endpoint) -> Connecting {
        let (to, own) = (to.clone(), self.clone());
        Box::pin(async move {
            to.connect_with_connector(tower::service_fn(move |to| open_stream(own.clone(), None, to))).await
        })
    }
}

async fn open_stream(own: Tls, agent: Option<ServerName<'static>>, to: Uri) -> io::Result<TokioIo<Wire>> {
    let stream = dial(to.clone()).await?;
    let (config, name) = own.credentials.client(to.authority().map_or("", |address| address.as_str()));
    match TlsConnector::from(config).connect(agent.unwrap_or(name), stream).await {
        Ok(stream) => Ok(TokioIo::new(Box::new(stream))),
        Err(_) if own.plain => Ok(TokioIo::new(Box::new(dial(to).await?))),
        Err(error) => Err(io::Error::new(error.kind(), explain_handshake_error(&error))),
    }
}

/// Explains a failed handshake to the user.
fn explain_handshake_error(error: &io::Error) -> String {
    use rustls::Error::{AlertReceived, InvalidCertificate, InvalidMessage};
    let no_tls = "the coordinator does not speak TLS; leave out the certificates, or start it with --certs";
    let hint = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(InvalidMessage(rustls::InvalidMessage::InvalidContentType)) => no_tls,
        Some(
            InvalidCertificate(CertificateError::UnknownIssuer) | AlertReceived(AlertDescription::UnknownCA),
        ) => "its certificate, or this one, belongs to another cluster",
        Some(
            InvalidCertificate(CertificateError::Expired | CertificateError::ExpiredContext { .. })
            | AlertReceived(AlertDescription::CertificateExpired),
        ) => {
            "a certificate has expired; `baton cert show DIR` says which, and `baton cert renew DIR` makes a new one"
        }
        _ if error.kind() == io::ErrorKind::UnexpectedEof => no_tls,
        _ => "no secure connection",
    };
    format!("{hint} ({error})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_handshake_gets_a_hint() {
        let explain = |error: rustls::Error| {
            explain_handshake_error(&io::Error::new(io::ErrorKind::InvalidData, error))
        };
        assert!(explain(rustls::InvalidMessage::InvalidContentType.into()).contains("--certs"));
        assert!(explain_handshake_error(&io::ErrorKind::UnexpectedEof.into()).contains("--certs"));
        assert!(explain(CertificateError::UnknownIssuer.into()).contains("another cluster"));
        assert!(
            explain(rustls::Error::AlertReceived(AlertDescription::UnknownCA)).contains("another cluster")
        );
        assert!(explain(CertificateError::Expired.into()).contains("baton cert renew"));
        assert!(explain(rustls::Error::DecryptError).starts_with("no secure connection"));
    }
}
