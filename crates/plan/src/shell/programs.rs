//! Finds the programs that a script certainly starts. It reads only the plain commands at the beginning, because
//! anything else may define a function, change `PATH`, or make a program unnecessary.

/// Built-in commands that have no effect on which programs are found.
const NEUTRAL_BUILTINS: [&str; 9] = ["set", "echo", "printf", "test", "[", "true", "false", ":", "umask"];

/// The options of `timeout` that take no value.
const TIMEOUT_FLAGS: [&str; 3] = ["--foreground", "--preserve-status", "--verbose"];
/// How many programs deep a command is followed.
const MAX_DEPTH: usize = 8;

/// The words of `sh` and `bash` after which the script is not read any further.
const STOP_WORDS: [&str; 33] = [
    "if",
    "for",
    "while",
    "until",
    "case",
    "function",
    "select",
    "time",
    "cd",
    "pushd",
    "export",
    "declare",
    "local",
    "readonly",
    "unset",
    ".",
    "source",
    "eval",
    "alias",
    "exit",
    "return",
    "command",
    "trap",
    "shopt",
    "builtin",
    "coproc",
    "disown",
    "enable",
    "let",
    "mapfile",
    "popd",
    "readarray",
    "typeset",
];

/// What a command certainly needs on its host, in the order in which it does.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Needs {
    /// Programs, by name or path.
    pub programs: Vec<String>,
    /// Files that an interpreter reads.
    pub scripts: Vec<String>,
}

/// The programs, in their order in the script.
pub fn programs(script: &str) -> Vec<String> {
    Needs::of_script(script).programs
}

impl Needs {
    /// Of a shell script.
    pub fn of_script(script: &str) -> Needs {
        let mut needs = Needs::default();
        needs.add_script(script, false, 0);
        needs
    }

    /// Of a program with its arguments. It looks through programs that start another one, such as `env` and `timeout`.
    pub fn of_command(words: &[String]) -> Needs {
        let mut needs = Needs::default();
        needs.add_command(words, false, 0);
        needs
    }

    /// `has_acted`: an earlier command may have created a file.
    fn add_command(&mut self, words: &[String], has_acted: bool, depth: usize) {
        let Some((program, arguments)) = words.split_first().filter(|_| depth < MAX_DEPTH) else { return };
        if !(has_acted && program.contains('/') || self.programs.contains(program)) {
            self.programs.push(program.clone());
        }
        match started_by(program.rsplit('/').next().unwrap_or_default(), arguments) {
            Some(Started::Command(words)) if words.first().is_some_and(|word| is_literal(word)) => {
                self.add_command(words, has_acted, depth + 1);
            }
            Some(Started::Script(script)) => self.add_script(script, has_acted, depth + 1),
            Some(Started::File(file)) if is_literal(file) && !has_acted && !self.scripts.contains(file) => {
                self.scripts.push(file.clone());
            }
            _ => {}
        }
    }

    fn add_script(&mut self, script: &str, mut has_acted: bool, depth: usize) {
        for words in plain_commands(script) {
            let rest =
                &words[words.iter().take_while(|word| is_assignment(word) || *word == "exec").count()..];
            let Some(program) = rest.first().filter(|word| !word.contains(['<', '>'])) else {
                match words.iter().any(|word| changes_path(word)) {
                    true => break,
                    false => continue,
                }
            };

            let is_harmless = NEUTRAL_BUILTINS.contains(&program.as_str());
            if STOP_WORDS.contains(&program.as_str())
                || !(is_literal(program) || is_harmless)
                || words.iter().any(|word| changes_path(word))
            {
                break;
            }
            if !is_harmless {
                self.add_command(rest, has_acted, depth);
            }
            has_acted |= !is_harmless || words.iter().any(|word| word.contains('>'));
            if words.iter().any(|word| word == "install" || word == "add") {
                break;
            }
        }
    }
}

/// What a program starts in its turn.
enum Started<'a> {
    Command(&'a [String]),
    Script(&'a str),
    File(&'a String),
}

/// `None` for other programs, and for options that are not understood.
fn started_by<'a>(program: &str, mut arguments: &'a [String]) -> Option<Started<'a>> {
    let mut is_inline = false;
    loop {
        let (word, rest) = arguments.split_first()?;
        let skipped = match (program, word.as_str()) {
            ("env", word) if is_assignment(word) && !changes_path(word) => 0,
            ("timeout", "-k" | "-s") | ("nice", "-n") => 1,
            ("timeout", word)
                if word.starts_with("--") && (word.contains('=') || TIMEOUT_FLAGS.contains(&word)) =>
            {
                0
            }
            ("python" | "python3", "-u" | "-B" | "-I" | "-E") => 0,
            ("sh" | "bash" | "dash", word)
                if word
                    .strip_prefix('-')
                    .is_some_and(|flags| flags.chars().all(|flag| "ceuxvfo".contains(flag))) =>
            {
                is_inline |= word.contains('c');
                usize::from(word.contains('o'))
            }
            (_, word) if word.starts_with(['-', '+']) => return None,
            ("env" | "nice" | "nohup" | "setsid", _) => return Some(Started::Command(arguments)),
            ("timeout", _) => return Some(Started::Command(rest)),
            ("sh" | "bash" | "dash", script) if is_inline => return Some(Started::Script(script)),
            ("sh" | "bash" | "dash" | "python" | "python3" | "perl" | "ruby", _) => {
                return Some(Started::File(word));
            }
            _ => return None,
        };
        arguments = rest.get(skipped..)?;
    }
}

