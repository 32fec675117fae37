//! The command line. The flags of each command are in the command's file.

pub(crate) mod address;
pub(crate) mod connection;
pub(crate) mod file_name;
pub(crate) mod help;
pub(crate) mod operator;
pub(crate) mod point_in_time;
pub(crate) mod region_name;

use clap::{CommandFactory, Parser, Subcommand};

use crate::commands::{
    access, agent, apply, audit, automation, cert, cluster, completion, console, context, data, dev,
    discover, drill, host, init, join, keeper, leave, lock, login, notification, plan, ready, region, report,
    resource, run, server, service, signal, status, support, trigger,
};
use crate::demo;
use crate::failure::{Exit, Failure};

/// Printed below the help of `baton` itself.
const EXIT_CODES: &str = "\
Exit codes:
    0  success; with --wait, the run succeeded
    1  internal error
    2  usage error
    3  the plan is invalid, or a check with --strict found something
    4  not found
    5  no quorum, or no leader within --timeout
    6  the run needs a person
    7  refused: no permission, a held lock, or an outdated version
    8  the run or drill failed
    9  the run was undone or canceled
   10  --wait-timeout expired; the run continues
  130  interrupted; the run continues

With -o json, data and errors are JSON: data on stdout, errors on stderr.";

/// Keeps services serving across regions, and finishes each recovery even if its own leader dies.
///
/// A cluster of coordinators stores the runs, and agents in each region execute the steps. If the leader dies during a
/// run, another coordinator takes over. No step with `idempotent: false` is repeated.
#[derive(Debug, Parser)]
#[command(
    name = "baton",
    version,
    max_term_width = 100,
    after_long_help = EXIT_CODES,
    subcommand_required = true,
    arg_required_else_help = true
)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Subcommands of `baton`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Lose a region and a leader on this machine, while a client writes
    Demo(demo::DemoArgs),
    /// Run a cluster on this machine until Ctrl-C
    Dev(dev::DevArgs),
    /// Found a cluster on this host, and print the commands for two more
    ///
    /// It creates the certificates, and starts a coordinator, an agent and a keeper. Repeat it after an interruption.
    Init(init::InitArgs),
    /// Add this host to a cluster, with an invitation
    ///
    /// It starts an agent, a keeper and, if the invitation says so, a coordinator. Repeat it after an interruption.
    Join(join::JoinArgs),
    /// Take this host out of its cluster, and remove Baton's certificates and passwords from it
    Leave(leave::LeaveArgs),
    /// Find the databases on all hosts, and print a file for each
    ///
    /// It changes nothing. The files go to stdout, and all that is missing goes to stderr.
    ///
    /// Exit codes: 3 something is missing; 4 no database with a copy was found.
    Discover(discover::DiscoverArgs),
    /// List, invite and retire hosts, and store a password on this one
    #[command(subcommand)]
    Host(host::Command),
    /// Run one coordinator
    Server(server::ServerArgs),
    /// Run an agent, or manage the agents of a cluster
    Agent(Box<agent::AgentArgs>),
    /// Run a keeper, which closes the ports of a service on this host when its lease ends
    Keeper(keeper::KeeperArgs),
    /// Show what is down, what Baton is doing, and what needs a person
    ///
    /// Exit codes: 3 with --strict, a service is not `serving`; 5 Baton has no leader. `-o name` prints the services
    /// that are not `serving`.
    Status(status::StatusArgs),
    /// Open the web console to see services, follow runs and make decisions
    ///
    /// The console runs on this machine, acts in your name, and works as long as one coordinator can be reached. The
    /// printed address contains a key, and whoever has it acts in your name.
    Console(console::ConsoleArgs),
    /// Check files of any kind together, and register all of them or none
    ///
    /// Files that the cluster has already change nothing. No service moves, and what a person has disabled stays disabled.
    ///
    /// Exit codes: 3 a file is wrong; 7 a role is missing, or the state of the cluster forbids a change.
    Apply(apply::ApplyArgs),
    /// Write, check and simulate plans
    #[command(subcommand)]
    Plan(plan::Command),
    /// Check whether plans would work now, and how long they would take
    ///
    /// Each agent that could get a step runs the step's checks, which change nothing. A plan is not checked while a run
    /// with its locks executes commands, and its recorded `yes` becomes `unknown`.
    Ready(ready::ReadyArgs),
    /// Start and follow runs, and answer their questions
    #[command(subcommand)]
    Run(run::Command),
    /// List regions, declare one lost, or restore it
    #[command(subcommand)]
    Region(region::Command),
    /// Manage services, and see where they are active
    #[command(subcommand)]
    Service(service::Command),
    /// Manage datasets, and see what their copies would lose
    #[command(subcommand)]
    Data(data::Command),
    /// Manage triggers, which start plans automatically
    #[command(subcommand)]
    Trigger(trigger::Command),
    /// Manage notifications, which inform people about runs
    #[command(subcommand)]
    Notification(notification::Command),
    /// Turn all triggers and scheduled drills on or off
    #[command(subcommand)]
    Automation(automation::Command),
    /// Send a signal, such as an alert, to the cluster
    #[command(subcommand)]
    Signal(signal::Command),
    /// List the locks that runs and steps hold
    #[command(subcommand)]
    Lock(lock::Command),
    /// List resources and set their capacities
    #[command(subcommand)]
    Resource(resource::Command),
    /// Manage coordinators, the leader, upgrades and backups
    #[command(subcommand)]
    Cluster(cluster::Command),
    /// Write the state, recent decisions, and this host's logs and settings to one file
    ///
    /// It masks passwords, keys and tokens, leaves out your own commands, and works without a quorum.
    Support(support::SupportArgs),
    /// Report on watched services, recovery objectives, practice and reviews
    #[command(subcommand)]
    Report(report::Command),
    /// Create, renew and revoke certificates
    #[command(subcommand)]
    Cert(cert::Command),
    /// Manage roles and logins in a cluster with certificates
    #[command(subcommand)]
    Access(access::Command),
    /// List, export and verify the audit log
    #[command(subcommand)]
    Audit(audit::Command),
    /// Get your certificate with an invitation or from your identity provider
    Login(login::LoginArgs),
    /// List your clusters, and choose one
    #[command(subcommand)]
    Context(context::Command),
    /// Practise recovery with drills of plans and of the leader
    #[command(subcommand)]
    Drill(drill::Command),
    /// Print the completion script of a shell
    Completion(completion::CompletionArgs),
}

