//! `baton cluster …`: members, leader, upgrades, backup and restore.

use std::path::PathBuf;

use baton_client::view::{MemberRole, Time};
use baton_node::raft::backup;
use baton_node::raft::restore::{Founder, Source, restore as make};
use clap::Subcommand;

use crate::arguments::address::parse_address;
use crate::arguments::connection::Connection;
use crate::arguments::region_name;
use crate::commands::flags::{DecisionArgs, QueryArgs};
use crate::failure::{Exit, Failure};
use crate::output::{self, Output, prompt, stderr};
use crate::render::{
    BackedUp, DataConfirmed, LeaderPreferred, LeaderTransferred, MemberChanged, NamedStatus, NewRole,
    Restored, Retention,
};

/// Subcommands of `baton cluster`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the leader, the members, and how much of the log each has applied
    ///
    /// A cluster of several coordinators can lose any one of them if the status names a leader and has no warning.
    Status(QueryArgs),
    /// Print the id of the leader
    Leader(Connection),
    /// Add a coordinator as a learner
    ///
    /// Start the new coordinator first, with `baton server --join` and an empty data directory. It waits until it is
    /// added. A learner receives the log but does not vote. When `baton cluster status` shows that it has caught up,
    /// make it a voter with `baton cluster promote`.
    ///
    /// If a member has moved, use the same command to set its new address or region.
    Add {
        /// The coordinator's id; must never have been used in this cluster
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
        /// The coordinator's region
        #[arg(long, value_name = "R", value_parser = region_name::new)]
        region: String,
        /// The address at which the others reach the coordinator
        #[arg(long, value_name = "HOST:PORT", value_parser = parse_address)]
        address: String,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Make a learner a voter, after it has caught up
    Promote(MemberArgs),
    /// Remove a coordinator permanently
    ///
    /// Its id can never be used again, so a machine that returns needs a new id. The command is refused if the
    /// remaining coordinators would have no majority. If the coordinator is the leader, it hands over first.
    Remove(MemberArgs),
    /// Make another coordinator the leader
    TransferLeader {
        /// The id of the new leader [default: a coordinator that has the whole log]
        #[arg(long, value_name = "N")]
        to: Option<u64>,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Set the region in which the leader should be
    ///
    /// A step is up to one round trip faster when the leader is near its agent, so choose the region with the busiest
    /// agents. A leader in another region hands over once a coordinator in this region has been running, reachable and
    /// up to date for ten seconds. While the region is down, any other coordinator can lead. `baton cluster status`
    /// shows the preference.
    #[command(group = clap::ArgGroup::new("where").required(true).args(["region", "none"]))]
    PreferLeader {
        /// The preferred region
        region: Option<String>,
        /// Remove the preference
        #[arg(long)]
        none: bool,
        #[command(flatten)]
        terms: DecisionArgs,
    },
    /// Confirm whether a machine was restored from a backup or snapshot while all coordinators were down
    ///
    /// Baton asks this if all coordinators started together and their newest record is more than ten minutes old or in
    /// the future, because all machines may then have been reset to an earlier state. In active runs, steps with
    /// `idempotent: false` wait for your answer. After `restored`, steps that may have run since the copy was made are
    /// probed, or a person must resolve them.
    ConfirmData {
        /// `restored` if the data of any coordinator or agent was reset to an earlier state, otherwise `current`
        #[arg(value_enum, value_name = "current|restored", hide_possible_values = true)]
        data: Data,
        /// How you know; recorded with the decision
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        reason: String,
        #[command(flatten)]
        terms: DecisionArgs,
    },
    /// Set or show how long ended runs are kept
    ///
    /// Older runs are permanently deleted on every coordinator: their timelines, their outputs, and plan versions that
    /// no other run has used. `baton run list` still shows those runs. The newest version of each plan is kept.
    Retention {
        /// Keep runs for this many days after they end; at least 30
        #[arg(long, value_name = "N", conflicts_with = "forever", value_parser = clap::value_parser!(u32).range(30..))]
        days: Option<u32>,
        /// Keep runs forever, as a new cluster does
        #[arg(long)]
        forever: bool,
        /// Reason, recorded in the audit log
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        reason: String,
        #[command(flatten)]
        terms: DecisionArgs,
    },
    /// Show the status of an upgrade, or finalize it
    #[command(subcommand)]
    Upgrade(Upgrade),
    /// Write the cluster's whole state to a file
    ///
    /// The backup contains everything that was acknowledged before the command started. The command reads the file back
    /// before it reports success.
    Backup {
        /// The file to write; an existing file is replaced
        file: PathBuf,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Create a new cluster from a backup or from the data of a surviving coordinator
    ///
    /// The command works on files only, and creates the data directory of one coordinator. Start that coordinator with
    /// `baton server`. Then add the others with `baton server --join`, `baton cluster add` and `baton cluster promote`.
    ///
    /// The backup lacks whatever happened after it was made, so a new epoch begins. Fencing tokens continue far above
    /// any that can have been issued. No step with `idempotent: false` starts until every agent has reported what it
    /// did since the backup. A step that no agent can account for is probed, or is in doubt until a person resolves it.
    ///
    /// Use --from-data-dir if a majority of the coordinators is lost but one has survived. Choose the survivor with the
    /// longest log, and stop it first. The command is refused while another member of the old cluster answers.
    Restore(RestoreArgs),
}

/// Subcommands of `baton cluster upgrade`.
#[derive(Debug, Subcommand)]
pub(crate) enum Upgrade {
    /// Show the version of every coordinator and agent, and what the upgrade is waiting for
    ///
    /// Upgrade the coordinators one at a time, then the agents. Runs continue meanwhile. Until you finalize the
    /// upgrade, the cluster keeps the data format and behaviour of its current version, and you can roll back each
    /// process.
    Status(QueryArgs),
    /// Raise the cluster to the newest version that all members support
    ///
    /// The command is refused while a coordinator runs an older release or does not answer. Afterwards, older releases
    /// cannot open the data.
    Finalize(QueryArgs),
}

/// Flags of `baton cluster promote` and `baton cluster remove`.
#[derive(Debug, clap::Args)]
pub(crate) struct MemberArgs {
    /// The coordinator's id
    #[arg(value_name = "N")]
    id: u64,
    #[command(flatten)]
    query: QueryArgs,
}

/// Whether the machines still have their latest data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Data {
    /// All of them do
    Current,
    /// At least one was restored from an earlier copy
    Restored,
}

/// Flags of `baton cluster restore`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("from").required(true).args(["file", "from_data_dir"]))]
pub(crate) struct RestoreArgs {
    /// A file that `baton cluster backup` wrote
    file: Option<PathBuf>,
    /// The data directory of a surviving coordinator, which must be stopped; it is not modified
    #[arg(long, value_name = "DIR")]
    from_data_dir: Option<PathBuf>,
    /// The new data directory; must be empty or not exist
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// The id of the new cluster's first coordinator
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,
    /// The region of that coordinator
    #[arg(long, value_name = "R", value_parser = region_name::new)]
    region: String,
    /// The address at which the others will reach that coordinator
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address)]
    address: String,
    /// `restored` if any agent's machine was also restored from an older copy. If omitted, the command asks in a
    /// terminal and assumes `current` in a script
    #[arg(long, value_enum, value_name = "current|restored", hide_possible_values = true)]
    agents: Option<Data>,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Status(QueryArgs { connection, output }) => {
            let status = connection.client()?.cluster_status().await.map_err(status_failure)?;
            let target = connection.target()?;
            output::print(
                &NamedStatus {
                    heading: target.describe(),
                    cluster_name: target.name(),
                    user: target.user(),
                    status,
                },
                output,
            )
        }
        Command::Leader(connection) => {
            let leader = connection.client()?.cluster_status().await.map_err(status_failure)?.leader;
            let missing =
                || Failure::new(Exit::NoQuorum, "there is no leader").hint("see `baton cluster status`");
            output::print_text(&format!("{}\n", leader.ok_or_else(missing)?))
        }
        Command::Add { id, region, address, query } => {
            let client = query.connection.client()?;
            let revision = client.add_member(id, &region, &address).await?;
            let members = client.cluster_status().await?.members;
            let has_vote =
                members.iter().any(|member| member.id == id && member.role() != MemberRole::Learner);
            let role = if has_vote { NewRole::Voter } else { NewRole::Learner };
            output::print(&MemberChanged { member: id, role, revision }, query.output)
        }
        Command::Promote(MemberArgs { id, query }) => {
            let revision = query.connection.client()?.promote_member(id).await?;
            output::print(&MemberChanged { member: id, role: NewRole::Voter, revision }, query.output)
        }
        Command::Remove(MemberArgs { id, query }) => {
            let revision = query.connection.client()?.remove_member(id).await?;
            output::print(&MemberChanged { member: id, role: NewRole::Removed, revision }, query.output)
        }
        Command::TransferLeader { to, query } => {
            let client = query.connection.client()?;
            // The current leader has to hand over; 0 if there is none.
            let from = client.cluster_status().await?.leader.unwrap_or(0);
            let leader = client.transfer_leader(from, to).await?;
            output::print(&LeaderTransferred { from, leader }, query.output)
        }
        Command::PreferLeader { region, none: _, terms: DecisionArgs { decider, connection, output } } => {
            let revision = connection.client()?.prefer_leader(region.as_deref(), &decider.origin()?).await?;
            output::print(&LeaderPreferred { preferred_region: region, revision }, output)
        }
        Command::ConfirmData { data, reason, terms: DecisionArgs { decider, connection, output } } => {
            let restored = data == Data::Restored;
            let revision = connection.client()?.confirm_data(restored, &reason, &decider.origin()?).await?;
            output::print(&DataConfirmed { restored, revision }, output)
        }
        Command::Retention { days, forever, reason, terms } => {
            let client = terms.connection.client()?;
            if days.is_some() || forever {
                client.set_retention(days, &reason, &terms.decider.origin()?).await?;
            }
            let runs_kept_days = client.cluster_status().await?.runs_kept_days;
            output::print(&Retention { runs_kept_days }, terms.output)
        }
        Command::Upgrade(Upgrade::Status(query)) => {
            output::print(&query.connection.client()?.upgrade().await?, query.output)
        }
        Command::Upgrade(Upgrade::Finalize(query)) => {
            output::print(&query.connection.client()?.finalize_upgrade().await?, query.output)
        }
        Command::Backup { file, query } => {
            let mut unfinished = backup::BackupWriter::create(&file)?;
            query.connection.client()?.backup(|part| unfinished.add(part)).await?;
            let backup::Contents { bytes, cluster, revision, wall_ms, runs, active } = unfinished.finish()?;
            let (file, taken_at) = (file.display().to_string(), Time::from_ms(wall_ms));
            output::print(&BackedUp { file, bytes, cluster, revision, taken_at, runs, active }, query.output)
        }
        Command::Restore(arguments) => restore(arguments).await,
    }
}

