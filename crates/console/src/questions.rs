//! The questions that a run asks, and how urgent they are. Pure.

use std::collections::HashMap;

use baton_client::view::{Direction, ObjectiveStatus, RunStatus, RunView, StepStatus, StepView};

use crate::address;
use crate::forecast::{RunForecast, dependent_work_ms, wall_ms};

/// The most questions on one page. Others appear as these are answered.
pub(crate) const MAX_QUESTIONS: usize = 50;

/// Something that a person has to decide.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Question<'a> {
    pub(crate) run: &'a RunView,
    /// `None` if the question is how a paused run continues.
    pub(crate) step: Option<&'a StepView>,
    /// The wall time at which the step times out.
    pub(crate) timeout_ms: Option<i64>,
    /// The wall time until which an answer still meets the objective.
    pub(crate) answer_by_ms: Option<i64>,
    /// Even an answer now would miss the objective.
    pub(crate) is_late: bool,
}

impl Question<'_> {
    pub(crate) fn title(&self) -> String {
        let Some(step) = self.step else {
            return if has_begun(self.run) {
                "The run is paused".to_owned()
            } else {
                format!("Start {}?", self.run.plan)
            };
        };
        match (&step.approval, step.status()) {
            (Some(approval), StepStatus::AwaitingApproval) => approval.message.clone(),
            (None, StepStatus::AwaitingApproval) => format!("{} needs a decision", step.step),
            (_, StepStatus::InDoubt) if step.direction() == Direction::Undo => {
                format!("Was {} undone?", step.step)
            }
            (_, StepStatus::InDoubt) => format!("Did {} happen?", step.step),
            (_, StepStatus::UndoFailed) => format!("The undo of {} failed", step.step),
            _ => format!("{} failed", step.step),
        }
    }

    /// The id of its form. It depends only on the step, so input never moves to another question when the list changes.
    pub(crate) fn form_id(&self) -> String {
        self.step.map_or("paused".to_owned(), |step| format!("q-{}", address::encode(&step.step)))
    }

    /// Sorts by the time left to answer. Questions without a deadline come last.
    pub(crate) fn urgency(&self) -> impl Ord + use<> {
        let deadline_ms = self.timeout_ms.into_iter().chain(self.answer_by_ms).min().unwrap_or(i64::MAX);
        (!self.is_late, deadline_ms, self.step.map(|step| (!step.critical, step.approval.is_some())))
    }
}

/// A trigger that asks first pauses its run before any step.
pub(crate) fn has_begun(run: &RunView) -> bool {
    run.steps.iter().any(|step| step.started_at.is_some() || step.has_ended())
}

/// The open questions of a run, the most urgent first.
pub(crate) fn open_questions<'a>(run: &'a RunView, forecast: &RunForecast) -> Vec<Question<'a>> {
    let steps = steps_with_question(run);
    let is_paused =
        run.status() == RunStatus::Paused && !steps.iter().any(|step| step.status() == StepStatus::Failed);
    let after_ms = if steps.is_empty() { HashMap::new() } else { dependent_work_ms(run) };
    let is_hopeless = forecast.assumes_answer && forecast.objective == Some(ObjectiveStatus::Unlikely);
    let question = |step: Option<&'a StepView>| {
        let timeout_ms = step.and_then(|step| step.approval.as_ref()?.deadline_ms_left);
        let work_ms = step.and_then(|step| after_ms.get(step.parent.as_deref().unwrap_or(&step.step)));
        // The deadline must agree with the time left that the page shows.
        let work_ms = work_ms.copied().into_iter().chain(forecast.left_ms).min().unwrap_or(0);
        let answer_by_ms = forecast.objective_ends_ms.map(|ms| ms.saturating_sub_unsigned(work_ms));
        Question {
            run,
            step,
            timeout_ms: timeout_ms.map(|left_ms| wall_ms(run, run.elapsed_ms + left_ms)),
            answer_by_ms,
            is_late: is_hopeless || answer_by_ms.is_some_and(|ms| ms <= forecast.now_ms),
        }
    };
    let mut questions: Vec<_> =
        steps.into_iter().map(Some).chain(is_paused.then_some(None)).map(question).collect();
    questions.sort_by_key(Question::urgency);
    questions
}

/// The steps that get a question. A fan-out or child plan fails together with its members, and one decision is enough:
/// about the member if only one failed, otherwise about the group.
fn steps_with_question(run: &RunView) -> Vec<&StepView> {
    let waiting = || run.steps.iter().filter(|step| step.doubt.is_some());
    let failed: HashMap<_, _> = waiting()
        .filter(|step| step.status() == StepStatus::Failed)
        .map(|step| (step.step.as_str(), step))
        .collect();
    let parent = |step: &&StepView| failed.get(step.parent.as_deref()?).copied();
    let mut failed_members: HashMap<&str, usize> = HashMap::new();
    failed.values().filter_map(parent).for_each(|group| *failed_members.entry(&group.step).or_default() += 1);
    let members = |group: &StepView| failed_members.get(group.step.as_str()).copied().unwrap_or(0);
    let is_covered = |step: &&StepView| {
        members(step) == 1 || std::iter::successors(parent(step), parent).any(|group| members(group) > 1)
    };
    waiting().filter(|step| step.status() != StepStatus::Failed || !is_covered(step)).collect()
}

/// Whether people must see this member of a fan-out or child plan, although the others are folded.
pub(crate) fn needs_attention(step: &StepView) -> bool {
    step.doubt.is_some() || step.is_in_trouble()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{START_MS, approval, failed, run, step};

    fn titles(run: &RunView) -> Vec<String> {
        open_questions(run, &RunForecast::of(run)).iter().map(Question::title).collect()
    }

    fn paused(steps: Vec<StepView>) -> RunView {
        RunView { status: "paused".into(), ..run(steps) }
    }

    #[test]
    fn one_failed_item_is_one_question_about_the_item() {
        let run = paused(vec![failed("all", None), failed("all[b]", Some("all"))]);
        assert_eq!(titles(&run), ["all[b] failed"]);
    }

    #[test]
    fn several_failed_members_are_one_question_about_their_group() {
        let members = [("db/a", "db"), ("db/b", "db"), ("db/b[1]", "db/b")];
        let members = members.map(|(name, group)| failed(name, Some(group)));
        assert_eq!(titles(&paused([&[failed("db", None)], &members[..]].concat())), ["db failed"]);
    }

    #[test]
    fn a_pause_without_a_failure_is_a_question_of_its_own() {
        assert_eq!(titles(&paused(vec![approval("ok", None)])), ["The run is paused", "ok?"]);
        assert_eq!(titles(&paused(vec![step("a", &[], 0)])), ["Start shop?"]);
    }

    #[test]
    fn questions_are_sorted_by_the_time_left_to_answer() {
        let approvals = [("never", None), ("later", Some(600_000)), ("soon", Some(60_000))];
        let mut run = run(approvals.map(|(name, timeout_ms)| approval(name, timeout_ms)).to_vec());
        assert_eq!(titles(&run), ["soon?", "later?", "never?"]);

        // Ten minutes of work follow `never`, so only five minutes of the objective are left for its answer.
        run.steps.push(step("restore", &["never"], 600_000));
        run.objectives.rto_ms = Some(900_000);
        assert_eq!(titles(&run), ["soon?", "never?", "later?"]);
        assert_eq!(open_questions(&run, &RunForecast::of(&run))[1].answer_by_ms, Some(START_MS + 300_000));
    }
}
