//! Whether a region answers, is silent, or can act no more on what a run touches.

use std::borrow::Cow;
use std::collections::BTreeSet;

use baton_plan::plan::{ParamKind, RegionLoss, StepIndex};

use crate::log::Mode;
use crate::log::stamp::utc;
use crate::regions::state::{Contact, Lost, LostRegions};
use crate::run::scope::{self, RunScope};
use crate::run::standing::{lost_for, region};
use crate::run::state::Run;
use crate::run::{foresee, isolating};
use crate::state::State;

/// What a run may assume about a region.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    /// A coordinator hears it, or an agent there is live.
    Answers,
    /// Nobody hears it, but it may still act.
    Silent,
    /// A step has proven that it cannot act on what the run touches. It takes part again once it answers.
    Isolated,
    /// A person said that it is gone. Only a person can take that back.
    DeclaredLost,
}

impl State {
    /// The regions in which nothing can act any more on what a run touches.
    pub(crate) fn lost_for(&self, run: &Run) -> Cow<'_, LostRegions> {
        lost_for(&self.lost, &self.contacts, run)
    }

    /// What a run may assume about a region.
    pub(crate) fn standing(&self, region: &str, run: &Run) -> Standing {
        match self.lost_for(run).get(region) {
            Some(Lost { isolated_by: Some(_), .. }) => Standing::Isolated,
            Some(_) => Standing::DeclaredLost,
            None if self.answers(region) => Standing::Answers,
            None => Standing::Silent,
        }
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

    /// How long an agent may be without contact before it ends an attempt by itself. The run may isolate the region and
    /// do the step elsewhere, and the old attempt would otherwise act when the network returns. The step's probe then
    /// shows what the attempt had done.
    pub(crate) fn longest_without_contact_ms(&self, scope: &RunScope<'_>) -> Option<u64> {
        let RunScope { run, plans, index } = *scope;
        let work = scope::work(run, plans, index);
        if work.idempotent || work.probe.is_none() || !self.rules().scopes_isolations() {
            return None;
        }
        let region = run.steps[index].region.as_ref()?;
        let losses =
            isolating::losses(run, plans, self.rules()).filter(|(_, isolated, _)| isolated == region);
        let later = foresee::earliest_isolation_ms(run, plans, region, self.rules());
        losses.map(|(.., loss)| loss.after_ms).chain(later).min()
    }

    /// Why Baton does not isolate a silent region yet, and when it will ask.
    pub(crate) fn isolation_delay_reason(&self, run: &Run) -> Option<String> {
        let now = self.stamp;
        let has_caveat = |contact: &Contact| contact.caveat.is_some();
        if run.status.has_ended() || run.drill || !self.contacts.by_region().values().any(has_caveat) {
            return None;
        }
        let caveat_for = |index: StepIndex| {
            let region =
                isolating::isolates(run, &self.plans, index).filter(|region| !self.answers(region))?;
            let loss = isolating::region_loss(run, &self.plans, isolating::watcher(run, index, self.rules()));
            let caveat = self.contacts.caveat(&region, loss.and_then(|loss| loss.witnesses.0))?;
            (caveat.until_ms > now.time_ms).then_some((region, caveat))
        };
        let (region, caveat) = isolating::isolating_steps(run, &self.plans)
            .into_iter()
            .filter_map(caveat_for)
            .min_by(|one, other| one.0.cmp(&other.0))?;
        let asks = utc(now.wall_ms.saturating_add_unsigned(caveat.until_ms - now.time_ms));
        Some(format!(
            "region {region} is unreachable, but {}: Baton waits, and asks at {asks}",
            caveat.reason
        ))
    }

    /// The cluster time from which a region counts as silent. One with a live agent never does.
    pub(crate) fn silent_from(&self, region: &str, loss: RegionLoss) -> Option<u64> {
        let from_ms = self.contacts.silent_from(region, loss)?;
        (!self.agents.has_live_in(region)).then_some(from_ms)
    }

    /// The regions that an ungraceful run isolates and that answer now. A person who starts such a run usually means another
    /// mode, or another region.
    pub fn answering(&self, run: &Run) -> BTreeSet<String> {
        if run.drill || run.mode == Mode::Graceful {
            return BTreeSet::new();
        }
        let steps = isolating::isolating_steps(run, &self.plans).into_iter();
        let steps = steps.filter(|index| scope::is_in_mode(run, &self.plans, *index, self.rules()));
        let regions = steps.filter_map(|index| isolating::isolates(run, &self.plans, index));
        regions.filter(|region| self.answers(region)).collect()
    }

    /// Whether all live agents of the region are on one machine.
    pub fn is_on_single_machine(&self, region: &str) -> bool {
        let there = self.agents.in_region(region).filter(|agent| agent.live);
        there.map(|agent| &agent.join.boot).collect::<BTreeSet<_>>().len() == 1
    }

    /// Whether somebody in the region is heard.
    pub fn answers(&self, region: &str) -> bool {
        self.contacts.is_heard(region) || self.agents.has_live_in(region)
    }
}
