//! The keys of native actions, which an agent performs without an external program. In a probe or a `wait`, each is a
//! question that changes nothing.

use super::Shape::{ByName, Duration, Flag, Json, ListOf, Secret, Template, Text, Values, Whole, Word};
use super::{Key, Object, Shape, key, required};
use crate::native::FAULTS;

pub(super) const HTTP_KEY: Key =
    key("http", Shape::Object(&HTTP), "An HTTP request, made by an agent of the region.");
pub(super) const POSTGRES_KEY: Key =
    key("postgres", Shape::Object(&POSTGRES), "SQL that an agent in the region runs on a new connection.");
pub(super) const DNS_KEY: Key = key(
    "dns",
    Shape::Object(&DNS),
    "Replaces DNS records at the zone's primary name server (RFC 2136); with `from`, only if they still have the expected values.",
);
pub(super) const HAPROXY_KEY: Key =
    key("haproxy", Shape::Object(&HAPROXY), "Sets the state of HAProxy servers through the runtime API.");
pub(super) const FAULT_KEY: Key = key(
    "fault",
    Shape::Object(&FAULT),
    "Injects a fault on the agent's host, only in a drill. A step that uses the template must have `lasts`.",
);

pub(crate) static HTTP: Object = Object {
    name: "an http action",
    doc: "One request; redirects are not followed. If no connection can be made, the action had no effect. The outcome is unknown if the request was sent and not answered, and for 302, 303, 502 to 504 and 520 to 524 unless another key lists them. In a probe or a wait, the answer is yes if the status is in `expect` and all of `where` matches. It is no if the status is in `absent` or `where` does not match.",
    keys: &[
        required("url", Secret, "`http://…` or `https://…`."),
        key("method", Word(&["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"]), "The method. Default: GET."),
        key("headers", ByName(&Secret), "Headers by name."),
        key("body", Secret, "The body, as text."),
        key("json", Json, "The body, as JSON; references in its strings are filled in."),
        key(
            "escape",
            Template,
            "`true` escapes the values of references in `json` for a chat, so that they cannot mention people or hide a link. Default: false.",
        ),
        key("expect", ListOf(&STATUS), "Statuses that mean success. Default: 200 to 299."),
        key(
            "already",
            ListOf(&STATUS),
            "Statuses which mean that it was done before, such as 409; the step succeeds with the output `already`.",
        ),
        key(
            "noEffect",
            ListOf(&STATUS),
            "Statuses which mean that the request had no effect, such as 429. List 503 only if no proxy returns it for a server that failed during the request.",
        ),
        key(
            "absent",
            ListOf(&STATUS),
            "In a probe or a wait: statuses that mean no. Default: 404. If a proxy also returns 404 when it cannot find the server, set `[]` and use `where`.",
        ),
        key(
            "where",
            ByName(&Template),
            "Values that the JSON response must contain, by JSON pointer, such as `/status: ready`.",
        ),
        key(
            "outputs",
            ByName(&Text),
            "Outputs by name: a JSON pointer into the response, such as `/id`, or `header:NAME`. `status` is always an output.",
        ),
        key("idempotencyKey", Text, "The header that carries BATON_REQUEST_ID, the same for every attempt."),
        key("tokenHeader", Text, "The header that carries BATON_TOKEN, the fencing token."),
        key(
            "mayFail",
            Flag,
            "Best effort: the action succeeds whatever happens to the request, and its output `delivered` shows whether it arrived. Default: false.",
        ),
        key("timeout", Duration, "How long the whole request may take. Default: 30s."),
        key("tls", Shape::Object(&TLS), "How the certificate of an `https` server is verified."),
    ],
};

static STATUS: Shape = Whole(100, 599);

pub(crate) static TLS: Object = Object {
    name: "tls",
    doc: "How the server's certificate is verified: with the authorities that the agent's host trusts, or with your own.",
    keys: &[key(
        "ca",
        Template,
        "A PEM file on the agent's host with the certificates of your own authority, or `host` for those that the host trusts.",
    )],
};

pub(crate) static POSTGRES: Object = Object {
    name: "a postgres action",
    doc: "The columns of the first row become outputs, and `rows` is the number of rows. The action had no effect if no connection can be made, if a statement is refused before it starts, or if a plain change ends in a deadlock or a serialization failure. The outcome is unknown if the connection is lost, or if a procedure fails that may already have committed. In a probe or a wait, the answer is the first column of the first row, true or false; no row means no.",
    keys: &[
        required("host", Template, "A name, an address, or the directory of a Unix socket."),
        key("port", Template, "The port. Default: 5432."),
        key("database", Template, "The database. Default: the user's name."),
        required("user", Template, "The role."),
        key("password", Secret, "The role's password; preferably `{secret: env:NAME}`."),
        required(
            "sql",
            Text,
            "The SQL, which is sent unchanged. Several statements form one transaction, unless they control transactions themselves.",
        ),
        key(
            "args",
            ListOf(&Secret),
            "The values of `$1`, `$2` and so on, of one statement; references are filled in.",
        ),
        key(
            "already",
            ListOf(&Text),
            "SQLSTATEs which mean that it was done before, such as \"42710\"; the step succeeds with the output `already`.",
        ),
        key(
            "noEffect",
            ListOf(&Text),
            "SQLSTATEs that you know to mean no effect, such as \"40P01\" (a deadlock) in a function that changes nothing outside the database.",
        ),
        key(
            "expect",
            Template,
            "The required value of the first column of the first row, such as `t`; otherwise the action fails.",
        ),
        key("connectTimeout", Duration, "How long connecting may take. Default: 10s."),
        key(
            "timeout",
            Duration,
            "How long the SQL may take; after that, its outcome is unknown. Default: 1m.",
        ),
        key(
            "tls",
            Shape::Object(&TLS),
            "Requires TLS, and sets how the server's certificate is verified. `{}` trusts what the agent's host trusts. Default: no TLS.",
        ),
    ],
};

