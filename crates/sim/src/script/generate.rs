//! Generates a script from a seed: the world, its plans, faults, and what people do. Each schedule uses a random
//! selection of all faults, so that each fault is tested in many combinations.

use baton_plan::since::Rules;
use baton_plan::stored::{FIRST, NEWEST};
use fastrand::Rng;

use super::{
    AgentSketch, At, Entry, Op, PlanSketch, Script, ScriptAction, Setting, Trigger, alerts, faults,
    operators, plans, services,
};
use crate::chance::Chance;

/// From this seed on, plans have steps with `lasts`. Tests rely on the scripts of smaller seeds.
const FIRST_SEED_WITH_LASTS: u64 = 1_000_000;
/// From this seed on, some schedules restore a run whose `finally` has acted.
const FIRST_SEED_WITH_FINALLY: u64 = 2_000_000;
/// From this seed on, the cluster begins with the previous version, and a person raises it during the runs.
pub const FIRST_SEED_WITH_UPGRADES: u64 = 3_000_000;
/// From this seed on, the cluster has the newest version and loses a region, and people decide at any moment.
pub const FIRST_SEED_WITH_BUSY_PEOPLE: u64 = 4_000_000;
/// From this seed on, the steps change a service too.
pub const FIRST_SEED_WITH_SERVICES: u64 = 5_000_000;

/// From this cluster version on, a seed has the same script in each. A new version must not move seeds across this line,
/// because tests rely on their scripts.
const FIRST_WITH_ALL_OPERATIONS: u32 = 3;

/// The script of a seed. In one of four, the cluster version is too old for some operations. Of the others, three in four
/// have the newest version.
pub fn generate(seed: u64) -> Script {
    let mut version_rng = Chance::new(seed).rng_for("version");
    let version = if seed >= FIRST_SEED_WITH_BUSY_PEOPLE {
        NEWEST
    } else if seed >= FIRST_SEED_WITH_UPGRADES {
        NEWEST - 1
    } else if version_rng.u32(..4) == 0 {
        version_rng.u32(FIRST..FIRST_WITH_ALL_OPERATIONS)
    } else if version_rng.u32(..4) == 0 {
        version_rng.u32(FIRST_WITH_ALL_OPERATIONS..NEWEST)
    } else {
        NEWEST
    };
    generate_in(version, seed)
}

