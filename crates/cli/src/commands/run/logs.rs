//! `baton run logs`: prints what a step has written.

use std::io::Write as _;
use std::time::Duration;

use baton_client::Client;
use baton_client::view::{OutputLine, OutputPiece, StepStatus};

use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Format, stderr};
use crate::render::printable;

/// How often `--follow` asks for more output.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Flags of `baton run logs`.
#[derive(Debug, clap::Args)]
pub(crate) struct LogsArgs {
    /// The run's id
    run: String,
    /// The step's name, as `baton run show` prints it
    step: String,
    /// The number of the attempt [default: the newest]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    attempt: Option<u32>,
    /// Wait for the step to start, and keep printing until the attempt ends
    #[arg(long, short = 'f')]
    follow: bool,
    #[command(flatten)]
    query: QueryArgs,
}

pub(crate) async fn run(arguments: LogsArgs) -> Result<Exit, Failure> {
    let LogsArgs { run, step, attempt, follow, query } = arguments;
    let (client, is_table) = (query.connection.client()?, query.output.format == Format::Table);
    let mut whole: Option<OutputPiece> = None;
    let (mut number, mut offset, mut told) = (attempt, 0, String::new());
    loop {
        let piece = match client.get_output(&run, &step, number, offset).await {
            Err(_) if follow && number.is_none() && is_step_pending(&client, &run, &step).await? => {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            answer => answer?,
        };
        if let Some(left_out) = truncation_notice(&piece, offset) {
            stderr::notice(&left_out, query.output.format);
        }
        // A retry must not mix its lines into those of the attempt that is shown.
        (number, offset) = (Some(piece.attempt), piece.next);
        if is_table {
            piece.lines.iter().try_for_each(print)?;
        }
        let missing = piece.missing.clone().unwrap_or_default();
        if !missing.is_empty() && missing != told {
            stderr::notice(&missing, query.output.format);
            told = missing;
        }
        let (more, ended) = (piece.more, piece.ended);
        match &mut whole {
            _ if is_table => {}
            None => whole = Some(piece),
            Some(whole) => {
                whole.lines.extend(piece.lines);
                (whole.next, whole.more, whole.ended) = (piece.next, piece.more, piece.ended);
            }
        }
        match (more, follow && !ended) {
            (true, _) => {}
            (false, true) => tokio::time::sleep(POLL_INTERVAL).await,
            (false, false) => break,
        }
    }
    whole.map_or(Ok(Exit::Done), |whole| output::print(&whole, query.output))
}

/// Whether the step has not begun yet, and still can.
async fn is_step_pending(client: &Client, run: &str, step: &str) -> Result<bool, Failure> {
    let run = client.get_run(run, false).await?;
    let known = run.step(step);
    Ok(!run.has_ended()
        && known.is_some_and(|step| step.attempts.is_empty() && step.status() == StepStatus::Waiting))
}

/// A notice if output is missing between `offset` and the piece. Offsets count the bytes of lines as agents store them:
/// `1 1500 text`, with the stream and the time.
fn truncation_notice(piece: &OutputPiece, offset: u64) -> Option<String> {
    let kept = |line: &OutputLine| format!("1 {} {}\n", line.after_ms, line.text).len() as u64;
    let kept: u64 = piece.lines.iter().map(kept).sum();
    let bytes = piece.next.saturating_sub(offset).saturating_sub(kept);
    (bytes > 0).then(|| {
        let (whole, rest) = (bytes / 1_000_000, bytes % 1_000_000 / 100_000);
        format!(
            "{whole}.{rest} MB of output are omitted here; agents keep only the newest part of a long log"
        )
    })
}

/// Prints a line to the stream that the step wrote it to.
fn print(line: &OutputLine) -> Result<(), Failure> {
    if !line.stderr {
        return output::write(&format!("{}\n", printable(&line.text)));
    }
    // A closed stderr is not an error.
    let _ = writeln!(anstream::stderr().lock(), "{}", printable(&line.text));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_out_is_told() {
        let line = |after_ms, text: &str| OutputLine { text: text.into(), stderr: false, after_ms };
        let lines = vec![line(5, "one"), line(1500, "größer")];
        let stored = "1 5 one\n1 1500 größer\n".len() as u64;
        let piece = |next| OutputPiece {
            attempt: 1,
            agent: "w1".into(),
            lines: lines.clone(),
            next,
            more: false,
            ended: true,
            missing: None,
        };
        assert_eq!(truncation_notice(&piece(stored), 0), None);
        assert_eq!(truncation_notice(&piece(stored + 700), 700), None);
        // The last lines of a report have no place in the output.
        assert_eq!(truncation_notice(&piece(0), 0), None);
        let told = truncation_notice(&piece(stored + 195_300_000), 0).expect("a sentence");
        assert!(told.starts_with("195.3 MB"), "{told}");
    }
}
