//! The verb `status` of a watched service. It only reads, so its lineage is the `server_uuid` of the primary.

use anyhow::Result;

use super::promotion::Promotion;
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use super::status::{UNAPPLIED, or_absent};
use super::synchronous::Commits;
use crate::call::Outputs;

pub(super) fn status(side: &Side) -> Result<Outputs> {
    or_absent(side, Session::local(side).and_then(|mut session| of_running(side, &mut session)))
}

fn of_running(side: &Side, session: &mut Session) -> Result<Outputs> {
    let state = State::parse(Promotion::default(), &session.row(include_str!("state.sql"))?)?;
    let (role, writer, of_role) = match state.is_primary() {
        true => ("primary", &state.uuid, Commits::read(side, session)?.outputs()),
        false if state.source.is_empty() => ("standby", &state.uuid, Vec::new()),
        false => ("standby", &state.source, vec![("unapplied", session.column(UNAPPLIED)?.concat())]),
    };
    let outputs = vec![
        ("role", role.to_owned()),
        ("lineage", writer.clone()),
        ("position", state.available_transactions().of_server(writer).count().to_string()),
        ("follows", (state.receiver == Thread::Running && state.applier == Thread::Running).to_string()),
    ];
    Ok([outputs, of_role].concat())
}
