//! The answer of a row, and its reason.

use std::fmt;

use baton_engine::managed::Order;

use crate::candidates::Takeover;

pub(crate) enum Verdict<'a> {
    /// The row does not apply.
    Pass,
    Wait(Why<'a>),
    Act(Vec<Order>, Why<'a>),
}

/// Why a row applies, or why none does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why<'a> {
    // No row may act.
    BeingDeleted,
    Paused,
    /// The state may be an old copy.
    StateUnconfirmed,
    AutomationOff,

    // No row applies.
    NothingToDo,
    /// The ports of the primary are open, and nobody can ask it.
    AgentAway,
    PromotionUnsettled,
    /// This side may still take writes, so the primary stays closed.
    Unfenced(&'a str),

    // The primary, or the side of the row.
    PrimaryUnknown,
    PrimaryFound(&'a str),
    /// This run moves the service.
    Moving(&'a str),
    /// It has returned with all data before the promotion of its successor.
    PrimaryBack,
    LostData,
    /// Somebody else has promoted this side since the primary last served.
    LaterPrimary(&'a str),
    /// The service named by `beside` serves in this region.
    ApartFrom(&'a str),
    Stopped,
    Standby,
    /// It has restarted from a snapshot that may lack more than the objective, and it has no replica.
    OldSnapshot,
    Closed,
    MayReturn,
    CommitsBlocked,
    Takeover(Takeover<'a>),
    Unrouted,
    /// Commits wait for other copies than those that follow.
    CopiesChanged,
    Restarting,
    SecondPrimary,
    /// The lease of the primary has run out, and this side needs its permit to end.
    LostPrimary,
    /// The new primary is lost, and this side has the data from before its promotion.
    Fallback,
    /// The primary's permit depends on this copy, so it cannot be closed for a start yet.
    Witness,
    /// This run may hang, and is no longer needed.
    Obsolete(&'a str),
    NotFollowing,

    // Active-active services.
    SymptomsChanged,
    NoSideServes,
    Sick,
    StagePassed,
    Drifted,
}

impl<'a> Verdict<'a> {
    pub(crate) fn act(order: Order, why: Why<'a>) -> Verdict<'a> {
        Verdict::Act(vec![order], why)
    }
}

/// The row that applies to the service or to one side. Without orders, it waits.
pub(crate) struct Ruling<'a> {
    pub(crate) side: Option<&'a str>,
    pub(crate) row: Option<&'static str>,
    pub(crate) why: Why<'a>,
    pub(crate) orders: Vec<Order>,
}

impl fmt::Display for Ruling<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(side) = self.side {
            write!(f, "in {side}, ")?;
        }
        match self.row {
            Some(row) if self.orders.is_empty() => write!(f, "`{row}` waits: {:?}", self.why),
            Some(row) => write!(f, "`{row}` acts: {:?}", self.why),
            None => write!(f, "no row applies: {:?}", self.why),
        }
    }
}
