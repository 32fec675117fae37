//! `baton join`: adds this host to a cluster.

use std::net::ToSocketAddrs;
use std::time::Duration;

use baton_identity::invitation::Invitation;
use baton_identity::joining::{JoinHostResponse, any_host};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use crate::commands::server::Distance;
use crate::failure::{Exit, Failure};
use crate::host::setup::{Setup, SetupArgs};
use crate::output::{self, Output};
use crate::render::hosts::Joined;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const MEASUREMENTS: usize = 3;

/// Flags of `baton join`.
#[derive(Debug, clap::Args)]
pub(crate) struct JoinArgs {
    /// The word from `baton init` or `baton host invite`
    invitation: String,
    #[command(flatten)]
    setup: SetupArgs,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(JoinArgs { invitation, setup, output }: JoinArgs) -> Result<Exit, Failure> {
    let mut invitation = Invitation::decode(&invitation)?;
    if invitation.name != any_host() {
        return Err(Failure::usage(format!("this invitation is for {}, not for a host", invitation.name))
            .hint("make one with `baton host invite`"));
    }
    let towards =
        invitation.servers.iter().find_map(|server| Some(server.to_socket_addrs().ok()?.next()?.ip()));
    let mut setup = Setup::begin(setup, false, towards)?;
    let ports =
        [setup.record.port, setup.record.keeper_port].into_iter().filter(|_| setup.record.name.is_none());
    let listeners: Vec<_> = ports.map(|port| setup.listen(port)).collect::<Result<_, _>>()?;
    invitation.servers.splice(..0, setup.flags.layout.servers());
    let offer = setup.ask(&invitation, Vec::new()).await?;
    if offer.coordinator.is_some() && setup.is_new {
        check_distance(&offer).await?;
    }
    if !setup.commit(
        &format!("This host joins the cluster {} as {}. Baton will", invitation.cluster, offer.name),
        offer.coordinator.is_some(),
    )? {
        return Ok(Exit::Done);
    }
    if setup.record.name.is_none() {
        setup.enroll(&invitation).await?;
    }
    drop(listeners);
    let start = setup.start(&invitation).await?;
    output::print(
        &Joined {
            host: setup.record.name.unwrap_or_default(),
            cluster: invitation.cluster,
            start,
            invitations: Vec::new(),
            secrets: Vec::new(),
        },
        output,
    )
}

pub(super) async fn can_connect(address: &str) -> bool {
    matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_)))
}

/// A coordinator must reach all others, and each answer must come well within a heartbeat.
async fn check_distance(offer: &JoinHostResponse) -> Result<(), Failure> {
    for server in &offer.servers {
        let mut times = Vec::new();
        for _ in 0..MEASUREMENTS {
            let began = Instant::now();
            times.extend(can_connect(server).await.then(|| began.elapsed().as_millis()));
        }
        let unreachable = || {
            Failure::refused(format!("this host cannot connect to the coordinator at {server}"))
                .hint("open that port in the firewall, start that coordinator, or retire its host")
        };
        let round_trip_ms = times.into_iter().min().ok_or_else(unreachable)?;
        if round_trip_ms * 3 > u128::from(offer.heartbeat_ms) * 2 {
            let distance = Distance::for_heartbeat(offer.heartbeat_ms).word();
            let text = format!(
                "a round trip to {server} takes {round_trip_ms} ms, which is too long for the cluster's --distance {distance}"
            );
            return Err(Failure::refused(text).hint("raise that in /etc/baton/server.env of all coordinators and restart them, or choose a nearer host"));
        }
    }
    Ok(())
}
