//! Generates the manual's reference of commands, keys and findings, and fails if a page is out of date.

#[path = "../generated.rs"]
mod generated;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use baton_plan::{codes, explain, key_paths};
use clap::{Arg, Command, CommandFactory};
use walkdir::WalkDir;

use self::generated::{assert_current, project};
use crate::arguments::Arguments;

const KINDS: [&str; 7] = ["Service", "Plan", "Trigger", "Notification", "Drill", "Dataset", "StepTemplate"];
const FINDINGS: &str = include_str!("../../drivers/src/findings.txt");

/// Text on one line of a table. Outside of code, Markdown would take `<` for HTML.
fn cell(text: &str) -> String {
    let parts = text.split('`').enumerate();
    let parts = parts.map(|(at, part)| if at % 2 == 0 { part.replace('<', "&lt;") } else { part.to_owned() });
    Vec::from_iter(Vec::from_iter(parts).join("`").split_whitespace()).join(" ").replace('|', "\\|")
}

fn describe_flag(flag: &Arg) -> String {
    let values = flag.get_value_names().unwrap_or_default().join(" ");
    let name = match flag.get_long() {
        Some(long) if flag.get_action().takes_values() => format!("--{long} {values}"),
        Some(long) => format!("--{long}"),
        None => values,
    };
    let help = flag.get_long_help().or(flag.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut text = format!("{}.", help.trim_end_matches('.'));
    let choices = flag.get_possible_values().into_iter().filter(|one| !one.is_hide_set());
    let choices = Vec::from_iter(choices.map(|one| format!("`{}`", one.get_name())));
    if !choices.is_empty() {
        text += &format!(" One of {}.", choices.join(", "));
    }
    if let ([default], true) = (flag.get_default_values(), flag.get_action().takes_values()) {
        text += &format!(" Default: `{}`.", default.to_string_lossy());
    }
    if let Some(variable) = flag.get_env() {
        text += &format!(" Also `{}`.", variable.to_string_lossy());
    }
    format!("| {} | {} |\n", cell(&format!("`{name}`")), cell(&text))
}

fn flags(command: &Command) -> impl Iterator<Item = String> {
    let is_shown =
        |flag: &&Arg| !flag.is_hide_set() && !["help", "version"].contains(&flag.get_id().as_str());
    command.get_arguments().filter(is_shown).map(describe_flag)
}

fn below(command: &Command) -> Vec<&Command> {
    let commands = command.get_subcommands().filter(|one| !one.is_hide_set() && one.get_name() != "help");
    commands.flat_map(|one| [vec![one], below(one)].concat()).collect()
}

#[test]
fn the_reference_has_all_commands() {
    const TABLE: &str = "| Argument | Meaning |\n|---|---|\n";
    let mut baton = Arguments::command();
    baton.build();
    let commands = below(&baton);
    let mut uses = BTreeMap::<String, usize>::new();
    commands.iter().flat_map(|one| flags(one)).for_each(|flag| *uses.entry(flag).or_default() += 1);
    uses.retain(|flag, count| flag.starts_with("| `--") && *count > commands.len() / 5);
    let mut page = format!(
        "# Commands\n\nThis page is generated from the program. `baton help COMMAND` prints the same.\n\n\
         ## Common flags\n\nMost commands that talk to the cluster take these flags.\n\n{TABLE}{}",
        String::from_iter(uses.keys().cloned())
    );
    for command in commands {
        let name = command.get_bin_name().expect("a name");
        let level = "#".repeat(name.split(' ').count());
        let about = command.get_long_about().or(command.get_about()).expect("a help").to_string();
        let about =
            Vec::from_iter(about.split("\n\n").map(|part| cell(part).replace("\\|", "|"))).join("\n\n");
        page += &format!("\n{level} {name}\n\n{about}\n");
        let own = String::from_iter(flags(command).filter(|flag| !uses.contains_key(flag)));
        if !own.is_empty() {
            page += &format!("\n{TABLE}{own}");
        }
    }
    assert_current("cluster/docs/reference/commands.md", &page);
}

/// Adds a table for the keys below a path, and for those below them. `places` has the first path of each table.
fn describe_keys(path: &str, places: &mut BTreeMap<String, String>, page: &mut String) {
    let text = explain(path).expect("a key");
    let lines = Vec::from_iter(text.lines());
    let rows = lines.windows(2).filter_map(|pair| {
        let (name, shape) = pair[0].strip_prefix("  ")?.strip_suffix('>')?.split_once(" <")?;
        Some(format!("| `{name}` | {} | {} |\n", cell(shape), cell(pair[1].strip_prefix("    ")?)))
    });
    let rows = String::from_iter(rows);
    *page += &format!("\n{} {path}\n\n", if path.contains('.') { "###" } else { "##" });
    if let Some(first) = places.get(&rows) {
        *page += &format!("It has the keys of [{first}](#{}).\n", first.replace('.', "").to_lowercase());
        return;
    }
    *page += &format!("| Key | Type | Meaning |\n|---|---|---|\n{rows}");
    places.insert(rows, path.to_owned());
    for inner in key_paths(&format!("{path}.")).iter().filter_map(|key| key.strip_suffix('.')) {
        describe_keys(inner, places, page);
    }
}

#[test]
fn the_reference_has_all_keys() {
    let mut page =
        "# Keys\n\nThis page is generated from the program. It has the keys of each `kind` of file. \
                    `baton plan explain Service.spec` prints the same for one key.\n"
            .to_owned();
    let mut places = BTreeMap::new();
    KINDS.iter().for_each(|kind| describe_keys(kind, &mut places, &mut page));
    assert_current("cluster/docs/reference/keys.md", &page);
}

/// The driver, the name, the kind and the meaning of each finding.
fn findings() -> impl Iterator<Item = [&'static str; 4]> {
    let lines = FINDINGS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| Vec::from_iter(line.splitn(4, " | ")).try_into().expect("four columns"))
}

