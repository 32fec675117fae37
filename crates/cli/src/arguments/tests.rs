//! Tests of the command line and its help texts.

use std::collections::{BTreeMap, BTreeSet};

use clap::{CommandFactory, Parser};

use super::{Arguments, help};
use crate::output::Format;

/// Collects the help of a command and of all commands below it, as `--help` prints it.
fn helps(command: &clap::Command, path: &str, into: &mut Vec<String>) {
    let path = format!("{path} {}", command.get_name()).trim().to_owned();
    let help = command.clone().bin_name(path.clone()).term_width(100).render_long_help();
    into.push(format!("$ {path} --help\n{help}"));
    for below in command.get_subcommands().filter(|below| below.get_name() != "help") {
        helps(below, &path, into);
    }
}

/// Replaces the options that an earlier command has described in the same words by a line with their flags. If a flag has
/// several descriptions, the second is `--flag#2`.
fn fold_repeated_options(helps: &str) -> String {
    let mut descriptions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut folded = Vec::new();
    let mut is_folding = false;
    for paragraph in helps.split("\n\n") {
        let first_line = paragraph.lines().next().unwrap_or_default();
        let is_option = first_line.starts_with("  -") || first_line.starts_with("      --");
        let flag = first_line.split_whitespace().find(|word| is_option && word.starts_with("--"));
        let repeated = flag.and_then(|flag| {
            let known = descriptions.entry(flag).or_default();
            match known.iter().position(|other| *other == paragraph) {
                Some(0) => Some(flag.to_owned()),
                Some(index) => Some(format!("{flag}#{}", index + 1)),
                None => {
                    known.push(paragraph);
                    None
                }
            }
        });
        match (&repeated, folded.last_mut()) {
            (Some(flag), Some(line)) if is_folding => *line = format!("{line} {flag}"),
            (Some(flag), _) => folded.push(format!("      as above: {flag}")),
            (None, _) => folded.push(paragraph.to_owned()),
        }
        is_folding = repeated.is_some();
    }
    folded.join("\n\n")
}

#[test]
fn the_help_of_every_command() {
    let mut all = Vec::new();
    helps(&help::command(), "", &mut all);
    insta::assert_snapshot!(fold_repeated_options(&all.join("\n")));
}

#[test]
fn the_definition_is_sound() {
    help::command().debug_assert();
}

#[test]
fn commands_are_hidden_only_by_the_help() {
    let baton = Arguments::command();
    let mut rest = vec![&baton];
    while let Some(command) = rest.pop() {
        assert!(!command.is_hide_set(), "add {command} to `help::RARE` or `commands::internal`");
        rest.extend(command.get_subcommands());
    }
}

fn parse(line: &str) -> Result<Arguments, clap::Error> {
    Arguments::try_parse_from(line.split_whitespace())
}

#[test]
fn the_form_is_known_before_the_command_runs() {
    let format =
        |line: &str| Format::requested(&Arguments::command().get_matches_from(line.split_whitespace()));
    assert_eq!(format("baton run list -o json"), Format::Json);
    assert_eq!(format("baton agent list --output yaml"), Format::Yaml);
    assert_eq!(format("baton plan check a.yaml"), Format::Table);
    assert_eq!(format("baton run report r --format json"), Format::Table);
    assert_eq!(format("baton run report r -o json"), Format::Json);
    assert_eq!(format("baton cluster status -o name"), Format::Name);
}

#[test]
fn an_agent_is_run_and_agents_are_listed() {
    assert!(
        parse("baton agent --name a --region r --servers h:1 --data-dir d --slots 2 --labels a=b").is_ok()
    );
    assert!(parse("baton agent list --servers h:1").is_ok());
    let missing = parse("baton agent --name a").unwrap_err().to_string();
    assert!(missing.contains("--region"), "{missing}");
}

