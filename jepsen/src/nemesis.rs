//! Injects faults, with one file for each nemesis. A nemesis has a list of faults, which the suite calls cards. A card
//! has one target, and fires at once or in a given state of the system ("begun, and not ended"). It names the rows of
//! `engine/matrix.md` that it tests. [`repair()`] reverts an installed fault.

mod clock;
mod context;
mod data;
mod disk;
mod keeper;
mod kill;
mod latency;
mod leader;
mod membership;
mod partition;
mod pause;
mod power;
mod region;
mod repair;
mod replies;
mod restart;
mod restore;
mod trigger;
mod upgrade;

pub(crate) use context::{Outcome, TestContext};
pub(crate) use data::{NOTE_CLONE_ADMITTED, NOTE_EMPTY_MEMBER_ADMITTED};
pub(crate) use membership::NOTE_ALLOWED_LOSS;
pub(crate) use repair::repair;
pub(crate) use replies::NOTE_DEAF_AGENT_LIVE;
pub(crate) use trigger::{Trigger, wait_for_trigger};
pub(crate) use upgrade::complete as complete_upgrade;

/// A family of faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Nemesis {
    /// SIGKILL of the leader, each time in another state
    Leader,
    /// SIGKILL of followers, agents, supervisors, hosts, regions, majorities and all
    Kill,
    /// SIGSTOP and SIGCONT beyond every lease and election timeout
    Pause,
    /// A clean stop and a start
    Restart,
    /// Networks cut in halves, one way, around the leader, around an agent, around a region
    Partition,
    /// Requests arrive, but no answer comes back
    Replies,
    /// Every packet between regions is delayed
    Latency,
    /// Power loss: what was not synced is gone
    Power,
    /// A full disk, slow syncs, failing syncs
    Disk,
    /// Wall clocks that jump
    Clock,
    /// A member's data wiped, a byte of it flipped, an agent's journal lost
    Data,
    /// Members added, removed and promoted, and the leadership moved
    Membership,
    /// A whole region is lost long enough for runs to isolate it, or is only partly reachable
    Region,
    /// Released binaries replaced by the current build, and back; only with `--from`
    Upgrade,
    /// All coordinators lost, and the cluster restored from a backup; only where it is asked for by name
    Restore,
    /// Keepers killed, frozen, cut off and booted; only with the workload `lease`
    Keeper,
}

/// The shortest and the longest duration.
pub(crate) type Span = (u64, u64);

/// One fault at one target at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fault {
    /// Nemesis, target and variant: `kill/agent/executing`.
    pub(crate) name: &'static str,
    pub(crate) nemesis: Nemesis,
    /// When it fires.
    pub(crate) when: Trigger,
    /// How long it lasts.
    pub(crate) hold_ms: Span,
    /// The rows of the matrix that it tests.
    pub(crate) rows: &'static [&'static str],
}

impl Nemesis {
    /// Every nemesis, including those that `all` leaves out.
    pub(crate) const EVERY: [Nemesis; 16] = [
        Self::Leader,
        Self::Kill,
        Self::Pause,
        Self::Restart,
        Self::Partition,
        Self::Replies,
        Self::Latency,
        Self::Power,
        Self::Disk,
        Self::Clock,
        Self::Data,
        Self::Membership,
        Self::Region,
        Self::Upgrade,
        Self::Restore,
        Self::Keeper,
    ];

    /// The nemeses that `all` selects. `upgrade` needs a second binary, and `keeper` its workload. `restore` weakens the checks, because the last
    /// acknowledged operations may be lost.
    pub(crate) fn all() -> Vec<Nemesis> {
        let is_asked_for =
            |nemesis: &Nemesis| matches!(nemesis, Self::Upgrade | Self::Restore | Self::Keeper);
        Self::EVERY.into_iter().filter(|nemesis| !is_asked_for(nemesis)).collect()
    }

    /// Its name on the command line, with which the names of its faults begin.
    pub(crate) fn name(self) -> &'static str {
        self.cards()[0].name.split('/').next().unwrap_or_default()
    }

    /// Its faults.
    pub(crate) fn cards(self) -> &'static [Fault] {
        match self {
            Self::Leader => leader::CARDS,
            Self::Kill => kill::CARDS,
            Self::Pause => pause::CARDS,
            Self::Restart => restart::CARDS,
            Self::Partition => partition::CARDS,
            Self::Replies => replies::CARDS,
            Self::Latency => latency::CARDS,
            Self::Power => power::CARDS,
            Self::Disk => disk::CARDS,
            Self::Clock => clock::CARDS,
            Self::Data => data::CARDS,
            Self::Membership => membership::CARDS,
            Self::Region => region::CARDS,
            Self::Upgrade => upgrade::CARDS,
            Self::Restore => restore::CARDS,
            Self::Keeper => keeper::CARDS,
        }
    }
}

/// All cards of some nemeses.
pub(crate) fn cards_of(nemeses: &[Nemesis]) -> Vec<&'static Fault> {
    nemeses.iter().flat_map(|nemesis| nemesis.cards()).collect()
}

/// The cards of a name: a nemesis, a card, or what some cards have in common (`power/agent`).
pub(crate) fn cards_below(name: &str) -> Vec<&'static Fault> {
    let below = |card: &&Fault| {
        card.name.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    cards_of(&Nemesis::EVERY).into_iter().filter(below).collect()
}

/// Their nemeses' names, each once.
pub(crate) fn names(cards: &[&Fault]) -> Vec<String> {
    let mut names: Vec<_> = cards.iter().map(|card| card.nemesis.name().to_owned()).collect();
    names.dedup();
    names
}

/// The card with this name.
pub(crate) fn card(name: &str) -> Option<&'static Fault> {
    cards_of(&Nemesis::EVERY).into_iter().find(|card| card.name == name)
}

/// Injects a fault. If a tool fails, that says nothing about Baton, so the outcome is indeterminate.
pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> Outcome {
    let installed = match card.nemesis {
        Nemesis::Leader => leader::install(context).await,
        Nemesis::Kill => kill::install(context, card).await,
        Nemesis::Pause => pause::install(context, card).await,
        Nemesis::Restart => restart::install(context, card).await,
        Nemesis::Partition => partition::install(context, card).await,
        Nemesis::Replies => replies::install(context, card).await,
        Nemesis::Latency => latency::install(context, card).await,
        Nemesis::Power => power::install(context, card).await,
        Nemesis::Disk => disk::install(context, card).await,
        Nemesis::Clock => clock::install(context, card).await,
        Nemesis::Data => data::install(context, card).await,
        Nemesis::Membership => membership::install(context, card).await,
        Nemesis::Region => region::install(context, card).await,
        Nemesis::Upgrade => upgrade::install(context, card).await,
        Nemesis::Restore => restore::install(context).await,
        Nemesis::Keeper => keeper::install(context, card).await,
    };
    installed.unwrap_or_else(|error| Outcome::Indeterminate(format!("{error:#}")))
}
