//! A mock identity provider that accepts every login. Like some real ones, it does not support the scope `groups`, and
//! its gateway fails once in each login.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};

/// A provider on a port of its own.
pub(crate) struct Provider {
    pub(crate) issuer: String,
    address: SocketAddr,
    /// The claims for the next login; `None` once the provider has stopped.
    claims: Arc<Mutex<Option<&'static str>>>,
}

impl Provider {
    /// Starts a provider that returns these claims.
    pub(crate) fn start(claims: &'static str) -> Provider {
        Provider::start_as(None, claims)
    }

    /// Starts a provider that only the proxy can reach. Its certificate is `provider.pem` in the folder.
    pub(crate) fn start_behind_proxy(claims: &'static str, folder: &Path) -> (Provider, Proxy) {
        let provider = Provider::start_as(Some("https://login.invalid"), claims);
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("proxy.py"), &provider.address.port().to_string()]);
        let process = python.current_dir(folder).stdout(Stdio::piped()).spawn().expect("python3");
        let mut proxy = Proxy { address: String::new(), process };
        let mut lines = BufReader::new(proxy.process.stdout.take().expect("a pipe")).lines();
        proxy.address = lines.next().expect("the proxy starts").expect("its address");
        (provider, proxy)
    }

    fn start_as(issuer: Option<&str>, claims: &'static str) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("an address");
        let issuer = issuer.map_or_else(|| format!("http://{address}"), str::to_owned);
        let own = Provider { issuer: issuer.clone(), address, claims: Arc::new(Mutex::new(Some(claims))) };
        let claims = Arc::clone(&own.claims);
        std::thread::spawn(move || {
            let random = SystemRandom::new();
            let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random).expect("a key");
            let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, key.as_ref(), &random);
            let key = key.expect("a key");
            let mut tokens = ["pending", "gateway", "token"].into_iter().cycle();
            for stream in listener.incoming().flatten() {
                let Some(claims) = *claims.lock().expect("claims") else { break };
                serve_request(stream, |path, form| match path {
                    "/.well-known/openid-configuration" => (
                        200,
                        format!(
                            r#"{{"issuer": "{issuer}", "jwks_uri": "{issuer}/keys", "token_endpoint": "{issuer}/token",
                                "device_authorization_endpoint": "{issuer}/device"}}"#
                        ),
                    ),
                    "/keys" => {
                        let point = key.public_key().as_ref();
                        let (x, y) = (BASE64.encode(&point[1..33]), BASE64.encode(&point[33..]));
                        (200, format!(r#"{{"keys": [{{"kty": "EC", "x": "{x}", "y": "{y}"}}]}}"#))
                    }
                    "/device" if form.contains("groups") => (400, r#"{"error": "invalid_scope"}"#.to_owned()),
                    "/device" if !form.contains("profile") || !form.contains("code_challenge=") => {
                        (400, r#"{"error": "invalid_request"}"#.to_owned())
                    }
                    "/device" => (
                        200,
                        format!(
                            r#"{{"device_code": "d", "user_code": "WXYZ", "verification_uri": "{issuer}/go", "interval": 0}}"#
                        ),
                    ),
                    _ => match tokens.next() {
                        // The person takes a moment to type the code.
                        Some("pending") => (400, r#"{"error": "authorization_pending"}"#.to_owned()),
                        Some("gateway") => (502, "<html>Bad Gateway</html>".to_owned()),
                        _ => {
                            let claims = format!(
                                r#"{{"iss": "{issuer}", "aud": "baton", "iat": 1, "exp": 4000000000, {claims}}}"#
                            );
                            let text =
                                format!("{}.{}", BASE64.encode(r#"{"alg": "ES256"}"#), BASE64.encode(claims));
                            let signature = key.sign(&random, text.as_bytes()).expect("a signature");
                            (200, format!(r#"{{"id_token": "{text}.{}"}}"#, BASE64.encode(signature)))
                        }
                    },
                });
            }
        });
        own
    }

    /// Sets the claims for later logins.
    pub(crate) fn set_claims(&self, claims: &'static str) {
        *self.claims.lock().expect("claims") = Some(claims);
    }

    /// Stops the provider, to simulate its outage.
    pub(crate) fn stop(self) {
        *self.claims.lock().expect("claims") = None;
        // Unblocks the listener, so that its thread notices the stop.
        drop(TcpStream::connect(self.address));
    }
}

/// An HTTP proxy for the user `a` with the password `b`. It is stopped when dropped.
pub(crate) struct Proxy {
    pub(crate) address: String,
    process: Child,
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn serve_request(stream: TcpStream, answer: impl FnOnce(&str, &str) -> (u16, String)) {
    let mut reader = BufReader::new(&stream);
    let mut first = String::new();
    let (mut line, mut length) = (String::new(), 0);
    let mut has_user_agent = false;
    if reader.read_line(&mut first).is_err() {
        return;
    }
    while reader.read_line(&mut line).is_ok_and(|read| read > 2) {
        if let Some(given) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = given.trim().parse().unwrap_or(0);
        }
        has_user_agent |= line.to_ascii_lowercase().starts_with("user-agent: baton/");
        line.clear();
    }
    let mut form = vec![0; length];
    let _ = reader.read_exact(&mut form);
    let Some(path) = first.split(' ').nth(1) else { return };
    let (status, body) =
        if has_user_agent { answer(path, &String::from_utf8_lossy(&form)) } else { (403, String::new()) };
    let head = format!("HTTP/1.1 {status} -\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
    let _ = (&stream).write_all((head + &body).as_bytes());
}
