//! Chooses the faults of a schedule. They happen at fixed times, or at the points in a step's life where they matter.

use std::ops::Range;

use fastrand::Rng;

use super::{At, CutDirection, Entry, ScriptAction, Setting, Trigger, Who, operators};

const TRIGGERS: [Trigger; 14] = [
    Trigger::Proposed,
    Trigger::Granted,
    Trigger::Assigned,
    Trigger::Begun,
    Trigger::Starting,
    Trigger::Started,
    Trigger::Checked,
    Trigger::Executing,
    Trigger::Acted,
    Trigger::Exited,
    Trigger::Finished,
    Trigger::Reported,
    Trigger::Recorded,
    Trigger::Asked,
];

/// The number of kinds of faults. The first `COORDINATOR_KINDS` of them do not affect agents.
const KINDS: usize = 20;
const COORDINATOR_KINDS: usize = 7;

pub(super) fn generate(rng: &mut Rng, world: &Setting, regions: &[String]) -> Vec<Entry> {
    let most = if world.only_coordinators { COORDINATOR_KINDS } else { KINDS };
    let kinds: Vec<usize> = (0..most).filter(|_| rng.u32(..3) == 0).collect();
    if kinds.is_empty() {
        return Vec::new();
    }
    let count = rng.usize(1..18);
    let entry = |rng: &mut Rng| {
        let at = match rng.u32(..3) {
            0 => At::Ms(rng.u64(500..world.faults_ms)),
            _ => random_moment(rng, 1..7),
        };
        let kind = kinds[rng.usize(..kinds.len())];
        Entry { at, act: random_fault(rng, kind, world, regions) }
    };
    (0..count).map(|_| entry(rng)).collect()
}

/// Faults that let leases expire while long steps run, or just before a step starts. An agent or a leader is cut off,
/// or a host is frozen, for longer than a lease.
pub(super) fn lease_faults(rng: &mut Rng, world: &Setting) -> Vec<Entry> {
    let at = At::Nth(Trigger::Executing, rng.u32(1..4));
    let ms = rng.u64(9000..16_000);
    let entry = |act: ScriptAction| Entry { at, act };
    if world.only_coordinators || rng.bool() {
        let mut entries = vec![entry(ScriptAction::IsolateLeader { ms, one_way: false })];
        if !world.only_coordinators {
            // An agent that restarts must search for a leader, and may find another one than those that stayed.
            let who = Who::Place(rng.usize(..world.agents.len()));
            entries.push(entry(ScriptAction::KillAgent { who, ms: rng.u64(1000..3000) }));
        }
        return entries;
    }
    if rng.bool() {
        let at = At::Nth(Trigger::Started, rng.u32(1..4));
        return vec![Entry { at, act: ScriptAction::FreezeHost { who: Who::Concerned, ms } }];
    }
    let way = if rng.bool() { CutDirection::Both } else { CutDirection::Up };
    vec![entry(ScriptAction::CutAgent { who: Who::Concerned, way, member: None, ms })]
}

/// A region falls silent once or several times: it is gone, or only cut off.
pub(super) fn silence_faults(rng: &mut Rng, world: &Setting, regions: &[String]) -> Vec<Entry> {
    let region = &regions[rng.usize(..regions.len())];
    let mut entries = Vec::new();
    for _ in 0..rng.u32(1..4) {
        let (at, ms) = (At::Ms(rng.u64(500..world.faults_ms)), rng.u64(1000..15_000));
        if rng.bool() {
            entries.push(Entry { at, act: ScriptAction::RegionDown { region: region.clone(), ms } });
            continue;
        }
        entries.extend(cut_off(world, region, at, ms));
    }
    entries
}

/// A region is cut off while a step of one team is under way there, and another team wants to leave it.
pub(super) fn two_team_faults(rng: &mut Rng, world: &Setting, plan: &str, region: &str) -> Vec<Entry> {
    let ms = rng.u64(2500..5000);
    let cut_ms = ms + rng.u64(500..1500);
    let starts = [operators::start(ms, "beside"), operators::start(cut_ms + rng.u64(..500), plan)];
    let cut = cut_off(world, region, At::Ms(cut_ms), rng.u64(15_000..25_000));
    starts.into_iter().chain(cut).collect()
}

fn cut_off(world: &Setting, region: &str, at: At, ms: u64) -> Vec<Entry> {
    let mut acts = Vec::new();
    for member in (0..world.members).filter(|one| world.agents[one % world.agents.len()].region == region) {
        for other in (0..world.members).filter(|other| *other != member) {
            acts.push(ScriptAction::CutMembers { from: member, to: other, ms });
            acts.push(ScriptAction::CutMembers { from: other, to: member, ms });
        }
    }
    let cut = |who| ScriptAction::CutAgent { who, way: CutDirection::Both, member: None, ms };
    acts.extend(places_in(world, region).map(cut));
    acts.into_iter().map(|act| Entry { at, act }).collect()
}

