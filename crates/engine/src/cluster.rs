//! The receipts of requests.

pub mod requests;
