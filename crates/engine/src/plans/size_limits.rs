//! How much text a step and a run may have.

use std::collections::BTreeMap;

use baton_plan::params;
use baton_plan::plan::{Items, Plan, Step};
use baton_plan::reference::{Reference, Template};
use baton_plan::since::{self, Rules};
use baton_plan::size::{self, Lengths, MAX_NAME_BYTES, MAX_RUN_BYTES, MAX_STEP_BYTES, known_lengths};

/// The limit of a step and of a run before [`since::SIZE_LIMITS`]. Older programs have none, and must get the same
/// results wherever they can go on. They cannot with much more: a snapshot, and a run in the archive, hold 256 MiB.
pub(crate) const MAX_BYTES_BEFORE_LIMITS: usize = 192 << 20;

const SHORTEN: &str = "keep long values in files, and pass the names of the files";

/// The limits in one cluster version.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SizeLimits {
    name: usize,
    step: usize,
    pub(crate) run: usize,
}

impl SizeLimits {
    pub(crate) const NEWEST: SizeLimits =
        SizeLimits { name: MAX_NAME_BYTES, step: MAX_STEP_BYTES, run: MAX_RUN_BYTES };

    pub(crate) fn of(rules: Rules) -> SizeLimits {
        let most = MAX_BYTES_BEFORE_LIMITS;
        if rules.limits_sizes() {
            SizeLimits::NEWEST
        } else {
            SizeLimits { name: most, step: most, run: most }
        }
    }

    /// Returns the size of a step, unless it is too large.
    pub(crate) fn check_step(
        self,
        step: &Step,
        is_item: bool,
        lengths: Lengths<'_>,
    ) -> Result<usize, String> {
        self.check_names(step.names(), lengths)?;
        self.check_texts("its texts", step.size(is_item, lengths))
    }

    /// Checks the locks that a plan takes as a whole.
    pub(crate) fn check_locks(self, plan: &Plan, params: &BTreeMap<String, String>) -> Result<(), String> {
        // The id of the run and its operator are not known everywhere yet, but they are names too.
        let known = known_lengths(params, None);
        let most = |reference: &Reference| match reference {
            Reference::Run(_) => MAX_NAME_BYTES,
            _ => known(reference),
        };
        self.check_names(plan.locks.iter(), &known)?;
        self.check_texts("the names of the plan's locks", size::of_texts(&plan.locks, &most)).map(drop)
    }

    fn check_names<'a>(
        self,
        names: impl Iterator<Item = &'a Template>,
        lengths: Lengths<'_>,
    ) -> Result<(), String> {
        match names.map(|name| name.size(lengths)).find(|bytes| *bytes > self.name) {
            None => Ok(()),
            Some(bytes) => Err(too_large("the name of a lock, a region or an agent", bytes, self.name)),
        }
    }

    /// Returns the size of texts that belong to one step, unless they are too large.
    pub(crate) fn check_texts(self, what: &str, bytes: usize) -> Result<usize, String> {
        if bytes > self.step { Err(too_large(what, bytes, self.step)) } else { Ok(bytes) }
    }

    pub(crate) fn check_run(self, bytes: usize) -> Result<(), String> {
        if bytes <= self.run {
            return Ok(());
        }
        let most = size::format(self.run);
        Err(format!(
            "the texts of the run would come to more than {most}, which is the most; split the plan, or {SHORTEN}"
        ))
    }
}

fn too_large(what: &str, bytes: usize, most: usize) -> String {
    let most = size::format(most);
    let size = size::format(bytes);
    format!(
        "with the values of all references, {what} would come to {size}, and {most} is the most; {SHORTEN}"
    )
}

/// Refuses a run that would be too large, or whose `finally` would, with these values of all its parameters. What depends on outputs, conditions
/// and child plans is checked when the step begins.
///
/// # Errors
/// Which limit the run would exceed.
pub fn check_start(plan: &Plan, params: &BTreeMap<String, String>) -> Result<(), String> {
    let limits = SizeLimits::NEWEST;
    let lengths = known_lengths(params, None);
    limits.check_locks(plan, params)?;
    let mut total = size::of(params);
    for step in &plan.steps {
        let of_step = |why| format!("step `{}`: {why}", step.name);
        total += limits.check_step(step, false, &lengths).map_err(of_step)?;
        let is_certain = step.when.is_none() && step.modes.is_empty();
        let items = match step.for_each.as_ref().filter(|_| is_certain).map(|each| &each.items) {
            None => 0,
            Some(Items::List(items)) => items.len(),
            Some(Items::Text(text)) => {
                let text = text.render(&params::ParamScope(params)).unwrap_or_default();
                let items = params::items(&text, since::SIZE_LIMITS).map_or(0, |items| items.len());
                // A longer list is refused for its length.
                if items > params::max_items(since::SIZE_LIMITS) { 0 } else { items }
            }
        };
        total += items * step.size(true, &lengths);
        limits.check_run(total).map_err(of_step)?;
    }
    plan.finally.0.as_deref().map_or(Ok(()), |finally| check_start(finally, params))
}
