//! `baton console`: opens the console on this machine, in your name.

use std::net::SocketAddr;

use baton_client::Client;
use baton_console::{Console, new_key, serve};
use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;
use tokio::net::TcpListener;

use crate::arguments::address::parse_listen_address;
use crate::arguments::connection::{Connection, split_list};
use crate::arguments::operator::Person;
use crate::commands::plan::forecaster;
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure, io};
use crate::output;

/// Flags of `baton console`.
#[derive(Debug, clap::Args)]
pub(crate) struct ConsoleArgs {
    /// The address to listen on [default: a free port on 127.0.0.1]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen_address, default_value = "127.0.0.1:0", hide_default_value = true)]
    listen: SocketAddr,
    /// Print a link that logs one browser in to the coordinators' console, within ten minutes
    #[arg(long, conflicts_with = "listen")]
    link: bool,
    #[command(flatten)]
    person: Person,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) async fn run(arguments: ConsoleArgs) -> Result<Exit, Failure> {
    let ConsoleArgs { listen, link, person, connection } = arguments;
    let client = connection.client()?;
    if link {
        output::write(&format!("{}\n", client.create_login_link().await?))?;
        return Ok(Exit::Done);
    }
    client.cluster_status().await?;
    let listener = TcpListener::bind(listen).await.map_err(io(format!("cannot listen on {listen}")))?;
    let address = listener.local_addr().map_err(io("cannot read the address of the listening socket"))?;
    let (key, follower) = (new_key(), client.clone());
    output::write(&format!("http://{address}/?key={key}\n"))?;
    let owner = connection.certs().and_then(|certs| Credentials::open(Folder::at(certs)).ok()?.own());
    let owner = owner.map(|own| own.name.to_string().trim_start_matches("person/").to_owned());
    let console = Console {
        has_certificate: connection.certs().is_some(),
        operator: Some(owner.map_or_else(|| person.name(), Ok)?),
        roles: split_list(&std::env::var("BATON_ROLES").unwrap_or_default()),
        key: Some(key),
        ..open_console(client, std::thread::available_parallelism().map_or(1, usize::from))
    };
    tokio::select! {
        served = serve(listener, console) => served.map_err(io("the console has stopped"))?,
        never = follower.follow_members() => never,
        () = shutdown_signal() => {}
    }
    Ok(Exit::Done)
}

/// A console that needs no key, and in which visitors enter their names. Each forecast uses `threads` threads.
pub(super) fn open_console(client: Client, threads: usize) -> Console {
    Console {
        has_certificate: false,
        operator: None,
        roles: Vec::new(),
        key: None,
        forecaster: Some(forecaster::console_forecaster(&client, threads)),
        client,
    }
}
