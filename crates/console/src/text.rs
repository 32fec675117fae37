//! Text from plans, steps and people in markup.

use baton_client::is_terminal_control;
use maud::{Html, html};

/// Renders a message. Names and commands in backticks become code.
pub(crate) fn prose(text: &str) -> Html {
    let last = text.matches('`').count();
    html! {
        @for (at, piece) in text.split('`').enumerate() {
            @if at % 2 == 0 { (piece) } @else if at == last { "`" (piece) } @else { code { (piece) } }
        }
    }
}

/// Replaces the characters that would hide or reorder the text of a page. Attributes keep them, because forms must send
/// names and values back unchanged. `maud` escapes `<` and `>`, so they only delimit tags.
pub(crate) fn replace_controls(markup: String) -> String {
    let disturbs =
        |letter: char| !matches!(letter, ' '..='~' | '\n' | '\r' | '\t') && is_terminal_control(letter);
    if !markup.contains(disturbs) {
        return markup;
    }
    let mut is_in_tag = false;
    let replace = |letter| {
        is_in_tag = letter == '<' || is_in_tag && letter != '>';
        if !is_in_tag && disturbs(letter) { char::REPLACEMENT_CHARACTER } else { letter }
    };
    markup.chars().map(replace).collect()
}

/// The output of a step without the escape sequences for a terminal.
pub(crate) fn strip_colours(output: &str) -> String {
    anstream::adapter::strip_str(output).to_string()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_pairs_of_backticks_become_code() {
        assert_eq!(super::prose("run `a <b>`, not `c").into_string(), "run <code>a &lt;b&gt;</code>, not `c");
    }
}
