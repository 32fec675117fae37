//! What can happen to a world. A fault lasts until its repair.

use baton_engine::Command;
use baton_engine::command::{Cause, Decision, MoveRequest};
use baton_engine::managed::{Role, Wish};
use baton_plan::managed::SERVER_NUMBERS;
use baton_plan::stored::NEWEST;

use crate::agent::Phase;
use crate::server::Server;
use crate::world::{REGIONS, Setting, World};

/// How long a server recovers after a bad crash. That is longer than a failover takes.
const RECOVERY_MS: u64 = 20_000;
const NOTICE_MS: u64 = 8000;
pub(crate) const EXAMINE_MS: u64 = 61_000;
const BOOT_MS: u64 = 2000;
/// How many commits an older disk has. It lacks more than the objective.
const OLD_COMMITS: usize = 8;

/// The number is a side.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Fault {
    PowerOff(usize),
    /// All hosts go off, and this one returns.
    Blackout(usize),
    /// All hosts but this one go off.
    LoseOthers(usize),
    /// Its copy stays a little behind.
    SlowDown(usize),
    /// A new file leaves the side out, until the repair.
    Remove(usize),
    Reboot(usize),
    /// No message leaves or reaches the host, apart from those of its clients.
    Cut(usize),
    Crash(usize),
    /// The server crashes, its unit starts it, and it recovers for a long time.
    CrashAndRecover(usize),
    /// The same, and it stays so until the repair.
    CrashAndStick(usize),
    /// Its unit starts a server that has all of its data.
    Supervisor(usize),
    /// The server crashes, and cannot start until the repair.
    Break(usize),
    /// All copies stay connected, and receive nothing. Like the next two, it only begins the stories of a rescue.
    StallCopies,
    DamageLog,
    PoisonLog,
    /// The replica stores rescued log, and never applies it.
    DropImports(usize),
    Hang(usize),
    /// A firewall blocks all clients of the side.
    Block(usize),
    /// One sender of the canary cannot reach the side.
    CutSender(usize),
    /// One sender is away for some seconds, and then begins anew.
    RestartSender,
    /// A receiver that is no side confirms the primary's commits, and the copy's stream stalls.
    /// The fault includes the time that the canary needs to notice it.
    ForeignReceiver,
    /// The servers refuse the canary, and serve all other clients.
    ChangePassword,
    /// The side of a replica gets a new host with an empty disk. Its old server lives, and goes on confirming commits.
    ReplaceHost(usize),
    EmptyDisk(usize),
    OlderDisk(usize),
    /// The same, and its unit starts it.
    OlderDiskAndRestart(usize),
    PromoteByHand(usize),
    /// Its next `promote` fails without an effect.
    RefusePromotion(usize),
    /// Its next `promote` works, and reports a failure.
    MisreportPromotion(usize),
    /// Its next `promote` reports the same progress until it is ended or repaired.
    StickPromotion(usize),
    /// A setting keeps the copy from taking over, and `examine` says so.
    Misconfigure(usize),
    /// Its verbs go on.
    KillAgent(usize),
    /// The verbs that have begun there act only after the repair.
    Stall(usize),
    KillKeeper(usize),
    Repair(usize),
    KillPooler,
    KillPoolerAgent,
    /// The pooler's settings no longer include Baton's file.
    DropInclude,
    /// The application's `route` fails.
    RefuseRoute,
    RepairEntryPoint,
    NewLeader,
    LoseQuorum,
    /// The coordinators return to their state before the first fault.
    Restore,
    Move(usize),
    AcceptLoss(usize),
    Cancel,
    Pause,
    /// Like `StallCopies`, these two only begin stories.
    Restart,
    /// `maintain` reports a success, and its host reboots a little later.
    Maintain,
}

impl Fault {
    pub(crate) fn all(setting: Setting) -> impl Iterator<Item = Fault> {
        use Fault::*;
        let of_side = [
            PowerOff,
            Blackout,
            LoseOthers,
            SlowDown,
            Remove,
            Reboot,
            Cut,
            Crash,
            CrashAndRecover,
            CrashAndStick,
            Supervisor,
            Hang,
            Block,
            CutSender,
            EmptyDisk,
            OlderDisk,
            OlderDiskAndRestart,
            PromoteByHand,
            RefusePromotion,
            MisreportPromotion,
            StickPromotion,
            Misconfigure,
            KillAgent,
            Stall,
            KillKeeper,
            Repair,
            Move,
            AcceptLoss,
            DropImports,
            ReplaceHost,
        ];
        let of_entry_points: &[Fault] = match setting {
            Setting::WithPooler => &[KillPooler, KillPoolerAgent, DropInclude, RepairEntryPoint],
            Setting::WithApplication => &[RefuseRoute, RepairEntryPoint],
            _ => &[],
        };
        of_side
            .into_iter()
            .flat_map(move |fault| (0..setting.sides()).map(fault))
            .chain([
                NewLeader,
                LoseQuorum,
                Restore,
                Cancel,
                Pause,
                ChangePassword,
                ForeignReceiver,
                RestartSender,
            ])
            .chain(of_entry_points.iter().copied())
    }
}

