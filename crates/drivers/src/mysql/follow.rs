//! The verb `follow`. While it runs, the side cannot take over, so it ends when the primary is gone.
//!
//! | step | file |
//! |---|---|
//! | decide about the transactions that the primary lacks, and save them | `surplus` |
//! | point the channel at the primary, and wait until it works | `channel` |
//! | replace the data, and clean up after an attempt that was ended | `clone` |

mod channel;
pub(super) mod clone;
pub(super) mod surplus;

use anyhow::{Result, bail, ensure};

use self::channel::Replication;
pub(super) use self::clone::clean_up;
use self::surplus::Surplus;
use super::clients;
use super::examine::{require_first_setup, require_setup};
use super::gtid::Gtids;
use super::launcher::Launcher;
use super::ledger::Ledger;
use super::login::Login;
use super::session::Session;
use super::side::Side;
use super::state::{State, Thread};
use super::switch::demote;
use super::synchronous::commit_alone;
use crate::exit::refuse;
use crate::host::daemon::Daemon;
use crate::progress::Progress;
use crate::rescue;
use crate::runtime::wait_until;

/// Stopping the applier can take as long as its transaction.
const PATIENCE_S: u64 = 60;

/// The two servers of a `follow`.
struct Pair<'a> {
    side: &'a Side,
    launcher: Launcher<'a>,
    own: Session,
    primary: Session,
}

pub(super) fn follow(side: &Side) -> Result<()> {
    let mut primary = Session::remote(side, &side.values.primary()?)?;
    ensure!(State::read(&mut primary)?.is_writer(), "the primary has no lineage yet");
    let launcher = Launcher::find(side)?;
    let _lock = rescue::lock(launcher.data())?;
    launcher.create_if_empty()?;
    launcher.start()?;
    let pair = &mut Pair { side, launcher, own: Session::local(side)?.waiting(PATIENCE_S), primary };
    for name in ["server_id", "server_uuid"] {
        if pair.own.get(&format!("@@{name}"))? == pair.primary.get(&format!("@@{name}"))? {
            refuse!("this server has the {name} of the primary; give it its own");
        }
    }
    require_first_setup(side, &mut pair.own)?;
    let (own, ledger) = pair.observe()?;
    // A server without a channel is a former primary, or has an unfinished clone.
    let is_copy = own.receiver != Thread::Missing && !own.is_primary();
    if is_copy {
        commit_alone(&mut pair.own)?
    } else {
        demote(&mut pair.own)?
    }
    require_setup(side, &mut pair.own)?;
    if is_copy && ledger.errant(&own).is_empty() && channel::resume(pair, &own)? {
        return Ok(());
    }
    pair.await_backup()?;
    pair.own.run("SET PERSIST super_read_only = ON")?;
    if own.receiver != Thread::Missing {
        pair.own.stop_replica()?;
    }
    rejoin(pair)
}

/// For a server that takes no more transactions.
fn rejoin(pair: &mut Pair<'_>) -> Result<()> {
    let (own, mut ledger) = pair.observe()?;
    let primary = State::read(&mut pair.primary)?;
    // A former primary may have logged a `FLUSH` after its last write.
    let unshared = Surplus::of(&own, &ledger, &primary).transactions.of_server(&own.uuid);
    pair.classify(&mut ledger, &unshared)?;
    let mut surplus = Surplus::of(&own, &ledger, &primary);
    let logins = Login::candidates(pair.side, &mut pair.own, &mut pair.primary)?;
    // A clone removes the channel.
    if Login::recorded(&mut pair.primary)?.is_none() {
        logins[0].record(pair.side, &mut pair.primary);
    }
    let cause = if own.promotion.lineage.is_empty() && own.receiver == Thread::Missing {
        "it has none".to_owned()
    } else if !surplus.is_empty() {
        "it has transactions that the primary lacks".to_owned()
    } else {
        if !ledger.errant(&own).is_empty() {
            // The primary has received these since, so they are errant no longer.
            pair.primary.run(&format!("UPDATE baton.lineage SET base = '{}'", primary.executed))?;
        }
        match channel::connect(pair, &logins)? {
            Replication::Works => return Ok(()),
            Replication::NeedsClone { code, text } => {
                surplus.note_failure(code);
                format!("its replication fails: {text}")
            }
        }
    };
    let saved = surplus.secure(pair, &ledger)?;
    println!("this side is cloned, because {cause}");
    clone::clone(pair, saved)?;
    match channel::connect(pair, &logins)? {
        Replication::Works => Ok(()),
        Replication::NeedsClone { text, .. } => bail!("the clone cannot replicate: {text}"),
    }
}

impl Pair<'_> {
    fn observe(&mut self) -> Result<(State, Ledger)> {
        let (state, mut ledger, _) = Ledger::observe(&mut self.own)?;
        self.classify(&mut ledger, &state.own_transactions())?;
        Ok((state, ledger))
    }

    fn classify(&mut self, ledger: &mut Ledger, transactions: &Gtids) -> Result<()> {
        wait_until(|| {
            self.primary.run("DO 0")?;
            ledger.classify(&mut self.own, transactions)
        })
    }

    fn await_backup(&mut self) -> Result<()> {
        let mut progress = Progress::begin("comparing the servers", None);
        wait_until(|| {
            self.primary.run("DO 0")?;
            let state = State::read(&mut self.own)?;
            let backup = clients::backup(&mut self.own, &state)?;
            Ok(backup
                .inspect(|id| progress.report(0, &format!("waiting for the backup in the session {id}")))
                .is_none())
        })
    }
}
