//! The entries of a step.

use super::work::{ready, work};
use super::{List, json, on_failure};
use crate::duration::format;
use crate::expression::Expression;
use crate::plan::{AgentChoice, Binding, Draw, ForEach, Items, Step, Uses, Variant};

pub(super) fn list(kind: &str, step: &Step, list: &mut List<'_>) {
    let Step {
        name,
        description,
        owner,
        needs,
        region,
        elsewhere,
        work: own,
        undo,
        when,
        optional,
        estimate_ms,
        on_failure: policy,
        draws,
        locks,
        for_each,
        modes,
        variants,
        with,
        uses,
        isolates,
        agents,
        deadline_ms,
        moves_on_silence,
        stops_machines,
        only_stops,
        ready: check,
        lasts_ms,
        service_changes,
    } = step;
    let plan = list.plan;
    list.of = format!("{kind} {name}");
    list.add_some("description", description.as_ref());
    list.add_some("owner", owner.as_ref());
    list.add_words("needs", needs.iter().map(|need| &plan.steps[*need].name));
    list.add_some("region", region.as_ref());
    let says_elsewhere = elsewhere == optional || moves_on_silence.0;
    list.add_some("elsewhere", says_elsewhere.then_some(elsewhere));
    list.add_some("in a lost region", only_stops.0.then_some("skipped"));
    match agents.0.as_deref() {
        Some(AgentChoice::Labels(labels)) => list.add_pairs("agents", labels),
        Some(AgentChoice::Name(name)) => list.add("agent", name),
        None => {}
    }
    list.add_some("isolates", isolates.0.as_deref());
    list.add_some("isolates.scope", stops_machines.0.then_some("machines"));
    for change in &service_changes.0 {
        list.add(change.key(), format!("{} in {}", change.service, change.region));
    }
    list.add_some("uses", uses.as_ref().map(|Uses { name, version }| format!("{name}@{version}")));
    for Binding { name, kind, value } in with {
        list.add(&format!("with.{name} ({})", kind.name()), value);
    }
    work(own, list);
    if let Some(undo) = undo {
        list.within("undo", |list| work(undo, list));
    }
    if let Some(check) = &check.0 {
        ready(check, list);
    }
    list.add_some("when", when.as_ref().map(Expression::source));
    list.add_flag("optional", *optional);
    list.add_some("estimate", estimate_ms.map(format));
    list.add_duration("deadline", deadline_ms.0);
    list.add_duration("lasts", lasts_ms.0);
    list.add("onFailure", on_failure(*policy));
    let draw = |Draw { resource, units }: &Draw| format!("{resource}: {}", plan.written_number(*units));
    list.add_words("draws", draws.iter().map(draw));
    list.add_texts("locks", locks);
    if let Some(for_each) = for_each {
        fan_out(for_each, list);
    }
    list.add_words("modes", modes.iter().map(|mode| mode.word()));
    for Variant { setting, work: instead, optional } in variants {
        list.within(&format!("inMode.{}", setting.word()), |list| {
            work(instead, list);
            list.add_flag("optional", *optional);
        });
    }
}

fn fan_out(ForEach { items, parallel, at_least, when }: &ForEach, list: &mut List<'_>) {
    match items {
        Items::List(items) => list.add("forEach.items", json(items)),
        Items::Text(text) => list.add("forEach.items", format!("text {text}")),
    }
    list.add_number("forEach.parallel", *parallel);
    list.add_number("forEach.atLeast", *at_least);
    list.add_some("forEach.when", when.0.as_ref().map(Expression::source));
}
