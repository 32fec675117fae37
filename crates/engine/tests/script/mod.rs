//! A small language for talking to the engine, so that a test reads like what happened.

mod commands;
mod interpreter;
mod keepers;
mod managed;
mod queries;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use baton_engine::command::Join;
use baton_engine::{Answer, Batch, Command, Evaluation, Rejection, Stamp, State, invariants};
use baton_plan::stored::NEWEST;

/// One engine, and what the script knows of the world around it. A cluster begins with the newest version.
#[derive(Clone, Default)]
pub(crate) struct Script {
    pub(crate) state: State,
    index: u64,
    pub(crate) time_ms: u64,
    /// How far the leader's wall clock has been turned.
    turned_ms: i64,
    term: u64,
    requests: u64,
    /// Who speaks; ana, unless the script says otherwise.
    operator: String,
    roles: Vec<String>,
    /// The question that the next decision answers.
    question: Option<u64>,
    joins: BTreeMap<String, Join>,
    seen: BTreeMap<String, usize>,
    pub(crate) backup: Option<State>,
    /// After `together`: the first command of an entry with two, once it is known.
    together: Option<Vec<Command>>,
}

impl Script {
    pub(crate) fn new() -> Script {
        Script { state: State::new(NEWEST), ..Script::default() }
    }

    /// Runs a script's commands (lines that begin with `> `, the `| ` lines beneath one are its
    /// body) and gives back the script with the engine's answers.
    pub(crate) fn replay(&mut self, script: &str) -> String {
        let mut out = String::new();
        let mut lines = script.lines().peekable();
        while let Some(line) = lines.next() {
            if line.starts_with('#') || line.is_empty() {
                let _ = writeln!(out, "{line}");
            }
            let Some(command) = line.strip_prefix("> ") else { continue };
            let _ = writeln!(out, "> {command}");
            let mut body = String::new();
            while let Some(text) = lines.peek().and_then(|line| line.strip_prefix('|')) {
                let _ = writeln!(out, "|{text}");
                body.push_str(text.strip_prefix(' ').unwrap_or(text));
                body.push('\n');
                lines.next();
            }
            for answer in self.perform(command, &body) {
                let _ = writeln!(out, "  {answer}");
            }
        }
        out
    }

    fn now(&self) -> Stamp {
        Stamp { time_ms: self.time_ms, wall_ms: 1_700_000_000_000 + self.time_ms as i64 + self.turned_ms }
    }

    /// Evaluates a condition with the recorded measurements, as the leader does.
    fn evaluate(&self, mut asked: Evaluation) -> Command {
        for copy in self.state.all_copies() {
            let (data, region) = (copy.dataset.about.name.clone(), copy.region.to_owned());
            let known = asked.facts.data.entry(data.clone()).or_default();
            known.insert(region.clone(), copy.status(self.now().wall_ms).facts());
            let if_writing_ms = self.state.loss_if_writing_ms(&asked.run, &data, &region, self.now());
            asked.losses.by_copy.extend(if_writing_ms.map(|ms| ((data, region), ms)));
        }
        asked.answer_for_guard(self.state.rules())
    }

    fn apply(&mut self, command: Command) -> Vec<String> {
        if let Some(commands) = self.together.as_mut().filter(|commands| commands.is_empty()) {
            commands.push(command);
            return vec!["(shares its entry with the next command)".into()];
        }
        let commands = self.together.take().into_iter().flatten().chain([command]).collect();
        self.index += 1;
        let stamp = self.now();
        let before = self.state.clone();
        let mut replies = self.apply_beside_archive(&Batch { stamp, term: self.term, commands });
        invariants::check(&self.state).expect("every invariant holds");
        let reply = replies.pop().expect("a reply");
        assert!(replies.iter().all(Result::is_ok), "the first command of the entry is rejected: {replies:?}");
        match reply {
            Ok(answer) => {
                let mut lines = self.news();
                match answer {
                    Answer::Registered { name, version, unchanged } => {
                        let unchanged = if unchanged { ", unchanged" } else { "" };
                        lines.push(format!("registered {name} version {version}{unchanged}"));
                    }
                    Answer::Started { run } => lines.push(format!("started {run}")),
                    Answer::Moves(moves) => lines.extend(moves.iter().map(|one| {
                        let [from, to] = [&one.from, &one.to].map(|region| region.as_deref().unwrap_or("-"));
                        format!("{}: {from} > {to}, {:?}, {:?}", one.service, one.mode, one.result)
                    })),
                    Answer::Accepted { name } => lines.push(format!("{name} is let in")),
                    Answer::Decided { .. } | Answer::Begun | Answer::Recorded | Answer::Done => {}
                }
                if lines.is_empty() { vec!["ok".into()] } else { lines }
            }
            // The guard has taken the attempt back.
            Err(rejection @ Rejection::NotCurrent(_)) if before.runs != self.state.runs => {
                let mut lines = self.news();
                lines.push(format!("{}: {rejection}", kind(&rejection)));
                lines
            }
            Err(rejection) => {
                assert_eq!(before.runs, self.state.runs, "a rejected command changes nothing");
                assert_eq!(before.agents, self.state.agents, "a rejected command changes nothing");
                vec![format!("{}: {rejection}", kind(&rejection))]
            }
        }
    }

    /// Applies a batch as a coordinator does: runs at rest are archived, unless the batch names them.
    fn apply_beside_archive(&mut self, batch: &Batch) -> Vec<Result<Answer, Rejection>> {
        let archived = self.state.at_rest();
        archived.iter().for_each(|run| self.state.take_out(run));
        let needed: Vec<_> = self.state.absent(batch).into_iter().map(str::to_owned).collect();
        let (needed, archived): (Vec<_>, Vec<_>) =
            archived.into_iter().partition(|run| needed.contains(&run.id));
        needed.into_iter().for_each(|run| self.state.put_back(run));
        let replies = self.state.apply(self.index, batch);
        archived.into_iter().for_each(|run| self.state.put_back(run));
        replies
    }

    /// Events that no earlier answer has shown.
    fn news(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        let several = self.state.runs.len() > 1;
        for (id, run) in &self.state.runs {
            let seen = self.seen.entry(id.clone()).or_default();
            for record in &run.timeline[*seen..] {
                let prefix = if several { format!("{id}: ") } else { String::new() };
                lines.push(format!("{prefix}{}", record.event.text()));
            }
            *seen = run.timeline.len();
        }
        lines
    }
}

/// `RUN` or `RUN/STEP`; a step's name may have more slashes.
fn place(text: &str) -> (&str, Option<&str>) {
    text.split_once('/').map_or((text, None), |(run, step)| (run, Some(step)))
}

fn kind(rejection: &Rejection) -> &'static str {
    match rejection {
        Rejection::NotFound(_) => "not found",
        Rejection::Invalid(_) => "invalid",
        Rejection::Refused(_) => "refused",
        Rejection::RequestReused(_) => "request reused",
        Rejection::NotCurrent(_) => "not current",
        Rejection::Deposed => "deposed",
    }
}

fn number(text: &str) -> u64 {
    text.parse().expect("a number")
}

fn pairs(words: &[&str]) -> BTreeMap<String, String> {
    let pair = |word: &&str| word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
    words.iter().filter_map(pair).collect()
}
