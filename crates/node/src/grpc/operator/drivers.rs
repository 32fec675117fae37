//! Changes registered services to the drivers of this release, once all of their agents have them.

use baton_engine::State;
use baton_engine::plans::document::DocumentKind;
use baton_plan::Automation;

/// The automation to store for a file. While the cluster or an agent is too old, that is the registered one if the file is unchanged.
pub(super) fn usable_form(
    state: &State,
    old_agents: &[String],
    mut new: Automation,
    source: &str,
) -> Result<Automation, String> {
    // The log would drop it, and the same file would then count as changed forever.
    if let Automation::Service(service) = &mut new
        && let Some(file) = service.managed.as_mut().filter(|_| !state.rules().stores_drivers())
    {
        file.driver = None;
    }
    let Automation::Service(service) = &new else { return Ok(new) };
    if service.managed.as_ref().is_some_and(|file| file.has_keys_of_0_8())
        && !state.rules().records_entry_points()
    {
        return Err(format!(
            "service `{}` needs cluster version 8; upgrade all members, and run `baton cluster upgrade finalize`",
            service.about.name
        ));
    }
    let Some(file) = service.managed.as_ref().filter(|file| file.has_verbs_of_0_7()) else { return Ok(new) };
    let name = &service.about.name;
    // Any agent may be chosen to send the canary.
    let needs_all = service.canary.as_ref().is_some_and(|canary| canary.is_sent_by_driver());
    let is_needed = |agent: &&String| needs_all || file.servers().iter().any(|side| side.agent == **agent);
    let old = Vec::from_iter(old_agents.iter().filter(is_needed).cloned());
    let remedy = if !old.is_empty() {
        format!("upgrade the agents {}", old.join(", "))
    } else if !state.rules().records_findings() {
        "upgrade all members, and run `baton cluster upgrade finalize`".to_owned()
    } else {
        return Ok(new);
    };
    match state.automations.by_name().get(&(new.kind(), name.clone())) {
        Some(registered) if state.has_source(&DocumentKind::Service.id(name), source) => {
            Ok(registered.automation.clone())
        }
        _ => Err(format!("service `{name}` needs release 0.7 or later; first {remedy}")),
    }
}

/// Names the services that still run the scripts of an earlier release's driver.
pub(super) fn due_applies(state: &State) -> Option<String> {
    let outdated = state
        .automations
        .services()
        .filter(|service| service.managed.as_ref().is_some_and(|file| file.has_outdated_driver()));
    let names = Vec::from_iter(outdated.map(|service| service.about.name.as_str()));
    let subject = match names[..] {
        [] => return None,
        [name] => format!("{name} uses"),
        [name, ..] => format!("{name} and {} more services use", names.len() - 1),
    };
    let text = format!(
        "{subject} the driver of an earlier release; upgrade the agents, and run `baton apply` with the same file"
    );
    state.rules().records_findings().then_some(text)
}