fn is_literal(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|letter| letter.is_alphanumeric() || "-_./+".contains(letter))
}

/// Whether it sets where programs or their libraries are found.
fn changes_path(word: &str) -> bool {
    word.starts_with("PATH=") || word.starts_with("LD_LIBRARY_PATH=")
}

fn is_assignment(word: &str) -> bool {
    let is_name = |name: &str| name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    word.split_once('=').is_some_and(|(name, _)| !name.is_empty() && is_name(name))
}

/// The words of each command, up to the first construct other than `;`, `&&`, `|` and a line end.
fn plain_commands(script: &str) -> Vec<Vec<String>> {
    let (mut commands, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let (mut letters, mut quote) = (script.chars().peekable(), None);
    // The commands before this index are not part of a list that a `||` may still follow.
    let mut certain = 0;
    while let Some(letter) = letters.next() {
        let next = letters.peek().copied();
        match (quote, letter) {
            (Some(end), _) if letter == end => quote = None,
            (Some('\''), _) => word.push(letter),
            (_, '\\') => word.extend(letters.next().filter(|escaped| *escaped != '\n')),
            (_, '`' | '$') if letter == '`' || next == Some('(') => {
                word.clear();
                // What follows is unknown, and may be an alternative.
                if letters.any(|later| later == '|') {
                    commands.truncate(certain);
                    return commands;
                }
            }
            (Some(_), _) => word.push(letter),
            (None, '\'' | '"') => quote = Some(letter),
            (None, '#') if word.is_empty() => while letters.next_if(|later| *later != '\n').is_some() {},
            (None, '(' | ')' | '|') if letter != '|' || next == Some('|') => {
                commands.truncate(certain);
                return commands;
            }
            (None, '<') if next == Some('<') => break,
            (None, '&') if word.ends_with(['>', '<']) => word.push(letter),
            (None, ' ' | '\t' | '\n' | ';' | '&' | '|') => {
                words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
                if !matches!(letter, ' ' | '\t') && !words.is_empty() {
                    commands.push(std::mem::take(&mut words));
                    certain = if matches!(letter, '\n' | ';') { commands.len() } else { certain };
                }
            }
            (None, _) => word.push(letter),
        }
    }
    words.extend((!word.is_empty()).then_some(word));
    commands.extend((!words.is_empty()).then_some(words));
    commands
}

#[cfg(test)]
mod tests {
    use super::{Needs, programs};

    #[test]
    fn only_programs_that_certainly_start_are_found() {
        let cases = [
            ("psql -c 'select 1; drop'", "psql"),
            ("./promote.sh \"$BATON_PARAM_TO\" 2>&1", "./promote.sh"),
            (
                "set -eu\n# it's first\necho go\nLC_ALL=C pg_dump db | gzip >x && exec sync",
                "pg_dump gzip sync",
            ),
            ("psql <<EOF\nselect 1\nEOF", "psql"),
            ("curl -d \"at=$(date)\" x; unknown", "curl"),
            ("curl -o tool x; ./tool", "curl"),
            ("apt-get install jq && jq .", "apt-get"),
            ("first; podman ps || docker ps", "first"),
            ("which jq && jq . || true", ""),
            ("cd /opt && ./run", ""),
            ("PATH=/opt/bin; tool", ""),
            (". ./functions; promote", ""),
            ("promote() { psql; }; promote", ""),
            ("if [ -x tool ]; then tool; fi", ""),
            ("$TOOL now; ${TOOL} now", ""),
            ("tool$(uname) now", ""),
            ("x=$(date); tool", ""),
            ("{ tool; }", ""),
            ("exit 3", ""),
        ];
        for (script, expected) in cases {
            assert_eq!(programs(script).join(" "), expected, "{script}");
        }
    }

    #[test]
    fn programs_that_start_others_are_looked_through() {
        let cases = [
            ("env A=1 timeout -k 1 --foreground 5s nice -n 5 tool x", "env timeout nice tool", ""),
            ("/bin/bash -euo pipefail -c 'one | timeout 5 two'", "/bin/bash one timeout two", ""),
            ("sh -e ./go.sh now", "sh", "./go.sh"),
            ("env python3 -u /opt/go.py", "env python3", "/opt/go.py"),
            ("fetch; sh go.sh", "fetch sh", ""),
            ("python3 -m http.server", "python3", ""),
            ("bash -lc tool", "bash", ""),
            ("bash -c 'mapfile x; tool'", "bash", ""),
            ("bash -c 'env PATH=/opt tool'", "bash", ""),
            ("env -i tool", "env", ""),
            ("sh $SCRIPT", "sh", ""),
            ("timeout 5 $TOOL", "timeout", ""),
        ];
        for (script, programs, scripts) in cases {
            let needs = Needs::of_script(script);
            assert_eq!(
                (needs.programs.join(" "), needs.scripts.join(" ")),
                (programs.into(), scripts.into()),
                "{script}"
            );
        }
        assert_eq!(Needs::of_command(&["env", "PATH=/opt", "tool"].map(String::from)).programs, ["env"]);
    }
}
