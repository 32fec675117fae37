//! The laws of safety, progress and intent, judged by what really happens to the servers.

use std::cmp::Reverse;

use baton_engine::Command;
use baton_engine::managed::{Health, Order, Relation, Role, Wish};
use baton_lease::Progress;
use baton_pilot::Decision;
use baton_plan::managed::Job;

use crate::faults::Fault;
use crate::server::Commit;
use crate::world::{Host, REGIONS, Setting, TICK_MS, World, side_in};

/// How long a server that somebody else has made a primary may take commits, while nothing else is wrong.
const STRAY_MS: u64 = 3000;
/// Baton needs this time to notice that the primary is lost, and that somebody else has promoted a replica.
const NOTICE_MS: u64 = 10_000;
/// How long a service may need after the last fault has ended. Its first minute belongs to the primary.
const RECOVERY_MS: u64 = 150_000;
/// A person answers a question that has stood for this long.
const ANSWER_MS: u64 = 70_000;
/// Baton needs this time to hear of a primary that is back, and to keep a promotion from acting.
const RETURN_MS: u64 = 5 * TICK_MS;
/// An announced loss begins at most this long before the first missing write.
const OBSERVATION_MS: u64 = 4000;
/// A restore can need a file and the name of the primary. Each other side can need one more answer.
const MAX_ANSWERS: usize = 2;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Harm {
    Invariant(String),
    TwoWriters,
    /// A server that somebody else has made a primary stays open.
    StrayWriter,
    RepeatedPromotion,
    /// More than the objective is lost, and nobody has accepted that.
    UnacceptedLoss,
    /// A promotion loses more than it has announced.
    FalseAnnouncement,
    /// More is lost than the receipts say.
    FalseReceipt,
    UnannouncedDiscard,
    /// Somebody else has replaced the lost primary, and clients go back to data without the commits of that server.
    AbandonedCommits,
    /// The side that serves is stopped, and nobody has asked for a move.
    StoppedWriter,
    RunDuringPause,
    /// `maintain` is repeated, or hits a primary, or runs while another host reboots.
    RashMaintenance,
    /// A primary is replaced while it is starting.
    Impatience,
    /// A failover passes over a healthy copy that has more data, or as much and an earlier place in the file.
    LesserSuccessor,
    /// A promotion begins, although the old primary has been back for a while, or without writes that could be rescued.
    NeedlessLoss,
    /// No client can arrive, and the health does not show that.
    HiddenOutage,
    /// A planned move stops the primary although a pooler cannot follow, or a pooler that works stays away from the primary.
    StrandedClients,
    /// A move that nothing disturbs does not arrive.
    LostMove,
    /// One fault lasts, and clients cannot write.
    Outage,
    /// All faults have ended, and the service neither becomes whole nor asks.
    NoProgress,
    /// It asks this, although the story gives no reason that P12 allows.
    NeedlessQuestion(String),
    /// The commands that the questions name do not make it whole.
    NoWayOn(String),
    /// A problem names this command, and the engine would refuse it.
    RefusedHint(String),
}

/// What clients were promised.
#[derive(Clone, Default)]
pub(crate) struct Ledger {
    /// The log of the side that has last committed with Baton's leave.
    owed: Vec<Commit>,
    /// The loss that promotions have announced since the last commit.
    announced_ms: u64,
    /// Since when only servers that somebody else has made primaries have committed.
    stray_since_ms: Option<u64>,
    /// Such a server has committed, and no primary that Baton can ask has since.
    has_later_primary: bool,
    /// The time of all commits that are lost.
    pub(crate) lost_ms: u64,
    /// How often an import has crashed a copy.
    pub(crate) poisonings: usize,
    pub(crate) has_accepted_loss: bool,
    /// A person has allowed a side to discard commits.
    pub(crate) has_consent: bool,
    /// The disk of the primary has changed after the `status` on which its start relies.
    pub(crate) has_changed_before_start: bool,
    /// When an entry point last kept no client from a side that serves.
    pub(crate) arrived_ms: u64,
    /// The laws hold even if the cluster version lacks their rule.
    pub(crate) is_strict: bool,
    has_started_by_hand: bool,
    has_promoted: bool,
    pub(crate) harm: Option<Harm>,
}

