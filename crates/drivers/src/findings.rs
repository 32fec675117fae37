//! Builds the findings that drivers have in common, and decides which findings refuse a verb.

use std::net::IpAddr;

use anyhow::Result;
use baton_plan::finding::{self, Finding, FindingKind};

use crate::call::{Outputs, Values};
use crate::exit::{refusal, refuse};
use crate::fields::Fields;
use crate::host::owner;
use crate::host::unit::Unit;

const MAX_NAMED: usize = 3;

/// A finding, if it has any objects. `text` gets the first of their names.
pub(crate) fn about(
    kind: FindingKind,
    name: &str,
    objects: Vec<String>,
    text: impl FnOnce(&str) -> String,
) -> Option<Finding> {
    let names = match objects.len() {
        0 => return None,
        1..=MAX_NAMED => objects.join(", "),
        count => format!("{} and {} more", objects[..MAX_NAMED].join(", "), count - MAX_NAMED),
    };
    Some(Finding::new(kind, name, &text(&names)).about(objects))
}

pub(crate) fn when(applies: bool, kind: FindingKind, name: &str, text: &str) -> Option<Finding> {
    applies.then(|| Finding::new(kind, name, text))
}

/// A setting, the value that it should have, and the harm of any other.
pub(crate) type Rule<'a> = (&'a str, &'a str, &'a str);

/// A finding for each rule that a server breaks. A setting that its version lacks breaks none.
pub(crate) fn of_rules(kind: FindingKind, settings: &Fields, rules: &[Rule<'_>]) -> Vec<Finding> {
    let broken = rules.iter().filter_map(|(name, wanted, harm)| {
        let value = settings.0.get(*name).filter(|value| value != wanted)?;
        Some(Finding::new(kind, name, &format!("{harm}, because {name} is {value}; set it to {wanted}")))
    });
    broken.collect()
}

/// The settings in which a copy differs from its primary, and the limits that are lower there.
pub(crate) fn of_differences(
    own: &Fields,
    primary: &Fields,
    settings: &[&str],
    limits: &[&str],
) -> Result<Option<Finding>> {
    let mut names = Vec::from_iter(settings.iter().filter(|name| own.get(name) != primary.get(name)));
    for name in limits {
        names.extend((own.number(name)? < primary.number(name)?).then_some(name));
    }
    Ok(about(
        FindingKind::Risk,
        finding::DIFFERENCES,
        names.iter().map(ToString::to_string).collect(),
        |names| {
            format!(
                "clients would get other values of {names} after a move; give this side those of the primary"
            )
        },
    ))
}

pub(crate) fn of_versions(own: &str, primary: &str) -> Option<Finding> {
    when(
        own != primary,
        FindingKind::Note,
        "versions",
        &format!("it has version {own}, and the primary has {primary}"),
    )
}

pub(crate) fn of_pending(values: &Values, settings: Vec<String>) -> Option<Finding> {
    about(FindingKind::Note, "pending-restart", settings, |names| {
        format!("the change of {names} waits for `baton service restart {}`", values.service())
    })
}

pub(crate) fn of_rival(program: &str, remedy: &str) -> Finding {
    Finding::new(
        FindingKind::Risk,
        finding::RIVAL,
        &format!(
            "{program} manages this server too, and the two could cause split-brain and lose writes; {remedy}, as in the manual's takeover.md"
        ),
    )
}

/// The findings for which a watching login cannot look.
pub(crate) fn not_examined(names: &[&str], need: &str) -> Finding {
    let text = format!("Baton would need {need} to look for these findings: `{}`", names.join("`, `"));
    Finding::new(FindingKind::Note, finding::NOT_EXAMINED, &text)
        .about(names.iter().map(ToString::to_string).collect())
}

pub(crate) fn of_unit(unit: &Unit) -> Option<Finding> {
    let text =
        format!("the user {} may not start and stop {}; run the agent as root", owner::account().0, unit.0);
    when(!unit.is_manageable(), FindingKind::Risk, "unit", &text)
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// Only `examine` learns which ports the keeper closes. The other verbs leave the findings about ports to it.
pub(crate) fn knows_ports(values: &Values) -> bool {
    values.is_given("protected-ports")
}

/// A further TCP port of a server.
pub(crate) struct Listener<'a> {
    pub(crate) setting: &'a str,
    pub(crate) port: &'a str,
    pub(crate) addresses: &'a str,
}

/// The ports that the keeper leaves open. A port on loopback counts as a Unix socket, unless clients use loopback.
pub(crate) fn of_listeners(values: &Values, listeners: &[Listener<'_>]) -> Vec<Finding> {
    let protected = values.list("protected-ports");
    let is_open = |Listener { port, addresses, .. }: &&Listener<'_>| {
        let is_reached = is_loopback(values.get("host")) || !addresses.split(',').all(is_loopback);
        is_reached
            && !addresses.is_empty()
            && !["", "0", values.get("port")].contains(port)
            && !protected.contains(port)
    };
    let describe = |Listener { setting, port, .. }: &Listener<'_>| {
        let text = format!(
            "its {setting} {port} would take writes after a failover, because its keeper does not fence it yet; if that lasts, upgrade the keeper, or turn that port off"
        );
        Finding::new(FindingKind::Risk, finding::PORTS, &text).about(vec![(*port).to_owned()])
    };
    listeners.iter().filter(|_| knows_ports(values)).filter(is_open).map(describe).collect()
}

