//! Tells a keeper from another process with a copy of its journal.

use std::collections::BTreeMap;

use crate::RENEW_INTERVAL_MS;
use crate::report::Report;

/// A keeper that runs has asked within this time, even if one request was lost.
const CONTEST_MS: u64 = RENEW_INTERVAL_MS * 5 / 2;

/// Why a source neither notes nor answers a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Doubt {
    /// The source has only just started, so it would not know of an original.
    TooEarly,
    /// Another process has just used the same journal.
    Contested,
}

impl Report {
    /// Whether it may come from a clone, or from an original whose clone has been opened in its absence.
    /// `heard` are the source's last reports of the same lease, each with its age.
    pub fn doubt(&self, heard: &[(u64, &Report)], listened_ms: u64) -> Option<Doubt> {
        let own = &self.status.keeper;
        // An open keeper must not wait for the process before its restart. An earlier release names no process.
        let is_rival = |(journal, process): &(String, u64)| {
            *journal == own.journal
                && if self.is_new { *process != self.process } else { (1..*process).contains(&self.process) }
        };
        // The rival may reach only the other keepers, and they renew its lease.
        let shows_rival = |other: &Report| {
            (self.is_new || !other.is_new) && is_rival(&other.sender()) || other.answered.iter().any(is_rival)
        };
        if recent(heard).any(shows_rival) {
            Some(Doubt::Contested)
        } else {
            let is_known = heard.iter().any(|(_, other)| other.status.keeper.region == own.region);
            (self.is_new && !is_known && listened_ms < CONTEST_MS / 2).then_some(Doubt::TooEarly)
        }
    }

    /// Takes the last reports that its keeper has answered, each with its age.
    pub fn note_answered(&mut self, heard: &[(u64, &Report)]) {
        self.answered = recent(heard).filter(|other| !other.is_new).map(Report::sender).collect();
    }

    fn sender(&self) -> (String, u64) {
        (self.status.keeper.journal.clone(), self.process)
    }
}

fn recent<'a>(heard: &'a [(u64, &Report)]) -> impl Iterator<Item = &'a Report> {
    heard.iter().filter(|(age_ms, _)| *age_ms < CONTEST_MS).map(|(_, report)| *report)
}

/// For the journal of each other keeper: the last two processes that were open when a keeper answered them, the newer one last.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Processes(BTreeMap<String, [u64; 2]>);

impl Processes {
    /// Takes a report that the keeper has answered.
    pub fn note(&mut self, report: &Report) {
        let known = self.0.entry(report.status.keeper.journal.clone()).or_default();
        if !report.is_new && known[1] != report.process {
            *known = [known[1], report.process];
        }
    }

    /// A process that asks after its successor was open has had a clone, even if that has ended since.
    pub fn doubt(&self, report: &Report) -> Option<Doubt> {
        let [replaced, _] = *self.0.get(&report.status.keeper.journal)?;
        (replaced != 0 && replaced == report.process).then_some(Doubt::Contested)
    }
}
