//! A failover has announced the loss of the commits before its promotion. Later ones came past the fence, as through the Unix socket.

use std::time::UNIX_EPOCH;

use anyhow::Result;

use crate::lineage;

/// Redis keeps the times of keys in whole seconds, and PostgreSQL tells the time of its promotion no more exactly.
pub(crate) const MARGIN_MS: u64 = 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Author {
    /// The server itself, or Baton.
    Upkeep,
    Canary,
    Client,
}

/// The commits of a former primary from after the promotion.
#[derive(Debug, Default)]
pub(crate) struct Late {
    has_client: bool,
}

impl Late {
    pub(crate) fn note(&mut self, author: Author) {
        self.has_client |= author == Author::Client;
    }

    /// Why a person must decide about the commits that a search has found, or could not find.
    pub(crate) fn objection(found: &Result<Late>) -> Option<String> {
        match found {
            Ok(late) if !late.has_client => None,
            Ok(_) => Some("clients have used this server after the promotion".to_owned()),
            Err(error) => Some(format!("this server may have commits from after the promotion: {error:#}")),
        }
    }
}

pub(crate) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as u64)
}

/// Looks for late commits. `search` gets the time after which they lie, by the clock of this host, which has also stamped them.
/// A lineage of release 0.7 has no time, so its failover counts as announced in full.
pub(crate) fn find(
    lineage: &str,
    primary_now_ms: u64,
    search: impl FnOnce(u64) -> Result<Late>,
) -> Result<Late> {
    let Some(promoted_ms) = lineage::promoted_ms(lineage) else { return Ok(Late::default()) };
    search((now_ms() + promoted_ms + MARGIN_MS).saturating_sub(primary_now_ms))
}

#[cfg(test)]
mod tests {
    use super::Author::{Canary, Client, Upkeep};
    use super::*;

    #[test]
    fn a_late_commit_of_a_client_needs_a_person() {
        for (authors, asks) in [([Upkeep, Canary], false), ([Client, Upkeep], true), ([Client, Canary], true)]
        {
            let mut late = Late::default();
            authors.into_iter().for_each(|author| late.note(author));
            assert_eq!(Late::objection(&Ok(late)).is_some(), asks, "{authors:?}");
        }
        assert!(Late::objection(&Err(anyhow::anyhow!("its log is encrypted"))).is_some());
    }
}
