//! The tests of this crate share one program, so they are linked once and run side by side.

mod archive;
mod cluster;
mod support;
