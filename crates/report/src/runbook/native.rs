//! Translates native actions into commands of the usual tools: `psql`, `curl`, `nsupdate`, `dig` and `socat`.

use baton_plan::native::Kind;
use serde_json::Value;

use super::shell::{
    INPUT, MAX_LINE_BYTES, as_variable, fold, has_variables, is_block, prose, secret, variable, with_input,
    word, words,
};

/// A command that a person runs, and the result that means success, or "yes" to a question.
pub(super) struct Translation {
    pub(super) script: String,
    /// A clause, such as "it prints t".
    pub(super) expected: String,
}

/// Translates an action, or a question. `fields` has the keys of the plan file.
pub(super) fn translate(kind: Kind, fields: &Value, is_question: bool) -> Translation {
    let (script, expected) = match (kind, is_question) {
        (Kind::Postgres, _) => postgres(fields, is_question),
        (Kind::Http, _) => http(fields),
        (Kind::Dns, false) => dns_update(fields),
        (Kind::Dns, true) => dns_query(fields),
        (Kind::Haproxy, false) => haproxy_change(fields),
        (Kind::Haproxy, true) => haproxy_query(fields),
        (Kind::Fault, _) => {
            (": # Only an agent injects a fault.".into(), "you have left this step out".into())
        }
    };
    Translation { script, expected: prose(&expected) }
}

/// The text of a value. Step templates leave optional values empty.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()).filter(|text| !text.is_empty()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

fn texts(list: &Value) -> Vec<String> {
    list.as_array().into_iter().flatten().filter_map(text).collect()
}

fn entries(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flatten()
}

/// A text or a secret as a shell word.
fn value_word(value: &Value) -> Option<String> {
    text(value).map(|text| word(&text)).or_else(|| Some(secret(&text(&value["secret"])?)))
}

fn postgres(fields: &Value, is_question: bool) -> (String, String) {
    let mut command: Vec<String> = Vec::new();
    command.extend(value_word(&fields["password"]).map(|password| format!("PGPASSWORD={password}")));
    if fields["tls"].is_object() && fields["tls"]["ca"] != "" {
        let file = text(&fields["tls"]["ca"]).filter(|ca| ca != "host");
        let file = file.unwrap_or_else(|| "/etc/ssl/certs/ca-certificates.crt".to_owned());
        command.push(format!("PGSSLMODE=verify-full PGSSLROOTCERT={}", word(&file)));
    }
    command.push("psql -X".to_owned());
    for (flag, key) in [("-h", "host"), ("-p", "port"), ("-U", "user"), ("-d", "database")] {
        command.extend(value_word(&fields[key]).map(|value| format!("{flag} {value}")));
    }
    if !texts(&fields["already"]).is_empty() {
        // Otherwise psql does not print the SQLSTATE of an error.
        command.push("-v VERBOSITY=verbose".to_owned());
    }
    let mut variables = Vec::new();
    let mut arguments = Vec::new();
    for (argument, number) in fields["args"].as_array().into_iter().flatten().zip(1..) {
        let known = argument.as_str().map(str::to_owned).or_else(|| text(argument));
        arguments.push(match known.filter(|known| !has_variables(known)) {
            Some(known) => format!("'{}'", known.replace('\'', "''")),
            None => {
                variables.push(format!("-v arg{number}={}", value_word(argument).unwrap_or_default()));
                format!(":'arg{number}'")
            }
        });
    }
    let sql = bind(fields["sql"].as_str().unwrap_or_default().trim(), &arguments);
    let script = if !variables.is_empty() {
        // psql fills in its variables only in SQL that it reads from stdin.
        command.push("-x -v ON_ERROR_STOP=1".to_owned());
        with_input(&fold(&[command, variables].concat()), &sql)
    } else if is_block(&sql) {
        command.push(format!("-x -c {INPUT}"));
        with_input(&fold(&command), &sql)
    } else {
        command.push(format!("-c {}", word(&sql)));
        fold(&command)
    };
    let mut expected = match text(&fields["expect"]).or_else(|| is_question.then(|| "t".to_owned())) {
        Some(value) => format!("the result is {value}"),
        None => "it reports no error".to_owned(),
    };
    if let already @ [_, ..] = &texts(&fields["already"])[..] {
        expected +=
            &format!(" (an error with SQLSTATE {} means that it was done before)", already.join(" or "));
    }
    (script, expected)
}

