//! Finds hidden dependencies, by comparing a shuffled drill with an ordinary run.

use std::collections::BTreeMap;

use baton_client::view::{Direction, Outcome, RunView, StepKind, StepStatus, StepView};
use baton_plan::duration::describe;
use serde::Serialize;

/// A step counts as slowed if it takes this much longer, and a quarter of its own time.
const MIN_DELAY_MS: i64 = 500;
/// A sentence names at most so many other steps.
const MAX_NAMED: usize = 3;

/// A step that may depend on others, although its plan does not say so.
#[derive(Debug, Serialize)]
pub(crate) struct Suspect {
    step: String,
    kind: Kind,
    others: Vec<String>,
    compared_with: String,
    /// The evidence, for people.
    pub(super) text: String,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Order,
    Contention,
}

/// When a step was executed, in Unix milliseconds.
struct Execution {
    began_ms: i64,
    ended_ms: i64,
    has_succeeded: bool,
    /// Its duration does not depend on people, on other steps that need it, or on something that it waits for.
    is_work: bool,
}

impl Execution {
    fn of(step: &StepView) -> Option<Execution> {
        let mut attempts = step.attempts.iter().filter(|attempt| attempt.direction() == Direction::Do);
        let Some((first, last)) = attempts.clone().next().zip(attempts.next_back()) else {
            let (began, ended) =
                step.started_at.zip(step.ended_at).filter(|_| step.kind() == StepKind::Manual)?;
            return Some(Execution {
                began_ms: began.as_ms(),
                ended_ms: ended.as_ms(),
                has_succeeded: true,
                is_work: false,
            });
        };
        let took_ms = last.ready_ms.unwrap_or(last.elapsed_ms);
        Some(Execution {
            began_ms: first.started_at?.as_ms(),
            ended_ms: last.started_at?.as_ms().saturating_add_unsigned(took_ms),
            has_succeeded: match last.outcome()? {
                Outcome::Unknown => step.status() == StepStatus::Succeeded,
                // A person may have resolved a failure as succeeded.
                outcome => outcome == Outcome::Succeeded && last.exit_code.is_none_or(|code| code == 0),
            },
            is_work: last.ready_ms.is_none() && step.kind() != StepKind::Wait,
        })
    }

    fn took_ms(&self) -> i64 {
        self.ended_ms - self.began_ms
    }
}

fn executions(run: &RunView) -> BTreeMap<&str, Execution> {
    let executed = run.steps.iter().filter(|step| step.status() != StepStatus::Canceled);
    executed.filter_map(|step| Some((step.step.as_str(), Execution::of(step)?))).collect()
}

/// Whether the steps of both runs did the same work, so that their times can be compared.
pub(crate) fn is_alike(shuffled: &RunView, ordinary: &RunView) -> bool {
    (ordinary.drill || shuffled.coverage.is_some_and(|coverage| coverage.stand_ins == 0))
        && shuffled
            .params
            .iter()
            .all(|(name, value)| ordinary.params.get(name).is_none_or(|other| other == value))
}

pub(crate) fn find(shuffled: &RunView, ordinary: &RunView) -> Vec<Suspect> {
    let (now, run) = (executions(shuffled), &ordinary.run);
    let mut before = executions(ordinary);
    for step in shuffled.steps.iter().filter(|step| step.is_done() && !now.contains_key(step.step.as_str())) {
        before.remove(step.step.as_str());
    }
    let is_alike = is_alike(shuffled, ordinary);
    let suspect = |(step, alone): (&&str, &Execution)| {
        let usual = before.get(step).filter(|usual| usual.has_succeeded)?;
        // `fits` gets the other step in the ordinary run, and whether it came first in the drill.
        let others = |fits: &dyn Fn(&Execution, bool) -> bool| {
            let came_first = |name: &str| now.get(name).is_some_and(|other| other.began_ms < alone.began_ms);
            let found = before.iter().filter(|(name, other)| *name != step && fits(other, came_first(name)));
            Some(Vec::from_iter(found.map(|(name, _)| (*name).to_owned()))).filter(|names| !names.is_empty())
        };
        let (kind, text, others) = if alone.has_succeeded {
            let delay_ms = usual.took_ms() - alone.took_ms();
            let is_slowed = alone.is_work && delay_ms >= MIN_DELAY_MS.max(alone.took_ms() / 4);
            (is_slowed && is_alike).then_some(())?;
            let overlap_ms =
                |other: &Execution| other.ended_ms.min(usual.ended_ms) - other.began_ms.max(usual.began_ms);
            let beside = others(&|other, _| other.is_work && overlap_ms(other) >= delay_ms / 2)?;
            let [alone, usual] = [alone, usual].map(|one| describe(one.took_ms().unsigned_abs()));
            let names = format_names(&beside, "and");
            let text = format!(
                "{step} took {alone} alone, and {usual} beside {names} in {run}. Do they share a lock?"
            );
            (Kind::Contention, text, beside)
        } else if let Some(missing) =
            others(&|other, came_first| !came_first && other.began_ms < usual.ended_ms)
        {
            let (all, any) = (format_names(&missing, "and"), format_names(&missing, "or"));
            let them = if missing.len() == 1 { "it" } else { "them" };
            let text = format!(
                "{step} failed before {all} had run, and succeeded after {them} in {run}. Does it need {any}?"
            );
            (Kind::Order, text, missing)
        } else {
            let early = others(&|other, came_first| came_first && other.ended_ms > usual.began_ms)?;
            let (all, any) = (format_names(&early, "and"), format_names(&early, "or"));
            let text = format!(
                "{step} failed after {all} had run, and succeeded before that in {run}. Does {any} need it?"
            );
            (Kind::Order, text, early)
        };
        let text = if is_alike {
            text
        } else {
            format!("{text} Other parameters or a stand-in may also be the cause.")
        };
        Some(Suspect { step: (*step).to_owned(), kind, others, compared_with: run.clone(), text })
    };
    now.iter().filter_map(suspect).collect()
}

