//! Points the channel of a copy at the primary, and waits until it works.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::Pair;
use crate::mysql::connection::quote;
use crate::mysql::examine::is_disk_full;
use crate::mysql::login::Login;
use crate::mysql::state::{State, Thread};
use crate::mysql::{clients, ledger, synchronous};
use crate::progress::Progress;
use crate::runtime::sleep;

/// The primary no longer has the log that the copy asks for.
const LOG_IS_GONE: [u64; 2] = [1236, 13114];
/// A table or a disk is full, so a new copy would not help.
const NO_ROOM: [u64; 3] = [3, 1021, 1114];
const CONNECT_PATIENCE: Duration = Duration::from_secs(10);

pub(super) enum Replication {
    Works,
    /// The copy cannot go on from its data.
    NeedsClone {
        code: u64,
        text: String,
    },
}

/// The primary does not send its log. Another login may help.
#[derive(Debug, thiserror::Error)]
#[error("the replica cannot receive: {0}")]
struct Rejected(String);

/// Restarts a channel that already leads to the primary. That keeps the relay log, and disturbs no backup. `false` if it is not enough.
pub(super) fn resume(pair: &mut Pair<'_>, own: &State) -> Result<bool> {
    let primary = State::read(&mut pair.primary)?;
    if own.source != primary.uuid || own.promotion.lineage != primary.promotion.lineage || own.has_forgotten()
    {
        return Ok(false);
    }
    prepare(pair)?;
    let is_held = clients::backup(&mut pair.own, own)?.is_some();
    let mut restart = || {
        pair.own.control("STOP REPLICA IO_THREAD")?;
        pair.own.control(if is_held { "START REPLICA IO_THREAD" } else { "START REPLICA" })?;
        await_replication(pair)
    };
    Ok(matches!(restart(), Ok(Replication::Works)))
}

fn prepare(Pair { side, own, primary, .. }: &mut Pair<'_>) -> Result<()> {
    if side.values.has("synchronous") { synchronous::confirm(own, primary) } else { Ok(()) }
}

/// Sets the channel up anew, with the first of these logins that works.
pub(super) fn connect(pair: &mut Pair<'_>, logins: &[Login]) -> Result<Replication> {
    let (login, others) = logins.split_first().context("there is no login for replication")?;
    match connect_as(pair, login) {
        Err(error) if error.is::<Rejected>() && !others.is_empty() => {
            println!("the user {} does not work for replication: {error}", login.user);
            connect(pair, others)
        }
        result => result,
    }
}

fn connect_as(pair: &mut Pair<'_>, login: &Login) -> Result<Replication> {
    prepare(pair)?;
    let Pair { side, own, primary, .. } = pair;
    let (address, ca) = (side.values.primary()?, side.values.get("tls"));
    let has_tls =
        !primary.show("SHOW STATUS LIKE 'Ssl_server_not_after'")?.get("ssl_server_not_after").is_empty();
    let mut options = vec![
        ("SOURCE_HOST", quote(&address.host)),
        ("SOURCE_PORT", address.port.to_string()),
        ("SOURCE_USER", quote(&login.user)),
        ("SOURCE_PASSWORD", quote(&login.password)),
        // Newer servers would give up after ten seconds.
        ("SOURCE_RETRY_COUNT", "86400".to_owned()),
        ("SOURCE_SSL", u8::from(has_tls).to_string()),
    ];
    options.extend(
        ["SOURCE_AUTO_POSITION", "SOURCE_CONNECT_RETRY", "GET_SOURCE_PUBLIC_KEY"]
            .map(|name| (name, "1".to_owned())),
    );
    if !ca.is_empty() {
        options.extend([("SOURCE_SSL_CA", quote(ca)), ("SOURCE_SSL_VERIFY_SERVER_CERT", "1".to_owned())]);
    }
    let options =
        Vec::from_iter(options.iter().map(|(name, value)| format!("{} = {value}", own.translate(name))))
            .join(", ");
    own.run("SET GLOBAL super_read_only = ON")?;
    if State::read(own)?.receiver != Thread::Missing {
        own.stop_replica()?;
        own.control("RESET REPLICA")?;
    }
    let skipped = ledger::published(primary)?.shared_with(&primary.purged()?).minus(&own.executed()?);
    if !skipped.is_empty() {
        own.run(&format!("SET GLOBAL gtid_purged = '+{skipped}'"))?;
    }
    own.run(&format!("{} {options} FOR CHANNEL ''", own.translate("CHANGE REPLICATION SOURCE TO")))?;
    own.control("START REPLICA")?;
    await_replication(pair)
}

/// Waits until the copy receives, and has the lineage of the primary.
fn await_replication(Pair { own, primary, .. }: &mut Pair<'_>) -> Result<Replication> {
    const CATCHING_UP: &str = "applying the primary's transactions";
    let goal = primary.executed()?.minus(&own.executed()?);
    let (mut progress, mut connected) = (Progress::begin(CATCHING_UP, Some(goal.count())), Instant::now());
    loop {
        own.applies_within(&goal, 1)?;
        let (state, wanted) = (State::read(own)?, State::read(primary)?.promotion.lineage);
        let applied = goal.shared_with(&state.executed).count();
        // A long transaction may still fail. A backup may keep the applier stopped.
        let gets_on = applied > 0 || goal.is_empty() || state.applier == Thread::Stopped;
        match (state.receiver, state.applier) {
            (_, Thread::Failed { code, text, .. })
                if NO_ROOM.contains(&code) || is_disk_full(&state.data)? =>
            {
                bail!("the replica has no room: {text}")
            }
            (_, Thread::Failed { code, text, .. }) => return Ok(Replication::NeedsClone { code, text }),
            (Thread::Failed { code, text, .. }, _) if LOG_IS_GONE.contains(&code) => {
                return Ok(Replication::NeedsClone { code, text });
            }
            (Thread::Failed { text, .. }, _) => bail!(Rejected(text)),
            (Thread::Running, _) if gets_on && state.promotion.lineage == wanted => {
                return Ok(Replication::Works);
            }
            (Thread::Running, Thread::Running) => connected = Instant::now(),
            _ => ensure!(
                connected.elapsed() < CONNECT_PATIENCE,
                "replication does not start; read its error log"
            ),
        }
        progress.report(applied, CATCHING_UP);
        sleep(Duration::from_millis(50))?;
    }
}
