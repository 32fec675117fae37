//! Makes this machine a host. The record comes first and is completed last, so a repeated command continues from any point.

use std::net::{IpAddr, TcpListener};
use std::time::Duration;

use baton_identity::authority::{Authority, CertifiedKey, create_key_and_request};
use baton_identity::folder::ROOT;
use baton_identity::invitation::{self, Invitation};
use baton_identity::joining::{self, JoinHostRequest, JoinHostResponse};
use baton_identity::renewal::Unanswered;
use baton_plan::shell::quoted;
use tokio::time::{Instant, sleep};

use super::consent::ConsentArgs;
use super::layout::Layout;
use super::processes::Process;
use super::record::Record;
use super::secret;
use crate::arguments::region_name;
use crate::commands::server::Distance;
use crate::failure::{Exit, Failure};
use crate::output::stderr;

pub(crate) const START_TIMEOUT: Duration = Duration::from_mins(2);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The flags that `baton init` and `baton join` share.
#[derive(Debug, clap::Args)]
pub(crate) struct SetupArgs {
    /// The region of this host
    #[arg(long, value_name = "R", value_parser = region_name::new)]
    region: String,
    /// The data centre, if it has several regions; no site gets two of three coordinators [default: the region]
    #[arg(long, value_name = "NAME", value_parser = region_name::new)]
    site: Option<String>,
    /// The name of this host and its agent [default: REGION-1, or the next free number]
    #[arg(long, value_name = "NAME", value_parser = region_name::new)]
    name: Option<String>,
    /// The address at which the other hosts reach this one [default: by its routes]
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    address: Option<String>,
    /// The port of its coordinator
    #[arg(long, value_name = "PORT", default_value_t = 7001, value_parser = clap::value_parser!(u16).range(1024..))]
    port: u16,
    /// The port of its keeper
    #[arg(long, value_name = "PORT", default_value_t = 7005, value_parser = clap::value_parser!(u16).range(1024..))]
    keeper_port: u16,
    /// Read a password from stdin, and store it on this host; name it after the driver, such as postgres
    #[arg(long = "secret", value_name = "NAME", value_parser = secret::parse_name)]
    pub(crate) secrets: Vec<String>,
    #[command(flatten)]
    pub(crate) layout: Layout,
    #[command(flatten)]
    consent: ConsentArgs,
}

fn parse_host(text: &str) -> Result<String, &'static str> {
    let is_name = (1..=253).contains(&text.len())
        && !text.starts_with('-')
        && text.chars().all(|sign| sign.is_ascii_alphanumeric() || "-.".contains(sign));
    let is_valid = text.parse::<IpAddr>().map_or(is_name, |ip| !ip.is_unspecified());
    is_valid
        .then(|| text.to_ascii_lowercase())
        .ok_or("give an address or a host name without a port, such as 10.0.1.7")
}

pub(crate) struct Setup {
    pub(crate) flags: SetupArgs,
    pub(crate) record: Record,
    pub(crate) is_new: bool,
}

impl Setup {
    /// Checks the host, and changes nothing. `towards` is an address that its default address must reach.
    pub(crate) fn begin(
        flags: SetupArgs,
        is_founder: bool,
        towards: Option<IpAddr>,
    ) -> Result<Setup, Failure> {
        let SetupArgs { region, address, port, keeper_port, layout, .. } = &flags;
        layout.require_rights()?;
        if let Some(record) = Record::read(layout)? {
            let is_same = (&record.region, record.is_founder) == (region, is_founder)
                && address.as_ref().is_none_or(|given| *given == record.address);
            if !is_same || record.has_left {
                let command = if record.is_founder { "init" } else { "join" };
                let text = format!(
                    "`baton {command}` has set up this host in {}, at {}",
                    record.region, record.address
                );
                return Err(Failure::refused(text).hint("`baton leave` undoes that"));
            }
            return Ok(Setup { flags, record, is_new: false });
        }
        let mut used = Process::ALL.into_iter().map(|process| layout.data(process));
        if let Some(used) =
            used.find(|data| data.read_dir().is_ok_and(|mut entries| entries.next().is_some()))
        {
            let text = format!("{} has the data of a Baton that was set up by hand", used.display());
            return Err(Failure::refused(text)
                .hint("take that out of its cluster, stop it, and move the directory away"));
        }
        if layout.has_units() {
            baton_agent::keeper::check_kernel().map_err(|error| Failure::refused(format!("{error:#}")))?;
        }
        let address = address.clone().or_else(|| Some(joining::source_for(towards?)?.to_string()));
        let address = address.ok_or_else(|| {
            Failure::usage("the routes of this host do not tell its address").hint("give --address")
        })?;
        let record = Record {
            claim: invitation::secret()?,
            region: region.clone(),
            address,
            port: *port,
            keeper_port: *keeper_port,
            is_founder,
            name: None,
            has_left: false,
        };
        Ok(Setup { flags, record, is_new: true })
    }

