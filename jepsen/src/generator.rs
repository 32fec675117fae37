//! Generates the schedule of faults from a seed before the test begins: which faults, their order, which overlap, and
//! how long each lasts. It is stored as `plan.edn`, and a replay follows it exactly.

use serde::{Deserialize, Serialize};

use crate::edn;
use crate::nemesis::Fault;

/// Faults that are active at the same time, and the pause after them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Round {
    pub(crate) cards: Vec<String>,
    pub(crate) hold_ms: u64,
    pub(crate) gap_ms: u64,
}

/// More rounds than any test has time for.
const ROUNDS: usize = 400;

/// Picks the faults of a random subset of the nemeses. A test with fewer kinds of faults tests each more deeply.
pub(crate) fn swarm(all: &[&'static Fault], random: &mut fastrand::Rng) -> Vec<&'static Fault> {
    let mut drawn: Vec<_> = all.iter().map(|card| card.nemesis).collect();
    drawn.dedup();
    random.shuffle(&mut drawn);
    drawn.truncate(random.usize(3..=drawn.len().max(3)));
    all.iter().filter(|card| drawn.contains(&card.nemesis)).copied().collect()
}

/// Generates rounds that use all of these faults repeatedly, each time in another order.
pub(crate) fn rounds(all: &[&'static Fault], random: &mut fastrand::Rng) -> Vec<Round> {
    let mut rounds = Vec::new();
    let mut deck: Vec<&Fault> = Vec::new();
    while rounds.len() < ROUNDS && !all.is_empty() {
        if deck.is_empty() {
            deck = all.to_vec();
            random.shuffle(&mut deck);
            one_of_each_last(&mut deck);
        }
        let first = deck.pop().expect("a deck that was just filled");
        let mut cards = vec![first];
        // Two kinds of faults at once find bugs that one does not.
        if random.u8(..5) == 0
            && let Some(at) = deck.iter().rposition(|card| card.nemesis != first.nemesis)
        {
            cards.push(deck.remove(at));
        }
        let hold = |card: &&Fault| random.u64(card.hold_ms.0..=card.hold_ms.1);
        let hold_ms = cards.iter().map(hold).max().unwrap_or_default();
        let cards = cards.iter().map(|card| card.name.to_owned()).collect();
        rounds.push(Round { cards, hold_ms, gap_ms: random.u64(150..600) });
    }
    rounds
}

/// Moves one fault of each nemesis to the end. Faults are taken from there, so even a short test uses every nemesis.
fn one_of_each_last(deck: &mut Vec<&Fault>) {
    let mut seen = Vec::new();
    let (firsts, rest): (Vec<&Fault>, Vec<&Fault>) = deck.drain(..).partition(|card| {
        let first = !seen.contains(&card.nemesis);
        seen.push(card.nemesis);
        first
    });
    deck.extend(rest);
    deck.extend(firsts);
}

/// Reads `plan.edn`.
///
/// # Errors
/// If it is not EDN, or names an unknown fault.
pub(crate) fn read(text: &str) -> anyhow::Result<Vec<Round>> {
    let rounds: Vec<Round> =
        edn::read_all(text)?.into_iter().map(serde_json::from_value).collect::<Result<_, _>>()?;
    for name in rounds.iter().flat_map(|round| &round.cards) {
        anyhow::ensure!(crate::nemesis::card(name).is_some(), "there is no fault {name}");
    }
    Ok(rounds)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::nemesis::{Nemesis, cards_of};

    fn plan(seed: u64) -> Vec<Round> {
        rounds(&cards_of(&Nemesis::all()), &mut fastrand::Rng::with_seed(seed))
    }

    #[test]
    fn the_same_seed_gives_the_same_plan_and_it_is_read_as_it_was_written() {
        assert_eq!(plan(7), plan(7));
        assert_ne!(plan(7), plan(8));
        assert_eq!(read(&edn::encode_lines(&plan(7)).unwrap()).unwrap(), plan(7));
    }

    #[test]
    fn every_card_is_dealt_before_one_comes_again() {
        let cards: Vec<_> = cards_of(&Nemesis::all()).iter().map(|card| card.name).collect();
        let dealt: Vec<_> = plan(1).into_iter().flat_map(|round| round.cards).collect();
        let first: BTreeSet<_> = dealt[..cards.len()].iter().map(String::as_str).collect();
        assert_eq!(first, cards.iter().copied().collect());
        let nemeses: BTreeSet<_> =
            dealt[..2 * Nemesis::all().len()].iter().map(|name| name.split('/').next()).collect();
        assert_eq!(nemeses.len(), Nemesis::all().len());
    }
}
