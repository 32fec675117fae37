//! Has the canaries of services and drills sent, and proposes what the pilot makes of their reports.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api as api;
use baton_engine::effect::{Purpose, Query};
use baton_engine::{Command, State};
use baton_plan::automation::Kind;
use baton_plan::canary::Canary;
use baton_plan::params::ParamScope;
use baton_plan::service::Service;
use futures::future::join_all;
use tokio::time::sleep;

use super::canaries::Version;
use super::pace::Pace;
use super::term::LeaderTerm;
use crate::grpc::convert;

const ROUND_INTERVAL: Duration = Duration::from_millis(200);
const MAX_ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// The leader rests for this many times as long as a round took.
const REST_FACTOR: u32 = 40;
/// The requests of a drill enter the log this often.
const TRACE_INTERVAL_MS: u64 = 900;
/// The canary of a drill has this name, followed by its run. No service can have it.
const DRILL_PREFIX: &str = "run:";

/// Watches the clients of all services and drills while this coordinator leads.
pub(super) async fn follow(term: &LeaderTerm) {
    let term_began_ms = term.clock.now().time_ms;
    let mut pace = Pace::default();
    loop {
        let commands = pace.run(|| term.cluster.read(|state| round(term, state, term_began_ms)));
        // What is not recorded is still news in the next round.
        join_all(commands.into_iter().map(|command| term.proposer.propose(command))).await;
        sleep(pace.rest(REST_FACTOR, ROUND_INTERVAL, MAX_ROUND_INTERVAL)).await;
    }
}

fn round(term: &LeaderTerm, state: &State, term_began_ms: u64) -> Vec<Command> {
    let (mut commands, now) = (Vec::new(), term.clock.now());
    if !state.rules().watches_clients() {
        return commands;
    }
    let has_canaries = state.automations.services().any(|service| service.canary.is_some())
        || state.drill_canaries().next().is_some();
    let agents = if has_canaries { able_agents(term, state) } else { BTreeMap::new() };
    let mut wanted = BTreeMap::<&str, BTreeMap<String, Version>>::new();
    for name in state.service_names() {
        let senders = baton_pilot::senders(state, name, &agents);
        let Some((_, record)) = state.service(name) else { continue };
        let (sides, revision) = (record.canary_sides(), record.clients().revision);
        let clusters = record
            .managed()
            .into_iter()
            .flat_map(|own| own.sides.keys().filter_map(|side| own.cluster(side)));
        let leaders = clusters.map(|cluster| cluster.leader.clone());
        for (_, agent) in &senders {
            let file = state.automations.by_name().get(&(Kind::Service, name.to_owned()));
            let version = (
                file.map_or(0, |file| file.at.index),
                sides.iter().map(|side| (*side).to_owned()).chain(leaders.clone()).collect(),
            );
            wanted.entry(agent).or_default().insert(name.to_owned(), version);
        }
        let samples =
            senders.iter().filter_map(|sender| term.canaries.sample((name, revision), *sender, &sides, now));
        let samples = Vec::from_iter(samples);
        let news = baton_pilot::client_news(
            state,
            name,
            (&samples, samples.len() == senders.len()),
            term_began_ms,
            now,
        );
        commands.extend(news.map(|news| Command::RecordClients { service: name.to_owned(), revision, news }));
    }
    for (run, canary) in state.drill_canaries() {
        let name = format!("{DRILL_PREFIX}{run}");
        for sender in &canary.file.from {
            let Some(agent) = agents.get(sender.as_str()).and_then(|all| all.first()) else { continue };
            wanted.entry(agent).or_default().insert(name.clone(), Version::default());
            let due_ms = canary.traces.get(sender).map_or(0, |known| known.at.time_ms + TRACE_INTERVAL_MS);
            let sample = term.canaries.sample((&name, 0), (sender, agent), &[], now);
            let trace = sample.map(|sample| sample.trace).filter(|trace| trace.at.time_ms >= due_ms);
            commands.extend(trace.map(|trace| Command::RecordTrace {
                run: run.to_owned(),
                sender: sender.clone(),
                trace,
            }));
        }
    }
    term.canaries.assign(&wanted, |agent, name| {
        let sender = &state.agents.by_name.get(agent)?.join.region;
        match name.strip_prefix(DRILL_PREFIX) {
            Some(run) => encode_drill(state, name, run, sender),
            None => encode_service(state, name, sender),
        }
    });
    commands
}

/// The live agents that can send a canary, by region.
fn able_agents<'a>(term: &LeaderTerm, state: &'a State) -> BTreeMap<&'a str, Vec<&'a str>> {
    let mut agents = BTreeMap::<&str, Vec<&str>>::new();
    for (name, agent) in &state.agents.by_name {
        if agent.live && !term.canaries.is_too_old(name) {
            agents.entry(&agent.join.region).or_default().push(name);
        }
    }
    agents
}

