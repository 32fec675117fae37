//! Creates an nftables table that belongs to a netlink socket. The kernel removes the table when the socket is closed, and
//! no other process can change it.
//!
//! The messages are written here because `nft` cannot send packets to a queue on kernels that only have the `NFQUEUE`
//! target of iptables. The numbers of attributes are those of the kernel's `nf_tables.h`.

use std::net::IpAddr;
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

/// A rule applies its verdict to packets that fulfil all of its conditions. The first such rule decides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) chain: Chain,
    pub(super) conditions: Vec<Condition>,
    pub(super) verdict: Verdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Chain {
    Input,
    Output,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Source,
    Destination,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    /// The address at this end is in the network with this prefix length.
    Network(End, IpAddr, u8),
    Protocol(u8),
    /// The port at this end. `Port` and `Bits` must follow a `Protocol` condition.
    Port(End, u16),
    /// The byte at `offset` of the transport header has `value` in the bits of `mask`.
    Bits {
        offset: u32,
        mask: u8,
        value: u8,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Accept,
    Drop,
    /// Answers with a TCP reset.
    Reset,
    /// Hands the packet to the process that has bound this queue. Without one, the packet passes.
    Queue(u16),
    /// The same through the `NFQUEUE` target.
    QueueTarget(u16),
}

const SUBSYSTEM: u16 = 10;
const BATCH_BEGIN: u16 = 16;
const BATCH_END: u16 = 17;
const NEW_TABLE: u16 = SUBSYSTEM << 8;
const NEW_CHAIN: u16 = SUBSYSTEM << 8 | 3;
const NEW_RULE: u16 = SUBSYSTEM << 8 | 6;
const REQUEST: u16 = 0x1;
const EXCLUSIVE: u16 = 0x200;
const CREATE: u16 = 0x400;
const APPEND: u16 = 0x800;
const NESTED: u16 = 0x8000;
const FAMILY_INET: u8 = 1;
const TABLE_OWNER: u32 = 2;
const REGISTER: u32 = 1;
const META_FAMILY: u32 = 15;
const META_PROTOCOL: u32 = 16;
const NETWORK_HEADER: u32 = 1;
const TRANSPORT_HEADER: u32 = 2;

/// Creates the table with all rules or none, and returns its socket.
pub(super) fn create_table(table: &str, rules: &[Rule]) -> Result<OwnedFd, Errno> {
    let socket =
        socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(netlink::NETFILTER))?;
    let batch = encode_batch(table, rules);
    send(&socket, &batch, SendFlags::empty())?;
    // The kernel has handled the batch by now. It answers only with errors, each with its number after the header.
    let mut answer = [0_u8; 20];
    match recv(&socket, &mut answer, RecvFlags::DONTWAIT) {
        Err(Errno::WOULDBLOCK) => Ok(socket),
        Err(error) => Err(error),
        Ok(_) => {
            let [.., a, b, c, d] = answer;
            Err(Errno::from_raw_os_error(i32::from_ne_bytes([a, b, c, d]).saturating_neg().clamp(1, 4095)))
        }
    }
}

fn encode_batch(table: &str, rules: &[Rule]) -> Vec<u8> {
    let mut batch = message(BATCH_BEGIN, 0, &[]);
    batch.extend(message(NEW_TABLE, CREATE | EXCLUSIVE, &[text(1, table), number(2, TABLE_OWNER)]));
    // With these priorities, the rules see the addresses that programs use, before and after address translation.
    for (chain, hook, priority) in [(Chain::Input, 1, 150_i32), (Chain::Output, 3, -150)] {
        let hook = nested(4, &[number(1, hook), number(2, priority.cast_unsigned())]);
        let attributes = [text(1, table), text(3, chain.name()), hook, text(7, "filter")];
        batch.extend(message(NEW_CHAIN, CREATE, &attributes));
    }
    for rule in rules {
        let mut expressions: Vec<_> =
            rule.conditions.iter().flat_map(|condition| condition.encode()).collect();
        expressions.push(rule.verdict.encode());
        let attributes = [text(1, table), text(2, rule.chain.name()), nested(4, &expressions)];
        batch.extend(message(NEW_RULE, CREATE | APPEND, &attributes));
    }
    batch.extend(message(BATCH_END, 0, &[]));
    batch
}

impl Chain {
    fn name(self) -> &'static str {
        match self {
            Chain::Input => "input",
            Chain::Output => "output",
        }
    }
}

