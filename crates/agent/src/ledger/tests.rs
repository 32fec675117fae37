//! Runs the scripts in `matrix.txt` and compares the decisions. `UPDATE=1` writes the current decisions to the file,
//! for review as a diff.

use std::collections::BTreeMap;

use super::{AttemptFiles, Decision, Event, Ledger};
use crate::attempt::{Action, Assignment, ENDS_WITHOUT_CONTACT, Key, Outcome, Report};
use crate::journal::{Fact, Facts, Owner};

const S: u64 = 1_000_000_000;
const LEASE_NS: u64 = 5 * S;
const SLOTS: u32 = 2;

const OUTCOMES: [(&str, Outcome); 4] = [
    ("succeeded", Outcome::Succeeded),
    ("failed", Outcome::Failed),
    ("unknown", Outcome::Unknown),
    ("not-started", Outcome::NotStarted),
];

#[derive(Default)]
struct Play {
    ledger: Ledger,
    now_ns: u64,
    /// The facts in the journal's file.
    durable: Facts,
    /// Journal lines that are not yet durable, by token.
    pending: BTreeMap<u64, Vec<Fact>>,
    /// The step of each token, so that later lines need not repeat it.
    steps: BTreeMap<u64, String>,
}

impl Play {
    fn new() -> Play {
        Play { ledger: Ledger::restore(Facts::default(), SLOTS, "b1"), now_ns: 1000 * S, ..Play::default() }
    }

    /// Runs one line, and returns the decisions as text.
    fn line(&mut self, line: &str) -> Vec<String> {
        let words: Vec<&str> = line.split(' ').collect();
        let token = words.get(1).and_then(|word| word.parse().ok()).unwrap_or(0);
        match words[0] {
            "clock" => {
                let seconds = words[1].trim_matches(['+', 's']).parse::<u64>().unwrap();
                self.now_ns += seconds * S;
                return Vec::new();
            }
            "held" => return vec![self.held()],
            "restart" => return self.restart(words.get(1)),
            "durable" => {
                let facts = self.pending.remove(&token).unwrap_or_default();
                facts.into_iter().for_each(|fact| self.durable.absorb(fact));
            }
            _ => {}
        }
        let event = self.event(&words, token);
        let decisions = self.ledger.apply(event, self.now_ns);
        for decision in &decisions {
            match decision {
                Decision::Journal { token, facts } => {
                    self.pending.insert(*token, facts.clone());
                }
                // The kernel has the line, so it survives the agent's death.
                Decision::Note(fact) => self.durable.absorb(fact.clone()),
                Decision::Forget { token, .. } => self.durable.absorb(Fact::Acknowledged { token: *token }),
                _ => {}
            }
        }
        decisions.iter().map(render).collect()
    }

    fn event(&mut self, words: &[&str], token: u64) -> Event {
        if let Some(step) = words.iter().find_map(|word| word.strip_prefix("step=")) {
            self.steps.insert(token, step.to_owned());
        }
        let key = self.key(token);
        let exit = words.iter().find_map(|word| word.strip_prefix("exit="));
        match words[0] {
            "connected" => Event::Connected,
            "recount" => Event::AskedToRecount,
            "disconnected" => Event::Disconnected,
            // `unheard SECONDS`
            "unheard" => Event::Unheard { for_ms: token * 1000 },
            "renewed" => Event::Renewed { until_ns: self.now_ns + LEASE_NS },
            "belongs" => Event::Belongs(Owner { cluster: "c".into(), agent: "w".into() }),
            "assigned" if words.contains(&"begun") => Event::AssignedAsBegun(assignment(key, words)),
            "assigned" => Event::Assigned(assignment(key, words)),
            "begun" | "not-begun" => {
                Event::BeginAnswered { key, begun: words[0] == "begun", reason: "withdrawn".into() }
            }
            "stop" => Event::Stop { key, reason: "cancelled".into() },
            "ack" => Event::Acknowledged(key),
            "durable" => Event::Durable(token),
            "ended" => Event::Ended(Report::bare(key, outcome(words[2]), "")),
            "seen" => Event::Inspected {
                token,
                seen: AttemptFiles {
                    locked: words.contains(&"locked"),
                    executing: words.contains(&"executing"),
                    exit: exit.map(|exit| Report::bare(key, outcome(exit), "")),
                },
            },
            other => panic!("{other} is not a word of this language"),
        }
    }

    fn key(&self, token: u64) -> Key {
        let step = self.steps.get(&token).cloned();
        Key { run: "r".into(), step: step.unwrap_or_else(|| format!("s{token}")), attempt: 1, token }
    }

    fn held(&self) -> String {
        let held = self.ledger.held();
        if held.is_empty() { "holds nothing".into() } else { format!("holds {}", render_tokens(&held)) }
    }

