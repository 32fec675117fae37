//! A change that one sentence describes.

use baton_client::view::ChangeResult;
use serde::Serialize;

use crate::output::Data;

#[derive(Debug, Serialize)]
pub(crate) struct Changed {
    /// Whom or what it concerns.
    name: String,
    /// What has changed, as in `has the role operator`.
    change: String,
    revision: u64,
}

impl Changed {
    pub(crate) fn of(settled: ChangeResult, change: String) -> Self {
        Self { name: settled.name, change, revision: settled.revision }
    }
}

impl Data for Changed {
    fn table(&self) -> String {
        format!("{} {}\n", self.name, self.change)
    }

    fn names(&self) -> Vec<String> {
        vec![self.name.clone()]
    }
}
