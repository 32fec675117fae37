//! The record of a managed service.
//!
//! Stored in the snapshot since cluster version 6: append only.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use baton_plan::finding::Finding;
use baton_plan::managed::{Job, Verb};
use baton_plan::service::Service;
use baton_plan::since::Rules;
use baton_plan::stored::{since_7, since_8};
use serde::{Deserialize, Serialize};

use crate::log::{AgentInstance, Stamp};
use crate::managed::entry_point::{EntryPoint, Observation, PoolerState};
use crate::managed::fallback::Fallback;
use crate::managed::history::History;
use crate::managed::orders::{Health, Question};
use crate::managed::progress::Progress;
use crate::managed::restart::Restart;
use crate::managed::share::Share;
use crate::managed::status::Status;
use crate::managed::succession::Clearance;

/// A question that returns within this time is paged again only once that time is over.
const PAGE_MEMORY_MS: u64 = 60_000;
const STUCK_MS: u64 = 600_000;
/// Clients wait for a promotion.
const STUCK_PROMOTION_MS: u64 = 20_000;

/// The record of a managed service. Times are cluster times.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ManagedState {
    /// The region of the side whose data counts, even while it is down.
    pub primary: Option<String>,
    pub(crate) history: History,
    /// A promotion has begun, and `status` has not shown its result.
    pub(super) promotion: Option<Promotion>,
    /// By region.
    pub sides: BTreeMap<String, SideState>,
    /// The runs that have not ended, by id.
    pub tasks: BTreeMap<String, Task>,
    /// The latest runs that have ended, oldest first.
    pub ended: VecDeque<EndedTask>,
    /// The side for which `route` has last succeeded, unless another attempt has ended since.
    pub routed: Option<String>,
    /// Who has paused it, and why.
    pub pause: Option<Pause>,
    /// The health that the pilot has last reported.
    pub health: Health,
    /// When it was first found down, unless it has served since.
    pub down_since: Option<Stamp>,
    /// When `status` was last asked, and showed a primary that served.
    pub served: Option<Stamp>,
    /// It needs a person.
    pub is_asking: bool,
    /// Until when it last needed a person. The largest number while the question of a page is open.
    pub(super) asked_until_ms: u64,
    /// The pages of that time.
    pub(super) paged: BTreeSet<Page>,
    /// Another service had one of its servers when the cluster began to refuse that.
    #[serde(with = "since_7")]
    pub(crate) has_shared_a_server: bool,
    /// The journals that have spoken for its sides, oldest first.
    #[serde(with = "since_7")]
    pub(super) journals: VecDeque<AgentInstance>,
    /// The pause that has ended, until the primary has shown which database it has.
    #[serde(with = "since_7")]
    pub(super) ended_pause: Option<Pause>,
    /// While it is being deleted: the sides on which `release` has not succeeded, each with its last failure.
    #[serde(with = "since_7")]
    pub unreleased: Option<BTreeMap<String, Option<String>>>,
    /// What cluster version 7 has recorded, by their place in the file.
    #[serde(with = "since_7")]
    pub(crate) poolers: BTreeMap<usize, PoolerState>,
    /// The latest restart, also after its end.
    #[serde(with = "since_7")]
    pub restart: Option<Restart>,
    /// Those that the leader has observed.
    #[serde(with = "since_8")]
    pub entry_points: BTreeMap<EntryPoint, Observation>,
    /// The last primary to which an entry point has led.
    #[serde(with = "since_8")]
    pub(crate) reached: Option<String>,
    /// The file with `failover: watch` that replaces the present one once the servers are released.
    #[serde(with = "since_8")]
    pub(crate) next_file: Option<Box<NextFile>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NextFile {
    pub(crate) service: Service,
    pub(crate) source: String,
    pub(crate) operator: String,
}

/// A person's pause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pause {
    /// The person.
    pub operator: String,
    /// It may be empty.
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Page {
    /// The command that it has named.
    pub(super) next: String,
    /// The service served at that time.
    pub(super) has_served: bool,
}

/// The calls of `status` or `examine` that have failed since its last answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StatusFailure {
    /// Why the last one has failed.
    pub why: String,
    /// When the first one failed.
    pub since_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Promotion {
    pub(super) former_primary: String,
    /// The new primary's lineage and position before it.
    pub(super) lineage: Option<String>,
    pub(super) position: Option<u64>,
    pub(super) succeeded_ms: Option<u64>,
    /// The other sides may discard all commits that the new primary lacks.
    pub(super) is_accepted: bool,
    /// Another side may have been promoted from the same data, and may have chosen the same lineage.
    #[serde(with = "since_7")]
    pub(super) has_twin: bool,
    /// The open promotion that this one replaces, with its side. It counts again if this one has no effect.
    #[serde(with = "since_7")]
    pub(super) replaced: Option<Box<(String, Promotion)>>,
    /// `promote` has found that the server lacks data which it had shown.
    #[serde(with = "since_8")]
    pub(super) falls_short: bool,
}

