//! `baton plan …`: the commands for plans and step templates. Those with more than a few lines have their own files.

mod check;
mod compare;
mod diff;
pub(crate) mod forecaster;
mod history;
mod new;
mod practice;
mod progress;
mod runbook;
mod show;
mod simulate;
mod templates;

use clap::Subcommand;

use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::commands::flags::{ChangeArgs, ReadArgs};
use crate::failure::{Exit, Failure};
use crate::output::{self, Format};
use crate::plans::plan_file::{Drawing, load_checked, load_plan, split_version};

/// Subcommands of `baton plan`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create a plan from a built-in pattern or a directory from a kit, or list both
    ///
    /// The new plan passes `plan check --strict`. It is named after the file, and you are its owner. The command prints
    /// its parameters, and which of them still need a value. A kit has every file for one service, and the command
    /// prints how to register them. No cluster is needed.
    ///
    /// Example: baton plan new --from postgres-failover --param standby-host=db.west orders.yaml
    New(new::NewArgs),
    /// Check files for errors, and with --strict for risky choices
    ///
    /// A step's `uses` can refer to a built-in template or to one in the other files that you pass. Any other template is
    /// fetched from the cluster, if one is configured. With a directory, the files are checked together, as `baton apply`
    /// would check them for an empty cluster.
    ///
    /// Exits with 3 if a file is invalid. Warnings and findings do not make a file invalid, but with --strict, findings
    /// also cause exit code 3, which is useful in CI. To accept a finding, write `# accept B101: why that is right
    /// here` on or above the step. At the top of the file, the comment applies to the whole plan.
    Check(check::CheckArgs),
    /// Explain a field of plan files, or the code of a finding
    Explain {
        /// The field, as in spec.steps.retry, or Trigger.spec.when; or the code of a finding, as in B101. The plan
        /// as a whole without it
        #[arg(value_name = "FIELD|CODE", default_value = "", hide_default_value = true)]
        about: String,
    },
    /// Print the JSON Schema of all kinds of files, for editors
    Schema,
    /// Draw a plan's steps and their dependencies
    Graph {
        /// A plan file (- is stdin), or a registered plan's name
        #[arg(value_name = "FILE|NAME", value_parser = file_name::parser())]
        plan: String,
        /// Format of the graph
        #[arg(long, value_enum, default_value = "text")]
        format: Drawing,
        #[command(flatten)]
        connection: Connection,
    },
    /// Show what a registered plan or a plan file will do
    Show(show::ShowArgs),
    /// Estimate how long a plan will take, and what would make it faster
    ///
    /// Nothing is executed. The plan is played many times in simulated time, with its limits, locks, retries and
    /// people. Step times come from earlier runs if a cluster is configured and has any, and otherwise from the plan's
    /// estimates.
    Simulate(simulate::SimulateArgs),
    /// Compare plans by recovery time, data loss and cost
    ///
    /// You provide the costs, in any unit. Data loss comes from earlier runs: a step outputs it in seconds, and a
    /// condition in the plan compares it with `objectives.rpo`.
    Compare(compare::CompareArgs),
    /// Print a plan as instructions to follow by hand, in Markdown or HTML
    Runbook(runbook::RunbookArgs),
    /// Walk through a plan in a tabletop exercise, without executing it
    ///
    /// The command shows one step at a time, and the participants say who would do it and how. A final report shows how
    /// long they took and what remained open.
    Tabletop(runbook::tabletop::TabletopArgs),
    /// Practise the decisions of a run, on agents that execute nothing
    ///
    /// The command copies the plan to a cluster on this machine, starts it there, and lets one step go wrong. You handle
    /// that with the console or the usual commands. Your real cluster is only read. The report goes to stdout.
    ///
    /// Exits with 8 if a real run would have done harm, and with 2 if the plan needs an --output.
    Practice(practice::PracticeArgs),
    /// Show how long the steps of a plan took in earlier runs and drills
    History(history::HistoryArgs),
    /// Show the differences between two plans
    ///
    /// Comments, and values that only spell out a default, are ignored.
    Diff(diff::DiffArgs),
    /// Register a plan or a step template
    ///
    /// If the text differs from the newest version, it becomes a new version. A run keeps the version that it started
    /// with. A plan keeps the versions of step templates that were the newest when it was registered.
    Register {
        /// A file with a plan or a step template; - is stdin
        #[arg(value_parser = file_name::parser())]
        file: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Delete a plan, and keep its runs readable
    ///
    /// The command is refused while an active run, another plan, a trigger, a drill, a notification or a service needs the
    /// plan. To retry or undo one of its runs later, register it again.
    Delete {
        /// The plan's name
        name: String,
        /// Reason, recorded in the audit
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        reason: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List registered plans
    List(ReadArgs),
    /// Print a registered plan exactly as it was written
    Get {
        /// The plan's name, or NAME@VERSION
        name: String,
        /// The plan's version [default: the newest]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
        plan_version: Option<u32>,
        /// Print it only if this version has succeeded in a run or a drill; otherwise exit with 3
        #[arg(long)]
        proven: bool,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// List built-in and registered step templates
    Templates(ReadArgs),
    /// Print a step template exactly as it was written
    Template(templates::GetArgs),
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Check(arguments) => check::run(&arguments).await,
        Command::New(arguments) => new::run(arguments),
        Command::Explain { about } => {
            let text = match baton_plan::codes().iter().find(|code| code.code.eq_ignore_ascii_case(&about)) {
                Some(code) => format!("{}: {}", code.code, code.about),
                None => baton_plan::explain(&about).map_err(Failure::usage)?,
            };
            output::print_text(&format!("{}\n", text.trim_end()))
        }
        Command::Schema => output::print_text(&format!("{:#}\n", baton_plan::schema())),
        Command::Graph { plan, format, connection } => {
            let (plan, _) = load_plan(&plan, None, &connection, Format::Table).await?;
            output::print_text(&format!("{}\n", baton_plan::draw(&plan, format.into()).trim_end()))
        }
        Command::Show(arguments) => show::run(arguments).await,
        Command::Simulate(arguments) => simulate::run(arguments).await,
        Command::Compare(arguments) => compare::run(arguments).await,
        Command::Runbook(arguments) => runbook::run(arguments).await,
        Command::Tabletop(arguments) => runbook::tabletop::run(arguments).await,
        Command::Practice(arguments) => practice::run(arguments).await,
        Command::History(arguments) => history::run(arguments).await,
        Command::Diff(arguments) => diff::run(arguments).await,
        Command::Register { file, change } => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            let (source, _) = load_checked(&file, Some(&client), change.output.format).await?;
            output::print(&client.register_plan(&source, &origin).await?, change.output)
        }
        Command::Delete { name, reason, change } => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            output::print(&client.delete_plan(&name, &reason, &origin).await?, change.output)
        }
        Command::List(read) => {
            output::print(&read.connection.client()?.list_plans(read.stale).await?, read.output)
        }
        Command::Get { name, plan_version, proven, read } => {
            let (name, version) = split_version(&name);
            let plan =
                read.connection.client()?.get_plan(&name, plan_version.or(version), read.stale).await?;
            if proven && !plan.summary.is_proven() {
                let version = plan.summary.plan_version;
                let message = format!(
                    "version {version} of plan {name} is not proven: no run or drill has shown that it works"
                );
                return Err(Failure::new(Exit::InvalidPlan, message)
                    .hint(format!("drill it: baton drill run {name}")));
            }
            output::print(&plan, read.output)
        }
        Command::Templates(arguments) => templates::list(arguments).await,
        Command::Template(arguments) => templates::get(arguments).await,
    }
}
