//! The commands that are not for people: `supervise DIR` for each attempt, `act DIR` for a native action, `shop` and `demo-…` in the
//! demo, `haproxy-shift` for that template, `haproxy-side` and `driver` for the drivers, and `man DIR` for the packages.
//!
//! They are not part of the command line in `arguments`, so clap never offers them after a typo or in completions. This
//! also keeps supervisors small and fast: building that command line takes milliseconds and a megabyte of memory.

use std::env;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory, Parser};

use crate::arguments::Arguments;
use crate::demo::shop::{self, Shop};
use crate::demo::{network, store};
use crate::failure::{Failure, io};
use crate::output::format::Format;

/// Runs the internal command that the arguments name; `None` if they name none.
pub(crate) fn run() -> Option<ExitCode> {
    let arguments: Vec<_> = env::args_os().skip(1).collect();
    let result = match (arguments.first()?.to_str()?, &arguments[1..]) {
        ("supervise", [attempt]) => return Some(baton_agent::supervise(Path::new(attempt))),
        ("act", [attempt]) => return Some(baton_agent::act(Path::new(attempt))),
        ("haproxy-shift", words) => {
            let words: Vec<_> = words.iter().map(|word| word.to_string_lossy().into_owned()).collect();
            return Some(baton_drivers::haproxy::shift(&words));
        }
        ("haproxy-side", [verb]) => return Some(baton_drivers::haproxy::operate(verb.to_str()?)),
        ("driver", [name, verb]) if name == "dns" => return Some(baton_agent::dns_verb(verb.to_str()?)),
        ("driver", [name, verb]) => return Some(baton_drivers::run(name.to_str()?, verb.to_str()?)),
        ("demo-store", [verb]) => store::run(verb.to_str()?).map_err(Failure::from),
        ("demo-network", []) => network::enter().map_err(Failure::from),
        ("shop", _) => shop::run(Shop::parse_from(&arguments)).map_err(Failure::from),
        ("man", [folder]) if !folder.as_encoded_bytes().starts_with(b"-") => {
            write_man_pages(Path::new(folder))
        }
        _ => return None,
    };
    Some(result.map_or_else(|failure| failure.print(Format::Table), |()| ExitCode::SUCCESS))
}

/// Writes a man page for each command.
fn write_man_pages(folder: &Path) -> Result<(), Failure> {
    std::fs::create_dir_all(folder)
        .and_then(|()| clap_mangen::generate_to(Arguments::command(), folder))
        .map_err(io(format!("cannot write man pages to {}", folder.display())))
}
