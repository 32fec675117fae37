//! Networks are cut, in both directions or in one.

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, Span, TestContext, Trigger};
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger, hold_ms: Span, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Partition, when, hold_ms, rows }
}

/// Longer than a lease.
const LONG: Span = (1800, 2600);
const SHORT: Span = (700, 1500);
const RUNNING: Trigger = Trigger::Attempt(Stage::Executing);
const GRANTED: Trigger = Trigger::Attempt(Stage::Granted);

pub(crate) const CARDS: &[Fault] = &[
    card("partition/halves", Trigger::Now, SHORT, &[]),
    card("partition/leader-alone", Trigger::Starting, SHORT, &["P04"]),
    card("partition/leader-with-one", RUNNING, SHORT, &["P04"]),
    card("partition/leader-mute", RUNNING, SHORT, &[]),
    card("partition/leader-deaf", RUNNING, SHORT, &[]),
    card("partition/bridge", Trigger::Now, SHORT, &["P05"]),
    card("partition/ring", Trigger::Now, SHORT, &["P05"]),
    card("partition/agent-hears-nothing", RUNNING, LONG, &["P01"]),
    card("partition/agent-says-nothing", RUNNING, LONG, &["P02"]),
    card("partition/agent-says-nothing/granted", GRANTED, LONG, &["P02"]),
    card("partition/agent-alone", RUNNING, LONG, &["P03"]),
    card("partition/agent-from-leader", RUNNING, LONG, &["P03"]),
    card("partition/region", RUNNING, LONG, &["G01", "G02"]),
    card("partition/leaders-region", RUNNING, LONG, &["G03", "P04"]),
];

type Pairs = Vec<(String, String)>;

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    if context.cluster.network.is_none() {
        return Ok(Outcome::Skipped("the network is the machine's own: it needs namespaces".into()));
    }
    let pairs = pairs(context, card.name).await?;
    let network = context.cluster.network.as_ref().expect("it was there a moment ago");
    network.cut(&pairs)?;
    context.repairs.push(Repair::Connect);
    let shown: Vec<_> = pairs.iter().map(|(from, to)| format!("{from}>{to}")).collect();
    Ok(Outcome::Installed(shown.join(" ")))
}

async fn pairs(context: &mut TestContext, name: &str) -> anyhow::Result<Pairs> {
    let members = context.members();
    let everyone = context.cluster.names();
    let leader = [context.leader().await?];
    let others = without(&members, &leader);
    if name.starts_with("partition/leader") {
        context.start_takeover_timer(&leader[0]);
    }
    Ok(match name {
        "partition/halves" => cut_off(&context.majority(), &members),
        "partition/leader-alone" => cut_off(&leader, &everyone),
        "partition/leader-with-one" => cut_off(&[leader[0].clone(), others[0].clone()], &members),
        "partition/leader-mute" => one_way(&leader, &others),
        "partition/leader-deaf" => one_way(&others, &leader),
        // Two halves that are connected only through one node in the middle.
        "partition/bridge" => both_ways(&members[..2], &members[3..]),
        // Each node receives only from the next two.
        "partition/ring" => ring(&members),
        "partition/agent-hears-nothing" => one_way(&members, &[context.agent()?]),
        "partition/agent-says-nothing" | "partition/agent-says-nothing/granted" => {
            one_way(&[context.agent()?], &members)
        }
        "partition/agent-from-leader" => both_ways(&[context.agent()?], &leader),
        "partition/agent-alone" => both_ways(&[context.agent()?], &members),
        "partition/region" => {
            let agent = context.agent()?;
            cut_off(&context.cluster.region(&context.cluster.node(&agent).region), &everyone)
        }
        _ => cut_off(&context.cluster.region(&context.cluster.node(&leader[0]).region), &everyone),
    })
}

pub(super) fn one_way(from: &[String], to: &[String]) -> Pairs {
    from.iter().flat_map(|from| to.iter().map(move |to| (from.clone(), to.clone()))).collect()
}

pub(super) fn both_ways(here: &[String], there: &[String]) -> Pairs {
    [one_way(here, there), one_way(there, here)].concat()
}

/// Separates some nodes from the rest of `all`.
fn cut_off(some: &[String], all: &[String]) -> Pairs {
    both_ways(some, &without(all, some))
}

fn ring(members: &[String]) -> Pairs {
    let count = members.len();
    let apart = |from: usize, to: usize| {
        let steps = (to + count - from) % count;
        steps > 1 && steps < count - 1
    };
    let pairs = (0..count).flat_map(|from| (0..count).map(move |to| (from, to)));
    let pairs = pairs.filter(|(from, to)| apart(*from, *to));
    pairs.map(|(from, to)| (members[from].clone(), members[to].clone())).collect()
}

fn without(all: &[String], some: &[String]) -> Vec<String> {
    all.iter().filter(|name| !some.contains(name)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_leaves_everyone_two_neighbours() {
        let members: Vec<String> = (1..=5).map(|id| format!("c{id}")).collect();
        let pairs = ring(&members);
        assert_eq!(pairs.len(), 10);
        assert!(pairs.contains(&("c1".into(), "c3".into())) && !pairs.contains(&("c1".into(), "c2".into())));
        assert!(!pairs.contains(&("c1".into(), "c5".into())));
    }
}
