//! `baton plan tabletop`: people talk a plan through, step by step, and nothing is executed. Afterwards there is a report of
//! how long it took them, and of what they did not know.

use std::fmt::Write as _;
use std::io::BufRead;
use std::time::{Duration, Instant};

use baton_plan::duration::describe;
use baton_report::markdown::escape_markdown;
use baton_report::runbook::{FINALLY, Instruction, text};

use super::ScenarioArgs;
use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::failure::{Exit, Failure, io};
use crate::output::{self, Format, stderr};
use crate::plans::plan_file::load_plan;
use crate::practice::record::{ABANDONED, PeopleArgs, Record};
use crate::render::{join_or_dash, or_dash};

/// Flags of `baton plan tabletop`.
#[derive(Debug, clap::Args)]
pub(crate) struct TabletopArgs {
    /// A registered plan's name, or NAME@VERSION, or a file
    #[arg(value_parser = file_name::parser())]
    plan: String,
    #[command(flatten)]
    scenario: ScenarioArgs,
    #[command(flatten)]
    with: PeopleArgs,
    #[command(flatten)]
    connection: Connection,
}

const RULES: &str = "Nothing is executed. Say for each step who would do it, and how. Then press Enter, or first type any open \
                     questions. `stop` ends the exercise.";

/// What people said about a step.
#[derive(Debug, PartialEq, Eq)]
struct Discussion {
    took: Duration,
    /// What they did not know.
    open: Vec<String>,
}

/// What a line means.
#[derive(Debug, PartialEq, Eq)]
enum Input<'a> {
    Next,
    Stop,
    Open(&'a str),
}

fn parse_input(line: &str) -> Input<'_> {
    match line.trim() {
        "" => Input::Next,
        word if word.eq_ignore_ascii_case("stop") => Input::Stop,
        text => Input::Open(text),
    }
}

pub(crate) async fn run(mut arguments: TabletopArgs) -> Result<Exit, Failure> {
    let (plan, version) = load_plan(&arguments.plan, None, &arguments.connection, Format::Table).await?;
    arguments.scenario.add_registered(&plan, version, &arguments.connection).await?;
    // Without --mode, the first is the one that a run has by default.
    let procedure = arguments.scenario.runbook(&plan, version)?.procedures.swap_remove(0);
    let steps: Vec<_> = procedure.steps.iter().chain(&procedure.finally).collect();
    stderr::print_line(format!("{RULES}\n\n{}, {} in all", procedure.title, steps.len()));
    procedure.preparation.iter().map(text::line).for_each(stderr::print_line);
    let mut lines = std::io::stdin().lock().lines();
    let mut discussions = Vec::new();
    'steps: for step in &steps {
        if procedure.finally.first().is_some_and(|first| first.number == step.number) {
            stderr::print_line(format!("\n{FINALLY}"));
        }
        stderr::print_line(text::step(step));
        let (began, mut open) = (Instant::now(), Vec::new());
        loop {
            let line = lines.next().transpose().map_err(io("cannot read stdin"))?;
            match line.as_deref().map_or(Input::Stop, parse_input) {
                Input::Next => break,
                Input::Stop => break 'steps,
                Input::Open(text) => open.push(text.to_owned()),
            }
        }
        discussions.push(Discussion { took: began.elapsed(), open });
    }
    output::print_text(&report(&plan.name, arguments.with.people, &steps, &discussions))
}

fn report(plan: &str, people: Vec<String>, steps: &[&Instruction], discussions: &[Discussion]) -> String {
    let ms = |took: Duration| u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    let all = describe(ms(discussions.iter().map(|step| step.took).sum()));
    let (name, done, of) = (escape_markdown(plan), discussions.len(), steps.len());
    let result = if done < of { ABANDONED.to_owned() } else { format!("{done} of {of} steps") };
    let record = Record::today("tabletop", plan, people, &result).render(&[]);
    let mut page = format!(
        "# Exercise of {name}\n\n{done} of {of} steps were talked through in {all}. Nothing was executed.\n\n\
         {record}\n| step | talked for | should take | open |\n|---|---|---|---|\n"
    );
    for (step, discussion) in steps.iter().zip(discussions) {
        let open = escape_markdown(&join_or_dash(&discussion.open, "; "));
        let (name, took) = (escape_markdown(&step.name), describe(ms(discussion.took)));
        let _ = writeln!(page, "| {name} | {took} | {} | {open} |", or_dash(step.estimate_ms.map(describe)));
    }
    for step in steps.iter().skip(done) {
        let _ = writeln!(page, "| {} | not reached | | |", escape_markdown(&step.name));
    }
    page + "\n## Actions\n\n| what | owner | until |\n|---|---|---|\n| | | |\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_has_what_was_open_and_what_was_not_reached() {
        assert_eq!([" ", "Stop", "who?"].map(parse_input), [Input::Next, Input::Stop, Input::Open("who?")]);
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {steps: [{name: a, manual: Call.}, {name: b, needs: [a], wait: 1s}]}}";
        let scenario =
            ScenarioArgs { datasets: Default::default(), params: Vec::new(), mode: None, drill: false };
        let runbook = scenario.runbook(&baton_plan::check(plan).unwrap().plan, None).unwrap();
        let discussions =
            [Discussion { took: Duration::from_secs(61), open: vec!["whose number | key?".into()] }];
        let text = report(
            "shop",
            vec!["ana".into()],
            &runbook.procedures[0].steps.iter().collect::<Vec<_>>(),
            &discussions,
        );
        assert!(text.contains("| people | ana |\n| result | abandoned |"), "{text}");
        assert!(text.contains("1 of 2 steps were talked through in 1 min 1 s"), "{text}");
        assert!(text.contains("| a | 1 min 1 s | - | whose number \\| key? |\n| b | not reached"), "{text}");
    }
}
