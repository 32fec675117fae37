//! `baton context …`: the clusters that this user knows.

use std::path::PathBuf;

use baton_identity::folder::Folder;
use clap::Subcommand;
use serde::Serialize;

use crate::arguments::connection::{Target, read_contexts, split_list, unquoted, variable};
use crate::contexts::{self, Context};
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, Output, stderr};
use crate::render::{Table, join_or_dash, or_dash};

/// Subcommands of `baton context`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List your contexts; * marks the one that commands use
    List(Output),
    /// Choose the cluster for all following commands
    ///
    /// `baton login` and `baton dev` create contexts. With --servers or --certs, this command does so too.
    Use {
        /// The name of the context
        name: String,
        /// Addresses of the coordinators
        #[arg(long, value_name = "HOST:PORT,…")]
        servers: Option<String>,
        /// A certificate directory, which stays where it is
        #[arg(long, value_name = "DIR")]
        certs: Option<PathBuf>,
    },
}

#[derive(Debug, Serialize)]
struct ContextList {
    contexts: Vec<Row>,
}

#[derive(Debug, Serialize)]
struct Row {
    context: String,
    current: bool,
    user: Option<String>,
    servers: Vec<String>,
    directory: String,
}

pub(crate) fn run(command: Command) -> Result<Exit, Failure> {
    let contexts = read_contexts()?;
    let overriding = ["BATON_SERVERS", "BATON_CERTS"].into_iter().find(|name| variable(name).is_some());
    let named = variable("BATON_CONTEXT").map(|name| unquoted(&name.to_string_lossy()).to_owned());
    let warning = |variable| format!("warning: {variable} is set, and takes precedence");
    match command {
        Command::List(output) => {
            let current = contexts.select(named.as_deref()).ok().flatten().filter(|_| overriding.is_none());
            overriding.inspect(|variable| stderr::notice(&warning(*variable), output.format));
            let rows =
                contexts.all.iter().map(|one| row(one, current.is_some_and(|own| own.name == one.name)));
            output::print(&ContextList { contexts: rows.collect() }, output)
        }
        Command::Use { name, servers, certs } => {
            let context = contexts.find(&name).cloned().unwrap_or_else(|| contexts.create(name.clone()));
            if servers.is_some() || certs.is_some() {
                store(
                    &context,
                    &Target { context: None, servers: split_list(&servers.unwrap_or_default()), certs },
                )?;
            } else {
                contexts.select(Some(&name))?;
            }
            contexts.choose(&context)?;
            if let Some(variable) = overriding.or(named.map(|_| "BATON_CONTEXT")) {
                stderr::print_line(warning(variable));
            }
            output::print_text(&format!("{}\n", Target::of(&context).describe()))
        }
    }
}

fn store(context: &Context, target: &Target) -> Result<(), Failure> {
    contexts::check_name(&context.name)?;
    if context.is_dev || context.folder.is_filled() {
        let message = format!("context `{}` belongs to a login or to `baton dev`", context.name);
        return Err(Failure::refused(message).hint("choose another name"));
    }
    let known = Target::of(context);
    if known.certs.is_some() || !known.servers.is_empty() {
        let resolved = |one: &Target| one.certs.as_ref().map(|certs| certs.canonicalize().ok());
        if resolved(&known) != resolved(target) || known.certs.is_none() && known.servers != target.servers {
            let message = format!("context `{}` exists, with other servers or certificates", context.name);
            let hint = format!("choose another name, or delete {} first", context.folder.path().display());
            return Err(Failure::refused(message).hint(hint));
        }
    }
    target.connect()?;
    context.point_at(&target.servers, target.certs.as_deref())
}

fn row(context: &Context, current: bool) -> Row {
    let target = Target::of(context);
    let of_certs = target.certs.as_ref().filter(|_| target.servers.is_empty());
    Row {
        context: context.name.clone(),
        current,
        user: target.user(),
        servers: of_certs.map_or(target.servers, |certs| Folder::at(certs).servers_after(&[])),
        directory: context.folder.path().display().to_string(),
    }
}

impl Data for ContextList {
    fn table(&self) -> String {
        if self.contexts.is_empty() {
            return "no contexts; `baton login INVITATION` or `baton context use NAME --servers HOST:PORT` adds one\n".into();
        }
        Table::of(&self.contexts)
            .column("CURRENT", |row| if row.current { "*" } else { "" })
            .column("CONTEXT", |row| &row.context)
            .column("USER", |row| or_dash(row.user.as_ref()))
            .column("SERVERS", |row| join_or_dash(&row.servers, ","))
            .column("DIRECTORY", |row| &row.directory)
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.contexts.iter().map(|row| row.context.clone()).collect()
    }
}
