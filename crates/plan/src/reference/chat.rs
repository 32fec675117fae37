//! Escapes a value for a chat or a status page.

/// Separates the characters of markup, and is not shown.
const ZERO_WIDTH_SPACE: char = '\u{200b}';

/// The value without mentions, HTML, or links that hide their address. Slack and Markdown both decode the three entities.
pub(super) fn escape(value: &str) -> String {
    let (mut text, mut previous) = (String::new(), ' ');
    for letter in value.chars() {
        match letter {
            '&' => text.push_str("&amp;"),
            '<' => text.push_str("&lt;"),
            '>' => text.push_str("&gt;"),
            '@' if !previous.is_ascii_alphanumeric() => text.extend([letter, ZERO_WIDTH_SPACE]),
            '(' | ':' if previous == ']' => text.extend([ZERO_WIDTH_SPACE, letter]),
            _ => text.push(letter),
        }
        previous = letter;
    }
    text
}
