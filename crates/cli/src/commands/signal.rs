//! `baton signal …`: sends a signal, such as an alert, to the cluster.

use std::collections::BTreeMap;

use clap::Subcommand;

use crate::commands::flags::ChangeArgs;
use crate::failure::{Exit, Failure};
use crate::output;

/// Subcommands of `baton signal`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Send a signal, and show how the matching triggers react
    ///
    /// Alertmanager and senders of CloudEvents can also send signals to any coordinator over HTTP: POST
    /// /signals/alertmanager and POST /signals/cloudevents.
    Send {
        /// The signal's name, such as EastDown; also used as the label `alertname`
        name: String,
        /// A label; may be repeated
        #[arg(long = "label", value_name = "K=V", value_parser = super::run::start::parse_key_value)]
        labels: Vec<(String, String)>,
        /// Report that the problem is over; this starts nothing
        #[arg(long)]
        resolved: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    let Command::Send { name, labels, resolved, change } = command;
    let (origin, client) = (change.request.origin()?, change.connection.client()?);
    let name = name.trim();
    let own = ("alertname".to_owned(), name.to_owned());
    let labels: BTreeMap<_, _> = std::iter::once(own).chain(labels).collect();
    output::print(&client.send_signal(name, &labels, resolved, &origin).await?, change.output)
}