#[test]
fn the_reference_has_all_findings() {
    let mut page = "# List of findings\n\nThis page is generated from the program. \
                    [Findings](../databases/findings.md) says what each kind causes, and how to accept a finding.\n"
        .to_owned();
    let mut last = "";
    for [driver, name, kind, meaning] in findings() {
        if std::mem::replace(&mut last, driver) != driver {
            let title =
                if driver == "all" { "Several drivers".into() } else { format!("The driver `{driver}`") };
            page += &format!("\n## {title}\n\n| Name | Kind | Meaning |\n|---|---|---|\n");
        }
        page += &format!("| `{name}` | `{kind}` | {} |\n", cell(meaning));
    }
    page += "\n## Plans\n\n`baton plan check` warns with these codes.\n\n| Code | The check has found |\n|---|---|\n";
    page.extend(codes().iter().map(|one| format!("| `{}` | {} |\n", one.code, cell(one.about))));
    assert_current("cluster/docs/reference/findings.md", &page);
}

/// The source of the drivers, without tests, on one line.
fn read_drivers() -> String {
    let files = WalkDir::new(project().join("crates/drivers/src")).into_iter().flatten();
    let files = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "rs"));
    let texts = files.map(|file| fs::read_to_string(file.path()).expect("a file"));
    texts
        .map(|text| {
            text.split("\nmod tests")
                .next()
                .unwrap_or_default()
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ")
        })
        .collect()
}

#[test]
fn the_list_has_each_finding_that_a_driver_names() {
    let sources = read_drivers();
    let listed = BTreeSet::from_iter(findings().map(|[_, name, kind, _]| (name, kind.to_owned())));
    let mut named = BTreeSet::new();
    for kind in ["Incomplete", "Unfit", "Volatile", "Fragile", "Risk", "Note"] {
        let marker = format!("{kind}, \"");
        let names = sources.split(&marker).skip(1).filter_map(|rest| rest.split('"').next());
        named.extend(names.filter(|name| !name.contains(' ')).map(|name| (name, kind.to_lowercase())));
    }
    assert!(named.len() > 40, "{named:?}");
    assert_eq!(Vec::from_iter(named.difference(&listed)), Vec::<&(&str, String)>::new());
}
