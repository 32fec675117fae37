//! Asks the person at the terminal.

use std::io::{IsTerminal, stderr, stdin};
use std::sync::OnceLock;

use crate::failure::{Failure, io};

static HEADING: OnceLock<String> = OnceLock::new();

/// Names the cluster and the user above every question of this command.
pub(crate) fn set_heading(heading: impl FnOnce() -> String) {
    if is_at_terminal() {
        HEADING.get_or_init(heading);
    }
}

/// Whether a person can be asked.
pub(crate) fn is_at_terminal() -> bool {
    stdin().is_terminal() && stderr().is_terminal()
}

/// Prints the question, and reads one line. Returns it in lower case, without blanks around it.
pub(crate) fn ask(question: &str) -> Result<String, Failure> {
    if let Some(heading) = HEADING.get() {
        crate::output::stderr::print_line(format!("[{heading}]"));
    }
    crate::output::stderr::print_line(question);
    let mut typed = String::new();
    stdin().read_line(&mut typed).map_err(io("cannot read the answer"))?;
    Ok(typed.trim().to_lowercase())
}

/// Asks for a name, which shows that the question was read. Any other answer fails with `refusal`.
pub(crate) fn confirm(question: &str, name: &str, refusal: &str) -> Result<(), Failure> {
    match ask(question)? == name {
        true => Ok(()),
        false => Err(Failure::refused(format!("{refusal}: the name was not typed"))),
    }
}
