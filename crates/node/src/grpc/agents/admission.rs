//! Checks which cluster and which agent a journal belongs to. A journal knows attempts by their runs and tokens, and
//! another cluster has the same ones. Its reports would therefore mean nothing here, and answers to it would end steps
//! of the other cluster.

use baton_api as api;
use baton_engine::{Command, State, epoch};
use baton_identity::accept::Caller;
use baton_identity::name::Name;

use crate::raft::cluster_id::parse_restored;

/// Why an agent is refused whose certificate names another one.
pub(super) fn certificate_mismatch(caller: &Caller, hello: &api::Hello) -> Option<String> {
    let Caller::Proven(proven) = caller else { return None };
    let own = Name::Agent { region: hello.region.clone(), name: hello.name.clone() };
    (proven.name != own).then(|| {
        format!(
            "its certificate is that of {}, and it calls itself {own}; start it with the --name and --region of its \
             certificate, or invite it with `baton agent invite`",
            proven.name
        )
    })
}

/// Why an agent is refused, in words that follow its name; `None` if it belongs to this cluster. The steps of a refused
/// agent continue.
pub(super) fn journal_mismatch(hello: &api::Hello, own: &str, state: &State) -> Option<String> {
    let api::Hello { name, cluster, .. } = hello;
    let elsewhere = "start it with the addresses of its own cluster, which waits for its reports, or with an empty \
                     --data-dir to make it an agent of this one";
    let newest = hello.held.iter().map(|key| key.token).max().unwrap_or(0).max(hello.newest_token);
    if !cluster.is_empty() && cluster != own && !state.ancestors.contains(cluster) {
        let mismatch = format!("its journal belongs to the cluster {cluster}, and this is {own}");
        let related = parse_restored(cluster).filter(|(origin, _)| state.ancestors.contains(*origin));
        let Some((_, their_epoch)) = related else { return Some(format!("{mismatch}: {elsewhere}")) };
        // An agent's work under an earlier restore falls in this cluster's lost time, and is reconciled. It never goes
        // back, because a cluster asks only once what a journal holds.
        let own_epoch = parse_restored(own).map_or(0, |(_, epoch)| epoch);
        if their_epoch >= own_epoch || newest > epoch::base(own_epoch) {
            return Some(format!(
                "{mismatch}, which was restored earlier: start it with the addresses of its own cluster. If that is \
                 lost, keep the agent's data, and restore again on a machine whose clock is right"
            ));
        }
    }
    if let Some(other) = journal_agent(hello, state).filter(|other| other != name) {
        return Some(format!(
            "its journal belongs to the agent `{other}`, and it was started as `{name}`: start it with --name {other}, \
             or with an empty --data-dir"
        ));
    }
    // After a restore the state may be older than the agents' journals, so a newer token proves nothing.
    (cluster.is_empty() && state.reconciliation.epoch == 0 && newest > state.tokens).then(|| {
        format!(
            "its journal knows the token {newest}, which this cluster, {own}, has never granted, so it belongs to \
             another: {elsewhere}"
        )
    })
}

/// The agent's name according to its journal. An older journal does not have it; then it is the name under which the
/// journal joined this cluster before.
fn journal_agent(hello: &api::Hello, state: &State) -> Option<String> {
    if !hello.agent.is_empty() {
        return Some(hello.agent.clone());
    }
    let agents = &state.agents.by_name;
    let is_its = |incarnation: &str| incarnation == hello.incarnation;
    if agents.get(&hello.name).is_some_and(|known| is_its(&known.join.instance.incarnation)) {
        return None;
    }
    let mut instances = agents.values().map(|agent| &agent.join.instance);
    instances.find(|instance| is_its(&instance.incarnation)).map(|instance| instance.agent.clone())
}

