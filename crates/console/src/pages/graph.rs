//! The dependency graph of a plan or a run.

mod fold;
mod layout;
mod node;
mod picture;
mod run;

pub(super) use fold::{FoldInput, fold};
pub(super) use node::{Node, Progress};
pub(super) use picture::render_card;
pub(crate) use picture::render_file;
pub(super) use run::{group_progress, run_nodes, shown_steps};
