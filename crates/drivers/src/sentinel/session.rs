//! The commands that the clients of Sentinel send, and their answers. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::reply::Reply::{self, Error, List, Map, Nothing, Number, Push, Status};
use super::reply::text;

const CHANNEL: &str = "+switch-master";
const MAX_CHANNEL_BYTES: usize = 64;
const MAX_SUBSCRIPTIONS: usize = 64;
/// Clients choose their commands by it.
const VERSION: &str = "7.0.0";
/// A client can demand further sentinels. The other coordinators stand for them.
const OTHER_SENTINELS: usize = 2;
const WRONG_PASSWORD: Reply = Error("WRONGPASS the password of this sentinel is another one");
const NO_LOGIN: Reply = Error("NOAUTH this sentinel needs a password");
/// Some clients ask the next sentinel only after an error, and redis-py survives only this kind.
const ASK_ANOTHER: Reply = Error("LOADING this agent knows no primary; ask another one");

/// By the name of the service.
pub(super) type Primaries = BTreeMap<String, Primary>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Primary {
    /// The host and the port.
    pub(super) address: [String; 2],
    pub(super) is_up: bool,
    pub(super) copies: Vec<[String; 2]>,
}

#[derive(Default)]
pub(super) struct Session {
    password: Option<String>,
    has_password: bool,
    is_resp3: bool,
    /// Each says whether it is a pattern.
    subscriptions: BTreeSet<(bool, String)>,
    /// The addresses that a subscriber knows.
    published: BTreeMap<String, [String; 2]>,
    pub(super) has_quit: bool,
}

impl Session {
    pub(super) fn new(password: Option<String>) -> Session {
        Session { password, ..Session::default() }
    }

    pub(super) fn is_logged_in(&self) -> bool {
        self.password.is_none() || self.has_password
    }

    pub(super) fn is_subscribed(&self) -> bool {
        !self.subscriptions.is_empty()
    }

    /// The time of the comparison says nothing about the password.
    fn log_in(&mut self, given: &str) -> bool {
        let differences = |own: &String| {
            own.bytes()
                .zip(given.bytes())
                .fold(own.len() ^ given.len(), |sum, (one, other)| sum | usize::from(one ^ other))
        };
        self.has_password = self.password.as_ref().is_none_or(|own| differences(own) == 0);
        self.has_password
    }

    pub(super) fn answer(&mut self, words: &[String], primaries: &Primaries) -> String {
        let lower = Vec::from_iter(words.iter().map(|word| word.to_lowercase()));
        let reply = match Vec::from_iter(lower.iter().map(String::as_str))[..] {
            ["quit"] => {
                self.has_quit = true;
                Status("OK")
            }
            ["auth", _] | ["auth", _, _] => {
                if self.log_in(&words[words.len() - 1]) {
                    Status("OK")
                } else {
                    WRONG_PASSWORD
                }
            }
            ["hello", ref rest @ ..] => self.greet(
                rest.first().copied(),
                rest.iter().position(|word| *word == "auth").and_then(|at| words.get(at + 3)),
            ),
            _ if !self.is_logged_in() => NO_LOGIN,
            ["ping", ..] if self.is_subscribed() && !self.is_resp3 => {
                List(vec![text("pong"), text(words[1..].concat())])
            }
            ["ping"] => Status("PONG"),
            ["ping" | "echo", _] => text(&words[1]),
            ["client", "setname" | "setinfo", ..] => Status("OK"),
            ["role"] => List(vec![text("sentinel"), List(primaries.keys().map(text).collect())]),
            ["info", ..] => text(describe(primaries)),
            ["sentinel", "masters" | "primaries"] if !primaries.values().any(|one| one.is_up) => ASK_ANOTHER,
            ["sentinel", "masters" | "primaries"] => {
                List(primaries.iter().map(|(name, primary)| primary.fields(name)).collect())
            }
            ["sentinel", question, _] => ask(question, &words[2], primaries.get(&words[2])),
            [command @ ("subscribe" | "psubscribe"), _, ..]
            | [command @ ("unsubscribe" | "punsubscribe"), ..] => {
                return self.publish(primaries) + &self.subscribe(command, &words[1..]);
            }
            _ => ask("", "", None),
        };
        reply.encode(self.is_resp3)
    }