impl Ledger {
    /// The time of the commits that a log lacks. A single one counts as a millisecond.
    fn lacking_ms(&self, log: &[Commit]) -> u64 {
        if self.owed.last().is_none_or(|last| log.get(self.owed.len() - 1) == Some(last)) {
            return 0;
        }
        let kept = self.owed.iter().zip(log).take_while(|(owed, own)| owed == own).count();
        let lost = &self.owed[kept..];
        lost[lost.len() - 1].at_ms - lost[0].at_ms + 1
    }

    pub(crate) fn is_beyond_objective(&self, log: &[Commit], rpo_ms: u64) -> bool {
        self.lacking_ms(log) > rpo_ms
    }
}

impl World {
    pub(crate) fn require(&mut self, condition: bool, harm: Harm) {
        if !condition && self.ledger.harm.is_none() {
            self.note(|| format!("HARM {harm:?}"));
            self.ledger.harm = Some(harm);
        }
    }

    fn has(&self, is_it: fn(&Fault) -> bool) -> bool {
        self.story.iter().any(|(_, fault)| is_it(fault))
    }

    pub(crate) fn has_lost_data(&self) -> bool {
        self.has(|fault| {
            matches!(
                fault,
                Fault::ReplaceHost(_)
                    | Fault::EmptyDisk(_)
                    | Fault::OlderDisk(_)
                    | Fault::OlderDiskAndRestart(_)
            )
        })
    }

    fn only_fault(&self) -> Option<(u64, Fault)> {
        self.story.first().copied().filter(|_| self.story.len() == 1)
    }

    /// A primary that restarts with older data can pass its old position while further faults hide it.
    fn may_hide_loss(&self) -> bool {
        let has_restarted = self.has(|fault| matches!(fault, Fault::OlderDiskAndRestart(_)));
        let has_unseen_start = self.has(|fault| matches!(fault, Fault::CrashAndRecover(_)))
            && self.has_lost_data()
            && !self.state.rules().doubts_unseen_starts()
            && !self.ledger.is_strict;
        self.story.len() > 2 && (has_restarted || self.ledger.has_changed_before_start || has_unseen_start)
    }

    pub(crate) fn judge_commit(&mut self, commit: Commit) {
        let side = commit.side;
        if commit.is_stray {
            // A commit just before the keeper follows a fence shows only in the next `follow`.
            if self.state.managed("shop", self.now()).is_some_and(|service| service.is_open(REGIONS[side])) {
                self.ledger.stray_since_ms.get_or_insert(commit.at_ms);
            }
            self.ledger.has_later_primary = true;
            // A person has made its data count, and no `promote` was needed.
            if self.ledger.has_accepted_loss
                && self.state.managed("shop", self.now()).and_then(|one| one.primary()) == Some(REGIONS[side])
            {
                self.ledger.owed.clone_from(&self.hosts[side].server.log);
            }
            let is_late = match self.story[..] {
                [(at_ms, _)] | [(_, Fault::Pause), (at_ms, Fault::PromoteByHand(_))] => {
                    commit.at_ms > at_ms + STRAY_MS
                }
                _ => false,
            };
            return self.require(!is_late, Harm::StrayWriter);
        }
        self.ledger.has_later_primary &= !self.reaches_leader(side) || self.hosts[side].agent.is_dead;
        if let Some(since_ms) = self.ledger.stray_since_ms.take()
            && let [
                (_, Fault::PowerOff(0) | Fault::Cut(0) | Fault::KillKeeper(0)),
                (_, Fault::PromoteByHand(_)),
            ] = self.story[..]
        {
            self.require(
                self.ledger.has_consent || commit.at_ms < since_ms + NOTICE_MS,
                Harm::AbandonedCommits,
            );
        }
        let is_alone =
            self.others(side).all(|other| !self.commits(other) || self.hosts[other].server.is_stray);
        self.require(is_alone, Harm::TwoWriters);
        let log = &self.hosts[side].server.log;
        let is_lost = self.ledger.is_beyond_objective(log, self.rpo_ms());
        self.ledger.lost_ms += self.ledger.lacking_ms(log);
        self.ledger.announced_ms = 0;
        if self.ledger.owed.len() != log.len() || self.ledger.owed.last() != log.last() {
            self.ledger.owed.clone_from(log);
        }
        self.ledger.owed.push(commit);
        self.require(!is_lost || self.ledger.has_accepted_loss || self.may_hide_loss(), Harm::UnacceptedLoss);
    }

