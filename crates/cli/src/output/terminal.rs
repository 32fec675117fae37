//! Filters text for terminals. Names, reasons and outputs come from other systems. They must not be able to move the
//! cursor, hide text or reverse the order of characters.

use std::borrow::Cow;

pub(crate) use baton_client::is_terminal_control;
use baton_report::format::is_shown;
pub(crate) use baton_report::format::sanitize;

/// The codes for colours and weights that owo-colors, clap and the log write. Other codes could hide text.
const STYLE_CODES: [&str; 15] =
    ["", "0", "1", "2", "3", "4", "22", "24", "31", "32", "33", "34", "35", "36", "39"];

/// The number of columns of stdout, if it is a terminal. Unit tests get the same text wherever they run.
pub(crate) fn width() -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok().filter(|_| !cfg!(test))?;
    (size.ws_col > 0).then_some(size.ws_col.into())
}

/// Whether a text needs no filter.
pub(super) fn is_plain(text: &str) -> bool {
    text.chars().all(is_shown)
}

/// Filters a page that this program formatted. Keeps line breaks, tabs and its own colours. Other control
/// characters get the escapes of JSON, so JSON keeps its meaning.
pub(crate) fn safe(page: &str) -> Cow<'_, str> {
    if is_plain(page) {
        return page.into();
    }
    let mut shown = String::with_capacity(page.len());
    let mut left = page;
    while let Some(letter) = left.chars().next() {
        let length = style_code_length(left).unwrap_or(0);
        match (length, is_shown(letter)) {
            (0, true) => shown.push(letter),
            (0, false) if left.starts_with("\r\n") => {}
            (0, false) => shown.push_str(&format!("\\u{:04x}", u32::from(letter))),
            (length, _) => shown.push_str(&left[..length]),
        }
        left = &left[length.max(letter.len_utf8())..];
    }
    shown.into()
}

/// The length of the colour code at the beginning of the text, if it is one of [`STYLE_CODES`].
fn style_code_length(text: &str) -> Option<usize> {
    let rest = text.strip_prefix("\u{1b}[")?;
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && letter != ';')?;
    let is_ours =
        rest[end..].starts_with('m') && rest[..end].split(';').all(|look| STYLE_CODES.contains(&look));
    is_ours.then_some("\u{1b}[".len() + end + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_of_ours_stay_and_nothing_else_is_obeyed() {
        for page in ["a\n\tb", "\u{1b}[31;1merror:\u{1b}[0m ü 東", ""] {
            assert_eq!(safe(page), page);
        }
        let shown = [
            ("\u{1b}[2Jgone", r"\u001b[2Jgone"),
            ("\u{1b}[8mhidden", r"\u001b[8mhidden"),
            ("\u{1b}]0;title\u{7}", r"\u001b]0;title\u0007"),
            ("a\rb\u{9b}2J", r"a\u000db\u009b2J"),
            ("a\r\nb", "a\nb"),
            ("yes\u{202e}on", r"yes\u202eon"),
            ("\u{1b}", r"\u001b"),
        ];
        for (page, expected) in shown {
            assert_eq!(safe(page), expected);
        }
    }
}
