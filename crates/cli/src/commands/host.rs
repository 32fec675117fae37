//! `baton host …`: the hosts of a cluster.

use std::path::PathBuf;
use std::time::Duration;

use baton_client::{Client, Origin};
use baton_identity::authority::Authority;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::invitation::{self, Invitation, digest_of};
use baton_identity::joining::{any_host, encrypt};
use clap::Subcommand;

use crate::arguments::connection::{Target, duration};
use crate::arguments::operator::derived_origin;
use crate::commands::flags::{ChangeArgs, QueryArgs};
use crate::contexts::{identity, trusts};
use crate::failure::{Exit, Failure};
use crate::host::consent::ConsentArgs;
use crate::host::layout::Layout;
use crate::host::secret;
use crate::local::certs::{Certs, ROOT_KEY};
use crate::output;
use crate::render::Invited;
use crate::render::hosts::{Removed, join_command};

/// Subcommands of `baton host`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List the hosts, with their coordinators and services
    List(QueryArgs),
    /// Print the command with which one further host joins
    Invite(InviteArgs),
    /// Take a dead host out of the cluster, and revoke its certificates
    ///
    /// Its sides stay fenced if it ever boots again. On a host that runs, use `baton leave`.
    Retire {
        /// Its name in `baton host list`
        name: String,
        #[command(flatten)]
        consent: ConsentArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Read a password from stdin, and store it on this host; nothing needs a restart
    Secret {
        /// Its name; `baton discover` looks for that of the driver, such as redis
        #[arg(value_parser = secret::parse_name)]
        name: String,
        #[command(flatten)]
        layout: Layout,
    },
}

/// Flags of `baton host invite`.
#[derive(Debug, clap::Args)]
pub(crate) struct InviteArgs {
    /// The host also gets a coordinator; needs the root key
    #[arg(long)]
    coordinator: bool,
    /// Retire this dead host first, and give the new one its name, and a coordinator if it had one
    #[arg(long, value_name = "HOST")]
    replace: Option<String>,
    /// The directory with the root key [default: /etc/baton/root]
    #[arg(long, value_name = "DIR")]
    root: Option<PathBuf>,
    /// How long the invitation is valid
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = duration)]
    ttl: Duration,
    #[command(flatten)]
    consent: ConsentArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::List(query) => output::print(&query.connection.client()?.list_hosts().await?, query.output),
        Command::Invite(arguments) => arguments.run().await,
        Command::Retire { name, consent, change } => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            if !consent
                .ask(&format!("{name} is retired"), &client.retire_host(&name, true, &origin).await?)?
            {
                return Ok(Exit::Done);
            }
            output::print(
                &Removed { changes: client.retire_host(&name, false, &origin).await?, host: name },
                change.output,
            )
        }
        Command::Secret { name, layout } => {
            layout.require_rights()?;
            layout.secrets().write(&name, &secret::read(&name)?)?;
            output::print_text(&format!("file:{}\n", layout.secrets().path().join(name).display()))
        }
    }
}

impl InviteArgs {
    async fn run(self) -> Result<Exit, Failure> {
        let InviteArgs { coordinator, replace, root, ttl, consent, change } = self;
        let (client, origin) = (change.connection.client()?, change.request.origin()?);
        let cluster = describe_cluster(&change.connection.target()?)?;
        let mut changes = match &replace {
            Some(name) => client.retire_host(name, true, &origin).await?,
            None => Vec::new(),
        };
        let old =
            client.list_hosts().await?.hosts.into_iter().find(|host| Some(&host.name) == replace.as_ref());
        let coordinator = coordinator || old.as_ref().is_some_and(|old| old.coordinator.is_some());
        let root = coordinator
            .then(|| open_root(&root.map_or_else(|| Layout::default().root(), Folder::at), &cluster))
            .transpose()?;
        changes.push(format!(
            "one host may join, {} a coordinator",
            if coordinator { "with" } else { "without" }
        ));
        if !consent.ask("The cluster changes", &changes)? {
            return Ok(Exit::Done);
        }
        let mut invitation = invite(&client, &cluster, root.as_ref(), ttl, &origin).await?;
        invitation.servers.retain(|server| {
            old.as_ref().is_none_or(|old| baton_identity::authority::host(server) != old.address)
        });
        let word = invitation.encode();
        let mut command = join_command(&word, old.as_ref().map(|old| old.region.as_str()), &local_secrets());
        if let Some(name) = &replace {
            client.retire_host(name, false, &derived_origin(&origin, "retire")).await?;
            command += &format!(" --name {}", baton_plan::shell::quoted(name));
        }
        output::print(&Invited { name: "the new host".to_owned(), invitation: word, command }, change.output)
    }
}

/// A new host needs the passwords that this one has.
fn local_secrets() -> Vec<String> {
    let entries = Layout::default().secrets().path().read_dir().into_iter().flatten().flatten();
    let mut names =
        Vec::from_iter(entries.filter_map(|entry| secret::parse_name(entry.file_name().to_str()?).ok()));
    names.sort();
    names
}

fn open_root(folder: &Folder, cluster: &Invitation) -> Result<Authority, Failure> {
    if !folder.path().join(ROOT_KEY).exists() || !trusts(folder, &cluster.root) {
        let text = format!(
            "a new coordinator needs the root key of this cluster, and {} does not have it",
            folder.path().display()
        );
        return Err(Failure::usage(text)
            .hint("give --root the directory that `baton init` has left in /etc/baton/root"));
    }
    Ok(Certs { dir: folder.path(), cluster: cluster.cluster.clone(), servers: String::new() }.root()?)
}

/// An invitation without a secret.
pub(super) fn describe_cluster(target: &Target) -> Result<Invitation, Failure> {
    let missing =
        || Failure::usage("hosts can join only a cluster with certificates").hint("`baton init` founds one");
    let certs = target.certs.as_ref().ok_or_else(missing)?;
    let (cluster, root) = (identity(certs).ok_or_else(missing)?.cluster, Folder::at(certs).read(ROOT)?);
    Ok(Invitation { name: any_host(), cluster, servers: target.servers.clone(), secret: String::new(), root })
}

/// With the root, the host gets a coordinator.
pub(super) async fn invite(
    client: &Client,
    cluster: &Invitation,
    root: Option<&Authority>,
    ttl: Duration,
    origin: &Origin,
) -> Result<Invitation, Failure> {
    let secret = invitation::secret()?;
    let digest = digest_of(&secret);
    let issuer = root.map(|root| root.issuer(&format!("coordinator {}", &digest[..8]))).transpose()?;
    let servers =
        client.invite_host(digest, issuer.map(|issuer| encrypt(&issuer, &secret)), ttl, origin).await?;
    Ok(Invitation { servers, secret, ..cluster.clone() })
}