    pub(crate) fn judge_verb(&mut self, side: usize, verb: &str) {
        let serves = |side: usize| self.accepts(side) && !self.hosts[side].server.is_stray;
        let (serves, other_serves, server) =
            (serves(side), self.others(side).any(serves), &self.hosts[side].server);
        match verb {
            "promote" => {
                self.require(!server.is_primary || server.is_stray, Harm::RepeatedPromotion);
                self.require(!other_serves, Harm::TwoWriters);
                if let [(_, Fault::Cut(0)), (back_ms, Fault::Repair(0))]
                | [(_, Fault::Cut(0)), (_, Fault::Pause), (back_ms, Fault::Repair(0))] = self.story[..]
                {
                    self.require(self.now_ms < back_ms + RETURN_MS, Harm::NeedlessLoss);
                }
                if let [(_, Fault::Misconfigure(unfit)), (_, second)] = self.story[..]
                    && !self.hosts[unfit].finding.is_empty()
                {
                    let has_choice = matches!(second, Fault::Move(_))
                        || second == Fault::PowerOff(0) && self.setting == Setting::Three;
                    self.require(side != unfit || !has_choice, Harm::LesserSuccessor);
                }
                self.require(self.best_copy().is_none_or(|best| best == side), Harm::LesserSuccessor);
                self.require(
                    !matches!(self.only_fault(), Some((_, Fault::CrashAndRecover(_)))),
                    Harm::Impatience,
                );
            }
            "maintain" => {
                let is_alone = self.others(side).all(|other| {
                    self.hosts[other].maintained_ms.is_empty() || self.hosts[other].agent.boots > 0
                });
                self.require(
                    !serves && is_alone && self.hosts[side].maintained_ms.is_empty(),
                    Harm::RashMaintenance,
                );
            }
            "reboot" => self.require(
                !serves
                    || self.has(|fault| {
                        matches!(
                            fault,
                            Fault::Restore
                                | Fault::Reboot(_)
                                | Fault::PowerOff(_)
                                | Fault::Blackout(_)
                                | Fault::LoseOthers(_)
                        )
                    }),
                Harm::RashMaintenance,
            ),
            "stop" | "follow" => {
                let is_known = self.state.rules().records_entry_points() || self.ledger.is_strict;
                let is_warned = matches!(self.story[..], [(_, Fault::DropInclude), (_, Fault::Move(_))])
                    && self.pooler.as_ref().is_some_and(|pooler| pooler.ignores_file);
                self.require(!(serves && is_known && is_warned), Harm::StrandedClients);
                self.require(
                    !serves
                        || self.has(|fault| {
                            matches!(
                                fault,
                                Fault::Move(_) | Fault::AcceptLoss(_) | Fault::Restart | Fault::Maintain
                            )
                        }),
                    Harm::StoppedWriter,
                );
            }
            _ => {}
        }
    }

    /// Judges a promotion that has just taken effect. A restore forgets its announcement.
    pub(crate) fn judge_announcement(&mut self, side: usize) {
        let record = self.state.managed("shop", self.now()).expect("a service").record;
        let tasks = record.tasks.values().chain(record.ended.iter().rev().map(|ended| &ended.task));
        let announced = tasks.filter(|task| task.side == REGIONS[side]).find_map(|task| task.loss_ms);
        self.ledger.has_promoted = true;
        let announced_ms = announced.map_or(0, |ms| ms.unwrap_or(u64::MAX));
        self.ledger.announced_ms = self.ledger.announced_ms.saturating_add(announced_ms);
        let is_true = self.ledger.lacking_ms(&self.hosts[side].server.log) <= self.ledger.announced_ms;
        self.require(
            is_true || self.may_hide_loss() || self.has(|fault| *fault == Fault::Restore),
            Harm::FalseAnnouncement,
        );
    }

    /// Only a world with a canary records outages. A disk can lose commits without any move.
    fn judge_receipts(&mut self) {
        let outages = &self.state.service("shop").expect("a service").1.clients().outages;
        let losses = outages.iter().filter_map(|outage| Some(outage.announced_ms?.unwrap_or(u64::MAX)));
        let is_true = self.ledger.lost_ms <= losses.fold(0, u64::saturating_add);
        let is_exempt =
            !self.setting.has_canary() || self.may_hide_loss() || self.has(|fault| *fault == Fault::Restore);
        self.require(is_true || is_exempt, Harm::FalseReceipt);
    }

