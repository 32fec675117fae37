//! `baton cert …`: the certificates of a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use baton_client::AccessChange;
use baton_client::view::Time;
use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;
use baton_identity::name::{Name, is_word};
use baton_identity::renewal::renew;
use clap::Subcommand;
use serde::Serialize;

use crate::arguments::address::{parse_address, parse_peers};
use crate::arguments::connection::IssuerArgs;
use crate::arguments::region_name;
use crate::commands::flags::ChangeArgs;
use crate::failure::{Exit, Failure};
use crate::local::certs::Certs;
use crate::output::{self, Data, Output, stderr};
use crate::render::Changed;

/// Subcommands of `baton cert`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create the certificates of a new cluster, and print how to use them
    ///
    /// DIR gets one directory for each coordinator, `admin` for you, and the root key. Copy each coordinator's
    /// directory to that coordinator only. Store the root key in a safe place: only `baton cert add` and `baton cert
    /// admin` need it.
    Init {
        /// The directory in which to create the certificates
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// The id and address of every coordinator
        #[arg(long, value_name = "1=HOST:PORT,…", value_parser = parse_peers)]
        peers: BTreeMap<u64, String>,
        /// The cluster's name, written into every certificate
        #[arg(long, value_name = "NAME", default_value = "baton", value_parser = parse_cluster_name)]
        cluster: String,
        /// The name of the first administrator
        #[arg(long, value_name = "NAME", default_value = "admin", value_parser = parse_identity_name)]
        admin: String,
    },
    /// Create the certificates of another coordinator; needs the root key
    Add {
        /// The coordinator's id
        #[arg(value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
        /// The directory that `baton cert init` created
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// The coordinator's address
        #[arg(long, value_name = "HOST:PORT", value_parser = parse_address)]
        address: String,
    },
    /// Create an agent's certificate, for hosts that are set up before the cluster runs
    Agent {
        /// The agent's name, unique in the cluster
        #[arg(long, value_name = "A", value_parser = parse_identity_name)]
        name: String,
        /// The region in which the agent runs steps
        #[arg(long, value_name = "R", value_parser = region_name::new)]
        region: String,
        /// The directory that `baton cert init` created; must contain the first coordinator's directory
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
    /// Create an administrator's certificate when no administrator can log in; needs the root key
    Admin {
        /// Your name
        #[arg(value_parser = parse_identity_name)]
        name: String,
        /// The directory that `baton cert init` created; must contain the root key
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
    /// Show the name in a certificate and when it expires
    Show(CertDirArgs),
    /// Get a new certificate from the cluster
    ///
    /// Coordinators and agents renew theirs automatically after a third of its lifetime.
    Renew {
        #[command(flatten)]
        of: CertDirArgs,
        #[command(flatten)]
        issuers: IssuerArgs,
    },
    /// Revoke the current certificates of a name, such as agent/east/east-7 or person/ana
    ///
    /// The same name can get a new certificate with a new invitation.
    Revoke {
        /// The name in the certificates
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

/// Flags of commands about one certificate folder.
#[derive(Debug, clap::Args)]
pub(crate) struct CertDirArgs {
    /// Certificate directory
    #[arg(value_name = "DIR", env = "BATON_CERTS", hide_env_values = true)]
    dir: PathBuf,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Init { dir, peers, cluster, admin } => init(&dir, &peers, &cluster, &admin),
        Command::Add { id, dir, address } => {
            let own = dir.join(id.to_string());
            if Folder::at(&own).is_filled() {
                return Err(Failure::usage(format!("{} has a certificate already", own.display())));
            }
            let mut certs = Certs::open(&dir)?;
            certs.servers += &format!(",{address}");
            certs.coordinator(id, &address)?;
            output::print_text(&format!("copy {} to {address}, and start it with --certs\n", own.display()))
        }
        Command::Admin { name, dir } => {
            check_replaceable(&dir.join(&name), |holder| matches!(holder, Name::Person(_)))?;
            Certs::open(&dir)?.create_administrator(&name)?;
            output::print_text(&format!("export BATON_CERTS={}\n", dir.join(name).display()))
        }
        Command::Agent { name, region, dir } => {
            check_replaceable(&dir.join(&name), |holder| matches!(holder, Name::Agent { .. }))?;
            Certs::open(&dir)?.agent(&region, &name)?;
            output::print_text(&format!("start the agent with --certs {}\n", dir.join(name).display()))
        }
        Command::Show(of) => show(&of.dir, of.output),
        Command::Renew { of, issuers } => {
            renew(&Credentials::open(Folder::at(&of.dir))?, &issuers.servers()?).await?;
            show(&of.dir, of.output)
        }
        Command::Revoke { name, change: ChangeArgs { request, connection, output } } => {
            let origin = request.origin()?;
            let revoked = connection.client()?.change_access(&AccessChange::Revoke { name }, &origin).await?;
            let text = "can no longer use its current certificates; a new invitation gives it access again";
            output::print(&Changed::of(revoked, text.to_owned()), output)
        }
    }
}

fn init(dir: &Path, peers: &BTreeMap<u64, String>, cluster: &str, admin: &str) -> Result<Exit, Failure> {
    if Folder::at(dir.join("admin")).is_filled() {
        let text = format!("{} already contains the certificates of a cluster", dir.display());
        let hint = "choose another directory, or add a coordinator with `baton cert add`";
        return Err(Failure::usage(text).hint(hint));
    }
    let servers = peers.values().cloned().collect::<Vec<_>>().join(",");
    Certs { dir, cluster: cluster.to_owned(), servers }.create_all(peers, admin)?;
    let dir = dir.display();
    let mut text = format!("The certificates of {cluster} are in {dir}.\n\n");
    for (id, address) in peers {
        text += &format!(
            "  copy {dir}/{id} to {address}, and start it with: baton server --id {id} … --certs {id}\n"
        );
    }
    output::print_text(&format!(
        "{text}\n  export BATON_CERTS={dir}/admin          you are {admin}, an administrator\n  \
         baton agent invite --region R --name A     prints the line that starts an agent\n  \
         baton access invite --person P --role operator\n\n\
         Store {dir}/root-key.pem in a safe place, not on a coordinator. Anyone who has it can impersonate any user.\n"
    ))
}

/// Refuses to overwrite the key of another kind of holder, such as a coordinator's with an agent's.
fn check_replaceable(dir: &Path, is_same_kind: fn(&Name) -> bool) -> Result<(), Failure> {
    match Credentials::open(Folder::at(dir)).ok().and_then(|credentials| credentials.own()) {
        Some(own) if !is_same_kind(&own.name) => {
            let text = format!("{} contains the certificate of {}", dir.display(), own.name);
            Err(Failure::usage(text).hint("choose another name"))
        }
        _ => Ok(()),
    }
}

/// What `cert show` and `cert renew` print.
#[derive(Debug, Serialize)]
struct Certificate {
    name: String,
    cluster: String,
    groups: Vec<String>,
    issued_at: Time,
    expires_at: Time,
}

impl Data for Certificate {
    fn table(&self) -> String {
        let Certificate { name, cluster, groups, issued_at, expires_at } = self;
        let groups = if groups.is_empty() { String::new() } else { format!(", in {}", groups.join(", ")) };
        format!("{name} of cluster {cluster}{groups}\nvalid from {issued_at} to {expires_at}\n")
    }

    fn names(&self) -> Vec<String> {
        vec![self.name.clone()]
    }
}

fn show(dir: &Path, output: Output) -> Result<Exit, Failure> {
    let own = Credentials::open(Folder::at(dir))?.own();
    let own = own.ok_or_else(|| Failure::usage(format!("{} has no certificate", dir.display())))?;
    let certificate = Certificate {
        name: own.name.to_string(),
        cluster: own.cluster.clone(),
        groups: own.groups.clone(),
        issued_at: Time::from_ms(own.made_s * 1000),
        expires_at: Time::from_ms(own.ends_s * 1000),
    };
    output::print(&certificate, output)?;
    if own.ends_s * 1000 < jiff::Timestamp::now().as_millisecond() {
        stderr::notice("it has expired", output.format);
        return Ok(Exit::Refused);
    }
    Ok(Exit::Done)
}

pub(super) fn parse_cluster_name(text: &str) -> Result<String, &'static str> {
    let allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    let is_name = (1..=40).contains(&text.len())
        && text.chars().all(allowed)
        && !text.starts_with('-')
        && !text.ends_with('-');
    let wrong = "a cluster's name must have at most 40 lower-case letters, digits and dashes";
    is_name.then(|| text.to_owned()).ok_or(wrong)
}

/// Parses the name of a person, a program, an agent or a role.
pub(super) fn parse_identity_name(text: &str) -> Result<String, &'static str> {
    let is_name = is_word(text) && Name::parse(&format!("person/{text}")).is_some();
    is_name.then(|| text.to_owned()).ok_or("a name must have at most 100 letters, digits and `-._@+`")
}
