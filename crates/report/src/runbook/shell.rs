//! Writes texts as shell words. A text can contain variables, which stand for values that are not known on paper.

use baton_plan::shell::quoted;

/// Encloses the name of a variable inside of a text. Unicode reserves this character for such internal use.
const MARK: char = '\u{fdd0}';

/// Longer commands and statements are continued on the next line.
pub(super) const MAX_LINE_BYTES: usize = 120;
/// Characters with a meaning inside of double quotes. An interactive shell expands `!` there.
const SPECIAL_IN_QUOTES: [char; 5] = ['"', '$', '`', '\\', '!'];
/// A word whose value is the input that [`with_input`] supplies.
pub(super) const INPUT: &str = "\"$(cat)\"";

/// A text that stands for the value of a shell variable.
pub(super) fn variable(name: &str) -> String {
    let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
    format!("{MARK}{name}{MARK}")
}

/// The name of the variable, if the text is nothing else.
pub(super) fn as_variable(text: &str) -> Option<&str> {
    text.strip_prefix(MARK)?.strip_suffix(MARK).filter(|name| !name.contains(MARK))
}

pub(super) fn has_variables(text: &str) -> bool {
    text.contains(MARK)
}

/// The text as one shell word. A command with a variable that is not set fails before it starts.
pub(super) fn word(text: &str) -> String {
    if text.is_empty() {
        return quoted(text);
    }
    let parts = text.split(MARK).enumerate().filter(|(_, part)| !part.is_empty());
    let is_name = |part: &str| part.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    if has_variables(text) && text.contains(' ') && !text.contains(SPECIAL_IN_QUOTES) {
        let inside = parts.map(|(position, part)| {
            if position % 2 == 1 && is_name(part) { format!("${{{part}?}}") } else { part.to_owned() }
        });
        return format!("\"{}\"", inside.collect::<String>());
    }
    let quote = |(position, part): (usize, &str)| match position % 2 == 1 && is_name(part) {
        true => format!("\"${{{part}?}}\""),
        false => literal(part),
    };
    parts.map(quote).collect()
}

/// The texts as the words of a command.
pub(super) fn words(texts: &[impl AsRef<str>]) -> String {
    texts.iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Joins the parts of a command, on as many lines as they need.
pub(super) fn fold(parts: &[String]) -> String {
    let mut command = String::new();
    for part in parts {
        match command.lines().last() {
            Some(line) if line.len() + part.len() >= MAX_LINE_BYTES => command += " \\\n  ",
            Some(_) => command += " ",
            None => {}
        }
        command += part;
    }
    command
}

/// Whether a script or SQL is easier to read below its command than as a quoted word.
pub(super) fn is_block(code: &str) -> bool {
    !has_variables(code) && (code.trim_end().contains('\n') || word(code).contains(r"'\''"))
}

/// The command with a here-document. The parentheses make that available to [`INPUT`].
pub(super) fn with_input(command: &str, input: &str) -> String {
    let mut end = "EOF".to_owned();
    // Control characters are not printed as they are, so they must not hide an end.
    let visible = input.replace(|letter: char| !letter.is_ascii_graphic(), "");
    while visible.contains(&end) {
        end += &end.clone();
    }
    format!("({command}) <<'{end}'\n{}\n{end}", input.trim_end_matches('\n'))
}

/// The text for a sentence, with `$NAME` for each variable.
pub(super) fn prose(text: &str) -> String {
    let parts = text.split(MARK).enumerate();
    parts
        .map(|(position, part)| if position % 2 == 1 { format!("${part}") } else { part.to_owned() })
        .collect()
}

/// A shell word that reads a secret from `env:NAME` or `file:PATH`.
pub(super) fn secret(source: &str) -> String {
    match source.split_once(':') {
        Some(("env", name)) if !has_variables(name) => word(&variable(name)),
        Some(("env", name)) => format!("\"$(printenv {})\"", word(name)),
        Some(("file", path)) => format!("\"$(cat {})\"", word(path)),
        _ => format!(
            "\"$(s={}; case $s in (env:*) printenv \"${{s#*:}}\";; (*) cat \"${{s#*:}}\";; esac)\"",
            word(source)
        ),
    }
}

/// Prefers double quotes for a text such as SQL that contains single ones.
fn literal(text: &str) -> String {
    match text.contains('\'') && !text.contains(SPECIAL_IN_QUOTES) {
        true => format!("\"{text}\""),
        false => quoted(text),
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn expand(word: &str) -> Option<String> {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("printf %s {word}")]).env("KNOWN", "a 'b'").env("SOURCE", "env:KNOWN");
        let output = shell.output().unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    }

    #[test]
    fn a_shell_reads_each_word_as_it_was_meant() {
        for text in ["", "a b", "it's", "$(id) `id` \"x\" it's!", "a\nb\\"] {
            assert_eq!(expand(&word(text)).as_deref(), Some(text));
        }
        assert_eq!(expand(&word(&format!("<{}>", variable("KNOWN")))).as_deref(), Some("<a 'b'>"));
        assert_eq!(expand(&word(&variable("NOT_SET_ANYWHERE"))), None);
        for source in ["env:KNOWN".to_owned(), variable("SOURCE")] {
            assert_eq!(expand(&secret(&source)).as_deref(), Some("a 'b'"));
        }
    }
}