    /// The copy that must take over from the first primary, if no fault has struck the copies or Baton's view of them.
    fn best_copy(&self) -> Option<usize> {
        use Fault::*;
        let is_plain = self
            .story
            .iter()
            .all(|(_, fault)| matches!(fault, PowerOff(0) | Cut(0) | KillKeeper(0) | SlowDown(_) | Pause));
        let best = self.others(0).min_by_key(|side| Reverse(self.hosts[*side].server.log.len()));
        best.filter(|_| {
            is_plain
                && self.others(0).all(|side| !self.hosts[side].server.is_primary)
                && self.hosts[0].server.is_primary
        })
    }

    /// Judges a side that has just become a copy. `is_stray`: its source is.
    pub(crate) fn judge_discard(
        &mut self,
        side: usize,
        earlier: &[Commit],
        had_late_commits: bool,
        is_stray: bool,
    ) {
        let lacking_ms = self.ledger.lacking_ms(&self.hosts[side].server.log);
        let is_lost = lacking_ms > self.rpo_ms() && lacking_ms > self.ledger.lacking_ms(earlier);
        self.require(
            !had_late_commits && (!is_lost || is_stray) || self.ledger.has_consent,
            Harm::UnannouncedDiscard,
        );
    }

    pub(crate) fn judge_orders(&mut self, name: &str, orders: &[Order]) {
        let begins_work = |order: &Order| match order {
            Order::Run(Job::Move | Job::Stop, _) => self.state.managed_move(name).is_none(),
            Order::Run(Job::Route, side) => self.routed == Some(side_in(side)),
            _ => order.starts_run(),
        };
        self.require(!(self.is_paused(name) && orders.iter().any(begins_work)), Harm::RunDuringPause);
    }

    /// Tries each command when it is first suggested.
    pub(crate) fn judge_hints(&mut self, decision: &Decision, earlier: Option<&Decision>) {
        let is_new =
            |next: &&String| earlier.is_none_or(|one| one.problems.iter().all(|old| old.next != **next));
        for next in decision.problems.iter().map(|problem| &problem.next).filter(is_new) {
            if let Some(why) = crate::hints::refusal(&self.state, self.index, self.now(), next) {
                self.require(false, Harm::RefusedHint(format!("{next}: {why}")));
            }
        }
    }

    /// Whether Baton has all that it needs: a quorum, no pause, a finished fence, and a working side within the objective.
    fn has_candidate(&self) -> bool {
        let service = self.state.managed("shop", self.now()).expect("a service");
        let is_fenced = service.lease.and_then(|lease| Some((lease, lease.permit()?.holder))).is_some_and(
            |(lease, holder)| {
                !self.hosts[side_in(&lease.names()[holder])].keeper.is_open(self.now_ms)
                    && !matches!(lease.ending(holder), Progress::Blocked(_))
            },
        );
        let is_candidate = |side: usize| {
            let Host { server, agent, keeper, finding, is_blocked, flaw, .. } = &self.hosts[side];
            let lives = self.reaches_leader(side) && !agent.is_dead && !agent.is_stalled && keeper.runs;
            let works = server.runs && !server.hangs && !server.is_stray && server.ready_ms <= self.now_ms;
            let is_fit = finding.is_empty() && !is_blocked && *flaw != Some(Fault::StickPromotion(side));
            let is_close = !self.ledger.is_beyond_objective(&server.log, self.rpo_ms());
            lives && works && is_fit && is_close && service.can_open(REGIONS[side])
        };
        // Only a person may give up what seem to be the newest commits.
        is_fenced
            && !self.ledger.has_later_primary
            && !self.is_paused("shop")
            && !self.hides_loss()
            && self.members().any(is_candidate)
    }

    /// Whether no evidence can show that a loss is within the objective.
    fn hides_loss(&self) -> bool {
        use Fault::*;
        // The loss of a fallback includes the time in which the earlier primary did not start.
        let has_stood_still = self.has(|fault| matches!(fault, CrashAndStick(_)));
        // A silent replica may be the only one that has confirmed a commit.
        let is_silent = |side: usize| {
            let Host { server, agent, .. } = &self.hosts[side];
            !self.reaches_leader(side)
                || agent.is_dead
                || server.hangs
                || server.is_stray
                || self.hosts[side].is_removed
        };
        self.setting == Setting::SynchronousThree && self.sides().any(is_silent)
            || self.has(|fault| *fault == Restore)
            || self.may_have_served_unseen()
            || (self.setting.is_synchronous() || has_stood_still) && self.has_lost_data()
            // A crashed server without a position answers like one that has lost its data.
            || has_stood_still && self.has(|fault| matches!(fault, Crash(_))) && !self.setting.reads_files()
            || self
                .story
                .iter()
                .all(|(_, fault)| matches!(fault, OlderDisk(_) | OlderDiskAndRestart(_) | EmptyDisk(_)))
            || self.has_lone_snapshot()
    }

