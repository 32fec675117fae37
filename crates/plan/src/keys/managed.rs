//! The keys of a service with `sides`.

use super::Shape::{ByName, Command, Duration, Or, Region, Template, Text, Values, Words};
use super::native::{DNS_KEY, HAPROXY_KEY, HTTP_KEY, POSTGRES_KEY, SECRET_COMMAND};
use super::{Object, Shape, key, required};

const ACTION: Shape = Or(&Command, &VERB);

pub(crate) static SIDE: Object = Object {
    name: "a side",
    doc: "One server of the service. The name of its region alone is enough if that has one host.",
    keys: &[
        required("region", Region, "Its region. Each side has another one."),
        key(
            "agent",
            Text,
            "The agent on its host, which runs the commands. Default: the only host that has joined in the region, with its address.",
        ),
        key(
            "agents",
            Shape::ListOf(&Or(&Text, &MEMBER)),
            "With `uses: patroni`: its one to three members. Each is the name of a host that has joined, or a mapping.",
        ),
        key("host", Text, "The address at which the other sides reach it. A service with data needs it."),
        key("with", Values, "Values that replace those of the service on this side."),
        key("failover", Words(&["never"]), "With `never`, the side is only a replica, and never takes over."),
    ],
};

pub(crate) static MEMBER: Object = Object {
    name: "a member",
    doc: "One server of a side that is a cluster. The name of its host alone is enough if that has joined.",
    keys: &[
        required("agent", Text, "The agent on its host."),
        key("host", Text, "The address at which all other servers reach it. Default: that of its host."),
        key("with", Values, "Values that replace those of its side on this member."),
    ],
};

pub(crate) static POOLER: Object = Object {
    name: "a pooler",
    doc: "One process of PgBouncer. The name of its agent or region alone is enough for Debian's package.",
    keys: &[
        key("agent", Text, "The agent on its host. It must run as root, or as the user of PgBouncer."),
        key("region", Region, "In place of `agent`: a region that has only this host, or has a side on it."),
        key("port", Shape::Whole(1, 65_535), "Its `listen_port`. Default: 6432."),
        key("socket", Text, "Its `unix_socket_dir`. Default: /var/run/postgresql."),
        key(
            "file",
            Text,
            "A file that it includes under [databases], with only the databases of this service. Default: /etc/pgbouncer/baton-NAME.ini.",
        ),
    ],
};

pub(crate) static MANAGED_NAME: Object = Object {
    name: "the name of a service",
    doc: "Baton keeps the name at the side that serves, and observes it at all name servers of its zone.",
    keys: &[
        required("name", Text, "The full name, such as `shop.example.com`."),
        required("server", Text, "The zone's primary name server, `HOST:PORT`, or `HOST` with port 53."),
        key(
            "key",
            Text,
            "Where the agents read the key that signs updates: `env:NAME` or `file:PATH`. It is a key file of BIND or Knot, or `ALGORITHM:NAME:SECRET`. Without it, the command `route` changes the name.",
        ),
        key(
            "to",
            ByName(&Text),
            "By region: the value of the record. An IPv4 address gives an A record, an IPv6 address an AAAA record, and a name a CNAME. Default: the `host` of each side.",
        ),
        key("zone", Text, "The zone. Default: the one that the server names."),
        key(
            "ttl",
            Shape::Whole(0, 604_800),
            "The time to live, in seconds. Default: that of the present record, or 60.",
        ),
    ],
};

pub(crate) static MANAGED_OBJECTIVES: Object = Object {
    name: "the objectives of a service",
    doc: "Baton asks before a move that could lose more.",
    keys: &[required(
        "rpo",
        Duration,
        "How much data a failover may lose. Default: 30s, or 0s with `synchronous: true`.",
    )],
};

pub(crate) static COMMANDS: Object = Object {
    name: "the list of commands",
    doc: "Each command runs on the agent of its side. It is a shell string, an argument list, or a mapping.",
    keys: &[
        key(
            "status",
            ACTION,
            "It has the output `role`: primary, standby, starting or stopped. With data, it also has `position`, `lineage` and `follows`.",
        ),
        key("start", ACTION, "It starts the server in its stored role."),
        key("stop", ACTION, "It stops the server."),
        key(
            "promote",
            ACTION,
            "It makes a replica the primary, with a new lineage. A service with data needs it.",
        ),
        key(
            "follow",
            ACTION,
            "It makes the side a replica of `$BATON_PRIMARY_HOST` from any state, or exits with 77 to keep commits of its own. A service with data needs it.",
        ),
        key(
            "examine",
            ACTION,
            "It changes nothing, and lists in its output `findings` all that would hurt in a move. Baton calls it once a minute.",
        ),
        key(
            "export",
            ACTION,
            "It writes the log after `$BATON_PARAM_RESCUE_FROM` into `$BATON_RESCUE_FILE`, also for a server that is down. `import` needs it.",
        ),
        key("import", ACTION, "It gives a replica the log in `$BATON_RESCUE_FILE`. `export` needs it."),
        key(
            "prepare",
            ACTION,
            "It fails if a switchover must not begin. `baton ready` and drills call it too.",
        ),
        key(
            "guard",
            ACTION,
            "It keeps the server from starting without its keeper. Baton calls it when `examine` has the finding `boot-guard`.",
        ),
        key(
            "release",
            ACTION,
            "It removes Baton's settings from the server, before the service is deleted. The primary comes last.",
        ),
        key(
            "maintain",
            ACTION,
            "In `baton service restart --maintain`, it runs once on each side, while that is stopped or drained. It may reboot the host.",
        ),
        key("rehearse", ACTION, "In a drill, it promotes a throwaway copy of the standby."),
        key(
            "synchronize",
            ACTION,
            "It lets commits wait for any one of `$BATON_COPIES` if `$BATON_COMMITS` is synchronous, and go on if it is alone. `synchronous: true` needs it.",
        ),
        key("route", ACTION, "It points DNS or a pooler at the primary. It is repeated until it succeeds."),
        key(
            "locate",
            ACTION,
            "It changes nothing, and has the output `target`: the hosts or regions to which `route` leads now. Baton calls it as often as `status`.",
        ),
        key(
            "drain",
            ACTION,
            "It takes `$BATON_SIDE` out of the traffic. With it and `admit`, all sides serve, and `status` has the output `share`.",
        ),
        key("admit", ACTION, "It gives `$BATON_SIDE` `$BATON_SHARE` percent of its usual traffic."),
    ],
};

pub(crate) static VERB: Object = Object {
    name: "a command of a service",
    doc: "One action. It reads the values of its side as `${params.NAME}` or `$BATON_PARAM_NAME`.",
    keys: &[
        key("command", Or(&Command, &SECRET_COMMAND), "A shell string or an argument list."),
        key("run", Command, "The same as `command`."),
        key("env", Values, "Environment variables; references are filled in."),
        key(
            "secrets",
            ByName(&Template),
            "Environment variables whose values are read on the agent's host: `env:NAME` or `file:PATH`.",
        ),
        key("workdir", Template, "The working directory. Default: the agent's."),
        key("user", Template, "The user to run as; the agent must run as root."),
        HTTP_KEY,
        POSTGRES_KEY,
        DNS_KEY,
        HAPROXY_KEY,
        key(
            "timeout",
            Duration,
            "How long it may take. Default: 10s for `status` and `locate`, 1h for `maintain`, 12h for `follow` and `rehearse`, and else 5m.",
        ),
    ],
};
