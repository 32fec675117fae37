//! Changes nftables through netlink, for network faults and for keepers.
//!
//! The messages are written here because `nft` cannot send packets to a queue on kernels that only have the `NFQUEUE`
//! target of iptables, and because only the socket that owns a table can change it.
//! The numbers of attributes are those of the kernel's `nf_tables.h`.

use std::net::IpAddr;
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with, sockopt,
};

/// A rule applies its verdict to packets that fulfil all of its conditions. The first such rule decides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rule {
    pub(crate) chain: Chain,
    pub(crate) conditions: Vec<Condition>,
    pub(crate) verdict: Verdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Chain {
    Input,
    Output,
    Prerouting,
    Postrouting,
    /// Sees outgoing packets before any other table does.
    Signals,
    /// It has no hook, so only a jump reaches it.
    Gate,
    /// The same.
    Senders,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Source,
    Destination,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    /// The address at this end is in the network with this prefix length.
    Network(End, IpAddr, u8),
    /// The address at this end belongs to this host.
    Local(End),
    /// This timer is running, and is chosen.
    Running(u8),
    /// A UDP packet begins with this secret, and then has this byte.
    Signal([u8; 8], u8),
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
pub(crate) enum Verdict {
    Accept,
    Drop,
    /// Continues with the next rule unless that chain decides.
    Jump(Chain),
    /// Answers with a TCP reset.
    Reset,
    /// Passes a TCP packet on as a reset. It lacks the flag ACK, so the receiver takes none of its data.
    /// If the kernel refuses to change a packet, the next rule decides.
    TurnIntoReset,
    /// Does what [`Batch::start_timer`] does, and drops the packet.
    Start {
        timer: u8,
        lasts_ms: u64,
    },
    /// Chooses this timer in addition to others, and drops the packet.
    Choose(u8),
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
const DELETE_TABLE: u16 = SUBSYSTEM << 8 | 2;
const GET_RULES: u16 = SUBSYSTEM << 8 | 7;
const DELETE_RULES: u16 = SUBSYSTEM << 8 | 8;
const NEW_SET: u16 = SUBSYSTEM << 8 | 9;
const NEW_ELEMENTS: u16 = SUBSYSTEM << 8 | 12;
const GET_ELEMENTS: u16 = SUBSYSTEM << 8 | 13;
const DELETE_ELEMENTS: u16 = SUBSYSTEM << 8 | 14;
const ERROR: u16 = 2;
const DUMP: u16 = 0x300;
const REQUEST: u16 = 0x1;
const EXCLUSIVE: u16 = 0x200;
const CREATE: u16 = 0x400;
const APPEND: u16 = 0x800;
const NESTED: u16 = 0x8000;
const FAMILY_INET: u8 = 1;
/// No other socket can change the table, and the kernel removes it with this one.
pub(crate) const TABLE_OWNER: u32 = 2;
/// The table outlives its owner, and the next one can adopt it. Since Linux 6.9.
pub(crate) const TABLE_PERSIST: u32 = 4;
pub(crate) const TCP: u8 = 6;
const UDP: u8 = 17;
const FLAG_RESET: u8 = 4;
const SET_TIMEOUT: u32 = 0x10;
const SET_UPDATE: u32 = 1;
const SET_DELETE: u32 = 2;
/// Longer than any timer.
const CHOICE_MS: u64 = 3_600_000;
const TYPE_PROTOCOL: u32 = 12;
const FIB_ADDRESS_TYPE: u32 = 3;
const ADDRESS_LOCAL: u32 = 2;
const JUMP: i32 = -3;
const HEADER_BYTES: usize = 20;
/// A longer request may not fit into the usual buffer of a socket.
const LARGE_BYTES: usize = 128 << 10;
const REGISTER: u32 = 1;
const META_FAMILY: u32 = 15;
const META_PROTOCOL: u32 = 16;
const NETWORK_HEADER: u32 = 1;
const TRANSPORT_HEADER: u32 = 2;

/// Creates the table with all rules or none, and returns the socket that owns it.
pub(crate) fn create_table(table: &str, rules: &[Rule]) -> Result<OwnedFd, Errno> {
    let (socket, mut batch) = (open_socket()?, Batch::new(table));
    batch.push(NEW_TABLE, CREATE | EXCLUSIVE, &[number(2, TABLE_OWNER)]);
    batch.add_chain(Chain::Input).add_chain(Chain::Output).add_rules(rules).commit(&socket)?;
    Ok(socket)
}

pub(crate) fn open_socket() -> Result<OwnedFd, Errno> {
    socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(netlink::NETFILTER))
}

/// Changes to one table, which the kernel makes together or not at all.
pub(crate) struct Batch<'a> {
    table: &'a str,
    bytes: Vec<u8>,
}

