//! `baton completion`: prints a shell's completion script, and gives that script the names that complete a line.

mod names;

use clap_complete::Shell;

use crate::failure::{Exit, Failure};
use crate::output;

/// Flags of `baton completion`.
#[derive(Debug, clap::Args)]
pub(crate) struct CompletionArgs {
    /// The shell, as in: source <(baton completion bash)
    #[arg(value_enum)]
    shell: Shell,
    /// Print the names that complete this command line; used by the script
    #[arg(long, hide = true)]
    line: Option<String>,
}

pub(crate) async fn run(arguments: CompletionArgs, mut baton: clap::Command) -> Result<Exit, Failure> {
    let text = match arguments.line {
        Some(line) => output::lines(names::complete(baton, &line).await),
        None => {
            let mut script = Vec::new();
            clap_complete::generate(arguments.shell, &mut baton, "baton", &mut script);
            let names = match arguments.shell {
                Shell::Bash => include_str!("completion/names.bash"),
                Shell::Zsh => include_str!("completion/names.zsh"),
                Shell::Fish => include_str!("completion/names.fish"),
                _ => "",
            };
            String::from_utf8_lossy(&script).into_owned() + names
        }
    };
    output::print_text(&text)
}
