//! Carries out the decisions about one service: in the kernel first, and then in the journal.

mod clones;
mod follower;

use anyhow::{Context, bail};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::SystemTime;

use baton_lease::{
    Answers, Coverage, Fault, Gate, Grant, HEARD_TIMEOUT_MS, Keeper, KeeperId, Permit, Processes,
    RENEW_INTERVAL_MS, Report, Status, region_of,
};
use baton_plan::duration::describe;
use baton_storage::log::random_id;

use super::gaps::Gaps;
use super::journal::{Files, Journal};
use super::lapses::Lapses;
use super::origin::Origin;
use super::replica::Replica;
use super::table::{SLOTS, Setting, TIMERS, Table};
use super::{Config, explain_kernel_error, now_ms};
use crate::os::connections::Connection;

/// A timer that was started for a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Timer {
    slot: u8,
    began_ms: u64,
    lasts_ms: u64,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Source {
    Leader,
    /// As many of the other keepers as the permit needs.
    Peers,
}

/// A service on this host.
pub(super) struct Side {
    service: String,
    pub(super) keeper: Keeper,
    /// Where its server should listen, by `--protect` and by the cluster.
    ports: Vec<SocketAddr>,
    /// The port in the file of a managed service. Any other may be that of a pooler, whose restart is no outage.
    server_port: Option<u16>,
    /// A watched side has neither a table nor files, so it can change nothing.
    table: Option<Table>,
    files: Option<Arc<Files>>,
    protected: Vec<SocketAddr>,
    journal: Journal,
    origin: Origin,
    /// Why the journal cannot be written.
    write_error: Option<String>,
    coverage: Coverage,
    setting: Setting,
    /// By slot.
    timers: [Option<Timer>; TIMERS as usize],
    started_ms: u64,
    /// When each source last answered.
    answered_ms: [Option<u64>; 2],
    /// When the keeper of each other region last answered.
    peers_ms: BTreeMap<String, u64>,
    /// The last request of each other keeper that it has answered, and when.
    requests: BTreeMap<String, (u64, Report)>,
    processes: Processes,
    /// Tells this process from one with a copy of its journal.
    process: u64,
    /// The side has been closed since this process started.
    is_new: bool,
    /// From when until when a source has refused it, because that hears such a process.
    contested_ms: Option<(u64, u64)>,
    replica: Replica,
    /// Since when it has not seen the role of a server that listens.
    hidden_ms: Option<u64>,
    pub(super) lapses: Lapses,
    gaps: Gaps,
}

impl Side {
    /// Reads the journal, and adopts the kernel's table with its timers. `id` lacks the journal.
    pub(super) fn start(
        mut id: KeeperId,
        service: &str,
        ports: Vec<SocketAddr>,
        config: &Config,
    ) -> anyhow::Result<Side> {
        let files = Arc::new(Files::of(&config.data_dir, service));
        let stored = files.read()?;
        let mut journal = match stored.clone() {
            Some(journal) if journal.region == id.region => journal,
            // An enrolled keeper keeps its name in the lease, which may be that of a member.
            Some(journal) if journal.is_enrolled() && region_of(&journal.region) == region_of(&id.region) => {
                journal
            }
            Some(Journal { region, permit: Some(_), .. }) if region_of(&region) != region_of(&id.region) => {
                bail!(
                    "{} has the journal of {service} in {region}; correct --region or --data-dir",
                    config.data_dir.display()
                )
            }
            _ => Journal { id: random_id()?, region: id.region.clone(), ..Journal::default() },
        };
        // A mistyped port must not open the real one.
        let is_enrolled = journal.is_enrolled();
        let forgotten = config.forgotten.get(service).map_or(&[][..], Vec::as_slice);
        journal.protected.retain(|port| is_enrolled && !forgotten.contains(port));
        journal.served.retain(|port| journal.protected.contains(port));
        journal.protected.extend(&ports);
        let mut table = Table::open(service, &id.region, Vec::from_iter(journal.protected.clone()))
            .map_err(explain_kernel_error)?;
        table.probe_kernel().map_err(explain_kernel_error)?;
        if stored.as_ref() != Some(&journal) {
            files.write(&journal)?;
        }
        // Whoever left it has given up.
        files.take_request();
        (id.journal, id.region) = (journal.id.clone(), journal.region.clone());
        let origin = Origin::continued(files.read_origin(), &id, journal.permit.as_ref(), &config.data_dir);
        files.write_origin(&origin);
        let keeper = Keeper::start(id, journal.permit.clone(), now_ms());
        let setting = Some(table.read()?)
            .filter(|(gate, _)| *gate != Gate::Absent)
            .unwrap_or((keeper.gate_after_boot(), None));
        if setting.0 != Gate::Absent {
            let advice = "stop the other keeper of it on this host, or delete a table that a saved firewall has loaded";
            table
                .install(setting, None)
                .with_context(|| format!("cannot adopt the nftables table of {service}; {advice}"))?;
        }
        tracing::info!(service, gate = ?setting.0, ports = ?journal.protected, "protects");
        let (lapses, is_open) = (files.read_lapses().unwrap_or_default(), table.is_open().unwrap_or(true));
        let replica = files.read_replica().unwrap_or(Replica::Unseen);
        let (table, files) = (Some(table), Some(files));
        let mut side = Side {
            table,
            files,
            origin,
            setting,
            lapses,
            replica,
            process: SystemTime::UNIX_EPOCH.elapsed()?.as_nanos().try_into()?,
            is_new: setting.0 == Gate::Closed,
            ..Side::of(service, keeper, ports, journal)
        };
        // The file may lack the last renewals, so the kernel decides whether a lapse has begun.
        if is_open {
            side.lapses.note_gate(false, side.closing_ms(), now_ms());
        }
        Ok(side)
    }

