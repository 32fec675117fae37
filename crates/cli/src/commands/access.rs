//! `baton access …`: manages roles, invitations and the identity provider.

use std::time::Duration;

use baton_client::view::{ChangeResult, Grant, IdentityProvider};
use baton_client::{AccessChange, Client, Origin};
use baton_engine::access::ROLES;
use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::invitation::{Invitation, digest_of, secret};
use baton_identity::name::{Name, group};
use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;

use crate::arguments::connection::{Connection, duration};
use crate::arguments::operator::derived_origin;
use crate::commands::cert::parse_identity_name;
use crate::commands::flags::{ChangeArgs, ReadArgs};
use crate::failure::{Exit, Failure};
use crate::output::{self, Format};
use crate::render::{Changed, Invited};

/// Subcommands of `baton access`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Grant a role
    ///
    /// Each built-in role includes the ones before it: viewer reads; operator starts runs and makes decisions; author
    /// registers plans and triggers; admin changes members and access. A role with any other name applies to approvals
    /// that require it.
    Grant(GrantArgs),
    /// Revoke a role
    Revoke(GrantArgs),
    /// List roles, open invitations and revoked certificates
    ///
    /// Administrators created by `baton cert init` or `baton cert admin` appear after they have used their certificate.
    /// If you are not an administrator, you see only your own roles.
    List(ReadArgs),
    /// Let people log in through an OpenID Connect identity provider
    ///
    /// Prints the command that people use to log in. Grant roles to the groups that the provider reports.
    Provider {
        /// The provider's issuer URL, as it appears in its tokens
        #[arg(long, value_name = "URL", required_unless_present = "none", requires = "client", value_parser = parse_issuer)]
        issuer: Option<String>,
        /// The client id of this cluster at the provider
        #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
        client: Option<String>,
        /// The claim that lists a person's groups
        #[arg(long, value_name = "CLAIM", default_value = "groups")]
        groups_claim: String,
        /// Turn off login through the provider
        #[arg(long, conflicts_with = "issuer")]
        none: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Assign an account at the identity provider to a person
    ///
    /// An account keeps the name from its first login. A login with a name that belongs to another account is refused.
    /// `baton audit list` shows the refusal and the id of the account.
    Account {
        /// The account's id, which the provider sends as `sub`
        #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new(), allow_hyphen_values = true)]
        id: String,
        /// The account's owner. If the name or the account belonged to someone else, existing certificates with that name
        /// are revoked
        #[arg(long, value_name = "NAME", value_parser = parse_identity_name)]
        person: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Create a single-use invitation for a person or a program
    ///
    /// Prints the command that they run to get their certificate.
    Invite {
        #[command(flatten)]
        who: GrantSubject,
        /// Also grant this role
        #[arg(long, value_name = "ROLE", value_parser = parse_identity_name)]
        role: Option<String>,
        /// Grant the role only for these plans: a name, or a prefix such as 'shop-*' [default: all plans]
        #[arg(long, value_name = "PLANS", default_value = "*", hide_default_value = true, value_parser = parse_plan_filter, requires = "role")]
        plans: String,
        /// How long the invitation is valid
        #[arg(long, value_name = "DURATION", default_value = "24h", value_parser = duration)]
        ttl: Duration,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

/// The person, program or group that a command applies to.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
pub(crate) struct GrantSubject {
    /// A person
    #[arg(long, value_name = "NAME", value_parser = parse_identity_name)]
    person: Option<String>,
    /// A program, such as a CI job
    #[arg(long, value_name = "NAME", value_parser = parse_identity_name)]
    program: Option<String>,
    /// Everyone whose certificate contains this group
    #[arg(long, value_name = "NAME", value_parser = parse_group_name)]
    group: Option<String>,
}

/// Parses the plans that a role applies to. Rejects an empty text, as from an unset variable, which would match no
/// plan.
fn parse_plan_filter(text: &str) -> Result<String, String> {
    let name = text.strip_suffix('*').unwrap_or(text);
    if text.is_empty() || name.contains(['*', ',', ' ']) {
        Err("give one plan name, or a prefix such as 'shop-*'; repeat the command for more".into())
    } else {
        Ok(text.to_owned())
    }
}

/// Flags of `grant` and `revoke`.
#[derive(Debug, clap::Args)]
pub(crate) struct GrantArgs {
    #[command(flatten)]
    who: GrantSubject,
    /// viewer, operator, author, admin, or a role that approvals require
    #[arg(long, value_name = "ROLE", value_parser = parse_identity_name)]
    role: String,
    /// Only for these plans: a name, or a prefix such as 'shop-*' [default: all plans]
    #[arg(long, value_name = "PLANS", default_value = "*", hide_default_value = true, value_parser = parse_plan_filter)]
    plans: String,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Grant(granting) => {
            warn_of_unknown_role(&granting.role, granting.change.output.format);
            granting.run(AccessChange::Grant, "has").await
        }
        Command::Revoke(granting) => granting.run(AccessChange::Withdraw, "no longer has").await,
        Command::List(read) => {
            output::print(&read.connection.client()?.access(read.stale).await?, read.output)
        }
        Command::Provider { issuer, client: id, groups_claim, none: _, change } => {
            let ChangeArgs { request, connection, output } = change;
            let (origin, client) = (request.origin()?, connection.client()?);
            let provider = issuer.map(|issuer| IdentityProvider {
                issuer,
                client: id.unwrap_or_default(),
                groups: groups_claim,
            });
            let settled = client.change_access(&AccessChange::Provider(provider.clone()), &origin).await?;
            if provider.is_none() {
                let cluster = ChangeResult { name: "the cluster".to_owned(), ..settled };
                let changed = Changed::of(cluster, "has no identity provider".to_owned());
                return output::print(&changed, output);
            }
            // An invitation without a secret leads to a login at the provider. The name is only a placeholder.
            let word =
                encode_invitation(&client, &connection, &Name::Person("anybody".to_owned()), String::new())?;
            output::print(&Invited::to_log_in("everybody".to_owned(), word), output)
        }
        Command::Account { id, person, change: ChangeArgs { request, connection, output } } => {
            let change = AccessChange::Assign { account: id.clone(), name: format!("person/{person}") };
            let settled = connection.client()?.change_access(&change, &request.origin()?).await?;
            output::print(&Changed::of(settled, format!("has the account {id}")), output)
        }
        Command::Invite { who, role, plans, ttl, change } => {
            let ChangeArgs { request, connection, output } = change;
            let (name, origin, client) = (who.name(), request.origin()?, connection.client()?);
            let name = Name::parse(&name).ok_or_else(|| {
                Failure::usage("a group cannot have a certificate; invite a person or a program")
            })?;
            if let Some(role) = role {
                warn_of_unknown_role(&role, output.format);
                let grant = Grant { to: name.to_string(), role, plans };
                client.change_access(&AccessChange::Grant(grant), &derived_origin(&origin, "role")).await?;
            }
            let word = create_invitation(&client, &connection, &name, ttl, &origin).await?;
            output::print(&Invited::to_log_in(name.to_string(), word), output)
        }
    }
}

/// Approvals can require any role, so a typing error cannot be refused.
fn warn_of_unknown_role(role: &str, format: Format) {
    if !ROLES.contains(&role) {
        let text = format!(
            "warning: `{role}` is none of {}; it only allows reading, and answering approvals that require it",
            ROLES.join(", ")
        );
        output::stderr::notice(&text, format);
    }
}

impl GrantArgs {
    async fn run(self, change: fn(Grant) -> AccessChange, has: &str) -> Result<Exit, Failure> {
        let Self { who, role, plans, change: ChangeArgs { request, connection, output } } = self;
        let text = format!("{has} the role {role} for {}", if plans == "*" { "all plans" } else { &plans });
        let (change, origin) = (change(Grant { to: who.name(), role, plans }), request.origin()?);
        let settled = connection.client()?.change_access(&change, &origin).await?;
        output::print(&Changed::of(settled, text), output)
    }
}

impl GrantSubject {
    /// The name as in certificates and grants.
    fn name(&self) -> String {
        match (&self.person, &self.program, &self.group) {
            (Some(name), ..) => format!("person/{name}"),
            (_, Some(name), _) => format!("program/{name}"),
            (.., name) => format!("group/{}", name.as_deref().unwrap_or_default()),
        }
    }
}

/// Parses the name of a group, as the identity provider writes it.
fn parse_group_name(text: &str) -> Result<String, &'static str> {
    group(text)
        .map(str::to_owned)
        .ok_or("a group's name must have 1 to 200 printable characters and must not start with `baton:`")
}

/// Parses the URL of an identity provider. An empty variable in a script must not remove the provider.
fn parse_issuer(text: &str) -> Result<String, &'static str> {
    match text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")) {
        Some(host) if !host.is_empty() => Ok(text.to_owned()),
        _ => Err("expected a URL such as https://id.example.com; to remove the provider, use `--none`"),
    }
}

