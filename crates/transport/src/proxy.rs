//! The HTTP proxy for requests to other software. Baton ignores `HTTPS_PROXY` and its kin: hosts set them for other
//! programs, and a recovery must not depend on a proxy that nobody chose for it.

use std::error::Error;
use std::net::IpAddr;

use http::header::PROXY_AUTHORIZATION;
use http::{Request, Uri};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use tokio::net::TcpStream;
use tower::ServiceExt as _;

/// The proxy on the way to one URL.
#[derive(Debug)]
pub struct Proxy {
    via: Intercept,
    target: Uri,
}

impl Proxy {
    /// The proxy that `BATON_PROXY` and `BATON_NO_PROXY` choose for a URL, if any.
    ///
    /// # Errors
    /// If `BATON_PROXY` is not the address of an HTTP proxy.
    pub fn find(target: &Uri) -> Result<Option<Proxy>, String> {
        let read = |name| std::env::var_os(name).unwrap_or_default().to_string_lossy().into_owned();
        Proxy::choose(target, read("BATON_PROXY").trim(), &read("BATON_NO_PROXY"))
    }

    fn choose(target: &Uri, address: &str, exceptions: &str) -> Result<Option<Proxy>, String> {
        let host = target.host().unwrap_or_default().trim_matches(['[', ']']);
        let is_local =
            host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        if address.is_empty() || is_local {
            return Ok(None);
        }
        let intercept =
            |exceptions: &str| Matcher::builder().all(address).no(exceptions).build_lossy().intercept(target);
        // The library ignores an invalid address, and takes a second `@` for a part of the host. No message may show a password.
        if address.matches('@').count() > 1
            || intercept("").is_none_or(|via| via.uri().scheme_str() != Some("http"))
        {
            return Err("BATON_PROXY is not valid; write http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT with a percent-encoded password".into());
        }
        // As curl reads them. The library takes `*` only for names, and only commas between the entries.
        let exceptions = Vec::from_iter(exceptions.split([',', ' ', '\t', '\n']));
        Ok(intercept(&exceptions.join(","))
            .filter(|_| !exceptions.contains(&"*"))
            .map(|via| Proxy { via, target: target.clone() }))
    }

    /// Opens the connection for a request, and sends nothing to the target. For `https`, it is a tunnel that still needs TLS.
    /// For `http`, the request is addressed to the proxy, because many proxies allow tunnels only to port 443.
    ///
    /// # Errors
    /// If the proxy cannot be reached, or refuses the tunnel.
    pub async fn connect<B>(self, request: &mut Request<B>) -> Result<TcpStream, String> {
        let (address, login) = (self.via.uri(), self.via.basic_auth().cloned());
        let describe = |error: &dyn Error| {
            let causes = std::iter::successors(Some(error), |&error| error.source());
            causes.fold(format!("the proxy {address} gave no connection"), |text, cause| {
                format!("{text}: {cause}")
            })
        };
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        let stream = if self.target.scheme_str() == Some("https") {
            let tunnel = login.into_iter().fold(Tunnel::new(address.clone(), connector), Tunnel::with_auth);
            tunnel.oneshot(self.target).await.map_err(|error| describe(&error))?
        } else {
            *request.uri_mut() = self.target;
            request.headers_mut().extend(login.map(|login| (PROXY_AUTHORIZATION, login)));
            connector.oneshot(address.clone()).await.map_err(|error| describe(&error))?
        };
        Ok(stream.into_inner())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_exceptions_are_direct() {
        let is_direct = |url: &str| {
            Proxy::choose(&url.parse().unwrap(), "proxy.test:3128", "mail.test shop.test, 192.0.2.0/24")
                .unwrap()
                .is_none()
        };
        for url in [
            "http://localhost",
            "http://127.0.2.1:80",
            "https://[::1]",
            "https://db.shop.test",
            "http://192.0.2.7",
        ] {
            assert!(is_direct(url), "{url}");
        }
        assert!(!is_direct("https://workshop.test"));
        assert!(
            Proxy::choose(&Uri::from_static("http://192.0.2.7"), "proxy.test:3128", "*").unwrap().is_none()
        );
    }

    #[test]
    fn an_invalid_address_is_refused_and_not_shown() {
        for address in
            ["socks5://a:hush@p.test", "https://p.test", "http://a:b@hush@p.test", "http://a:hush @p.test"]
        {
            let error = Proxy::choose(&Uri::from_static("https://chat.test"), address, "").unwrap_err();
            assert!(!error.contains("hush"), "{error}");
        }
    }
}