/// An agent of another region whose canary succeeds, and the query with which it logs in to a copy. A user's command cannot be told not to write.
pub(super) fn login_query(
    term: &LeaderTerm,
    state: &State,
    name: &str,
    region: &str,
) -> Option<(String, Query)> {
    let (service, record) = state.service(name)?;
    let canary @ Canary { request, .. } = service.canary.as_deref()?;
    let can_only_connect =
        canary.is_sent_by_driver() || matches!(request.command, baton_plan::plan::Command::Native(_));
    if record.canary_sides().contains(&region) || !can_only_connect {
        return None;
    }
    let fails = |sender: &str| {
        record.clients().results.iter().any(|result| result.sender == sender && result.failure.is_some())
    };
    let senders = baton_pilot::senders(state, name, &able_agents(term, state));
    let (sender, agent) = senders.into_iter().find(|(sender, _)| *sender != region && !fails(sender))?;
    Some((agent.to_owned(), query_to(state, service, sender, region, Purpose::Connect)?))
}

/// An agent whose canary has succeeded before, and its request to a spare. The spare's own region comes last.
pub(super) fn spare_query(
    term: &LeaderTerm,
    state: &State,
    name: &str,
    region: &str,
) -> Option<(String, Query)> {
    let (service, record) =
        state.service(name).filter(|(_, record)| !record.canary_sides().contains(&region))?;
    let clients = record.clients();
    let fails =
        |sender: &str| clients.results.iter().any(|one| one.sender == sender && one.failure.is_some());
    let senders = baton_pilot::senders(state, name, &able_agents(term, state)).into_iter();
    let proven = senders.filter(|(sender, _)| clients.worked.contains_key(*sender));
    let (sender, agent) = proven.min_by_key(|(sender, _)| (fails(sender), *sender == region))?;
    Some((agent.to_owned(), query_to(state, service, sender, region, Purpose::Perform)?))
}

fn query_to(state: &State, service: &Service, sender: &str, region: &str, purpose: Purpose) -> Option<Query> {
    let mut values = state.managed(&service.about.name, state.stamp)?.server(region)?.values.clone();
    values.insert("region".to_owned(), region.to_owned());
    query(service.canary.as_deref()?, purpose, Canary::params(sender, "", values))
}

fn encode_service(state: &State, name: &str, sender: &str) -> Option<api::Canary> {
    let (service, record) = state.service(name)?;
    let (canary, wanted) = (service.canary.as_deref()?, record.canary_sides());
    let managed = state.managed(name, state.stamp);
    let sides = Vec::from_iter(service.regions.iter().filter_map(|region| managed.as_ref()?.server(region)));
    let target = |region: &&str| {
        let mut values = sides
            .iter()
            .find(|side| side.region == *region)
            .map(|side| side.values.clone())
            .unwrap_or_default();
        values.insert("region".to_owned(), (*region).to_owned());
        Some(((*region).to_owned(), request(canary, Canary::params(sender, "", values))?))
    };
    let successors = sides.iter().filter(|side| !wanted.contains(&side.region.as_str())).filter_map(|side| {
        let (host, port) = side.address()?;
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        Some((side.region.clone(), address))
    });
    let targets = wanted.iter().map(target).collect::<Option<_>>()?;
    let revision = record.clients().revision;
    Some(api::Canary { targets, revision, successors: successors.collect(), ..head(canary, name, sender) })
}

fn encode_drill(state: &State, name: &str, run: &str, sender: &str) -> Option<api::Canary> {
    let canary = &state.runs.get(run)?.drill_checks.as_ref()?.canary()?.file;
    let target = |target: &String| {
        Some((target.clone(), request(canary, Canary::params(sender, target, BTreeMap::new()))?))
    };
    let targets = canary.targets.iter().map(target).collect::<Option<_>>()?;
    Some(api::Canary { targets, is_drill: true, ..head(canary, name, sender) })
}

fn head(canary: &Canary, name: &str, sender: &str) -> api::Canary {
    let (name, sender) = (name.to_owned(), sender.to_owned());
    api::Canary { name, sender, interval_ms: canary.interval_ms, ..api::Canary::default() }
}

fn request(canary: &Canary, params: BTreeMap<String, String>) -> Option<api::Query> {
    Some(convert::wire_query(0, &query(canary, Purpose::Perform, params)?))
}

fn query(canary: &Canary, purpose: Purpose, params: BTreeMap<String, String>) -> Option<Query> {
    let fill = |text: &baton_plan::reference::Template| text.render(&ParamScope(&params));
    let mut query = Query::new(&canary.request.command, purpose, canary.request.timeout_ms, fill).ok()?;
    // The commands of a service have these variables too.
    let shared = ["region", "host", "port"].into_iter();
    let shared =
        shared.filter_map(|name| Some((format!("BATON_{}", name.to_uppercase()), params.get(name)?.clone())));
    query.environment.extend(shared);
    Some(query.with_params(params))
}
