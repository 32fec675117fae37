//! Numbers that a run takes from its parameters, such as `timeout: ${params.patience}`, and shares of a list, such as
//! `atLeast: 75%`. A plan stores the position of the parameter, or the share, in the place of the number, above everything
//! that can be written. So stored plans keep their form.

use std::collections::BTreeMap;

use crate::duration;
use crate::plan::{Plan, Retry};

/// A stored duration from this value on encodes a parameter's position. A literal one is 366 days at most.
const DURATION_OF_PARAM: u64 = 1 << 62;
/// A stored number from this value on encodes a parameter's position.
const NUMBER_OF_PARAM: u32 = 1 << 31;
/// A stored number from this value on encodes a share in percent.
const SHARE: u32 = 1 << 30;

/// A share from this value on encodes a parameter's position. A literal one is 100 percent at most.
const SHARE_OF_PARAM: u32 = 1000;

pub(crate) fn duration_of_param(position: usize) -> u64 {
    DURATION_OF_PARAM + position as u64
}

pub(crate) fn number_of_param(position: usize) -> u32 {
    NUMBER_OF_PARAM + position as u32
}

pub(crate) fn share(percent: u32) -> u32 {
    SHARE + percent
}

pub(crate) fn share_of_param(position: usize) -> u32 {
    share(SHARE_OF_PARAM + position as u32)
}

/// Whether only the run knows the duration.
pub fn is_open_duration(stored: u64) -> bool {
    stored >= DURATION_OF_PARAM
}

/// Whether only the run knows the number.
pub fn is_open_number(stored: u32) -> bool {
    stored >= SHARE
}

/// The position of the parameter that gives a number or a share.
fn param_of_number(stored: u32) -> Option<usize> {
    let position = stored.checked_sub(NUMBER_OF_PARAM).or(stored.checked_sub(SHARE + SHARE_OF_PARAM));
    position.map(|position| position as usize)
}

impl Plan {
    /// A duration in a run with these parameters, in milliseconds.
    pub fn duration_ms(&self, stored: u64, params: &BTreeMap<String, String>) -> u64 {
        let Some(position) = stored.checked_sub(DURATION_OF_PARAM) else { return stored };
        let value = self.params.get(position as usize).and_then(|param| params.get(&param.name));
        // The value was checked when the run started.
        value.and_then(|value| duration::parse(value).ok()).unwrap_or_default()
    }

    /// A number in a run with these parameters. A share is taken of `all`, and rounded up.
    pub fn number(&self, stored: u32, all: usize, params: &BTreeMap<String, String>) -> u32 {
        let given = |position: u32| {
            let value = self.params.get(position as usize).and_then(|param| params.get(&param.name));
            value.and_then(|value| value.parse().ok()).unwrap_or(1)
        };
        if let Some(position) = stored.checked_sub(NUMBER_OF_PARAM) {
            return given(position);
        }
        let share = stored.checked_sub(SHARE);
        match share.map(|share| share.checked_sub(SHARE_OF_PARAM).map_or(share, given)) {
            Some(percent) => u32::try_from((all * percent as usize).div_ceil(100)).unwrap_or(u32::MAX),
            None => stored,
        }
    }

    /// How many of `all` an `atLeast` asks for. A parameter counts with its default, and without one it may ask for all.
    pub(crate) fn default_count(&self, at_least: u32, all: usize) -> usize {
        let mut params = BTreeMap::new();
        if let Some(param) = param_of_number(at_least).and_then(|position| self.params.get(position)) {
            let Some(default) = param.default.clone().filter(|text| text.parse::<u32>().is_ok()) else {
                return all;
            };
            params.insert(param.name.clone(), default);
        }
        self.number(at_least, all, &params) as usize
    }

    /// Whether an `atLeast` asks for all in every run.
    pub(crate) fn is_always_all(&self, at_least: u32, all: usize) -> bool {
        param_of_number(at_least).is_none() && self.default_count(at_least, all) == all
    }

    /// [`Self::duration_ms`] and [`Self::number`] for all numbers of a `retry`.
    pub fn retry(&self, stored: Retry, params: &BTreeMap<String, String>) -> Retry {
        Retry {
            attempts: self.number(stored.attempts, 0, params),
            backoff_ms: self.duration_ms(stored.backoff_ms, params),
            max_backoff_ms: self.duration_ms(stored.max_backoff_ms, params),
            jitter_percent: stored.jitter_percent,
        }
    }

    /// A duration as in the plan file.
    pub fn written_duration(&self, stored: u64) -> String {
        match stored.checked_sub(DURATION_OF_PARAM) {
            Some(position) => self.written_param(position as usize),
            None => duration::format(stored),
        }
    }

    /// A number as in the plan file.
    pub fn written_number(&self, stored: u32) -> String {
        match (stored.checked_sub(NUMBER_OF_PARAM), stored.checked_sub(SHARE)) {
            (Some(position), _) => self.written_param(position as usize),
            (None, Some(share)) => match share.checked_sub(SHARE_OF_PARAM) {
                Some(position) => format!("{}%", self.written_param(position as usize)),
                None => format!("{share}%"),
            },
            (None, None) => stored.to_string(),
        }
    }

    fn written_param(&self, position: usize) -> String {
        format!("${{params.{}}}", self.params.get(position).map_or("?", |param| param.name.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = "
apiVersion: baton/v1
kind: Plan
metadata: {name: wide}
spec:
  params: {patience: {type: duration, default: 90s}, width: {type: integer, default: 3}}
  limits: {parallel: '${params.width}'}
  steps:
    - {name: wait, wait: '${params.patience}'}
    - {name: each, region: east, idempotent: true, command: x, forEach: {items: [a, b, c, d, e], atLeast: 75%}}
";

    #[test]
    fn a_number_is_filled_in_and_written_as_in_the_file() {
        let plan = crate::check(PLAN).unwrap().plan;
        let params = BTreeMap::from([("patience".to_owned(), "2m".to_owned()), ("width".into(), "7".into())]);
        let parallel = plan.limits.parallel.unwrap();
        assert_eq!(
            (plan.number(parallel, 0, &params), plan.written_number(parallel)),
            (7, "${params.width}".into())
        );
        let crate::plan::Action::WaitFor(wait_ms) = plan.steps[0].work.action else { panic!("a wait") };
        assert_eq!(plan.duration_ms(wait_ms, &params), 120_000);
        assert_eq!(plan.written_duration(wait_ms), "${params.patience}");
        let least = plan.steps[1].for_each.as_ref().unwrap().at_least.unwrap();
        assert_eq!([0, 1, 4, 5].map(|all| plan.number(least, all, &params)), [0, 1, 3, 4]);
        assert_eq!(plan.written_number(least), "75%");
        assert_eq!(
            (plan.needs_version(), plan.number(12, 5, &params), plan.duration_ms(12, &params)),
            (2, 12, 12)
        );
    }
}
