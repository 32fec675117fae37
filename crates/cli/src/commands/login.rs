//! `baton login`: gets a certificate for a person or a program.

use std::path::PathBuf;

use baton_client::view::Time;
use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::invitation::Invitation;
use baton_identity::name::Name;
use baton_identity::oidc::device::{Prompt, login};
use baton_identity::renewal::{enroll, enroll_with_token, provider};

use crate::arguments::connection::{IssuerArgs, read_contexts, unquoted};
use crate::contexts::{check_name, identity, trusts};
use crate::failure::{Exit, Failure};
use crate::output::{self, stderr};

/// Flags of `baton login`.
#[derive(Debug, clap::Args)]
pub(crate) struct LoginArgs {
    /// The invitation printed by `baton access invite` or `baton access provider`; not needed to log in again
    invitation: Option<String>,
    /// The name of the context for this login [default: the cluster's name]
    #[arg(long, env = "BATON_CONTEXT", value_name = "NAME", hide_env_values = true)]
    context: Option<String>,
    /// Store the certificate in this directory, and not in a context
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    #[command(flatten)]
    issuers: IssuerArgs,
}

pub(crate) async fn run(arguments: LoginArgs) -> Result<Exit, Failure> {
    let invitation = arguments.invitation.as_deref().map(Invitation::decode).transpose()?;
    let servers = arguments.issuers.servers()?;
    if let Some(certs) = &arguments.certs {
        let who = log_in(&Folder::at(certs), invitation, servers).await?;
        return output::print_text(&format!(
            "you are {who}; use it with: export BATON_CERTS={}\n",
            certs.display()
        ));
    }
    let contexts = read_contexts()?;
    let name = arguments.context.as_deref().map(unquoted).filter(|name| !name.is_empty());
    let context = match &invitation {
        Some(invitation) => contexts.for_login(name, &invitation.cluster, &invitation.root),
        None => {
            contexts.select(name)?.filter(|one| one.folder.is_filled()).cloned().ok_or_else(no_invitation)?
        }
    };
    let name = &context.name;
    check_name(name)?;
    if !context.folder.is_filled() && contexts.find(name).is_some() {
        return Err(Failure::usage(format!("context `{name}` exists, and is not a login"))
            .hint("choose another name with --context"));
    }
    let who = log_in(&context.folder, invitation, servers).await?;
    contexts.choose(&context)?;
    output::print_text(&format!("you are {who}; commands use the context {name} from now on\n"))
}

/// Gets a certificate into the folder, and describes its holder.
async fn log_in(
    folder: &Folder,
    invitation: Option<Invitation>,
    servers: Vec<String>,
) -> Result<String, Failure> {
    let mut invitation = invitation.map_or_else(|| invitation_from_certificate(folder), Ok)?;
    let taken = |by: String| {
        Failure::usage(format!("{} has the certificate of {by}", folder.path().display()))
            .hint("remove its cert.pem, or choose another --context or --certs")
    };
    let there = identity(folder.path());
    if let Some(other) = there.as_ref().filter(|_| !trusts(folder, &invitation.root)) {
        return Err(taken(format!("{} for another cluster", other.name)));
    }
    invitation.servers = folder.servers_after(&[servers, invitation.servers].concat());
    if invitation.secret.is_empty() {
        return login_at_provider(folder, &invitation).await;
    }
    if let Name::Agent { .. } = invitation.name {
        return Err(Failure::usage(format!("this invites {}", invitation.name))
            .hint("start it with `baton agent --invite … --data-dir DIR`"));
    }
    if let Some(other) = there.filter(|there| there.name != invitation.name) {
        return Err(taken(other.name.to_string()));
    }
    let own = enroll(folder, &invitation).await.map_err(refused)?.own();
    Ok(own.map_or(invitation.name, |own| own.name).to_string())
}

fn no_invitation() -> Failure {
    Failure::usage("the first login on this machine needs an invitation")
        .hint("ask an administrator for the login command; `baton access provider` prints it")
}

/// Builds an invitation without a secret from the certificate of the last login.
fn invitation_from_certificate(folder: &Folder) -> Result<Invitation, Failure> {
    let known = Credentials::open(folder.clone()).map_err(|_| no_invitation())?;
    let own = known.own().ok_or_else(|| Failure::internal("the certificate contains no name"))?;
    Ok(Invitation {
        name: own.name,
        cluster: own.cluster,
        servers: Vec::new(),
        secret: String::new(),
        root: folder.read(ROOT)?,
    })
}

async fn login_at_provider(folder: &Folder, known: &Invitation) -> Result<String, Failure> {
    let provider = provider(&known.cluster, &known.root, &known.servers).await.map_err(refused)?;
    let ask =
        |prompt: Prompt| stderr::print_line(format!("open {} and type {}", prompt.address, prompt.code));
    let token = login(&provider, ask).await.map_err(refused)?;
    let own = enroll_with_token(folder, known, token).await.map_err(refused)?.own();
    let own = own.ok_or_else(|| Failure::internal("the certificate contains no name"))?;
    if own.groups.is_empty() {
        stderr::print_line(
            "note: the provider has sent no groups, so only roles that were granted to your name apply",
        );
    }
    Ok(format!("{} until {}", own.name, Time::from_ms(own.ends_s * 1000)))
}

fn refused(error: baton_identity::Error) -> Failure {
    Failure::refused(error.to_string())
}
