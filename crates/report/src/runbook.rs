//! A plan for people who carry it out by hand. `content` and `instruction` decide what it says, `native` and `shell` write its
//! commands, and `markdown`, `html` and `text` format it.

mod content;
pub mod html;
mod instruction;
pub mod markdown;
mod native;
mod shell;
pub mod text;
mod values;

pub use content::{FINALLY, Procedure, Runbook};
pub use instruction::{Instruction, Line};
pub use values::Datasets;

#[cfg(test)]
mod tests;
