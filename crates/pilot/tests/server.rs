//! A server with a log of commits, and the verbs that operate it.

use std::collections::BTreeMap;

use baton_engine::managed::Role;

use crate::world::Setting;

/// One acknowledged write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Commit {
    pub(crate) at_ms: u64,
    pub(crate) side: usize,
    /// The server took it in a role that Baton has not given it.
    pub(crate) is_stray: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Server {
    pub(crate) runs: bool,
    /// The role in its files.
    pub(crate) is_primary: bool,
    /// It was the primary, and has started as a standby.
    pub(crate) has_restarted: bool,
    /// `None`: its disk is empty.
    pub(crate) lineage: Option<u64>,
    pub(crate) log: Vec<Commit>,
    /// The side to which it is set up to connect.
    pub(crate) source: Option<usize>,
    pub(crate) streams: bool,
    /// Its commits wait for any one of these sides.
    pub(crate) awaits: Vec<usize>,
    /// The server numbers by which `synchronize` has named these sides.
    pub(crate) named_by: Option<String>,
    /// Its commits wait for a receiver that is no side, and `status` takes that for a copy.
    pub(crate) has_foreign_receiver: bool,
    pub(crate) hangs: bool,
    /// The age of the writes that it says it has not applied.
    pub(crate) unapplied_s: u32,
    pub(crate) listeners: u32,
    /// It cannot start.
    pub(crate) is_broken: bool,
    /// Its log has lost its last commit, which only `export` notices.
    pub(crate) is_damaged: bool,
    /// Its log crashes a copy that imports it.
    pub(crate) is_poisonous: bool,
    /// It stores rescued log, counts that in its position, and never applies it.
    pub(crate) drops_imports: bool,
    pub(crate) stored: usize,
    /// It is starting until this time.
    pub(crate) ready_ms: u64,
    /// Somebody else has promoted it, or started it without its newest data.
    pub(crate) is_stray: bool,
}

impl Server {
    /// East begins as the primary, and the others as its copies.
    pub(crate) fn first(side: usize) -> Server {
        Server {
            runs: true,
            is_primary: side == 0,
            source: (side != 0).then_some(0),
            lineage: Some(0),
            ..Server::default()
        }
    }

    pub(crate) fn role(&self, now_ms: u64) -> Role {
        match (self.runs, self.is_primary) {
            (false, _) => Role::Stopped,
            _ if now_ms < self.ready_ms => Role::Starting,
            (_, true) => Role::Primary,
            (_, false) => Role::Standby,
        }
    }

    pub(crate) fn start(&mut self, setting: Setting) {
        if self.is_primary && !self.runs && setting == Setting::Guarded {
            (self.is_primary, self.has_restarted) = (false, true);
        }
        self.runs = true;
    }

    pub(crate) fn stop(&mut self) {
        (self.runs, self.streams, self.hangs) = (false, false, false);
    }

    /// Takes the commits of a primary whose history continues its own.
    pub(crate) fn receive(&mut self, source: &Server, lag: usize) {
        let continues = self.log.last().is_none_or(|last| source.log.get(self.log.len() - 1) == Some(last));
        self.streams = continues;
        if self.streams {
            let end = source.log.len().saturating_sub(lag);
            self.log.extend(source.log.get(self.log.len()..end).unwrap_or_default());
            (self.lineage, self.has_restarted) = (source.lineage, false);
        }
    }

    /// The outputs with which a primary compares its log with one that was seen.
    pub(crate) fn compare_log(&self, seen: Option<String>) -> [(String, String); 2] {
        let checksum = |position: usize| Some(self.log.get(position.checked_sub(1)?)?.at_ms.to_string());
        let differs = || {
            let (position, sum) = seen.as_ref()?.split_once(':')?;
            Some(checksum(position.parse().ok()?)? != sum)
        };
        [
            ("checksum".into(), checksum(self.log.len()).unwrap_or_default()),
            ("rewritten".into(), (differs() == Some(true)).to_string()),
        ]
    }

    /// The outputs of `status`. `reads_files`: it has a position while it is stopped.
    pub(crate) fn status(&self, now_ms: u64, reads_files: bool) -> BTreeMap<String, String> {
        let role = self.role(now_ms);
        let mut outputs = vec![("role", role.word().to_owned()), ("follows", self.streams.to_string())];
        if let Some(lineage) = self.lineage.filter(|_| role != Role::Starting && (self.runs || reads_files)) {
            outputs.extend([
                ("position", self.log.len().max(self.stored).to_string()),
                ("lineage", lineage.to_string()),
            ]);
        }
        if self.has_restarted && role == Role::Standby {
            outputs.push(("rescuable", "none".into()));
        }
        if self.has_foreign_receiver && role == Role::Primary {
            outputs.push(("commits", "synchronous".into()));
        }
        outputs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}
