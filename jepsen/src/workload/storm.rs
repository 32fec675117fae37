//! Many short runs, and sometimes one with a wide fan-out. Each is requested twice at once under the same request id,
//! and must become one run.

use std::time::Duration;

use super::session::graceful_start;
use super::{Session, WorkloadContext, plan};

/// Items of the wide run. Most of them wait while leaders die.
const ITEMS: usize = 100;
/// After so many short runs, there is a wide one.
const SHORT: usize = 30;

/// One step that must not be repeated, and one that does nothing; and many steps that must not be repeated.
pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let command = world.command("effect", "N", 0, &[]);
    let steps = [
        format!("{{name: only, region: east, idempotent: false, command: {command}}}"),
        "{name: after, needs: [only], noop: {}}".to_owned(),
    ];
    let items: Vec<_> = (0..ITEMS).map(|item| format!("i{item}")).collect();
    let wide = format!(
        "{{name: all, region: west, idempotent: false, command: {command}, forEach: [{}]}}",
        items.join(", ")
    );
    vec![plan("storm", "", &steps), plan("wide", "  onFailure: continue\n", &[wide])]
}

pub(crate) async fn client(mut session: Session) {
    let mut twin = Session::new(session.world.clone(), session.random.fork(), session.number);
    for number in 1.. {
        if session.is_over() {
            return;
        }
        let origin = session.origin();
        let start = graceful_start(if number % SHORT == 0 { "wide" } else { "storm" });
        futures::future::join(session.start(&start, &origin), twin.start(&start, &origin)).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
