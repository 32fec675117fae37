//! What the findings of `examine` mean for a move.

use baton_plan::finding::{Finding, FindingKind};

use super::ManagedService;

impl<'a> ManagedService<'a> {
    /// The findings about a side that its file does not accept. A side that never takes over needs to be fit for nothing.
    pub fn findings(&self, region: &str) -> impl Iterator<Item = &'a Finding> + use<'a> {
        let (side, may_take_over) = (self.file.side(region), self.may_take_over(region));
        self.all_findings(region).iter().filter(move |finding| {
            let matters = may_take_over || !finding.kind.refuses_move(true);
            matters && side.is_some_and(|side| !finding.is_accepted(|name| side.value(name)))
        })
    }

    fn all_findings(&self, region: &str) -> &'a [Finding] {
        self.record.sides.get(region).map_or(&[], |side| &side.examination.findings)
    }

    pub(super) fn is_unfit(&self, region: &str) -> bool {
        self.findings(region).any(|finding| finding.kind == FindingKind::Unfit)
    }

    /// Why a copy lacks data of a primary, whatever its position is.
    pub(super) fn incompleteness(&self, primary: &str, copy: &str) -> Option<&'a Finding> {
        self.findings(primary)
            .chain(self.findings(copy))
            .find(|finding| finding.kind == FindingKind::Incomplete)
    }

    /// A finding about this side that refuses a planned move to it, or from it if it is the primary.
    pub fn objection(&self, region: &str) -> Option<&'a Finding> {
        self.findings(region).find(|finding| finding.kind.refuses_move(self.primary() != Some(region)))
    }

    /// What a move loses apart from the newest writes, whether the file accepts that or not.
    pub(crate) fn further_losses(&self, from: &str, to: &str) -> Vec<String> {
        let findings = self.all_findings(from).iter().chain(self.all_findings(to)).filter(|_| from != to);
        let lossy = findings
            .filter(|finding| matches!(finding.kind, FindingKind::Incomplete | FindingKind::Volatile));
        let mut subjects = Vec::from_iter(lossy.map(Finding::subject));
        subjects.sort();
        subjects.dedup();
        subjects
    }
}