    fn greet(&mut self, version: Option<&str>, password: Option<&String>) -> Reply {
        match version {
            Some(other) if !["2", "3"].contains(&other) => {
                return Error("NOPROTO this sentinel has the versions 2 and 3");
            }
            _ if password.is_some_and(|given| !self.log_in(given)) => return WRONG_PASSWORD,
            _ if !self.is_logged_in() => return NO_LOGIN,
            _ => self.is_resp3 = version.map_or(self.is_resp3, |version| version == "3"),
        }
        Map(vec![
            ("server", text("redis")),
            ("version", text(VERSION)),
            ("proto", Number(2 + usize::from(self.is_resp3))),
            ("id", Number(1)),
            ("mode", text("sentinel")),
            ("modules", List(Vec::new())),
        ])
    }

    fn subscribe(&mut self, command: &str, names: &[String]) -> String {
        let is_pattern = command.starts_with('p');
        let all = self
            .subscriptions
            .iter()
            .filter(|(own, _)| *own == is_pattern && names.is_empty())
            .map(|(_, name)| name);
        let mut names = Vec::from_iter(all.chain(names).cloned());
        names.extend(names.is_empty().then(String::new));
        let replies = names.into_iter().map(|name| {
            if command.contains("un") {
                self.subscriptions.remove(&(is_pattern, name.clone()));
            } else if self.subscriptions.len() < MAX_SUBSCRIPTIONS && name.len() <= MAX_CHANNEL_BYTES {
                self.subscriptions.insert((is_pattern, name.clone()));
            }
            Push(vec![text(command), text(name), Number(self.subscriptions.len())]).encode(self.is_resp3)
        });
        replies.collect()
    }

    pub(super) fn has_news(&self, primaries: &Primaries) -> bool {
        primaries.iter().any(|(name, primary)| self.published.get(name) != Some(&primary.address))
    }

    /// The messages about the primaries that have changed since the last call.
    pub(super) fn publish(&mut self, primaries: &Primaries) -> String {
        let mut messages = String::new();
        for (name, Primary { address: new, .. }) in primaries {
            let Some(old) = self.published.insert(name.clone(), new.clone()).filter(|old| old != new) else {
                continue;
            };
            let news = [text(CHANNEL), text(format!("{name} {} {}", old.join(" "), new.join(" ")))];
            for (is_pattern, wanted) in &self.subscriptions {
                let head = match is_pattern {
                    false if wanted == CHANNEL => vec![text("message")],
                    true if glob::Pattern::new(wanted).is_ok_and(|pattern| pattern.matches(CHANNEL)) => {
                        vec![text("pmessage"), text(wanted)]
                    }
                    _ => continue,
                };
                messages += &Push([&head[..], &news].concat()).encode(self.is_resp3);
            }
        }
        messages
    }
}

fn ask(question: &str, name: &str, primary: Option<&Primary>) -> Reply {
    match (question, primary) {
        ("get-master-addr-by-name" | "get-primary-addr-by-name", _) => primary
            .filter(|one| one.is_up)
            .map_or(Nothing, |one| List(one.address.iter().map(text).collect())),
        ("master" | "primary", Some(primary)) => primary.fields(name),
        ("replicas" | "slaves", Some(primary)) => {
            List(primary.copies.iter().map(|copy| primary.fields_of_copy(copy)).collect())
        }
        // Clients keep the sentinels of their settings.
        ("sentinels", Some(_)) => List(Vec::new()),
        ("master" | "primary" | "replicas" | "slaves" | "sentinels", None) => {
            Error("ERR No such master with that name")
        }
        _ => Error(
            "ERR unknown command; Baton only tells where the servers are, and `baton service` changes them",
        ),
    }
}