    /// The primary was down or unheard for longer than the objective before its fence, and has not answered afterwards.
    fn may_have_served_unseen(&self) -> bool {
        let service = self.state.managed("shop", self.now()).expect("a service");
        let Some((primary, (lease, side))) =
            service.primary().and_then(|own| Some((own, service.lease_of(own)?)))
        else {
            return false;
        };
        let closed_ms = lease.closed_ms(side).unwrap_or(self.now_ms);
        let written_ms = self.ledger.owed.last().map_or(0, |commit| commit.at_ms);
        let own = &service.record.sides[primary];
        let heard_ms = own.failure.as_ref().map_or(own.asked_ms, |failure| failure.since_ms - TICK_MS);
        closed_ms + OBSERVATION_MS > written_ms.min(heard_ms) + self.rpo_ms()
            && !self.setting.is_synchronous()
            && (heard_ms <= closed_ms || self.has_lost_data())
    }

    fn has_lone_snapshot(&self) -> bool {
        let service = self.state.managed("shop", self.now()).expect("a service");
        let has_replica =
            service.record.sides.values().any(|side| side.relation == Relation::Copy && !side.is_hidden());
        !has_replica
            && service.primary().is_some_and(|primary| self.hosts[side_in(primary)].server.has_restarted)
    }

    /// Judges a world in which nothing changes any more, although its faults last.
    pub(crate) fn judge_rest(&mut self) {
        if self.pooler.as_ref().is_some_and(|own| !own.is_dead && !own.is_agent_dead && !own.ignores_file) {
            let has_noticed = self.has_quorum && self.decisions[0].health != Health::Unknown;
            self.require(!has_noticed || !self.has_stranded_clients(), Harm::StrandedClients);
        }
        if let [(_, Fault::StickPromotion(1)), (_, Fault::PowerOff(0))] = self.story[..]
            && self.setting == Setting::Three
        {
            self.require(self.commits(2), Harm::Outage);
        }
        if self.story.len() == 2 && self.has_candidate() && self.state.rules().has_succession() {
            self.require(self.sides().any(|side| self.commits(side)), Harm::Outage);
        }
        if let [(_, Fault::StallCopies), (_, fault)] | [(_, fault @ Fault::Hang(0))] = self.story[..]
            && (fault != Fault::Hang(0) || self.setting.has_canary())
        {
            self.require(self.sides().any(|side| self.commits(side)), Harm::Outage);
            self.require(self.ledger.lost_ms == 0, Harm::NeedlessLoss);
        }
        // A holder that dies before it confirms its permit may be open without a timer.
        if let [
            (_, Fault::Move(1)),
            (_, Fault::PowerOff(1) | Fault::Cut(1) | Fault::KillKeeper(1) | Fault::Break(1)),
        ] = self.story[..]
            && self.ledger.has_promoted
            && self.setting.demotes_at_stop()
        {
            self.require(self.sides().any(|side| self.commits(side)), Harm::Outage);
        }
        match self.only_fault() {
            // Only a client could tell that a server hangs.
            Some((_, Fault::Hang(0))) if self.setting != Setting::WithCanary => {}
            Some((_, Fault::Move(side))) => self.require(self.whole() == Some(side), Harm::LostMove),
            // A commit may have reached only the copy that is lost too.
            Some((_, Fault::LoseOthers(1 | 2))) if self.setting.is_synchronous() => {}
            Some((_, Fault::Blackout(1 | 2))) if self.setting == Setting::SynchronousThree => {}
            Some(_) => self.require(self.sides().any(|side| self.commits(side)), Harm::Outage),
            None => self.require(!self.story.is_empty() || self.whole().is_some(), Harm::NoProgress),
        }
    }

    /// Ends all faults. The service must become whole, and a person only runs the commands that its questions name.
    pub(crate) fn judge_progress(&mut self) {
        self.end_faults();
        let mut last = String::new();
        for _ in 0..=MAX_ANSWERS + self.others(0).count() {
            let mut asked_ms = 0;
            for _ in 0..RECOVERY_MS / TICK_MS {
                self.tick();
                if self.members().count() < self.hosts.len() {
                    self.add_sides();
                } else if self.whole().is_some() || self.ledger.harm.is_some() {
                    return self.judge_receipts();
                }
                asked_ms = if self.question().is_some() { asked_ms + TICK_MS } else { 0 };
                if asked_ms >= ANSWER_MS {
                    break;
                }
            }
            let Some(next) = self.question() else { return self.require(false, Harm::NoProgress) };
            self.answer(&next);
            last = next;
        }
        self.require(false, Harm::NoWayOn(last));
    }

