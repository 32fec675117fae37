//! Draws a random duration for a step: from its past durations, or around its estimate.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::history::{History, scaled};

/// Log-normal sigma around an estimate. About two thirds of the draws are between 0.78 and 1.28 times the estimate.
const STEP_SIGMA: f64 = 0.25;
/// Log-normal sigma of the factor that all estimated steps of one trial share.
const TRIAL_SIGMA: f64 = 0.15;
/// An attempt that has outlasted every redraw needs up to this fraction of its elapsed time in addition.
const MAX_OVERRUN_FRACTION: f64 = 0.5;
/// How many draws may look for a duration that exceeds the elapsed time of a running attempt.
const MAX_REDRAWS: u32 = 16;

/// The random conditions of one simulated run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Trial {
    seed: u64,
    /// The factor for steps with a history: the slowdown of one earlier run, chosen at random.
    slowdown: f64,
    /// The factor for steps without a history.
    guessed_slowdown: f64,
    /// Nothing is random, and nothing runs into a timeout.
    pub(crate) is_flawless: bool,
}

impl Trial {
    pub(crate) fn new(seed: u64, number: u32, history: &History) -> Trial {
        let seed = derive_seed(&(seed, number));
        let mut random = fastrand::Rng::with_seed(seed);
        let guessed_slowdown = (TRIAL_SIGMA * normal(&mut random)).exp();
        let slowdown = random.choice(history.run_factors()).copied().unwrap_or(1.0);
        Trial { seed, slowdown, guessed_slowdown, is_flawless: false }
    }

    /// The trial in which each step takes its estimate, or no time, and people answer at once.
    pub(crate) fn flawless() -> Trial {
        Trial { seed: 0, slowdown: 1.0, guessed_slowdown: 1.0, is_flawless: true }
    }

    /// The same trial without its slowdown, for people: they do not answer later because machines are slow.
    pub(crate) fn without_slowdown(self) -> Trial {
        Trial { slowdown: 1.0, guessed_slowdown: 1.0, ..self }
    }

    /// Draws the duration of an attempt from `past_ms`, or around its estimate if that is empty. The randomness depends
    /// only on the trial and the attempt, so a change elsewhere in the plan does not affect the result.
    pub(crate) fn draw_ms(self, step: &str, attempt: u32, estimate_ms: Option<u64>, past_ms: &[u64]) -> u64 {
        if self.is_flawless {
            return estimate_ms.unwrap_or(1);
        }
        let mut random = fastrand::Rng::with_seed(derive_seed(&(self.seed, step, attempt)));
        match random.choice(past_ms) {
            Some(before_ms) => scaled(*before_ms, self.slowdown),
            None => {
                let factor = self.guessed_slowdown * (STEP_SIGMA * normal(&mut random)).exp();
                scaled(estimate_ms.unwrap_or(DEFAULT_ESTIMATE_MS), factor)
            }
        }
    }

    /// Draws the remaining time of an attempt that has already run for `passed_ms`.
    pub(crate) fn draw_remaining_ms(
        self,
        step: &str,
        attempt: u32,
        estimate_ms: Option<u64>,
        past_ms: &[u64],
        passed_ms: u64,
    ) -> u64 {
        let redraw = |again| self.draw_ms(step, attempt + again * 1000, estimate_ms, past_ms);
        if let Some(took_ms) = (0..MAX_REDRAWS).map(redraw).find(|took_ms| *took_ms > passed_ms) {
            return took_ms - passed_ms;
        }
        let mut random = fastrand::Rng::with_seed(derive_seed(&(self.seed, step, "still")));
        scaled(passed_ms, MAX_OVERRUN_FRACTION * random.f64())
    }
}

/// The estimate of a step that has none. The critical path of a plan assumes the same.
const DEFAULT_ESTIMATE_MS: u64 = 1000;

pub(crate) fn derive_seed(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A number from the standard normal distribution, by the method of Box and Muller.
fn normal(random: &mut fastrand::Rng) -> f64 {
    let (one, two) = (1.0 - random.f64(), random.f64());
    (-2.0 * one.ln()).sqrt() * (std::f64::consts::TAU * two).cos()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn median(draw: impl Fn(Trial) -> u64) -> u64 {
        let mut drawn: Vec<_> =
            (0..999).map(|trial| draw(Trial::new(7, trial, &History::default()))).collect();
        drawn.sort_unstable();
        drawn[499]
    }

    #[test]
    fn durations_lie_around_the_estimate_until_there_is_history() {
        assert!((9_300..10_700).contains(&median(|trial| trial.draw_ms("a", 1, Some(10_000), &[]))));
        assert!((900..1_100).contains(&median(|trial| trial.draw_ms("a", 1, None, &[]))));
        assert_eq!(median(|trial| trial.draw_ms("a", 1, Some(10_000), &[50_000; 30])), 50_000);
    }

    #[test]
    fn what_has_passed_counts() {
        let rest =
            |passed_ms| median(|trial| trial.draw_remaining_ms("a", 1, None, &[10_000, 20_000], passed_ms));
        assert_eq!(rest(12_000), 8_000);
        assert!((1_000..15_000).contains(&rest(30_000)), "it takes longer than ever: {}", rest(30_000));
    }
}
