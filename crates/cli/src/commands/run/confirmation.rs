//! Lets the person at the terminal confirm a decision about a run.

use std::collections::BTreeSet;

use baton_client::Client;
use baton_client::view::{Danger, StepStatus};

use crate::failure::Failure;
use crate::output::{Output, prompt, stderr};

/// Prints the dangers of a decision. A person at a terminal must confirm each of them.
pub(super) async fn confirm_dangers(
    client: &Client,
    run: &str,
    dangers: Vec<Danger>,
    yes: bool,
    output: Output,
) -> Result<(), Failure> {
    for Danger { region, text } in dangers {
        stderr::notice(&format!("BEWARE: {text}"), output.format);
        if !yes && prompt::is_at_terminal() {
            confirm(client, run, "Type the region's name to continue:", &region).await?;
        }
    }
    Ok(())
}

/// Asks for a name. The answer covers only the failures that the run had at the time of the question.
pub(super) async fn confirm(client: &Client, run: &str, question: &str, name: &str) -> Result<(), Failure> {
    let known = failures(client, run).await?;
    prompt::confirm(question, name, "nothing was decided")?;
    match failures(client, run).await?.difference(&known).next() {
        None => Ok(()),
        Some((step, _)) => Err(Failure::refused(format!(
            "nothing was decided: step `{step}` has failed since you were asked; read `baton run show {run}`, and decide again"
        ))),
    }
}

/// The steps that were attempted in vain, each with its number of attempts.
async fn failures(client: &Client, run: &str) -> Result<BTreeSet<(String, usize)>, Failure> {
    use StepStatus::{Canceled, Failed, UndoFailed};
    let steps = client.get_run(run, false).await?.steps.into_iter();
    Ok(steps
        .filter(|step| matches!(step.status(), Failed | UndoFailed | Canceled) && !step.attempts.is_empty())
        .map(|step| (step.step, step.attempts.len()))
        .collect())
}
