//! The console that a coordinator serves.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;

use baton_client::{Client, check_address};
use baton_console::{SecuredConsole, serve, serve_secured};
use baton_identity::connect::Tls;
use baton_identity::credentials::Credentials;
use baton_identity::folder::{CERTIFICATE, Folder, KEY};
use baton_identity::https::HttpsCertificate;
use baton_node::Config;

use crate::arguments::address::parse_listen_address;
use crate::commands::console::open_console;
use crate::failure::{Failure, io};
use crate::output::stderr;

/// The nice value of the console's thread, which gives the coordinator's other threads priority.
const CONSOLE_NICENESS: i32 = 10;

/// The flags of `baton server` for its console.
#[derive(Debug, clap::Args)]
pub(super) struct SharedConsoleArgs {
    /// Serve the console on this address: with --certs over HTTPS to people who log in, and otherwise to anyone
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address)]
    console: Option<SocketAddr>,
    /// The console's address in links and logins, such as a name for all coordinators [default: from --console]
    #[arg(long, value_name = "URL", value_parser = ConsoleUrl::parse, requires = "console")]
    console_url: Option<ConsoleUrl>,
    /// The certificate chain that browsers see, as PEM [default: this coordinator's]
    #[arg(long, value_name = "FILE", requires_all = ["console", "certs", "console_key"])]
    console_cert: Option<PathBuf>,
    /// The key of --console-cert
    #[arg(long, value_name = "FILE", requires = "console_cert")]
    console_key: Option<PathBuf>,
}

impl SharedConsoleArgs {
    /// Serves the console in the background, as a client of this coordinator and its peers. The console has its own
    /// thread with low priority, because a slow page must not delay heartbeats.
    pub(super) fn start(self, config: &mut Config) -> Result<(), Failure> {
        let Some(address) = self.console else { return Ok(()) };
        let own = ConsoleUrl {
            is_https: config.certs.is_some(),
            address: public_address(address, &config.advertise),
        };
        let url = self.console_url.as_ref().unwrap_or(&own);
        if own.is_https && !url.is_https {
            return Err(Failure::usage("with --certs, --console-url must begin with https://"));
        }
        // Other consoles link to this address with their own scheme.
        config.console = Some(if url.is_https == own.is_https { url } else { &own }.address.clone());
        let url = config.console_url.insert(url.origin()).clone();

        let unusable = |error: baton_identity::Error| Failure::usage(error.0);
        let (client, https) = match &config.certs {
            None => (Client::connect(&servers(config))?, None),
            Some(certs) => {
                // `connect_as` would refuse an expired certificate, which the coordinator is about to renew.
                let tls = Tls::new(Credentials::open(Folder::at(certs)).map_err(unusable)?);
                let (chain, key) = self
                    .console_cert
                    .zip(self.console_key)
                    .unwrap_or((certs.join(CERTIFICATE), certs.join(KEY)));
                let certificate = HttpsCertificate::open(chain, key).map_err(unusable)?;
                (
                    Client::connect_over(Arc::new(tls), &servers(config))?,
                    Some((certificate, Folder::at(certs))),
                )
            }
        };
        let listener = TcpListener::bind(address).map_err(io(format!("cannot listen on {address}")))?;
        listener.set_nonblocking(true).map_err(io(format!("cannot listen on {address}")))?;
        let console_for = |client| open_console(client, 1);
        spawn_with_low_priority(async move {
            let listener = tokio::net::TcpListener::from_std(listener)?;
            let Some((certificate, certs)) = https else { return serve(listener, console_for(client)).await };
            serve_secured(listener, certificate, SecuredConsole { url, certs, client, console_for }).await;
            Ok(())
        })
    }
}

fn spawn_with_low_priority(
    console: impl Future<Output = std::io::Result<()>> + Send + 'static,
) -> Result<(), Failure> {
    let work = move || {
        // On Linux, this affects only this thread and those that it starts. If it fails, the console keeps the normal
        // priority.
        let _ = rustix::process::setpriority_process(None, CONSOLE_NICENESS);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        if let Err(error) = runtime.and_then(|runtime| runtime.block_on(console)) {
            stderr::print_line(format!("error: the console has stopped: {error}"));
        }
    };
    let thread = std::thread::Builder::new().name("console".into());
    thread.spawn(work).map(drop).map_err(io("cannot start the console's thread"))
}

fn servers(config: &Config) -> Vec<String> {
    let servers = [&config.advertise].into_iter().chain(config.peers.values()).chain(&config.join);
    let mut servers: Vec<_> = servers.cloned().collect();
    // After a move, the addresses in an old --peers may all be gone.
    servers.extend(Some(config.listen.to_string()).filter(|own| *own != config.advertise));
    servers
}

/// The console's address for people. If it listens on all interfaces, the host is the coordinator's advertised one.
fn public_address(console: SocketAddr, advertised: &str) -> String {
    match advertised.rsplit_once(':') {
        Some((host, _)) if console.ip().is_unspecified() => format!("{host}:{}", console.port()),
        _ => console.to_string(),
    }
}

#[derive(Debug, Clone)]
struct ConsoleUrl {
    is_https: bool,
    /// `HOST:PORT`
    address: String,
}

impl ConsoleUrl {
    fn parse(text: &str) -> Result<ConsoleUrl, &'static str> {
        let expected = "expected an address without a path, such as https://baton.example.com";
        let text = text.trim().trim_end_matches('/').to_ascii_lowercase();
        let (is_https, host, port) = match text.split_once("://") {
            Some(("https", host)) => (true, host, 443),
            Some(("http", host)) => (false, host, 80),
            _ => return Err(expected),
        };
        let has_port = host.contains(':') && !host.ends_with(']');
        let address = if has_port { host.to_owned() } else { format!("{host}:{port}") };
        let is_plain = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._:[]".contains(&byte));
        (is_plain && check_address(&address).is_ok())
            .then_some(ConsoleUrl { is_https, address })
            .ok_or(expected)
    }

    /// As browsers write it, without the default port.
    fn origin(&self) -> String {
        let (scheme, port) = if self.is_https { ("https", ":443") } else { ("http", ":80") };
        format!("{scheme}://{}", self.address.strip_suffix(port).unwrap_or(&self.address))
    }
}

#[cfg(test)]
mod tests {
    use super::ConsoleUrl;

    #[test]
    fn a_url_is_read_as_browsers_write_it() {
        let origin = |text| ConsoleUrl::parse(text).map(|url| url.origin());
        assert_eq!(origin("HTTPS://Baton.example:443/").unwrap(), "https://baton.example");
        for same in ["https://[::1]", "http://a.example:8080"] {
            assert_eq!(origin(same).unwrap(), same);
        }
        for wrong in
            ["a.example", "https://", "https://a.example/baton", "https://ana@a.example", "https://a:b"]
        {
            origin(wrong).unwrap_err();
        }
    }
}