    /// A side that follows its lease only in memory. Its keeper is the same one after a restart.
    pub(super) fn watch(mut id: KeeperId, lease: &str, ports: Vec<SocketAddr>) -> Side {
        tracing::info!(lease, ?ports, "watches");
        id.journal = "watch".to_owned();
        let journal = Journal {
            region: id.region.clone(),
            protected: ports.iter().copied().collect(),
            ..Journal::default()
        };
        Side::of(lease, Keeper::start(id, None, now_ms()), ports, journal)
    }

    fn of(service: &str, keeper: Keeper, ports: Vec<SocketAddr>, journal: Journal) -> Side {
        Side {
            service: service.to_owned(),
            keeper,
            ports,
            server_port: None,
            table: None,
            files: None,
            protected: Vec::from_iter(journal.protected.clone()),
            journal,
            origin: Origin::default(),
            write_error: None,
            coverage: Coverage::Unknown,
            setting: (Gate::Absent, None),
            timers: Default::default(),
            started_ms: now_ms(),
            answered_ms: [None; 2],
            peers_ms: BTreeMap::new(),
            requests: BTreeMap::new(),
            processes: Processes::default(),
            process: 0,
            is_new: false,
            contested_ms: None,
            replica: Replica::Unseen,
            hidden_ms: None,
            lapses: Lapses::default(),
            gaps: Gaps::default(),
        }
    }

    /// Whether the kernel follows its lease.
    pub(super) fn is_enforced(&self) -> bool {
        self.table.is_some()
    }

    /// The table, while the kernel has it.
    fn installed(&mut self) -> Option<&mut Table> {
        self.table.as_mut().filter(|_| self.setting.0 != Gate::Absent)
    }

    pub(super) fn is_enrolled(&self) -> bool {
        self.is_enforced() && self.journal.is_enrolled()
    }

    /// Expects the server at `ports`, and protects the `further` ones too. The journal comes first, so that a boot forgets no port.
    pub(super) fn learn(
        &mut self,
        ports: Vec<SocketAddr>,
        server_port: Option<u16>,
        further: &[SocketAddr],
    ) -> anyhow::Result<()> {
        let mut journal = self.journal.clone();
        if !self.is_enrolled() && ports != self.ports {
            (journal.protected, journal.served) = Default::default();
        }
        journal.protected.extend(ports.iter().chain(further));
        if !journal.protected.iter().eq(&self.protected) {
            self.store(journal)?;
            let new = Vec::from_iter(self.journal.protected.clone());
            if let Some(table) = &mut self.table {
                let old = std::mem::replace(&mut table.protected, new.clone());
                if self.setting.0 != Gate::Absent {
                    table.install(self.setting, None).inspect_err(|_| table.protected = old)?;
                }
                tracing::info!(service = self.service, ports = ?new, "protects");
            }
            self.protected = new;
        }
        self.server_port = server_port.filter(|own| ports.iter().any(|port| port.port() == *own));
        self.ports = ports;
        Ok(())
    }