/// Replaces `$1`, `$2` and so on, and breaks very long lines, except inside of quotes and comments.
fn bind(sql: &str, arguments: &[String]) -> String {
    let (mut bound, mut rest) = (String::new(), sql);
    // After `\'`, it is not certain where a string ends.
    let folds = sql.lines().any(|line| line.len() > 2 * MAX_LINE_BYTES) && !sql.contains("\\'");
    while let Some(first) = rest.chars().next() {
        let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
        let after = &rest[first.len_utf8()..];
        let name = &after[..after.find(|letter| !is_word(letter)).unwrap_or(after.len())];
        let until =
            |start: usize, end: &str| rest[start..].find(end).map_or(rest.len(), |at| start + at + end.len());
        let argument = name.parse::<usize>().ok().and_then(|number| arguments.get(number.checked_sub(1)?));
        let length = match (first, argument) {
            ('$', Some(argument)) => {
                bound += argument;
                rest = &after[name.len()..];
                continue;
            }
            (' ', _)
                if folds
                    && bound
                        .rsplit('\n')
                        .next()
                        .is_some_and(|line| line.len() + name.len() > MAX_LINE_BYTES) =>
            {
                bound.push('\n');
                rest = after;
                continue;
            }
            ('$', None) if after[name.len()..].starts_with('$') => {
                until(name.len() + 2, &rest[..name.len() + 2])
            }
            ('\'' | '"', _) => until(1, &rest[..1]),
            ('-', _) if after.starts_with('-') => until(2, "\n"),
            ('/', _) if after.starts_with('*') => until(2, "*/"),
            _ => first.len_utf8(),
        };
        bound += &rest[..length];
        rest = &rest[length..];
    }
    bound
}

