//! Leader drills.

use baton_api as api;

use super::WRITE_WITHOUT_ID;
use crate::view::{DrillMark, DrillMarks, DrillTerms, Verdict};
use crate::{Client, Error, Origin};

impl Client {
    /// Whether the leader can be taken away now by `transfer`, `freeze`, `kill` or `partition`. A recovery in progress prevents it
    /// unless `despite_runs` is set.
    ///
    /// # Errors
    /// As for every read; [`Error::Other`] if the leader's release has no drills.
    pub async fn drill_terms(&self, how: &str, despite_runs: bool) -> Result<DrillTerms, Error> {
        let request = api::DrillTermsRequest { how: how.to_owned(), despite_runs };
        let terms = self.ask(None, request, rpc!(get_drill_terms)).await?;
        let clocks = terms.clocks.into_iter().map(|clock| (clock.id, clock.ahead_ms)).collect();
        Ok(DrillTerms { hindrances: terms.hindrances, clocks })
    }

    /// Deposes the leader `from`. Does nothing if another coordinator already leads.
    ///
    /// # Errors
    /// [`Error::Refused`] with every blocker, a line each; else as for every write.
    pub async fn depose_leader(&self, from: u64, how: &str, despite_runs: bool) -> Result<(), Error> {
        let request = api::TakeLeaderAwayRequest { from, how: how.to_owned(), despite_runs };
        self.ask(WRITE_WITHOUT_ID, request, rpc!(take_leader_away)).await.map(drop)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `depose_leader`")]
    pub async fn take_leader_away(&self, from: u64, how: &str, despite_runs: bool) -> Result<(), Error> {
        self.depose_leader(from, how, despite_runs).await
    }

    /// Keeps the verdict of a leader drill with one of its runs, together with the gap in that run.
    ///
    /// # Errors
    /// [`Error::Refused`] before cluster version 4, and if the run has a verdict; else as for every write.
    pub async fn record_leader_drill(
        &self,
        run: &str,
        (verdict, reason): (Verdict, &str),
        gap_ms: Option<u64>,
        origin: &Origin,
    ) -> Result<(), Error> {
        let passed =
            matches!(verdict, Verdict::Passed | Verdict::Failed).then_some(verdict == Verdict::Passed);
        let request = api::RecordLeaderDrillRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            run: run.to_owned(),
            result: Some(api::LeaderDrillView { passed, reason: reason.to_owned(), gap_ms }),
        };
        self.ask(Some(&origin.request_id), request, rpc!(record_leader_drill)).await.map(drop)
    }

    /// The marks that steps of these runs left at the agents, which forget them if `remove` is set.
    ///
    /// # Errors
    /// As for every read.
    pub async fn drill_marks(&self, runs: &[String], remove: bool) -> Result<DrillMarks, Error> {
        let request = api::DrillMarksRequest { runs: runs.to_vec(), remove };
        let found = self.with_whole_deadline().ask(None, request, rpc!(get_drill_marks)).await?;
        let mark = |mark: api::DrillMark| DrillMark { run: mark.run, step: mark.step, agent: mark.agent };
        Ok(DrillMarks { marks: found.marks.into_iter().map(mark).collect(), silent: found.silent })
    }
}