    /// The timer that the gate reads, unless an earlier process started it.
    fn timer(&self) -> Option<Timer> {
        self.timers[usize::from(self.setting.1?)]
    }

    /// When a timed gate closes at the latest.
    fn closing_ms(&self) -> Option<u64> {
        let adopted_ms = self.started_ms + self.keeper.timer_ms().unwrap_or(0);
        self.setting.1.map(|_| self.timer().map_or(adopted_ms, |timer| timer.began_ms + timer.lasts_ms))
    }

    /// For how long a timed gate stays open at most.
    pub(super) fn left_ms(&self) -> Option<u64> {
        Some(self.closing_ms()?.saturating_sub(now_ms()))
    }

    pub(super) fn is_open(&self) -> bool {
        self.setting.0 != Gate::Closed && self.left_ms() != Some(0)
    }

    /// Whether its server is gone, while it holds a permit that another side could take over.
    pub(super) fn awaits_successor(&self, unserved: &BTreeSet<SocketAddr>) -> bool {
        self.keeper.is_relied_on()
            && self.is_enforced()
            && self.has_newest_log()
            && !is_served(&self.journal.served, unserved)
    }

    /// Says what becomes of the ports if the keeper ends while a timed permit relies on it.
    pub(super) fn warn_of_closing(&self) {
        let Some(permit) = self.keeper.permit().filter(|_| self.is_enforced() && self.keeper.is_relied_on())
        else {
            return;
        };
        let (service, ports) = (&self.service, Vec::from_iter(self.protected.iter().map(SocketAddr::port)));
        match self.left_ms() {
            Some(ms) => tracing::warn!(
                service,
                "no leader has kept the lease from expiring, so the ports {ports:?} are fenced in {}; start this keeper again",
                describe(ms)
            ),
            None => tracing::warn!(
                service,
                "the primary in {} depends on this keeper while no leader answers, so its ports may be fenced; start this keeper again",
                region_of(&permit.keepers[permit.holder].region)
            ),
        }
    }

    /// Whether the leader may be waiting for its confirmation that the permit has ended.
    pub(super) fn is_revoked(&self) -> bool {
        self.keeper.permit().is_some_and(|permit| permit.grant == Grant::Revoked)
    }

    /// Whether a source has answered lately.
    pub(super) fn hears(&self, source: Source) -> bool {
        self.answered_ms[source as usize].is_some_and(|at_ms| now_ms() < at_ms + HEARD_TIMEOUT_MS)
    }

    /// Whether the leader has left the last request of an enrolled keeper unanswered.
    pub(super) fn misses_leader(&self) -> bool {
        let answered_ms = self.answered_ms[Source::Leader as usize];
        self.keeper.peers().next().is_some()
            && answered_ms.is_none_or(|at_ms| now_ms() > at_ms + RENEW_INTERVAL_MS * 3 / 2)
    }

    /// Installs the table again if a reload of the firewall has deleted it.
    pub(super) fn repair(&mut self) -> anyhow::Result<()> {
        let (kept, left_ms) = (self.timer(), self.left_ms());
        if let Some(table) =
            self.table.as_mut().filter(|table| table.can_be_flushed() && self.setting.0 != Gate::Absent)
            && !table.has(self.setting)?
        {
            tracing::warn!(service = self.service, "another program has changed the rules");
            self.timers.iter_mut().for_each(|timer| *timer = timer.filter(|timer| Some(*timer) == kept));
            table.install(self.setting, Some(kept.and(left_ms).unwrap_or(0)))?;
        }
        Ok(())
    }

    /// Starts the timer for the next request, in the slot that has been free for longest.
    pub(super) fn start_timer(&mut self) -> anyhow::Result<Option<Timer>> {
        let free = SLOTS.filter(|slot| Some(*slot) != self.setting.1);
        let slot = free.min_by_key(|slot| self.timers[usize::from(*slot)].map(|timer| timer.began_ms));
        let Some((slot, lasts_ms)) = slot.zip(self.keeper.timer_ms()) else { return Ok(None) };
        if self.setting.0 == Gate::Absent {
            self.set((Gate::Open, None))?;
        }
        let timer = Timer { slot, began_ms: now_ms(), lasts_ms };
        self.installed().map(|table| table.start_timer(slot, lasts_ms)).transpose()?;
        self.timers[usize::from(slot)] = Some(timer);
        Ok(Some(timer))
    }