#[test]
fn every_decision_is_typed_as_the_contract_says() {
    for line in [
        "baton run approve r s",
        "baton run approve r s --reason x --role sre --role dba,oncall --operator ada",
        "baton run decline r s",
        "baton run done r s --evidence x",
        "baton run override r s --reason x",
        "baton run skip r s --reason x",
        "baton run retry r s",
        "baton run pause r",
        "baton run resume r",
        "baton run cancel r --undo --reason x",
        "baton run undo r",
        "baton run escalate r",
        "baton run escalate r s",
        "baton run start p --queue --plan-version 2",
        "baton region declare-lost east",
        "baton region declare-lost east --yes --reason x",
        "baton region restore east",
        "baton resource set io default",
        "baton plan check a.yaml b.yaml --strict",
        "baton plan diff a.yaml",
        "baton plan diff shop@1 shop@2 --exit-code",
        "baton plan explain spec.steps.retry",
        "baton plan template write-file --template-version 0",
    ] {
        assert!(parse(line).is_ok(), "{line}: {:?}", parse(line).err().map(|error| error.to_string()));
    }
}

#[test]
fn mistakes_are_usage_errors() {
    for line in [
        "baton run start",
        "baton run start p --param alone",
        "baton run start p --wait-timeout 5",
        "baton run start p --mode sideways",
        "baton run resolve r s --as maybe --reason x",
        "baton run resolve r s --as failed",
        "baton run skip r s",
        "baton run override r s",
        "baton run done r s",
        "baton run approve r",
        "baton run report r --format html -o json",
        "baton resource set io many",
        "baton server --id 0 --region r --listen 127.0.0.1:1 --data-dir d --peers 1=a:1",
        "baton dev --regions East",
        "baton frobnicate",
    ] {
        assert_eq!(parse(line).unwrap_err().exit_code(), 2, "{line}");
    }
}

/// Every command that the engine's test scripts show to people, as a choice or in backquotes.
fn shown_to_people() -> BTreeSet<String> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../engine/tests/interactions");
    let scripts = std::fs::read_dir(folder).unwrap();
    let texts = scripts.map(|script| std::fs::read_to_string(script.unwrap().path()).unwrap());
    let mut commands = BTreeSet::new();
    for text in texts {
        for line in text.lines().filter(|line| line.starts_with("  ")) {
            let choice = line.strip_prefix("  - baton ").and_then(|rest| rest.split_once(": "));
            commands.extend(choice.map(|(command, _)| format!("baton {command}")));
            let quoted = line.split('`').skip(1).step_by(2).filter(|text| text.starts_with("baton "));
            commands.extend(quoted.map(str::to_owned));
        }
    }
    commands
}

#[test]
fn what_people_are_told_to_type_can_be_pasted() {
    let commands = shown_to_people();
    assert!(commands.len() > 20, "{commands:?}");
    for command in commands {
        // The dots stand for words of their own.
        let command = command.replace('…', "flooded");
        let words = format!("printf '%s\\0' {command}");
        let words = std::process::Command::new("sh").args(["-c", &words]).output().unwrap();
        let words = String::from_utf8(words.stdout).unwrap();
        let parsed = Arguments::try_parse_from(words.split_terminator('\0'));
        assert!(parsed.is_ok(), "{command}: {}", parsed.unwrap_err());
    }
}

/// The commands in the messages of a folder of sources.
fn suggested_commands(folder: &std::path::Path, into: &mut BTreeSet<String>) {
    for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            suggested_commands(&path, into);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap().replace("\\\n", "");
            let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
            let quoted = code.flat_map(|line| line.split(['"', '`']).skip(1));
            into.extend(quoted.filter_map(|piece| piece.strip_prefix("baton ")).map(str::to_owned));
        }
    }
}

#[test]
fn the_commands_and_flags_that_the_cluster_suggests_exist() {
    let mut all = BTreeSet::new();
    for name in ["engine", "pilot", "node", "console"] {
        suggested_commands(format!("{}/../{name}/src", env!("CARGO_MANIFEST_DIR")).as_ref(), &mut all);
    }
    assert!(all.len() > 50, "{all:?}");
    let baton = Arguments::command();
    let is_wrong = |line: &&String| {
        let (mut command, mut words) = (&baton, line.split_whitespace().peekable());
        while let Some(below) = words.peek().and_then(|word| command.find_subcommand(word)) {
            command = below;
            words.next();
        }
        if command.is_subcommand_required_set() {
            return words.next().is_some_and(|word| !word.starts_with('{') && word != "help");
        }
        let mut flags = words.filter_map(|word| word.strip_prefix("--")?.split(['{', '=']).next());
        flags.any(|flag| !flag.is_empty() && command.get_arguments().all(|one| one.get_long() != Some(flag)))
    };
    assert_eq!(Vec::from_iter(all.iter().filter(is_wrong)), Vec::<&String>::new());
}
