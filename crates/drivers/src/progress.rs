//! Tells the leader how far a verb has come.

use std::time::{Duration, Instant};

use crate::exit::one_line;

const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// One piece of work of a verb.
pub(crate) struct Progress {
    done: u64,
    total: Option<u64>,
    began: Instant,
    moved: Instant,
    printed: (Instant, String),
}

impl Progress {
    /// `text` is such as `copying the primary`.
    pub(crate) fn begin(text: &str, total: Option<u64>) -> Progress {
        let mut progress = Progress {
            done: 0,
            total,
            began: Instant::now(),
            moved: Instant::now(),
            printed: (Instant::now(), String::new()),
        };
        progress.print(text);
        progress
    }

    /// Only a new record counts, because a server that tries again and again goes back and forth.
    pub(crate) fn report(&mut self, done: u64, text: &str) {
        if done > self.done {
            (self.done, self.moved) = (done, Instant::now());
        }
        if self.printed.0.elapsed() >= MIN_INTERVAL {
            self.print(text);
        }
    }

    /// The same for work whose total becomes known later, or changes with each of its stages.
    pub(crate) fn report_of(&mut self, done: u64, total: Option<u64>, text: &str) {
        if total != self.total {
            *self = Progress::begin(text, total);
        }
        self.report(done, text);
    }

    pub(crate) fn still_for(&self) -> Duration {
        self.moved.elapsed()
    }

    fn print(&mut self, text: &str) {
        // Without a total, the seconds until the last move say more to a reader than a measure of work.
        let numbers = self.total.map_or((self.moved - self.began).as_secs().to_string(), |total| {
            format!("{}/{total}", self.done)
        });
        let line = format!("progress: {numbers} {}", one_line(text));
        if line != self.printed.1 {
            println!("{line}");
        }
        self.printed = (Instant::now(), line);
    }
}
