//! Two regions that send the canary. Both always reach the coordinators.

use baton_engine::Command;
use baton_engine::clients::{CanaryFailure, CanaryResult, ClientNews, Span, Trace};
use baton_pilot::Sample;

use crate::world::{REGIONS, World};

pub(crate) const SENDERS: [&str; 2] = ["north", "south"];
/// An agent reports a failure after this time without a success.
const FAILURE_MS: u64 = 3000;
const RESTART_MS: u64 = 10_000;

#[derive(Clone, Default)]
pub(crate) struct Sender {
    /// The sides that it cannot reach.
    pub(crate) is_cut: [bool; REGIONS.len()],
    pub(crate) away_until_ms: u64,
    side: usize,
    succeeded_ms: Option<u64>,
    /// Since when its requests to `side` have failed, and whether they are refused.
    failing: Option<(u64, bool)>,
}

impl Sender {
    pub(crate) fn restart(&mut self, now_ms: u64) {
        *self = Sender { is_cut: self.is_cut, away_until_ms: now_ms + RESTART_MS, ..Sender::default() };
    }
}

impl World {
    fn reaches(&self, sender: usize, side: usize) -> bool {
        !self.senders[sender].is_cut[side] && !self.hosts[side].is_off
    }

    pub(crate) fn send_canaries(&mut self) {
        let wanted = self.state.service("shop").expect("a service").1.canary_sides();
        let side = self.sides().find(|side| wanted.contains(&REGIONS[*side]));
        let present = Vec::from_iter(
            (0..SENDERS.len()).filter(|sender| self.senders[*sender].away_until_ms <= self.now_ms),
        );
        let samples =
            Vec::from_iter(present.into_iter().filter_map(|sender| Some(self.send_canary(sender, side?))));
        let news =
            baton_pilot::client_news(&self.state, "shop", (&samples, true), self.term_began_ms, self.now());
        if let Some(news) = news.filter(|_| self.has_quorum) {
            self.record_clients(news);
        }
    }

    pub(crate) fn record_clients(&mut self, news: ClientNews) {
        let revision = self.state.service("shop").expect("a service").1.clients().revision;
        assert!(self.propose(Command::RecordClients { service: "shop".into(), revision, news }));
    }

    fn send_canary(&mut self, index: usize, side: usize) -> Sample {
        let (now, other) = (self.now(), &self.hosts[1 - side]);
        let is_refusal = self.reaches(index, side) && self.accepts(side) && self.refuses_canary;
        let succeeds = self.reaches(index, side) && self.commits(side) && !is_refusal;
        let is_open = other.server.runs && !other.is_blocked && other.keeper.is_open(now.time_ms);
        let successor = self.reaches(index, 1 - side).then(|| (REGIONS[1 - side].to_owned(), is_open));

        let sender = &mut self.senders[index];
        let before =
            sender.failing.filter(|(_, was_refusal)| sender.side == side && *was_refusal == is_refusal);
        sender.side = side;
        sender.failing = (!succeeds).then(|| before.unwrap_or((now.time_ms, is_refusal)));
        sender.succeeded_ms = succeeds.then_some(now.time_ms).or(sender.succeeded_ms);
        let failure = sender.failing.filter(|(since_ms, _)| now.time_ms >= since_ms + FAILURE_MS).map(
            |(since_ms, _)| CanaryFailure {
                since_ms,
                is_refusal,
                message: "it fails".into(),
                successors: successor.into_iter().collect(),
            },
        );
        let span = sender.succeeded_ms.map(|ms| now.time_ms - ms).map(|ago_ms| Span {
            target: REGIONS[side].into(),
            first_ago_ms: now.time_ms,
            last_ago_ms: ago_ms,
            sent_ago_ms: ago_ms,
            ..Span::default()
        });
        let result = CanaryResult { sender: SENDERS[index].into(), side: REGIONS[side].into(), failure };
        Sample {
            sender: SENDERS[index].into(),
            trace: Trace {
                at: now,
                spans: span.into_iter().collect(),
                counts_writes: true,
                ..Trace::default()
            },
            results: Vec::from_iter(
                (sender.succeeded_ms.is_some() || result.failure.is_some()).then_some(result),
            ),
        }
    }
}
