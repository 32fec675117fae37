//! The one list of the references between documents.

use baton_plan::plan::{Action, Child, Step};
use baton_plan::{Automation, Plan};

use crate::log::Rejection;
use crate::plans::document::{Conflict, Document, DocumentId, DocumentKind as Kind};

/// A place at which a document names another one.
pub struct Reference<'a> {
    /// The other document.
    pub to: DocumentId,
    /// The step that names it.
    pub step: Option<&'a Step>,
    /// The parameters, if it runs as a child plan.
    call: Option<&'a Child>,
    /// Whether it must exist. Otherwise the reference only keeps it from being deleted.
    pub(crate) is_required: bool,
}

fn required<'a>(kind: Kind, name: &str) -> Reference<'a> {
    Reference { to: kind.id(name), step: None, call: None, is_required: true }
}

fn optional<'a>(kind: Kind, name: &str) -> Reference<'a> {
    Reference { is_required: false, ..required(kind, name) }
}

/// The references of any document.
pub fn of_document(document: &Document) -> Vec<Reference<'_>> {
    match document {
        Document::Template(_) => Vec::new(),
        Document::Plan(plan) => of_plan(plan),
        Document::Automation(automation) => of_automation(automation),
    }
}

pub(crate) fn of_automation(automation: &Automation) -> Vec<Reference<'_>> {
    let mut all = Vec::new();
    match automation {
        Automation::Dataset(_) => {}
        Automation::Service(service) => {
            all.extend(service.data.iter().map(|name| required(Kind::Dataset, name)));
            all.extend(service.needs.iter().map(|name| required(Kind::Service, name)));
            all.extend(
                service.plans().filter(|_| service.managed.is_none()).map(|name| required(Kind::Plan, name)),
            );
        }
        Automation::Trigger(trigger) => {
            all.push(required(Kind::Plan, &trigger.then.plan));
            all.extend(automation.service_condition().map(|when| required(Kind::Service, &when.service)));
        }
        Automation::Drill(drill) => {
            all.extend(of_plan(&drill.plan));
            all.extend(drill.expected_plan.0.iter().map(|name| required(Kind::Plan, name)));
        }
        Automation::Notification(notification) => {
            all.extend(of_plan(&notification.plan));
            all.extend(notification.plans.iter().map(|name| optional(Kind::Plan, name)));
        }
    }
    all
}

/// The references of a plan, with those of its `finally`.
pub fn of_plan(plan: &Plan) -> Vec<Reference<'_>> {
    let mut all = Vec::from_iter(plan.data.0.iter().map(|data| required(Kind::Dataset, &data.name)));
    all.extend(plan.services_in_defaults().map(|name| required(Kind::Service, name)));
    for step in plan.all_steps() {
        all.extend(of_step(step).map(|reference| Reference { step: Some(step), ..reference }));
    }
    all
}

fn of_step(step: &Step) -> impl Iterator<Item = Reference<'_>> {
    let children = step.parts().filter_map(|part| match &part.work.action {
        Action::Child(child) => Some(Reference { call: Some(child), ..required(Kind::Plan, &child.plan) }),
        _ => None,
    });
    let changed = step.service_changes.0.iter().map(|change| required(Kind::Service, &change.service));
    let template = step.uses.iter().map(|uses| optional(Kind::StepTemplate, &uses.name));
    // The engine parses no condition, so only those count that are stored with their paths.
    let conditions = step.conditions().filter(|condition| condition.reads(&["data"]).is_some());
    let read = conditions.flat_map(|condition| condition.paths()).filter_map(|path| match path.as_slice() {
        [root, name, ..] if root == "data" => Some(required(Kind::Dataset, name)),
        [root, name, ..] if root == "services" => Some(required(Kind::Service, name)),
        _ => None,
    });
    children.chain(changed).chain(template).chain(read)
}

impl Reference<'_> {
    pub(crate) fn conflict(&self, from: &DocumentId, rejection: Rejection) -> Conflict {
        let names = self.step.map(|step| &step.name).into_iter().chain([&self.to.name]);
        Conflict { id: from.clone(), names: names.cloned().collect(), rejection }
    }

    /// The parameters that do not fit the plan which it names.
    pub fn wrong_params(&self, from: &DocumentId, child: &Plan, version: u32) -> Vec<Conflict> {
        let wrong = self.call.iter().flat_map(|call| child.wrong_params(call, version));
        let conflicts = wrong.map(|(param, text)| {
            let mut conflict = self.conflict(from, Rejection::Invalid(text));
            if self.call.is_some_and(|call| call.params.iter().any(|(given, _)| *given == param)) {
                conflict.names.push(param);
            }
            conflict
        });
        conflicts.collect()
    }
}
