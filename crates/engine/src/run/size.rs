//! How much text a step has.

use baton_plan::reference::{Reference, Scope};
use baton_plan::since::Rules;
use baton_plan::size::known_lengths;

use crate::plans::size_limits::SizeLimits;
use crate::run::scope::{self, RunScope};

impl RunScope<'_> {
    /// The size of the step's texts with the values that its references have now.
    pub fn size(&self) -> usize {
        scope::step(self.run, self.plans, self.index)
            .size(self.is_item(), &|reference| self.length(reference))
    }

    /// The same, unless it is too large.
    pub(crate) fn check_size(&self, rules: Rules) -> Result<usize, String> {
        let step = scope::step(self.run, self.plans, self.index);
        SizeLimits::of(rules).check_step(step, self.is_item(), &|reference| self.length(reference))
    }

    /// The size of the step's texts without outputs. It never changes.
    pub(crate) fn planned_size(&self) -> usize {
        let lengths = known_lengths(&self.run.frame(self.index).params, self.run.item(self.index));
        scope::step(self.run, self.plans, self.index).size(self.is_item(), &lengths)
    }

    /// The length of a reference's value outside of the step's template.
    pub(crate) fn length(&self, reference: &Reference) -> usize {
        match (reference, reference.output()) {
            (Reference::Run(field), _) => self.run(*field).len(),
            (_, Some((step, key))) => self.find_output(step, key).map_or(0, String::len),
            _ => known_lengths(&self.run.frame(self.index).params, self.run.item(self.index))(reference),
        }
    }

    fn is_item(&self) -> bool {
        self.run.steps[self.index].origin.item.is_some()
    }
}
