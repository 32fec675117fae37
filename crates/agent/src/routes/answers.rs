//! Tells the leader where this agent sends the clients of HAProxy and of Sentinel.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use baton_api::Answers;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::Routes;
use super::statistics::{self, Statistics};

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// HAProxy has stopped asking after three of its intervals, within these limits.
const MIN_SILENCE: Duration = Duration::from_secs(2);
const MAX_SILENCE: Duration = Duration::from_secs(30);
/// So many questions in a row come from a program.
const REGULAR: u32 = 10;

/// The last question about each side, by `SERVICE/REGION`.
#[derive(Clone, Default)]
pub(crate) struct Questions(Arc<Mutex<BTreeMap<String, Question>>>);

#[derive(Clone, Copy)]
struct Question {
    at: Instant,
    /// The next one is overdue after this time.
    patience: Duration,
    count: u32,
    is_used: bool,
}

impl Questions {
    pub(super) fn note(&self, side: &str, is_used: bool, now: Instant) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (patience, count) = match all.get(side) {
            // Several checks may ask about one side, so one short pause does not end the patience.
            Some(last) => (((now - last.at) * 3).max(last.patience / 2), last.count.saturating_add(1)),
            None => (MAX_SILENCE, 1),
        };
        let patience = patience.clamp(MIN_SILENCE, MAX_SILENCE);
        all.insert(side.to_owned(), Question { at: now, patience, count, is_used });
    }

    fn describe(&self, report: &mut Answers, now: Instant) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, last| now < last.at + last.patience);
        for ((service, region), last) in
            all.iter().filter_map(|(side, last)| Some((side.split_once('/')?, last)))
        {
            let asked = report.balancer.entry(service.to_owned()).or_default();
            asked.sides.insert(region.to_owned(), last.is_used);
            asked.is_regular |= last.count >= REGULAR;
        }
    }
}

/// The reports of an agent with these ports.
pub(crate) fn report(
    routes: watch::Receiver<Routes>,
    questions: Option<Questions>,
    is_sentinel: bool,
) -> watch::Receiver<Answers> {
    let (sender, receiver) = watch::channel(Answers::default());
    tokio::spawn(async move {
        // HAProxy has not asked an agent that has just started.
        sleep(if questions.is_some() { MIN_SILENCE } else { Duration::ZERO }).await;
        let (mut due, mut statistics) = (Instant::now(), Statistics::default());
        while !sender.is_closed() {
            let (now, mut report) = (Instant::now(), Answers::default());
            report.has_balancer = questions.is_some();
            questions.iter().for_each(|questions| questions.describe(&mut report, now));
            if is_sentinel {
                report.sentinel = primaries(&routes.borrow());
            }
            // The last report also differs while it has a fault.
            if !report.balancer.is_empty() && (now >= due || report != *sender.borrow()) {
                statistics = statistics.after(&statistics::read().await, now);
                for (service, asked) in &mut report.balancer {
                    let mut used = asked.sides.iter().filter(|(_, is_used)| **is_used);
                    asked.fault =
                        used.find_map(|(region, _)| statistics.fault(service, region)).unwrap_or_default();
                }
            }
            if now >= due || report != *sender.borrow() {
                sender.send_replace(report);
                due = now + REPORT_INTERVAL;
            }
            sleep(CHECK_INTERVAL).await;
        }
    });
    receiver
}

fn primaries(routes: &Routes) -> BTreeMap<String, String> {
    let used =
        routes.sides.iter().filter(|(_, route)| route.is_used == Some(true) && !route.redis.is_empty());
    let named = used.filter_map(|(side, _)| side.split_once('/'));
    named.map(|(service, region)| (service.to_owned(), region.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_balancer_counts_while_it_keeps_asking() {
        let (questions, began) = (Questions::default(), Instant::now());
        let at = |ms: u64| began + Duration::from_millis(ms);
        let asked = |ms: u64| {
            let mut report = Answers::default();
            questions.describe(&mut report, at(ms));
            report.balancer.get("shop").map(|asked| asked.is_regular)
        };
        questions.note("shop/east", true, at(0));
        assert_eq!(asked(100), Some(false));
        (1..=10).for_each(|count| questions.note("shop/east", true, at(count * 200)));
        assert_eq!([3900, 4100].map(asked), [Some(true), None]);
        (1..=10).for_each(|count| questions.note("shop/east", true, at(count * 5000)));
        assert_eq!([60_000, 66_000].map(asked), [Some(true), None]);
    }
}
