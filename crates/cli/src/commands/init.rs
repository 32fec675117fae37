//! `baton init`: starts the first coordinator of a cluster, and lets its host join like any other.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::process::Stdio;
use std::time::Duration;

use baton_client::Origin;
use baton_identity::folder::ROOT;
use baton_identity::invitation::Invitation;
use baton_identity::joining::any_host;
use tokio::process::{Child, Command};

use crate::commands::cert::parse_cluster_name;
use crate::commands::host::{describe_cluster, invite};
use crate::commands::server::Distance;
use crate::failure::{Exit, Failure, io};
use crate::host::layout::Layout;
use crate::host::processes::Process;
use crate::host::setup::{START_TIMEOUT, Setup, SetupArgs};
use crate::local::certs::Certs;
use crate::output::{self, Output, stderr};
use crate::render::hosts::Joined;

const COORDINATORS: usize = 3;
const INVITATION_TIMEOUT: Duration = Duration::from_hours(1);

/// Flags of `baton init`.
#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    #[command(flatten)]
    setup: SetupArgs,
    /// The cluster's name, written into every certificate
    #[arg(long, value_name = "NAME", default_value = "baton", value_parser = parse_cluster_name)]
    cluster: String,
    /// The longest distance between coordinators; `baton join` measures whether a host is within it
    #[arg(long, value_enum, default_value_t = Distance::Wan)]
    distance: Distance,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(InitArgs { setup, cluster, distance, output }: InitArgs) -> Result<Exit, Failure> {
    let mut setup = Setup::begin(setup, true, first_route())?;
    let (layout, record) = (setup.flags.layout.clone(), &setup.record);
    let keeper = record.name.is_none().then(|| setup.listen(record.keeper_port)).transpose()?;
    if setup.is_new {
        let (_listener, address) = (setup.listen(record.port)?, record.advertised(record.port));
        if !super::join::can_connect(&address).await {
            return Err(Failure::refused(format!("this host cannot reach itself at {address}"))
                .hint("give the right --address, or open that port"));
        } else if layout.root_key_warning().is_some() {
            return Err(Failure::refused(format!(
                "{} has the root key of an earlier cluster",
                layout.root().path().display()
            ))
            .hint("move or delete that directory"));
        }
    }
    if !setup.commit("This host founds a cluster. Baton will", true)? {
        return Ok(Exit::Done);
    }
    if !layout.certs(Process::Coordinator).is_filled() {
        create_authority(&setup, cluster, distance)?;
    }
    let coordinator = start_coordinator(&layout)?;

    let (login, root) = (layout.login()?, layout.root());
    let (client, cluster) = (login.connect()?.with_deadline(START_TIMEOUT), describe_cluster(&login)?);
    let new_invitation = async || {
        invite(
            &client,
            &cluster,
            Some(&Certs::open(root.path())?.root()?),
            INVITATION_TIMEOUT,
            &Origin::new("root"),
        )
        .await
    };
    if setup.record.name.is_none() {
        setup.enroll(&new_invitation().await?).await?;
    }
    drop(keeper);
    let (start, mut invitations) = (setup.start(&cluster).await?, Vec::new());
    if let Some(warning) = layout.root_key_warning() {
        for _ in client.list_hosts().await?.hosts.iter().filter(|host| host.coordinator.is_some()).count()
            ..COORDINATORS
        {
            invitations.push(new_invitation().await?.encode());
        }
        stderr::notice(&format!("warning: {warning}"), output.format);
    }
    if let Some(mut coordinator) = coordinator {
        let _ = coordinator.kill().await;
    }
    output::print(
        &Joined {
            host: setup.record.name.unwrap_or_default(),
            cluster: cluster.cluster,
            start,
            invitations,
            secrets: setup.flags.secrets,
        },
        output,
    )
}

/// An address behind the first route of this host. The kernel lists the default route first.
fn first_route() -> Option<IpAddr> {
    let routes = std::fs::read_to_string("/proc/net/route").ok()?;
    let mut fields =
        routes.lines().nth(1)?.split_whitespace().skip(1).map(|field| u32::from_str_radix(field, 16).ok());
    let (network, gateway) = (fields.next()??, fields.next()??);
    Some(if gateway == 0 { network | 1_u32.to_be() } else { gateway }.to_ne_bytes().into())
}

fn create_authority(setup: &Setup, cluster: String, distance: Distance) -> Result<(), Failure> {
    let (folder, address) = (setup.flags.layout.root(), setup.record.advertised(setup.record.port));
    let certs = Certs { dir: folder.path(), cluster: cluster.clone(), servers: address.clone() };
    certs.create_all(&BTreeMap::new(), "admin")?;
    let cluster = Invitation {
        name: any_host(),
        cluster,
        servers: Vec::new(),
        secret: String::new(),
        root: folder.read(ROOT)?,
    };
    setup.write_coordinator(
        &cluster,
        1,
        &certs.root()?.issuer("coordinator 1")?,
        &format!("--peers 1={address} --distance {}", distance.word()),
    )
}

/// Without systemd, the coordinator runs only until it has recorded this host and the invitations.
fn start_coordinator(layout: &Layout) -> Result<Option<Child>, Failure> {
    if layout.has_units() {
        return layout.start(Process::Coordinator).map(|()| None);
    }
    let script = format!("exec \"$0\" {}", layout.arguments(Process::Coordinator)?);
    let spawn = || {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &script])
            .arg(std::env::current_exe()?)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        crate::local::parent_death::kill_with_parent(shell.as_std_mut());
        shell.kill_on_drop(true).spawn()
    };
    spawn().map(Some).map_err(io("cannot start the coordinator"))
}
