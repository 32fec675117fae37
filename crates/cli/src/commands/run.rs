//! `baton run …`: the commands for runs.

mod confirmation;
pub(crate) mod decide;
pub(crate) mod events;
mod graph;
mod list;
mod logs;
mod note;
pub(crate) mod report;
mod selection;
mod show;
pub(crate) mod start;
mod trace;
mod verify;
mod wait;

use baton_client::DecisionKind;
use clap::Subcommand;

use crate::failure::{Exit, Failure};

/// Subcommands of `baton run`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a run of a registered plan or a plan file
    ///
    /// A file is checked and registered first. The run keeps the versions of the plan, its child plans and its step
    /// templates that it started with.
    ///
    /// The run takes the plan's locks when it starts. If another run holds one of them, the command names that run and
    /// exits with 7. With --queue, the run waits for the locks instead.
    Start(start::StartArgs),
    /// List runs, newest first
    List(list::ListArgs),
    /// Show a run's steps, its open questions, and the commands that answer them
    ///
    /// The steps of a fan-out or a child plan are indented below their group. If the run needs a person, the output
    /// shows what is known, the commands that you can use to decide, and the effect of each.
    Show(show::ShowArgs),
    /// Draw a run's plan, with the status of each step
    Graph(graph::GraphArgs),
    /// Like `run wait`, but print every change to stdout
    Watch(wait::FollowArgs),
    /// Follow a run until it ends or needs a person
    ///
    /// Exits with 0 if the run succeeded, 8 if it failed, and 9 if it was undone or canceled. Exits with 6 if the run
    /// cannot continue until a person decides; --stay keeps waiting instead. Progress goes to stderr, and the final
    /// state to stdout. Ctrl-C does not stop the run.
    Wait(wait::FollowArgs),
    /// List the events of a run's timeline, in order
    Events(events::EventsArgs),
    /// Write a report about an ended run, with a review to fill in
    ///
    /// The report compares the recovery time with the objective. It shows the critical path, what people decided and
    /// why, and what delayed the run.
    Report(report::ReportArgs),
    /// Print a run as an OpenTelemetry trace (OTLP/JSON)
    ///
    /// Send it with `curl -H 'Content-Type: application/json' --data-binary @- http://COLLECTOR:4318/v1/traces`. The
    /// processes of a step receive their attempt's span in TRACEPARENT, so their own spans appear below it.
    Trace(trace::TraceArgs),
    /// Check that nothing in a run's timeline was changed or removed
    ///
    /// With --file, the command checks a report from `run report --format json` instead: its timeline, and whether the
    /// rest of the report agrees with it. That needs no cluster. The digests reveal accidental or careless changes.
    /// They do not stop someone who forges the whole timeline.
    Verify(verify::VerifyArgs),
    /// Print the log of a running or ended step
    ///
    /// The log is read from the agent that ran the step. The step's stdout goes to stdout, and everything else to
    /// stderr. Secrets are masked. An agent keeps at least the newest 4 MiB of an attempt, and 256 MiB in total. The
    /// last lines are also stored with the run.
    Logs(logs::LogsArgs),
    /// Add a note to a run's timeline and report
    Note(note::NoteArgs),
    /// Give the approval that a step waits for
    ///
    /// An approval can require several different people, one of certain roles (--role), or someone other than the
    /// person who started the run. A second approval by the same person has no effect, even from another machine:
    /// without --operator, your name is USER@HOST, and only USER is compared.
    Approve(decide::StepDecisionArgs),
    /// Decline an approval, manual work, or the override of a gate
    ///
    /// The step fails, and the plan's `onFailure` applies.
    Decline(decide::StepDecisionArgs),
    /// Confirm that manual work is done, with evidence
    Done(decide::DoneArgs),
    /// Continue although a gate does not hold, or a service's limit would be broken
    ///
    /// The run continues although the condition stays false. The timeline records who overrode the gate and why.
    /// Without a step, a move begins without the services that it needs.
    #[command(mut_args(|arg| if arg.get_id() == "step" { arg.required(false) } else { arg }))]
    Override(decide::OverrideArgs),
    /// Continue without a step, or without a step's undo
    ///
    /// A step that has failed or has not started is skipped, and the steps that need it treat it as done. If a step's
    /// undo has failed, the step is left as it is and the rest of the run is undone.
    #[command(mut_arg("alike", |arg| arg.hide(true)))]
    Skip(decide::OverrideArgs),
    /// Retry a failed step, a failed undo, or a whole failed run
    ///
    /// In a fan-out, only the failed items are retried. A failed run continues where it stopped: completed steps stay
    /// done, and failed or canceled steps start again. Filters such as --all-of select several runs.
    ///
    /// --param and --plan-version correct a paused or failed run, and retry all that has failed. With a step, they apply to
    /// the child plan of that step. No step that has acted can change.
    ///
    /// --from-start also repeats the steps that only this step depends on, from the first step of its branch; for a
    /// child plan, it repeats all of its steps. Steps with `idempotent: false` are undone first. If such a step has no
    /// undo, the command names it and exits with 7. If you know that it may happen twice, add --despite-effects.
    Retry(decide::RetryArgs),
    /// Record the outcome of a step that is in doubt
    ///
    /// A step that must not happen twice is in doubt if it was started, its outcome is unknown,
    /// and no probe could settle it. Baton never retries it automatically. Check the step's
    /// target, then pass what you found to --as:
    ///
    ///   succeeded  it happened: the steps that need it start
    ///   retry      it did not happen, and should be tried again: the probe runs if it can;
    ///              unless it finds the effect, the step starts again with a new token
    ///   failed     it did not happen, and you give it up: the plan's `onFailure` applies,
    ///              and the step's undo does not run
    ///
    /// If the step happened in part, first finish it by hand (succeeded) or revert it by hand
    /// (retry or failed).
    ///
    /// You can also resolve the undo of a step, and a failed step whose real outcome you know.
    #[command(verbatim_doc_comment)]
    #[command(mut_arg("alike", |arg| arg.hide(true)))]
    Resolve(decide::ResolveArgs),
    /// Start no new steps until the run is resumed
    ///
    /// Running steps continue until they end.
    Pause(decide::RunDecisionArgs),
    /// Resume a paused run, or start one that a trigger proposes
    Resume(decide::RunDecisionArgs),
    /// Cancel a run; it ends as soon as its running steps have ended
    ///
    /// No new steps start. Running steps with `idempotent: false` are allowed to finish, because their outcome would
    /// otherwise be unknown. Other running steps are stopped. Without --undo, completed steps stay done and the run
    /// ends as canceled. With --undo, they are undone in reverse order and the run ends as undone.
    Cancel(decide::CancelArgs),
    /// Undo a run's steps, in reverse order of their dependencies
    ///
    /// This works even after the run has ended. Steps without an `undo` are listed and left as they are. The run ends
    /// as undone. If an undo fails and has no retries left, the run is stuck until a person decides about that step
    /// with `retry`, `skip` or `resolve`.
    ///
    /// Exits with 7 if there is nothing to undo, because none of the executed steps has an `undo`.
    Undo(decide::UndoArgs),
    /// Make a graceful run ungraceful, because the old side no longer answers
    ///
    /// From now on, the run and its child plans treat the old side as unreachable. Steps that have not started run in
    /// `ungraceful` mode. Running idempotent steps are stopped and run again in that mode. Other running steps are
    /// allowed to finish. If you name a step, only that step and the steps inside it are affected.
    Escalate(decide::EscalateArgs),
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    let decided = match command {
        Command::Start(arguments) => return start::run(arguments).await,
        Command::List(arguments) => return list::run(arguments).await,
        Command::Show(arguments) => return show::run(arguments).await,
        Command::Graph(arguments) => return graph::run(arguments).await,
        Command::Watch(arguments) => return wait::watch(arguments).await,
        Command::Wait(arguments) => return wait::run(arguments).await,
        Command::Events(arguments) => return events::run(arguments).await,
        Command::Verify(arguments) => return verify::run(arguments).await,
        Command::Report(arguments) => return report::run(arguments).await,
        Command::Trace(arguments) => return trace::run(arguments).await,
        Command::Logs(arguments) => return logs::run(arguments).await,
        Command::Note(arguments) => return note::run(arguments).await,
        Command::Approve(arguments) => arguments.into_request(DecisionKind::Approve),
        Command::Decline(arguments) => arguments.into_request(DecisionKind::Decline),
        Command::Done(arguments) => return decide::done(arguments).await,
        Command::Override(arguments) => arguments.into_request(DecisionKind::Override),
        Command::Skip(arguments) => arguments.into_request(DecisionKind::Skip),
        Command::Retry(arguments) => return decide::retry(arguments).await,
        Command::Resolve(arguments) => arguments.into_request(),
        Command::Pause(arguments) => arguments.into_request(DecisionKind::Pause),
        Command::Resume(arguments) => arguments.into_request(DecisionKind::Resume),
        Command::Cancel(arguments) => arguments.into_request(),
        Command::Undo(arguments) => arguments.into_request(),
        Command::Escalate(arguments) => arguments.into_request(),
    };
    decide::run(decided).await
}
