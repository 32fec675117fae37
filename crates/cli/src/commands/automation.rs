//! `baton automation …`: turns triggers and scheduled drills on or off. Also has the subcommands that `trigger`,
//! `notification`, `drill`, `data` and `service` share.

use baton_client::Client;
use clap::Subcommand;

use crate::arguments::file_name;
use crate::commands::flags::{ChangeArgs, QueryArgs, ReadArgs, parse_non_blank};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::plans::plan_file::{invalid, read};
use crate::plans::templates::Templates;
use crate::render::{AutomationDetails, AutomationSwitch};

/// Subcommands of `baton automation`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Stop triggers and scheduled drills from starting runs, until `baton automation on`
    ///
    /// Triggers still record what they would have started, and notifications are still sent. Active runs continue.
    Off {
        /// Reason, shown to other users
        #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
        reason: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Let triggers and scheduled drills start runs again
    On(ChangeArgs),
    /// Show whether automation is on, and who turned it off
    Status(QueryArgs),
}

/// Flags of `register`.
#[derive(Debug, clap::Args)]
pub(crate) struct RegisterArgs {
    /// The file to register; - is stdin
    #[arg(value_parser = file_name::parser())]
    file: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Flags of `show`.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// The registered name
    pub(super) name: String,
    #[command(flatten)]
    pub(super) query: QueryArgs,
}

/// Flags of `disable`, `enable` and `delete`.
#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// The registered name
    pub(super) name: String,
    /// Reason, shown to other users
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(super) reason: String,
    #[command(flatten)]
    pub(super) change: ChangeArgs,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    let (off, reason, change) = match command {
        Command::Off { reason, change } => (true, reason, change),
        Command::On(change) => (false, String::new(), change),
        Command::Status(QueryArgs { connection, output }) => {
            let list = connection.client()?.list_automations("trigger", None, false).await?;
            return output::print(&AutomationSwitch::of(list), output);
        }
    };
    let origin = change.request.origin()?;
    let changed = change.connection.client()?.switch_automation(off, &reason, &origin).await?;
    output::print(&changed, change.output)
}

pub(super) async fn register(kind: &str, arguments: RegisterArgs) -> Result<Exit, Failure> {
    let RegisterArgs { file, change } = arguments;
    let (client, origin) = (change.connection.client()?, change.request.origin()?);
    let source = load_checked_source(&file, &client).await?;
    output::print(&client.register_automation(kind, &source, &origin).await?, change.output)
}

/// Reads and checks an automation's file, and returns its text.
pub(super) async fn load_checked_source(file: &str, client: &Client) -> Result<String, Failure> {
    let bytes = read(file)?;
    let source = String::from_utf8_lossy(&bytes).into_owned();
    let checked = Templates::default().check_automation(&bytes, Some(client)).await?;
    checked.map_err(|problems| invalid(&source, file, &problems))?;
    Ok(source)
}

pub(super) async fn list(kind: &str, read: ReadArgs) -> Result<Exit, Failure> {
    output::print(&read.connection.client()?.list_automations(kind, None, read.stale).await?, read.output)
}

pub(super) async fn show(kind: &str, ShowArgs { name, query }: ShowArgs) -> Result<Exit, Failure> {
    let list = query.connection.client()?.list_automations(kind, Some(&name), false).await?;
    let automation = first(list.automations)?;
    output::print(&AutomationDetails { kind: list.kind, automation, revision: list.revision }, query.output)
}

/// The item of a list that was requested by its name.
pub(super) fn first<T>(items: Vec<T>) -> Result<T, Failure> {
    items.into_iter().next().ok_or_else(|| Failure::internal("the coordinator's answer is incomplete"))
}

pub(super) async fn change(kind: &str, change: &str, arguments: NameArgs) -> Result<Exit, Failure> {
    let NameArgs { name, reason, change: ChangeArgs { request, connection, output } } = arguments;
    let origin = request.origin()?;
    let changed = connection.client()?.change_automation((kind, &name), change, &reason, &origin).await?;
    output::print(&changed, output)
}
