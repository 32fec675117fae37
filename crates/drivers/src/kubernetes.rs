//! The driver `kubernetes`: an application that is a Deployment or a StatefulSet. It calls the user's `kubectl`.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use baton_plan::finding::Finding;
use baton_plan::finding::FindingKind::{Note, Risk, Unfit};
use serde::Deserialize;

use crate::call::{Outputs, Values};
use crate::exit::refuse;
use crate::findings::{self, about};
use crate::host::program;

/// The labels and annotations with which GitOps tools mark what they manage.
const MARKS: [(&str, &str); 4] = [
    ("argocd.argoproj.io/", "argocd"),
    ("kustomize.toolkit.fluxcd.io/name", "flux"),
    ("helm.toolkit.fluxcd.io/name", "flux"),
    ("objectset.rio.cattle.io/", "fleet"),
];

#[derive(Default, Deserialize)]
#[serde(default)]
struct Object {
    kind: String,
    metadata: Metadata,
    spec: Spec,
    status: Status,
    /// Those of a list.
    items: Vec<Object>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Metadata {
    name: String,
    uid: String,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    owner_references: Vec<Reference>,
    managed_fields: Vec<Manager>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Manager {
    manager: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reference {
    kind: String,
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    replicas: Option<u32>,
    /// That of an autoscaler.
    scale_target_ref: Reference,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    ready_replicas: u32,
}

pub(crate) fn perform(verb: &str, values: &Values) -> Result<Outputs> {
    let workload = values.get("workload");
    let own = get(values, workload)?;
    let replicas = own.spec.replicas.with_context(|| format!("{workload} has no number of replicas"))?;
    let scale = |to: &str, more: &[&str]| {
        let flags = [format!("--replicas={to}"), format!("--current-replicas={replicas}")];
        kubectl(values, &[&["scale", workload, &flags[0], &flags[1]], more].concat()).map(drop)
    };
    match verb {
        "status" => {
            let role = role(replicas, own.status.ready_replicas);
            return Ok(vec![("role", role.to_owned()), ("instance", own.metadata.uid)]);
        }
        "examine" => {
            let trial = scale(&replicas.to_string(), &["--dry-run=server"]);
            return Ok(findings::outputs(
                values,
                examine(&own, trial, get(values, "horizontalpodautoscalers")),
            ));
        }
        "start" if replicas == 0 => scale(values.get("replicas"), &[])?,
        "stop" if replicas > 0 => scale("0", &[])?,
        "start" | "stop" => {}
        _ => refuse!("the driver kubernetes has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}

/// It keeps the agent's environment, in which the plugins of clouds find their logins.
fn kubectl(values: &Values, words: &[&str]) -> Result<String> {
    let mut command = Command::new(program::find(values.get("bin"), &["kubectl"])?);
    let given =
        ["kubeconfig", "context", "namespace"].into_iter().filter(|name| !values.get(name).is_empty());
    command.args(given.map(|name| format!("--{name}={}", values.get(name))));
    let text = program::read(command.arg("--request-timeout=3s").args(words).stdin(Stdio::null()));
    // kubectl first logs each try.
    text.map_err(|error| anyhow::anyhow!("{}", error.to_string().lines().next_back().unwrap_or_default()))
}

fn get(values: &Values, name: &str) -> Result<Object> {
    let text = kubectl(values, &["get", name, "--output=json", "--show-managed-fields"])?;
    serde_json::from_str(&text).with_context(|| format!("cannot read what kubectl says of {name}"))
}

fn role(wanted: u32, ready: u32) -> &'static str {
    match (wanted, ready) {
        (0, _) => "stopped",
        (_, 0) => "starting",
        _ => "primary",
    }
}

fn examine(own: &Object, trial: Result<()>, autoscalers: Result<Object>) -> Vec<Finding> {
    let Metadata { name, labels, annotations, owner_references, managed_fields, .. } = &own.metadata;
    let marks = labels.keys().chain(annotations.keys());
    let marked =
        marks.filter_map(|key| MARKS.iter().find(|(mark, _)| key.starts_with(mark)).map(|(_, tool)| *tool));
    let writers = managed_fields.iter().filter(|one| one.manager.starts_with("argocd")).map(|_| "argocd");
    let tools = BTreeSet::from_iter(marked.chain(writers).map(str::to_owned));
    let scales_it = |one: &&Object| {
        let Reference { kind, name: target } = &one.spec.scale_target_ref;
        (kind, target) == (&own.kind, name)
    };
    let of_autoscalers = match autoscalers {
        Ok(list) => about(
            Risk,
            "autoscaler",
            list.items.iter().filter(scales_it).map(|one| one.metadata.name.clone()).collect(),
            |names| {
                format!(
                    "the autoscaler {names} scales {name} too, and may undo Baton's scaling; make sure that it leaves 0 replicas alone"
                )
            },
        ),
        Err(error) => {
            Some(Finding::new(Note, "autoscaler", &format!("its autoscalers are not examined: {error}")))
        }
    };
    [
        trial.err().map(|error| Finding::new(Unfit, "rights", &format!("the agent cannot scale {name}: {error}"))),
        of_autoscalers,
        about(Risk, "gitops", tools.into_iter().collect(), |names| {
            format!("{names} manages {name}, and may undo Baton's scaling; remove `replicas` from its manifest")
        }),
        about(Risk, "owner", owner_references.iter().map(|one| format!("{}/{}", one.kind, one.name)).collect(), |names| {
            format!("{name} belongs to {names}, whose operator may undo Baton's scaling; scale that with commands of your own")
        }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_that_would_undo_the_scaling_is_a_finding() {
        let parse = |text: &str| serde_json::from_str::<Object>(text).unwrap();
        let autoscalers = r#"{"items": [
            {"metadata": {"name": "own"}, "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "web"}}},
            {"metadata": {"name": "other"}, "spec": {"scaleTargetRef": {"kind": "StatefulSet", "name": "web"}}}]}"#;
        for (metadata, expected) in [
            (r#""name": "mail""#, &[][..]),
            (r#""name": "web""#, &["autoscaler:own"]),
            (r#""labels": {"kustomize.toolkit.fluxcd.io/name": "shop"}"#, &["gitops:flux"]),
            (r#""managedFields": [{"manager": "argocd-controller"}]"#, &["gitops:argocd"]),
            (r#""ownerReferences": [{"kind": "Shop", "name": "main"}]"#, &["owner:Shop/main"]),
        ] {
            let own = parse(&format!(r#"{{"kind": "Deployment", "metadata": {{{metadata}}}}}"#));
            let found = examine(&own, Ok(()), Ok(parse(autoscalers)));
            let subjects = found.iter().map(|one| format!("{}:{}", one.name, one.objects.join(",")));
            assert_eq!(Vec::from_iter(subjects), expected, "{metadata}");
        }
    }
}