pub(crate) static DNS: Object = Object {
    name: "a dns action",
    doc: "If the update is not answered, or `from` does not match, Baton queries the name server. Records that already have the wanted values count as success. The action is its own probe. In a probe or a wait, it checks whether the records equal `to`.",
    keys: &[
        required("server", Template, "The zone's primary name server, `HOST:PORT`, or `HOST` with port 53."),
        required("zone", Template, "The zone, such as `shop.test`."),
        required("name", Template, "The full name of the records, such as `app.shop.test`."),
        key("type", Word(&["A", "AAAA", "CNAME", "TXT"]), "Their type. Default: A."),
        required("to", ListOf(&Template), "The new values of the records."),
        key(
            "from",
            ListOf(&Template),
            "The values that they must have before the change (compare and set); `[]` requires that there are none. Default: any.",
        ),
        key("ttl", Whole(0, 604_800), "Their time to live, in seconds. Default: 60."),
        key("tsig", Shape::Object(&TSIG), "The key that signs the update. Default: none."),
        key("timeout", Duration, "How long an answer may take. Default: 5s."),
    ],
};

pub(crate) static TSIG: Object = Object {
    name: "tsig",
    doc: "The key that signs an update (RFC 8945).",
    keys: &[
        required("name", Template, "The key's name."),
        key(
            "algorithm",
            Word(&["hmac-sha256", "hmac-sha384", "hmac-sha512"]),
            "The signature algorithm. Default: hmac-sha256.",
        ),
        required("key", Secret, "The key in base64; preferably `{secret: env:NAME}`."),
    ],
};

pub(crate) static HAPROXY: Object = Object {
    name: "a haproxy action",
    doc: "The action is idempotent and its own probe. In a probe or a wait, it checks whether the servers are in the state. `up` and `down` come from HAProxy's health checks, so they can be checked but not set.",
    keys: &[
        required("socket", Template, "The stats socket: a path, or `HOST:PORT`."),
        required("servers", ListOf(&Template), "The servers, each `BACKEND/SERVER`."),
        required(
            "state",
            Word(&["ready", "drain", "maint", "up", "down"]),
            "`ready` takes traffic, `drain` takes no new sessions, `maint` takes nothing and is not checked.",
        ),
        key(
            "last",
            Template,
            "`false` refuses to take out the last servers of a backend that take traffic; nothing happens then. Agents before 0.4 do not check this. Default: true.",
        ),
        key("cutSessions", Flag, "Ends the servers' sessions after the change. Default: false."),
        key("timeout", Duration, "How long each answer may take. Default: 5s."),
    ],
};

pub(crate) static FAULT: Object = Object {
    name: "a fault",
    doc: "The fault exists only as long as the step's process. The agent's configuration must permit its kind.",
    keys: &[
        required("kind", Word(FAULTS), "What breaks."),
        key("to", Template, "For `cut` and `slow`: addresses or networks, separated by commas."),
        key("port", Template, "For `cut` and `slow`: a TCP or UDP port at either end. Default: all traffic."),
        key("how", Template, "For `cut`: `drop` or `reject`. Default: `drop`."),
        key("delay", Template, "For `slow`: how long each arriving packet waits."),
        key("cpus", Template, "For `load`: the number of busy threads."),
        key("memory", Template, "For `load`: the memory to occupy, such as `512Mi`."),
        key("path", Template, "For `disk-full`: a directory on the file system."),
        key("leave", Template, "For `disk-full`: the space that stays free, such as `1Mi`."),
        key("pidFile", Template, "For `kill` and `freeze`: a file whose first line is the process id."),
        key("signal", Template, "For `kill`: `KILL` or `TERM`. Default: `KILL`."),
    ],
};

pub(crate) static SECRET_COMMAND: Object = Object {
    name: "a command",
    doc: "A process with its own environment, working directory, user or secrets.",
    keys: &[
        required("run", Shape::Command, "A shell string or an argument list."),
        key("env", Values, "Environment variables; references are filled in."),
        key("workdir", Template, "The working directory. Default: the agent's."),
        key("user", Template, "The user to run as; the agent must run as root. Default: the agent's user."),
        key(
            "secrets",
            ByName(&Template),
            "Environment variables whose values are read on the agent's host when the step starts: `env:NAME` or `file:PATH`. The values are masked in all output of the process.",
        ),
    ],
};
