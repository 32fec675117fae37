//! The real core of a keeper, with a journal and a kernel.

use baton_lease::{Coverage, Gate, Keeper, KeeperId, Permit, Report, Status};

#[derive(Clone)]
pub(crate) struct KeeperHost {
    pub(crate) id: KeeperId,
    pub(crate) core: Keeper,
    pub(crate) runs: bool,
    pub(crate) gate: Gate,
    open_until_ms: u64,
}

impl KeeperHost {
    pub(crate) fn new(side: usize) -> KeeperHost {
        let region = crate::world::REGIONS[side].into();
        let id = KeeperId::new(region, "journal".into(), String::new(), format!("10.0.0.{side}:7005"));
        KeeperHost {
            core: Keeper::start(id.clone(), None, 0),
            id,
            runs: true,
            gate: Gate::Absent,
            open_until_ms: 0,
        }
    }

    pub(crate) fn start(&mut self, now_ms: u64, has_booted: bool) {
        (self.core, self.runs) = (Keeper::start(self.id.clone(), self.core.permit().cloned(), now_ms), true);
        if has_booted {
            self.gate = self.core.gate_after_boot();
        }
    }

    pub(crate) fn is_open(&self, now_ms: u64) -> bool {
        self.gate != Gate::Closed && (self.gate != Gate::Timed || now_ms < self.open_until_ms)
    }

    pub(crate) fn request(&self, is_listening: bool, now_ms: u64) -> Report {
        let mut host = Status::default();
        (host.is_open, host.is_listening, host.coverage) =
            (self.is_open(now_ms), is_listening, Coverage::Complete);
        host.protected = vec![([0, 0, 0, 0], 7000).into()];
        self.core.report(host, now_ms)
    }

    /// Follows an answer to a request whose timer had this length.
    pub(crate) fn obey(&mut self, permit: Permit, timer_ms: Option<u64>, now_ms: u64) {
        if let Some(gate) = self.core.judge(&permit, timer_ms, self.gate) {
            (self.gate, self.open_until_ms) = (gate, now_ms + timer_ms.unwrap_or(0));
            self.core.adopt(permit);
        }
    }
}