fn http(fields: &Value) -> (String, String) {
    let mut command = vec!["curl -sS -g -i".to_owned()];
    let json = (!fields["json"].is_null()).then(|| match fields["json"].to_string() {
        long if long.len() > MAX_LINE_BYTES => word(&format!("{:#}", fields["json"])),
        short => word(&short),
    });
    let body = value_word(&fields["body"]).or_else(|| json.clone());
    match text(&fields["method"]).as_deref().unwrap_or("GET") {
        "GET" if body.is_none() => {}
        "HEAD" => command.push("--head".to_owned()),
        method => command.push(format!("-X {}", word(method))),
    }
    let ca = text(&fields["tls"]["ca"]).filter(|ca| ca != "host");
    command.extend(ca.map(|ca| format!("--cacert {}", word(&ca))));
    let mut header = |name: &str, value: &Value| match text(value) {
        Some(value) => command.push(format!("-H {}", word(&format!("{name}: {value}")))),
        None => {
            command.extend(value_word(value).map(|value| format!("-H {}{value}", word(&format!("{name}: ")))))
        }
    };
    let has_type = entries(&fields["headers"]).any(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    if json.is_some() && !has_type {
        header("Content-Type", &"application/json".into());
    }
    for (key, name) in [("idempotencyKey", "BATON_REQUEST_ID"), ("tokenHeader", "BATON_TOKEN")] {
        text(&fields[key]).into_iter().for_each(|key| header(&key, &variable(name).into()));
    }
    entries(&fields["headers"]).for_each(|(name, value)| header(name, value));
    command.extend(body.map(|body| format!("--data-raw {body}")));
    command.extend(value_word(&fields["url"]).map(|url| format!("--url {url}")));
    let statuses = |key: &str| Some(texts(&fields[key]).join(" or ")).filter(|statuses| !statuses.is_empty());
    let mut expected = format!("the status is {}", statuses("expect").as_deref().unwrap_or("200 to 299"));
    for (pointer, value) in entries(&fields["where"]) {
        expected += &format!(", and {pointer} in the response is {}", text(value).unwrap_or_default());
    }
    expected.extend(statuses("already").map(|already| format!(" ({already} means that it was done before)")));
    for (name, pointer) in entries(&fields["outputs"]) {
        expected += &format!("; the output {name} is {} in the response", text(pointer).unwrap_or_default());
    }
    (fold(&command), expected)
}

/// The host and the port of a name server, as shell words.
fn name_server(fields: &Value) -> (String, String) {
    let server = text(&fields["server"]).unwrap_or_default();
    if let Some(name) = as_variable(&server) {
        return (format!("\"${{{name}%:*}}\""), format!("\"${{{name}##*:}}\""));
    }
    let has_port = |(host, _): &(&str, &str)| host.ends_with(']') || !host.contains(':');
    let (host, port) = server.rsplit_once(':').filter(has_port).unwrap_or((&server, "53"));
    (word(host.trim_matches(['[', ']'])), word(port))
}

/// The name and the type of the records.
fn records(fields: &Value) -> (String, String) {
    (text(&fields["name"]).unwrap_or_default(), text(&fields["type"]).unwrap_or_else(|| "A".to_owned()))
}

fn dns_update(fields: &Value) -> (String, String) {
    let ((host, port), (name, kind)) = (name_server(fields), records(fields));
    let data = |data: String| if kind == "TXT" { Value::from(data).to_string() } else { data };
    let is_quoted = [&host, &port].iter().any(|word| word.contains(['\'', '"']));
    let mut lines =
        vec![if is_quoted { format!("'server '{host}' '{port}") } else { format!("'server {host} {port}'") }];
    if let (Some(key_name), Some(key)) = (text(&fields["tsig"]["name"]), value_word(&fields["tsig"]["key"])) {
        let algorithm = text(&fields["tsig"]["algorithm"]).unwrap_or_else(|| "hmac-sha256".to_owned());
        lines.push(word(&format!("key {algorithm}:{key_name} ")) + &key);
    }
    let mut line = |line: String| lines.push(word(&line));
    line(format!("zone {}", text(&fields["zone"]).unwrap_or_default()));
    if fields["from"].as_array().is_some_and(Vec::is_empty) {
        line(format!("prereq nxrrset {name} {kind}"));
    }
    for old in texts(&fields["from"]) {
        line(format!("prereq yxrrset {name} {kind} {}", data(old)));
    }
    line(format!("update delete {name} {kind}"));
    for new in texts(&fields["to"]) {
        line(format!("update add {name} {} {kind} {}", fields["ttl"].as_u64().unwrap_or(60), data(new)));
    }
    let script = format!("printf '%s\\n' \\\n  {} \\\n  send | nsupdate -v", lines.join(" \\\n  "));
    (script, "it reports no error".to_owned())
}

fn dns_query(fields: &Value) -> (String, String) {
    let ((host, port), (name, kind)) = (name_server(fields), records(fields));
    let expected = Some(texts(&fields["to"]).join(" and ")).filter(|records| !records.is_empty());
    let script = format!("dig +short +norecurse @{host} -p {port} {}", words(&[name, kind]));
    (script, format!("it prints {}", expected.as_deref().unwrap_or("nothing")))
}

/// The command that passes its input to HAProxy.
fn socat(fields: &Value) -> String {
    let socket = text(&fields["socket"]).unwrap_or_default();
    let kind = if socket.contains('/') { "UNIX-CONNECT" } else { "TCP" };
    format!("socat stdio {}", word(&format!("{kind}:{socket}")))
}

fn haproxy_change(fields: &Value) -> (String, String) {
    let (servers, state) = (texts(&fields["servers"]), text(&fields["state"]).unwrap_or_default());
    let mut commands: Vec<_> =
        servers.iter().map(|server| format!("set server {server} state {state}")).collect();
    if fields["cutSessions"] == true {
        commands.extend(servers.iter().map(|server| format!("shutdown sessions server {server}")));
    }
    (format!("echo {} | {}", word(&commands.join("; ")), socat(fields)), "it reports no error".to_owned())
}

fn haproxy_query(fields: &Value) -> (String, String) {
    let status = match text(&fields["state"]).unwrap_or_default().as_str() {
        "ready" => "neither DRAIN nor MAINT".to_owned(),
        state => state.to_uppercase(),
    };
    let script = format!("echo 'show stat' | {} | cut -d, -f1,2,18", socat(fields));
    (script, format!("the status of {} is {status}", texts(&fields["servers"]).join(" and ")))
}

#[cfg(test)]
mod tests {
    use super::bind;

    #[test]
    fn arguments_are_bound_only_where_postgres_would() {
        let arguments: Vec<_> = (1..=10).map(|number| format!("<{number}>")).collect();
        let sql = "SELECT $1, $10, '$1''$2', \"$1\", $$ $1 $$, $é$ $1 $é$ /* $1 */ -- it's $1\n, $2, $11";
        let bound =
            "SELECT <1>, <10>, '$1''$2', \"$1\", $$ $1 $$, $é$ $1 $é$ /* $1 */ -- it's $1\n, <2>, $11";
        assert_eq!(bind(sql, &arguments), bound);
    }

    #[test]
    fn a_long_line_is_broken_only_between_words_of_the_sql() {
        let sql = format!("SELECT {}1", "'a b c', ".repeat(100));
        let folded = bind(&sql, &[]);
        assert!(folded.lines().all(|line| line.len() < 140), "{folded}");
        assert_eq!((folded.matches("'a b c'").count(), folded.replace('\n', " ")), (100, sql));
    }
}
