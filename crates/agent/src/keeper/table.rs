//! The nftables table of one service. It outlives the keeper, and its timers close the ports without any process.
//!
//! Each change of a table makes `nft` read the host's whole firewall again, so with a large one it would never finish between two
//! renewals. These therefore send *signals*: local packets, by which rules start and choose the timers.

use std::fs::File;
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::Range;
use std::os::fd::OwnedFd;

use baton_lease::{Gate, region_of};
use rustix::io::Errno;

use crate::os::connections::Connection;
use crate::os::nftables::{
    Batch, Chain, Condition, End, Rule, TABLE_OWNER, TABLE_PERSIST, TCP, Verdict, open_socket, read_rules,
    read_timer, reads_timer,
};

pub(super) const TIMERS: u8 = 6;
/// One timer keeps the ports open, and the others belong to requests that are under way.
pub(super) const SLOTS: Range<u8> = IDLE + 1..TIMERS;
/// It is never started, because a keeper of release 0.5.0 would take it for the chosen one.
const IDLE: u8 = 0;
const IS_RESET: Condition = Condition::Bits { offset: 13, mask: 4, value: 4 };
const IS_SYN: Condition = Condition::Bits { offset: 13, mask: 2, value: 2 };
/// The signal that chooses a timer is its number with this bit.
const CHOOSE: u8 = 0x80;

/// A gate, with the timer that keeps a timed one open for longest.
pub(super) type Setting = (Gate, Option<u8>);

pub(super) struct Table {
    name: String,
    socket: OwnedFd,
    pub(super) protected: Vec<SocketAddr>,
    flags: u32,
    /// Whether the kernel accepts rules that change packets.
    can_rewrite: bool,
    signals: Option<Signals>,
    /// The connections that stay open, unless an earlier process has chosen them.
    senders: Option<Vec<Connection>>,
}

/// The way to the rules that start timers of one length.
struct Signals {
    socket: UdpSocket,
    /// Keeps other programs from renewing the lease.
    secret: [u8; 8],
    lasts_ms: u64,
}

impl Signals {
    /// Whether a rule has taken the signal. It drops the packet, which the kernel reports to the sender.
    fn send(&self, byte: u8) -> bool {
        let sent = self.socket.send(&[&self.secret[..], &[byte]].concat());
        sent.is_err_and(|error| Errno::from_io_error(&error) == Some(Errno::PERM))
    }
}

impl Table {
    pub(super) fn open(service: &str, region: &str, protected: Vec<SocketAddr>) -> Result<Table, Errno> {
        Ok(Table {
            name: format!("baton-lease-{service}.{}", region_of(region)),
            socket: open_socket()?,
            protected,
            flags: TABLE_OWNER | TABLE_PERSIST,
            can_rewrite: true,
            signals: None,
            senders: None,
        })
    }

    /// Creates and deletes a table in one step, to find out what the kernel can do.
    pub(super) fn probe_kernel(&mut self) -> Result<(), Errno> {
        let name = format!("{}.probe", self.name);
        let probe = |table: &Table| {
            table.build(Batch::new(&name).add_table(table.flags)).delete_table().commit(&table.socket)
        };
        let mut result = Ok(());
        for flags in [self.flags, 0] {
            for can_rewrite in [true, false] {
                (self.flags, self.can_rewrite) = (flags, can_rewrite);
                result = probe(self);
                if result.is_ok() {
                    return result;
                }
            }
        }
        result
    }

    pub(super) fn can_be_flushed(&self) -> bool {
        self.flags == 0
    }

    pub(super) fn read(&self) -> Result<Setting, Errno> {
        if read_rules(&self.socket, &self.name, Chain::Output)?.is_none() {
            return Ok((Gate::Absent, None));
        }
        let Some(rules) = read_rules(&self.socket, &self.name, Chain::Gate)? else {
            return Ok((Gate::Closed, None));
        };
        match Vec::from_iter((0..TIMERS).filter(|timer| reads_timer(&rules, *timer)))[..] {
            [] => Ok((Gate::Open, None)),
            // The gate of release 0.5.0.
            [timer] => Ok((Gate::Timed, Some(timer))),
            _ => {
                let left = (0..TIMERS)
                    .map(|timer| Ok(read_timer(&self.socket, &self.name, timer)?.zip(Some(timer))));
                let longest = left.collect::<Result<Vec<_>, Errno>>()?.into_iter().flatten().max();
                Ok((Gate::Timed, Some(longest.map_or(IDLE, |(_, timer)| timer))))
            }
        }
    }

