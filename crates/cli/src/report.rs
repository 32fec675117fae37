//! Reads what people keep: reviews, the timelines in reports, and inventories. The crate `report` writes reports.

pub(crate) mod inventory;
mod review;
mod timeline;

pub(crate) use review::{Action, ActionStatus, Review, cells};
pub(crate) use timeline::{Timeline, lines};
