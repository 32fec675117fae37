//! The baseline: three etcd processes with default settings, and a minimal client. Baton and etcd are both called over
//! gRPC from the same program.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::bail;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{sleep, timeout};
use tonic::Request;
use tonic::transport::{Channel, Endpoint};

use crate::delay::DelayProxy;
use crate::process::{Process, free_addresses};

const TIMEOUT: Duration = Duration::from_secs(20);

/// `etcdserverpb.PutRequest`, as far as it is used.
#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// A response whose content is ignored.
#[derive(Clone, PartialEq, prost::Message)]
struct Empty {}

/// `etcdserverpb.StatusResponse`, as far as it is used.
#[derive(Clone, PartialEq, prost::Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

/// `etcdserverpb.ResponseHeader`, as far as it is used.
#[derive(Clone, PartialEq, prost::Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

/// Three processes; ended when dropped.
pub(crate) struct Etcd {
    members: Vec<Member>,
    _proxies: Vec<DelayProxy>,
    _dir: tempfile::TempDir,
}

struct Member {
    process: Process,
    command: Vec<String>,
    address: String,
}

/// A client for one member.
#[derive(Clone)]
pub(crate) struct EtcdClient(Channel);

impl EtcdClient {
    /// Creates a client that connects on its first request.
    pub(crate) fn connect_lazy(address: &str) -> anyhow::Result<EtcdClient> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?.tcp_nodelay(true);
        Ok(EtcdClient(endpoint.connect_lazy()))
    }

    /// Puts a value.
    pub(crate) async fn put(&self, key: &str, value: &[u8]) -> anyhow::Result<()> {
        let request = PutRequest { key: key.as_bytes().to_vec(), value: value.to_vec() };
        let _: Empty = call(&self.0, "/etcdserverpb.KV/Put", request).await?;
        Ok(())
    }
}

async fn call<Q, A>(channel: &Channel, path: &'static str, request: Q) -> anyhow::Result<A>
where
    Q: prost::Message + Default + 'static,
    A: prost::Message + Default + 'static,
{
    let mut grpc = tonic::client::Grpc::new(channel.clone());
    grpc.ready().await?;
    let codec = tonic_prost::ProstCodec::<Q, A>::default();
    Ok(grpc.unary(Request::new(request), path.try_into()?, codec).await?.into_inner())
}

impl Etcd {
    /// Starts etcd; `None` if it is not installed.
    ///
    /// # Errors
    /// If it is installed and does not start.
    pub(crate) async fn start(dir: &Path) -> anyhow::Result<Option<Etcd>> {
        Etcd::start_apart(dir, Duration::ZERO).await
    }

    /// As [`Etcd::start`], with this round trip between the members.
    pub(crate) async fn start_apart(dir: &Path, round_trip: Duration) -> anyhow::Result<Option<Etcd>> {
        if Command::new("etcd").arg("--version").stdout(Stdio::null()).status().is_err() {
            return Ok(None);
        }
        let dir = tempfile::Builder::new().prefix("etcd-").tempdir_in(dir)?;
        let addresses = free_addresses(6)?;
        let (clients, peers) = addresses.split_at(3);
        let (mut proxies, mut advertised) = (Vec::new(), peers.to_vec());
        if !round_trip.is_zero() {
            for address in &mut advertised {
                let proxy = DelayProxy::open(address.clone(), round_trip).await?;
                address.clone_from(&proxy.address);
                proxies.push(proxy);
            }
        }
        let initial_cluster: Vec<_> =
            advertised.iter().enumerate().map(|(n, peer)| format!("m{n}=http://{peer}")).collect();
        let mut members = Vec::new();
        for (n, (client, peer)) in clients.iter().zip(peers).enumerate() {
            let data = dir.path().join(n.to_string()).display().to_string();
            let command = vec![
                format!("--name=m{n}"),
                format!("--data-dir={data}"),
                format!("--listen-client-urls=http://{client}"),
                format!("--advertise-client-urls=http://{client}"),
                format!("--listen-peer-urls=http://{peer}"),
                format!("--initial-advertise-peer-urls=http://{}", advertised[n]),
                format!("--initial-cluster={}", initial_cluster.join(",")),
                "--log-level=error".into(),
            ];
            let process = start(&command)?;
            members.push(Member { process, command, address: client.clone() });
        }
        let etcd = Etcd { members, _proxies: proxies, _dir: dir };
        etcd.leader().await?;
        Ok(Some(etcd))
    }

    /// The index of the leader.
    ///
    /// # Errors
    /// If no leader is elected in time.
    pub(crate) async fn leader(&self) -> anyhow::Result<usize> {
        let since = Instant::now();
        while since.elapsed() < TIMEOUT {
            for (index, member) in self.members.iter().enumerate() {
                let member = EtcdClient::connect_lazy(&member.address)?;
                let path = "/etcdserverpb.Maintenance/Status";
                let status = call::<Empty, StatusResponse>(&member.0, path, Empty {});
                if let Ok(Ok(status)) = timeout(Duration::from_millis(500), status).await
                    && status.header.is_some_and(|header| header.member_id == status.leader)
                {
                    return Ok(index);
                }
            }
            sleep(Duration::from_millis(20)).await;
        }
        bail!("no etcd leads")
    }

    /// The addresses of all members, beginning with the one at this index.
    pub(crate) fn addresses(&self, first: usize) -> Vec<String> {
        let mut addresses: Vec<_> = self.members.iter().map(|member| member.address.clone()).collect();
        addresses.rotate_left(first);
        addresses
    }

    /// Sends a member a signal.
    ///
    /// # Errors
    /// If the member has exited.
    pub(crate) fn signal(&self, index: usize, signal: Signal) -> anyhow::Result<()> {
        Ok(kill_process(Pid::from_child(&self.members[index].process.0), signal)?)
    }

    /// Starts a killed member again.
    pub(crate) fn restart(&mut self, index: usize) -> anyhow::Result<()> {
        let member = &mut self.members[index];
        member.process.0.wait()?;
        member.process = start(&member.command)?;
        Ok(())
    }
}

fn start(arguments: &[String]) -> std::io::Result<Process> {
    let quiet = Stdio::null;
    Process::spawn(Command::new("etcd").args(arguments).stdin(quiet()).stdout(quiet()).stderr(quiet()))
}
