//! Simulates the distance between regions. A packet from another region waits in an NFQUEUE until a thread of the suite
//! releases it. The queue is on the receiver's INPUT, because at the sender TCP's small queues would throttle the
//! traffic. Packets of one sender stay in order.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use nfq::{Message, Queue, Verdict};

use super::Node;
use crate::sandbox::{find_program, run_program};

/// How far regions are from each other: a round trip, and how much longer it may take, both in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Distance {
    pub(crate) round_trip_ms: u64,
    pub(crate) jitter_ms: u64,
}

/// The queues of all nodes.
#[derive(Debug)]
pub(crate) struct Latency {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct Shared {
    round_trip_ms: AtomicU64,
    jitter_ms: AtomicU64,
    delayed: AtomicU64,
    over: AtomicBool,
    regions: BTreeMap<Ipv4Addr, String>,
}

const TOOLS: [&str; 2] = ["iptables-legacy", "iptables"];
/// Packets that may wait at one node.
const MAX_QUEUE_LENGTH: u32 = 65_536;
/// Enough of a packet to read its sender.
const COPIED_BYTES: u16 = 64;
const POLL_INTERVAL: Duration = Duration::from_millis(1);

impl Latency {
    /// Puts a queue before every node, with no distance yet. `None` where the tool is not installed.
    ///
    /// # Errors
    /// If the kernel refuses.
    pub(crate) fn create(nodes: &[Node]) -> anyhow::Result<Option<Latency>> {
        let Some(tool) = TOOLS.into_iter().find(|tool| find_program(tool).is_some()) else { return Ok(None) };
        let region = |node: &Node| Some((host(node)?, node.region.clone()));
        let regions = nodes.iter().filter_map(region).collect();
        let shared = Arc::new(Shared { regions, ..Shared::default() });
        let mut latency = Latency { shared, threads: Vec::new() };
        for node in nodes {
            let network = File::open(format!("/run/netns/{}", node.name))?;
            let (shared, own) = (Arc::clone(&latency.shared), node.region.clone());
            let (ready_sender, ready_receiver) = std::sync::mpsc::channel();
            latency.threads.push(thread::spawn(move || match open(&network) {
                Ok(queue) => {
                    let _ = ready_sender.send(Ok(()));
                    delay_packets(queue, &own, &shared);
                }
                Err(error) => drop(ready_sender.send(Err(error))),
            }));
            ready_receiver.recv().context("a queue's thread has died")??;
            let rule = ["-I", "INPUT", "-j", "NFQUEUE", "--queue-num", "0", "--queue-bypass"];
            run_program("ip", &[&["netns", "exec", &node.name, tool][..], &rule].concat())?;
        }
        Ok(Some(latency))
    }

    /// Sets the distance between regions.
    pub(crate) fn set(&self, distance: Distance) {
        self.shared.round_trip_ms.store(distance.round_trip_ms, Ordering::Relaxed);
        self.shared.jitter_ms.store(distance.jitter_ms, Ordering::Relaxed);
    }

    /// Packets that had to wait so far.
    pub(crate) fn delayed(&self) -> u64 {
        self.shared.delayed.load(Ordering::Relaxed)
    }
}

impl Drop for Latency {
    fn drop(&mut self) {
        self.shared.over.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

fn host(node: &Node) -> Option<Ipv4Addr> {
    node.address.split(':').next()?.parse().ok()
}

/// Moves this thread permanently into a node's network namespace, and opens the queue there.
fn open(network: &File) -> anyhow::Result<Queue> {
    // SAFETY: the call takes only numbers, and moves only this thread.
    if unsafe { libc::setns(network.as_raw_fd(), libc::CLONE_NEWNET) } != 0 {
        return Err(std::io::Error::last_os_error()).context("a node's network cannot be joined");
    }
    let mut queue = Queue::open().context("there is no NFQUEUE")?;
    queue.bind(0)?;
    queue.set_queue_max_len(0, MAX_QUEUE_LENGTH)?;
    queue.set_copy_range(0, COPIED_BYTES)?;
    queue.set_nonblocking(true);
    Ok(queue)
}

/// When a packet is released, and its number in the order of arrival.
type Due = (Instant, u64);

fn delay_packets(mut queue: Queue, own: &str, shared: &Shared) {
    let mut random = fastrand::Rng::new();
    let mut waiting: BTreeMap<Due, Message> = BTreeMap::new();
    let mut last: BTreeMap<Ipv4Addr, Instant> = BTreeMap::new();
    let mut count = 0;
    while !shared.over.load(Ordering::Relaxed) {
        // The kernel drops what it cannot hand over, as wires do.
        while let Ok(packet) = queue.recv() {
            let sender = sender(packet.get_payload());
            let far = shared.regions.get(&sender).is_some_and(|region| region != own);
            let half_ms = if far { shared.one_way_ms(&mut random) } else { 0 };
            shared.delayed.fetch_add(u64::from(half_ms > 0), Ordering::Relaxed);
            let due = Instant::now() + Duration::from_millis(half_ms);
            let due = last.get(&sender).map_or(due, |last| due.max(*last));
            last.insert(sender, due);
            waiting.insert((due, count), packet);
            count += 1;
        }
        while let Some(first) = waiting.first_entry().filter(|first| first.key().0 <= Instant::now()) {
            release_packet(&mut queue, first.remove());
        }
        thread::sleep(POLL_INTERVAL);
    }
    waiting.into_values().for_each(|packet| release_packet(&mut queue, packet));
}

fn release_packet(queue: &mut Queue, mut packet: Message) {
    packet.set_verdict(Verdict::Accept);
    // The packet's connection may be closed by now, which is harmless.
    let _ = queue.verdict(packet);
}

impl Shared {
    fn one_way_ms(&self, random: &mut fastrand::Rng) -> u64 {
        let (round_trip_ms, jitter_ms) =
            (self.round_trip_ms.load(Ordering::Relaxed), self.jitter_ms.load(Ordering::Relaxed));
        (round_trip_ms + random.u64(0..=jitter_ms)) / 2
    }
}

/// Where an IPv4 packet comes from.
fn sender(packet: &[u8]) -> Ipv4Addr {
    match packet.get(12..16) {
        Some(&[a, b, c, d]) => Ipv4Addr::new(a, b, c, d),
        _ => Ipv4Addr::UNSPECIFIED,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_says_where_it_comes_from() {
        let mut packet = [0; 20];
        packet[12..16].copy_from_slice(&[10, 77, 0, 3]);
        assert_eq!(sender(&packet), Ipv4Addr::new(10, 77, 0, 3));
        assert_eq!(sender(&packet[..10]), Ipv4Addr::UNSPECIFIED);
    }
}
