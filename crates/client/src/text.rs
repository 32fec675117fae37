//! Recognizes the characters of other people's text that must not be shown as they are.

/// Whether a character could control a terminal, or change how its neighbours are displayed.
pub fn is_terminal_control(letter: char) -> bool {
    let turns = matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let breaks = matches!(letter, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{200b}');
    letter.is_control() || turns || breaks
}
