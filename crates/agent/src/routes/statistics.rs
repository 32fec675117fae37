//! What HAProxy does with the agent's answers, by its own statistics. The names are those of `baton service connect`.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_drivers::haproxy::socket::Socket;
use tokio::time::Instant;

const SOCKET: &str = "/run/haproxy/admin.sock";
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// HAProxy gives a connection up after a second, so a waiting client causes an error at least that often.
const ERROR_LIFE: Duration = Duration::from_millis(1500);

/// The servers, by service and region.
#[derive(Default)]
pub(super) struct Statistics(BTreeMap<(String, String), Server>);

struct Server {
    name: String,
    status: String,
    errors: u64,
    sent_bytes: u64,
    /// The number of looks with new errors since the server has last sent anything, and the time of the last one.
    strikes: Option<(u32, Instant)>,
}

/// The text is empty if the agent cannot read the socket.
pub(super) async fn read() -> String {
    let ask = || Socket { address: SOCKET, timeout: ANSWER_TIMEOUT }.send("show stat -1 4 -1");
    tokio::task::spawn_blocking(ask).await.ok().and_then(Result::ok).unwrap_or_default()
}

impl Statistics {
    pub(super) fn after(&self, table: &str, now: Instant) -> Statistics {
        let mut rows = table.trim_start_matches("# ").lines().map(|line| line.split(','));
        let names = Vec::from_iter(rows.next().into_iter().flatten());
        let servers = rows.filter_map(|cells| {
            let row = BTreeMap::from_iter(names.iter().copied().zip(cells));
            let number = |name: &str| row.get(name).and_then(|text| text.parse().ok()).unwrap_or(0_u64);
            let (name, status) = ((*row.get("svname")?).to_owned(), (*row.get("status")?).to_owned());
            let key = ((*row.get("pxname")?).to_owned(), name.split('_').next()?.to_owned());
            let (errors, sent_bytes) = (number("econ") + number("wretr") + number("wredis"), number("bout"));
            let strikes = self.0.get(&key).filter(|last| last.sent_bytes == sent_bytes).and_then(|last| {
                let recent = last.strikes.filter(|(_, at)| now < *at + ERROR_LIFE);
                if errors > last.errors {
                    Some((recent.map_or(1, |(count, _)| count + 1), now))
                } else {
                    recent
                }
            });
            Some((key, Server { name, status, errors, sent_bytes, strikes }))
        });
        // Of the members of a side, only the leader passes its check.
        let mut servers = Vec::from_iter(servers);
        servers.sort_by_key(|(_, server)| server.status.starts_with("UP"));
        Statistics(servers.into_iter().collect())
    }

    /// Why HAProxy brings no client to a side that should get them.
    pub(super) fn fault(&self, service: &str, region: &str) -> Option<String> {
        let Server { name, status, strikes, .. } = self.0.get(&(service.to_owned(), region.to_owned()))?;
        if ["MAINT", "DOWN", "DRAIN"].iter().any(|word| status.starts_with(word)) {
            return Some(format!("HAProxy has the server {service}/{name} in the state {status}"));
        }
        let fails = strikes.is_some_and(|(count, _)| count > 1);
        fails.then(|| format!("HAProxy cannot connect to the server {service}/{name}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_fails_while_its_errors_grow_and_it_sends_nothing() {
        let (mut statistics, began) = (Statistics::default(), Instant::now());
        for (second, (row, expected)) in (0..).zip([
            ("no check,5,100", ""),
            ("no check,6,100", ""),
            ("no check,7,100", "cannot connect"),
            ("no check,8,200", ""),
            ("no check,9,200", ""),
            ("no check,10,200", "cannot connect"),
            ("no check,10,200", "cannot connect"),
            ("no check,10,200", ""),
            ("MAINT,10,200", "state MAINT"),
        ]) {
            let table = format!("# pxname,svname,status,econ,bout\nshop,east_10.0.1.7_5432,{row}\n");
            statistics = statistics.after(&table, began + Duration::from_secs(second));
            let fault = statistics.fault("shop", "east").unwrap_or_default();
            assert!(fault.contains(expected) && fault.is_empty() == expected.is_empty(), "{second}: {fault}");
        }
    }
}
