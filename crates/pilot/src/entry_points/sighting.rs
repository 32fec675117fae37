//! Turns one answer about an entry point into its observation.

use std::collections::BTreeMap;

use baton_engine::managed::{Observation, Standing, Target};
use baton_engine::services::ManagedService;
use baton_plan::duration;
use baton_plan::managed::ManagedSide;

use super::PoolerOrder;

const MAX_TTL_MS: u64 = 604_800_000;
const MAX_TEXT_CHARS: usize = 400;
/// An agent notices after this time that a balancer has stopped asking.
const BALANCER_SILENCE_MS: u64 = 2000;

type Outputs = BTreeMap<String, String>;

/// One look at an entry point.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sighting {
    /// `None` if the look does not show it.
    target: Option<Target>,
    is_split: bool,
    /// If the target is new, it has been so for this long.
    ago_ms: u64,
    ttl_ms: Option<u64>,
    standing: Standing,
}

fn shortened(text: &str) -> String {
    text.chars().filter(|sign| !sign.is_control()).take(MAX_TEXT_CHARS).collect()
}

/// The side that a word names by its region, its host or both parts of its address. The primary comes first.
fn find_side<'a>(service: &ManagedService<'a>, word: &str) -> Option<&'a str> {
    let is_named = |side: &&ManagedSide| {
        let (host, port) = (side.value("host"), side.value("port"));
        let names = [&side.region, host, &format!("{host}:{port}")]
            .map(|name| name.trim_end_matches('.').to_lowercase());
        !word.is_empty() && names.contains(&word.trim_end_matches('.').to_lowercase())
    };
    let named = service
        .file
        .sides
        .iter()
        .filter_map(|side| service.server(&side.region))
        .filter(is_named)
        .map(|side| side.region.as_str());
    named.min_by_key(|region| service.primary() != Some(region))
}

fn target_of(side: Option<&str>) -> Option<Target> {
    Some(side.map_or(Target::Nowhere, |region| Target::Side(region.to_owned())))
}

impl Sighting {
    /// The look has failed for this reason.
    pub fn failed(why: &str) -> Sighting {
        Sighting { standing: Standing::Unobserved(shortened(why)), ..Sighting::default() }
    }

    /// The outputs of a pooler's verb. The failure of an agent of release 0.7 says nothing about its pooler.
    pub fn of_pooler(service: &ManagedService<'_>, order: &PoolerOrder, said: &Outputs) -> Sighting {
        let Some(why) = said.get("failure") else {
            let (side, standing) = match order {
                PoolerOrder::Hold(id) if said.contains_key("held") => (None, Standing::Held(*id)),
                PoolerOrder::Hold(id) => (None, Standing::Draining(*id)),
                PoolerOrder::Point { region, .. } | PoolerOrder::Expect(region) => {
                    (Some(Target::Side(region.clone())), Standing::Obedient)
                }
            };
            let ago_ms = said.get("changed-ms-ago").and_then(|ms| ms.parse().ok()).unwrap_or(0);
            return Sighting { target: side, ago_ms, standing, ..Sighting::default() };
        };
        let target = said.get("target").and_then(|server| target_of(find_side(service, server)));
        let standing = match target {
            _ if said.contains_key("stuck") => Standing::Stuck,
            Some(_) => Standing::Faulty,
            None => Standing::Unobserved,
        };
        let ago_ms = service.file.interval_ms / 2;
        Sighting { target, ago_ms, standing: standing(shortened(why)), ..Sighting::default() }
    }

