//! Keys of other tools that have no counterpart here, with advice on how to do the same thing.

/// The words, a key that the mapping must have for the advice to apply, and the advice.
static FOREIGN_KEYS: [(&[&str], &str, &str); 25] = [
    (&["lasts"], "failover", "write `lease: {lasts: …}`"),
    (&["agent", "host"], "sides", "write it in each entry of `sides`"),
    (&["failover"], "rpo", "write it directly under the `spec` of a service"),
    (&["rpo"], "failover", "write `objectives: {rpo: …}` beside `sides`"),
    (&["env", "environment", "vars", "params"], "failover", "write the values under `with`"),
    (
        &["success", "idempotent", "probe", "undo", "retry", "timeout", "noEffect"],
        "workdir",
        "write it one level up, beside `command`",
    ),
    (
        &["timeZone", "tz", "between"],
        "days",
        "write `timeZone` and `between` beside `schedule`, directly under `spec`",
    ),
    (
        &["user", "runAs", "runAsUser", "become", "becomeUser", "sudo", "remoteUser"],
        "command",
        "write `command: {run: …, user: postgres}`; without it, a command runs as the agent's own user",
    ),
    (
        &["env", "environment", "vars", "variables", "envFrom"],
        "command",
        "write `command: {run: …, env: {NAME: value}}`; parameters are in the environment already, as BATON_PARAM_<NAME>, and secrets are named in `command: {run: …, secrets: …}`",
    ),
    (
        &["workingDirectory", "workingDir", "workdir", "cwd", "chdir", "dir"],
        "command",
        "write `command: {run: …, workdir: /srv/app}`",
    ),
    (
        &["image", "container"],
        "command",
        "a command runs on an agent's host; write `command: [docker, run, --rm, IMAGE, …]`",
    ),
    (
        &["on", "host", "hosts", "delegateTo", "server", "node", "nodes", "targets", "instanceIds"],
        "command",
        "name the region, `region: west`: one of its agents does the step. For a certain host write `command: [ssh, HOST, …]`",
    ),
    (
        &["register", "output", "outputs", "set", "export"],
        "needs",
        "let the command write a line `key=value` to the file that BATON_OUTPUT names; others read `${steps.NAME.outputs.key}`",
    ),
    (
        &["onExit", "notify", "handlers", "finally", "always", "rescue", "onSuccess", "hooks"],
        "needs",
        "write a step under `spec.finally`, which runs after every run; it can test `when: steps.NAME.status == \"failed\"`",
    ),
    (
        &["steps", "tasks", "block", "parallel", "jobs", "dag", "sequence"],
        "needs",
        "all steps are in one list; those that do not `need` one another run at the same time. Another plan as a step is `plan: NAME`",
    ),
    (
        &["next", "nextStep", "isEnd", "then", "onFailureNext", "before"],
        "needs",
        "the later step names the earlier one: `needs: [EARLIER]`",
    ),
    (
        &["action", "module", "uri", "type", "kind"],
        "needs",
        "each action has its own key, such as `command`, `http`, `postgres`, `dns` or `wait`",
    ),
    (
        &["failedWhen", "changedWhen", "expect", "successWhen"],
        "success",
        "write `success` with the condition for success, such as `exit_code == 0 || exit_code == 3`",
    ),
    (
        &["isCritical", "critical", "required"],
        "optional",
        "a step must succeed unless it says `optional: true`",
    ),
    (&["entrypoint", "startAt"], "steps", "the steps without `needs` begin first"),
    (
        &["onExit", "handlers", "hooks"],
        "steps",
        "write these steps under `finally`, which runs after every run",
    ),
    (
        &["env", "environment", "vars"],
        "steps",
        "declare `params`, which every command finds in its environment as BATON_PARAM_<NAME>",
    ),
    (
        &["hosts", "targets", "runsOn"],
        "steps",
        "each step names its `region`, or `defaults` does: `defaults: {region: west}`",
    ),
    (
        &["user", "runAs", "runAsUser", "become", "becomeUser", "sudo", "remoteUser"],
        "region",
        "an agent runs commands as its own user; where it must be another one, write `command: {run: …, user: postgres}` in the step",
    ),
    (
        &["env", "environment", "vars"],
        "region",
        "declare `spec.params`, which every command finds in its environment as BATON_PARAM_<NAME>",
    ),
];

/// The advice for a key of another tool.
pub(super) fn advice(name: &str, has: impl Fn(&str) -> bool) -> Option<&'static str> {
    let same = |word: &&str| crate::nearest::is_same(word, name);
    FOREIGN_KEYS
        .iter()
        .find(|(words, beside, _)| has(beside) && words.iter().any(&same))
        .map(|(.., advice)| *advice)
}