/// The script of a seed for a cluster of this version.
pub fn generate_in(cluster_version: u32, seed: u64) -> Script {
    let chance = Chance::new(seed);
    let mut rng = chance.rng_for("script");
    let mut world = setting(cluster_version, seed, &mut rng);
    let hurts_agents = !world.only_coordinators;
    let mut regions: Vec<String> = world.agents.iter().map(|agent| agent.region.clone()).collect();
    regions.sort();
    regions.dedup();
    let mut plans = plans::generate(&mut rng, &regions);
    let mut entries = operators::generate(&mut rng, &world, &plans, &regions);
    entries.extend(faults::generate(&mut rng, &world, &regions));
    let mut lease_rng = chance.rng_for("leases");
    if lease_rng.u32(..3) == 0 {
        plans::lengthen_steps(&mut lease_rng, &mut plans);
        entries.extend(faults::lease_faults(&mut lease_rng, &world));
    }
    let mut copy_rng = chance.rng_for("copies");
    // Under the first cluster version, agents cannot tell that their journal is an older copy.
    if copy_rng.u32(..6) == 0 && hurts_agents && Rules::of(cluster_version).detects_old_journals() {
        entries.extend(faults::old_disk_faults(&mut copy_rng, &world));
    } else if copy_rng.u32(..10) == 0 && hurts_agents && Rules::of(cluster_version).records_outages() {
        entries.extend(faults::old_cluster_faults(&mut copy_rng));
    }
    let mut list_rng = chance.rng_for("lists");
    if list_rng.u32(..12) == 0 {
        plans::widen_fan_out(&mut list_rng, &mut plans);
    }
    let mut native_rng = chance.rng_for("natives");
    if native_rng.u32(..4) == 0 {
        plans::make_native(&mut native_rng, &mut plans);
    }
    if seed >= FIRST_SEED_WITH_LASTS && Rules::of(cluster_version).has_lasting_steps() {
        plans::make_lasting(&mut chance.rng_for("lasts"), &mut plans);
    }
    let mut isolation_rng = chance.rng_for("isolation");
    if (isolation_rng.u32(..5) == 0 || seed >= FIRST_SEED_WITH_BUSY_PEOPLE)
        && regions.len() > 1
        && Rules::of(cluster_version).has_placement()
        && hurts_agents
    {
        let sides = pick_failover_regions(&mut isolation_rng, &regions);
        let has_own_isolations = Rules::of(cluster_version).scopes_isolations();
        plans::add_isolation(&mut isolation_rng, &mut plans, sides, has_own_isolations);
        entries.extend(faults::silence_faults(&mut isolation_rng, &world, &regions));
    }
    let mut restart_rng = chance.rng_for("restarts");
    if !plans.iter().any(PlanSketch::can_isolate)
        && restart_rng.u32(..12) == 0
        && Rules::of(cluster_version).doubts_silence()
        && hurts_agents
        && world.members <= world.agents.len()
    {
        // The first agents decide where coordinators are, so this region has none.
        let alone = AgentSketch { region: "south".into(), slots: 4, fast_ppm: 0 };
        world.agents.extend(std::iter::repeat_n(alone, restart_rng.usize(1..3)));
        let regions = ["south".to_owned(), regions[0].clone()];
        let sides = pick_failover_regions(&mut restart_rng, &regions);
        plans::add_isolation(&mut restart_rng, &mut plans, sides, true);
        plans::use_region(&mut plans, "south");
        entries.retain(|entry| matches!(entry.act, ScriptAction::Operator(_)));
        entries.extend(faults::agent_restarts(&mut restart_rng, &world, &regions[0]));
    }
    let mut team_rng = chance.rng_for("teams");
    if !plans.iter().any(PlanSketch::can_isolate)
        && team_rng.u32(..12) == 0
        && regions.len() > 1
        && Rules::of(cluster_version).scopes_isolations()
        && hurts_agents
    {
        let (from, to) = pick_failover_regions(&mut team_rng, &regions);
        plans::add_isolation(&mut team_rng, &mut plans, (from, to), true);
        plans::use_region(&mut plans, from);
        let own = plans::last_top_level(&mut plans).map(|plan| plan.name.clone()).unwrap_or_default();
        plans.push(plans::other_team_plan(from));
        // An isolation takes its time, and other faults would often prevent it.
        world.faults_ms = 30_000;
        entries = faults::two_team_faults(&mut team_rng, &world, &own, from);
    }
    let mut mode_rng = chance.rng_for("modes");
    if mode_rng.u32(..12) == 0 && Rules::of(cluster_version).follows_mode() {
        plans::add_mode_dependent_steps(&mut mode_rng, &mut plans, &regions[0]);
        let own = plans::last_top_level(&mut plans).map(|plan| plan.name.clone()).unwrap_or_default();
        entries.extend(operators::escalation(&mut mode_rng, &own));
    }
    let mut alert_rng = chance.rng_for("alerts");
    if alert_rng.u32(..8) == 0 && Rules::of(cluster_version).has_lasting_conditions() {
        let (plan, signals) = alerts::generate(&mut alert_rng, &world, &regions);
        plans.push(plan);
        entries.extend(signals);
    }
    let mut finally_rng = chance.rng_for("finally");
    if (FIRST_SEED_WITH_FINALLY..FIRST_SEED_WITH_BUSY_PEOPLE).contains(&seed)
        && finally_rng.u32(..6) == 0
        && Rules::of(cluster_version).reconciles_finally()
        && hurts_agents
    {
        let plan = plans::plan_with_finally(&mut finally_rng, &regions[0]);
        // Other faults would delay the run. A decision could make it end twice, and `finally` follows each end.
        entries.retain(|entry| matches!(entry.act, ScriptAction::Operator(Op::Start { .. })));
        entries.extend(faults::lost_end_faults(&mut finally_rng, &plan.name));
        plans.push(plan);
        world.faults_ms = 15_000;
    }
    if seed >= FIRST_SEED_WITH_SERVICES {
        entries.push(services::generate(&mut chance.rng_for("services"), &mut plans));
    }
    if seed >= FIRST_SEED_WITH_BUSY_PEOPLE {
        let own = plans::last_top_level(&mut plans).map(|plan| plan.name.clone()).unwrap_or_default();
        entries.extend(operators::busy_people(&mut chance.rng_for("people"), &world, &own));
    } else if seed >= FIRST_SEED_WITH_UPGRADES {
        let at = At::Nth(Trigger::Granted, chance.rng_for("upgrades").u32(1..12));
        entries.push(Entry { at, act: ScriptAction::Operator(Op::Upgrade) });
    }
    entries.sort_by_key(|entry| match entry.at {
        At::Ms(ms) => (1, ms),
        At::Nth(_, nth) => (0, u64::from(nth)),
    });
    Script { world, plans, entries }
}

/// Picks the region to leave and the region to move to.
fn pick_failover_regions<'a>(rng: &mut Rng, regions: &'a [String]) -> (&'a str, &'a str) {
    let from = rng.usize(..regions.len());
    (&regions[from], &regions[(from + 1) % regions.len()])
}

fn setting(cluster_version: u32, seed: u64, rng: &mut Rng) -> Setting {
    let regions = &["west", "east", "north"][..rng.usize(1..=3)];
    let agents = (0..rng.usize(regions.len()..=regions.len() + 2)).map(|number| AgentSketch {
        region: regions[number % regions.len()].into(),
        slots: rng.u32(1..5),
        fast_ppm: rng.i64(-10_000..10_000),
    });
    Setting {
        seed,
        cluster_version,
        agents: agents.collect(),
        members: if rng.u32(..4) == 0 { 5 } else { 3 },
        delay_ms: [5, 20, 80][rng.usize(..3)],
        reorder: rng.bool(),
        duplicates: [0, 0, 5, 20][rng.usize(..4)],
        drops: [0, 0, 2, 10][rng.usize(..4)],
        sync_ms: [3, 20, 120][rng.usize(..3)],
        cannot_tell: [0, 10, 30][rng.usize(..3)],
        failures: [0, 10, 30][rng.usize(..3)],
        faults_ms: rng.u64(8..30) * 1000,
        only_coordinators: rng.u32(..6) == 0,
    }
}