fn format_names(names: &[String], conjunction: &str) -> String {
    match names {
        _ if names.len() > MAX_NAMED => {
            format!("{} {conjunction} {} more", names[..MAX_NAMED].join(", "), names.len() - MAX_NAMED)
        }
        [first @ .., last] if !first.is_empty() => format!("{} {conjunction} {last}", first.join(", ")),
        _ => names.concat(),
    }
}

#[cfg(test)]
mod tests {
    use baton_client::view::{AttemptView, Time};

    use super::*;

    /// Steps as `NAME BEGAN ENDED [OUTCOME]`, with times in tenths of a second.
    fn run(steps: &[&str]) -> RunView {
        let step = |line: &&str| {
            let words: Vec<_> = line.split(' ').collect();
            let [began, ended] = [1, 2].map(|at| 100 * words[at].parse::<i64>().unwrap());
            let status = words.get(3).unwrap_or(&"succeeded").to_string();
            let attempt = AttemptView {
                direction: "do".into(),
                outcome: Some(status.clone()),
                started_at: Some(Time::from_ms(began)),
                elapsed_ms: began.abs_diff(ended),
                ..AttemptView::default()
            };
            let kind = if words[0] == "wait" { "wait" } else { "command" }.into();
            StepView { step: words[0].into(), status, kind, attempts: vec![attempt], ..StepView::default() }
        };
        RunView {
            run: "shop-8".into(),
            drill: true,
            steps: steps.iter().map(step).collect(),
            ..RunView::default()
        }
    }

    fn texts(shuffled: &[&str], ordinary: &[&str]) -> Vec<String> {
        find(&run(shuffled), &run(ordinary)).into_iter().map(|suspect| suspect.text).collect()
    }

    #[test]
    fn a_step_that_fails_in_another_order_is_suspected() {
        assert_eq!(
            texts(
                &["fence 0 1", "promote 1 2 failed"],
                &["fence 0 1", "fetch 1 2", "promote 1 9", "verify 9 10"]
            ),
            ["promote failed before fetch had run, and succeeded after it in shop-8. Does it need fetch?"]
        );
        assert_eq!(
            texts(&["tidy 0 9", "copy 9 10 failed"], &["copy 0 1", "tidy 0 9"]),
            ["copy failed after tidy had run, and succeeded before that in shop-8. Does tidy need it?"]
        );
    }

    #[test]
    fn a_step_that_is_slower_beside_another_is_suspected() {
        assert_eq!(
            texts(&["b 0 21", "a 21 41", "c 41 42"], &["a 0 20", "b 0 41", "c 0 1"]),
            ["b took 2.1 s alone, and 4.1 s beside a in shop-8. Do they share a lock?"]
        );
    }

    #[test]
    fn no_step_is_suspected_without_cause() {
        let none = Vec::<String>::new();
        assert_eq!(texts(&["a 0 1", "b 1 2 failed"], &["a 0 1", "b 1 2"]), none, "the order was the same");
        assert_eq!(texts(&["b 0 1 failed"], &["a 0 1", "b 0 2 failed"]), none, "it always fails");
        assert_eq!(texts(&["a 0 1", "b 1 2"], &["a 0 50", "b 50 99"]), none, "nothing ran beside them");
        assert_eq!(texts(&["b 0 1", "a 1 2"], &["a 0 4", "b 0 4"]), none, "the delay is small");
        assert_eq!(texts(&["a 0 50", "wait 50 51"], &["a 0 50", "wait 0 50"]), none, "a wait may begin late");
        let real = RunView { drill: false, ..run(&["a 0 50", "b 0 50"]) };
        assert!(find(&run(&["b 0 1", "a 1 2"]), &real).is_empty(), "a stand-in is faster");
    }
}
