//! How a sentinel describes servers and other sentinels. Pure.

use super::reply::{Reply, text};
use super::view::{Address, Primary, State, View, sentinel_id};

/// Clients choose their commands by it.
pub(super) const VERSION: &str = "7.0.0";
/// A client can demand further sentinels. If the leader names none, the other coordinators stand for them.
const UNNAMED_SENTINELS: usize = 2;

/// Baton has no such measurements and settings, but clients may expect their fields. They are 0.
const OF_ALL: &str = "link-pending-commands link-refcount last-ping-sent last-ok-ping-reply last-ping-reply down-after-milliseconds";
const OF_PRIMARY: &str = "info-refresh role-reported-time config-epoch failover-timeout parallel-syncs";
const OF_REPLICA: &str = "info-refresh role-reported-time master-link-down-time slave-repl-offset";
const OF_SENTINEL: &str = "last-hello-message voted-leader-epoch";

/// The answer to `INFO`.
pub(super) fn describe(view: &View) -> String {
    let lines = view.primaries.iter().enumerate().map(|(index, (name, primary))| {
        let status = match primary.state {
            State::Up => "ok",
            State::SubjectivelyDown => "sdown",
            State::ObjectivelyDown => "odown",
        };
        format!(
            "master{index}:name={name},status={status},address={},slaves={},sentinels={}\r\n",
            primary.address.join(":"),
            primary.replicas.len(),
            primary.count_other_sentinels() + 1
        )
    });
    format!(
        "# Server\r\nredis_version:{VERSION}\r\nredis_mode:sentinel\r\n\r\n# Sentinel\r\nsentinel_masters:{}\r\nsentinel_tilt:0\r\n{}",
        view.primaries.len(),
        String::from_iter(lines)
    )
}

impl Primary {
    fn count_other_sentinels(&self) -> usize {
        self.sentinels.as_ref().map_or(UNNAMED_SENTINELS, |others| others.len())
    }

    pub(super) fn describe(&self, name: &str) -> Reply {
        let flags = match self.state {
            State::Up => "master",
            State::SubjectivelyDown => "s_down,master",
            State::ObjectivelyDown => "s_down,o_down,master",
        };
        let others = self.count_other_sentinels();
        let more = [
            ("role-reported", text("master")),
            ("num-slaves", text(self.replicas.len())),
            ("num-other-sentinels", text(others)),
            ("quorum", text(others.div_ceil(2) + 1)),
        ];
        instance([name, "", flags], &self.address, &more, OF_PRIMARY)
    }

    pub(super) fn describe_replicas(&self) -> Reply {
        let [host, port] = &self.address;
        let replicas = self.replicas.iter().map(|(address, &is_up)| {
            let (flags, link) = if is_up { ("slave", "ok") } else { ("s_down,slave", "err") };
            let more = [
                ("role-reported", text("slave")),
                ("master-link-status", text(link)),
                ("master-host", text(host)),
                ("master-port", text(port)),
                ("slave-priority", text(100)),
                ("replica-announced", text(1)),
            ];
            instance([&address.join(":"), "", flags], address, &more, OF_REPLICA)
        });
        Reply::List(replicas.collect())
    }

    pub(super) fn describe_sentinels(&self) -> Reply {
        let sentinels = self.sentinels.iter().flatten().map(|(address, &is_up)| {
            let (id, flags) = (sentinel_id(address), if is_up { "sentinel" } else { "s_down,sentinel" });
            instance([&id, &id, flags], address, &[("voted-leader", text("?"))], OF_SENTINEL)
        });
        Reply::List(sentinels.collect())
    }
}

fn instance(
    [name, id, flags]: [&str; 3],
    [host, port]: &Address,
    more: &[(&'static str, Reply)],
    zeros: &'static str,
) -> Reply {
    let fields = [("name", name), ("ip", host), ("port", port), ("runid", id), ("flags", flags)];
    let fields = fields.into_iter().map(|(name, value)| (name, text(value))).chain(more.iter().cloned());
    let zeros = OF_ALL.split(' ').chain(zeros.split(' ')).map(|name| (name, text(0)));
    Reply::Map(fields.chain(zeros).collect())
}
