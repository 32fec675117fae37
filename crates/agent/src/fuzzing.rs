//! Entry points for the fuzzer: they pass external bytes to the code that reads them. Built for the fuzzer only.

use std::collections::BTreeSet;

use baton_api::{Message, ToAgent};

use crate::attempt::{Assignment, Report};
use crate::attempt_dir::SupervisorIdentity;
use crate::journal::{self, Facts};
use crate::keeper;
use crate::lease::Deadline;
use crate::ledger::{Decision, Event, Ledger};
use crate::routes::Routes;
use crate::session::{self, from_wire};
pub use baton_drivers::haproxy::receive_from_balancer;

/// Decodes consecutive messages of a leader and applies them. Checks that a step which is not idempotent starts only
/// after its Begin was accepted.
pub fn receive_from_leader(mut bytes: &[u8]) {
    let mut ledger = Ledger::restore(Facts::default(), 2, "boot");
    let mut begun = BTreeSet::new();
    ledger.apply(Event::Connected, 0);
    ledger.apply(Event::Renewed { until_ns: u64::MAX }, 0);
    for now_ns in 1.. {
        let Ok(message) = ToAgent::decode_length_delimited(&mut bytes) else { return };
        let Ok(session::Message::Event(event)) = from_wire(message) else { continue };
        if let Event::BeginAnswered { key, begun: true, .. } = &event {
            begun.insert(key.clone());
        }
        let mut waiting = ledger.apply(event, now_ns);
        while let Some(decision) = waiting.pop() {
            match decision {
                Decision::Journal { token, .. } => {
                    waiting.extend(ledger.apply(Event::Durable(token), now_ns));
                }
                Decision::Start(started) if !started.idempotent && !started.probe => {
                    assert!(begun.contains(&started.key), "{} was started unasked", started.key);
                }
                _ => {}
            }
        }
    }
}

/// Reads the bytes as each of this crate's records, and as a journal.
pub fn records(bytes: &[u8]) {
    use baton_storage::fuzzing::read;
    read::<Assignment>(bytes);
    read::<Report>(bytes);
    read::<SupervisorIdentity>(bytes);
    read::<Deadline>(bytes);
    read::<Routes>(bytes);
    read::<keeper::journal::Journal>(bytes);
    journal::read_bytes(bytes);
}
