//! `baton login`: gets a certificate for a person or a program.

use std::path::PathBuf;

use baton_client::view::Time;
use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::invitation::Invitation;
use baton_identity::name::Name;
use baton_identity::oidc::device::{Prompt, login};
use baton_identity::renewal::{enroll, enroll_with_token, provider};

use crate::arguments::connection::{IssuerArgs, default_certs_dir};
use crate::failure::{Exit, Failure};
use crate::output::{self, stderr};

/// Flags of `baton login`.
#[derive(Debug, clap::Args)]
pub(crate) struct LoginArgs {
    /// The invitation printed by `baton access invite` or `baton access provider`; not needed to log in again
    invitation: Option<String>,
    /// The directory in which to store the certificate [default: ~/.config/baton]
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    #[command(flatten)]
    issuers: IssuerArgs,
}

pub(crate) async fn run(arguments: LoginArgs) -> Result<Exit, Failure> {
    let home = || {
        Failure::usage("there is no home directory")
            .hint("choose a directory for the certificate with --certs")
    };
    let folder = arguments.certs.clone().or_else(default_certs_dir).ok_or_else(home)?;
    let mut invitation = match &arguments.invitation {
        Some(word) => Invitation::decode(word)?,
        None => invitation_from_certificate(&Folder::at(&folder))?,
    };
    invitation.servers =
        Folder::at(&folder).servers_after(&[arguments.issuers.servers()?, invitation.servers].concat());
    if invitation.secret.is_empty() {
        return login_at_provider(&Folder::at(&folder), &invitation).await;
    }
    if let Name::Agent { .. } = invitation.name {
        return Err(Failure::usage(format!("this invites {}", invitation.name))
            .hint("start it with `baton agent --invite … --data-dir DIR`"));
    }
    let there = Credentials::open(Folder::at(&folder)).ok().and_then(|there| there.own());
    if let Some(other) = there.filter(|there| there.name != invitation.name) {
        return Err(Failure::usage(format!("{} has the certificate of {}", folder.display(), other.name))
            .hint("remove it, or choose another directory with --certs"));
    }
    let own = enroll(&Folder::at(&folder), &invitation).await.map_err(refused)?.own();
    let name = own.map_or(invitation.name, |own| own.name);
    let next = match arguments.certs {
        Some(folder) => format!("use it with: export BATON_CERTS={}", folder.display()),
        None => "every command uses it from now on".to_owned(),
    };
    output::print_text(&format!("you are {name}; {next}\n"))
}

/// Builds an invitation without a secret from the certificate of the last login.
fn invitation_from_certificate(folder: &Folder) -> Result<Invitation, Failure> {
    let known = Credentials::open(folder.clone()).map_err(|_| {
        Failure::usage("the first login on this machine needs an invitation")
            .hint("ask an administrator for the login command; `baton access provider` prints it")
    })?;
    let own = known.own().ok_or_else(|| Failure::internal("the certificate contains no name"))?;
    Ok(Invitation {
        name: own.name,
        cluster: own.cluster,
        servers: Vec::new(),
        secret: String::new(),
        root: folder.read(ROOT)?,
    })
}

async fn login_at_provider(folder: &Folder, known: &Invitation) -> Result<Exit, Failure> {
    let provider = provider(&known.cluster, &known.root, &known.servers).await.map_err(refused)?;
    let ask =
        |prompt: Prompt| stderr::print_line(format!("open {} and type {}", prompt.address, prompt.code));
    let token = login(&provider, ask).await.map_err(refused)?;
    let own = enroll_with_token(folder, known, token).await.map_err(refused)?.own();
    let own = own.ok_or_else(|| Failure::internal("the certificate contains no name"))?;
    output::print_text(&format!("you are {} until {}\n", own.name, Time::from_ms(own.ends_s * 1000)))
}

fn refused(error: baton_identity::Error) -> Failure {
    Failure::refused(error.to_string())
}
