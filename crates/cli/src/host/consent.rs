//! Shows the changes of a command before it makes them.

use crate::failure::Failure;
use crate::output::{prompt, stderr};

/// Flags of a command that changes a host.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct ConsentArgs {
    /// Check everything, print the changes, and make none
    #[arg(long)]
    dry_run: bool,
    /// Do not ask; without a terminal, that is the default
    #[arg(long)]
    yes: bool,
}

impl ConsentArgs {
    /// Whether the command may go on.
    pub(crate) fn ask(self, heading: &str, changes: &[String]) -> Result<bool, Failure> {
        stderr::print_line(format!("{heading}:"));
        changes.iter().for_each(|change| stderr::print_line(format!("  - {change}")));
        if self.dry_run {
            stderr::print_line("nothing was changed, because of --dry-run");
        } else if !self.yes
            && prompt::is_at_terminal()
            && !matches!(prompt::ask("Go on? [y/N]")?.as_str(), "y" | "yes")
        {
            return Err(Failure::refused("nothing was changed"));
        }
        Ok(!self.dry_run)
    }
}
