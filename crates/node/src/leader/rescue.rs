//! Carries the log of a primary from its agent to the agent of a copy. No agent can ask for it, and it never enters the Raft log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use baton_api::{LogRequest, from_agent, to_agent};
use baton_engine::Command;
use baton_engine::effect::Query;
use baton_engine::managed::{Transfer, TransferResult};
use baton_plan::managed::{RESCUE_FILE, RESCUE_FROM, RESCUE_LINEAGE, RESCUE_SEEN};
use tokio::time::{Instant, sleep, timeout};

use crate::leader::questions::{Lane, OpenQuestion};
use crate::leader::sides::{outputs, side_query};
use crate::leader::term::LeaderTerm;

/// Each holds two pieces at a time.
pub(super) const MAX_TRANSFERS: usize = 16;
const MIN_PIECE_BYTES: u32 = 128 << 10;
const MAX_PIECE_BYTES: u32 = 2 << 20;
/// The renewals of an agent wait behind a piece, so pieces grow only while they are this quick.
const QUICK_PIECE: Duration = Duration::from_millis(300);
const PIECE_TIMEOUT: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// One end of a transfer.
struct Party<'a> {
    term: &'a LeaderTerm,
    agent: String,
    verb: &'static str,
    query: Query,
    file: u64,
}

/// Why a transfer has not succeeded.
enum Interruption {
    /// An agent may be restarting, or may not have found a new leader yet. That is no result, so the transfer stays due.
    Silence,
    Failure(String),
}

/// `None` if the transfer is no longer wanted, or has no recorded result.
pub(super) async fn carry_out(term: &LeaderTerm, service: &str, transfer: Transfer) -> Option<()> {
    let [source, target] = parties(term, service, &transfer)?;
    let is_wanted = || {
        term.cluster.read(|state| {
            baton_pilot::replica_to_rescue(state, service, term.clock.now()) == Some(transfer.to.as_str())
        })
    };
    let mut result = TransferResult::default();
    let stage = async {
        result = TransferResult::parse(&source.run().await?)
            .map_err(|why| Interruption::Failure(format!("`export` has failed: {why}")))?;
        result.bytes = copy(&source, &target).await?;
        Ok(())
    };
    let mut done = tokio::select! {
    staged = stage => is_wanted().then_some(staged)?,
    () = async { while is_wanted() { sleep(CHECK_INTERVAL).await } } => return None,
    };
    if result.bytes > 0 {
        done = target.run().await.map(drop);
    }
    match done {
        Ok(()) => {}
        Err(Interruption::Failure(why)) => result.failure = Some(why),
        // The log may have crashed that copy, and no other one may get it then.
        Err(Interruption::Silence) if result.bytes > 0 => result.is_unanswered = true,
        Err(Interruption::Silence) => return None,
    }
    tracing::info!(service, ?transfer, ?result, "rescues a log");
    term.proposer
        .propose(Command::RecordRescue { service: service.to_owned(), transfer: transfer.into(), result })
        .await
        .ok()
        .map(drop)
}

fn parties<'a>(term: &'a LeaderTerm, name: &str, transfer: &Transfer) -> Option<[Party<'a>; 2]> {
    let (position, seen) = (transfer.position.to_string(), transfer.seen.to_string());
    let more = [(RESCUE_LINEAGE, transfer.lineage.as_str()), (RESCUE_FROM, &position), (RESCUE_SEEN, &seen)];
    let file = u64::from_str_radix(baton_storage::log::random_id().ok()?.get(..16)?, 16).ok()?;
    term.cluster.read(|state| {
        let service = state.managed(name, transfer.asked)?;
        let party = |region: &str, verb, probe| {
            let (agent, mut query) = side_query(&service, region, probe, &more)?;
            query.environment.insert(RESCUE_FILE.to_owned(), file.to_string());
            Some(Party { term, agent, verb, query, file })
        };
        let verbs = service.file.rescue.as_ref()?;
        Some([party(&transfer.from, "export", &verbs.export)?, party(&transfer.to, "import", &verbs.import)?])
    })
}

/// Returns the size of the file.
async fn copy(source: &Party<'_>, target: &Party<'_>) -> Result<u64, Interruption> {
    let read = |offset: u64, most: u32| source.request(LogRequest { offset, most, ..LogRequest::default() });
    let (mut offset, mut most) = (0, MIN_PIECE_BYTES);
    let mut data = read(offset, most).await?;
    while !data.is_empty() {
        let (began, next) = (Instant::now(), offset + data.len() as u64);
        (_, data) = tokio::try_join!(
            target.request(LogRequest { offset, data, ..LogRequest::default() }),
            read(next, most)
        )?;
        most = if began.elapsed() < QUICK_PIECE { most * 2 } else { most / 2 }
            .clamp(MIN_PIECE_BYTES, MAX_PIECE_BYTES);
        offset = next;
    }
    Ok(offset)
}

impl Party<'_> {
    async fn run(&self) -> Result<BTreeMap<String, String>, Interruption> {
        let answer = self
            .term
            .questions
            .query(Lane::Run, &self.agent, &self.query)
            .await
            .map_err(|_| Interruption::Silence)?;
        outputs(answer).map_err(|why| Interruption::Failure(format!("`{}` has failed: {why}", self.verb)))
    }

    fn send(&self, request: LogRequest) -> OpenQuestion<'_> {
        let message = |question| {
            to_agent::Message::LogRequest(LogRequest { question, file: self.file, ..request.clone() })
        };
        self.term.questions.ask(&BTreeSet::from([self.agent.clone()]), message)
    }

    async fn request(&self, request: LogRequest) -> Result<Vec<u8>, Interruption> {
        let mut open = self.send(request);
        match timeout(PIECE_TIMEOUT, open.answers.recv()).await {
            Ok(Some((sender, from_agent::Message::LogPiece(piece)))) if sender == self.agent => {
                piece.failure.map_or(Ok(piece.data), |why| {
                    Err(Interruption::Failure(format!("{sender} cannot use its file with the log: {why}")))
                })
            }
            _ => Err(Interruption::Silence),
        }
    }
}

impl Drop for Party<'_> {
    fn drop(&mut self) {
        self.send(LogRequest { remove: true, ..LogRequest::default() });
    }
}