/// One side of a managed service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SideState {
    /// The last answer of `status`.
    pub status: Option<Status>,
    /// Since when the answers have had this role, and the same `follows`.
    pub since_ms: u64,
    /// When its host was last seen to boot, or its server to take another role.
    pub restarted_ms: u64,
    /// When `status` last showed that a client had committed.
    pub committed_ms: u64,
    /// When `status` was last asked, and when it answered or failed.
    pub asked_ms: u64,
    /// See `asked_ms`.
    pub answered_ms: u64,
    /// Why `status` has failed since the last answer, and since when.
    pub failure: Option<StatusFailure>,
    /// A role that was asked for until this time decides nothing.
    pub changed_ms: u64,
    /// The attempts that have begun and may still act, by token.
    pub attempts: BTreeMap<u64, Verb>,
    /// How its data relates to the primary's.
    pub relation: Relation,
    /// A person lets it discard its own commits.
    pub may_discard: bool,
    /// It is the primary, and its last answer had all data that was ever seen.
    pub has_all_data: bool,
    /// Its later positions may belong to another history: it ran as a primary that had lost data, or two promotions began here.
    pub(crate) fork: Option<u64>,
    /// Since when no answer has shown a primary or a new position.
    pub(crate) idle: Option<Stamp>,
    /// Since when its ports have been closed for writers.
    pub(crate) closed: Option<Stamp>,
    /// Its traffic, in an active-active service.
    pub share: Share,
    /// For how long it has seemed to serve as the primary, since a request last succeeded, and until its last answer.
    #[serde(with = "since_7")]
    pub unserved_ms: u64,
    /// What `examine` has found.
    #[serde(with = "since_7")]
    pub examination: Examination,
    /// How far the attempt that changes its server has come, if it reports that.
    #[serde(with = "since_7")]
    pub progress: Option<Progress>,
    /// Its data at the last promotion, until it is a copy again.
    #[serde(with = "since_7")]
    pub(super) fallback: Option<Fallback>,
    /// Since when all of its answers have shown writes that it has not applied.
    #[serde(with = "since_8")]
    pub unapplied_since_ms: Option<u64>,
    /// Tells its server from those on its earlier hosts, which may still run. The first has none.
    #[serde(with = "since_8")]
    pub(crate) server: Option<u64>,
    /// The journal of the keeper that has stayed on its earlier host.
    #[serde(with = "since_8")]
    pub(crate) former_keeper: Option<String>,
    /// If it has members: the agent of each of its `attempts`.
    #[serde(with = "since_8")]
    pub actors: BTreeMap<u64, String>,
    /// The member whose agent became unreachable while it changed the side. Its attempt may still act, but the other members answer again.
    #[serde(with = "since_8")]
    pub lost_actor: Option<String>,
    /// While its server starts, and so reports no position: the last one that it has reported.
    #[serde(with = "since_8")]
    pub(crate) position_before_start: Option<u64>,
    /// When its keeper reported that it has fenced a replica that somebody else has promoted.
    #[serde(with = "since_8")]
    pub promoted_ms: Option<u64>,
}

/// The results of `examine` on one side.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Examination {
    /// Those of its last success.
    pub findings: Vec<Finding>,
    /// Why it has failed since then.
    pub failure: Option<StatusFailure>,
    /// When it was last asked.
    pub asked_ms: u64,
    /// When it last answered or failed.
    pub answered_ms: u64,
    /// When it last found a way around the keeper, or a new one may have opened.
    #[serde(with = "since_8")]
    pub gap_ms: Option<u64>,
}

/// How the data of a side relates to the primary's.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Relation {
    /// It becomes a copy when it follows in the primary's lineage.
    #[default]
    Stale,
    /// Its position counts.
    Copy,
    /// It may have commits that the primary lacks, so only `follow` makes it a copy.
    Former,
    /// Clients may have written to it without the permit, or `follow` has found such commits, so it needs a person.
    Diverged,
    /// The primary was chosen without its answer, or by a person. Nobody has announced the loss of another lineage that it may have.
    Unchecked,
}

