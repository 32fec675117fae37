//! The forecast for a check of readiness. A coordinator computes it next to its other work, on the calling thread.

use baton_engine::State;
use baton_engine::command::Mode;
use baton_engine::readiness::{Outlook, Survey};
use baton_engine::run::Run;

use crate::duration::Trial;
use crate::history::duration_range;
use crate::play::Simulation;
use crate::summary::recovery_range;
use crate::{Changes, History, PastRun, Setup};

const MAX_DRAWS: usize = 50;
/// No further draw begins after this many log entries, so a very large plan is drawn only once.
const MAX_ENTRIES: u64 = 1000;
/// The slots of a region that has no agent yet.
const DEFAULT_SLOTS: u32 = 32;

/// What an earlier run of the plan says about the recovery of a survey.
pub fn past_run(state: &State, run: &Run, survey: &Survey) -> PastRun {
    let params = survey.params.clone().unwrap_or_default();
    PastRun::comparable_with(state, run, &survey.version, (Mode::Ungraceful, false), &params)
}

/// Simulates the plan with its regions lost, and with the slots that agents have now. `None` unless the recovery succeeds
/// in at least half of the draws.
pub fn forecast_survey(survey: &Survey, past: &[PastRun]) -> Option<Outlook> {
    let mut setup = Setup {
        plan: survey.version.plan.clone(),
        children: survey.children.values().map(|child| child.plan.clone()).collect(),
        params: survey.params.clone()?,
        mode: Mode::Ungraceful,
        drill: false,
        slots: DEFAULT_SLOTS,
        history: History::of(past),
        changes: Changes { lost: survey.lost.clone(), ..Changes::default() },
    };
    setup.fill_service_defaults(&survey.service_defaults);
    let mut simulation = Simulation::new(&setup).ok()?;
    for (region, slots) in &survey.slots {
        let slots = if *slots == 0 { DEFAULT_SLOTS } else { *slots };
        simulation.set_slots(region.clone(), slots).ok()?;
        // The steps of a lost region go to agents of regions that the plan may not name. Its slots are theirs.
        if survey.lost.contains(region) && survey.slots.keys().all(|region| survey.lost.contains(region)) {
            simulation.set_slots(format!("beside-{region}"), slots).ok()?;
        }
    }
    let (mut draws, mut entries) = (Vec::new(), 0);
    for trial in (0..).take(MAX_DRAWS) {
        let draw = simulation.play(Trial::new(1, trial, &setup.history), &|| true).ok()?;
        entries += draw.entries;
        draws.push(draw);
        if entries >= MAX_ENTRIES {
            break;
        }
    }
    let all = draws.len();
    draws.retain(|draw| draw.recovered);
    let work_ms = duration_range(draws.iter().map(|draw| draw.took_ms.saturating_sub(draw.people_ms))).p50_ms;
    (draws.len() * 2 >= all).then(|| Outlook { takes: recovery_range(&draws), work_ms })
}