    pub(super) fn protected(&self) -> &[SocketAddr] {
        &self.protected
    }

    /// The ports at which it expects a server.
    pub(super) fn watched(&self) -> BTreeSet<SocketAddr> {
        self.ports.iter().chain(&self.journal.served).copied().collect()
    }

    /// True if it is news.
    pub(super) fn note_coverage(&mut self, coverage: Coverage) -> bool {
        let is_new = std::mem::replace(&mut self.coverage, coverage) != coverage;
        if is_new && coverage.has_gap() {
            tracing::warn!(
                service = self.service,
                ?coverage,
                "clients can reach the server past the protected ports"
            );
        }
        is_new
    }

    /// Whether this side has the permit or had it last, so that its copies may lack something.
    pub(super) fn has_newest_log(&self) -> bool {
        let holder = self.keeper.permit().and_then(|permit| permit.keepers.get(permit.holder));
        holder.is_some_and(|holder| region_of(&holder.region) == region_of(&self.journal.region))
    }

    pub(super) fn set_senders(&mut self, senders: &[Connection]) -> anyhow::Result<()> {
        Ok(self.installed().map_or(Ok(()), |table| table.set_senders(senders))?)
    }

    pub(super) fn files(&self) -> Option<Arc<Files>> {
        self.files.clone()
    }

    pub(super) fn note_write_error(&mut self, error: &io::Error) {
        self.write_error = Some(error.to_string());
    }

    /// Lets the ports in the flags replace the earlier ones once a server listens on them, so that a mistyped port causes no failover.
    /// Also finds out when a journal can be written again.
    pub(super) fn update_journal(&mut self, unserved: &BTreeSet<SocketAddr>) -> anyhow::Result<()> {
        let mut expected = self.ports.clone();
        expected.retain(|port| self.server_port.is_none_or(|own| port.port() == own));
        if self.journal.served != expected && is_served(&expected, unserved) {
            self.journal.served = expected;
        } else if self.write_error.is_none() {
            return Ok(());
        }
        Ok(self.store(self.journal.clone())?)
    }

    pub(super) fn report(&self, unserved: &BTreeSet<SocketAddr>, is_leaving: bool) -> Report {
        let mut host = Status::default();
        (host.is_open, host.is_listening, host.can_be_flushed) = (
            self.is_open(),
            is_served(&self.journal.served, unserved),
            self.table.as_ref().is_some_and(Table::can_be_flushed),
        );
        (host.protected, host.opening) = (self.ports.clone(), self.journal.opening.clone());
        (host.coverage, host.fault) = (self.coverage, self.write_error.clone().map(Fault::Journal));
        host.retained = self.protected().iter().filter(|port| !self.ports.contains(port)).copied().collect();
        let is_missed = |region: &String| {
            now_ms() > self.peers_ms.get(region).unwrap_or(&self.started_ms) + HEARD_TIMEOUT_MS
        };
        host.missed = self.keeper.peers().map(|peer| peer.region.clone()).filter(is_missed).collect();
        host.misses_peer = !host.missed.is_empty();
        (host.is_promoted, host.is_hidden) = (self.replica.is_promoted(), self.is_hidden());
        let mut report = self.keeper.report(host, now_ms());
        (report.process, report.is_new) = (self.process, self.is_new);
        report.note_answered(&self.heard());
        (report.lapses, report.gaps) = (self.lapses.report(now_ms()), self.gaps.report(now_ms()));
        // The permit of a server that has stopped must still be able to run out.
        report.is_leaving = is_leaving && (report.status.is_listening || !self.has_newest_log());
        report
    }

    /// As [`Side::accept`], once enough keepers have given this answer to the request.
    pub(super) fn accept_from_peer(
        &mut self,
        answers: &mut Answers,
        region: &str,
        permit: Permit,
        timer: Option<Timer>,
    ) -> anyhow::Result<bool> {
        self.peers_ms.insert(region.to_owned(), now_ms());
        Ok(self.keeper.count(answers, region, &permit, self.setting.0)
            && self.accept(Source::Peers, permit, timer)?)
    }

