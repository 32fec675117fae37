//! Decides how soon an agent asks a coordinator again while it looks for the leader. Thousands of agents can search at
//! once, and their requests must not keep the leader from accepting them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// First limit for an answer. A stopped coordinator process still accepts connections but never answers. The limit
/// doubles a few times.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_TIMEOUT_DOUBLINGS: u32 = 3;

/// A coordinator's answer to the last request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LastAnswer {
    /// It does not lead, and knows of no leader.
    Answered,
    /// It names the address of the leader.
    Named(String),
    /// It did not answer in time. It may be busy with other agents.
    Silent,
    /// It cannot be reached.
    Unreachable,
    /// Its host does not answer at all, so asking costs that host nothing.
    CutOff,
}

/// One search for the leader. Clones share what they know.
#[derive(Debug, Clone)]
pub struct Search {
    known: watch::Sender<CoordinatorStates>,
}

/// What is known of all coordinators.
#[derive(Debug, Default)]
struct CoordinatorStates {
    by_server: BTreeMap<String, History>,
    /// The address of the previous leader. It is cleared once a coordinator has noticed that this leader is lost.
    previous_leader: String,
    answers: u64,
}

/// The last answer of one coordinator, and how often it was asked.
#[derive(Debug)]
struct History {
    last: LastAnswer,
    /// The sequence number of that answer among those of all coordinators.
    answer: u64,
    times: u32,
}

impl Search {
    /// Starts a search after the loss of this leader. The address is empty if there was none.
    pub fn after(leader: &str) -> Search {
        let known = CoordinatorStates { previous_leader: leader.to_owned(), ..CoordinatorStates::default() };
        Search { known: watch::Sender::new(known) }
    }

    /// Records a coordinator's answer, or that it gave none.
    pub fn record_answer(&self, server: &str, last: LastAnswer) {
        self.known.send_modify(|known| {
            known.answers += 1;
            // A coordinator that names no leader, or another one, has noticed that the previous leader is lost.
            let has_noticed = match &last {
                LastAnswer::Answered => true,
                LastAnswer::Named(leader) => *leader != known.previous_leader,
                LastAnswer::Silent | LastAnswer::Unreachable | LastAnswer::CutOff => false,
            };
            if has_noticed {
                known.previous_leader.clear();
            }
            let times = if last == LastAnswer::CutOff { 0 } else { known.times(server) + 1 };
            let history = History { last, answer: known.answers, times };
            known.by_server.insert(server.to_owned(), history);
        });
    }

    /// How often this coordinator was asked without success.
    pub fn times(&self, server: &str) -> u32 {
        self.known.borrow().times(server)
    }

    /// The timeout for this coordinator's next answer. It grows, because the coordinator may only be busy.
    pub fn patience(&self, server: &str) -> Duration {
        FIRST_ANSWER_TIMEOUT * (1 << self.times(server).min(MAX_TIMEOUT_DOUBLINGS))
    }

    /// Waits until this coordinator should be asked again. What the others say meanwhile can change that.
    pub async fn pause(&self, server: &str) {
        let (begin, jitter) = (Instant::now(), fastrand::f64());
        let mut known = self.known.subscribe();
        loop {
            let pause_ms = known.borrow_and_update().pause_ms(server);
            let [shortest, longest] = [pause_ms.start, pause_ms.end].map(Duration::from_millis);
            tokio::select! {
                () = sleep_until(begin + shortest + (longest - shortest).mul_f64(jitter)) => return,
                // The sender lives as long as this search.
                _ = known.changed() => {}
            }
        }
    }
}

impl CoordinatorStates {
    fn times(&self, server: &str) -> u32 {
        self.by_server.get(server).map_or(0, |history| history.times)
    }

    /// The range from which a random pause is drawn, so that agents do not all ask at once. The pause is short at
    /// first, because a planned change of leader takes only a moment. Then it grows.
    ///
    /// All pauses are below five seconds, because coordinators consider a region silent if its agents ask less often.
    fn pause_ms(&self, server: &str) -> Range<u64> {
        let Some(history) = self.by_server.get(server) else { return 0..1 };
        // The others name a dead leader until they notice.
        let is_lost = server == self.previous_leader && history.last == LastAnswer::Unreachable;
        if !is_lost && self.was_named_since(server, history.answer) {
            return 0..10;
        }
        let (shortest_ms, max_doublings) = match &history.last {
            // The attempt itself has taken a second, and the link may return at any moment.
            LastAnswer::CutOff => (5, 0),
            LastAnswer::Answered => (5, 7),
            LastAnswer::Silent => (250, 2),
            // The named coordinator leads, and may be busy with other agents. Only the previous leader can be dead
            // although it is named.
            LastAnswer::Named(leader)
                if self.is_being_asked(leader, history.answer) && *leader != self.previous_leader =>
            {
                (1280, 0)
            }
            LastAnswer::Named(_) => (10, 7),
            // If it ever leads, one of the others will name it.
            LastAnswer::Unreachable if self.has_any_answer() => (640, 1),
            LastAnswer::Unreachable => (5, 6),
        };
        let shortest_ms = shortest_ms << history.times.saturating_sub(1).min(max_doublings);
        shortest_ms..3 * shortest_ms
    }