fn describe(primaries: &Primaries) -> String {
    let lines = primaries.iter().enumerate().map(|(index, (name, Primary { address, is_up, copies }))| {
        let status = if *is_up { "ok" } else { "sdown" };
        format!(
            "master{index}:name={name},status={status},address={},slaves={},sentinels={}\r\n",
            address.join(":"),
            copies.len(),
            OTHER_SENTINELS + 1
        )
    });
    format!(
        "# Server\r\nredis_version:{VERSION}\r\nredis_mode:sentinel\r\n\r\n# Sentinel\r\nsentinel_masters:{}\r\n{}",
        primaries.len(),
        String::from_iter(lines)
    )
}

impl Primary {
    fn fields(&self, name: &str) -> Reply {
        let more = [
            ("num-slaves", text(self.copies.len())),
            ("num-other-sentinels", text(OTHER_SENTINELS)),
            ("quorum", text(OTHER_SENTINELS)),
        ];
        server(name, &self.address, if self.is_up { "master" } else { "master,s_down" }, more)
    }

    fn fields_of_copy(&self, copy: &[String; 2]) -> Reply {
        let [host, port] = &self.address;
        server(
            &copy.join(":"),
            copy,
            "slave",
            [("master-host", text(host)), ("master-port", text(port)), ("master-link-status", text("ok"))],
        )
    }
}

fn server(name: &str, [host, port]: &[String; 2], flags: &str, more: [(&'static str, Reply); 3]) -> Reply {
    let role = flags.split(',').next().unwrap_or_default();
    let fields = [
        ("name", name),
        ("ip", host),
        ("port", port),
        ("runid", ""),
        ("flags", flags),
        ("role-reported", role),
    ];
    Map(fields.map(|(name, value)| (name, text(value))).into_iter().chain(more).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(host: &str, is_up: bool) -> Primaries {
        [("cache".into(), Primary { address: [host.into(), "6379".into()], is_up, copies: Vec::new() })]
            .into()
    }

    fn say(session: &mut Session, line: &str, primaries: &Primaries) -> String {
        session.answer(&Vec::from_iter(line.split(' ').map(str::to_owned)), primaries)
    }

    #[test]
    fn only_a_client_with_the_password_learns_the_primary_and_none_changes_it() {
        let (session, east, question) = (
            &mut Session::new(Some("Sesame".into())),
            &cache("east", true),
            "SENTINEL get-master-addr-by-name cache",
        );
        for refused in [
            question,
            "AUTH sesame",
            "AUTH Sesame2",
            "HELLO 3",
            "HELLO 3 AUTH default S",
            "SUBSCRIBE a",
            "INFO",
        ] {
            assert!(say(session, refused, east).starts_with('-'), "{refused}");
        }
        assert_eq!(say(session, "AUTH Sesame", east), "+OK\r\n");
        assert_eq!(say(session, question, east), "*2\r\n$4\r\neast\r\n$4\r\n6379\r\n");
        assert_eq!(say(session, question, &cache("east", false)), "*-1\r\n");
        assert!(say(session, "SENTINEL MASTERS", &cache("east", false)).starts_with("-LOADING"));
        for change in ["SENTINEL FAILOVER cache", "SENTINEL SET cache quorum 1", "SHUTDOWN", "PUBLISH a b"] {
            assert!(say(session, change, east).starts_with("-ERR"), "{change}");
        }
    }

    #[test]
    fn a_subscriber_hears_of_each_move_once() {
        let session = &mut Session::new(None);
        say(session, "SUBSCRIBE +switch-master", &cache("east", true));
        assert!(session.publish(&cache("west", true)).ends_with("cache east 6379 west 6379\r\n"));
        assert_eq!(session.publish(&cache("west", false)), "");
    }
}
