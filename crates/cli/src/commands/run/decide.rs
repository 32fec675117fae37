//! The commands by which a person decides about a run or a step. All of them send the same request.

use baton_client::view::{Danger, DecisionResult as Answer, Move, MoveQuestion, RunView, StepStatus};
use baton_client::{Client, Correction, DecisionKind, Error, Origin};
use clap::{ArgGroup, ValueEnum};

use crate::arguments::operator::derived_origin;
use crate::commands::flags::{DecisionArgs, parse_non_blank};
use crate::commands::run::confirmation::{confirm, confirm_dangers};
use crate::commands::run::selection::RunSelection;
use crate::commands::run::start::parse_key_value;
use crate::failure::{Exit, Failure};
use crate::output::{self, Format, Output, prompt, stderr};
use crate::render::{DecidedRuns, advice, has_undone_effects, join_names, printable};

/// The step that a decision is about.
#[derive(Debug, clap::Args)]
struct StepArgs {
    /// The run's id
    run: String,
    /// The step's name, as `baton run show` prints it
    #[arg(required = true)]
    step: Option<String>,
    /// Refuse if this question of the step is out of date; `baton run show` prints its number
    #[arg(long, value_name = "N", requires = "step")]
    question: Option<u64>,
    /// Give the same answer to all moves that ask this question for the same cause
    #[arg(long)]
    alike: bool,
}

