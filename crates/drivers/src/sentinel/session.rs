//! The commands that the clients of Sentinel send, and their answers. Pure.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::events::{self, SWITCH};
use super::fields::{VERSION, describe};
use super::reply::Reply::{self, Error, List, Map, NoList, NoText, Number, Push, Status};
use super::reply::text;
use super::request::{self, Unreadable};
use super::view::{State, View, sentinel_id};

const MAX_CHANNEL_BYTES: usize = 64;
const MAX_SUBSCRIPTIONS: usize = 64;
const UNKNOWN: Reply =
    Error("ERR unknown command; Baton only tells where the servers are, and `baton service` changes them");
const INVALID: Reply = Error("ERR Protocol error: the request is malformed, or longer than 16 KiB");
const WRONG_PASSWORD: Reply = Error("WRONGPASS the password of this sentinel is another one");
const NO_LOGIN: Reply = Error("NOAUTH this sentinel needs a password");
/// Some clients ask the next sentinel only after an error, and redis-py survives only this kind.
const ASK_ANOTHER: Reply = Error("LOADING this agent knows no primary; ask another one");

#[derive(Default)]
pub(super) struct Session {
    password: Option<String>,
    has_password: bool,
    is_resp3: bool,
    /// Each says whether it is a pattern.
    subscriptions: BTreeSet<(bool, String)>,
    /// What a subscriber knows.
    published: Arc<View>,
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

    /// Takes the first request from the input, if that is whole.
    pub(super) fn answer_next(&mut self, input: &mut Vec<u8>, view: &Arc<View>) -> Option<String> {
        match request::parse(input) {
            Ok((words, length)) => {
                input.drain(..length);
                Some(self.answer(&words, view))
            }
            Err(Unreadable::Partial) => None,
            Err(Unreadable::Invalid) => {
                self.has_quit = true;
                Some(INVALID.encode(self.is_resp3))
            }
        }
    }

    fn answer(&mut self, words: &[String], view: &Arc<View>) -> String {
        let primaries = &view.primaries;
        let lower = Vec::from_iter(words.iter().map(|word| word.to_lowercase()));
        let reply = match Vec::from_iter(lower.iter().map(String::as_str))[..] {
            [] => return String::new(),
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
            // Lettuce stays with the first sentinel that takes its greeting.
            ["hello" | "ping", ..] if view.knows_nothing() && !self.is_subscribed() => ASK_ANOTHER,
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
            ["info", ..] => text(describe(view)),
            ["sentinel", "masters" | "primaries"] if primaries.values().all(|one| one.state != State::Up) => {
                ASK_ANOTHER
            }
            ["sentinel", "masters" | "primaries"] => {
                List(primaries.iter().map(|(name, primary)| primary.describe(name)).collect())
            }
            ["sentinel", "myid"] => text(sentinel_id(&view.own)),
            ["sentinel", question, _] => ask(question, &words[2], view),
            [command @ ("subscribe" | "psubscribe"), _, ..]
            | [command @ ("unsubscribe" | "punsubscribe"), ..] => {
                if !self.is_subscribed() {
                    self.published = Arc::clone(view);
                }
                return self.subscribe(command, &words[1..]);
            }
            _ => UNKNOWN,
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
        let names = Vec::from_iter(all.chain(names).cloned());
        if names.is_empty() {
            return Push(vec![text(command), NoText, Number(self.subscriptions.len())]).encode(self.is_resp3);
        }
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

    /// The beginning of a message in this channel, once for each subscription that takes it.
    fn heads<'a>(&'a self, channel: &'a str) -> impl Iterator<Item = Vec<Reply>> + 'a {
        let matches = |pattern: &str| {
            glob::Pattern::new(&pattern.replace("[^", "[!")).is_ok_and(|pattern| pattern.matches(channel))
        };
        self.subscriptions.iter().filter_map(move |(is_pattern, wanted)| match is_pattern {
            false if wanted == channel => Some(vec![text("message")]),
            true if matches(wanted) => Some(vec![text("pmessage"), text(wanted)]),
            _ => None,
        })
    }

    pub(super) fn would_hear_of_a_move(&self, view: &View) -> bool {
        self.heads(SWITCH).next().is_some()
            && events::between(&self.published, view).iter().any(|(channel, _)| channel == SWITCH)
    }

    /// The messages about all that has changed since the last call.
    pub(super) fn publish(&mut self, view: &Arc<View>) -> String {
        let known = std::mem::replace(&mut self.published, Arc::clone(view));
        let mut messages = String::new();
        for (channel, message) in events::between(&known, view) {
            for head in self.heads(&channel) {
                messages +=
                    &Push([head, vec![text(&channel), text(&message)]].concat()).encode(self.is_resp3);
            }
        }
        messages
    }
}

fn ask(question: &str, name: &str, view: &View) -> Reply {
    match (question, view.primaries.get(name)) {
        ("get-master-addr-by-name" | "get-primary-addr-by-name", primary) => primary
            .filter(|one| one.state == State::Up)
            .map_or(NoList, |one| List(one.address.iter().map(text).collect())),
        // node-redis stays with the first sentinel that describes the primary, even as down.
        ("master" | "primary", Some(primary)) if primary.state == State::SubjectivelyDown => ASK_ANOTHER,
        ("master" | "primary", Some(primary)) => primary.describe(name),
        ("replicas" | "slaves", Some(primary)) => primary.describe_replicas(),
        ("sentinels", Some(primary)) => primary.describe_sentinels(),
        ("ckquorum", Some(_)) if view.has_leader => Status("OK this agent has a leader"),
        ("ckquorum", Some(_)) => Error("NOQUORUM this agent has no leader; see `baton cluster status`"),
        ("master" | "primary" | "replicas" | "slaves" | "sentinels" | "ckquorum", None) => {
            Error("ERR No such master with that name")
        }
        _ => UNKNOWN,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(host: &str, is_up: bool) -> Arc<View> {
        Arc::new(View::of(host, if is_up { State::Up } else { State::SubjectivelyDown }, &[], &[]))
    }

    fn say(session: &mut Session, line: &str, view: &Arc<View>) -> String {
        session.answer_next(&mut format!("{line}\r\n").into_bytes(), view).unwrap()
    }

    #[test]
    fn only_an_agent_without_a_leader_sends_clients_on() {
        let between_primaries = Arc::new(View::of("east", State::ObjectivelyDown, &[], &[]));
        for question in ["HELLO 3", "PING", "SENTINEL master cache"] {
            let answer = |view: &Arc<View>| say(&mut Session::new(None), question, view);
            assert!(answer(&cache("east", false)).starts_with("-LOADING"), "{question}");
            assert!(!answer(&between_primaries).starts_with('-'), "{question}");
        }
    }

    #[test]
    fn a_pattern_that_omits_the_switch_learns_of_a_move_at_once() {
        let (session, west) =
            (&mut Session::new(None), Arc::new(View::of("west", State::Up, &[("east", false)], &[])));
        say(session, "PSUBSCRIBE switch-master [-+]sdown", &cache("east", true));
        assert!(!session.would_hear_of_a_move(&west));
        assert!(
            session.publish(&west).starts_with("*4\r\n$8\r\npmessage\r\n$9\r\n[-+]sdown\r\n$6\r\n+sdown\r\n")
        );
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
        assert!(session.would_hear_of_a_move(&cache("west", true)));
        assert!(session.publish(&cache("west", true)).ends_with("cache east 6379 west 6379\r\n"));
        assert_eq!(session.publish(&cache("west", false)), "");
    }
}
