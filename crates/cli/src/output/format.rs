//! The format in which a command prints its data and its errors.

use clap::{ArgMatches, ValueEnum};

/// A form of data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// For people
    #[default]
    Table,
    /// For programs
    Json,
    /// For both
    Yaml,
    /// Only names, one per line
    Name,
}

impl Format {
    /// The value of `--output`, whichever command was given. A command without that flag prints for people.
    pub(crate) fn requested(matches: &ArgMatches) -> Format {
        match matches.subcommand() {
            Some((_, below)) => Format::requested(below),
            // Some commands have a `format` of another type, such as `plan graph`.
            None => matches.try_get_one("format").ok().flatten().copied().unwrap_or_default(),
        }
    }
}
