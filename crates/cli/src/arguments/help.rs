//! Decides which commands the help shows, and in which order. Hidden commands work like all others, and keep their own
//! help, man page and completion.

use clap::{Command, CommandFactory};
use owo_colors::OwoColorize;

use super::Arguments;

/// The sections of `baton --help`.
const TASKS: [(&str, &[&str]); 7] = [
    (
        "Most used",
        &["demo", "apply", "status", "console", "service show", "service move", "ready", "run show"],
    ),
    ("Set up", &["init", "join", "discover", "host", "leave"]),
    ("Handle an outage", &["service", "run", "region"]),
    ("Write plans", &["plan", "data"]),
    ("Practise", &["dev", "drill", "report"]),
    ("Automate", &["trigger", "automation"]),
    ("Operate Baton", &["agent", "cluster", "access", "login"]),
];

/// Commands that only `baton help all` lists: their group, their names, and the topics that the group's help mentions.
const RARE: [(&str, &[&str], &str); 14] = [
    (
        "baton",
        &[
            "server",
            "keeper",
            "cert",
            "context",
            "notification",
            "signal",
            "lock",
            "resource",
            "audit",
            "support",
            "completion",
        ],
        "a set-up by hand, certificates, further clusters, notifications, signals, locks, resources, the audit log, a support bundle and shell completion",
    ),
    ("baton access", &["revoke", "list", "provider", "account"], "existing roles and identity providers"),
    (
        "baton agent",
        &["invite", "drain", "resume", "remove"],
        "inviting an agent, and taking one out of service",
    ),
    ("baton automation", &["status"], "the current setting"),
    (
        "baton cert",
        &["add", "agent", "admin", "show", "renew", "revoke"],
        "further, expiring and leaked certificates",
    ),
    (
        "baton cluster",
        &[
            "add",
            "promote",
            "remove",
            "leader",
            "transfer-leader",
            "prefer-leader",
            "confirm-data",
            "retention",
            "upgrade",
        ],
        "members, upgrades, the leader, old runs and restored machines",
    ),
    ("baton data", &["register", "show", "delete"], "showing and deleting a dataset"),
    (
        "baton drill",
        &["register", "leader", "report", "disable", "enable", "delete"],
        "earlier verdicts, leader changes, and disabling or deleting a drill",
    ),
    ("baton notification", &["register"], "registering a single file"),
    (
        "baton plan",
        &[
            "register", "schema", "graph", "show", "compare", "tabletop", "history", "get", "template",
            "runbook",
        ],
        "printing plans, runbooks and templates, graphs, step times, costs and editors",
    ),
    ("baton report", &["reviews"], "the actions in reviews"),
    (
        "baton run",
        &["graph", "watch", "trace", "verify", "note"],
        "notes, graphs, traces and the integrity of a timeline",
    ),
    ("baton service", &["register"], "registering a single file"),
    (
        "baton trigger",
        &["register", "show", "test", "disable", "enable", "delete"],
        "a trigger's history, and testing, disabling or deleting it",
    ),
];

/// The command line, with the help that people see.
pub(crate) fn command() -> Command {
    let baton = Arguments::command();
    let sections = TASKS.map(|(task, paths)| render_section(&baton, task, paths)).join("\n");
    let options = "Options:".bold().underline().to_string();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{sections}\n{options}\n{{options}}{{after-help}}"
    );
    // A command that has only a help text, so that clap answers `baton help all`.
    let all = Command::new("all").hide(true).arg_required_else_help(true).override_help(render_section(
        &baton,
        "All commands",
        &paths(&baton),
    ));
    hide_rare(baton, "baton").help_template(template).subcommand(all)
}

fn hide_rare(mut group: Command, path: &str) -> Command {
    let Some((_, names, topics)) = RARE.iter().find(|(of, ..)| *of == path) else { return group };
    let more = format!("`baton help all` also lists commands for {topics}.");
    if let Some(long) = group.get_after_long_help().map(|rest| format!("{more}\n\n{rest}")) {
        group = group.after_long_help(long);
    }
    group.after_help(more).mut_subcommands(|command| {
        let (is_rare, path) = (names.contains(&command.get_name()), format!("{path} {}", command.get_name()));
        hide_rare(command.hide(is_rare), &path)
    })
}

/// The groups and commands below `group` that are not hidden, such as `run` and `run start`.
fn paths(group: &Command) -> Vec<String> {
    let mut all = Vec::new();
    for command in group.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = command.get_name();
        all.push(name.to_owned());
        all.extend(paths(command).iter().map(|below| format!("{name} {below}")));
    }
    all
}

fn render_section(baton: &Command, heading: &str, paths: &[impl AsRef<str>]) -> String {
    const MIN_WIDTH: usize = 13;
    let width = paths.iter().map(|path| path.as_ref().len()).fold(MIN_WIDTH, usize::max);
    let mut section = format!("{}\n", format!("{heading}:").bold().underline());
    for path in paths.iter().map(AsRef::as_ref) {
        let command = path.split(' ').try_fold(baton, |group, name| group.find_subcommand(name));
        let about = command.and_then(Command::get_about).map(ToString::to_string).unwrap_or_default();
        section += &format!("  {:width$}  {about}\n", path.bold());
    }
    section
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_shows_at_most_85_groups_and_commands() {
        let visible = paths(&command());
        assert!(visible.len() <= 85, "{} are visible; add one to RARE: {visible:?}", visible.len());
    }

    #[test]
    fn the_first_page_leads_to_exactly_the_visible_commands() {
        let (visible, listed) = (paths(&command()), TASKS.map(|(_, paths)| paths).concat());
        for path in &listed {
            assert!(visible.iter().any(|one| one == path), "{path} is hidden or does not exist");
        }
        for name in visible.iter().filter(|path| !path.contains(' ')) {
            assert!(listed.contains(&name.as_str()), "add {name} to TASKS or RARE");
        }
    }

    #[test]
    fn hidden_commands_are_listed_on_request_and_still_work() {
        let all = command().try_get_matches_from(["baton", "help", "all"]).unwrap_err().to_string();
        for (group, names, _) in RARE {
            for name in names {
                let path = format!("{group} {name}").replace("baton ", "");
                assert!(all.contains(&format!("\n  {path}  ")), "{path}\n{all}");
            }
        }
        for line in [
            "baton run watch r",
            "baton lock list",
            "baton run start p --drill",
            "baton server --id 1 --region r --listen 127.0.0.1:1 --data-dir d --profile wan",
            "baton keeper --data-dir d --region r --listen 127.0.0.1:1 --protect a=1 --servers s:1 --data-dir d",
        ] {
            command().try_get_matches_from(line.split(' ')).expect(line);
        }
    }

    #[test]
    fn the_help_shows_how_to_list_delete_and_repair_services() {
        let visible = paths(&command());
        for path in ["service list", "service delete", "service discard"] {
            assert!(visible.iter().any(|one| one == path), "{path}");
        }
    }
}