impl Condition {
    fn encode(self) -> Vec<Vec<u8>> {
        match self {
            Condition::Network(end, address, prefix) => {
                let (family, source_offset, octets) = match address {
                    IpAddr::V4(address) => (2, 12, address.octets().to_vec()),
                    IpAddr::V6(address) => (10, 8, address.octets().to_vec()),
                };
                let mask = u128::MAX.checked_shl(128 - u32::from(prefix)).unwrap_or(0).to_be_bytes();
                let offset = source_offset + if end == End::Source { 0 } else { octets.len() as u32 };
                let is_in_network = header_is(NETWORK_HEADER, offset, &mask[..octets.len()], &octets);
                [meta_is(META_FAMILY, family), is_in_network].concat()
            }
            Condition::Protocol(protocol) => meta_is(META_PROTOCOL, protocol),
            Condition::Port(end, port) => {
                let offset = if end == End::Source { 0 } else { 2 };
                header_is(TRANSPORT_HEADER, offset, &[0xff; 2], &port.to_be_bytes())
            }
            Condition::Bits { offset, mask, value } => header_is(TRANSPORT_HEADER, offset, &[mask], &[value]),
        }
    }
}

impl Verdict {
    fn encode(self) -> Vec<u8> {
        let code =
            |code| expression("immediate", &[number(1, 0), nested(2, &[nested(2, &[number(1, code)])])]);
        let bypass = 1_u16;
        match self {
            Verdict::Drop => code(0),
            Verdict::Accept => code(1),
            Verdict::Reset => expression("reject", &[number(1, 1)]),
            Verdict::Queue(queue) => expression(
                "queue",
                &[attribute(1, &queue.to_be_bytes()), attribute(3, &bypass.to_be_bytes())],
            ),
            Verdict::QueueTarget(queue) => {
                // `xt_NFQ_info_v3`: the first queue, the number of queues, flags, and padding.
                let info = [queue, 1, bypass, 0].map(u16::to_ne_bytes).concat();
                expression("target", &[text(1, "NFQUEUE"), number(2, 3), attribute(3, &info)])
            }
        }
    }
}

fn meta_is(key: u32, value: u8) -> Vec<Vec<u8>> {
    vec![expression("meta", &[number(1, REGISTER), number(2, key)]), equals(&[value])]
}

fn header_is(header: u32, offset: u32, mask: &[u8], value: &[u8]) -> Vec<Vec<u8>> {
    let length = mask.len() as u32;
    let load = [number(1, REGISTER), number(2, header), number(3, offset), number(4, length)];
    let zeros = vec![0; mask.len()];
    let and = [number(1, REGISTER), number(2, REGISTER), number(3, length), data(4, mask), data(5, &zeros)];
    let masked: Vec<u8> = value.iter().zip(mask).map(|(value, mask)| value & mask).collect();
    vec![expression("payload", &load), expression("bitwise", &and), equals(&masked)]
}

fn equals(value: &[u8]) -> Vec<u8> {
    expression("cmp", &[number(1, REGISTER), number(2, 0), data(3, value)])
}

fn expression(name: &str, attributes: &[Vec<u8>]) -> Vec<u8> {
    nested(1, &[text(1, name), nested(2, attributes)])
}

fn message(kind: u16, flags: u16, attributes: &[Vec<u8>]) -> Vec<u8> {
    let body = attributes.concat();
    let length = 20 + body.len() as u32;
    let (family, subsystem) =
        if matches!(kind, BATCH_BEGIN | BATCH_END) { (0, SUBSYSTEM) } else { (FAMILY_INET, 0) };
    let (kind, flags, sequence_and_port) = (kind.to_ne_bytes(), (REQUEST | flags).to_ne_bytes(), [0; 8]);
    let header = [&length.to_ne_bytes()[..], &kind, &flags, &sequence_and_port].concat();
    [&header[..], &[family, 0], &subsystem.to_be_bytes(), &body].concat()
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn nested(kind: u16, attributes: &[Vec<u8>]) -> Vec<u8> {
    attribute(kind | NESTED, &attributes.concat())
}

fn data(kind: u16, value: &[u8]) -> Vec<u8> {
    nested(kind, &[attribute(1, value)])
}

fn number(kind: u16, value: u32) -> Vec<u8> {
    attribute(kind, &value.to_be_bytes())
}

fn text(kind: u16, value: &str) -> Vec<u8> {
    attribute(kind, &[value.as_bytes(), &[0]].concat())
}