impl<'a> Batch<'a> {
    pub(crate) fn new(table: &'a str) -> Batch<'a> {
        Batch { table, bytes: message(BATCH_BEGIN, 0, &[]) }
    }

    fn push(&mut self, kind: u16, flags: u16, attributes: &[Vec<u8>]) -> &mut Self {
        self.bytes.extend(message(kind, flags, &[text(1, self.table), attributes.concat()]));
        self
    }

    /// Creates the table, or adopts it.
    pub(crate) fn add_table(&mut self, flags: u32) -> &mut Self {
        self.push(NEW_TABLE, CREATE, &[number(2, flags)])
    }

    pub(crate) fn delete_table(&mut self) -> &mut Self {
        self.push(DELETE_TABLE, 0, &[])
    }

    /// Creates the chain, unless it exists.
    pub(crate) fn add_chain(&mut self, chain: Chain) -> &mut Self {
        let hook = chain.hook().map(|(hook, priority)| {
            [nested(4, &[number(1, hook), number(2, priority.cast_unsigned())]), text(7, "filter")].concat()
        });
        self.push(NEW_CHAIN, CREATE, &[text(3, chain.name()), hook.unwrap_or_default()])
    }

    pub(crate) fn delete_rules(&mut self, chain: Chain) -> &mut Self {
        self.push(DELETE_RULES, 0, &[text(2, chain.name())])
    }

    pub(crate) fn add_rules(&mut self, rules: &[Rule]) -> &mut Self {
        for rule in rules {
            let conditions = rule.conditions.iter().flat_map(|condition| condition.encode());
            let expressions = Vec::from_iter(conditions.chain([rule.verdict.encode()]));
            self.push(NEW_RULE, CREATE | APPEND, &[text(2, rule.chain.name()), nested(4, &expressions)]);
        }
        self
    }

    /// Creates a timer, unless it exists. It is two sets, which have the element `tcp` while it runs and while it is chosen.
    pub(crate) fn add_timer(&mut self, timer: u8) -> &mut Self {
        let key = [number(4, TYPE_PROTOCOL), number(5, 1)].concat();
        for (id, name) in (2 * u32::from(timer)..).zip([timer_name(timer), choice_name(timer)]) {
            self.push(
                NEW_SET,
                CREATE,
                &[text(2, &name), number(3, SET_TIMEOUT), key.clone(), number(10, id)],
            );
        }
        self
    }

    /// Starts a timer, which is not chosen then.
    pub(crate) fn start_timer(&mut self, timer: u8, lasts_ms: u64) -> &mut Self {
        self.set_chosen(timer, false).fill_set(&timer_name(timer), Some(lasts_ms))
    }

    pub(crate) fn set_chosen(&mut self, timer: u8, is_chosen: bool) -> &mut Self {
        self.fill_set(&choice_name(timer), is_chosen.then_some(CHOICE_MS))
    }

    /// Gives a set its element for this time, or empties it.
    fn fill_set(&mut self, set: &str, lasts_ms: Option<u64>) -> &mut Self {
        self.push(DELETE_ELEMENTS, 0, &[text(2, set)]);
        let Some(lasts_ms) = lasts_ms else { return self };
        // The kernel reads a timeout of less than one tick as none.
        let element = nested(1, &[data(1, &[TCP]), attribute(4, &lasts_ms.max(10).to_be_bytes())]);
        self.push(NEW_ELEMENTS, CREATE, &[text(2, set), nested(3, &[element])])
    }

    pub(crate) fn commit(&self, socket: &OwnedFd) -> Result<(), Errno> {
        exchange(socket, &[&self.bytes[..], &message(BATCH_END, 0, &[])].concat()).map(drop)
    }
}

/// The encoded rules of a chain. `None` if it has none, or does not exist.
pub(crate) fn read_rules(socket: &OwnedFd, table: &str, chain: Chain) -> Result<Option<Vec<u8>>, Errno> {
    let answer = exchange(socket, &message(GET_RULES, DUMP, &[text(1, table), text(2, chain.name())]))?;
    Ok((answer.get(4..6) == Some(&NEW_RULE.to_ne_bytes())).then_some(answer))
}

/// Whether encoded rules have the condition [`Condition::Running`] for this timer.
pub(crate) fn reads_timer(rules: &[u8], timer: u8) -> bool {
    let name = text(1, &timer_name(timer));
    rules.windows(name.len()).any(|bytes| bytes == name)
}

fn timer_name(timer: u8) -> String {
    format!("timer{timer}")
}

fn choice_name(timer: u8) -> String {
    format!("chosen{timer}")
}

/// For how long a timer keeps running. `None` if it has ended, or is not chosen.
pub(crate) fn read_timer(socket: &OwnedFd, table: &str, timer: u8) -> Result<Option<u64>, Errno> {
    let left_ms = |set: String| {
        let request = [text(1, table), text(2, &set), nested(3, &[nested(1, &[data(1, &[TCP])])])];
        let answer = match exchange(socket, &message(GET_ELEMENTS, 0, &request)) {
            Err(Errno::NOENT) => return Ok(None),
            answer => answer?,
        };
        let expiration = attribute(5, &[0; 8]);
        let found = answer.windows(12).skip(HEADER_BYTES).find(|bytes| bytes[..4] == expiration[..4]);
        Ok(found.and_then(|bytes| bytes.last_chunk()).map(|value| u64::from_be_bytes(*value)))
    };
    Ok(left_ms(choice_name(timer))?.and(left_ms(timer_name(timer))?))
}

/// Returns all answers to a request, or its first error. The kernel has handled a request when it is sent.
pub(super) fn exchange(socket: &OwnedFd, request: &[u8]) -> Result<Vec<u8>, Errno> {
    if request.len() > LARGE_BYTES {
        sockopt::set_socket_send_buffer_size_force(socket, request.len())
            .or_else(|_| sockopt::set_socket_send_buffer_size(socket, request.len()))?;
    }
    send(socket, request, SendFlags::empty())?;
    let (mut answers, mut buffer) = (Vec::new(), [0_u8; 8192]);
    loop {
        match recv(socket, &mut buffer, RecvFlags::DONTWAIT) {
            Ok((length, _)) => answers.extend(&buffer[..length]),
            Err(Errno::WOULDBLOCK) => break,
            // More errors than the socket can hold.
            Err(Errno::NOBUFS) => {}
            Err(error) => return Err(error),
        }
    }
    match answers.first_chunk::<HEADER_BYTES>() {
        Some(header @ &[.., a, b, c, d]) if header[4..6] == ERROR.to_ne_bytes() => {
            Err(Errno::from_raw_os_error(i32::from_ne_bytes([a, b, c, d]).saturating_neg().clamp(1, 4095)))
        }
        _ => Ok(answers),
    }
}

impl Chain {
    fn name(self) -> &'static str {
        match self {
            Chain::Input => "input",
            Chain::Output => "output",
            Chain::Prerouting => "prerouting",
            Chain::Postrouting => "postrouting",
            Chain::Signals => "signals",
            Chain::Gate => "gate",
            Chain::Senders => "senders",
        }
    }