    pub(super) fn is_open(&self) -> Result<bool, Errno> {
        Ok(!matches!(self.read()?, (Gate::Closed, _) | (_, Some(IDLE))))
    }

    /// Whether the kernel has this setting. It no longer knows a timer that has ended.
    pub(super) fn has(&self, setting: Setting) -> Result<bool, Errno> {
        let found = self.read()?;
        Ok(found == setting || found == (setting.0, Some(IDLE)))
    }

    /// Creates or adopts the table. Its timers keep running, but that of the gate can be given the time that is `left_ms`.
    pub(super) fn install(&mut self, setting: Setting, left_ms: Option<u64>) -> Result<(), Errno> {
        (self.signals, self.senders) = (None, None);
        // A table cannot be changed in the step that adopts it.
        Batch::new(&self.name).add_table(self.flags).commit(&self.socket)?;
        let mut batch = Batch::new(&self.name);
        self.build(&mut batch);
        if let Some((timer, left_ms)) = setting.1.zip(left_ms) {
            batch.start_timer(timer, left_ms);
        }
        write_gate(&mut batch, setting).commit(&self.socket)
    }

    pub(super) fn remove(&self) -> Result<(), Errno> {
        Batch::new(&self.name).delete_table().commit(&self.socket)
    }

    pub(super) fn start_timer(&mut self, timer: u8, lasts_ms: u64) -> Result<(), Errno> {
        if self.signals.as_ref().is_some_and(|signals| signals.lasts_ms == lasts_ms && signals.send(timer)) {
            return Ok(());
        }
        Batch::new(&self.name).start_timer(timer, lasts_ms).commit(&self.socket)?;
        self.signals = self.install_signals(lasts_ms);
        Ok(())
    }

    fn install_signals(&self, lasts_ms: u64) -> Option<Signals> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
        socket.connect(socket.local_addr().ok()?).and_then(|()| socket.set_nonblocking(true)).ok()?;
        let mut secret = [0; 8];
        File::open("/dev/urandom").and_then(|mut random| random.read_exact(&mut secret)).ok()?;
        let rules = SLOTS
            .flat_map(|timer| {
                [(timer, Verdict::Start { timer, lasts_ms }), (timer | CHOOSE, Verdict::Choose(timer))]
            })
            .map(|(byte, verdict)| Rule {
                chain: Chain::Signals,
                conditions: vec![Condition::Signal(secret, byte)],
                verdict,
            });
        let mut batch = Batch::new(&self.name);
        batch.add_chain(Chain::Signals).delete_rules(Chain::Signals).add_rules(&Vec::from_iter(rules));
        batch.commit(&self.socket).ok().map(|()| Signals { socket, secret, lasts_ms })
    }

    /// Lets this timer keep a timed gate open too, if a signal can do that.
    pub(super) fn choose(&self, timer: u8) -> bool {
        self.signals.as_ref().is_some_and(|signals| signals.send(timer | CHOOSE))
    }

    /// No other timer counts afterwards.
    pub(super) fn set_gate(&self, setting: Setting) -> Result<(), Errno> {
        write_gate(&mut Batch::new(&self.name), setting).commit(&self.socket)
    }

    /// Lets these connections pass closed ports.
    pub(super) fn set_senders(&mut self, senders: &[Connection]) -> Result<(), Errno> {
        if self.senders.as_deref() != Some(senders) {
            let rules = Vec::from_iter(senders.iter().flat_map(sender_rules));
            Batch::new(&self.name).delete_rules(Chain::Senders).add_rules(&rules).commit(&self.socket)?;
            self.senders = Some(senders.to_vec());
        }
        Ok(())
    }

    /// Adds all but the rules of the gate, the senders and the signals.
    fn build<'a, 'b>(&self, batch: &'a mut Batch<'b>) -> &'a mut Batch<'b> {
        batch.add_chain(Chain::Gate).add_chain(Chain::Senders);
        for chain in [Chain::Prerouting, Chain::Output, Chain::Postrouting] {
            batch.add_chain(chain).delete_rules(chain);
        }
        for timer in 0..TIMERS {
            batch.add_timer(timer);
        }
        batch.add_rules(&port_rules(&self.protected, self.can_rewrite))
    }
}

