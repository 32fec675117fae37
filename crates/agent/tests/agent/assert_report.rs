//! Assertions about a report. They can be chained, and show the whole report if they fail.

use baton_api::{Outcome, Report};

pub(crate) trait AssertReport {
    fn assert_outcome(&self, outcome: Outcome) -> &Self;
    fn assert_exit(&self, outcome: Outcome, code: Option<i32>) -> &Self;
    fn assert_output(&self, name: &str, value: &str) -> &Self;
    fn assert_reason_has(&self, part: &str) -> &Self;
    fn assert_stderr_has(&self, part: &str) -> &Self;

    #[track_caller]
    fn assert_success(&self) -> &Self {
        self.assert_outcome(Outcome::Succeeded)
    }

    #[track_caller]
    fn assert_failure(&self, code: i32) -> &Self {
        self.assert_exit(Outcome::Failed, Some(code))
    }
}

impl AssertReport for Report {
    #[track_caller]
    fn assert_outcome(&self, outcome: Outcome) -> &Self {
        assert_eq!(self.outcome(), outcome, "{self:?}");
        self
    }

    #[track_caller]
    fn assert_exit(&self, outcome: Outcome, code: Option<i32>) -> &Self {
        assert_eq!((self.outcome(), self.exit_code), (outcome, code), "{self:?}");
        self
    }

    #[track_caller]
    fn assert_output(&self, name: &str, value: &str) -> &Self {
        assert_eq!(self.outputs.get(name).map(String::as_str), Some(value), "{name} of {self:?}");
        self
    }

    #[track_caller]
    fn assert_reason_has(&self, part: &str) -> &Self {
        assert!(self.reason.contains(part), "`{part}` is not in the reason of {self:?}");
        self
    }

    #[track_caller]
    fn assert_stderr_has(&self, part: &str) -> &Self {
        assert!(self.stderr.contains(part), "`{part}` is not in the stderr of {self:?}");
        self
    }
}