/// A run of a generated plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Task {
    /// Its plan.
    pub job: Job,
    /// The primary when it was started. For `drain` and `admit`, the region of the runner.
    pub from: String,
    /// The side on which it works.
    pub side: String,
    /// When it was started.
    pub began_ms: u64,
    /// The pilot has started it.
    pub is_automatic: bool,
    pub(crate) acceptance: Option<Acceptance>,
    /// What its promotion loses, once that has begun. The inner value is `None` if that is unknown.
    pub loss_ms: Option<Option<u64>>,
    /// The copies for which `synchronize` lets commits wait.
    pub(crate) copies: Vec<String>,
    pub(crate) share: Option<ShareChange>,
    /// It is a failover from a primary that was down, and not from one that only failed its canary.
    #[serde(with = "since_7")]
    pub may_yield: bool,
    /// What its promotion loses apart from the newest writes.
    #[serde(with = "since_7")]
    pub(crate) further_losses: Vec<String>,
    /// The size of the log that its side had imported when its promotion began.
    #[serde(with = "since_7")]
    pub(crate) rescued_bytes: u64,
    /// A restart has started it.
    #[serde(with = "since_7")]
    pub is_for_restart: bool,
    /// The pilot's word, if it is an automatic move.
    #[serde(with = "since_8")]
    pub clearance: Clearance,
    /// Baton has canceled it for a reason other than its commands.
    #[serde(with = "since_8")]
    pub(crate) is_withdrawn: bool,
}

/// The share that `drain` or `admit` gives its side, and the agent that runs the command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShareChange {
    pub(crate) percent: u8,
    pub(crate) agent: String,
}

impl Task {
    pub(crate) fn new(job: Job, from: &str, side: &str, began_ms: u64) -> Task {
        Task {
            job,
            from: from.to_owned(),
            side: side.to_owned(),
            began_ms,
            is_automatic: false,
            acceptance: None,
            loss_ms: None,
            copies: Vec::new(),
            share: None,
            may_yield: false,
            further_losses: Vec::new(),
            rescued_bytes: 0,
            is_for_restart: false,
            clearance: Clearance::Pending,
            is_withdrawn: false,
        }
    }
}

/// A person accepts the loss of one move, to a side at this position or a later one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Acceptance(pub(crate) Option<u64>);

/// A run that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EndedTask {
    /// Its id.
    pub run: String,
    /// What it was for.
    pub task: Task,
    /// When it ended.
    pub ended_ms: u64,
    /// Why it has not succeeded, with the last lines of its step.
    pub failure: Option<String>,
}

impl EndedTask {
    /// Whether it has failed by itself. One that Baton has replaced, or no longer needed, has not.
    pub fn has_failed(&self) -> bool {
        self.failure.is_some() && !self.task.is_withdrawn
    }
}

impl SideState {
    /// For how long this verb has been seen to stand still. `None` if it does not run, or reports no progress.
    pub fn still_ms(&self, verb: Verb) -> Option<u64> {
        self.progress
            .as_ref()
            .filter(|_| self.attempts.values().any(|own| *own == verb))
            .map(Progress::still_ms)
    }

    /// Whether its verb has stood still for so long that it may be ended.
    pub fn is_stuck(&self) -> bool {
        self.still_ms(Verb::Promote) >= Some(STUCK_PROMOTION_MS)
            || self.progress.as_ref().is_some_and(|own| own.still_ms() >= STUCK_MS)
    }

    /// Whether an attempt may still change its server.
    pub fn is_changing(&self) -> bool {
        self.attempts.values().any(|verb| verb.changes_server())
    }

    pub(crate) fn is_changed_by(&self, agent: &str) -> bool {
        self.actors.iter().any(|(token, own)| own == agent && self.attempts[token].changes_server())
    }

    /// Whether an attempt makes its `status` meaningless. A start may take long, and `status` tells how far it is.
    pub fn is_hidden(&self) -> bool {
        // The balancers answer for a side with a share.
        self.share.percent.is_none()
            && self.lost_actor.is_none()
            && self.attempts.values().any(|verb| verb.changes_server() && *verb != Verb::Start)
    }

    /// Whether `status` has been asked since the last change.
    pub fn is_current(&self) -> bool {
        self.asked_ms > self.changed_ms && !self.is_hidden()
    }

    /// Whether it may have commits that only a person can discard.
    pub fn has_own_commits(&self) -> bool {
        self.relation == Relation::Diverged && !self.may_discard
    }

    /// Until when its `status` has answered.
    pub fn heard_ms(&self) -> u64 {
        self.failure.as_ref().map_or(self.answered_ms.max(self.changed_ms), |failure| failure.since_ms)
    }

