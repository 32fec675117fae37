//! The one traversal of a step for all rules: its own work, its undo, and its work in single modes.

use crate::expression::Expression;
use crate::plan::{Setting, Step, Work};
use crate::reference::Template;
use crate::step_references::placement_texts;

/// One of the things that a step does.
#[derive(Clone, Copy)]
pub(super) struct StepPart<'a> {
    pub(super) step: &'a Step,
    pub(super) role: Role,
    pub(super) work: &'a Work,
}

/// When a step does it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// In all modes that have no work of their own.
    Own,
    /// When the run takes the step back.
    Undo,
    /// In this mode.
    InMode(Setting),
}

/// Everything that a step does, its own work first.
pub(super) fn parts(step: &Step) -> impl Iterator<Item = StepPart<'_>> {
    let own = StepPart { step, role: Role::Own, work: &step.work };
    let undo = step.undo.as_deref().map(|work| StepPart { step, role: Role::Undo, work });
    let of_modes = step.variants.iter().map(move |variant| StepPart {
        step,
        role: Role::InMode(variant.setting),
        work: &variant.work,
    });
    [own].into_iter().chain(undo).chain(of_modes)
}

impl<'a> StepPart<'a> {
    /// Its name in messages.
    pub(super) fn name(&self) -> String {
        let name = &self.step.name;
        match self.role {
            Role::Own => format!("`{name}`"),
            Role::Undo => format!("the undo of `{name}`"),
            Role::InMode(setting) => format!("`{name}` in mode {}", setting.word()),
        }
    }

    /// The modes in which it is done; empty means all of them.
    pub(super) fn modes(&self) -> Vec<Setting> {
        match self.role {
            Role::Own | Role::Undo => self.step.modes.clone(),
            Role::InMode(setting) => vec![setting],
        }
    }

    /// All texts in which references are filled in.
    pub(super) fn texts(&self) -> impl Iterator<Item = &'a Template> + use<'a> {
        self.work.texts().chain(self.work.action.child_values())
    }

    /// The condition of a gate, and the one that judges an attempt.
    pub(super) fn conditions(&self) -> impl Iterator<Item = &'a Expression> + use<'a> {
        self.work.action.gate().into_iter().chain(&self.work.success)
    }
}

/// The texts of a step that decide where, how often and with which values it is done.
pub(super) fn step_level_texts(step: &Step) -> impl Iterator<Item = &Template> {
    let items = step.for_each.iter().flat_map(|for_each| for_each.items.texts());
    let bound = step.with.iter().map(|binding| &binding.value);
    step.region.iter().chain(placement_texts(step)).chain(&step.locks).chain(items).chain(bound)
}

/// The conditions that decide whether and for which items a step is done.
pub(super) fn step_level_conditions(step: &Step) -> impl Iterator<Item = &Expression> {
    let of_items = step.for_each.as_ref().and_then(|for_each| for_each.when.0.as_ref());
    step.when.iter().chain(of_items)
}