/// Registers an invitation with the cluster, and returns it encoded.
pub(super) async fn create_invitation(
    client: &Client,
    connection: &Connection,
    name: &Name,
    ttl: Duration,
    origin: &Origin,
) -> Result<String, Failure> {
    let secret = secret()?;
    let change = AccessChange::Invite { name: name.to_string(), digest: digest_of(&secret), within: ttl };
    client.change_access(&change, origin).await?;
    encode_invitation(client, connection, name, secret)
}

/// Encodes what the invited party needs: the cluster's name and addresses, its root certificate and a secret.
fn encode_invitation(
    client: &Client,
    connection: &Connection,
    name: &Name,
    secret: String,
) -> Result<String, Failure> {
    let certs = connection.certs().ok_or_else(|| {
        Failure::usage("inviting requires a certificate").hint(
            "set BATON_CERTS to your certificate directory, which `baton cert init` or `baton login` creates",
        )
    })?;
    let folder = Folder::at(certs);
    let own = Credentials::open(folder.clone())?.own();
    let invitation = Invitation {
        name: name.clone(),
        cluster: own.map(|own| own.cluster).unwrap_or_default(),
        servers: client.servers().to_vec(),
        secret,
        root: folder.read(ROOT)?,
    };
    Ok(invitation.encode())
}