impl World {
    /// False if the fault is impossible now.
    pub(crate) fn strike(&mut self, fault: Fault) -> bool {
        use Fault::*;
        self.note(|| format!("FAULT {fault:?}"));
        let now_ms = self.now_ms;
        match fault {
            PowerOff(side) if !self.hosts[side].is_off => self.power_off(side),
            Reboot(side) if !self.hosts[side].is_off => {
                self.power_off(side);
                self.repair(side);
            }
            LoseOthers(_) | SlowDown(_) | Remove(_) if self.hosts.len() == 2 => return false,
            LoseOthers(side) if self.others(side).all(|other| !self.hosts[other].is_off) => {
                self.others(side).for_each(|other| self.power_off(other))
            }
            SlowDown(side) if !self.hosts[side].is_slow => self.hosts[side].is_slow = true,
            Remove(side) if self.has_quorum && self.members().count() > 2 => {
                self.hosts[side].is_removed = true;
                if !self.register_database() {
                    return false;
                }
                // A side that is added again is a new one, and gets a turn of its own in a restart.
                if !self.hosts[side].is_off {
                    self.hosts[side].maintained_ms.clear();
                }
            }
            // Nothing that a removed side does concerns Baton.
            PromoteByHand(side)
            | OlderDisk(side)
            | OlderDiskAndRestart(side)
            | Move(side)
            | AcceptLoss(side)
                if self.hosts[side].is_removed =>
            {
                return false;
            }
            Blackout(side) if self.sides().all(|other| self.are_linked([side, other])) => {
                self.sides().for_each(|side| self.power_off(side));
                self.wait(BOOT_MS);
                self.repair(side);
            }
            Cut(side) if !self.hosts[side].is_off && !self.hosts[side].is_cut => {
                self.hosts[side].is_cut = true
            }
            Crash(side) if self.hosts[side].server.runs => self.hosts[side].server.stop(),
            CrashAndRecover(side) if self.hosts[side].server.runs => {
                self.hosts[side].server.ready_ms = now_ms + RECOVERY_MS
            }
            Break(side) => {
                self.hosts[side].server.stop();
                self.hosts[side].server.is_broken = true;
            }
            StallCopies => self.others(0).for_each(|side| self.hosts[side].is_stalled = true),
            DamageLog => self.hosts[0].server.is_damaged = self.hosts[0].server.log.pop().is_some(),
            DropImports(side) if self.hosts[side].is_stalled && crate::sample::version() == NEWEST => {
                self.hosts[side].server.drops_imports = true
            }
            PoisonLog => self.hosts[0].server.is_poisonous = true,
            CrashAndStick(side) if matches!(self.story[..], [] | [(_, StallCopies)]) => {
                self.hosts[side].server.ready_ms = u64::MAX
            }
            Supervisor(side)
                if !self.hosts[side].is_off && !self.hosts[side].server.runs && !self.has_lost_data() =>
            {
                self.hosts[side].server.start(self.setting)
            }
            Hang(side) if self.hosts[side].server.runs && !self.hosts[side].server.hangs => {
                self.hosts[side].server.hangs = true
            }
            Block(_) | CutSender(_) | ChangePassword | RestartSender
                if self.setting != Setting::WithCanary =>
            {
                return false;
            }
            ForeignReceiver if self.setting == Setting::WithCanary && self.story.is_empty() => {
                self.hosts[0].server.has_foreign_receiver = true;
                self.wait(NOTICE_MS / 2);
                self.hosts[1].is_stalled = true;
                self.wait(NOTICE_MS);
            }
            ReplaceHost(side)
                if side > 0
                    && crate::sample::version() == NEWEST
                    && self.story.is_empty()
                    && self.setting.is_synchronous() =>
            {
                self.hosts[side].ghost = Some(self.variable(side, SERVER_NUMBERS));
                self.power_off(side);
                self.wait(NOTICE_MS);
                let host = &mut self.hosts[side];
                (host.server, host.agent.journal) = (Server::default(), 1);
                self.repair(side);
            }
            RestartSender => self.senders[0].restart(now_ms),
            Block(side) if !self.hosts[side].is_blocked => self.hosts[side].is_blocked = true,
            CutSender(side) if !self.senders[0].is_cut[side] => self.senders[0].is_cut[side] = true,
            ChangePassword if !self.refuses_canary => self.refuses_canary = true,
            // Nothing can notice a disk that changes between the last `status` and the verb.
            OlderDisk(side) | OlderDiskAndRestart(side) if self.has_run_for(side) => return false,
            EmptyDisk(side) if self.hosts.iter().all(|host| host.server.lineage.is_some()) => {
                self.hosts[side].server = Server::default()
            }
            OlderDisk(side) | OlderDiskAndRestart(side) if self.hosts[side].server.lineage.is_some() => {
                let service = self.state.managed("shop", self.now()).expect("a service");
                self.ledger.has_changed_before_start |=
                    service.role(REGIONS[side]) == Some(Role::Stopped) && service.has_all_data(REGIONS[side]);
                let server = &mut self.hosts[side].server;
                server.log.truncate(OLD_COMMITS);
                let runs = server.runs && fault == OlderDiskAndRestart(side);
                *server = Server {
                    runs,
                    is_stray: runs && side == 0,
                    log: server.log.clone(),
                    ..Server::first(side)
                };
            }
            PromoteByHand(side) if self.hosts[side].server.role(now_ms) == Role::Standby => {
                let record = self.state.managed("shop", self.now()).expect("a service").record;
                if record.is_promoting() && record.primary.as_deref() == Some(REGIONS[side]) {
                    self.judge_announcement(side);
                }
                let server = &mut self.hosts[side].server;
                (server.is_primary, server.is_stray, server.source, server.lineage) =
                    (true, true, None, Some(now_ms + 1));
            }
            Misconfigure(side) if side > 0 && self.story.is_empty() => {
                self.hosts[side].finding = "unfit limits they are too low";
                self.wait(EXAMINE_MS);
            }
            RefusePromotion(side) | MisreportPromotion(side) | StickPromotion(side)
                if self.hosts[side].flaw.is_none() =>
            {
                self.hosts[side].flaw = Some(fault)
            }
            KillAgent(side) if !self.hosts[side].agent.is_dead => self.hosts[side].agent.is_dead = true,
            Stall(side) if !self.hosts[side].agent.attempts.is_empty() => {
                self.hosts[side].agent.is_stalled = true
            }
            KillKeeper(side) if self.hosts[side].keeper.runs => self.hosts[side].keeper.runs = false,
            Repair(side) if !self.story.is_empty() => self.repair(side),
            KillPooler if let Some(pooler) = self.pooler.as_mut().filter(|own| !own.is_dead) => {
                pooler.is_dead = true
            }
            KillPoolerAgent if let Some(pooler) = self.pooler.as_mut().filter(|own| !own.is_agent_dead) => {
                pooler.is_agent_dead = true
            }
            DropInclude if let Some(pooler) = self.pooler.as_mut().filter(|own| !own.ignores_file) => {
                pooler.ignores_file = true
            }
            RefuseRoute if !self.refuses_route => self.refuses_route = true,
            RepairEntryPoint if !self.story.is_empty() => self.repair_entry_points(),
            NewLeader => self.elect(),
            _ if !self.has_quorum => return false,
            LoseQuorum => self.has_quorum = false,
            Restore => {
                self.state = self.backup.as_deref().expect("a backup").clone();
                self.propose(Command::BeginEpoch {
                    epoch: self.story.len() as u64 + 1,
                    cause: Cause::Restored,
                });
                self.elect();
                self.hosts.iter_mut().for_each(|host| host.agent.is_joined = false);
            }
            Move(side) => {
                let wanted = MoveRequest {
                    services: vec!["shop".into()],
                    from: None,
                    to: Some(REGIONS[side].into()),
                    is_home: false,
                    mode: None,
                };
                let before = self.state.runs.len();
                self.propose(Command::MoveServices {
                    request: self.request(),
                    wanted,
                    allowed_plans: None,
                    salt: now_ms.to_string(),
                });
                if self.state.runs.len() == before {
                    return false;
                }
            }
            AcceptLoss(side)
                if self.decisions[0].question.is_some()
                    && self.wish(Wish::AcceptLoss(REGIONS[side].into())) => {}
            Cancel => {
                let Some(run) = self.state.managed_move("shop").map(|(run, _)| run.to_owned()) else {
                    return false;
                };
                let decision = Decision::Cancel { undo: false };
                self.propose(Command::Decide {
                    request: self.request(),
                    run,
                    decision,
                    reason: "doubts".into(),
                    question: None,
                });
            }
            Restart | Maintain if self.wish(Wish::Restart { maintains: fault == Maintain }) => {}
            Pause if !self.is_paused("shop") && self.wish(Wish::Pause) => {}
            _ => return false,
        }
        self.story.push((now_ms, fault));
        true
    }