    /// Whether another coordinator has named this one as the leader after that answer.
    fn was_named_since(&self, server: &str, answer: u64) -> bool {
        let names =
            |history: &History| matches!(&history.last, LastAnswer::Named(leader) if leader == server);
        self.by_server.values().any(|history| history.answer > answer && names(history))
    }

    /// Whether nothing was heard of this coordinator after that answer.
    fn is_being_asked(&self, server: &str, answer: u64) -> bool {
        self.by_server.get(server).is_none_or(|history| history.answer < answer)
    }

    fn has_any_answer(&self) -> bool {
        self.by_server
            .values()
            .any(|history| matches!(history.last, LastAnswer::Answered | LastAnswer::Named(_)))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    async fn paused(search: &Search, server: &str) -> Duration {
        let begin = Instant::now();
        search.pause(server).await;
        begin.elapsed()
    }

    fn named(leader: &str) -> LastAnswer {
        LastAnswer::Named(leader.into())
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_and_stay_below_five_seconds() {
        for last in [LastAnswer::Answered, LastAnswer::Silent, LastAnswer::Unreachable, named("b:1")] {
            let search = Search::after("");
            assert!(paused(&search, "a:1").await <= 2 * MS);
            let mut longest = Duration::ZERO;
            for times in 1..20 {
                search.record_answer("a:1", last.clone());
                assert_eq!(search.times("a:1"), times);
                longest = longest.max(paused(&search, "a:1").await);
            }
            assert!((300 * MS..5000 * MS).contains(&longest), "{last:?}: {longest:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn whoever_is_named_is_asked_at_once_and_the_others_are_left_alone() {
        let search = Search::after("c:1");
        for _ in 0..9 {
            search.record_answer("a:1", LastAnswer::Answered);
        }
        let (waited, ()) = tokio::join!(paused(&search, "a:1"), async {
            sleep(100 * MS).await;
            search.record_answer("b:1", named("a:1"));
        });
        assert!((100 * MS..112 * MS).contains(&waited), "{waited:?}");
        assert!(paused(&search, "b:1").await >= 1280 * MS);
    }

    #[tokio::test(start_paused = true)]
    async fn a_host_that_is_cut_off_is_tried_at_a_fixed_rate() {
        let search = Search::after("b:1");
        search.record_answer("a:1", LastAnswer::Answered);
        for _ in 0..20 {
            search.record_answer("b:1", LastAnswer::CutOff);
            assert!(paused(&search, "b:1").await <= 16 * MS);
        }
        search.record_answer("b:1", LastAnswer::Answered);
        assert!(paused(&search, "b:1").await <= 16 * MS, "its election is about to end");
    }

    #[tokio::test(start_paused = true)]
    async fn the_leader_before_is_not_waited_for() {
        let search = Search::after("c:1");
        search.record_answer("a:1", named("c:1"));
        assert!(paused(&search, "a:1").await <= 31 * MS, "it may be dead, and not say so");
        search.record_answer("c:1", LastAnswer::Unreachable);
        search.record_answer("a:1", named("c:1"));
        assert!(paused(&search, "c:1").await >= 640 * MS, "the other one has not noticed yet");
        search.record_answer("a:1", LastAnswer::Answered);
        search.record_answer("a:1", named("c:1"));
        assert!(paused(&search, "c:1").await <= 10 * MS, "it is back");
    }

    #[tokio::test(start_paused = true)]
    async fn a_named_leader_that_cannot_be_reached_is_not_waited_for() {
        let search = Search::after("");
        search.record_answer("a:1", named("b:1"));
        let (waited, ()) = tokio::join!(paused(&search, "a:1"), async {
            sleep(100 * MS).await;
            search.record_answer("b:1", LastAnswer::Unreachable);
        });
        assert!((100 * MS..102 * MS).contains(&waited), "{waited:?}");
        assert!(paused(&search, "b:1").await >= 640 * MS, "the other one answers");
    }
}
