//! The step templates that come with the binary, as an agent carries them out: against the real tools where they are
//! installed, against a stub that answers as the tool does where they are not.

mod aws;
mod checks;
mod clouds;
mod contract;
mod database;
mod effects;
mod kubernetes;
mod patroni;
mod proxies;
mod redis;
mod rights;
mod tools;
mod traffic;
mod values;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use baton_api::{Assignment, Native, Outcome, Report, action};
use baton_plan::native::Kind;
use baton_plan::plan::{Action, Command, Work};
use baton_plan::ready::ReadyCheck;
use baton_plan::reference::{RunField, Scope, Template};
use baton_plan::{StepTemplate, builtin};

use crate::bench::{Bench, assignment, write_with_mode};
use crate::leader::Leader;

/// A step template with its values, and what its step left behind.
struct Step {
    leader: Leader,
    /// The bench's folder.
    folder: PathBuf,
    template: StepTemplate,
    values: BTreeMap<String, String>,
    outputs: RefCell<BTreeMap<String, String>>,
    environment: BTreeMap<String, String>,
}

/// The part of a step template to carry out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    Do,
    Probe,
    Undo,
    /// What a wait asks, once.
    Ask,
    Ready,
}

/// The expected outcomes of a step that runs twice and takes effect once.
const DONE_ONCE: [(Part, Outcome); 4] = [
    (Part::Probe, Outcome::Failed),
    (Part::Do, Outcome::Succeeded),
    (Part::Do, Outcome::Succeeded),
    (Part::Probe, Outcome::Succeeded),
];

/// The same for a target that shows a request only later, so that its probe never says no.
const REQUESTED_ONCE: [(Part, Outcome); 4] =
    [(Part::Probe, Outcome::Unknown), DONE_ONCE[1], DONE_ONCE[2], DONE_ONCE[3]];

/// The expected outcomes of a step that replaces records only if they have the expected values.
const REPLACED_AND_PUT_BACK: [(Part, Outcome); 6] = [
    (Part::Probe, Outcome::Failed),
    (Part::Do, Outcome::Succeeded),
    (Part::Probe, Outcome::Succeeded),
    // The records are not what is expected any more.
    (Part::Do, Outcome::Failed),
    (Part::Undo, Outcome::Succeeded),
    (Part::Probe, Outcome::Failed),
];

impl Bench {
    /// A step that uses a template.
    fn step(&self, name: &str, with: &[(&str, &str)]) -> Step {
        let (_, template) = builtin().find(name, None).unwrap_or_else(|| panic!("no step template {name}"));
        let defaults =
            template.params.iter().filter_map(|param| Some((param.name.clone(), param.default.clone()?)));
        let mut values: BTreeMap<String, String> = defaults.collect();
        for (name, value) in with {
            let param = template.params.iter().find(|param| param.name == *name);
            assert!(param.is_some(), "{} has no {name}", template.name);
            values.insert((*name).to_owned(), (*value).to_owned());
        }
        let missing: Vec<_> =
            template.params.iter().filter(|param| !values.contains_key(&param.name)).collect();
        assert!(missing.is_empty(), "{missing:?}");
        let (leader, folder) = (self.leader.clone(), self.path(""));
        Step { leader, folder, template, values, outputs: RefCell::default(), environment: BTreeMap::new() }
    }
}

/// Parameters that are written as `name=value`, with this separator between them.
fn parse_params(text: &str, separator: char) -> Vec<(&str, &str)> {
    text.split(separator).filter_map(|pair| pair.split_once('=')).collect()
}

impl Step {
    /// Replaces a program with a stub: a shell script that finds its arguments in `$*` and writes them to `$D/asked`
    /// first.
    fn with_stub(self, program: &str, answers: &str) -> Step {
        let (stubs, folder) = (self.folder.join("stubs"), self.folder.display().to_string());
        fs::create_dir_all(&stubs).unwrap();
        let script = format!("#!/bin/sh\necho \"{program} $*\" >> {folder}/asked\n{answers}\n");
        write_with_mode(&stubs.join(program), &script, 0o755);
        let search = format!("{}:{}", stubs.display(), std::env::var("PATH").unwrap());
        self.with_variable("PATH", &search).with_variable("D", &folder)
    }

    /// Gives the step the programs that are on the tests' path.
    fn with_path(self) -> Step {
        self.with_variable("PATH", &std::env::var("PATH").unwrap())
    }

    fn with_variable(mut self, name: &str, value: &str) -> Step {
        self.environment.insert(name.into(), value.into());
        self
    }

    async fn run(&self) -> Report {
        self.carry_out(Part::Do).await
    }