    /// Its position in its last answer.
    pub fn position(&self) -> Option<u64> {
        self.status.as_ref()?.position
    }
}

impl ManagedState {
    /// Whether a promotion has begun whose result is not known.
    pub fn is_promoting(&self) -> bool {
        self.promotion.is_some()
    }

    /// Whether its servers are being released for `failover: watch`, and not for a deletion.
    pub fn is_going_down(&self) -> bool {
        self.next_file.is_some()
    }

    pub(crate) fn former_primary(&self) -> Option<&str> {
        Some(&self.promotion.as_ref()?.former_primary)
    }

    /// Whether the last answer of a side was that of another database, as after an upgrade.
    pub fn has_other_database(&self, region: &str) -> bool {
        let status = self.sides.get(region).and_then(|side| side.status.as_ref());
        let known = status.filter(|status| status.lineage.is_some()).zip(self.history.lineage.as_ref());
        self.promotion.is_none() && known.is_some_and(|(status, lineage)| !status.is_related_to(lineage))
    }

    /// Whether the primary says that its commits wait for a copy, and the canary has shown that they do not.
    pub fn has_false_claim(&self) -> bool {
        self.history.has_false_claim()
    }

    /// Whether a later journal has taken the name of this one.
    pub(crate) fn was_replaced(&self, instance: &AgentInstance) -> bool {
        self.journals
            .iter()
            .skip_while(|own| *own != instance)
            .skip(1)
            .any(|later| later.agent == instance.agent)
    }

    pub(super) fn remembers_pages(&self, now_ms: u64) -> bool {
        now_ms < self.asked_until_ms.saturating_add(PAGE_MEMORY_MS)
    }

    /// Whether people were called with the command of this question. An outage calls them once more.
    pub fn has_paged(&self, question: &Question, health: Health, now_ms: u64) -> bool {
        let covers = |page: &Page| page.next == question.next && (!page.has_served || health.serves());
        self.remembers_pages(now_ms) && self.paged.iter().any(covers)
    }

    /// Whether the last answer of a side had the primary's lineage.
    pub fn has_lineage(&self, region: &str) -> bool {
        self.sides.get(region).and_then(|side| side.status.as_ref()).is_some_and(|own| {
            own.lineage.is_some() && own.lineage == self.history.lineage
                || self.history.ancestors.iter().any(|ancestor| ancestor.contains(own))
        })
    }

    /// Whether `follow` must trust nothing that a side has beyond the primary's data, or in its place.
    pub(crate) fn discards_all(&self, region: &str, rules: Rules) -> bool {
        self.sides.get(region).is_some_and(|side| {
            let is_twin =
                side.relation == Relation::Former && side.fork.is_some() && self.has_lineage(region);
            side.may_discard || is_twin && rules.has_fallbacks()
        })
    }

    /// How far a copy was behind the primary at its last answer.
    pub fn behind_ms(&self, region: &str) -> Option<u64> {
        Some(self.history.behind_ms(self.intact_position(region)?, self.sides.get(region)?.asked_ms))
    }

    /// The position of a copy, unless it lacks something that it had.
    pub(crate) fn intact_position(&self, region: &str) -> Option<u64> {
        let side =
            self.sides.get(region).filter(|side| side.relation == Relation::Copy && self.has_lineage(region));
        side?.position().filter(|position| *position >= self.history.shown(region))
    }

    /// The time of writes that are lost at most if this side serves next, and the primary takes none after `end`.
    pub(crate) fn loss_ms(&self, region: &str, end: Stamp) -> Option<u64> {
        let side = self.sides.get(region)?;
        let position = side.position().filter(|_| self.has_lineage(region))?;
        if self.primary.as_deref() == Some(region) {
            return if side.has_all_data {
                Some(0)
            } else {
                self.history.loss_ms(side.fork.unwrap_or(position).min(position), end)
            };
        }
        match side.relation {
            Relation::Copy => self.history.loss_ms(position, end),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::managed::Report;

    #[test]
    fn a_question_that_returns_and_stays_is_paged_again() {
        let (question, mut record) =
            (Question { text: "down".into(), next: "move".into() }, ManagedState::default());
        for (time_ms, is_asking, page) in
            [(0, true, Some(question.clone())), (200_000, false, None), (210_000, true, None)]
        {
            assert_eq!(record.has_paged(&question, Health::Down, time_ms), page.is_none());
            record.note_report(
                &Report { health: Health::Down, is_asking, page },
                false,
                Stamp { time_ms, wall_ms: 0 },
            );
        }
        assert!(!record.has_paged(&question, Health::Down, 260_000));
    }
}
