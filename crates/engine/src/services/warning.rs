//! The question that a person is asked before a step breaks a limit of a service.
//!
//! The order of the variants is the format on disk: only append.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A change of a service that the guard does not allow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LimitWarning {
    pub(crate) service: String,
    /// The region that the step changes.
    pub(crate) region: String,
    pub(crate) breach: Breach,
}

/// What is wrong with a change. The lists name the other regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Breach {
    TooMany {
        most: u32,
        active: Vec<String>,
        unknown: Vec<String>,
    },
    TooFew {
        least: u32,
        serving: Vec<String>,
    },
    /// The service is not registered, or lacks the region.
    NoSuchSide,
}

impl fmt::Display for LimitWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LimitWarning { service, region, breach } = self;
        match breach {
            Breach::TooMany { most, active, unknown } => {
                let facts = [("is", active), ("may be", unknown)]
                    .into_iter()
                    .filter(|(_, regions)| !regions.is_empty());
                let facts = Vec::from_iter(
                    facts.map(|(verb, regions)| format!("{verb} active in {}", regions.join(", "))),
                );
                write!(
                    f,
                    "{service} {}, so making it active in {region} too would break `atMost: {most}`",
                    facts.join(" and ")
                )
            }
            Breach::TooFew { least, serving } if serving.is_empty() => {
                write!(
                    f,
                    "no other region is known to serve {service}, so taking it out of {region} would break `atLeast: {least}`"
                )
            }
            Breach::TooFew { least, serving } => {
                write!(
                    f,
                    "only {} would serve {service}, so taking it out of {region} would break `atLeast: {least}`",
                    serving.join(", ")
                )
            }
            Breach::NoSuchSide => write!(
                f,
                "no service `{service}` with a region `{region}` is registered, so its limits are unknown"
            ),
        }
    }
}
