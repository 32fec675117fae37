//! Finds the names that can complete a command line: runs, plans, steps, services, parameters and keys.

use std::time::Duration;

use baton_client::{Client, Filter};
use baton_plan::{KITS, Kit, PATTERNS, Plan, PlanPattern, builtin, check_bytes};
use clap::{ArgMatches, FromArgMatches};

use crate::arguments::connection::{Connection, read_contexts};
use crate::output::terminal::is_terminal_control;
use crate::plans::plan_file::{PlanArgument, executable_plan, parse_plan_argument, read};

/// The timeout is short, because a person is waiting at the prompt.
const CLUSTER_TIMEOUT: Duration = Duration::from_millis(400);
const MAX_RUNS: u32 = 200;
/// Stands for the word that is being completed. It is valid as a name and as `K=V`.
const PLACEHOLDER: &str = "\u{fdd0}=";

/// The names that complete the last word of the line. Any failure means that there are none.
pub(super) async fn complete(baton: clap::Command, line: &str) -> Vec<String> {
    let mut words = split(line);
    let prefix = words.pop().unwrap_or_default();
    words.push(PLACEHOLDER.to_owned());
    let Ok(matches) = baton.ignore_errors(true).try_get_matches_from(words) else { return Vec::new() };
    let Some(context) = Context::new(&matches).filter(|_| !prefix.starts_with('-')) else {
        return Vec::new();
    };
    let names = tokio::time::timeout(CLUSTER_TIMEOUT, context.names(&prefix)).await;
    let mut names = names.ok().flatten().unwrap_or_default();
    names.retain(|name| name.starts_with(&prefix) && !name.contains(is_terminal_control));
    names
}

/// Splits a line into words as a shell does, without expanding anything. The last word can be empty.
fn split(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (letter, quote) {
            (_, Some(open)) if letter == open => quote = None,
            ('\'' | '"', None) => quote = Some(letter),
            ('\\', None) => word.extend(letters.next()),
            (' ' | '\t' | '\n', None) => words.extend((!word.is_empty()).then(|| std::mem::take(&mut word))),
            _ => word.push(letter),
        }
    }
    words.push(word);
    words
}

/// A command, with the arguments that were typed so far.
struct Context<'a> {
    group: &'a str,
    command: &'a str,
    arguments: &'a ArgMatches,
}

impl<'a> Context<'a> {
    fn new(matches: &'a ArgMatches) -> Option<Context<'a>> {
        let (group, matches) = matches.subcommand()?;
        let (command, arguments) = matches.subcommand()?;
        Some(Context { group, command, arguments })
    }

    fn values(&self, id: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        self.arguments.try_get_raw(id).ok().flatten().into_iter().flatten().filter_map(|value| value.to_str())
    }

    async fn names(&self, prefix: &str) -> Option<Vec<String>> {
        let mut ids = self.arguments.ids().map(clap::Id::as_str);
        // A group of arguments has the name of its type, and the values of its members.
        let id = ids.find(|id| {
            !id.starts_with(char::is_uppercase) && self.values(id).any(|value| value == PLACEHOLDER)
        })?;
        Some(match (self.group, self.command, id) {
            ("plan", "explain", _) => {
                let codes = baton_plan::codes().iter().map(|code| code.code.to_owned());
                let codes = codes.filter(|_| !prefix.is_empty());
                baton_plan::key_paths(prefix).into_iter().chain(codes).collect()
            }
            ("plan", "new", "pattern") => {
                let kits = KITS.iter().map(|kit| kit.name).filter(|name| PlanPattern::find(name).is_err());
                PATTERNS.iter().map(|pattern| pattern.name).chain(kits).map(str::to_owned).collect()
            }
            ("context", "use", "name") | (.., "context") => {
                read_contexts().ok()?.all.into_iter().map(|context| context.name).collect()
            }
            ("plan", "template", "name") => builtin().names(),
            ("service", _, "name") => {
                let services = self.client()?.list_services(true).await.ok()?.services;
                services.into_iter().map(|service| service.name).collect()
            }
            ("service", "set", "region") => {
                let details = self.client()?.get_service(self.values("name").next()?, true).await.ok()?;
                details.service.regions.into_keys().collect()
            }
            (.., "params") => {
                self.plan().await?.params.iter().map(|param| format!("{}=", param.name)).collect()
            }
            (.., "run" | "runs") => {
                let filter = Filter { limit: MAX_RUNS, ..Filter::default() };
                let runs = self.client()?.list_runs(&filter, true).await.ok()?.runs;
                runs.into_iter().map(|run| run.run).collect()
            }
            (.., "plan" | "plans") | ("plan", "get" | "diff", _) => {
                self.client()?.list_plans(true).await.ok()?.plans.into_iter().map(|plan| plan.plan).collect()
            }
            (.., "step") => match self.values("run").next() {
                Some(run) => {
                    let steps = self.client()?.get_run(run, true).await.ok()?.steps;
                    steps.into_iter().map(|step| step.step).collect()
                }
                None => self.plan().await?.steps.into_iter().map(|step| step.name).collect(),
            },
            _ => return None,
        })
    }

    fn client(&self) -> Option<Client> {
        self.arguments.try_contains_id("context").ok()?;
        Connection::from_arg_matches(self.arguments).ok()?.client().ok()
    }

    /// The plan or the pattern that the line names.
    async fn plan(&self) -> Option<Plan> {
        if let Some(pattern) = self.values("pattern").next() {
            return match PlanPattern::find(pattern) {
                Ok(pattern) => pattern.plan().ok(),
                Err(_) => Kit::find(pattern)?.values().ok(),
            };
        }
        match parse_plan_argument(self.values("plan").next()?) {
            // Reading stdin or a pipe would block the prompt.
            PlanArgument::File(file) if !std::path::Path::new(&file).is_file() || file == "-" => None,
            PlanArgument::File(file) => Some(check_bytes(&read(&file).ok()?).ok()?.plan),
            PlanArgument::Registered { name, version } => {
                executable_plan(&self.client()?.get_plan(&name, version, true).await.ok()?).ok()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn a_line_is_split_as_a_shell_would() {
        assert_eq!(split("baton  run show "), ["baton", "run", "show", ""]);
        assert_eq!(split(r#"x "a b" 'c "d' each\[a\ "#), ["x", "a b", "c \"d", "each[a "]);
    }
}