/// Adds the finding that any host can have. A watched server is expected to have a rival, and no boot guard.
pub(crate) fn outputs(values: &Values, mut findings: Vec<Finding>) -> Outputs {
    if values.is_watching() {
        findings.retain(|one| one.name != finding::BOOT_GUARD);
        for rival in findings.iter_mut().filter(|one| one.name == finding::RIVAL) {
            rival.kind = FindingKind::Note;
            rival.text += ", but only when Baton takes charge";
        }
    }
    let is_scheduled = std::path::Path::new("/run/systemd/shutdown/scheduled").exists();
    findings.extend(when(
        is_scheduled,
        FindingKind::Fragile,
        "shutdown",
        "its host is going to shut down; wait for that, or run `shutdown -c` there",
    ));
    vec![(finding::OUTPUT, Vec::from_iter(findings.iter().map(Finding::to_string)).join("\n"))]
}

/// Refuses a server unless the file accepts all of these findings. Accepting one rarely helps, so the message does not offer that.
pub(crate) fn require_accepted(values: &Values, findings: &[Finding]) -> Result<()> {
    let open = findings.iter().filter(|finding| !finding.is_accepted(|name| values.get(name)));
    refuse_for(open.map(|finding| finding.text.clone()).collect())
}

fn refuse_for(reasons: Vec<String>) -> Result<()> {
    if !reasons.is_empty() {
        refuse!("{}", reasons.join(". Also, "));
    }
    Ok(())
}

/// The first part of `prepare`. The findings that the leader has may be a minute old, so this takes new ones.
pub(crate) fn permit_move(values: &Values, findings: Result<Vec<Finding>>) -> Result<()> {
    let is_goal = !values.is_primary()?;
    let findings = findings.map_err(|error| refusal(format!("{error:#}")))?;
    // `baton ready` and drills ask about a failover, which a volatile finding does not hold up.
    let counts = |kind: FindingKind| {
        if values.is_planned() { kind.refuses_move(is_goal) } else { kind.degrades() }
    };
    let refuses = |one: &Finding| counts(one.kind) && !one.is_accepted(|name| values.get(name));
    let (refusing, others): (Vec<_>, Vec<_>) = findings.into_iter().partition(refuses);
    for finding in others {
        println!("goes on despite this: {}", finding.text);
    }
    refuse_for(refusing.iter().map(Finding::advice).collect())
}

#[cfg(test)]
pub(crate) fn summary(findings: &[Finding]) -> String {
    Vec::from_iter(findings.iter().map(|one| format!("{} {}", one.kind.word(), one.subject()))).join("; ")
}