/// The command that records why an agent was refused, for people who wait for it; `None` if that is recorded already.
pub(super) fn refusal_command(agent: &str, region: &str, reason: &str, state: &State) -> Option<Command> {
    let known = state.agents.turned_away.get(agent);
    let is_known = known.is_some_and(|away| away.region == region && away.reason == reason);
    let is_live = state.agents.by_name.get(agent).is_some_and(|known| known.live);
    let (agent, region, reason) = (agent.to_owned(), region.to_owned(), reason.to_owned());
    let is_news = state.rules().names_journal_owners() && !is_known && !is_live;
    is_news.then_some(Command::RefuseAgent { agent, region, reason })
}

#[cfg(test)]
mod tests {
    use baton_engine::command::{AgentInstance, Join};
    use baton_engine::{Batch, Stamp};

    use super::*;

    fn hello(name: &str, incarnation: &str) -> api::Hello {
        api::Hello { name: name.into(), incarnation: incarnation.into(), ..api::Hello::default() }
    }

    fn of(hello: api::Hello, cluster: &str, agent: &str) -> api::Hello {
        api::Hello { cluster: cluster.into(), agent: agent.into(), ..hello }
    }

    fn refusal(hello: &api::Hello, state: &State) -> String {
        journal_mismatch(hello, "c2", state).unwrap_or_default()
    }

    #[test]
    fn a_journal_belongs_to_its_cluster_and_to_clusters_restored_from_it() {
        let mut state = State::default();
        let (own, other) = (of(hello("w1", "1"), "c2", "w1"), of(hello("w1", "1"), "c1", "w1"));
        assert_eq!(refusal(&own, &state), "");
        let text = refusal(&other, &state);
        assert!(
            text.starts_with("its journal belongs to the cluster c1, and this is c2: start it"),
            "{text}"
        );
        state.ancestors.insert("c1".into());
        assert_eq!(refusal(&other, &state), "");
    }

    #[test]
    fn a_journal_moves_only_to_a_later_restore_of_the_same_origin() {
        let mut state = State::default();
        state.ancestors.insert("c1".into());
        let refusal = |cluster: &str, newest_token: u64| {
            let hello = api::Hello { newest_token, ..of(hello("w1", "1"), cluster, "w1") };
            journal_mismatch(&hello, "c1.20.b", &state).unwrap_or_default()
        };
        assert_eq!(refusal("c1.10.a", epoch::base(10) + 1), "");
        for (cluster, token) in [("c1.30.a", 0), ("c1.20.a", 0), ("c1.10.a", epoch::base(20) + 1)] {
            assert!(refusal(cluster, token).contains("which was restored earlier"), "{cluster}");
        }
        assert!(refusal("c9.10.a", 0).contains("with an empty --data-dir"));
    }

    #[test]
    fn a_journal_belongs_to_one_agent_even_if_it_stores_no_name() {
        let mut state = State::default();
        let join = Join {
            instance: AgentInstance { agent: "w1".into(), incarnation: "1".into() },
            region: "west".into(),
            host: "h".into(),
            boot: "b".into(),
            slots: 1,
            labels: Default::default(),
        };
        let stamp = Stamp { time_ms: 0, wall_ms: 0 };
        state.apply(1, &Batch { stamp, term: 0, commands: vec![Command::JoinAgent(join)] });
        assert_eq!(refusal(&hello("w1", "1"), &state), "");
        assert_eq!(refusal(&hello("w2", "2"), &state), "");
        for renamed in [hello("w2", "1"), of(hello("w2", "1"), "c2", "w1")] {
            let text = refusal(&renamed, &state);
            assert!(
                text.contains("the agent `w1`, and it was started as `w2`: start it with --name w1"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_foreign_journal_without_an_owner_is_detected_by_its_tokens() {
        let mut state = State::default();
        state.tokens = 7;
        let with = |newest_token| api::Hello { newest_token, ..hello("w1", "1") };
        assert_eq!(refusal(&with(7), &state), "");
        assert!(refusal(&with(8), &state).contains("the token 8, which this cluster, c2, has never granted"));
        state.reconciliation.epoch = 1;
        assert_eq!(refusal(&with(8), &state), "", "what was granted in the lost time is heard");
    }
}
