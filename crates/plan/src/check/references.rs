//! Collects the parameters, outputs and items to which fields refer, in references and conditions.

use super::field::Field;
use super::reference_use::{ReferenceTarget, ReferenceUse};
use crate::expression::UsedNames;
use crate::reference::{Reference, RunField, Template};
use crate::since;

impl Field<'_> {
    /// Collects the references in a text, to check them when all steps are known.
    pub(super) fn collect_template(&self, template: &Template) {
        for reference in template.references() {
            let what = match reference {
                Reference::Param(name) => ReferenceTarget::Param(name.clone()),
                Reference::Output { step, key } => ReferenceTarget::Output(step.clone(), Some(key.clone())),
                Reference::Item => ReferenceTarget::Item,
                Reference::OutputOr { step, key, .. } => {
                    self.diagnostics.needs_version(since::EXTENDED_REFERENCES);
                    ReferenceTarget::Output(step.clone(), Some(key.clone()))
                }
                Reference::Run(field_of_run) => {
                    self.check_ending(field_of_run.name());
                    continue;
                }
            };
            self.collect_reference(what);
        }
    }

    /// [`Self::collect_template`] for a condition.
    pub(super) fn collect_condition(&self, used_names: UsedNames) {
        let params = used_names.params.into_iter().map(ReferenceTarget::Param);
        let objectives = used_names.objectives.into_iter().map(ReferenceTarget::Objective);
        let data = used_names.data.into_keys().map(ReferenceTarget::Data);
        params.chain(objectives).chain(data).for_each(|what| self.collect_reference(what));
        if used_names.item {
            self.collect_reference(ReferenceTarget::Item);
        }
        if used_names.item || used_names.stderr {
            self.diagnostics.needs_version(since::EXTENDED_REFERENCES);
        }
        used_names.endings.iter().for_each(|name| self.check_ending(name));
        for step in used_names.steps {
            let what = match used_names.outputs.contains(&step) {
                true => ReferenceTarget::Output(step, None),
                false => ReferenceTarget::Status(step),
            };
            self.collect_reference(what);
        }
    }

    /// Reports a use of the run's result outside of `finally`, where it is not known yet.
    fn check_ending(&self, name: &str) {
        if RunField::OF_END.contains(&name) && !self.diagnostics.in_finally {
            let message = format!("`run.{name}` is known only when the run has ended");
            let help = "use it in the steps of `finally`; `steps.NAME.status` has the result of a step";
            self.report(message, help);
        }
    }

    pub(super) fn collect_reference(&self, what: ReferenceTarget) {
        let (path, at, in_undo) = (self.path.to_string(), self.node.at, self.diagnostics.in_undo.get());
        self.diagnostics.references.borrow_mut().push(ReferenceUse { what, path, at, in_undo });
    }
}
