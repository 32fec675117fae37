//! Plays the keepers of a service.

use baton_engine::Command;
use baton_lease::{Coverage, Fault, Observation, Promises, Status};

use super::Script;

impl Script {
    /// `keepers SERVICE [REGION…] [run-out|over] [down] [unfit] [REGION:gap] [REGION:full] [REGION:dead]`: the keepers in these regions
    /// confirm each permit until none is new, unless their disk is full or they have died a moment ago.
    pub(super) fn keepers(&mut self, words: &[&str]) -> Vec<String> {
        let mut lines = Vec::new();
        while let Some(lease) = self.state.trusted_lease(words[1]) {
            let (mut seen, permit) = (Observation::default(), lease.permit());
            let keepers = lease.sides().iter().map(|side| {
                let mut status = Status::default();
                status.keeper.region = lease.names()[side].clone();
                (status.permit, status.is_listening) = (permit.cloned(), true);
                status.protected = vec![([0, 0, 0, 0], 5432).into()];
                status.is_open = permit.is_none_or(|permit| permit.opens(side));
                let has = |problem: &str| words.contains(&&*format!("{}:{problem}", lease.names()[side]));
                if has("gap") {
                    status.coverage = Coverage::Misses(([0, 0, 0, 0], 5432).into());
                }
                if has("dead") {
                    return lease.keeper(side).cloned();
                }
                if has("full") {
                    status.permit = lease.keeper(side).and_then(|known| known.permit.clone());
                    status.fault = Some(Fault::Journal("the disk is full".into()));
                }
                words.contains(&&*status.keeper.region).then_some(status)
            });
            seen.keepers = keepers.collect();
            let holder = permit.and_then(|permit| seen.keepers[permit.holder].as_ref());
            seen.holder_answers = holder.map(|status| status.is_open && !words.contains(&"down"));
            let is_gone = |side| lease.is_stale(side) && seen.keepers[side].is_none();
            let is_alone = permit.is_some_and(|permit| permit.others().iter().all(is_gone));
            (seen.number, seen.has_successor) = (lease.number(), !words.contains(&"unfit") && !is_alone);
            seen.promises = match *words.last().unwrap() {
                "run-out" if permit.is_some_and(|permit| permit.grants(permit.holder)) => Promises::RunOut,
                "over" if lease.timer_ms().is_some() => Promises::Over,
                _ => Promises::Running,
            };
            if seen == *lease.seen() {
                break;
            }
            lines.extend(self.apply(Command::ObserveLease {
                service: words[1].into(),
                seen: seen.into(),
                closed_for_ms: 0,
            }));
        }
        lines.retain(|line| line != "ok");
        lines.push(format!(
            "(lease: {})",
            self.state.describe_lease(words[1]).unwrap_or_else(|| "none".into())
        ));
        lines
    }
}