    /// The outputs of `locate`.
    pub fn of_route(service: &ManagedService<'_>, said: &Outputs) -> Sighting {
        let Some(list) = said.get("target") else {
            return Sighting::failed(
                "`locate` has no output `target`, which must be empty if it leads nowhere",
            );
        };
        let words = Vec::from_iter(list.split([',', ' ', '\n']).filter(|word| !word.is_empty()));
        let ttl_ms = match said.get("ttl").map_or("", |text| text.trim()) {
            "" => Ok(0),
            text => text.parse::<u32>().map(|seconds| u64::from(seconds) * 1000).or(duration::parse(text)),
        };
        let Ok(ttl_ms) = ttl_ms else {
            return Sighting::failed("the `ttl` of `locate` is neither a number of seconds nor a duration");
        };
        if list.contains(|sign: char| !sign.is_alphanumeric() && !"._-:/[]\", \n".contains(sign)) {
            return Sighting::failed(&format!("the `target` of `locate` is no address: {list}"));
        }
        let sides = Vec::from_iter(words.iter().map(|word| find_side(service, word)));
        let side = sides.iter().copied().flatten().min_by_key(|region| service.primary() != Some(region));
        let is_split = sides.iter().any(|other| *other != side);
        let text = |name: &str| said.get(name).filter(|text| !text.is_empty()).map(|text| shortened(text));
        let standing = match (text("problem"), text("warning")) {
            (Some(why), _) => Standing::Stuck(why),
            (_, Some(why)) => Standing::Faulty(why),
            _ if words.is_empty() => Standing::Faulty("it leads nowhere".to_owned()),
            _ if is_split || side.is_none() => {
                Standing::Faulty(shortened(&format!("it leads to {}", words.join(" and "))))
            }
            _ => Standing::Obedient,
        };
        // Baton looks at once after its own change.
        let ago_ms = if side == service.primary() { 0 } else { service.file.interval_ms / 2 };
        Sighting { target: target_of(side), is_split, ago_ms, ttl_ms: Some(MAX_TTL_MS.min(ttl_ms)), standing }
    }

    /// The sides about which a balancer asks, each with whether it should get clients. A `fault` says why it gets none.
    pub fn of_balancer(
        service: &ManagedService<'_>,
        asked: &BTreeMap<String, bool>,
        fault: &str,
    ) -> Sighting {
        if !fault.is_empty() {
            let (ago_ms, standing) = (BALANCER_SILENCE_MS, Standing::Faulty(shortened(fault)));
            return Sighting { target: target_of(None), ago_ms, standing, ..Sighting::default() };
        }
        let mut regions = service.file.sides.iter().map(|side| &side.region);
        let side = regions.clone().find(|region| asked.get(*region) == Some(&true));
        let (ago_ms, standing) =
            match regions.find(|region| service.may_take_over(region) && !asked.contains_key(*region)) {
                _ if asked.is_empty() => (BALANCER_SILENCE_MS, Standing::Faulty(
                    "HAProxy has stopped asking its agent. If it is gone for good, restart that agent without `--agent-check`, or apply a changed file".to_owned(),
                )),
                Some(region) => (0, Standing::Stuck(format!(
                    "HAProxy does not ask about {region}; add the lines of `baton service connect {} --for haproxy`",
                    service.name
                ))),
                None => (0, Standing::Obedient),
            };
        Sighting { target: target_of(side.map(String::as_str)), ago_ms, standing, ..Sighting::default() }
    }

    /// The side that an agent names to the clients of Sentinel.
    pub fn of_sentinel(side: &str) -> Sighting {
        Sighting { target: target_of(Some(side)), standing: Standing::Obedient, ..Sighting::default() }
    }

    /// The observation that follows this one.
    pub fn after(self, earlier: &Observation, now_ms: u64) -> Observation {
        let Some(target) = self.target else {
            return Observation { standing: self.standing, ..earlier.clone() };
        };
        // A pooler that was dead has led to its server for longer than it has served.
        let ago_ms = if earlier.target == Target::Nowhere { 0 } else { self.ago_ms };
        let forgotten_ms = earlier.remembered_ms.max(now_ms.saturating_sub(ago_ms) + earlier.ttl_ms);
        let is_same = (&target, self.is_split) == (&earlier.target, earlier.is_split);
        let ttl_ms = self.ttl_ms.unwrap_or(earlier.ttl_ms);
        Observation {
            target,
            is_split: self.is_split,
            since_ms: if is_same { earlier.since_ms } else { forgotten_ms },
            ttl_ms,
            remembered_ms: if ttl_ms < earlier.ttl_ms { forgotten_ms } else { earlier.remembered_ms },
            standing: self.standing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_remember_an_answer_for_the_ttl_that_it_had() {
        let see =
            |side: &str, ttl_s: u64| Sighting { ttl_ms: Some(ttl_s * 1000), ..Sighting::of_sentinel(side) };
        let long = see("east", 3600).after(&Observation::default(), 0);
        let lowered = see("east", 5).after(&long, 10_000);
        assert_eq!(lowered.since_ms, 0);
        assert_eq!(see("west", 5).after(&lowered, 20_000).since_ms, 3_610_000);
        assert_eq!(see("west", 5).after(&lowered, 4_000_000).since_ms, 4_005_000);
    }
}
