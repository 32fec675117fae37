//! Makes the report of an attempt: its outcome, its outputs and the last lines that it wrote, without secrets.

use std::collections::BTreeMap;

use baton_plan::expression::{AnswerFacts, Expression, Facts};
use baton_plan::reserved;

use super::Watch;
use crate::attempt::{Assignment, FOOTPRINT, MISSING_OUTPUTS, Outcome, Report, SUCCESS};
use crate::footprint::Footprint;
use crate::secret::Secrets;
use crate::supervisor::action_end::{ActionEnd, conclude};
use crate::supervisor::outputs::{self, Outputs};

/// The leader reads these outputs of a query as numbers and fixed words. A weak password can be a part of one by chance.
const MEASURED: [&str; 6] = ["unapplied", "role", "position", "lineage", "follows", "committed"];

impl Watch {
    pub(in crate::supervisor) fn build_report(&mut self, end: &ActionEnd) -> Report {
        self.finish_output();
        self.mask_known_secrets();
        let Outputs { mut values, mut problems } = outputs::read(&self.attempt.output());
        let (outcome, exit_code, reason) = conclude(&end.explained_by(&values), &self.assignment);
        let success = exit_code.and_then(|code| self.evaluate_success(code, &values));
        let Assignment { ref key, probe, ref environment, .. } = self.assignment;
        let in_results = self.secrets.for_results();
        let is_measured = |name: &str| self.assignment.is_query() && MEASURED.contains(&name);
        for (name, value) in values.iter_mut().filter(|(name, _)| !is_measured(name)) {
            if let Some(place) = self.secrets.find_in_result(value) {
                problems.push(format!(
                    "output {name} is masked: it contains the secret {place}, and secrets are never passed on"
                ));
                *value = in_results.mask(value);
            }
        }
        // Nothing uses the outputs of an undo or a probe, so nothing is missing if they are incomplete.
        let counts = !probe && environment.get("BATON_DIRECTION").is_none_or(|way| way != "undo");
        if counts && !problems.is_empty() {
            values.insert(MISSING_OUTPUTS.into(), self.secrets.mask(&problems.join("; ")));
        }
        if !probe && !self.assignment.is_query() && self.is_marked_executing {
            let footprint = Footprint::of_children(self.cgroup.as_ref(), &self.assignment);
            values.extend(serde_json::to_string(&footprint).map(|json| (FOOTPRINT.to_owned(), json)));
        }
        let failure = (outcome != Outcome::Succeeded && !self.assignment.action.is_native())
            .then(|| self.stdout.tail.text(&self.secrets) + &self.stderr.tail.text(&self.secrets));
        let notes = self.environment.notes(failure.as_deref());
        let notes = std::iter::once(reason).chain(problems).chain(notes).filter(|note| !note.is_empty());
        let reason = self.secrets.mask(&notes.collect::<Vec<_>>().join("; "));
        values.extend(success.map(|value| (reserved::SUCCESS.to_owned(), value.to_string())));
        let leader_evaluates = environment.contains_key(SUCCESS) && success.is_none();
        let in_text = if leader_evaluates { &in_results } else { &self.secrets };
        let (stdout, stderr) = (self.stdout.tail.text(in_text), self.stderr.tail.text(in_text));
        Report { key: key.clone(), probe, outcome, exit_code, reason, outputs: values, stdout, stderr }
            .with_cause(end.cause())
    }

    /// The value of the step's `success`, if masking could change it. An error is left to the leader, because its text can
    /// quote a part of a secret.
    fn evaluate_success(&mut self, exit_code: i32, outputs: &BTreeMap<String, String>) -> Option<bool> {
        let (success, facts): (Expression, Facts) =
            serde_json::from_str(self.assignment.environment.get(SUCCESS)?).ok()?;
        let mut answer = |secrets: &Secrets| AnswerFacts {
            exit_code,
            stdout: self.stdout.tail.text(secrets),
            stderr: self.stderr.tail.text(secrets),
            outputs: outputs.iter().map(|(name, value)| (name.clone(), secrets.mask(value))).collect(),
        };
        let plain = answer(&Secrets::default());
        // The leader measures copies and knows services.
        if plain == answer(&self.secrets) || success.may_read(&["data"]) || success.may_read(&["services"]) {
            return None;
        }
        success.evaluate(&Facts { answer: Some(plain), ..facts }).ok()
    }
}
