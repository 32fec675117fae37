//! Finds references in texts that Baton does not change: a shell fails at `${params.to}`, in the middle of a script.

use std::collections::BTreeSet;

use super::codes::UNFILLED;
use super::{Reviewer, Subject};
use crate::fault::shortened;
use crate::plan::{Command, Role, Step, StepIndex, StepPart, Uses};
use crate::reference::{Reference, RunField, Template};
use crate::shell::{expansions, is_bad_substitution};

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    for (index, step) in reviewer.steps() {
        if step.uses.as_ref().is_some_and(Uses::is_builtin) {
            continue;
        }
        // The user of a step template cannot fix it, but must know if it is certain to fail.
        let is_of_template = step.uses.is_some();
        if !is_of_template {
            review_conditions(index, step, reviewer);
        }
        for part in step.parts() {
            let is_inherited = |command: &&Command| {
                matches!(part.role, Role::InMode(_)) && step.work.commands().any(|own| own == *command)
            };
            let commands = part.work.commands().filter(|command| !is_inherited(command));
            let mut found = Vec::new();
            commands.for_each(|command| collect_unfilled(command, &part, reviewer, &mut found));
            let mut reported = BTreeSet::new();
            for one in found.iter().filter(|one| one.breaks || !is_of_template) {
                let (message, help) = describe_unfilled(one, &part, reviewer);
                match (reported.insert(message.clone()), one.breaks) {
                    (false, _) => {}
                    (true, true) => reviewer.add_certain_finding(UNFILLED, index, message, &help),
                    (true, false) => reviewer.add_finding(UNFILLED, Some(index), message, &help),
                }
            }
        }
    }
}

/// Reports references inside conditions, where the plain name is enough.
fn review_conditions(index: StepIndex, step: &Step, reviewer: &mut Reviewer<'_>) {
    let mut reported = BTreeSet::new();
    for condition in step.conditions() {
        let source = condition.source();
        let has_item = is_item_of_baton(source, step);
        for (start, text) in braced_names(source) {
            let Some(meant) = parse_baton_reference(&source[..start], text, has_item) else { continue };
            if reported.insert(text) {
                let message = format!(
                    "a condition of `{}` has `{}` in it, which is not replaced",
                    step.name,
                    shortened(text)
                );
                let named = meant.to_string();
                let help = format!(
                    "write `{}`, without quotes around it",
                    named.trim_start_matches("${").trim_end_matches('}')
                );
                reviewer.add_finding(UNFILLED, Some(index), message, &help);
            }
        }
    }
}

/// A reference that will not be replaced.
struct Unfilled {
    /// Its text in the plan.
    text: String,
    /// The reference that the author probably meant.
    meant: Option<Reference>,
    /// Whether it is in an argument list, where Baton's own references are replaced.
    is_argument: bool,
    /// Whether every shell fails at it.
    breaks: bool,
}

/// Collects all such references of a command.
fn collect_unfilled(
    command: &Command,
    part: &StepPart<'_>,
    reviewer: &Reviewer<'_>,
    found: &mut Vec<Unfilled>,
) {
    match command {
        Command::Secretive { run, .. } | Command::Placed { run, .. } => {
            collect_unfilled(run, part, reviewer, found)
        }
        Command::Shell(text) => {
            let replaced = expansions(text);
            let breaks = |start: usize| {
                replaced.binary_search(&start).is_ok() && is_bad_substitution(&text[start + 2..])
            };
            let has_item = is_item_of_baton(text, part.step);
            for (start, written) in braced_names(text) {
                let (meant, breaks) =
                    (parse_baton_reference(&text[..start], written, has_item), breaks(start));
                // The syntax of other tools is found below.
                if meant.is_some() || breaks && !written.starts_with("${{") {
                    found.push(Unfilled { text: written.to_owned(), meant, is_argument: false, breaks });
                }
            }
            for (start, written, meant) in find_foreign_references(text, part.step, reviewer) {
                let (meant, breaks) = (Some(meant), start.checked_sub(1).is_some_and(breaks));
                found.push(Unfilled { text: written.to_owned(), meant, is_argument: false, breaks });
            }
        }
        Command::Argv(arguments) => {
            for text in arguments.iter().filter_map(Template::as_literal) {
                for (_, written, meant) in find_foreign_references(text, part.step, reviewer) {
                    let (text, meant) = (written.to_owned(), Some(meant));
                    found.push(Unfilled { text, meant, is_argument: true, breaks: false });
                }
            }
        }
        Command::Native(_) => {}
    }
}

/// Every `${…}` in a text, with its place.
fn braced_names(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices("${").filter_map(|(start, _)| Some((start, text_through(&text[start..], "}")?)))
}

