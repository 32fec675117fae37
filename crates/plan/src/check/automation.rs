//! Reads triggers, notifications, drills, datasets and services.

pub(super) mod canary;
mod dataset;
mod drill;
mod managed;
mod notification;
mod schedule;
mod service;
mod trigger;

pub(super) use self::managed::advice_for_value;
pub(crate) use self::managed::driver_changes;
use super::fields::Fields;
use super::header::{self, Kind};
use crate::automation::{About, Automation};
use crate::check::used_hosts::UsedHosts;
use crate::document::Node;
use crate::plan::Plan;

/// The plan that carries out a notification or a drill, or asks the probe of a trigger.
pub(super) fn as_plan(kind: Kind, document: &Node) -> Option<Node> {
    match kind {
        Kind::Notification => Some(notification::as_plan(document)),
        Kind::Drill => Some(drill::as_plan(document)),
        Kind::Trigger => trigger::as_plan(document),
        Kind::Dataset => dataset::as_plan(document),
        Kind::Service => service::as_plan(document),
        Kind::Plan | Kind::StepTemplate => None,
    }
}

/// Maps the path of a problem in the generated plan to the path in the file.
pub(super) fn source_path(kind: Kind, plan: &Node, path: &str) -> String {
    match kind {
        Kind::Drill => drill::source_path(path),
        Kind::Trigger => trigger::source_path(path),
        Kind::Dataset => dataset::source_path(plan, path),
        Kind::Service => service::source_path(path),
        _ => notification::source_path(path),
    }
}

/// Reads a file of one of these kinds. `plan` is the one that was generated for it, and `request` for its canary.
pub(super) fn read(
    kind: Kind,
    top: &Fields<'_>,
    plan: Option<Plan>,
    request: Option<Plan>,
    hosts: &UsedHosts,
) -> Option<Automation> {
    let metadata = top.get("metadata").and_then(header::metadata);
    let about =
        metadata.map(|header::Metadata { name, owner, description, .. }| About { name, owner, description });
    let spec = top.get("spec")?;
    match kind {
        Kind::Trigger => trigger::read(spec, about, plan).map(Automation::Trigger),
        Kind::Drill => drill::read(spec, about, plan, request).map(Automation::Drill),
        Kind::Dataset => dataset::read(spec, about, plan).map(Automation::Dataset),
        Kind::Service => {
            let is_managed = managed::KEYS.iter().any(|key| spec.node.child_node(key).is_some());
            let service =
                if is_managed { managed::read(spec, about, hosts) } else { service::read(spec, about, plan) };
            canary::add_to_service(spec, service?, request).map(Automation::Service)
        }
        _ => notification::read(spec, about, plan).map(Automation::Notification),
    }
}