    /// Shows that a port is free, and lets the leader try the way to it.
    pub(crate) fn listen(&self, port: u16) -> Result<TcpListener, Failure> {
        let address = self.record.listening(port);
        TcpListener::bind(&address).map_err(|error| {
            Failure::refused(format!("cannot listen on {address}: {error}"))
                .hint("stop the program that has this port, or give another --port or --keeper-port")
        })
    }

    /// Asks for consent and passwords, and then makes the first changes. False in a dry run.
    pub(crate) fn commit(&self, heading: &str, has_coordinator: bool) -> Result<bool, Failure> {
        let (Setup { flags, record, .. }, layout) = (self, &self.flags.layout);
        let start = if layout.has_units() { "enable and start" } else { "prepare" };
        let mut changes =
            vec![format!("write certificates and flags into {}", layout.etc().path().display())];
        changes.extend(
            flags
                .secrets
                .iter()
                .map(|name| format!("store a password in {}", layout.secrets().path().join(name).display())),
        );
        changes.extend(
            has_coordinator.then(|| format!("{start} a coordinator at {}", record.advertised(record.port))),
        );
        changes.push(format!("{start} a keeper at {}", record.advertised(record.keeper_port)));
        changes.push(format!("{start} an agent, which runs the cluster's commands as root"));
        if !flags.consent.ask(heading, &changes)? {
            return Ok(false);
        }
        let passwords: Vec<String> =
            flags.secrets.iter().map(|name| secret::read(name)).collect::<Result<_, _>>()?;
        record.write(layout)?;
        flags
            .secrets
            .iter()
            .zip(passwords)
            .try_for_each(|(name, password)| layout.secrets().write(name, &password))?;
        Ok(true)
    }

    /// Without requests for certificates, the cluster only checks.
    pub(crate) async fn ask(
        &self,
        invitation: &Invitation,
        requests: Vec<String>,
    ) -> Result<JoinHostResponse, Failure> {
        let Setup { flags, record, .. } = self;
        let request = JoinHostRequest {
            secret: if record.name.is_none() { invitation.secret.clone() } else { String::new() },
            claim: record.claim.clone(),
            name: flags.name.clone(),
            region: record.region.clone(),
            site: flags.site.clone().unwrap_or_else(|| record.region.clone()),
            address: record.address.clone(),
            coordinator_address: record.advertised(record.port),
            keeper_address: record.advertised(record.keeper_port),
            requests,
            ..JoinHostRequest::default()
        };
        joining::join(invitation, &request).await.map_err(|failure| match (failure, &record.name) {
            (Unanswered::Refused(_), Some(name)) => Failure::refused(format!("this host is set up as {name}, which this cluster does not know or has retired")).hint("run `baton leave` first"),
            (Unanswered::Refused(why), None) => Failure::refused(why),
            (Unanswered::Unreachable(why), _) => Failure::new(Exit::NoQuorum, format!("no leader answers: {why}")).hint(format!(
                "check that the coordinators run, that no firewall blocks their port, and that it really is {:.0} now", jiff::Timestamp::now())),
        })
    }

