//! Chooses what people do. They start runs, and then make a random selection of decisions.

use baton_plan::since::Rules;
use fastrand::Rng;

use super::{Entry, How, Op, PlanSketch, ScriptAction, Setting};

/// How many kinds of decisions there are.
const KINDS: usize = 16;

pub(super) fn generate(
    rng: &mut Rng,
    world: &Setting,
    plans: &[PlanSketch],
    regions: &[String],
) -> Vec<Entry> {
    let (ungraceful, drills, queue) = (rng.bool(), rng.u32(..4) == 0, rng.bool());
    let mut entries = reopenings(world);
    entries.extend(repetitions(world));
    for _ in 0..rng.usize(1..=3) {
        let plan = plans[rng.usize(..plans.len())].name.clone();
        let start =
            Op::Start { plan, ungraceful: ungraceful || rng.bool(), drill: drills && rng.bool(), queue };
        entries.push(Entry::operator(rng.u64(400..2500), start));
    }
    let kinds: Vec<usize> = (0..KINDS).filter(|_| rng.u32(..3) == 0).collect();
    if kinds.is_empty() || rng.u32(..4) == 0 {
        return entries;
    }
    for _ in 0..rng.usize(1..16) {
        let ms = rng.u64(1500..world.faults_ms);
        let kind = kinds[rng.usize(..kinds.len())];
        let op = random_decision(rng, kind, plans, regions);
        // Sometimes two people decide at the same time, alike or differently.
        if rng.u32(..6) == 0 {
            let kind = kinds[rng.usize(..kinds.len())];
            let other = if rng.bool() { op.clone() } else { random_decision(rng, kind, plans, regions) };
            entries.push(Entry::operator(ms, other));
        }
        entries.push(Entry::operator(ms, op));
    }
    entries.retain(|entry| {
        !(world.only_coordinators && matches!(entry.act, ScriptAction::Operator(Op::DeclareLost { .. })))
    });
    entries
}

/// People reopen failed runs. This uses its own generator, so that the scripts of old seeds stay the same.
fn reopenings(world: &Setting) -> Vec<Entry> {
    let mut rng = Rng::with_seed(!world.seed);
    if !Rules::of(world.cluster_version).reopens_runs() || rng.bool() {
        return Vec::new();
    }
    (0..3).map(|_| Entry::operator(late_ms(&mut rng, world), Op::Reopen { pick: rng.u64(..1000) })).collect()
}

/// People repeat the branches of failed steps. This also uses its own generator.
fn repetitions(world: &Setting) -> Vec<Entry> {
    let mut rng = Rng::with_seed(world.seed ^ 0x7265_7065_6174);
    if !Rules::of(world.cluster_version).reopens_runs() || rng.u32(..3) > 0 {
        return Vec::new();
    }
    (0..4).map(|_| Entry::operator(late_ms(&mut rng, world), Op::Repeat { pick: rng.u64(..1000) })).collect()
}

/// People retry, undo, queue, delay and drain at any moment of the faults.
pub(super) fn busy_people(rng: &mut Rng, world: &Setting, plan: &str) -> Vec<Entry> {
    let decide = |_| {
        let (pick, plan, ungraceful) = (rng.u64(..1000), plan.to_owned(), rng.bool());
        let op = match rng.u32(..7) {
            0 => Op::Reopen { pick },
            1 => Op::Retry { pick },
            2 => Op::Undo { pick },
            3 => Op::Approve { pick },
            4 => Op::Drain { pick },
            5 => Op::StartLater { plan, ungraceful, after_ms: rng.u32(1000..20_000) },
            _ => Op::Start { plan, ungraceful, drill: rng.bool(), queue: true },
        };
        Entry::operator(rng.u64(1500..world.faults_ms), op)
    };
    (0..8).map(decide).collect()
}

/// A time during the faults, or soon after them.
fn late_ms(rng: &mut Rng, world: &Setting) -> u64 {
    rng.u64(1500..world.faults_ms + 4000)
}

/// A person starts a plan in graceful mode.
pub(super) fn start(ms: u64, plan: &str) -> Entry {
    Entry::operator(ms, Op::Start { plan: plan.to_owned(), ungraceful: false, drill: false, queue: true })
}

/// A person starts a plan in graceful mode, and escalates runs a little later.
pub(super) fn escalation(rng: &mut Rng, plan: &str) -> Vec<Entry> {
    let ms = rng.u64(1500..4000);
    let escalate = |ms| Entry::operator(ms, Op::Escalate { pick: rng.u64(..1000), step: false });
    let later = [1000, 2500, 4000].map(|after_ms| ms + after_ms);
    [start(ms, plan)].into_iter().chain(later.map(escalate)).collect()
}

fn random_decision(rng: &mut Rng, kind: usize, plans: &[PlanSketch], regions: &[String]) -> Op {
    let pick = rng.u64(..1000);
    let region = || regions[pick as usize % regions.len()].clone();
    match kind {
        0 => Op::Pause { pick },
        1 | 2 => Op::Resume { pick },
        3 => Op::Cancel { pick, undo: rng.bool() },
        4 => Op::Undo { pick },
        5 => Op::Escalate { pick, step: rng.bool() },
        6 | 7 => {
            let ways = [How::Truthfully, How::Truthfully, How::Succeeded, How::Failed, How::Retry];
            Op::Resolve { pick, how: ways[rng.usize(..5)] }
        }
        8 => Op::Skip { pick },
        9 => Op::Retry { pick },
        10 => Op::Ask { pick },
        11 if rng.u32(..3) == 0 => Op::Decline { pick },
        11 => Op::Approve { pick },
        12 if rng.bool() => Op::Override { pick },
        12 => Op::Finish { pick },
        13 => Op::DeclareLost { region: region(), truly: rng.u32(..3) > 0 },
        14 => Op::Restore { region: region() },
        _ if rng.bool() => {
            Op::SetCapacity { resource: "io".into(), units: [None, Some(1), Some(4)][rng.usize(..3)] }
        }
        _ => Op::Register { plan: plans[rng.usize(..plans.len())].name.clone() },
    }
}
