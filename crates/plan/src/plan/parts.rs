//! The one traversal of a plan: its steps and those of `finally`, and in each step its work, its undo and its variants.

use super::{Action, Command, Plan, Setting, Step, Work};
use crate::expression::Expression;
use crate::ready::ReadyCheck;
use crate::reference::Template;

/// One of the things that a step does.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct StepPart<'a> {
    /// The step.
    pub step: &'a Step,
    /// When the step does this work.
    pub role: Role,
    /// The work.
    pub work: &'a Work,
}

/// When a step does a work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// In all modes that have no work of their own.
    Own,
    /// When the run takes the step back.
    Undo,
    /// In this mode.
    InMode(Setting),
}

impl Plan {
    /// The plan itself, and then the plan of its `finally`. Each has its own graph of steps.
    pub fn sections(&self) -> impl Iterator<Item = &Plan> {
        std::iter::successors(Some(self), |plan| plan.finally.0.as_deref())
    }

    /// Its steps, and then those of `finally`.
    pub fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.sections().flat_map(|plan| &plan.steps)
    }

    /// The names of all plans that it runs, also in `finally`.
    pub fn child_plans(&self) -> impl Iterator<Item = &String> {
        self.sections().flat_map(Plan::children)
    }

    /// As [`Self::child_plans`], but without `finally`.
    pub fn children(&self) -> impl Iterator<Item = &String> {
        self.steps.iter().flat_map(Step::works).filter_map(|work| match &work.action {
            Action::Child(child) => Some(&child.plan),
            _ => None,
        })
    }
}

impl Step {
    /// Its own work, its undo, and its work in single modes.
    pub fn parts(&self) -> impl Iterator<Item = StepPart<'_>> {
        let undo = self.undo.as_deref().map(|work| (Role::Undo, work));
        let variants = self.variants.iter().map(|variant| (Role::InMode(variant.setting), &variant.work));
        let all = [(Role::Own, &self.work)].into_iter().chain(undo).chain(variants);
        all.map(|(role, work)| StepPart { step: self, role, work })
    }

    /// The work of each part.
    pub(crate) fn works(&self) -> impl Iterator<Item = &Work> {
        self.parts().map(|part| part.work)
    }

    /// Its work in each mode, without its undo.
    pub(crate) fn forward_works(&self) -> impl Iterator<Item = &Work> {
        self.parts().filter(|part| part.role != Role::Undo).map(|part| part.work)
    }

    /// All commands that a run can execute for it, with probes.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.works().flat_map(Work::commands)
    }

    /// The command of its own check of readiness, which no run executes.
    pub(crate) fn ready_command(&self) -> Option<&Command> {
        match self.ready.0.as_deref()? {
            ReadyCheck::Ask(question) => Some(&question.command),
            ReadyCheck::Off => None,
        }
    }

    /// All of its conditions.
    pub fn conditions(&self) -> impl Iterator<Item = &Expression> {
        self.outer_conditions().chain(self.parts().flat_map(StepPart::conditions))
    }

    /// The conditions that decide whether and for which items it is done.
    pub(crate) fn outer_conditions(&self) -> impl Iterator<Item = &Expression> {
        let of_items = self.for_each.as_ref().and_then(|for_each| for_each.when.0.as_ref());
        self.when.iter().chain(of_items)
    }

    /// All texts in which a run replaces references.
    pub fn texts(&self) -> impl Iterator<Item = &Template> {
        self.outer_texts().chain(self.parts().flat_map(StepPart::texts))
    }

    /// The texts that decide where, how often and with which values it is done.
    pub(crate) fn outer_texts(&self) -> impl Iterator<Item = &Template> {
        let items = self.for_each.iter().flat_map(|for_each| for_each.items.texts());
        self.names().chain(items).chain(self.with.iter().map(|binding| &binding.value))
    }
}

impl<'a> StepPart<'a> {
    /// Its name in messages.
    pub(crate) fn name(self) -> String {
        let name = &self.step.name;
        match self.role {
            Role::Own => format!("`{name}`"),
            Role::Undo => format!("the undo of `{name}`"),
            Role::InMode(setting) => format!("`{name}` in mode {}", setting.word()),
        }
    }

    /// The modes in which it is done; empty means all of them.
    pub(crate) fn modes(self) -> Vec<Setting> {
        match self.role {
            Role::Own | Role::Undo => self.step.modes.clone(),
            Role::InMode(setting) => vec![setting],
        }
    }

    /// All texts in which references are replaced.
    pub(crate) fn texts(self) -> impl Iterator<Item = &'a Template> {
        self.work.texts().chain(self.work.action.child_values())
    }

    /// The condition of a gate, and the one that judges an attempt.
    pub(crate) fn conditions(self) -> impl Iterator<Item = &'a Expression> {
        self.work.action.gate().into_iter().chain(&self.work.success)
    }
}