/// Flags of a decision about a whole run, or about several.
#[derive(Debug, clap::Args)]
pub(crate) struct RunDecisionArgs {
    #[command(flatten)]
    which: RunSelection,
    /// Reason, recorded in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of `baton run undo`.
#[derive(Debug, clap::Args)]
pub(crate) struct UndoArgs {
    /// Undo although another recovery has run since; the refusal prints this number
    #[arg(long, value_name = "N", requires = "run")]
    question: Option<u64>,
    #[command(flatten)]
    of_run: RunDecisionArgs,
}

/// Flags of `baton run cancel`.
#[derive(Debug, clap::Args)]
pub(crate) struct CancelArgs {
    /// Also undo the completed steps, in reverse order of their dependencies
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    of_run: RunDecisionArgs,
}

/// Flags of `baton run escalate`.
#[derive(Debug, clap::Args)]
pub(crate) struct EscalateArgs {
    /// The run's id
    run: String,
    /// Escalate only this step [default: the whole run]
    step: Option<String>,
    /// Reason, recorded in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of `baton run retry`.
#[derive(Debug, clap::Args)]
#[command(group(ArgGroup::new("correction").multiple(true).requires_all(["run", "reason"]).conflicts_with_all(["from_start", "all_of", "all_status", "all_since", "all_needing"])))]
pub(crate) struct RetryArgs {
    #[command(flatten)]
    which: RunSelection,
    /// The step's name, as `baton run show` prints it; if omitted, everything that failed in an ended run is retried
    #[arg(requires = "run")]
    step: Option<String>,
    /// Refuse if this question of the step is out of date; without a step, confirm the warning of this number
    #[arg(long, value_name = "N", requires = "run")]
    question: Option<u64>,
    /// Also repeat the steps that only this step depends on, from the first step of its branch
    #[arg(long, requires = "step")]
    from_start: bool,
    /// Also repeat steps that are not idempotent and have no undo
    #[arg(long, requires = "from_start", requires = "reason")]
    despite_effects: bool,
    /// Continue with another value of a parameter; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value, group = "correction")]
    params: Vec<(String, String)>,
    /// Continue with this version of the plan, which must be the newest
    #[arg(long, value_name = "N", group = "correction")]
    plan_version: Option<u32>,
    /// Print the changes of a correction, and change nothing
    #[arg(long, requires = "correction")]
    dry_run: bool,
    /// Reason, recorded in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of a decision about one step.
#[derive(Debug, clap::Args)]
pub(crate) struct StepDecisionArgs {
    #[command(flatten)]
    which: StepArgs,
    /// Reason, recorded in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of a decision about one step that overrules the plan.
#[derive(Debug, clap::Args)]
pub(crate) struct OverrideArgs {
    #[command(flatten)]
    which: StepArgs,
    /// Reason, recorded in the timeline
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    reason: String,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of `baton run done`.
#[derive(Debug, clap::Args)]
pub(crate) struct DoneArgs {
    #[command(flatten)]
    which: StepArgs,
    /// Evidence that the work is done, such as a ticket or a measurement; recorded in the timeline
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    evidence: String,
    /// Also accept the loss of data that the question states, by overriding the next gate if it does not hold
    #[arg(long, conflicts_with = "alike")]
    accept_loss: bool,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Flags of `baton run resolve`.
#[derive(Debug, clap::Args)]
pub(crate) struct ResolveArgs {
    #[command(flatten)]
    which: StepArgs,
    /// The step's outcome; use `retry` only if you know that it did not happen
    #[arg(long = "as", value_name = "succeeded|failed|retry", value_enum, hide_possible_values = true)]
    verdict: Verdict,
    /// How you know; recorded in the timeline
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    reason: String,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// What became of a step.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Verdict {
    Succeeded,
    Failed,
    Retry,
}

/// A decision with its runs, its reason and the shared flags.
#[derive(Debug)]
pub(super) struct DecisionRequest {
    runs: Runs,
    decision: DecisionKind,
    step: Option<String>,
    question: Option<u64>,
    reason: String,
    /// Do not ask for confirmation.
    yes: bool,
    terms: DecisionArgs,
}

/// The runs that a decision applies to.
#[derive(Debug)]
enum Runs {
    One(String),
    Found(RunSelection),
    /// This move, and the others with its question.
    Alike(String),
}

impl Runs {
    fn of(which: RunSelection) -> Runs {
        match which.named() {
            Some(run) => Runs::One(run.to_owned()),
            None => Runs::Found(which),
        }
    }
}

impl DecisionRequest {
    /// A decision about whole runs.
    fn new(runs: Runs, decision: DecisionKind, reason: Option<String>, terms: DecisionArgs) -> Self {
        let reason = reason.unwrap_or_default();
        Self { runs, decision, step: None, question: None, reason, yes: false, terms }
    }
}

impl RunDecisionArgs {
    pub(super) fn into_request(self, decision: DecisionKind) -> DecisionRequest {
        DecisionRequest::new(Runs::of(self.which), decision, self.reason, self.terms)
    }
}

impl UndoArgs {
    pub(super) fn into_request(self) -> DecisionRequest {
        DecisionRequest { question: self.question, ..self.of_run.into_request(DecisionKind::Undo) }
    }
}

impl CancelArgs {
    pub(super) fn into_request(self) -> DecisionRequest {
        self.of_run.into_request(if self.undo { DecisionKind::CancelUndo } else { DecisionKind::Cancel })
    }
}

impl EscalateArgs {
    pub(super) fn into_request(self) -> DecisionRequest {
        let Self { run, step, reason, yes, terms } = self;
        let whole = DecisionRequest::new(Runs::One(run), DecisionKind::Escalate, reason, terms);
        DecisionRequest { step, yes, ..whole }
    }
}

impl RetryArgs {
    fn into_request(self) -> DecisionRequest {
        let decision = match (self.from_start, self.despite_effects) {
            (false, _) => DecisionKind::Retry,
            (true, false) => DecisionKind::Repeat,
            (true, true) => DecisionKind::RepeatDespiteEffects,
        };
        let yes = self.which.yes;
        let whole = DecisionRequest::new(Runs::of(self.which), decision, self.reason, self.terms);
        // The JSON of a retried run has an empty step, not `null`.
        DecisionRequest { step: Some(self.step.unwrap_or_default()), question: self.question, yes, ..whole }
    }
}

impl StepDecisionArgs {
    pub(super) fn into_request(self, decision: DecisionKind) -> DecisionRequest {
        let Self { which, reason, terms } = self;
        OverrideArgs { which, reason: reason.unwrap_or_default(), yes: false, terms }.into_request(decision)
    }
}

impl OverrideArgs {
    pub(super) fn into_request(self, decision: DecisionKind) -> DecisionRequest {
        let Self { which: StepArgs { run, step, question, alike }, reason, yes, terms } = self;
        let runs = if alike { Runs::Alike(run) } else { Runs::One(run) };
        DecisionRequest { runs, decision, step, question, reason, yes, terms }
    }
}

impl ResolveArgs {
    pub(super) fn into_request(self) -> DecisionRequest {
        let Self { which, verdict, reason, yes, terms } = self;
        OverrideArgs { which, reason, yes, terms }.into_request(match verdict {
            Verdict::Succeeded => DecisionKind::ResolveSucceeded,
            Verdict::Failed => DecisionKind::ResolveFailed,
            Verdict::Retry => DecisionKind::ResolveRetry,
        })
    }
}

/// Retries a step or a run, with a correction if there is one.
pub(super) async fn retry(arguments: RetryArgs) -> Result<Exit, Failure> {
    if arguments.params.is_empty() && arguments.plan_version.is_none() {
        return run(arguments.into_request()).await;
    }
    let RetryArgs { which, step, question, params, plan_version, dry_run, reason, terms, .. } = arguments;
    let (origin, client, run) =
        (terms.decider.origin()?, terms.connection.client()?, which.named().unwrap_or_default());
    let mut correction = Correction::default();
    (correction.step, correction.question, correction.plan_version) = (step, question, plan_version);
    correction.reason = parse_non_blank(&reason.unwrap_or_default())
        .map_err(|why| Failure::usage(format!("--reason: {why}")))?;
    for (name, value) in params {
        if correction.params.insert(name.clone(), value).is_some() {
            return Err(Failure::usage(format!("parameter `{name}` is given twice")));
        }
    }
    // The step only selects the plan to correct. All failed steps are retried.
    let dangers = client.find_decision_dangers(DecisionKind::Retry, run, None, &origin).await;
    // The confirmation of the changes covers these too.
    confirm_dangers(&client, run, dangers, true, terms.output).await?;
    if !dry_run && !which.yes && prompt::is_at_terminal() {
        correction.dry_run = true;
        stderr::print_line(output::text(
            &client.correct_run(run, &correction, &origin).await?,
            Format::Table,
        )?);
        confirm(&client, run, "Type the run's id to continue it with these changes:", run).await?;
    }
    correction.dry_run = dry_run;
    let corrected = client.correct_run(run, &correction, &origin).await?;
    let exit = output::print(&corrected, terms.output)?;
    if !dry_run && corrected.status == "paused" {
        let message = format!("run {run} has the new values, but is still paused");
        return Err(Failure::refused(message)
            .hint(format!("`baton run show {run}` says why, and what you can decide")));
    }
    Ok(exit)
}

/// Confirms manual work.
pub(super) async fn done(arguments: DoneArgs) -> Result<Exit, Failure> {
    let DoneArgs { which, evidence, accept_loss, terms } = arguments;
    if !accept_loss {
        let arguments = StepDecisionArgs { which, reason: Some(evidence), terms };
        return run(arguments.into_request(DecisionKind::Finish)).await;
    }
    let (origin, client) = (terms.decider.origin()?, terms.connection.client()?);
    let answer = client
        .finish_accepting_loss(
            &which.run,
            &which.step.unwrap_or_default(),
            which.question,
            &evidence,
            &origin,
        )
        .await?;
    output::print(&answer, terms.output)?;
    for warning in &answer.warnings {
        stderr::notice(&printable(warning), terms.output.format);
    }
    Ok(Exit::Done)
}

/// Sends the decision, and prints its result.
pub(super) async fn run(decided: DecisionRequest) -> Result<Exit, Failure> {
    let DecisionRequest { runs, decision, step, question, reason, yes, terms } = decided;
    let step = step.as_deref();
    let origin = terms.decider.origin()?;
    let client = terms.connection.client()?;
    let run = match runs {
        Runs::One(run) => run,
        Runs::Alike(run) => {
            let list = client.list_moves(Vec::new(), false).await?;
            let is_meant = |(one, asked): &(&Move, &MoveQuestion)| {
                one.run.as_ref() == Some(&run)
                    && asked.step.as_deref() == step
                    && question.is_none_or(|number| asked.question == Some(number))
            };
            let group = list.shared_questions().into_iter().find(|group| group.iter().any(is_meant));
            let missing = || {
                Failure::refused(format!("run {run} is no move that asks this question; nothing was decided"))
            };
            return print_all(
                client.answer_all(&group.ok_or_else(missing)?, decision, &reason, &origin).await,
                terms.output,
            );
        }
        Runs::Found(which) => {
            let runs = which.find(&client, decision == DecisionKind::Retry).await?;
            for run in &runs {
                let dangers = client.find_decision_dangers(decision, run, step, &origin).await;
                let named = |danger: Danger| Danger { text: format!("{run}: {}", danger.text), ..danger };
                confirm_dangers(&client, run, dangers.into_iter().map(named).collect(), yes, terms.output)
                    .await?;
            }
            return decide_all(&client, &runs, decision, step, &reason, &origin, terms.output).await;
        }
    };
    let dangers = client.find_decision_dangers(decision, &run, step, &origin).await;
    confirm_dangers(&client, &run, dangers, yes, terms.output).await?;
    let answer = client.send_decision(decision, &run, step, question, &reason, &origin).await?;
    // The decision is made, even if the run cannot be read after it.
    let ends = matches!(decision, DecisionKind::Undo | DecisionKind::Cancel | DecisionKind::CancelUndo);
    let view = if ends { client.get_run(&run, false).await.ok() } else { None };
    let in_vain = view.as_ref().filter(|_| decision == DecisionKind::Undo).and_then(nothing_to_undo_failure);
    if in_vain.is_none() || terms.output.format != Format::Table {
        output::print(&answer, terms.output)?;
    }
    if let Some(failure) = in_vain {
        return Err(failure);
    }
    if let Some(view) = &view {
        print_next_steps(view, terms.output.format);
        if decision != DecisionKind::Cancel {
            warn_of_remaining_effects(view, terms.output.format);
        }
    }
    // With a certificate, the cluster ignores the operator's name.
    if decision == DecisionKind::Approve
        && terms.connection.certs().is_none()
        && let Some(said) = repeated_approval_notice(&answer, &origin.operator)
    {
        stderr::notice(&said, terms.output.format);
    }
    Ok(Exit::Done)
}

/// Sends the same decision for several runs. A refusal for one run does not affect the others.
async fn decide_all(
    client: &Client,
    runs: &[String],
    decision: DecisionKind,
    step: Option<&str>,
    reason: &str,
    origin: &Origin,
    output: Output,
) -> Result<Exit, Failure> {
    let mut results = Vec::new();
    for run in runs {
        results.push(
            match client.send_decision(decision, run, step, None, reason, &derived_origin(origin, run)).await
            {
                Err(Error::Refused(why)) => Err(Error::Refused(format!("{run}: {why}"))),
                other => Ok(other?),
            },
        );
    }
    print_all(results, output)
}

fn print_all(results: Vec<Result<Answer, Error>>, output: Output) -> Result<Exit, Failure> {
    let (mut answers, mut refused) = (Vec::new(), Vec::new());
    for result in results {
        match result {
            Ok(answer) => answers.push(answer),
            Err(Error::Refused(why)) => refused.push(why),
            Err(error) => return Err(error.into()),
        }
    }
    output::print(&DecidedRuns { runs: answers }, output)?;
    if refused.is_empty() { Ok(Exit::Done) } else { Err(Failure::refused(refused.join("\n"))) }
}

/// A canceled or undone run may still wait for running steps or for a person. Prints what to do next in that case.
fn print_next_steps(run: &RunView, format: Format) {
    if format != Format::Table || run.has_ended() {
        return;
    }
    if run.needs_operator {
        for line in advice(run) {
            stderr::print_line(line);
        }
    } else {
        stderr::print_line(format!("the run has not ended yet; follow it with: baton run wait {}", run.run));
    }
}

/// The error for an undo that has no effect, because none of the run's steps has an `undo`.
fn nothing_to_undo_failure(run: &RunView) -> Option<Failure> {
    let stay = run.steps_without_undo();
    (!stay.is_empty() && !has_undone_effects(run)).then(|| {
        let message = format!("run {} has nothing to undo: none of its steps has an `undo`", run.run);
        let hint = format!("these steps keep their effects, so revert them by hand: {}", join_names(&stay));
        Failure::refused(message).hint(hint)
    })
}

/// Steps without an undo keep their effects.
fn warn_of_remaining_effects(run: &RunView, format: Format) {
    let stay = run.steps_without_undo();
    if !stay.is_empty() {
        let text = format!("these have no `undo` and keep their effects: {}", join_names(&stay));
        stderr::notice(&text, format);
    }
}

/// A notice if the operator has approved before, from another machine or with another spelling. Each person counts
/// once.
fn repeated_approval_notice(answer: &Answer, operator: &str) -> Option<String> {
    let waits = answer.step_status() == Some(StepStatus::AwaitingApproval);
    let approval = answer.approval.as_ref().filter(|_| waits)?;
    let is_new = approval.approved_by.iter().any(|name| name == operator);
    (!is_new).then(|| {
        format!(
            "{operator} has approved already, as one of {}: each person counts once, even from another machine. If that was someone else, give your name with --operator NAME",
            approval.approved_by.join(", ")
        )
    })
}
