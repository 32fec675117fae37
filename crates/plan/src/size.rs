//! How large texts, steps, plans and runs may be, and how they are measured.
//!
//! A size is computed without building what it describes. `apply` decides by these sizes, so neither a limit nor the way
//! of counting may change within a cluster version.

mod counter;

use std::collections::BTreeMap;

use serde::Serialize;

use crate::plan::{Action, AgentChoice, Command, Step};
use crate::reference::{Reference, Template};

/// The longest name of a lock, a region or an agent, once its references are replaced.
pub const MAX_NAME_BYTES: usize = 1 << 10;
/// The most text of one step, once its references are replaced. It has room for all outputs of a fan-out.
pub const MAX_STEP_BYTES: usize = 16 << 20;
/// The largest checked plan, with a copy of its step template in each step that uses one.
pub const MAX_PLAN_BYTES: usize = 32 << 20;
/// The most text of one run.
pub const MAX_RUN_BYTES: usize = 64 << 20;

/// The bytes of all texts in a value, and 32 more for each element of a list or a map.
pub fn of(value: &impl Serialize) -> usize {
    let mut counter = counter::Counter(0);
    // Counting cannot fail.
    let _ = value.serialize(&mut counter);
    counter.0
}

/// A size for people, rounded up.
pub fn format(bytes: usize) -> String {
    match bytes {
        0..1024 => format!("{bytes} bytes"),
        1024..0x10_0000 => format!("{} KiB", bytes.div_ceil(1 << 10)),
        _ => format!("{} MiB", bytes.div_ceil(1 << 20)),
    }
}

/// Cuts a text that is longer than `most` bytes, and marks that. With the mark, it is still longer.
pub fn cut(text: &mut String, most: usize) {
    if text.len() > most {
        *text = format!("{}…", &text[..text.ceil_char_boundary(most)]);
    }
}

/// The length of the value of each reference; 0 if it has none.
pub type Lengths<'a> = &'a dyn Fn(&Reference) -> usize;

/// The lengths that are known before a step can begin: those of parameters, and of its item.
pub fn known_lengths<'a>(
    params: &'a BTreeMap<String, String>,
    item: Option<&'a str>,
) -> impl Fn(&Reference) -> usize + 'a {
    move |reference| match reference {
        Reference::Param(name) => params.get(name).map_or(0, String::len),
        Reference::Item => item.map_or(0, str::len),
        Reference::Run(_) | Reference::Output { .. } | Reference::OutputOr { .. } => 0,
    }
}

/// The size of these texts together, once their references are replaced.
pub fn of_texts<'a>(texts: impl IntoIterator<Item = &'a Template>, lengths: Lengths<'_>) -> usize {
    texts.into_iter().map(|text| text.size(lengths)).fold(0, usize::saturating_add)
}

impl Step {
    /// The size of all its texts in all modes, once their references are replaced. An item of a fan-out does not have
    /// the list.
    pub fn size(&self, is_item: bool, lengths: Lengths<'_>) -> usize {
        let bound: BTreeMap<_, _> =
            self.with.iter().map(|one| (&one.name, one.value.size(lengths))).collect();
        let inner = |reference: &Reference| match reference {
            Reference::Param(name) if bound.contains_key(name) => bound[name],
            _ => lengths(reference),
        };
        let works = self.parts().map(|part| {
            let shown = match &part.work.action {
                Action::Approval(approval) => of(&approval.roles),
                Action::Manual(manual) => of(&manual.roles),
                Action::Gate(gate) => of(&gate.expression),
                _ => 0,
            };
            of_texts(part.texts(), &inner).saturating_add(shown)
        });
        let list = self.for_each.iter().filter(|_| !is_item).flat_map(|each| each.items.texts());
        let check = self.ready_command().map(Command::texts).unwrap_or_default();
        let around = of_texts(self.names().chain(list).chain(check), lengths);
        let shown = of(&(&self.description, &self.owner));
        works.chain(bound.values().copied()).chain([around, shown]).fold(0, usize::saturating_add)
    }

    /// The texts that name its regions, its locks and its agents.
    pub fn names(&self) -> impl Iterator<Item = &Template> {
        let (labels, agent) = match self.agents.0.as_deref() {
            Some(AgentChoice::Labels(labels)) => (labels.as_slice(), None),
            Some(AgentChoice::Name(name)) => (&[][..], Some(name)),
            None => (&[][..], None),
        };
        let agents = labels.iter().map(|(_, value)| value).chain(agent);
        let sides = self.service_changes.0.iter().map(|change| &change.region);
        self.region.iter().chain(self.isolates.0.as_deref()).chain(&self.locks).chain(agents).chain(sides)
    }
}