/// People restart all agents of a region, and nothing fails.
pub(super) fn agent_restarts(rng: &mut Rng, world: &Setting, region: &str) -> Vec<Entry> {
    let at = At::Ms(rng.u64(1000..world.faults_ms));
    let stop = |who| Entry { at, act: ScriptAction::StopAgent { who, ms: rng.u64(8000..20_000) } };
    places_in(world, region).map(stop).collect()
}

fn places_in(world: &Setting, region: &str) -> impl Iterator<Item = Who> {
    (0..world.agents.len()).filter(move |place| world.agents[*place].region == region).map(Who::Place)
}

/// Restores a host from an older copy of its disk, at a moment when the copy knows least about the attempts that have
/// begun.
pub(super) fn old_disk_faults(rng: &mut Rng, world: &Setting) -> Vec<Entry> {
    let who = Who::Place(rng.usize(..world.agents.len()));
    let (copied, put_back) = (random_moment(rng, 1..4), random_moment(rng, 4..12));
    copy_and_put_back(who, copied, put_back, rng.u64(50..6000))
}

/// Puts all machines back to copies from before some steps were done.
pub(super) fn old_cluster_faults(rng: &mut Rng) -> Vec<Entry> {
    let (copied, put_back) = (random_moment(rng, 2..5), random_moment(rng, 5..12));
    copy_and_put_back(Who::All, copied, put_back, rng.u64(1000..4000))
}

/// Starts a short plan, and puts all machines back to copies from its run when that has probably ended.
pub(super) fn lost_end_faults(rng: &mut Rng, plan: &str) -> Vec<Entry> {
    let (copied, put_back) = (At::Ms(rng.u64(3000..5500)), At::Ms(rng.u64(6000..10_000)));
    let mut entries = copy_and_put_back(Who::All, copied, put_back, rng.u64(1000..4000));
    entries.push(operators::start(2500, plan));
    entries
}

fn copy_and_put_back(who: Who, copied: At, put_back: At, ms: u64) -> Vec<Entry> {
    let copy = Entry { at: copied, act: ScriptAction::CopyDisk { who } };
    vec![copy, Entry { at: put_back, act: ScriptAction::PutBack { who, ms } }]
}

/// One of these occurrences of any trigger.
fn random_moment(rng: &mut Rng, nth: Range<u32>) -> At {
    At::Nth(TRIGGERS[rng.usize(..TRIGGERS.len())], rng.u32(nth))
}

fn random_fault(rng: &mut Rng, kind: usize, world: &Setting, regions: &[String]) -> ScriptAction {
    let ms = match rng.u32(..3) {
        0 => rng.u64(50..800),
        1 => rng.u64(800..5000),
        _ => rng.u64(5000..14_000),
    };
    let who = match rng.u32(..3) {
        0 => Who::Place(rng.usize(..world.agents.len())),
        _ => Who::Concerned,
    };
    let member = rng.usize(..world.members);
    let pick = rng.u64(..1000);
    match kind {
        0 => ScriptAction::KillLeader { ms },
        1 => ScriptAction::FreezeLeader { ms },
        2 => ScriptAction::KillMember { member, ms },
        3 => ScriptAction::KillAllMembers { ms: ms.min(3000) },
        4 => ScriptAction::IsolateLeader { ms, one_way: rng.bool() },
        5 => ScriptAction::CutMembers { from: member, to: rng.usize(..world.members), ms },
        6 => {
            let hour = 3_600_000;
            let member = rng.bool().then_some(member);
            ScriptAction::WallJump { member, ms: if rng.bool() { hour } else { -hour } }
        }
        7 => ScriptAction::KillAgent { who, ms: ms.min(6000) },
        8 => ScriptAction::FreezeAgent { who, ms },
        9 => ScriptAction::FreezeHost { who, ms },
        10 => ScriptAction::FreezeAttempt { who, pick, ms },
        11 => ScriptAction::Reboot { who, ms: ms.min(6000) },
        12 => ScriptAction::LoseFolder { who, ms: ms.min(6000) },
        13 => ScriptAction::LoseJournal { who, ms: ms.min(6000) },
        14 => ScriptAction::CloneFolder { who, same_machine: rng.bool(), ms },
        15 => ScriptAction::KillSupervisor { who, pick, orphan: rng.bool() },
        16 => ScriptAction::KillChild { who, pick },
        17 => ScriptAction::CutAgent { who, way: random_direction(rng), member: None, ms },
        18 => ScriptAction::CutAgent { who, way: random_direction(rng), member: Some(member), ms },
        _ => ScriptAction::RegionDown { region: regions[rng.usize(..regions.len())].clone(), ms },
    }
}

fn random_direction(rng: &mut Rng) -> CutDirection {
    [CutDirection::Up, CutDirection::Down, CutDirection::Both][rng.usize(..3)]
}