    fn has_run_for(&self, side: usize) -> bool {
        let service = self.state.managed("shop", self.now()).expect("a service");
        service.record.tasks.values().any(|task| task.side == REGIONS[side])
    }

    pub(crate) fn is_paused(&self, name: &str) -> bool {
        self.state.managed(name, self.now()).is_some_and(|service| service.record.pause.is_some())
    }

    pub(crate) fn wish(&mut self, wish: Wish) -> bool {
        self.ledger.has_consent |= matches!(wish, Wish::AcceptLoss(_) | Wish::Discard(_));
        self.ledger.has_accepted_loss |= matches!(wish, Wish::AcceptLoss(_));
        let (request, salt) = (self.request(), self.now_ms.to_string());
        self.propose(Command::Wish { request, service: "shop".into(), wish, reason: "a reason".into(), salt })
    }

    /// Carries out the reboot that `maintain` has asked for.
    pub(crate) fn reboot_if_due(&mut self, side: usize) {
        match self.hosts[side].maintained_ms.last().map(|at_ms| self.now_ms - at_ms) {
            Some(BOOT_MS) => {
                self.judge_verb(side, "reboot");
                self.power_off(side);
            }
            Some(RECOVERY_MS) => self.repair(side),
            _ => {}
        }
    }

    fn power_off(&mut self, side: usize) {
        let address = format!("10.0.0.{side}");
        let attempts = self.hosts.iter_mut().flat_map(|host| &mut host.agent.attempts);
        let copies = attempts.filter(|attempt| {
            attempt.verb == "follow"
                && attempt.phase == Phase::Begun
                && attempt.environment["BATON_PRIMARY_HOST"] == address
        });
        copies.for_each(|attempt| attempt.phase = Phase::Hanging);
        let host = &mut self.hosts[side];
        host.server.stop();
        host.agent.kill_attempts(|_| true);
        (host.is_off, host.agent.is_dead, host.keeper.runs, host.has_application) =
            (true, true, false, false);
    }

