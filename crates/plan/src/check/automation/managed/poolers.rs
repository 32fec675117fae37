//! Reads `poolers`.

use super::sides::parse_word;
use crate::check::field::{Field, all_valid, optional};
use crate::check::fields::Fields;
use crate::check::used_hosts::UsedHosts;
use crate::check::values::{read_integer, read_scalar};
use crate::keys::POOLER;
use crate::managed::Pooler;

const MAX_POOLERS: usize = 256;
const MAX_PATH_BYTES: usize = 255;

pub(super) fn read(
    fields: &Fields<'_>,
    service: &str,
    has_data: bool,
    hosts: &UsedHosts,
) -> Option<Vec<Pooler>> {
    let Some(field) = fields.get("poolers") else { return Some(Vec::new()) };
    let items = field.read_items("write `poolers: [app-1, app-2]`, with the agents on their hosts");
    if !has_data
        || fields.get("uses").is_some_and(|uses| !matches!(uses.node.text(), Some("postgres" | "patroni")))
    {
        return field.refuse("only a PostgreSQL can have poolers", "remove `poolers`");
    } else if items.len() > MAX_POOLERS {
        return field
            .refuse(format!("a service has at most {MAX_POOLERS} poolers"), "let several hosts share one");
    }
    let all = all_valid(items.iter().map(|item| pooler(*item, service, hosts)))?;
    for (index, own) in all.iter().enumerate() {
        if all[..index]
            .iter()
            .any(|other| (&other.agent, other.port, &other.socket) == (&own.agent, own.port, &own.socket))
        {
            return items[index]
                .refuse("this pooler is listed twice", "remove it, or give it its own `port` or `socket`");
        }
    }
    Some(all)
}

fn pooler(field: Field<'_>, service: &str, hosts: &UsedHosts) -> Option<Pooler> {
    let fields = if field.node.text().is_some() { None } else { Some(field.fields(&POOLER)?) };
    let get = |key: &str| fields.as_ref().map_or((key == "agent").then_some(field), |fields| fields.get(key));
    let port = optional(get("port").map(|field| read_integer(field, 1, u16::MAX.into())));
    let [socket, file] = ["socket", "file"].map(|key| optional(get(key).map(path)));
    let Some(named) = get("agent").or(get("region")) else {
        return field.refuse("the pooler has no `agent`", "add the agent on its host, or its `region`");
    };
    let name = parse_word(named, "the name of an agent", "._-")?;
    let agent = hosts.of_poolers.get(&name).cloned().unwrap_or(Ok(name));
    Some(Pooler {
        agent: agent.map_or_else(|why| named.refuse(why, "name the agent on the pooler's host"), Some)?,
        port: port?.unwrap_or(6432).try_into().ok()?,
        socket: socket?.unwrap_or_else(|| "/var/run/postgresql".to_owned()),
        file: file?.unwrap_or_else(|| format!("/etc/pgbouncer/baton-{service}.ini")),
    })
}

fn path(field: Field<'_>) -> Option<String> {
    let path = Some(read_scalar(field)?).filter(|path| {
        path.starts_with('/') && path.len() <= MAX_PATH_BYTES && !path.contains(char::is_control)
    });
    path.or_else(|| {
        field.refuse(
            "this is no absolute path",
            format!("begin it with `/`, and use at most {MAX_PATH_BYTES} bytes"),
        )
    })
}