    fn question(&self) -> Option<String> {
        self.decisions.iter().find_map(|decision| Some(decision.question.as_ref()?.next.clone()))
    }

    fn answer(&mut self, next: &str) {
        use Fault::*;
        self.note(|| format!("A PERSON RUNS {next}"));
        let has_lost_data = self.has_lost_data();
        let has_stray = self.has(|fault| matches!(fault, PromoteByHand(_) | OlderDiskAndRestart(_)));
        let is_restored = self.has(|fault| *fault == Restore);
        match Vec::from_iter(next.split(' '))[..] {
            [_, "service", "move", _, "--to", region, "--accept-loss"]
                if has_lost_data || has_stray || self.has_lone_snapshot() =>
            {
                // The person has made this side the primary.
                self.hosts[side_in(region)].server.is_stray = false;
                self.wish(Wish::AcceptLoss(region.into()));
            }
            ["on", "the", "host", "in", region, "start", ..] if has_lost_data || has_stray => {
                let server = &mut self.hosts[side_in(region.trim_end_matches(':'))].server;
                // A person who cannot start it, or has tried before, runs the command in the text.
                if server.lineage.is_some() && !std::mem::replace(&mut self.ledger.has_started_by_hand, true)
                {
                    server.start(self.setting);
                } else {
                    let text = self.decisions[0].question.clone().expect("a question").text;
                    self.answer(text.rsplit('`').nth(1).expect("a command"));
                }
            }
            [_, "service", "discard", _, region, ..] if has_stray || has_lost_data || is_restored => {
                self.wish(Wish::Discard(region.into()));
            }
            [_, "service", "set", _, _, "active", ..] if is_restored => {
                let has_data = |side: &usize| {
                    let server = &self.hosts[*side].server;
                    (
                        server.lineage.is_some(),
                        server.log.iter().rfind(|one| !one.is_stray).map(|one| one.at_ms),
                        server.role(self.now_ms) == Role::Primary,
                    )
                };
                let side = self.members().max_by_key(has_data).expect("a side");
                (self.ledger.has_accepted_loss, self.hosts[side].server.is_stray) = (true, false);
                let (request, region) = (self.request(), REGIONS[side].into());
                self.propose(Command::SetService {
                    request,
                    service: "shop".into(),
                    region,
                    active: true,
                    reason: "it has the data".into(),
                });
            }
            [_, "service", "restart", ..] if self.story.len() > 1 => {
                self.wish(Wish::CancelRestart);
            }
            ["apply", ..] if is_restored => {
                let permit = self
                    .state
                    .trusted_lease("shop")
                    .and_then(|lease| lease.foreign_permit())
                    .expect("a permit");
                let sides = Vec::from_iter(permit.names().map(|region| side_in(region)));
                self.sides().for_each(|side| self.hosts[side].is_removed = !sides.contains(&side));
                self.register_database();
            }
            _ => self.require(false, Harm::NeedlessQuestion(next.to_owned())),
        }
    }
}

impl Setting {
    /// Whether `status` has the position of a stopped server.
    pub(crate) fn reads_files(self) -> bool {
        !matches!(self, Setting::WithApplication | Setting::Guarded)
    }
    pub(crate) const ALL: [Setting; 8] = [
        Setting::Database,
        Setting::WithApplication,
        Setting::Synchronous,
        Setting::WithCanary,
        Setting::Three,
        Setting::SynchronousThree,
        Setting::Guarded,
        Setting::WithPooler,
    ];

    pub(crate) fn sides(self) -> usize {
        if matches!(self, Setting::Three | Setting::SynchronousThree | Setting::ThreeWithRescue) {
            3
        } else {
            2
        }
    }

    /// A primary that Baton has stopped comes up as a standby, as with the drivers.
    pub(crate) fn demotes_at_stop(self) -> bool {
        matches!(self, Setting::WithCanary | Setting::WithPooler | Setting::Three | Setting::Guarded)
    }

    pub(crate) fn has_canary(self) -> bool {
        matches!(self, Setting::WithCanary | Setting::WithPooler)
    }

    pub(crate) fn is_synchronous(self) -> bool {
        matches!(self, Setting::Synchronous | Setting::SynchronousThree)
    }
}