    /// The hook and the priority. With these, the rules see the addresses that programs use, before and after address translation.
    fn hook(self) -> Option<(u32, i32)> {
        match self {
            Chain::Prerouting => Some((0, -150)),
            Chain::Input => Some((1, 150)),
            Chain::Output => Some((3, -150)),
            Chain::Postrouting => Some((4, 150)),
            Chain::Signals => Some((3, i32::MIN)),
            Chain::Gate | Chain::Senders => None,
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
            Condition::Local(end) => {
                let address = number(3, if end == End::Source { 1 } else { 2 });
                let load = expression("fib", &[number(1, REGISTER), number(2, FIB_ADDRESS_TYPE), address]);
                vec![load, equals(&ADDRESS_LOCAL.to_ne_bytes())]
            }
            Condition::Running(timer) => vec![
                expression("meta", &[number(1, REGISTER), number(2, META_PROTOCOL)]),
                expression("lookup", &[text(1, &timer_name(timer)), number(2, REGISTER)]),
                // In this order, a timer that is started between the two is never seen as chosen.
                expression("meta", &[number(1, REGISTER), number(2, META_PROTOCOL)]),
                expression("lookup", &[text(1, &choice_name(timer)), number(2, REGISTER)]),
            ],
            Condition::Signal(secret, byte) => [
                meta_is(META_PROTOCOL, UDP),
                header_is(TRANSPORT_HEADER, 8, &[0xff; 8], &secret),
                header_is(TRANSPORT_HEADER, 16, &[0xff], &[byte]),
            ]
            .concat(),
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
        let verdict =
            |parts: &[Vec<u8>]| expression("immediate", &[number(1, 0), nested(2, &[nested(2, parts)])]);
        let bypass = 1_u16;
        match self {
            Verdict::Drop => verdict(&[number(1, 0)]),
            Verdict::Accept => verdict(&[number(1, 1)]),
            Verdict::Jump(chain) => verdict(&[number(1, JUMP.cast_unsigned()), text(2, chain.name())]),
            Verdict::Reset => expression("reject", &[number(1, 1)]),
            // The checksum of a local packet is computed later. Any other may get a wrong one, and is then discarded.
            Verdict::TurnIntoReset => [
                expression("immediate", &[number(1, REGISTER), data(2, &[FLAG_RESET])]),
                expression(
                    "payload",
                    &[number(5, REGISTER), number(2, TRANSPORT_HEADER), number(3, 13), number(4, 1)],
                ),
                Verdict::Accept.encode(),
            ]
            .concat(),
            Verdict::Start { timer, lasts_ms } => [
                change_set(&choice_name(timer), None),
                change_set(&timer_name(timer), Some(lasts_ms)),
                Verdict::Drop.encode(),
            ]
            .concat(),
            Verdict::Choose(timer) => {
                [change_set(&choice_name(timer), Some(CHOICE_MS)), Verdict::Drop.encode()].concat()
            }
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

/// Lets a packet put the element into a set for this time, or take it out.
fn change_set(set: &str, lasts_ms: Option<u64>) -> Vec<u8> {
    let change = match lasts_ms {
        Some(ms) => [number(3, SET_UPDATE), attribute(6, &ms.to_be_bytes())].concat(),
        None => number(3, SET_DELETE),
    };
    let key = expression("immediate", &[number(1, REGISTER), data(2, &[TCP])]);
    [key, expression("dynset", &[text(1, set), number(4, REGISTER), change])].concat()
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
    let length = (HEADER_BYTES + body.len()) as u32;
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