    /// Takes the answer to the request with this timer. True if the keeper has news for the leader, or needs another timer.
    pub(super) fn accept(
        &mut self,
        source: Source,
        permit: Permit,
        timer: Option<Timer>,
    ) -> anyhow::Result<bool> {
        let facts = |side: &Side| (side.keeper.clone(), side.is_open(), side.hears(source));
        let before = facts(self);
        self.answered_ms[source as usize] = Some(now_ms());
        if matches!(source, Source::Leader) {
            self.lapses.note_leader();
            self.replica = self.replica.after_leader();
        }
        self.follow(permit, timer)?;
        Ok(facts(self) != before)
    }

    /// Takes a permit that a coordinator has sent unasked.
    pub(super) fn take_notice(&mut self, permit: Permit) -> anyhow::Result<()> {
        if self.keeper.take_notice(&permit) { self.follow(permit, None) } else { Ok(()) }
    }

    fn follow(&mut self, permit: Permit, timer: Option<Timer>) -> anyhow::Result<()> {
        let is_later = self.keeper.permit().is_some_and(|own| own.number < permit.number);
        if is_later && self.is_enforced() && self.origin.is_replaced(self.keeper.id(), &permit) {
            self.give_way("a keeper with the same journal has replaced it")?;
        }
        // A later request may have restarted the slot.
        let timer = timer.filter(|timer| self.timers[usize::from(timer.slot)] == Some(*timer));
        let is_new = self.keeper.permit() != Some(&permit);
        let is_overtaken =
            !is_new && timer.zip(self.timer()).is_some_and(|(own, used)| own.began_ms < used.began_ms);
        let gate = self.keeper.judge(&permit, timer.map(|timer| timer.lasts_ms), self.setting.0);
        if let Some(gate) = gate.filter(|_| !is_overtaken) {
            let gate =
                if self.replica_danger().is_some() && self.follows_in(&permit) { Gate::Closed } else { gate };
            let setting = (gate, timer.filter(|_| gate == Gate::Timed).map(|timer| timer.slot));
            if let Some(used) = self.timer().filter(|_| setting != self.setting) {
                self.gaps.note_answer(used.began_ms, now_ms());
            }
            // The timers of another permit may be longer, so they must stop counting.
            let is_renewal = !is_new && self.setting.0 == Gate::Timed && self.left_ms() != Some(0);
            if is_renewal && setting.1.zip(self.installed()).is_some_and(|(slot, table)| table.choose(slot)) {
                self.setting = setting;
            }
            self.set(setting)?;
            if is_new {
                self.store(Journal { permit: Some(permit.clone()), ..self.journal.clone() })?;
                self.keeper.adopt(permit);
            }
        }
        Ok(())
    }

    fn store(&mut self, journal: Journal) -> io::Result<()> {
        self.files()
            .map(|files| files.write(&journal))
            .transpose()
            .inspect_err(|error| self.note_write_error(error))?;
        (self.journal, self.write_error) = (journal, None);
        Ok(())
    }

    fn set(&mut self, setting: Setting) -> anyhow::Result<()> {
        match (self.table.as_mut().filter(|_| self.setting != setting), self.setting.0, setting.0) {
            (None, ..) => {}
            (Some(table), _, Gate::Absent) => table.remove()?,
            (Some(table), Gate::Absent, _) => table.install(setting, None)?,
            (Some(table), ..) => table.set_gate(setting)?,
        }
        if self.is_enforced() && (self.setting.0 != setting.0 || self.left_ms() == Some(0)) {
            tracing::info!(service = self.service, was_open = self.is_open(), gate = ?setting.0, "the ports have changed");
        }
        self.setting = setting;
        self.is_new &= setting.0 == Gate::Closed;
        self.lapses.note_gate(self.is_open(), self.closing_ms(), now_ms());
        Ok(())
    }
}

fn is_served(ports: &[SocketAddr], unserved: &BTreeSet<SocketAddr>) -> bool {
    !ports.is_empty() && ports.iter().all(|port| !unserved.contains(port))
}
