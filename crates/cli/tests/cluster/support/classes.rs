//! A plan with one step of each class, to expose all classes to the same fault. `i` is idempotent. `p` and `q` are not,
//! and have a probe; during the fault `p` has taken effect and `q` has not. `n` is not idempotent and has no probe.
//! `tell` needs them all.

use serde_json::Value;

use super::Cluster;
use super::marks::{attempts, statuses, step};

const CLASSES: [&str; 4] = ["i", "p", "q", "n"];

impl Cluster {
    /// Registers the plan. Each step blocks until the test releases `go`. All but `q` take effect before that.
    pub(crate) fn register_classes(&self) -> String {
        let held = self.blocking_command("go");
        let acts_first = |witness: &str| format!("command: '{}; {held}'", self.mark(witness));
        let probe = |witness: &str| format!("probe: {{command: 'test -s {}'}}", self.path(witness).display());
        let steps = [
            step("i", &format!("idempotent: true, {}", acts_first("i"))),
            step("p", &format!("idempotent: false, {}, {}", probe("p"), acts_first("p"))),
            step(
                "q",
                &format!(
                    "idempotent: false, {}, command: '{}; {held}; {}'",
                    probe("q"),
                    self.mark("q-runs"),
                    self.mark("q")
                ),
            ),
            step("n", &format!("idempotent: false, {}", acts_first("n"))),
            step("tell", &format!("needs: [i, p, q, n], idempotent: true, command: '{}'", self.mark("tell"))),
        ];
        self.plan("classes", &format!("  steps:\n{}", steps.concat()))
    }

    /// Starts a run of all classes, and waits until each step is running.
    pub(crate) fn start_classes_and_wait(&self) -> String {
        let run = self.run(&self.register_classes());
        self.wait_until("every class to be under way", || {
            ["i", "p", "q-runs", "n"].iter().all(|class| !self.witness(class).is_empty())
        });
        run
    }

    /// Waits until the steps have these statuses, in the order i, p, q, n.
    #[track_caller]
    pub(crate) fn wait_for_classes(&self, run: &str, expected: [&str; 4]) -> Value {
        let expected = CLASSES.iter().zip(expected).map(|(class, status)| format!("{class} {status}"));
        let expected: Vec<_> = expected.collect();
        let mut last = Vec::new();
        let shown = self.poll(|| {
            let shown = self.state(run);
            last = statuses(&shown)[..4].to_vec();
            (last == expected).then_some(shown)
        });
        shown.unwrap_or_else(|| panic!("waited in vain for {expected:?}, it is {last:?}"))
    }

    /// Asserts that the run succeeds, that `i` took effect at least once and every other step exactly once, and that
    /// `tell` came last.
    #[track_caller]
    pub(crate) fn assert_classes_succeeded(&self, run: &str) {
        self.wait_for_run(run, "succeeded");
        for class in ["p", "q", "n", "tell"] {
            assert_eq!(self.witness(class).len(), 1, "{class}: {:?}", self.witness(class));
        }
        assert!(!self.witness("i").is_empty() && self.tokens("i").is_sorted(), "{:?}", self.witness("i"));
        let told = self.tokens("tell")[0];
        assert!(CLASSES.iter().all(|class| self.tokens(class).iter().all(|token| *token < told)));
    }

    /// How many attempts each class has had, in the order i, p, q, n.
    pub(crate) fn class_attempts(&self, run: &str) -> [usize; 4] {
        let shown = self.state(run);
        [0, 1, 2, 3].map(|at| attempts(&shown["steps"][at]))
    }

    /// Waits until so many attempts of an agent have left their exit record.
    pub(crate) fn wait_for_exit_records(&self, agent: &str, how_many: usize) {
        let attempts = self.data_dir(agent).join("attempts");
        self.wait_until("exit records", || {
            let folders = std::fs::read_dir(&attempts).into_iter().flatten().flatten();
            folders.filter(|folder| baton_agent::inspect_attempt(&folder.path()).exit.is_some()).count()
                >= how_many
        });
    }
}
