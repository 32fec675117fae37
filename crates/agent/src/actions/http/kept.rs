//! The connection of a canary to an HTTP server.

use http_body_util::Full;
use hyper::Request;
use hyper::body::Bytes;
use hyper::client::conn::http1::SendRequest;

use super::{Http, connect, describe_error};
use crate::actions::call::NativeCall;
use crate::actions::canary::RequestError::{self, Refused, Unserved};
use crate::actions::result::{ActionOutput, ActionResult};

pub(in crate::actions) struct Kept {
    params: Http,
    request: Request<Full<Bytes>>,
    sender: SendRequest<Full<Bytes>>,
}

impl Kept {
    pub(in crate::actions) async fn connect(call: NativeCall) -> Result<Kept, RequestError> {
        let params: Http = call.parse_params().map_err(Refused)?;
        let uri = params.uri().map_err(Refused)?;
        let mut request = params.build_request(&uri, &call).map_err(Refused)?;
        let sender = connect(&uri, &params.tls, &mut request).await?;
        Ok(Kept { params, request, sender })
    }

    pub(in crate::actions) fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// A status below 500 that the request does not expect is about this client, and not about the server.
    pub(in crate::actions) async fn send(&mut self) -> Result<ActionOutput, RequestError> {
        let broken = |error: hyper::Error| Unserved(describe_error(&error));
        self.sender.ready().await.map_err(broken)?;
        let response = self.sender.send_request(self.request.clone()).await.map_err(broken)?;
        let response = self.params.read(response).await.map_err(Unserved)?;
        match self.params.interpret(&response, false) {
            ActionResult::Done(output) => Ok(output),
            failure if (300..500).contains(&response.status) => Err(Refused(failure.into_reason())),
            failure => Err(Unserved(failure.into_reason())),
        }
    }
}