    fn restart(&mut self, boot: Option<&&str>) -> Vec<String> {
        let boot = boot.map_or("b1", |word| &word["boot=".len()..]);
        self.pending.clear();
        self.ledger = Ledger::restore(self.durable.clone(), SLOTS, boot);
        let tokens = self.ledger.unsettled();
        tokens.iter().map(|token| format!("look at {token}")).collect()
    }
}

fn assignment(key: Key, words: &[&str]) -> Assignment {
    let kind = words[2];
    let argv = if words.contains(&"other") { "b" } else { "a" };
    let ends = words.iter().find_map(|word| word.strip_prefix("ends-unheard="));
    let environment = ends.map(|seconds| (ENDS_WITHOUT_CONTACT.to_owned(), format!("{seconds}000")));
    let direction = words.iter().find_map(|word| word.strip_prefix("direction="));
    let direction = direction.map(|word| (crate::attempt::JOURNALS_DIRECTION.to_owned(), word.to_owned()));
    Assignment {
        key,
        probe: kind == "probe",
        idempotent: kind.ends_with("idempotent"),
        action: if kind.starts_with("noop") { Action::Noop } else { Action::Command(vec![argv.into()]) },
        environment: environment.into_iter().chain(direction).collect(),
        timeout_ms: 1000,
    }
}

fn outcome(word: &str) -> Outcome {
    OUTCOMES.iter().find(|(name, _)| *name == word).unwrap_or_else(|| panic!("{word} is not an outcome")).1
}

fn outcome_name(outcome: Outcome) -> &'static str {
    OUTCOMES.iter().find(|(_, one)| *one == outcome).unwrap().0
}

fn render_tokens(keys: &[Key]) -> String {
    keys.iter().map(|key| key.token.to_string()).collect::<Vec<_>>().join(" ")
}

fn render(decision: &Decision) -> String {
    match decision {
        Decision::AskBegin(key) => format!("ask-begin {}", key.token),
        Decision::Journal { token, facts } => {
            let facts: Vec<String> = facts.iter().map(render_fact).collect();
            format!("journal {token} {}", facts.join(" "))
        }
        Decision::Note(fact) => format!("note {}", render_fact(fact)),
        Decision::Forget { token, has_folder: false, .. } => format!("forget {token} without a folder"),
        Decision::Forget { token, .. } => format!("forget {token}"),
        Decision::Start(assignment) => format!("start {}", assignment.key.token),
        Decision::Adopt(key) => format!("adopt {}", key.token),
        Decision::End { token, .. } => format!("end {token}"),
        Decision::PreventStart(key) => format!("prevent start {}", key.token),
        Decision::EndOrphans(key) => format!("end orphans {}", key.token),
        Decision::Report(report) => format!("report {} {}", report.key.token, outcome_name(report.outcome)),
        Decision::Recount { held, over, is_undo } => {
            format!(
                "recount held [{}] over [{}] is undo {is_undo:?}",
                render_tokens(held),
                render_tokens(over)
            )
        }
        Decision::Ready { key, .. } => format!("ready {}", key.token),
        Decision::Refuse { key, reason } => format!("refuse {}: {reason}", key.token),
    }
}

fn render_fact(fact: &Fact) -> String {
    match fact {
        Fact::Started(_) => "started".into(),
        Fact::Finished(report) => format!("finished({})", outcome_name(report.outcome)),
        Fact::Abandoned { .. } => "abandoned".into(),
        Fact::Asked { key, .. } => format!("asked({})", key.token),
        Fact::Directed { token, is_undo } => format!("is-undo({token}, {is_undo})"),
        Fact::Belongs(owner) => format!("belongs({})", owner.cluster),
        other => panic!("the ledger does not write {other:?}"),
    }
}

#[test]
fn every_row_of_the_matrix_is_decided_as_written() {
    let written = include_str!("matrix.txt");
    let mut played = String::new();
    let mut play = Play::new();
    for line in written.lines() {
        if line.starts_with("==") {
            play = Play::new();
        }
        if line.is_empty() || line.starts_with(['#', '=']) {
            played += &format!("{line}\n");
        } else if let Some(event) = line.strip_prefix("> ") {
            played += &format!("{line}\n");
            for decided in play.line(event) {
                played += &format!("{decided}\n");
            }
        }
    }
    if std::env::var_os("UPDATE").is_some() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/ledger/matrix.txt");
        return std::fs::write(path, played).unwrap();
    }
    let differs = written.lines().zip(played.lines()).position(|(w, p)| w != p);
    let around = |text: &str, at: usize| {
        let lines = text.lines().skip(at.saturating_sub(12)).take(16);
        lines.collect::<Vec<_>>().join("\n")
    };
    if let Some(at) = differs {
        let (written, played) = (around(written, at), around(&played, at));
        panic!("line {} differs\n-- written\n{written}\n-- played\n{played}", at + 1);
    }
    assert_eq!(written.lines().count(), played.lines().count());
}
