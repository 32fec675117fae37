//! Applies the commands about managed services.

mod attempts;
mod files;
mod orders;
mod wishes;