/// Runs the command.
pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Demo(options) => demo::run(options).await,
        Command::Dev(arguments) => dev::run(arguments).await,
        Command::Init(arguments) => init::run(arguments).await,
        Command::Join(arguments) => join::run(arguments).await,
        Command::Leave(arguments) => leave::run(arguments).await,
        Command::Discover(arguments) => discover::run(arguments).await,
        Command::Host(arguments) => host::run(arguments).await,
        Command::Server(arguments) => server::run(arguments).await,
        Command::Agent(arguments) => agent::run(*arguments).await,
        Command::Keeper(arguments) => keeper::run(arguments).await,
        Command::Status(arguments) => status::run(arguments).await,
        Command::Apply(arguments) => apply::run(arguments).await,
        Command::Context(command) => context::run(command),
        Command::Plan(command) => plan::run(command).await,
        Command::Ready(arguments) => ready::run(arguments).await,
        Command::Run(command) => run::run(command).await,
        Command::Region(command) => region::run(command).await,
        Command::Trigger(command) => trigger::run(command).await,
        Command::Service(command) => service::run(command).await,
        Command::Data(command) => data::run(command).await,
        Command::Notification(command) => notification::run(command).await,
        Command::Automation(command) => automation::run(command).await,
        Command::Signal(command) => signal::run(command).await,
        Command::Lock(lock::Command::List(arguments)) => lock::list(arguments).await,
        Command::Resource(command) => resource::run(command).await,
        Command::Cluster(command) => cluster::run(command).await,
        Command::Support(arguments) => support::run(arguments).await,
        Command::Report(command) => report::run(command).await,
        Command::Cert(command) => cert::run(command).await,
        Command::Access(command) => access::run(command).await,
        Command::Audit(command) => audit::run(command).await,
        Command::Login(arguments) => login::run(arguments).await,
        Command::Drill(command) => drill::run(command).await,
        Command::Console(arguments) => console::run(arguments).await,
        Command::Completion(arguments) => completion::run(arguments, Arguments::command()).await,
    }
}

#[cfg(test)]
mod tests;
