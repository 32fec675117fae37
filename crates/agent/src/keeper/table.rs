//! The nftables table of one service. It outlives the keeper, and its timers close the ports without any process.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;

use baton_lease::Gate;
use rustix::io::Errno;

use crate::os::nftables::{
    Batch, Chain, Condition, End, Rule, TABLE_OWNER, TABLE_PERSIST, TCP, Verdict, open_socket, read_rules,
    reads_timer,
};

/// One timer keeps the ports open, and the others belong to requests that are under way.
pub(super) const TIMERS: u8 = 5;
const IS_RESET: Condition = Condition::Bits { offset: 13, mask: 4, value: 4 };

/// A gate, with the timer that a timed one reads.
pub(super) type Setting = (Gate, Option<u8>);

pub(super) struct Table {
    name: String,
    socket: OwnedFd,
    pub(super) protected: Vec<SocketAddr>,
    flags: u32,
}

impl Table {
    pub(super) fn open(service: &str, region: &str, protected: Vec<SocketAddr>) -> Result<Table, Errno> {
        Ok(Table {
            name: format!("baton-lease-{service}.{region}"),
            socket: open_socket()?,
            protected,
            flags: TABLE_OWNER | TABLE_PERSIST,
        })
    }

    /// Creates and deletes a table in one step, to find out what the kernel can do.
    pub(super) fn probe_kernel(&mut self) -> Result<(), Errno> {
        let name = format!("{}.probe", self.name);
        let probe = |table: &Table| {
            table.build(Batch::new(&name).add_table(table.flags)).delete_table().commit(&table.socket)
        };
        probe(self).or_else(|_| {
            self.flags = 0;
            probe(self)
        })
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
        let timer = (0..TIMERS).find(|timer| reads_timer(&rules, *timer));
        Ok((if timer.is_some() { Gate::Timed } else { Gate::Open }, timer))
    }

    /// Creates or adopts the table. Its timers keep running, but that of the gate can be given the time that is `left_ms`.
    pub(super) fn install(&self, setting: Setting, left_ms: Option<u64>) -> Result<(), Errno> {
        // A table cannot be changed in the step that adopts it.
        Batch::new(&self.name).add_table(self.flags).commit(&self.socket)?;
        let mut batch = Batch::new(&self.name);
        self.build(&mut batch).add_rules(gate_rule(setting).as_slice());
        if let Some((timer, left_ms)) = setting.1.zip(left_ms) {
            batch.start_timer(timer, left_ms);
        }
        batch.commit(&self.socket)
    }

    pub(super) fn remove(&self) -> Result<(), Errno> {
        Batch::new(&self.name).delete_table().commit(&self.socket)
    }

    pub(super) fn start_timer(&self, timer: u8, lasts_ms: u64) -> Result<(), Errno> {
        Batch::new(&self.name).start_timer(timer, lasts_ms).commit(&self.socket)
    }

    pub(super) fn set_gate(&self, setting: Setting) -> Result<(), Errno> {
        Batch::new(&self.name)
            .delete_rules(Chain::Gate)
            .add_rules(gate_rule(setting).as_slice())
            .commit(&self.socket)
    }

    /// Adds all but the rule of the gate.
    fn build<'a, 'b>(&self, batch: &'a mut Batch<'b>) -> &'a mut Batch<'b> {
        for chain in [Chain::Gate, Chain::Prerouting, Chain::Output, Chain::Postrouting] {
            batch.add_chain(chain).delete_rules(chain);
        }
        for timer in 0..TIMERS {
            batch.add_timer(timer);
        }
        batch.add_rules(&port_rules(&self.protected))
    }
}

fn gate_rule((gate, timer): Setting) -> Option<Rule> {
    let conditions = if gate == Gate::Open { Vec::new() } else { vec![Condition::Running(timer?)] };
    Some(Rule { chain: Chain::Gate, conditions, verdict: Verdict::Accept })
}

/// Stops each packet to or from the ports that the gate does not accept. The outer chains also see ports that are forwarded to a container.
fn port_rules(protected: &[SocketAddr]) -> Vec<Rule> {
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
            let host = match address.ip() {
                any if any.is_unspecified() => Condition::Local(end),
                ip => Condition::Network(end, ip, if ip.is_ipv4() { 32 } else { 128 }),
            };
            let conditions = vec![Condition::Protocol(TCP), Condition::Port(end, address.port()), host];
            rules.extend([Verdict::Jump(Chain::Gate), refusal].map(|verdict| Rule {
                chain,
                conditions: conditions.clone(),
                verdict,
            }));
        }
    }
    rules
}
