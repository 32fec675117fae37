//! The kinds of plans. Baton makes plans from parts of other files, and stores each as `KIND:NAME`. The name of a registered
//! plan has no colon.

use strum::IntoStaticStr;

/// Where a plan comes from, and so what its runs are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum PlanKind {
    /// Somebody registered it.
    #[strum(serialize = "plan")]
    Registered,
    /// It carries out a registered drill.
    Drill,
    /// It holds the `finally` steps of a plan.
    Finally,
    /// It asks the probe of a trigger.
    Watch,
    /// It sends a notification.
    Notification,
}

impl PlanKind {
    /// The kind of a plan.
    pub fn of(plan: &str) -> PlanKind {
        let made = [PlanKind::Drill, PlanKind::Finally, PlanKind::Watch, PlanKind::Notification];
        plan.split_once(':')
            .and_then(|(word, _)| made.into_iter().find(|kind| kind.word() == word))
            .unwrap_or(PlanKind::Registered)
    }

    /// The kind as programs see it.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The name of the plan of this kind that is made from the file of this name.
    pub(crate) fn plan(self, file: &str) -> String {
        format!("{}:{file}", self.word())
    }

    /// The name of the file that a plan is made from, if the plan is of this kind.
    pub(crate) fn file(self, plan: &str) -> Option<&str> {
        plan.strip_prefix(self.word())?.strip_prefix(':')
    }

    /// Whether its runs are listed only when the plan is named.
    pub fn is_unlisted(self) -> bool {
        matches!(self, PlanKind::Watch | PlanKind::Notification)
    }

    /// Whether only Baton starts its runs.
    pub fn is_internal(self) -> bool {
        self.is_unlisted() || self == PlanKind::Finally
    }
}