    /// Repairs the host and Baton's processes there. Only Baton starts a server.
    fn repair(&mut self, side: usize) {
        let host = &mut self.hosts[side];
        if !host.keeper.runs {
            host.keeper.start(self.now_ms, host.is_off);
        }
        if host.server.ready_ms == u64::MAX {
            host.server.ready_ms = 0;
        }
        (host.is_blocked, host.is_slow, self.senders[0].is_cut[side]) = (false, false, false);
        (host.server.has_foreign_receiver, host.is_stalled) = (false, false);
        (host.finding, host.server.is_broken) = ("", false);
        host.flaw.take_if(|flaw| *flaw == Fault::StickPromotion(side));
        host.agent.boots += u64::from(host.is_off);
        host.agent.is_joined &= !host.agent.is_dead;
        (host.is_off, host.is_cut, host.server.hangs, host.agent.is_dead, host.agent.is_stalled) =
            Default::default();
    }

    fn repair_entry_points(&mut self) {
        self.refuses_route = false;
        if let Some(pooler) = &mut self.pooler {
            (pooler.is_dead, pooler.is_agent_dead, pooler.ignores_file) = Default::default();
        }
    }

    /// Applies the file with all sides, if Baton has another. A restore can bring that back by itself.
    pub(crate) fn add_sides(&mut self) {
        let before = self.hosts.clone();
        self.hosts.iter_mut().for_each(|host| host.is_removed = false);
        let sides = self.state.managed("shop", self.now()).expect("a service").file.sides.len();
        if sides < self.hosts.len() && !self.register_database() {
            self.hosts = before;
        }
    }

    pub(crate) fn end_faults(&mut self) {
        self.note(|| "ALL FAULTS END".into());
        self.sides().for_each(|side| self.repair(side));
        self.refuses_canary = false;
        self.repair_entry_points();
        if !self.has_quorum {
            self.elect();
        }
        if self.is_paused("shop") {
            self.wish(Wish::Resume);
        }
    }
}
