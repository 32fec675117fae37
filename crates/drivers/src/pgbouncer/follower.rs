//! Leads a pooler to the primary while no order comes after a hold, or the notice of a promotion.

use std::time::Duration;

use anyhow::Result;
use rustix::time::{ClockId, clock_gettime};

use super::console::Console;
use super::record::Record;
use super::{included, lead};
use crate::call::{Address, Values};
use crate::host::owner::as_agent;
use crate::host::program;
use crate::postgres::{Reception, try_as_client};
use crate::runtime::holds_within;

/// After this long without an order, the coordinators count as gone.
const ORDER_TIMEOUT: Duration = Duration::from_secs(4);
/// The service may have been deleted meanwhile.
const MAX_LIFE: Duration = Duration::from_hours(24);

pub(super) fn boot_ms() -> u64 {
    Duration::try_from(clock_gettime(ClockId::Boottime))
        .map_or(0, |time| time.as_millis().try_into().unwrap_or(0))
}

pub(super) fn start(values: &Values) -> Result<()> {
    Console::enter(values)?;
    let mut record = Record::lock(values)?;
    record.follower = Some(program::detach("pgbouncer", "follow", values)?);
    record.save()
}

pub(super) fn follow(values: &Values) -> Result<()> {
    let console = Console::enter(values)?;
    let own = || {
        Record::lock(values).map(|record| Some(record).filter(|own| own.follower == Some(std::process::id())))
    };
    holds_within(ORDER_TIMEOUT, || Ok(matches!(own(), Ok(None))))?;
    let promoted = values.primary()?.to_string();
    let has_ended = || {
        let Some(present) = own()?.map(|record| record.server) else { return Ok(true) };
        let look =
            |server: &str| Address::parse(server).map_or(Reception::None, |own| try_as_client(values, &own));
        let Some(next) = choose(&present, &promoted, &values.list("servers"), look).and_then(Address::parse)
        else {
            return Ok(false);
        };
        // An order may have come during the look.
        let Some(mut record) = own()? else { return Ok(true) };
        let values = values.with_primary(&next);
        lead(&values, &console, &mut record, as_agent(|| included::point(&values)))?;
        anyhow::Ok(false)
    };
    holds_within(MAX_LIFE, || Ok(has_ended().unwrap_or(false))).map(drop)
}

/// A better server than the present one. Only the one under promotion need not prove that it takes writes.
fn choose<'a>(
    present: &str,
    promoted: &'a str,
    servers: &[&'a str],
    look: impl Fn(&str) -> Reception,
) -> Option<&'a str> {
    let now = look(present);
    if now == Reception::Writes {
        return None;
    }
    let mut others = Vec::from_iter(servers.iter().copied().filter(|server| *server != present));
    others.sort_by_key(|server| *server != promoted);
    others.into_iter().find(|server| match look(server) {
        Reception::Writes => true,
        Reception::Answers => *server == promoted && now == Reception::None,
        Reception::None => false,
    })
}

#[cfg(test)]
mod tests {
    use super::Reception::{Answers, None as Silent, Writes};
    use super::*;

    #[test]
    fn a_pooler_goes_to_the_server_that_takes_writes() {
        let servers = ["east", "west", "far"];
        for (present, seen, expected) in [
            ("east", [Silent, Answers, Answers], Some("west")),
            ("east", [Writes, Answers, Answers], None),
            ("east", [Answers, Answers, Answers], None),
            ("east", [Silent, Silent, Answers], None),
            ("east", [Answers, Writes, Answers], Some("west")),
            ("west", [Writes, Answers, Answers], Some("east")),
            ("west", [Answers, Writes, Answers], None),
            ("west", [Silent, Answers, Writes], Some("far")),
        ] {
            let look = |server: &str| seen[servers.iter().position(|own| *own == server).unwrap()];
            assert_eq!(choose(present, "west", &servers, look), expected, "{present} {seen:?}");
        }
    }
}
