//! Follows the measurements, stops and promotions of datasets.

pub(crate) mod record;
pub(crate) mod stops;
