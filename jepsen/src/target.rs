//! `baton-jepsen target …`: the program that the workloads' steps run. It reads its identity from the environment that
//! Baton gives to every step, and records what happens in the witness.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use rustix::fs::{FlockOperation, flock};

use crate::cluster::switch;
use crate::recorder::monotonic_ns;
use crate::witness::{self, WitnessLine, acting};

/// What a step does.
#[derive(Debug, Clone, clap::Subcommand)]
pub(crate) enum Target {
    /// Takes effect at once, and is busy for a while
    Effect(Effect),
    /// Is busy for a while, and takes effect in the middle of it
    Late(Effect),
    /// Checks whether the effect of `late` has happened: 0 yes, 1 no
    Probe(Effect),
    /// Takes effect unless a larger token was seen on the subject
    Fenced(Effect),
    /// Holds the subject for a while
    Hold(Effect),
    /// Asks to turn the subject, a region, off
    TurnOff(Effect),
    /// Checks whether it is off: 0 yes, 1 no
    IsOff(Effect),
}

/// Where and for how long.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Effect {
    /// The witness's folder
    #[arg(long)]
    witness: PathBuf,
    /// How long it is busy
    #[arg(long, default_value_t = 0)]
    busy_ms: u64,
    /// How it ends
    #[arg(long, default_value_t = 0)]
    exit: u8,
    /// The step's repeat class: I, P or N
    #[arg(long)]
    class: String,
    /// What it happens to
    #[arg(long, default_value = "")]
    subject: String,
}

/// The exit code of a target that knows a newer token.
const REFUSED: u8 = 75;

/// Carries out the step, and returns the exit code.
///
/// # Errors
/// If the witness cannot be written.
pub(crate) fn run(target: &Target) -> anyhow::Result<u8> {
    match target {
        Target::Effect(effect) => {
            effect.record("began", "")?;
            effect.record("applied", "")?;
            effect.stay_busy(1);
            effect.record("ended", "")?;
            Ok(effect.exit)
        }
        Target::Late(effect) => {
            effect.record("began", "")?;
            effect.stay_busy(2);
            effect.record("applied", "")?;
            effect.stay_busy(2);
            effect.record("ended", "")?;
            Ok(effect.exit)
        }
        Target::Probe(effect) => effect.has_happened().map(|happened| u8::from(!happened)),
        Target::Fenced(effect) => effect.apply_fenced(),
        Target::TurnOff(effect) => {
            effect.record("began", "")?;
            switch::request_power_off(&effect.witness, &effect.subject)?;
            Ok(effect.exit)
        }
        Target::IsOff(effect) => {
            let off = switch::is_off(&effect.witness, &effect.subject);
            if off {
                effect.record("applied", "")?;
            }
            Ok(u8::from(!off))
        }
        Target::Hold(effect) => {
            effect.record("began", "")?;
            effect.record("applied", "")?;
            effect.record("began", &effect.subject)?;
            effect.stay_busy(1);
            effect.record("ended", &effect.subject)?;
            effect.record("ended", "")?;
            Ok(effect.exit)
        }
    }
}

impl Effect {
    fn stay_busy(&self, part: u64) {
        std::thread::sleep(Duration::from_millis(self.busy_ms / part));
    }

    fn line(&self, what: &str, subject: &str) -> anyhow::Result<WitnessLine> {
        let number = |name| -> anyhow::Result<u64> { Ok(variable(name)?.parse()?) };
        Ok(WitnessLine {
            time: monotonic_ns(),
            what: what.to_owned(),
            run: variable("BATON_RUN")?,
            step: variable("BATON_STEP")?,
            attempt: number("BATON_ATTEMPT")?,
            token: number("BATON_TOKEN")?,
            direction: variable("BATON_DIRECTION")?,
            request: variable("BATON_REQUEST_ID")?,
            subject: subject.to_owned(),
            class: self.class.clone(),
            pid: std::process::id(),
        })
    }

    fn record(&self, what: &str, subject: &str) -> anyhow::Result<()> {
        let line = self.line(what, subject)?;
        line.append(&self.file(subject)?)?;
        if subject.is_empty() { acting::mark(&self.witness, &line) } else { Ok(()) }
    }

    fn file(&self, subject: &str) -> anyhow::Result<PathBuf> {
        let name = match subject {
            "" => format!("run-{}", variable("BATON_RUN")?),
            _ => format!("subject-{subject}"),
        };
        Ok(self.witness.join(format!("{name}.jsonl")))
    }

    fn has_happened(&self) -> anyhow::Result<bool> {
        let (own, seen) = (self.line("asked", "")?, witness::read_target(&self.file("")?)?);
        Ok(seen.iter().any(|line| line.what == "applied" && line.key() == own.key()))
    }

    /// The target's own check: it remembers the largest token, and refuses a smaller one.
    fn apply_fenced(&self) -> anyhow::Result<u8> {
        self.record("began", "")?;
        let _lock = lock_file(&self.witness.join(format!("{}.lock", self.subject)))?;
        let own = self.line("applied", &self.subject)?;
        let seen = witness::read_target(&self.file(&self.subject)?)?;
        let largest = seen.iter().filter(|line| line.what == "applied").map(|line| line.token).max();
        if largest.is_some_and(|largest| own.token < largest) {
            self.record("refused", &self.subject)?;
            return Ok(REFUSED);
        }
        own.append(&self.file(&self.subject)?)?;
        self.stay_busy(1);
        self.record("ended", "")?;
        Ok(self.exit)
    }
}

fn variable(name: &str) -> anyhow::Result<String> {
    std::env::var(name)
        .with_context(|| format!("{name} is not set: this is meant to be a step of a Baton run"))
}

fn lock_file(path: &Path) -> anyhow::Result<File> {
    let file = File::options().create(true).truncate(false).write(true).open(path)?;
    flock(&file, FlockOperation::LockExclusive)?;
    Ok(file)
}
