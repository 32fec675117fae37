//! A real identity provider: npm's `oidc-provider`. The person NAME is in the group `team-NAME`.

use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

const LIBRARY: &str = "/opt/oidc-provider/node_modules/oidc-provider/lib/index.js";

pub(crate) struct OidcProvider {
    pub(crate) issuer: String,
    child: Child,
}

impl OidcProvider {
    /// Starts it with the client `baton`; `None`, with a notice, if it is not installed.
    pub(crate) fn start(callback: &str) -> Option<OidcProvider> {
        if !std::path::Path::new(LIBRARY).exists() {
            crate::skip::skip(&format!(
                "{LIBRARY} is not installed (npm has it in the package oidc-provider)"
            ));
            return None;
        }
        let address =
            TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").to_string();
        let mut node = Command::new("node");
        node.args([
            "--input-type=module",
            "-e",
            include_str!("oidc_provider.mjs"),
            LIBRARY,
            &address,
            callback,
        ]);
        let child = node.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("node");
        let mut provider = OidcProvider { issuer: format!("http://{address}"), child };
        let output = BufReader::new(provider.child.stdout.as_mut().expect("its output"));
        assert!(
            output.lines().map_while(Result::ok).any(|line| line == "listening"),
            "the provider has ended"
        );
        Some(provider)
    }
}

impl Drop for OidcProvider {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
