//! A real identity provider: npm's `oidc-provider`. The person NAME is in the group `team-NAME`.

use std::io::{BufRead as _, BufReader};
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
        let mut node = Command::new("node");
        node.args(["--input-type=module", "-e", include_str!("oidc_provider.mjs"), LIBRARY, callback]);
        let child = node.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("node");
        let mut provider = OidcProvider { issuer: String::new(), child };
        let output = BufReader::new(provider.child.stdout.as_mut().expect("its output"));
        provider.issuer = output
            .lines()
            .map_while(Result::ok)
            .find(|line| line.starts_with("http://"))
            .expect("the provider has ended");
        Some(provider)
    }
}

impl Drop for OidcProvider {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
