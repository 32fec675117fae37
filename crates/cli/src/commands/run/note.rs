//! `baton run note`: adds a note to a run.

use serde::Serialize;

use crate::commands::flags::{ChangeArgs, parse_non_blank};
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};

/// Flags of `baton run note`.
#[derive(Debug, clap::Args)]
pub(crate) struct NoteArgs {
    /// The run's id
    run: String,
    /// The note, of at most 4 KiB
    #[arg(value_parser = parse_non_blank)]
    text: String,
    #[command(flatten)]
    terms: ChangeArgs,
}

#[derive(Debug, Serialize)]
struct AddedNote {
    run: String,
    revision: u64,
}

impl Data for AddedNote {
    fn table(&self) -> String {
        format!("added the note to {}\n", self.run)
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

pub(super) async fn run(NoteArgs { run, text, terms }: NoteArgs) -> Result<Exit, Failure> {
    let added = terms.connection.client()?.add_note(&run, &text, &terms.request.origin()?).await?;
    output::print(&AddedNote { run, revision: added.revision }, terms.output)
}
