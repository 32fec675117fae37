//! The region of a step, and the regions that are lost for a run.

use std::borrow::Cow;

use baton_plan::plan::StepIndex;
use baton_plan::reference::RunField;
use baton_plan::size::MAX_NAME_BYTES;

use crate::plans::versions::Plans;
use crate::regions::state::{Contacts, LostRegions};
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::state::Run;

/// The regions in which nothing can act any more on what a run touches.
pub(crate) fn lost_for<'a>(lost: &'a LostRegions, contacts: &Contacts, run: &Run) -> Cow<'a, LostRegions> {
    // An old side that has returned takes writes, whatever a person has declared before.
    let is_refuted = |region: &&str| lost.get(*region).is_some_and(|lost| lost.at.index < run.started.index);
    if let Some(region) = run.services.returned_region().filter(is_refuted) {
        let mut others = lost.clone();
        others.restore(region);
        return Cow::Owned(others);
    }
    let followed = run.follows.get(RunField::Id.name());
    let is_own = |of: &String| *of == run.id || Some(of) == followed;
    let isolated = contacts.isolated().iter().filter(|((_, of), _)| is_own(of));
    let own: Vec<_> = isolated.filter(|((region, _), _)| !lost.contains_key(region)).collect();
    if own.is_empty() {
        return Cow::Borrowed(lost);
    }
    let own = own.into_iter().map(|((region, _), isolation)| (region.clone(), isolation.clone()));
    Cow::Owned(lost.with(own))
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
