//! Reads the `agents` of a side that is a cluster.

use super::sides::parse_word;
use crate::check::field::{Field, all_valid};
use crate::check::used_hosts::UsedHosts;
use crate::fault::shortened;
use crate::keys::MEMBER;
use crate::managed::{MEMBERS, ManagedSide, PEERS};

/// A lease has room for eight keepers.
const MAX_MEMBERS: usize = 3;

/// What the file says about one server, before its values are checked.
pub(super) struct ServerEntry<'a> {
    pub(super) field: Field<'a>,
    pub(super) agent: String,
    /// That of its host, if that has joined.
    pub(super) address: Option<String>,
    pub(super) host: Option<Field<'a>>,
    pub(super) with: Option<Field<'a>>,
}

pub(super) fn read<T>(
    agents: Field<'_>,
    hosts: &UsedHosts,
    read: impl Fn(ServerEntry<'_>) -> Option<T>,
) -> Option<Vec<T>> {
    let items = agents.read_items("write `agents: [east-1, east-2]`");
    if !agents.is_list() {
        return None;
    } else if !(1..=MAX_MEMBERS).contains(&items.len()) {
        let message = format!("a side has 1 to {MAX_MEMBERS} members, and this one has {}", items.len());
        return agents.refuse(message, "list the agent of each member");
    }
    all_valid(items.into_iter().map(|field| {
        let fields = if field.node.text().is_some() { None } else { Some(field.fields(&MEMBER)?) };
        let get = |key: &str| fields.as_ref().and_then(|fields| fields.get(key));
        let name = if fields.is_some() { get("agent")? } else { field };
        let agent = parse_word(name, "the name of an agent", "._-")?;
        let address = hosts.of_members.get(&agent).cloned();
        if address.is_none() && get("host").is_none() {
            return field.refuse(
                format!("no host `{}` has joined", shortened(&agent)),
                "let it join first, or write the member as `{agent: …, host: …}`",
            );
        }
        read(ServerEntry { field, agent, address, host: get("host"), with: get("with") })
    }))
}

/// Gives each member the addresses of all others.
pub(super) fn introduce(sides: Field<'_>, members: &mut [ManagedSide]) -> Option<()> {
    let all = members.to_vec();
    for member in members {
        let (own, other): (Vec<_>, Vec<_>) = all.iter().partition(|one| one.region == member.region);
        if own.iter().any(|one| one.value("port") != member.value("port")) {
            return sides.refuse(
                format!("the members in {} have different ports", member.region),
                "give them one port, because the other side knows only one",
            );
        }
        for (name, servers) in [(MEMBERS, own), (PEERS, other)] {
            let addresses = servers.iter().map(|one| format!("{}:{}", one.value("host"), one.value("port")));
            member.values.insert(name.to_owned(), Vec::from_iter(addresses).join(","));
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use crate::managed::{Job, Managed};
    use crate::{Automation, builtin, check_automation};

    const EAST: &str = "{region: east, agents: [e1, {agent: e2, host: 10.0.1.8, with: {data: /srv/pg}}]}";

    fn read(uses: &str, sides: &str) -> Result<Managed, String> {
        let source = format!(
            "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{uses: {uses}, sides: [{sides}]}}}}"
        );
        match check_automation(&source, builtin()) {
            Ok(Automation::Service(service)) => Ok(*service.managed.unwrap()),
            other => Err(other.unwrap_err()[0].message.clone()),
        }
    }

    #[test]
    fn each_member_has_its_values_and_its_step() {
        let file = read("patroni", &format!("{EAST}, west")).unwrap();
        let [first, second, west] = &file.members[..] else { panic!("{:?}", file.members) };
        assert_eq!(file.sides, [first.clone(), west.clone()]);
        assert_eq!([first.value("data"), second.value("data")], ["", "/srv/pg"]);
        assert_eq!(west.value("peers"), "e1.invalid:5432,10.0.1.8:5432");
        let follow = file.plans.iter().find(|plan| plan.name == Job::Follow.plan("shop")).unwrap();
        let steps = Vec::from_iter(follow.steps.iter().map(|step| step.name.as_str()));
        assert_eq!(steps, ["follow-1", "follow-2", "follow-3", "start"]);
    }

    #[test]
    fn sides_that_no_lease_could_fence_are_refused() {
        for (uses, sides, cause) in [
            ("postgres", format!("{EAST}, west"), "only `uses: patroni`"),
            ("patroni", format!("{EAST}, west, north"), "two sides"),
            ("patroni", format!("{EAST}, {{region: west, agents: [a, b, c, d]}}"), "1 to 3 members"),
            ("patroni", format!("{EAST}, {{region: west, agents: []}}"), "1 to 3 members"),
            ("patroni", format!("{EAST}, {{region: west, agents: [e2]}}"), "have the agent e2"),
            ("patroni", format!("{EAST}, {{region: west, agent: a, agents: [b]}}"), "beside `agents`"),
            (
                "patroni",
                format!("{EAST}, {{region: west, agents: [a, {{agent: b, with: {{port: 1}}}}]}}"),
                "different ports",
            ),
        ] {
            let message = read(uses, &sides).unwrap_err();
            assert!(message.contains(cause), "{sides}: {message}");
        }
    }
}