    /// Uses the invitation, and writes all files.
    pub(crate) async fn enroll(&mut self, invitation: &Invitation) -> Result<(), Failure> {
        let (keys, requests): (Vec<_>, Vec<_>) =
            [create_key_and_request()?, create_key_and_request()?].into_iter().unzip();
        let JoinHostResponse { name, coordinator, servers, heartbeat_ms, certificates, issuer, .. } =
            self.ask(invitation, requests).await?;
        let (layout, record) = (&self.flags.layout, &self.record);
        if let Some((id, issuer)) = coordinator.zip(issuer).filter(|_| !record.is_founder) {
            let flags = format!(
                "--join {} --distance {}",
                servers.first().map_or("", String::as_str),
                Distance::for_heartbeat(heartbeat_ms).word()
            );
            self.write_coordinator(invitation, id, &joining::decrypt(&issuer, &invitation.secret)?, &flags)?;
        }
        let own = Vec::from_iter(
            coordinator.map(|_| record.advertised(record.port)).filter(|own| !servers.contains(own)),
        );
        for ((process, key), certificates) in
            [Process::Agent, Process::Keeper].into_iter().zip(keys).zip(certificates)
        {
            let folder = layout.certs(process);
            folder.write(ROOT, &invitation.root)?;
            folder.keep_servers(&[&servers[..], &own].concat())?;
            folder.keep(&CertifiedKey { certificates, key })?;
        }
        let Record { region, keeper_port, .. } = record;
        layout.write_flags(Process::Agent, &format!("--name {name} --region {region}"))?;
        layout.write_flags(
            Process::Keeper,
            &format!(
                "--learn --region {region} --listen {} --advertise {}",
                record.listening(*keeper_port),
                record.advertised(*keeper_port)
            ),
        )?;
        self.record.name = Some(name);
        self.record.write(layout)
    }

    /// The certificate comes last, and so shows that the rest is there.
    pub(crate) fn write_coordinator(
        &self,
        cluster: &Invitation,
        id: u64,
        issuer: &CertifiedKey,
        flags: &str,
    ) -> Result<(), Failure> {
        let (layout, record) = (&self.flags.layout, &self.record);
        let (folder, advertised) = (layout.certs(Process::Coordinator), record.advertised(record.port));
        layout.write_flags(
            Process::Coordinator,
            &format!(
                "--id {id} --region {} --listen {} --advertise {advertised} {flags}",
                record.region,
                record.listening(record.port)
            ),
        )?;
        folder.write(ROOT, &cluster.root)?;
        folder.keep_servers(&[advertised])?;
        folder.keep_issuer(issuer)?;
        Ok(folder.keep(
            &Authority::open(&cluster.cluster, issuer)?.coordinator(id, &[record.address.clone()].into())?,
        )?)
    }

    /// Starts the units, and waits until the cluster hears them. Without systemd, it returns the commands instead.
    pub(crate) async fn start(&self, cluster: &Invitation) -> Result<Vec<String>, Failure> {
        let layout = &self.flags.layout;
        let mut processes = Process::ALL.into_iter().filter(|process| layout.certs(*process).is_filled());
        if layout.login().is_ok() && layout.prefix.is_some() {
            stderr::print_line(format!(
                "for further commands: export BATON_CERTS={}",
                quoted(&layout.login_folder().path().to_string_lossy())
            ));
        }
        if !layout.has_units() {
            return processes.map(|process| Ok(format!("baton {}", layout.arguments(process)?))).collect();
        }
        processes.try_for_each(|process| layout.start(process))?;
        let (deadline, keeper) = (Instant::now() + START_TIMEOUT, Process::Keeper.unit());
        loop {
            let of_keeper = || {
                super::processes::systemctl(&["is-active", &keeper])
                    .err()
                    .map(|_| "its keeper does not run".to_owned())
            };
            let Some(why) = self.ask(cluster, Vec::new()).await?.pending.or_else(of_keeper) else {
                return Ok(Vec::new());
            };
            if Instant::now() >= deadline {
                return Err(Failure::new(Exit::WaitTimedOut, format!("this host is set up, but {why}"))
                    .hint("read `journalctl -u 'baton-*'`, and repeat the command"));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
