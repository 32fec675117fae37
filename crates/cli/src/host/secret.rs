//! Reads a password for this host. It never appears in an argument, and never leaves the host.

use std::io::{BufRead, Read, stdin};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use crate::failure::{Failure, io};
use crate::output::stderr;

const MAX_BYTES: usize = 4096;

pub(crate) fn parse_name(text: &str) -> Result<String, &'static str> {
    baton_plan::params::is_region(text)
        .then(|| text.to_owned())
        .ok_or("give a name such as postgres; the password itself comes from stdin")
}

/// One line of stdin, which a terminal does not show.
pub(crate) fn read(name: &str) -> Result<String, Failure> {
    let terminal = tcgetattr(stdin()).ok();
    if let Some(mut quiet) = terminal.clone() {
        quiet.local_modes.remove(LocalModes::ECHO);
        tcsetattr(stdin(), OptionalActions::Now, &quiet)
            .map_err(Into::into)
            .map_err(io("cannot hide the password"))?;
        stderr::print_line(format!("The password for {name}:"));
    }
    let mut line = String::new();
    let read = stdin().lock().take(MAX_BYTES as u64 + 8).read_line(&mut line);
    terminal.inspect(|usual| _ = tcsetattr(stdin(), OptionalActions::Now, usual));
    let password = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if read.is_err() || !(1..=MAX_BYTES).contains(&password.len()) || password.contains('\0') {
        return Err(Failure::usage(format!("stdin has no password for {name}"))
            .hint(format!("give one line of UTF-8 for each secret, with 1 to {MAX_BYTES} bytes")));
    }
    Ok(password.to_owned())
}
