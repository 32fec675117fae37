//! The card of a practice: which step goes wrong, and how.

use std::fmt;

use clap::ValueEnum;

use super::script::{Answer, Script};
use crate::failure::Failure;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Trouble {
    Fails,
    Hangs,
    Happened,
    NotHappened,
}

impl Trouble {
    pub(super) fn is_doubt(self) -> bool {
        matches!(self, Trouble::Happened | Trouble::NotHappened)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Card {
    pub(super) step: String,
    pub(super) trouble: Trouble,
}

impl Card {
    pub(crate) fn parse(text: &str) -> Result<Card, &'static str> {
        let card = |(step, trouble): (&str, &str)| {
            Some(Card {
                step: step.trim().to_owned(),
                trouble: Trouble::from_str(trouble.trim(), true).ok()?,
            })
        };
        text.rsplit_once('=')
            .and_then(card)
            .ok_or("write STEP=fails, STEP=hangs, STEP=happened or STEP=not-happened")
    }

    /// The same card with the step's full name in the run.
    pub(crate) fn check(self, script: &Script) -> Result<Card, Failure> {
        let (step, answer) = script.find(&self.step)?;
        if answer.is_idempotent && self.trouble.is_doubt() {
            return Err(Failure::usage(format!(
                "{step} is idempotent, so Baton repeats it instead of asking whether it happened"
            ))
            .hint("choose `fails`, `hangs`, or a step with `idempotent: false`"));
        }
        Ok(Card { step: step.clone(), ..self })
    }

    /// Prefers a step that must not happen twice, and then one that no condition can skip.
    pub(crate) fn draw(script: &Script, seed: u64) -> Option<Card> {
        let rank = |answer: &Answer| (answer.is_idempotent, answer.is_conditional);
        let best = script.answers.values().map(rank).min()?;
        let mut random = fastrand::Rng::with_seed(seed);
        let (step, answer) = random
            .choice(Vec::from_iter(script.answers.iter().filter(|(_, answer)| rank(answer) == best)))?;
        let doubt = random.choice([Trouble::Happened, Trouble::NotHappened])?;
        Some(Card { step: step.clone(), trouble: if answer.is_idempotent { Trouble::Fails } else { doubt } })
    }
}

impl fmt::Display for Card {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.step, self.trouble.to_possible_value().unwrap_or_default().get_name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::practice::script::tests::script;

    #[test]
    fn only_a_step_that_must_not_happen_twice_is_left_in_doubt() {
        let script = script("find.all").unwrap();
        let drawn = std::collections::BTreeSet::from_iter(
            (0..40).map(|seed| Card::draw(&script, seed).unwrap().to_string()),
        );
        assert!(drawn.len() == 4 && drawn.iter().all(|card| card.contains("/promote=")), "{drawn:?}");
        let check = |text| Card::parse(text).unwrap().check(&script);
        assert_eq!(
            check("move/promote=not-happened").unwrap().to_string(),
            "move[north]/promote=not-happened"
        );
        assert!(check("find=happened").unwrap_err().message().contains("idempotent"));
        assert!(check("promote=fails").unwrap_err().message().contains("no step promote"));
    }
}