    async fn probe(&self) -> Report {
        self.carry_out(Part::Probe).await
    }

    async fn undo(&self) -> Report {
        self.carry_out(Part::Undo).await
    }

    async fn query(&self) -> Report {
        self.carry_out(Part::Ask).await
    }

    async fn ready(&self) -> Report {
        self.carry_out(Part::Ready).await
    }

    /// Carries out the parts one after the other, and compares their outcomes.
    async fn assert_outcomes(&self, course: &[(Part, Outcome)]) {
        for (index, (part, outcome)) in course.iter().enumerate() {
            let report = self.carry_out(*part).await;
            assert_eq!(report.outcome(), *outcome, "{part:?} at {index} with {:?}: {report:?}", self.values);
        }
    }

    /// Has the agent carry out a part of it. The outputs of `Do` are kept for the other parts.
    async fn carry_out(&self, part: Part) -> Report {
        let undo = self.template.undo.as_ref();
        let work = if part == Part::Undo { undo.expect("an undo") } else { &self.template.work };
        let (action, idempotent) = match part {
            Part::Probe => (self.call(&work.probe.as_ref().expect("a probe").command), true),
            Part::Ask => match &work.action {
                Action::WaitUntil { probe, .. } => (self.call(probe), true),
                other => panic!("{other:?} asks nothing"),
            },
            Part::Ready => match &self.template.ready.0 {
                Some(ReadyCheck::Ask(question)) => (self.call(&question.command), true),
                other => panic!("{other:?} asks nothing"),
            },
            Part::Do | Part::Undo => (self.action(work), work.idempotent),
        };
        let mut environment = self.environment.clone();
        environment.entry("BATON_RUN".into()).or_insert("run-1".into());
        environment.entry("BATON_STEP".into()).or_insert("step".into());
        environment.entry("BATON_REGION".into()).or_insert("west".into());
        environment.insert("BATON_REQUEST_ID".into(), "run-1:step".into());
        let probe = matches!(part, Part::Probe | Part::Ask);
        let plain = assignment(self.leader.next_token(), action);
        let report = self.leader.carry_out(Assignment { idempotent, probe, environment, ..plain }).await;
        if part == Part::Do {
            self.outputs.replace(report.outputs.clone());
        }
        report
    }

    fn action(&self, work: &Work) -> action::Action {
        match &work.action {
            Action::Command(command) => self.call(command),
            // Polls after a short pause, where the template waits for seconds.
            Action::WaitUntil { probe, .. } => self.wait(probe, 100, 0),
            Action::WaitStable { probe, stable_ms, .. } => self.wait(probe, 100, *stable_ms),
            other => panic!("no agent does {other:?}"),
        }
    }

    fn wait(&self, question: &Command, interval_ms: u64, stable_ms: u64) -> action::Action {
        let (until, native) = match self.call(question) {
            action::Action::Command(command) => (command.argv, None),
            action::Action::Native(native) => (Vec::new(), Some(native)),
            other => panic!("{other:?}"),
        };
        let secrets = Default::default();
        action::Action::Wait(baton_api::Wait { until, interval_ms, stable_ms, secrets, native })
    }

    fn call(&self, command: &Command) -> action::Action {
        let fill = |text: &Template| text.render(self);
        match command {
            Command::Argv(arguments) => {
                let argv = arguments.iter().map(|argument| fill(argument).unwrap()).collect();
                action::Action::Command(baton_api::Command { argv, ..Default::default() })
            }
            Command::Secretive { run, secrets } => {
                let action::Action::Command(command) = self.call(run) else {
                    panic!("{run:?} takes no secrets")
                };
                let secrets =
                    secrets.iter().map(|(name, place)| (name.clone(), fill(place).unwrap())).collect();
                action::Action::Command(baton_api::Command { secrets, ..command })
            }
            Command::Native(native) => {
                let kind = Kind::word(native.kind).to_owned();
                action::Action::Native(Native { kind, asked: native.render(fill).unwrap() })
            }
            other => panic!("no step template has {other:?}"),
        }
    }
}

impl Scope for Step {
    fn param(&self, name: &str) -> Option<String> {
        self.values.get(name).cloned()
    }

    fn run(&self, field: RunField) -> String {
        match field {
            RunField::Id => "run-1".to_owned(),
            other => other.name().to_owned(),
        }
    }

    fn output(&self, step: &str, key: &str) -> Option<String> {
        (step == self.template.name).then(|| self.outputs.borrow().get(key).cloned())?
    }

    fn item(&self) -> Option<String> {
        None
    }
}
