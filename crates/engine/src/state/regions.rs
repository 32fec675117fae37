//! The regions of steps, and the regions that a person declared lost.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::{ParamKind, StepIndex};
use baton_plan::reference::RunField;
use baton_plan::size::MAX_NAME_BYTES;

use crate::state::contacts::{Contacts, Lost};
use crate::state::plans::Plans;
use crate::state::run::Run;
use crate::state::scope::{OuterScope, RunScope};
use crate::state::{State, scope};

/// Lost regions by name.
pub type LostRegions = BTreeMap<String, Lost>;

/// The regions in which nothing can act any more on what a run touches.
pub(crate) fn lost_for<'a>(lost: &'a LostRegions, contacts: &Contacts, run: &Run) -> Cow<'a, LostRegions> {
    let followed = run.follows.0.get(RunField::Id.name());
    let is_own = |of: &String| *of == run.id || Some(of) == followed;
    let isolated = contacts.isolated.0.iter().filter(|((_, of), _)| is_own(of));
    let own: Vec<_> = isolated.filter(|((region, _), _)| !lost.contains_key(region)).collect();
    if own.is_empty() {
        return Cow::Borrowed(lost);
    }
    let own = own.into_iter().map(|((region, _), isolation)| (region.clone(), isolation.clone()));
    Cow::Owned(lost.clone().into_iter().chain(own).collect())
}

/// The region of a step: the one it was granted in, or else the plan's, if all its references can be filled in. A
/// text that is far too long for a name is not complete.
pub fn region(run: &Run, plans: &Plans, index: StepIndex) -> Option<String> {
    let planned = || {
        let scope = RunScope { run, plans, index };
        scope::step(run, plans, index).region.as_ref()?.render_start(&OuterScope(&scope), MAX_NAME_BYTES).ok()
    };
    run.steps[index].region.clone().or_else(planned)
}

impl State {
    /// The regions in which nothing can act any more on what a run touches.
    pub(crate) fn lost_for(&self, run: &Run) -> Cow<'_, LostRegions> {
        lost_for(&self.lost, &self.contacts.0, run)
    }

    /// The regions of all agents that ever joined.
    pub fn served(&self) -> impl Iterator<Item = &str> {
        self.agents.by_name.values().map(|agent| agent.join.region.as_str())
    }

    /// The regions that a run needs, as far as they are known. Region parameters count: child plans may use them.
    pub fn asked_for(&self, run: &Run) -> BTreeSet<String> {
        let version = self.version_of(run);
        let params = version.plan.params.iter().filter(|param| param.kind == ParamKind::Region);
        let given = params.filter_map(|param| run.frames[0].params.get(&param.name).cloned());
        let steps = (0..run.steps.len()).filter_map(|index| region(run, &self.plans, index));
        given.chain(steps).collect()
    }
}
