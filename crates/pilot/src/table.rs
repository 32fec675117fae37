//! What Baton does next. For the service, the first row that applies decides. For each other side, so does the first of its rows.

mod primary;
mod sides;

use baton_engine::managed::{Commits, Order};
use baton_lease::Ports;
use baton_plan::managed::Job;

use crate::facts::Facts;
use crate::verdict::{Ruling, Verdict, Why};

/// A person or a unit that restarts a server gets this time, and so does a host that shuts down.
const RESTART_GRACE_MS: u64 = 500;
/// After this time, an outage calls a person whatever Baton waits for.
pub(crate) const MAX_SILENCE_MS: u64 = 120_000;

/// One row of the table.
#[derive(Clone, Copy)]
pub struct Row {
    /// What it does.
    pub name: &'static str,
    pub(crate) rule: Rule,
}

#[derive(Clone, Copy)]
pub(crate) enum Rule {
    Service(for<'a> fn(&Facts<'a>) -> Verdict<'a>),
    Side(for<'a> fn(&Facts<'a>, &str) -> Verdict<'a>),
}

/// The table.
pub const ROWS: [Row; 20] = [
    Row { name: "find the first primary", rule: Rule::Service(primary::find_primary) },
    Row { name: "end a promotion that stands still", rule: Rule::Service(primary::end_promotion) },
    Row { name: "stop a fenced primary", rule: Rule::Service(primary::stop_fenced_primary) },
    Row { name: "continue a move", rule: Rule::Service(primary::continue_move) },
    Row { name: "let a person choose between two primaries", rule: Rule::Service(primary::await_person) },
    Row { name: "close a primary that has lost data", rule: Rule::Service(primary::close_damaged_primary) },
    Row { name: "stay beside another service", rule: Rule::Service(primary::stay_beside) },
    Row { name: "bring the primary back", rule: Rule::Service(primary::restore_primary) },
    Row { name: "commit alone", rule: Rule::Service(primary::commit_alone) },
    Row { name: "fail over", rule: Rule::Service(primary::begin_move) },
    Row { name: "route clients", rule: Rule::Service(primary::route) },
    Row { name: "commit together", rule: Rule::Service(primary::commit_together) },
    Row { name: "continue a restart", rule: Rule::Service(crate::restart::row) },
    Row { name: "close a second primary", rule: Rule::Side(sides::close_primary) },
    Row { name: "stop a second primary", rule: Rule::Side(sides::stop_primary) },
    Row { name: "close a lost primary", rule: Rule::Side(sides::close_lost_primary) },
    Row { name: "prepare a fallback", rule: Rule::Side(sides::prepare_fallback) },
    Row { name: "start a copy", rule: Rule::Side(sides::start_copy) },
    Row { name: "let a side follow", rule: Rule::Side(sides::follow) },
    Row { name: "open a copy", rule: Rule::Side(sides::open_copy) },
];

/// The ruling for the service, and then those for its other sides.
pub(crate) fn consult<'a>(rows: &[Row], facts: &Facts<'a>) -> Vec<Ruling<'a>> {
    let otherwise = || Ruling { side: None, row: None, why: standstill(facts), orders: Vec::new() };
    let of_service = first_row(rows, facts, None).unwrap_or_else(otherwise);
    let is_goal = |region: &str| {
        facts.moving().is_some_and(|task| task.side == region)
            || of_service.orders.contains(&Order::Run(Job::Move, region.into()))
    };
    let mut rulings = Vec::new();
    if facts.has_primary() && !facts.lacks_permit() {
        let sides = facts.others().filter(|region| !is_goal(region));
        rulings.extend(sides.filter_map(|region| first_row(rows, facts, Some(region))));
    }
    rulings.insert(0, of_service);
    if let Some(hold) = hold(facts) {
        for ruling in &mut rulings {
            let is_of_service = ruling.side.is_none();
            ruling.orders.retain(|order| passes_hold(facts, order, is_of_service));
            // A run that has begun goes on without automation.
            if !matches!((hold, ruling.why), (Why::AutomationOff, Why::Moving(_))) {
                ruling.why = hold;
            }
        }
    }
    rulings
}

fn first_row<'a>(rows: &[Row], facts: &Facts<'a>, side: Option<&'a str>) -> Option<Ruling<'a>> {
    rows.iter().find_map(|row| {
        let verdict = match (row.rule, side) {
            (Rule::Service(rule), None) => rule(facts),
            (Rule::Side(rule), Some(region)) => rule(facts, region),
            _ => Verdict::Pass,
        };
        let (orders, why) = match verdict {
            Verdict::Pass => return None,
            Verdict::Wait(why) => (Vec::new(), why),
            Verdict::Act(orders, why) => (orders, why),
        };
        Some(Ruling { side, row: Some(row.name), why, orders })
    })
}

/// Why the rows may not act.
pub(crate) fn hold(Facts { state, service, .. }: &Facts<'_>) -> Option<Why<'static>> {
    if service.is_being_deleted() {
        Some(Why::BeingDeleted)
    } else if service.record.pause.is_some() {
        Some(Why::Paused)
    } else if state.reconciliation.unconfirmed.is_some() {
        Some(Why::StateUnconfirmed)
    } else {
        state.automations.off().map(|_| Why::AutomationOff)
    }
}

/// A pause leaves a failover that has begun, and the closing of either of two primaries. `automation off` also leaves all but runs.
fn passes_hold(facts: &Facts<'_>, order: &Order, is_of_service: bool) -> bool {
    let Facts { state, service, primary, .. } = facts;
    match order {
        Order::Clear(_) => true,
        _ if service.is_being_deleted() || state.reconciliation.unconfirmed.is_some() => false,
        _ if is_of_service && state.continues_failover(service.name, order) => true,
        Order::Close(region) if region != primary || facts.proven_later_primary().is_some() => true,
        _ => service.record.pause.is_none() && !order.starts_run(),
    }
}

/// Where the service stands if no row helps its primary.
pub(crate) fn standstill<'a>(facts: &Facts<'a>) -> Why<'a> {
    let (service, primary) = (&facts.service, facts.primary);
    if !facts.has_primary() || facts.condition.serves() == Some(true) {
        Why::NothingToDo
    } else if facts.ports(primary) == Ports::Serving && !service.has_agent(primary) {
        Why::AgentAway
    } else if service.record.is_promoting()
        && facts.answers(primary)
        && facts.own_outage_ms() < MAX_SILENCE_MS
        && !facts.has_just_failed(Job::Start, primary)
    {
        Why::PromotionUnsettled
    } else if facts.commits() == Some(Commits::Blocked) && !facts.has_lost_data() {
        Why::CommitsBlocked
    } else if facts.is_running(primary)
        && service.has_all_data(primary)
        && let Some(other) =
            service.unfenced(primary).or(service.blocking_rival(primary).filter(|_| !facts.lacks_permit()))
    {
        Why::Unfenced(other)
    } else {
        Why::Takeover(facts.takeover())
    }
}

/// Starts a run, or waits until it is due.
fn run<'a>(facts: &Facts<'_>, job: Job, region: &str, why: Why<'a>) -> Verdict<'a> {
    if facts.is_due(job, region) {
        Verdict::act(Order::Run(job, region.into()), why)
    } else {
        Verdict::Wait(why)
    }
}