pub(super) fn status_failure(error: baton_client::Error) -> Failure {
    match error {
        baton_client::Error::NoQuorum(_) => Failure::from(error)
            .hint("check --servers, and that the coordinators run; cluster/docs/on-call/no-quorum.md has the next steps"),
        error => error.into(),
    }
}

fn ask_about_agents() -> Result<Data, Failure> {
    let question = "Was any agent's machine also restored from an older copy? Its journal would then lack some attempts.\n\
                    Type yes or no:";
    match prompt::ask(question)?.as_str() {
        "yes" | "y" => Ok(Data::Restored),
        "no" | "n" => Ok(Data::Current),
        _ => Err(Failure::usage("nothing was restored: type yes or no, or pass --agents")),
    }
}

async fn restore(arguments: RestoreArgs) -> Result<Exit, Failure> {
    let RestoreArgs { file, from_data_dir, data_dir, id, region, address, agents, output } = arguments;
    let source = match (file, from_data_dir) {
        (Some(file), None) => Source::Backup(file),
        (None, Some(folder)) => Source::DataDir(folder),
        _ => return Err(Failure::usage("give either a backup file or --from-data-dir")),
    };
    let agents = match agents {
        Some(agents) => agents,
        None if prompt::is_at_terminal() => ask_about_agents()?,
        None => Data::Current,
    };
    let founder = Founder {
        data_dir: data_dir.clone(),
        id,
        region: region.clone(),
        address: address.clone(),
        has_older_agents: agents == Data::Restored,
    };
    let notice = |members: &[String]| {
        if !members.is_empty() {
            let members = members.join(", ");
            stderr::print_line(format!("asking whether members of the old cluster still answer: {members}"));
        }
    };
    let made = make(source, founder, notice).await.map_err(|error| Failure::refused(format!("{error:#}")))?;
    if !made.running_members.is_empty() {
        stderr::print_line(format!(
            "MEMBERS OF THE OLD CLUSTER STILL ANSWER: {}. Stop them, or agents will see two clusters.",
            made.running_members.join(", ")
        ));
    }
    let restored = Restored {
        data_dir: data_dir.display().to_string(),
        member: id,
        region,
        address,
        cluster: made.cluster,
        epoch: made.epoch,
        revision: made.revision,
        active: made.active,
        paused: made.paused,
        waits_for: made.agents,
        still_there: made.running_members,
    };
    output::print(&restored, output)
}