fn write_gate<'a, 'b>(batch: &'a mut Batch<'b>, (gate, chosen): Setting) -> &'a mut Batch<'b> {
    let accept =
        |conditions: Vec<Condition>| Rule { chain: Chain::Gate, conditions, verdict: Verdict::Accept };
    let rules = match gate {
        Gate::Open => vec![accept(Vec::new())],
        Gate::Timed => (0..TIMERS).map(|timer| accept(vec![Condition::Running(timer)])).collect(),
        _ => Vec::new(),
    };
    for timer in 0..TIMERS {
        batch.set_chosen(timer, chosen == Some(timer));
    }
    batch.delete_rules(Chain::Gate).add_rules(&rules)
}

/// No new connection can take the place of a sender that has ended, even while the gate is open.
fn sender_rules(sender: &Connection) -> impl Iterator<Item = Rule> {
    [(End::Source, End::Destination), (End::Destination, End::Source)].into_iter().flat_map(|(own, other)| {
        let conditions = vec![
            Condition::Protocol(TCP),
            Condition::Port(own, sender.local.port()),
            Condition::Port(other, sender.remote.port()),
            is_host(own, sender.local.ip()),
            is_host(other, sender.remote.ip()),
        ];
        // The client repeats a dropped SYN, and gets through once the keeper has deleted these rules.
        [([&conditions[..], &[IS_SYN]].concat(), Verdict::Drop), (conditions, Verdict::Accept)]
            .map(|(conditions, verdict)| Rule { chain: Chain::Senders, conditions, verdict })
    })
}

/// Stops each packet to or from the ports that the gate does not accept. The outer chains also see ports that are forwarded to a container.
fn port_rules(protected: &[SocketAddr], can_rewrite: bool) -> Vec<Rule> {
    let pass_resets = |chain| Rule {
        chain,
        conditions: vec![Condition::Protocol(TCP), IS_RESET],
        verdict: Verdict::Accept,
    };
    let mut rules = Vec::from([Chain::Prerouting, Chain::Output, Chain::Postrouting].map(pass_resets));
    for address in protected {
        for (chain, end, refusal) in [
            (Chain::Prerouting, End::Destination, Verdict::Reset),
            (Chain::Output, End::Destination, Verdict::Reset),
            (Chain::Output, End::Source, Verdict::Reset),
            (Chain::Prerouting, End::Source, Verdict::Reset),
            (Chain::Postrouting, End::Source, Verdict::Drop),
        ] {
            let conditions = vec![
                Condition::Protocol(TCP),
                Condition::Port(end, address.port()),
                is_host(end, address.ip()),
            ];
            // A refusal resets only the sender, and the client would go on waiting for this answer.
            let rewrite = (end == End::Source && can_rewrite).then_some(Verdict::TurnIntoReset);
            let verdicts = [Verdict::Jump(Chain::Senders), Verdict::Jump(Chain::Gate)]
                .into_iter()
                .chain(rewrite)
                .chain([refusal]);
            rules.extend(verdicts.map(|verdict| Rule { chain, conditions: conditions.clone(), verdict }));
        }
    }
    rules
}

fn is_host(end: End, host: IpAddr) -> Condition {
    match host {
        any if any.is_unspecified() => Condition::Local(end),
        ip => Condition::Network(end, ip, if ip.is_ipv4() { 32 } else { 128 }),
    }
}
