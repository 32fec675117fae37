//! Connections to coordinators over TLS.

use std::io;

use baton_transport::connect::{Connect, Connecting, tcp};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint, Uri};
use tower::{Service as _, ServiceExt as _};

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
}

impl Connect for Tls {
    fn connect_lazy(&self, to: &Endpoint) -> Channel {
        let own = self.clone();
        to.connect_with_connector_lazy(tower::service_fn(move |to| open_stream(own.clone(), to)))
    }

    fn connect(&self, to: &Endpoint) -> Connecting {
        let (to, own) = (to.clone(), self.clone());
        Box::pin(async move {
            to.connect_with_connector(tower::service_fn(move |to| open_stream(own.clone(), to))).await
        })
    }
}

async fn open_stream(own: Tls, to: Uri) -> io::Result<TokioIo<Wire>> {
    let stream = dial(to.clone()).await?;
    let (config, name) = own.credentials.client(to.authority().map_or("", |address| address.as_str()));
    match TlsConnector::from(config).connect(name, stream).await {
        Ok(stream) => Ok(TokioIo::new(Box::new(stream))),
        Err(_) if own.plain => Ok(TokioIo::new(Box::new(dial(to).await?))),
        Err(error) => Err(io::Error::new(error.kind(), explain_handshake_error(&error))),
    }
}

async fn dial(to: Uri) -> io::Result<TcpStream> {
    let mut connector = tcp();
    let connector = connector.ready().await.map_err(io::Error::other)?;
    Ok(connector.call(to).await.map_err(io::Error::other)?.into_inner())
}

/// Explains a failed handshake to the user.
fn explain_handshake_error(error: &io::Error) -> String {
    let text = error.to_string();
    let hint = if text.contains("InvalidContentType") || error.kind() == io::ErrorKind::UnexpectedEof {
        "the coordinator does not speak TLS; leave out the certificates, or start it with --certs"
    } else if text.contains("UnknownIssuer") || text.contains("UnknownCA") {
        "its certificate, or this one, is of another cluster"
    } else if text.contains("Expired") {
        "a certificate has expired; `baton cert show DIR` says which, and `baton cert renew DIR` makes a new one"
    } else {
        "no secure connection"
    };
    format!("{hint} ({text})")
}
