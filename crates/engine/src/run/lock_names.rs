//! The names of the locks that a run takes.

use std::collections::BTreeMap;

use baton_plan::since::Rules;

use crate::plans::size_limits::SizeLimits;
use crate::plans::versions::Plans;
use crate::run::scope::{self, LockScope};
use crate::run::state::Run;

/// The locks of the plan and, as far as their names are known at the start, of its child plans.
pub(crate) fn locks_of(
    run: &Run,
    params: &BTreeMap<String, String>,
    plans: &Plans,
    rules: Rules,
) -> Result<Vec<String>, String> {
    let plan = &scope::version(run, plans, 0).plan;
    SizeLimits::of(rules).check_locks(plan, params)?;
    let own = plan
        .locks
        .iter()
        .map(|lock| lock.render(&LockScope { run, params }).map_err(|missing| missing.to_string()));
    let mut names: Vec<_> = own.collect::<Result<_, _>>()?;
    for (name, version) in &run.pins {
        let child = &plans[name].versions[*version as usize - 1].plan;
        names.extend(child.locks.iter().filter_map(|lock| lock.as_literal()).map(str::to_owned));
    }
    names.sort();
    names.dedup();
    Ok(names)
}