/// The text up to and including `end`. The search is limited, because many unclosed starts would otherwise be slow.
fn text_through<'a>(text: &'a str, end: &str) -> Option<&'a str> {
    const MAX_BYTES: usize = 1000;
    let near = &text.as_bytes()[..text.len().min(MAX_BYTES)];
    let place = near.windows(end.len()).position(|bytes| bytes == end.as_bytes())?;
    Some(&text[..place + end.len()])
}

/// Whether `${item}` in a text can only be Baton's, as the script sets no shell variable of that name.
fn is_item_of_baton(text: &str, step: &Step) -> bool {
    let sets_item = ["item=", " item in ", "read item", "read -r item"];
    step.for_each.is_some() && !sets_item.iter().any(|words| text.contains(words))
}

/// The meaning of `${params.to}` and similar ones.
fn parse_baton_reference(before: &str, written: &str, has_item: bool) -> Option<Reference> {
    let template = Template::parse(written).ok()?;
    let meant = template.references().next()?.clone();
    (!before.ends_with('\\') && (has_item || meant != Reference::Item)).then_some(meant)
}

/// Finds the syntax of other tools, `{{to}}`, `{{ inputs.parameters.to }}` and `${{ inputs.to }}`, if such a parameter
/// exists.
fn find_foreign_references<'a>(
    text: &'a str,
    step: &'a Step,
    reviewer: &'a Reviewer<'_>,
) -> impl Iterator<Item = (usize, &'a str, Reference)> {
    text.match_indices("{{").filter_map(move |(start, _)| {
        let written = text_through(&text[start..], "}}")?;
        let name = written[2..written.len() - 2].trim().rsplit('.').next()?;
        let is_param = match step.uses {
            Some(_) => step.with.iter().any(|binding| binding.name == name),
            None => reviewer.plan.params.iter().any(|param| param.name == name),
        };
        let is_param = is_param && !written[2..].trim_start().starts_with('.');
        is_param.then(|| (start, written, Reference::Param(name.to_owned())))
    })
}

fn describe_unfilled(found: &Unfilled, part: &StepPart<'_>, reviewer: &Reviewer<'_>) -> (String, String) {
    let (name, text) = (part.name(), shortened(&found.text));
    if found.is_argument {
        let message = format!("an argument of {name} has `{text}` in it, which is not replaced");
        let meant = found.meant.as_ref().map(ToString::to_string).unwrap_or_default();
        return (message, format!("write `{meant}`"));
    }
    let effect = match found.breaks {
        true => "at which every shell stops with \"Bad substitution\"",
        false => "where a shell may stop with half of the script done",
    };
    let message =
        format!("a shell text of {name} has `{text}` in it, which Baton does not fill in, and {effect}");
    let help = match &found.meant {
        Some(meant) => variable_for(meant, part.step, reviewer),
        None => "a shell variable has no dot in its name; put the text in single quotes if the shell must not expand it"
            .to_owned(),
    };
    match &part.step.uses {
        Some(uses) => (message, format!("in step template `{}`, {help}", uses.name)),
        None => (message, help),
    }
}

/// What to write in a shell text instead of a reference.
fn variable_for(meant: &Reference, step: &Step, reviewer: &Reviewer<'_>) -> String {
    let name = &step.name;
    let argument =
        || format!("pass it as an argument: `command: [sh, -c, 'echo \"$1\"', {name}, \"{meant}\"]`");
    let is_finally = matches!(reviewer.subject, Subject::Finally(_));
    match meant {
        Reference::Param(param) => format!("write `$BATON_PARAM_{}`", variable(param)),
        Reference::Item => "write `$BATON_ITEM`".to_owned(),
        // The run of `finally` is another one than the run that it follows.
        Reference::Run(RunField::Id) if is_finally => argument(),
        Reference::Run(RunField::Id) => "write `$BATON_RUN`".to_owned(),
        Reference::Run(RunField::Mode) => "write `$BATON_MODE`".to_owned(),
        Reference::Run(RunField::Drill) => "write `$BATON_DRILL`".to_owned(),
        Reference::Run(RunField::Status | RunField::Reason | RunField::Failed) if !is_finally => {
            "use it in the steps of `finally`: how a run ended is known only afterwards".to_owned()
        }
        Reference::Run(_) => argument(),
        Reference::Output { step: other, .. } | Reference::OutputOr { step: other, .. }
            if is_finally && reviewer.plan.steps.iter().all(|step| step.name != *other) =>
        {
            argument()
        }
        Reference::Output { step: other, key } | Reference::OutputOr { step: other, key, .. } => {
            let is_needed = step.needs.iter().any(|need| reviewer.plan.steps[*need].name == *other);
            let add = if is_needed || other == name {
                String::new()
            } else {
                format!(", and add `{other}` to its `needs`")
            };
            format!("write `$BATON_OUTPUT_{}_{}`{add}", variable(other), variable(key))
        }
    }
}

/// The part of an environment variable's name that is made from a name in the plan.
pub(super) fn variable(name: &str) -> String {
    name.to_ascii_uppercase().replace('-', "_")
}
